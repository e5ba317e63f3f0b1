package engine

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/probes"
	"storebench/results"
)

// TestStandstills: a volume that stands still where no round looks gets no pass, and one that stays so fails.
func TestStandstills(t *testing.T) {
	t.Parallel()
	const stall = 3 * standstill // a worker may take long to start
	for _, when := range []string{"was made", "during the run", "was removed", "removing the scratch directory"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
			e, target := engineOf(t, Options{}, v.Path()), ""
			if when == "during the run" {
				target = v.Path()
				e = engineOf(t, Options{Targets: []string{target}, MemoryDir: emptyDir(t)}, emptyDir(t), raftStep("group", "leader", probes.Need{Bytes: 1, Files: 1}))
			}
			goOn := make(chan struct{})
			stand := func(long time.Duration) {
				if err := v.Stop(); err != nil {
					t.Fatal(err)
				}
				timer := time.AfterFunc(long, func() { _ = v.Continue(); close(goOn) })
				t.Cleanup(func() {
					if timer.Stop() {
						_ = v.Continue()
					}
					for _, g := range e.grounds {
						if g.keeper != nil {
							<-g.keeper.Exited
						}
					}
				})
			}
			want := results.Waited
			switch when {
			case "was made":
				if err := e.look(t.Context()); err != nil {
					t.Fatal(err)
				}
				stand(stall)
				if err := e.lock(t.Context()); err != nil {
					t.Fatal(err)
				}
			case "during the run":
				opened(t, e)
				if !e.keepTask(e.grounds[1]).Canary { // a block device and a freeze let the question for free space pass
					t.Error("nothing writes to the target between the rounds")
				}
				if beside := (&ground{kind: groundTarget, inspection: e.main().inspection}); e.keepTask(beside).Canary {
					t.Error("a target on the volume itself is written to")
				}
				stand(stall)
				<-goOn
			case "was removed":
				opened(t, e)
				stand(stall)
			default:
				opened(t, e)
				stand(time.Hour)
				want = results.Stalled
			}
			e.close()
			if !slices.ContainsFunc(e.run.Incidents, func(in results.Incident) bool {
				return in.Kind == want && in.Target == target && strings.Contains(in.Detail, when)
			}) {
				t.Errorf("incidents %+v, want %s", e.run.Incidents, want)
			}
		})
	}
}

// TestStandstillThatEnded: a target that stood still once does not fail for a removal that takes long.
func TestStandstillThatEnded(t *testing.T) {
	t.Parallel()
	v := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
	e := engineOf(t, Options{Targets: []string{v.Path()}, MemoryDir: emptyDir(t)}, emptyDir(t), raftStep("group", "leader", probes.Need{Bytes: 1, Files: 1}))
	opened(t, e)
	if err := v.Stop(); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(3*standstill, func() { _ = v.Continue() })
	g, began := e.grounds[1], time.Now()
	for range g.keeper.Messages {
		if time.Since(began) > 4*standstill {
			break
		}
	}
	e.lastAnswer(g, errNoAnswer)
	e.close()
	if in := e.run.Incidents; len(in) != 1 || in[0].Kind != results.Waited {
		t.Errorf("incidents %+v", in)
	}
}

// TestLastSync: it also writes out the data of others, so a long one takes the pass away only where a device shows that nothing moved.
func TestLastSync(t *testing.T) {
	t.Parallel()
	for _, device := range []string{"its own", "", "one that counts nothing"} {
		t.Run(device, func(t *testing.T) {
			t.Parallel()
			v := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Size: 1 << 30, Dir: t.TempDir()})
			e := engineOf(t, Options{}, v.Path())
			opened(t, e)
			seen := device == "its own"
			if !seen {
				e.main().Facts.Device.Name = device
			}
			if err := os.WriteFile(filepath.Join(v.Path(), "of-others"), make([]byte, 1<<20), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := v.Stop(); err != nil {
				t.Fatal(err)
			}
			goOn := time.AfterFunc(3*standstill, func() { _ = v.Continue() })
			e.settle(t.Context())
			goOn.Stop()
			_ = v.Continue()
			e.close()
			waited := slices.ContainsFunc(e.run.Incidents, func(in results.Incident) bool { return strings.Contains(in.Detail, "in the last sync") })
			if waited != seen {
				t.Errorf("incidents %+v", e.run.Incidents)
			}
		})
	}
}
