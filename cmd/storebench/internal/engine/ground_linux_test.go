package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/cmd/storebench/internal/programtest"
	processes "storebench/cmd/storebench/internal/worker"
	"storebench/internal/measure"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/internal/volume"
	"storebench/probes"
	"storebench/results"
)

// hung is a volume that answers nothing more until the test ends.
func hung(t *testing.T) string {
	t.Helper()
	v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
	if err := v.Stop(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := v.Continue(); err != nil {
			t.Error(err)
		}
	})
	return v.Path()
}

// TestHungGrounds: a target that gives no answer is a stall, which is a verdict;
// a memory directory that gives none is the user's to change.
func TestHungGrounds(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for a hung volume")
	}
	tests := []struct {
		name    string
		options func(*testing.T) Options
		stalled bool
		says    string
	}{
		{"a target", func(t *testing.T) Options { return Options{Targets: []string{emptyDir(t), hung(t)}} }, true, "the target /"},
		{"memory", func(t *testing.T) Options { return Options{MemoryDir: hung(t)} }, false, "--memory-dir"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e := engineOf(t, test.options(t), emptyDir(t), raftStep("raft", "leader", smallPeer))
			e.deadline = time.Now().Add(5 * time.Second) // by which the look has come as far as the volume
			err := openApart(t, e)
			var stalled stalledError
			if !errors.Is(err, errNoAnswer) || errors.As(err, &stalled) != test.stalled {
				t.Fatalf("error %v; want no answer, a stall: %v", err, test.stalled)
			}
			if !strings.Contains(err.Error(), test.says) || errors.Is(err, ErrUsage) {
				t.Errorf("error %q, want %q in it", err, test.says)
			}
		})
	}
}

// TestTargetHangsLater: one that hangs after the start keeps nobody from giving
// back the others.
func TestTargetHangsLater(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for a hung volume")
	}
	v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
	dir, memory := emptyDir(t), emptyDir(t)
	e := opened(t, engineOf(t, Options{Targets: []string{v.Path()}, MemoryDir: memory}, dir, raftStep("raft", "leader", smallPeer)))
	if err := v.Stop(); err != nil {
		t.Fatal(err)
	}
	e.halted, e.deadline = errNoAnswer, time.Now()
	e.close()
	requireNote(t, e, "storebench clean "+v.Path())
	for _, d := range []string{dir, memory} {
		if left := entries(t, d); len(left) != 0 {
			t.Errorf("%s holds %v", d, left)
		}
	}
	if err := v.Continue(); err != nil {
		t.Fatal(err)
	}
	programtest.WaitFor(t, "clean after it came back", 20*time.Second, func() bool {
		_, err := Clean(t.Context(), v.Path(), nil)
		return err == nil
	})
}

// TestKeeperKilled: the scratch directory of a keeper that was killed goes all the same.
func TestKeeperKilled(t *testing.T) {
	dir, memory := emptyDir(t), emptyDir(t)
	e := opened(t, engineOf(t, Options{MemoryDir: memory}, dir, raftStep("raft", "leader", smallPeer)))
	for _, g := range e.grounds {
		if err := syscall.Kill(g.keeper.PID(), syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	e.close()
	for _, d := range []string{dir, memory} {
		if left := entries(t, d); len(left) != 0 {
			t.Errorf("%s holds %v", d, left)
		}
	}
}

// TestPreconditionWaits: a volume that is slow is not given up, and one that gives no
// sign of life is.
func TestPreconditionWaits(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	if testing.Short() {
		t.Skip("it waits for a hung volume")
	}
	t.Run("slow", func(t *testing.T) {
		t.Parallel()
		v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
		e := opened(t, engineOf(t, Options{}, v.Path(), raftStep("raft", placeAll, smallPeer)))
		if err := v.SetFaults(slowtest.Faults(t, "fsync 3s")...); err != nil {
			t.Fatal(err)
		}
		g := e.main()
		g.need.Bytes = 4 * touchPiece
		if err := e.preconditionOne(t.Context(), g); err != nil {
			t.Error(err)
		}
		if err := v.SetFaults(); err != nil {
			t.Fatal(err)
		}
		e.close()
	})
	t.Run("hung", func(t *testing.T) {
		t.Parallel()
		v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
		e := opened(t, engineOf(t, Options{}, v.Path(), raftStep("raft", placeAll, smallPeer)))
		ctx, stop := context.WithTimeout(t.Context(), 5*silence)
		defer stop()
		if err := v.Stop(); err != nil {
			t.Fatal(err)
		}
		g := e.main()
		g.need.Bytes = 1 << 30 // 9 minutes at the slowest rate
		if err := e.preconditionOne(ctx, g); !errors.Is(err, errNoAnswer) {
			t.Errorf("%v, want no answer", err)
		}
		e.halted, e.deadline = errNoAnswer, time.Now()
		e.close()
		if err := v.Continue(); err != nil {
			t.Fatal(err)
		}
		programtest.WaitFor(t, "clean after it came back", 20*time.Second, func() bool {
			_, err := Clean(t.Context(), v.Path(), nil)
			return err == nil
		})
	})
}

// A stall that begins between two rounds holds the next one before it has a canary.
func TestStallBetweenRounds(t *testing.T) {
	t.Chdir(".") // the round enters its scratch directory
	v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
	s, err := volume.CreateScratch(t.Context(), volume.Place{Path: v.Path()}, volume.Marker{RunID: "run"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	defer os.Chdir("/") // or the volume stays busy
	if err := v.Stop(); err != nil {
		t.Fatal(err)
	}
	const stall = 2500 * time.Millisecond
	defer time.AfterFunc(stall, func() { _ = v.Continue() }).Stop()
	var told bytes.Buffer
	w, idle := &worker{out: processes.NewOut(&told)}, &fakeProbe{run: func(*probes.Env) error { return nil }}
	if err := w.exercise(t.Context(), roundTask{Scratch: s.Place, Name: "round", Canary: map[string]string{"every": "20ms"}}, idle); err != nil {
		t.Fatal(err)
	}
	longest := 0.0
	for line := range bytes.Lines(told.Bytes()) {
		var m message
		if err := json.Unmarshal(line, &m); err != nil {
			t.Fatal(err)
		}
		for _, seen := range m.Event.Beside {
			longest = max(longest, measure.MergedRounds(seen.Rounds).Max())
		}
	}
	if longest < stall.Seconds()/2 {
		t.Errorf("the volume stood still for %v, and %.3f s were seen", stall, longest)
	}
}

// A write that fails in the background is an error of the volume, though no system call of a step has failed.
func TestErrorInTheBackground(t *testing.T) {
	t.Parallel()
	v := slowtest.Block(t, slowvolume.BlockConfig{Size: 32 << 20, Dir: t.TempDir()})
	e := engineOf(t, Options{}, v.Path())
	e.main().Facts.Path = v.Path()
	f, err := os.Create(v.Path() + "/state")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if e.settle(t.Context()); len(e.run.Incidents) > 0 {
		t.Fatalf("%+v of a healthy volume", e.run.Incidents)
	}
	if _, err = f.Write(make([]byte, 4096)); err == nil {
		err = v.SetFaults(slowtest.Faults(t, "error EIO on write")...)
	}
	_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT) // as the kernel does by itself
	if err = errors.Join(err, v.SetFaults()); err != nil {
		t.Fatal(err)
	}
	if e.settle(t.Context()); len(e.run.Incidents) != 1 || e.run.Incidents[0].Kind != results.VolumeError {
		t.Errorf("incidents %+v, want an error of the volume", e.run.Incidents)
	}
}
