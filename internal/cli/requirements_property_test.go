package cli

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"storebench/internal/command"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/text/units"
)

var generatedPlans = flag.Int("plans", 20, "the number of workloads that TestPropertiesOfPlans generates")

// generatedPlan is a random workload with its growth.
type generatedPlan struct {
	workload workload.Workload
	growth   results.Growth
	random   *rand.Rand
}

func generatePlan(seed int) generatedPlan {
	random := rand.New(rand.NewPCG(134, uint64(seed)))
	between := func(low, high float64) float64 { return math.Round(low * math.Pow(high/low, random.Float64())) }
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	w := workload.Workload{
		Servers: []int{0, 3, 5, 7, 12}[random.IntN(5)],
		Server:  workload.Server{Semaphore: []int{4, 64, 4096}[random.IntN(3)], Memory: 2 << (30 + random.IntN(5))},
	}
	if oneIn(5) {
		w.Server.SyncInterval = workload.SyncAlways
	}
	for i := range 1 + random.IntN(3) {
		g := workload.StreamGroup{
			Name: fmt.Sprint("group", i), Count: int(between(1, 40)), Rate: between(5, 3000), Size: units.Size(between(100, 8000)),
			Replicas: 1 + 2*random.IntN(2), Consumers: []workload.ConsumerGroup{{Count: int(between(1, 600))}},
		}
		switch random.IntN(4) {
		case 0:
			g.Config.MaxAge = units.Duration(between(1, 100)) * units.Duration(time.Hour)
		case 1:
			g.Config.MaxBytes = units.Size(between(1, 50)) << 30
		case 2:
			g.Stored = units.Size(between(100, 4000)) << 20
			g.GetRate = between(1, 50)
		default:
			g.Stored = units.Size(between(10, 500)) << 30
			if oneIn(2) {
				g.Consumers = append(g.Consumers, workload.ConsumerGroup{Count: 1, ReplayRate: between(100, 10_000)})
			}
		}
		w.Streams = append(w.Streams, g)
	}
	return generatedPlan{w, results.Growth{PerMonth: between(1, 12) / 100, Months: int(between(1, 24))}, random}
}

// planOf runs plan --requirements on a profile with the workload w, and returns its JSON and its exit code.
func planOf(t *testing.T, w workload.Workload, flags string) (planreport.Requirements, int) {
	t.Helper()
	profile, err := yaml.Marshal(map[string]any{"name": "generated", "extends": "raft", "workload": w})
	if err != nil {
		t.Fatal(err)
	}
	return planWith(t, "--profile "+tempFile(t, "generated.yaml", string(profile))+" "+flags)
}

// planWith runs plan --requirements, and returns its JSON and its exit code.
func planWith(t *testing.T, flags string) (r planreport.Requirements, code int) {
	t.Helper()
	text, exitErr := executeRoot(t, strings.Fields("plan --requirements --json "+flags)...)
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatalf("%s: %v", flags, exitErr)
	}
	return r, command.ExitCode(exitErr)
}

func (p generatedPlan) growthFlags() string {
	return fmt.Sprintf("--growth %.0f%% --months %d", 100*p.growth.PerMonth, p.growth.Months)
}

// To test more workloads, add a flag such as -plans 1000.
func TestPropertiesOfPlans(t *testing.T) {
	t.Parallel()
	for seed := range *generatedPlans {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := generatePlan(seed)
			t.Logf("%s: %+v", p.growthFlags(), p.workload)
			r, code := planOf(t, p.workload, p.growthFlags())
			if code != command.ExitPass {
				t.Fatalf("exit code %d", code)
			}
			p.checkRecommendedVolumesLast(t, r)
			p.checkMonthEqualsDirectPlan(t, r)
			p.checkVolumeSufficesUntilItRunsOut(t, r)
			p.checkNamesAndOrderChangeNothing(t, r)
			p.checkConsumersAreWhole(t, r)
		})
	}
}

