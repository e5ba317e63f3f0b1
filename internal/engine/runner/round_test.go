package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/sys/volume"
)

// The reserve is enforced on every target.
func TestSpaceGuardOnEveryTarget(t *testing.T) {
	const huge = 1 << 62 // exceeds any free space
	for i, name := range []string{"volume", "memory"} {
		t.Run(name, func(t *testing.T) {
			r := mustOpen(t, newTestSession(Runner{MemoryDir: emptyDir(t)}, emptyDir(t),
				clusterStep("raft", smallPeer)))
			requireReserveEnforced(t, r, r.targets[i], func(tgt *target) { tgt.reserve = huge }, "available")
		})
	}
	t.Run("inodes", func(t *testing.T) {
		r := mustOpen(t, newTestSession(Runner{MemoryDir: emptyDir(t)}, emptyDir(t), clusterStep("raft", smallPeer)))
		if r.primary().Facts.Inodes == 0 {
			t.Skip("the file system has no fixed number of inodes")
		}
		requireReserveEnforced(t, r, r.primary(), func(tgt *target) { tgt.spareInodes = huge }, "inodes free")
	})
}

// requireReserveEnforced checks that the run is canceled after raiseReserve has raised a target's reserve.
func requireReserveEnforced(t *testing.T, r *session, tgt *target, raiseReserve func(*target), contains string) {
	t.Helper()
	raiseReserve(tgt)
	ctx, stop := context.WithCancelCause(t.Context())
	r.watchAll(stop)
	<-ctx.Done()
	err := context.Cause(ctx)
	if !errors.Is(err, worker.ErrReserve) || !strings.Contains(err.Error(), tgt.Facts.Path) || !strings.Contains(err.Error(), contains) {
		t.Errorf("cause = %v, want the reserve of %s and %q", err, tgt.Facts.Path, contains)
	}
}

// A round gets a directory and a lock on each target, and leaves nothing unless it was aborted.
func TestRoundOnTargets(t *testing.T) {
	tests := []struct {
		name string
		err  error
		kept bool
	}{
		{"success", nil, false},
		{"failure", errors.New("failed"), false},
		{"aborted", probes.ErrAborted, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Chdir(".") // the round enters its scratch directory
			var scratches []volume.DirRef
			for range 2 {
				scratches = append(scratches, createScratch(t, t.TempDir()).DirRef)
			}
			probe := &fakeProbe{run: func(env *probes.Env) error {
				if env.Raft.Program != "/bin/server" || env.Raft.Version != "2.12.4" || filepath.IsAbs(env.Dir) {
					t.Errorf("environment %+v", env)
				}
				for i, dir := range []string{env.Dir, env.Raft.Memory} {
					if left := dirEntries(t, dir); len(left) != 0 {
						t.Errorf("%s contains %v, want it empty", dir, left)
					}
					if want := filepath.Join(scratches[i].Path, "round"); !mustIdentify(t, dir).Same(mustIdentify(t, want)) {
						t.Errorf("%s is not %s", dir, want)
					}
				}
				if len(env.Locks) != 2 || slices.Contains(env.Locks, nil) {
					t.Errorf("locks %v, want 2", env.Locks)
				}
				return test.err
			}}
			server := Server{Program: "/bin/server", Version: "2.12.4"}
			in := roundInput{Scratch: scratches[0], Name: "round", Server: server, Memory: &scratches[1]}
			err := runProbe(t.Context(), in, probe, nil, func(roundEvent) {})
			if errors.Is(err, errors.ErrUnsupported) || (err != nil) != (test.err != nil && !test.kept) {
				t.Errorf("error %v", err)
			}
			for _, scratch := range scratches {
				if _, err := os.Stat(filepath.Join(scratch.Path, "round")); (err == nil) != test.kept {
					t.Errorf("%s: %v; want it kept: %v", scratch.Path, err, test.kept)
				}
			}
		})
	}
}

func mustIdentify(t *testing.T, dir string) volume.Identity {
	t.Helper()
	id, err := volume.Identify(dir)
	must(t, err)
	return id
}

