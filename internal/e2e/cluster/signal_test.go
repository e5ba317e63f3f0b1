//go:build e2e && linux

package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"storebench/internal/nats/natscluster"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/volumetest"
	"storebench/results"
)

// longCheck returns the arguments of a check that is still running when it is signaled.
func longCheck(t *testing.T, g target, more ...string) []string {
	return g.check(writeProfile(t, proposeStep("2m"), ackThreshold), more...)
}

func TestInterruptStopsServers(t *testing.T) {
	t.Parallel()
	g := newTarget(t)
	cmd := start(t, g.serversStarted, longCheck(t, g)...)
	if n := len(servers(t)); n != natscluster.Size {
		t.Errorf("%d servers are running, want %d", n, natscluster.Size)
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code := wait(cmd); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
	if left := processes(t); len(left) > 0 {
		t.Errorf("processes %v outlived storebench", left)
	}
}

func TestKilledServersMakeTheRunInconclusive(t *testing.T) {
	t.Parallel()
	g := newTarget(t)
	path := filepath.Join(t.TempDir(), "run.json")
	cmd := start(t, g.serversStarted, longCheck(t, g, "-o", "json="+path)...)
	signal(syscall.SIGKILL, servers(t)...)
	if code := wait(cmd); code != 4 {
		t.Errorf("exit code %d, want 4", code)
	}
	incidents := clitest.ReadResult(t, path).Incidents
	if len(incidents) != 1 || incidents[0].Kind != results.ToolError {
		t.Fatalf("incidents are %+v, want one tool error", incidents)
	}
	requireContains(t, incidents[0].Detail, "signal: killed")
}

func signal(s syscall.Signal, pids ...int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, s) // it may have exited
	}
}

// killAll kills all processes of the test at once, as the end of a container does. It
// stops them first, so that none can react to the death of another.
func killAll(t *testing.T) {
	var stopped []int
	for pids := processes(t); !slices.Equal(pids, stopped); pids = processes(t) { // until none has forked meanwhile
		signal(syscall.SIGSTOP, pids...)
		stopped = pids
	}
	signal(syscall.SIGKILL, stopped...)
	waitForExit(t)
}

// After a SIGKILL of the main process or its group, the surviving processes clean up and
// exit, which newTarget verifies.
func TestKillLeavesNothing(t *testing.T) {
	t.Parallel()
	for name, sign := range map[string]int{"process": 1, "group": -1} {
		t.Run(name, func(t *testing.T) {
			g := newTarget(t)
			cmd := start(t, g.serversStarted, longCheck(t, g)...)
			signal(syscall.SIGKILL, sign*cmd.Process.Pid)
			wait(cmd)
		})
	}
}

func TestKilledWorkersNeverPass(t *testing.T) {
	t.Parallel()
	g := newTarget(t)
	cmd := start(t, g.serversStarted, longCheck(t, g)...)
	signal(syscall.SIGKILL, slices.DeleteFunc(processes(t), func(pid int) bool { return pid == cmd.Process.Pid })...)
	if wait(cmd) == 0 {
		t.Error("exit code 0")
	}
	waitForExit(t)
	clean(t, g.dir, g.memory)
}

func clean(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		clitest.RequireCode(t, clitest.Run(t, "clean", dir), 0)
		clitest.RequireEmpty(t, dir)
	}
}

func TestCleanFindsWhatKilledCommandsLeave(t *testing.T) {
	t.Parallel()
	hasScratchFiles := func(g target) bool {
		found, _ := filepath.Glob(filepath.Join(g.dir, "storebench-*", "*")) // the pattern is valid
		return len(found) > 1                                                // more than the marker
	}
	for _, tt := range []struct {
		name  string
		args  func(*testing.T, target) []string
		ready func(target) bool
	}{
		{"check", func(t *testing.T, g target) []string { return longCheck(t, g) }, target.serversStarted},
		{"check --precondition", func(t *testing.T, g target) []string { return longCheck(t, g, "--precondition") }, hasScratchFiles},
		{"bench", func(_ *testing.T, g target) []string { return []string{"bench", g.dir, "--probe", "fsync"} }, hasScratchFiles},
		{"plan", func(t *testing.T, g target) []string {
			return []string{"plan", g.dir, "--memory-dir", g.memory, "--profile", writeProfile(t, proposeStep("2s"), ackThreshold)}
		}, hasScratchFiles},
		{"monitor", func(_ *testing.T, g target) []string { return []string{"monitor", g.dir, "--listen", "127.0.0.1:0"} }, hasScratchFiles},
		{"doctor --probe", func(_ *testing.T, g target) []string {
			return []string{"doctor", "--store", g.dir, "--probe", "1m", "--interval", "100ms"}
		}, hasScratchFiles},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := newTarget(t)
			cmd := start(t, func() bool { return tt.ready(g) }, tt.args(t, g)...)
			killAll(t)
			wait(cmd)
			if !exists(g.dir, "storebench-*") {
				t.Fatal("the kill left no scratch directory to clean")
			}
			clean(t, g.dir, g.memory)
		})
	}
}

func TestNextRunRemovesWhatAKilledRunLeft(t *testing.T) {
	t.Parallel()
	g := newTarget(t)
	cmd := start(t, g.serversStarted, longCheck(t, g)...)
	killAll(t)
	wait(cmd)
	if !exists(g.dir, "storebench-*") || !exists(g.memory, "storebench-*") {
		t.Fatal("the kill left no scratch directories to remove")
	}
	run(t, g.check(writeProfile(t, proposeStep("500ms"), ackThreshold))...) // newTarget verifies the result
}

func TestCleanUnmountsKilledSimulate(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "volume")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := start(t, func() bool { return exists(dir, "lost+found") }, "simulate", dir, "--size", "64MiB")
	killAll(t)
	wait(cmd)
	clean(t, t.TempDir())
	if err := volumetest.Leftovers(parent); err != nil {
		t.Error(err)
	}
}
