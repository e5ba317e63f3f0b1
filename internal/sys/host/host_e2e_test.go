//go:build e2e && linux

package host

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// A busy process with a quota of half a CPU is reported as throttled.
func TestLimitsOfRealCgroup(t *testing.T) {
	root, quota := "/sys/fs/cgroup", []string{"cpu.max", "5000 10000"}
	if _, err := os.Stat(root + "/cgroup.controllers"); err != nil {
		root, quota = root+"/cpu", []string{"cpu.cfs_period_us", "10000", "cpu.cfs_quota_us", "5000"}
	}
	dir := filepath.Join(root, fmt.Sprintf("storebench-test-%d", os.Getpid()))
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatalf("create cgroup: %v", err)
	}
	t.Cleanup(func() { _ = os.Remove(dir) })
	for i := 0; i < len(quota); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, quota[i]), []byte(quota[i+1]), 0o600); err != nil {
			t.Fatalf("set quota: %v", err)
		}
	}
	// The loop ends once the kernel has throttled it.
	busy := exec.CommandContext(t.Context(), "sh", "-c", `echo $$ > "$0/cgroup.procs" && until grep -q "throttled_[a-z]* [1-9]" "$0/cpu.stat"; do :; done; echo; read x`, dir)
	in, err := busy.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := busy.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := busy.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatalf("the process did not join its cgroup: %v", err)
	}
	got, err := local.limits(strconv.Itoa(busy.Process.Pid))
	unthrottled := got.Throttled == 0 || got.ThrottledSeconds == 0
	if err != nil || got.CPUs != .5 || unthrottled {
		t.Errorf("limits() = %+v, %v; want half a CPU and throttled time", got, err)
	}
	if err := in.Close(); err != nil {
		t.Fatal(err)
	}
	_ = busy.Wait() // read fails at EOF
}