func (p generatedPlan) checkRecommendedVolumesLast(t *testing.T, r planreport.Requirements) {
	for _, v := range r.With(capacity.Recommended) {
		flags := fmt.Sprintf("%s --fail-on warn --volume-type %s --volume-size %dGiB", p.growthFlags(), v.Name, v.MinSize>>30)
		// A faster volume takes more memory during a catch-up, so this one has its own advice.
		advice, _ := planOf(t, p.workload, flags)
		flags += fmt.Sprintf(" --memory-limit %.0f --gomemlimit %.0f", advice.Recovery.Pod.MemoryLimit, advice.Recovery.Pod.GoMemLimit)
		given, code := planOf(t, p.workload, flags)
		want := command.ExitPass
		if len(v.Unknown) > 0 {
			want = command.ExitInconclusive
		}
		if code != want {
			t.Errorf("%s: exit code %d, want %d; it runs out %+v", flags, code, want, given.Forecast.RunsOut)
		}
	}
}

func (p generatedPlan) checkMonthEqualsDirectPlan(t *testing.T, r planreport.Requirements) {
	month := p.random.IntN(p.growth.Months + 1)
	factor := p.growth.FactorIn(month)
	grow := func(rate float64) float64 { return units.RoundSignificant(rate*factor, 12) }
	w := p.workload.Clone()
	for i := range w.Streams {
		g := &w.Streams[i]
		g.Rate = grow(g.Rate)
		g.GetRate = grow(g.GetRate)
		g.Stored = units.Size(factor * float64(g.Stored))
		for j, c := range g.Consumers {
			g.Consumers[j].ReplayRate = grow(c.ReplayRate)
		}
	}
	direct, _ := planOf(t, w, "")
	if got := r.Forecast.ByMonth[month].Amounts; got != direct.Amounts() {
		t.Errorf("month %d requires %+v, and a plan of its load %+v", month, got, direct.Amounts())
	}
}

func (p generatedPlan) checkVolumeSufficesUntilItRunsOut(t *testing.T, r planreport.Requirements) {
	size := min(64<<40, r.Forecast.ByMonth[p.random.IntN(p.growth.Months+1)].Size)
	given, code := planOf(t, p.workload, fmt.Sprintf("%s --volume-type gp3 --volume-size %.0fGiB", p.growthFlags(), size/(1<<30)))
	f := given.Forecast
	exceeds := func(m capacity.Month) bool {
		tooSlow := m.FsyncLatency > 0 && m.FsyncLatency < f.Volume.FsyncLatency
		return m.IOPS > f.Volume.IOPS || m.Throughput > f.Volume.Throughput || m.Size > f.Volume.Size || tooSlow
	}
	first := slices.IndexFunc(f.ByMonth, exceeds)
	runsOut := -1
	if f.RunsOut != nil && f.RunsOut.Month <= f.Months {
		runsOut = f.RunsOut.Month
	}
	if runsOut != first || (code == command.ExitFail) != (first == 0) {
		t.Errorf("%+v runs out %+v with exit code %d, but the table exceeds it in month %d", f.Volume, f.RunsOut, code, first)
	}
}

func (p generatedPlan) checkNamesAndOrderChangeNothing(t *testing.T, r planreport.Requirements) {
	w := p.workload.Clone()
	slices.Reverse(w.Streams)
	for i, number := range p.random.Perm(len(w.Streams)) {
		w.Streams[i].Name = fmt.Sprint("renamed", number)
	}
	if renamed, _ := planOf(t, w, p.growthFlags()); !slices.Equal(renamed.Forecast.ByMonth, r.Forecast.ByMonth) {
		t.Errorf("the months are %+v, and after renaming %+v", r.Forecast.ByMonth, renamed.Forecast.ByMonth)
	}
}

func (p generatedPlan) checkConsumersAreWhole(t *testing.T, r planreport.Requirements) {
	for _, g := range p.workload.Streams {
		for _, c := range g.Consumers {
			reads := c.ReplayRate / float64(c.Count) * float64(g.Size)
			if required := r.Forecast.ByMonth[0].Throughput; required < reads {
				t.Errorf("%v B/s are required, but one consumer of %s reads %v", required, g.Name, reads)
			}
		}
	}
}
