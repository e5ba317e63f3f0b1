package engine

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/sys/volume"
	processes "storebench/internal/worker"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

// TestSpaceGuardOnEveryGround: the reserve of each is kept.
func TestSpaceGuardOnEveryGround(t *testing.T) {
	const more = 1 << 62 // than there is
	for i, name := range []string{"volume", "target", "memory"} {
		t.Run(name, func(t *testing.T) {
			e := opened(t, engineOf(t, Options{Targets: []string{emptyDir(t)}, MemoryDir: emptyDir(t)}, emptyDir(t), raftStep("raft", "leader", smallPeer)))
			requireGuard(t, e, e.grounds[i], func(g *ground) { g.reserve = more }, "available")
		})
	}
	t.Run("inodes", func(t *testing.T) {
		e := opened(t, engineOf(t, Options{}, emptyDir(t), raftStep("raft", placeAll, smallPeer)))
		if e.main().Facts.Inodes == 0 {
			t.Skip("it has no fixed number of inodes")
		}
		requireGuard(t, e, e.main(), func(g *ground) { g.spare = more }, "inodes free")
	})
}

// requireGuard requires that the run ends at a ground's reserve once ask has changed it.
func requireGuard(t *testing.T, e *engine, g *ground, ask func(*ground), says string) {
	t.Helper()
	ask(g)
	ctx, stop := context.WithCancelCause(t.Context())
	e.watchAll(stop)
	<-ctx.Done()
	err := context.Cause(ctx)
	if !errors.Is(err, errReserve) || !strings.Contains(err.Error(), g.Facts.Path) || !strings.Contains(err.Error(), says) {
		t.Errorf("it ended with %v, want the reserve of %s and %q", err, g.Facts.Path, says)
	}
}

// TestRoundOnGrounds: a round has a directory on each ground, the locks to hand
// on, and leaves nothing unless it was cut.
func TestRoundOnGrounds(t *testing.T) {
	tests := []struct {
		name string
		ends error
		left bool
	}{
		{"it ends", nil, false},
		{"it fails", errors.New("failed"), false},
		{"it is cut", probes.ErrCut, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Chdir(".") // the round enters its scratch directory
			var scratches []volume.Place
			for range 4 {
				scratches = append(scratches, scratchIn(t, t.TempDir()).Place)
			}
			probe := &fakeProbe{run: func(env *probes.Env) error {
				if env.Raft.Program != "/bin/server" || env.Raft.Version != "2.12.4" || filepath.IsAbs(env.Dir) {
					t.Errorf("environment %+v", env)
				}
				for i, dir := range append([]string{env.Dir, env.Raft.Memory}, env.Raft.Targets...) {
					if left := entries(t, dir); len(left) != 0 {
						t.Errorf("%s holds %v", dir, left)
					}
					if want := filepath.Join(scratches[i].Path, "round"); !identified(t, dir).Same(identified(t, want)) {
						t.Errorf("%s is not %s", dir, want)
					}
				}
				if len(env.Locks) != 4 || slices.Contains(env.Locks, nil) {
					t.Errorf("locks %v, want 4", env.Locks)
				}
				return test.ends
			}}
			w := &worker{out: processes.NewEncoder(io.Discard)}
			err := w.exercise(t.Context(), roundTask{Scratch: scratches[0], Name: "round",
				Raft: &raftTask{Program: "/bin/server", Version: "2.12.4", Memory: &scratches[1], Targets: scratches[2:]}}, probe)
			if errors.Is(err, errors.ErrUnsupported) || (err != nil) != (test.ends != nil && !test.left) {
				t.Errorf("error %v", err)
			}
			for _, scratch := range scratches {
				if _, err := os.Stat(filepath.Join(scratch.Path, "round")); (err == nil) != test.left {
					t.Errorf("%s: %v; want it there: %v", scratch.Path, err, test.left)
				}
			}
		})
	}
}

func identified(t *testing.T, dir string) volume.Identity {
	t.Helper()
	id, err := volume.Identify(dir)
	must(t, err)
	return id
}

// TestRoundWithoutPeers: a round that has all its servers on the volume gets no
// other directory.
func TestRoundWithoutPeers(t *testing.T) {
	t.Chdir(".")
	s := scratchIn(t, t.TempDir())
	probe := &fakeProbe{run: func(env *probes.Env) error {
		if env.Raft.Memory != "" || env.Raft.Targets != nil || len(env.Locks) != 1 {
			t.Errorf("%+v with %d locks", env.Raft, len(env.Locks))
		}
		return nil
	}}
	w := &worker{out: processes.NewEncoder(io.Discard)}
	for _, raft := range []*raftTask{nil, {Program: "/bin/server"}} {
		if err := w.exercise(t.Context(), roundTask{Scratch: s.Place, Name: "round", Raft: raft}, probe); err != nil {
			t.Error(err)
		}
	}
}

// TestRaftSeconds: the time of Raft groups is that of the steps that have one, the
// rounds of all of them together.
func TestRaftSeconds(t *testing.T) {
	lived := func(seconds ...float64) measure.Measurement {
		m := measure.Measurement{Metric: livedMetric}
		for _, s := range seconds {
			m.Rounds = append(m.Rounds, measure.Round{Elapsed: s})
		}
		return m
	}
	disk, raft, all := planned(t, Options{}).steps[0], raftStep("raft", "leader", smallPeer), raftStep("raft-all", placeAll, probes.Need{})
	e := &engine{plan: &plan{steps: []*plannedStep{disk, raft, all}}, run: &results.Run{Raft: &results.Raft{}}}
	other := lived(100)
	other.Metric = "publish"
	disk.Measurements = []measure.Measurement{lived(50)}
	raft.Measurements = []measure.Measurement{lived(1, 2.5), other}
	all.Measurements = []measure.Measurement{lived(4)}
	if got := e.end().Raft.Seconds; got != 7.5 {
		t.Errorf("%v s, want 7.5 s", got)
	}
	if again := e.end().Raft.Seconds; again != 7.5 {
		t.Errorf("asked again %v s, want 7.5 s", again)
	}
	e.run.Raft = nil
	if run := e.end(); run.Raft != nil {
		t.Errorf("a run without a Raft group has %+v", run.Raft)
	}
}
