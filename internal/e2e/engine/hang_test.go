//go:build e2e && linux

package engine_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/faultfs"
	"storebench/internal/results"
	"storebench/internal/sys/linux"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/volumetest"
)

// A volume that hangs during a round fails, and does not affect a run on its parent directory.
func TestHangDuringRound(t *testing.T) {
	t.Parallel()
	parent := clitest.NewVolume(t)
	mountPoint := filepath.Join(parent, "hung")
	must(t, os.Mkdir(mountPoint, 0o755))
	v := volumetest.File(t, faultfs.FileConfig{Dir: mountPoint})
	run := startCheck(t, v.Path(), "--profile", writeProfile(t, repeatedFsync))
	clitest.WaitFor(t, "a round", hangTimeout, clitest.RoundRunning(v.Path()))
	resume := hang(t, v)

	expect(t, clitest.Run(t, "clean", parent), 0)
	runCheck(t, parent, "--profile", writeProfile(t, shortFsync)).requireCompleted()

	expect(t, run.wait().Execution, 3, "volume hung", "storebench clean")
	resume()
	waitForCleanup(t, v.Path())
}

// A hang early in a long round ends the run without waiting for the round: wait would time out.
func TestHangInLongRound(t *testing.T) {
	t.Parallel()
	type volume interface {
		Path() string
		Stop() error
		Continue() error
	}
	for name, mount := range map[string]func(*testing.T) volume{
		"block device": func(t *testing.T) volume {
			return volumetest.Block(t, faultfs.BlockConfig{FS: "ext4", Dir: t.TempDir()})
		},
		"no device": func(t *testing.T) volume { return newFUSEVolume(t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := mount(t)
			run := startCheck(t, v.Path(), "--profile", writeProfile(t, longFsync))
			clitest.WaitFor(t, "a round", hangTimeout, clitest.RoundRunning(v.Path()))
			must(t, v.Stop())
			t.Cleanup(func() { _ = v.Continue() }) // it may be running already
			expect(t, run.wait().Execution, 3)
			run.incident(results.Stalled)
			must(t, v.Continue())
			waitForCleanup(t, v.Path())
		})
	}
}

// A volume that needs long to drain an aborted storm is slow, not hung, and the run continues.
func TestSlowIsNotHung(t *testing.T) {
	t.Parallel()
	v := volumetest.Block(t, faultfs.BlockConfig{FS: "ext4", Dir: t.TempDir(), Faults: volumetest.Faults(t, "flush 300ms")})
	profile := writeProfile(t, "steps: [failover, fsync], duration: 8s"+anyFsync, withRaftGroups(4000))
	run := runCheck(t, v.Path(), "--profile", profile)
	must(t, v.SetFaults())
	run.requireCompleted()
	run.incident(results.Aborted)
	if result := run.result(); len(result.Rounds.OfStep("fsync")) == 0 {
		t.Error("the step after the storm was not measured")
	}
	waitForCleanup(t, v.Path())
}

func TestHungAtStart(t *testing.T) {
	t.Parallel()
	v := newFUSEVolume(t)
	hang(t, v)
	run := startCheck(t, v.Path(), "--profile", "quick", "--duration", "8s")
	expect(t, clitest.Run(t, "clean", v.Path()), 1, v.Path()+": timed out after 10s")
	expect(t, run.wait().Execution, 3, "volume hung")
	if !strings.Contains(run.Stdout, v.Path()) {
		t.Error("the report does not name the volume")
	}
}

// A hung memory directory is a tool error.
func TestHungMemoryDirectory(t *testing.T) {
	t.Parallel()
	v := newFUSEVolume(t)
	hang(t, v)
	memory := startCheck(t, clitest.NewVolume(t), "--profile", writeProfile(t, raftGroup), "--memory-dir", v.Path())
	expect(t, memory.wait().Execution, 1, "--memory-dir")
}

// A volume that hangs later does not prevent the cleanup of the memory directory.
func TestMemoryCleanedAfterHang(t *testing.T) {
	t.Parallel()
	v, memory := newFUSEVolume(t), clitest.NewVolume(t)
	profile := writeProfile(t, "steps: [cluster, fsync], duration: 10s"+anyFsync)
	run := startCheck(t, v.Path(), "--profile", profile, "--memory-dir", memory)
	clitest.WaitFor(t, "a round", hangTimeout, clitest.RoundRunning(v.Path()))
	resume := hang(t, v)
	expect(t, run.wait().Execution, 3, "storebench clean "+v.Path())
	waitForCleanup(t, memory)
	resume()
	waitForCleanup(t, v.Path())
}

// Preconditioning may take longer than the hang timeout as long as it makes progress.
func TestPreconditionTimeout(t *testing.T) {
	t.Parallel()
	flags := []string{"--profile", writeProfile(t, shortFsync), "--precondition"}
	slow, hung := newFUSEVolume(t, "fsync 3s"), newFUSEVolume(t, "fsync 3s")
	slowRun, hungRun := startCheck(t, slow.Path(), flags...), startCheck(t, hung.Path(), flags...)
	waitForFile(t, hung.Path(), "storebench-*", "precondition")
	resume := hang(t, hung)
	expect(t, hungRun.wait().Execution, 3, "volume hung", "preconditioning")
	resume()
	must(t, hung.SetFaults())
	waitForCleanup(t, hung.Path())

	slowRun.wait().requireCompleted()
	waitForCleanup(t, slow.Path())
}

