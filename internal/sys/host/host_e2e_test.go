//go:build e2e && linux

package host

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"storebench/internal/sys/linux"
)

// TestManyServers: a user with thousands of processes named nats-server hides no other user's.
func TestManyServers(t *testing.T) {
	m := machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, "/dev/null"}
	for pid := range 2000 {
		plant(t, m.Proc, strconv.Itoa(pid+100)+"/comm", "nats-server")
	}
	plant(t, m.Proc, "9000/comm", "nats-server")
	if err := os.Chown(filepath.Join(m.Proc, "9000"), 12345, -1); err != nil {
		t.Fatal("only root has files of others:", err)
	}
	facts := m.look(t.Context(), Question{})
	if len(facts.Servers) != mostServers || !slices.ContainsFunc(facts.Servers, func(s Server) bool { return s.PID == 9000 }) {
		t.Errorf("%d servers: %+v", len(facts.Servers), facts.Unread)
	}
	if !slices.ContainsFunc(facts.Unread, func(u Unread) bool { return strings.HasPrefix(u.What, "1969 more") }) {
		t.Errorf("the others are not told of: %+v", facts.Unread)
	}
}

// TestLimitsOfARealCgroup gives half a processor to a process that wants a whole one.
func TestLimitsOfARealCgroup(t *testing.T) {
	root, quota := "/sys/fs/cgroup", []string{"cpu.max", "5000 10000"}
	if _, err := os.Stat(root + "/cgroup.controllers"); err != nil {
		root, quota = root+"/cpu", []string{"cpu.cfs_period_us", "10000", "cpu.cfs_quota_us", "5000"}
	}
	dir := filepath.Join(root, fmt.Sprintf("storebench-test-%d", os.Getpid()))
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatalf("no cgroup can be made: %v", err)
	}
	t.Cleanup(func() { _ = os.Remove(dir) })
	for i := 0; i < len(quota); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, quota[i]), []byte(quota[i+1]), 0o600); err != nil {
			t.Fatalf("no quota can be set: %v", err)
		}
	}
	// It ends by itself once the kernel has held it back.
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
		t.Fatalf("the process did not get into its cgroup: %v", err)
	}
	got, err := thisMachine.limits(strconv.Itoa(busy.Process.Pid))
	if err != nil || got.CPUs != .5 || got.Throttled == 0 || got.ThrottledSeconds == 0 {
		t.Errorf("%+v, %v; want half a CPU, and time that was lost", got, err)
	}
	if err := in.Close(); err != nil {
		t.Fatal(err)
	}
	_ = busy.Wait() // its read finds the end
}