// A round without a cluster gets no other directory.
func TestRoundWithoutCluster(t *testing.T) {
	t.Chdir(".")
	s := createScratch(t, t.TempDir())
	probe := &fakeProbe{run: func(env *probes.Env) error {
		if env.Raft.Memory != "" || len(env.Locks) != 1 {
			t.Errorf("%+v with %d locks", env.Raft, len(env.Locks))
		}
		return nil
	}}
	must(t, runProbe(t.Context(), roundInput{Scratch: s.DirRef, Name: "round"}, probe, nil, func(roundEvent) {}))
}

// A round that ends in an error is recorded with its cause, and no run without data passes.
func TestRoundErrors(t *testing.T) {
	for _, test := range []struct {
		name     string
		err      error
		incident results.IncidentKind
		verdict  results.Status
		halts    bool // no other step runs afterwards
	}{
		{"hang", worker.ErrTimeout, results.Stalled, results.Fail, true},
		{"timeout under CPU contention", discountCPUWait(worker.ErrTimeout, measure.CPUUse{Lost: 0.98}), results.ToolError, results.Inconclusive, true},
		{"blocked in the kernel under CPU contention", discountCPUWait(fmt.Errorf("%w: %w", worker.ErrTimeout, worker.ErrBlocked), measure.CPUUse{Lost: 0.98}), results.Stalled, results.Fail, true},
		{"I/O error", &worker.Error{Kind: worker.KindVolume, Text: "input/output error"}, results.VolumeError, results.Fail, false},
		{"wrong data under CPU contention", discountCPUWait(&worker.Error{Kind: worker.KindCorruption}, measure.CPUUse{Lost: 0.98}), results.Corruption, results.Fail, false},
		{"no space", &worker.Error{Kind: worker.KindSpace, Text: "no space left on device"}, results.Full, results.Inconclusive, true},
		{"out of memory", errOutOfMemory, results.OutOfMemory, results.Inconclusive, false},
		{"crash", errors.New("panic"), results.ToolError, results.Inconclusive, false},
		{"writes in flight", probes.ErrAborted, results.Aborted, results.Inconclusive, false},
		{"time limit during the round", errTimeLimit, results.Aborted, results.Inconclusive, false},
		{"time limit before the cluster formed", errFormationTimeLimit, results.OutOfTime, results.Inconclusive, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			threshold, err := profiles.ParseThreshold("fsync.max < 1s")
			must(t, err)
			var steps []ProbeStep
			for _, name := range []string{"first", "second"} {
				probe := &fakeProbe{info: probes.Info{Metrics: []metrics.Metric{metrics.Fsync}}}
				steps = append(steps, ProbeStep{Name: name, Probe: probe, Rounds: 3})
			}
			synctest.Test(t, func(t *testing.T) {
				rounds := 0
				r := newSession(Runner{TimeLimit: time.Minute}, steps)
				r.execute = func(context.Context, *step) error {
					rounds++
					time.Sleep(time.Second)
					return test.err
				}
				r.schedule(t.Context())
				run := &results.Run{Recording: r.recording().Recording, Thresholds: []profiles.Threshold{threshold}}
				if len(run.Incidents) == 0 || run.Incidents[0].Kind != test.incident {
					t.Errorf("incidents %+v, want %s", run.Incidents, test.incident)
				}
				if got := evaluate.Run(run).Status; got != test.verdict {
					t.Errorf("verdict %v, want %v", got, test.verdict)
				}
				if (rounds == 1) != test.halts || rounds > len(run.Steps) {
					t.Errorf("%d rounds of %d steps; want the run halted: %v", rounds, len(run.Steps), test.halts)
				}
			})
		})
	}
}

// Only the report states an interruption. The progress display does not repeat it.
func TestInterruptionIsNotProgress(t *testing.T) {
	observe := func(p Progress) { t.Errorf("progress %+v, want none", p) }
	r := newTestSession(Runner{Observe: observe}, "/a")
	r.haltOutsideRounds(context.Canceled)
	if !r.result.HasIncident(results.Interrupted) {
		t.Errorf("incidents %+v, want an interruption", r.result.Incidents)
	}
}