// A round that the time limit cuts short is not blamed on a responsive volume.
func TestTimeLimitDuringRound(t *testing.T) {
	t.Parallel()
	server := filepath.Join(t.TempDir(), "server")
	must(t, os.WriteFile(server, []byte("#!/bin/sh\n[ \"$1\" = --version ] && exec echo nats-server: v2.15.3\nexec sleep 60\n"), 0o700))
	profile := writeProfile(t, raftGroup+", soak: true") // its duration is also its time limit
	run := runCheck(t, clitest.NewVolume(t), "--profile", profile, "--nats-server", server, "--duration", "15s")
	expect(t, run.Execution, 4)
	if r := run.result(); !r.HasIncident(results.OutOfTime) {
		expect(t, run.Execution, 4, "timed out under CPU contention")
	}
	if strings.Contains(run.Stdout, "volume hung") {
		t.Error("the report blames the volume")
	}
}

// freeze blocks all writes to a file system until thaw is called or the test ends.
func freeze(t *testing.T, dir string) (thaw func()) {
	const fifreeze, fithaw = 0xc0045877, 0xc0045878 // include/uapi/linux/fs.h
	f, err := os.Open(dir)
	must(t, err)
	thaw = func() { _ = unix.IoctlSetInt(int(f.Fd()), fithaw, 0) } // it may be thawed already
	t.Cleanup(func() { thaw(); _ = f.Close() })
	must(t, unix.IoctlSetInt(int(f.Fd()), fifreeze, 0))
	return thaw
}

// A file system that stays frozen fails and is named as the cause. One that thaws after seconds does not pass.
func TestFrozen(t *testing.T) {
	t.Parallel()
	_, err := os.Stat("/proc/self/wchan")
	volumetest.Require(t, "wait channels in /proc", err)
	dir, short := clitest.NewVolume(t), writeProfile(t, shortFsync)
	thaw := freeze(t, dir)
	run := runCheck(t, dir, "--profile", short, "--verbose", "--histogram")
	thaw()
	expect(t, run.Execution, 3, "frozen")
	if !run.incident(results.Stalled).Frozen || strings.Contains(run.Stdout, "0 B available") {
		t.Error("the freeze is not recorded, or the volume is reported as full")
	}

	blocked := func() bool {
		all, _ := linux.Host.Processes()
		return slices.ContainsFunc(all, linux.Host.Frozen)
	}
	clitest.WaitFor(t, "the exit of the abandoned worker", hangTimeout, func() bool { return !blocked() })
	thaw = freeze(t, dir)
	run = startCheck(t, dir, "--profile", short)
	clitest.WaitFor(t, "a blocked worker", hangTimeout, blocked)
	time.Sleep(2 * time.Second)
	thaw()
	in := run.wait().incident(results.SlowOperation)
	if run.Code == 0 || clitest.ReadResult(t, run.file).Verdict.MeasuredStatus() <= results.Warn {
		t.Errorf("the check passed despite %q", in.Detail)
	}
}

func TestOutputOnHungVolume(t *testing.T) {
	t.Parallel()
	v := newFUSEVolume(t)
	resume := hang(t, v)
	json := startCheck(t, t.TempDir(), "--profile", "quick", "-o", "json="+filepath.Join(v.Path(), "run.json"))
	text := startCheck(t, t.TempDir(), "--profile", "quick", "-o", "text="+filepath.Join(v.Path(), "run.txt"))
	expect(t, json.wait().Execution, 2, "timed out")
	expect(t, text.wait().Execution, 2, "timed out")
	resume()
	waitForCleanup(t, v.Path())
}

// Saving waits for a slow volume and times out on a hung one. An unsaved pass exits 1.
func TestOutputOnSlowVolume(t *testing.T) {
	t.Parallel()
	pass, err := filepath.Abs("../../cli/testdata/runs/pass.json.zst")
	must(t, err)
	v := volumetest.Block(t, faultfs.BlockConfig{Size: 64 << 20})
	save := func(file, fault string) clitest.Execution {
		faults, err := faultfs.ParseBlockFaults(fault)
		must(t, err)
		must(t, v.SetFaults(faults...))
		defer func() { must(t, v.SetFaults()) }()
		return clitest.Run(t, "report", pass, "-o", "json="+file)
	}
	slow, hung := filepath.Join(v.Path(), "slow.json"), filepath.Join(v.Path(), "hung.json")
	expect(t, save(slow, "flush 4s"), 0, "waiting for "+slow)
	expect(t, clitest.Run(t, "report", slow), 0)
	expect(t, save(hung, "flush 1m"), 1, hung+": timed out after 10s; the file was not saved")
}
