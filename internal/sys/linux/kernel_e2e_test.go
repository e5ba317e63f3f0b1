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

// AvailableMemory respects a real cgroup limit. The cgroup is a child of this process's, so it
// escapes no existing limit.
func TestRealMemoryLimit(t *testing.T) {
	if os.Getenv("STOREBENCH_TEST_PRINT_MEMORY") != "" {
		fmt.Println(Host.AvailableMemory())
		os.Exit(0)
	}
	groups, err := Host.Cgroups()
	if err != nil || len(groups.Memory) == 0 {
		t.Fatalf("find the memory cgroup: %v", err)
	}
	dir := filepath.Join(groups.Memory[0].dir, fmt.Sprintf("storebench-test-%d", os.Getpid()))
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatalf("create cgroup: %v", err)
	}
	t.Cleanup(func() {
		if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	})
	const limitBytes = 100 << 20
	limitFile := "memory.limit_in_bytes"
	if groups.Memory[0].unified {
		limitFile = "memory.max"
	}
	if err := os.WriteFile(filepath.Join(dir, limitFile), []byte(strconv.Itoa(limitBytes)), 0o600); err != nil {
		t.Fatalf("set memory limit: %v", err)
	}
	limited := exec.CommandContext(t.Context(), "sh", "-c", `echo $$ > "$0/cgroup.procs" && exec "$1" -test.run '^TestRealMemoryLimit$'`, dir, os.Args[0])
	limited.Env = append(os.Environ(), "STOREBENCH_TEST_PRINT_MEMORY=1")
	out, err := limited.CombinedOutput()
	got, _ := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil || got < limitBytes/2 || got > limitBytes {
		t.Errorf("AvailableMemory() = %s, %v; want %d to %d", out, err, limitBytes/2, limitBytes)
	}
}
