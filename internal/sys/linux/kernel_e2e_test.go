//go:build e2e && linux

package linux

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestRealMemoryLimit: a process is told what the limit of its cgroup leaves. The cgroup is made
// below this process's own, and so is held back as that is.
func TestRealMemoryLimit(t *testing.T) {
	if os.Getenv("TELL_MEMORY") != "" {
		fmt.Println(Running.AvailableMemory())
		os.Exit(0)
	}
	groups, err := Running.Cgroups("self")
	if err != nil || len(groups.Memory) == 0 {
		t.Fatalf("no cgroup has memory here: %v", err)
	}
	dir := filepath.Join(groups.Memory[0].dir, fmt.Sprintf("storebench-test-%d", os.Getpid()))
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatalf("no cgroup can be made: %v", err)
	}
	t.Cleanup(func() {
		if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	})
	const most = 100 << 20
	limit := "memory.limit_in_bytes"
	if groups.Memory[0].unified {
		limit = "memory.max"
	}
	if err := os.WriteFile(filepath.Join(dir, limit), []byte(strconv.Itoa(most)), 0o600); err != nil {
		t.Fatalf("no limit can be set: %v", err)
	}
	limited := exec.CommandContext(t.Context(), "sh", "-c", `echo $$ > "$0/cgroup.procs" && exec "$1" -test.run '^TestRealMemoryLimit$'`, dir, os.Args[0])
	limited.Env = append(os.Environ(), "TELL_MEMORY=1")
	out, err := limited.CombinedOutput()
	told, _ := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil || told < most/2 || told > most {
		t.Errorf("%s, %v; want less than %d", out, err, most)
	}
}
