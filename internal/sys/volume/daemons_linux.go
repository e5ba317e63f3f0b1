package volume

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/results/system"
)

// threadsOf are parts of the names of a file system's own kernel threads that name no
// device.
var threadsOf = map[string][]string{
	"btrfs": {"btrfs"},
	"zfs":   {"z_wr_iss", "z_wr_int", "z_rd_int", "txg_sync"},
}

// Servers finds out who does the volume's work on this machine's CPUs: the processes that
// serve it by FUSE, and parts of the names of the kernel's threads for its devices and file
// systems. Those of another PID namespace are not seen. It makes no system call on the
// volume.
func Servers(f system.Volume) (processes []int, threads []string) {
	layers := append([]system.Layer{{FileSystem: f.FileSystem, Number: f.Number, Details: &f.Device}}, f.Below...)
	var connections []string
	for _, l := range layers {
		threads = append(threads, threadsOf[l.FileSystem]...)
		if strings.HasPrefix(l.FileSystem, "fuse") {
			connections = append(connections, fuseConnection(l.Number))
		}
		if l.Details != nil && l.Details.Number != "" { // dm-crypt names its threads by it
			threads = append(threads, l.Details.Number)
		}
	}
	if len(connections) > 0 {
		processes = fuseServers(connections)
	}
	threads = append(threads, f.Devices()...)
	slices.Sort(threads)
	return processes, slices.Compact(threads)
}

// fuseConnection is a file system's number as the kernel names its FUSE connection: in one
// number.
func fuseConnection(number string) string {
	var n deviceNumber
	if _, err := fmt.Sscanf(number, "%d:%d", &n.major, &n.minor); err != nil {
		return ""
	}
	return strconv.FormatUint(uint64(n.major)<<20|uint64(n.minor), 10)
}

// fuseServers are the processes that hold the kernel's end of FUSE connections. An older
// kernel does not tell whose end it is; there a server is known only where it is the only
// one on the machine.
func fuseServers(connections []string) []int {
	serving, untold := map[int]bool{}, map[int]bool{}
	never := func() error { return nil }
	_, _ = eachOpenFile(never, func(f openFile) { // who cannot be looked at is not known
		if f.path != "/dev/fuse" {
			return
		}
		switch connection := f.info("fuse_connection:"); {
		case connection == "":
			untold[f.pid] = true
		case slices.Contains(connections, connection):
			serving[f.pid] = true
		}
	})
	if len(serving) == 0 && len(untold) == 1 {
		serving = untold
	}
	return slices.Sorted(maps.Keys(serving))
}
