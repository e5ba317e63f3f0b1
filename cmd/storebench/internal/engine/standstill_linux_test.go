package engine

import (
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
	for _, when := range []string{"was made", "during the run", "in the last sync", "was removed", "removing the scratch directory"} {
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
			case "in the last sync":
				opened(t, e)
				stand(stall)
				e.settle(t.Context())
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
