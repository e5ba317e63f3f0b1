// Package linux reads what the Linux kernel shows of processes and of the cgroups that hold
// them back. It is the one place that knows where these figures stand, and how cgroups of
// version 1, of version 2 and of machines with both differ. Figures that procfs has are read
// with procfs, here or by whoever needs them.
//
// Each figure is read anew. What the kernel does not show is 0, unless an error is returned.
// On other systems nothing is shown.
package linux

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Kernel is where a kernel shows its figures: the directories that are mostly /proc and /sys.
type Kernel struct{ Proc, Sys string }

// Running is the kernel that runs here.
var Running = Kernel{Proc: "/proc", Sys: "/sys"}

// AvailableMemory is how many bytes this process may still take: what the machine has left, or
// what a limit of one of its cgroups leaves, if that is less. It is 0 when nobody can tell, and
// at least 1 otherwise.
func (k Kernel) AvailableMemory() int64 {
	least := int64(0)
	if fs, err := procfs.NewFS(k.Proc); err == nil {
		if info, err := fs.Meminfo(); err == nil && info.MemAvailableBytes != nil {
			least = int64(*info.MemAvailableBytes)
		}
	}
	groups, err := k.Cgroups("self")
	if err != nil {
		return least
	}
	for _, g := range groups.Memory {
		m := g.Memory()
		if left := max(1, m.Limit-m.Used+m.Idle); m.Limit > 0 && (least == 0 || left < least) {
			least = left
		}
	}
	return least
}

// Text is what stands in a file, without white space around it; "" where it cannot be read.
func Text(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// Fields are the numbers of a file with a name and a number in each line.
func Fields(file string) map[string]int64 {
	fields := map[string]int64{}
	for line := range strings.Lines(Text(file)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			fields[name] = n
		}
	}
	return fields
}

// number is what stands in a file, 0 for "max" and whatever else is no number.
func number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (k Kernel) process(process string, names ...string) string {
	return filepath.Join(append([]string{k.Proc, process}, names...)...)
}
