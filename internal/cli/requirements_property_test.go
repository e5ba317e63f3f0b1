package cli

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"regexp"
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
	"storebench/internal/testutil/cases"
	"storebench/internal/text/units"
)

var generatedPlans = flag.Int("plans", cases.Count(5, 20), "the number of workloads that TestPropertiesOfPlans generates")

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
				t.Errorf("exit code %d: %s", code, r.Cause)
			}
			p.checkRecommendedVolumesLast(t, r)
			p.checkMonthEqualsDirectPlan(t, r)
			p.checkVolumeSufficesUntilItRunsOut(t, r)
			p.checkNamesAndOrderChangeNothing(t, r)
			p.checkConsumersAreWhole(t, r)
		})
	}
}

// toleratedWarning matches the checks for whose warnings no volume is sized: restarts, and pauses that are rare.
var toleratedWarning = regexp.MustCompile(`start-up|replacement of a server|warm-up wait|WriteFullState during sync max|block write max`)

// checkRow matches the mark and the name of a row in the table of all checks.
var checkRow = regexp.MustCompile(`(?m)^([✓!?✗]) (.*?)  `)

func (p generatedPlan) checkRecommendedVolumesLast(t *testing.T, r planreport.Requirements) {
	for _, v := range r.With(capacity.Recommended) {
		flags := fmt.Sprintf(" --volume-type %s --volume-size %dGiB", v.Name, v.MinSize>>30)
		// A faster volume takes more memory during a catch-up, so this one has its own advice.
		advice, _ := planOf(t, p.workload, p.growthFlags()+flags)
		flags += fmt.Sprintf(" --memory-limit %.0f --gomemlimit %.0f", advice.Recovery.Pod.MemoryLimit, advice.Recovery.Pod.GoMemLimit)
		given, _ := planOf(t, p.workload, p.growthFlags()+flags)
		if slices.Contains(given.Forecast.Unknown, capacity.FsyncLatency) {
			if slices.ContainsFunc(given.Forecast.ByMonth, func(m capacity.Month) bool { return m.Verdict == results.Fail }) {
				t.Errorf("%s: a month fails: %+v", flags, given.Forecast.ByMonth)
			}
			continue
		}
		if out := given.Forecast.RunsOut; given.Status > results.Warn || out != nil && out.Month <= p.growth.Months {
			t.Errorf("%s: %v (%s), and it runs out %+v", flags, given.Status, given.Cause, out)
		}
		text := filepath.Join(t.TempDir(), "last.txt")
		planOf(t, p.loadIn(p.growth.Months), flags+" -v -o "+text)
		_, table, _ := strings.Cut(fileText(t, text), "\nAll checks")
		table, _, _ = strings.Cut(table, "\n\n")
		rows := checkRow.FindAllStringSubmatch(table, -1)
		isProblem := func(row []string) bool { return row[1] != "✓" && !toleratedWarning.MatchString(row[2]) }
		if len(rows) == 0 || slices.ContainsFunc(rows, isProblem) {
			t.Errorf("%s: the last month does not pass:%s", flags, table)
		}
	}
}

// loadIn returns the workload of a month.
func (p generatedPlan) loadIn(month int) workload.Workload {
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
	return w
}

func (p generatedPlan) checkMonthEqualsDirectPlan(t *testing.T, r planreport.Requirements) {
	month := p.random.IntN(p.growth.Months + 1)
	direct, _ := planOf(t, p.loadIn(month), "")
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
	first := slices.IndexFunc(f.ByMonth, func(m capacity.Month) bool { return m.Verdict > results.Warn })
	runsOut := -1
	if f.RunsOut != nil && f.RunsOut.Month <= f.Months {
		runsOut = f.RunsOut.Month
	}
	if f.ByMonth[0].Verdict == results.Inconclusive { // today's doubt is not known to end the volume's use, but a failure is
		fails := slices.IndexFunc(f.ByMonth, func(m capacity.Month) bool { return m.Verdict == results.Fail })
		if code != command.ExitInconclusive || runsOut == 0 || fails > 0 && (runsOut < 0 || runsOut > fails) {
			t.Errorf("it runs out in month %d with exit code %d, but the months are %+v", runsOut, code, f.ByMonth)
		}
		return
	}
	if runsOut != first || (code != command.ExitPass) != (first == 0) {
		t.Fatalf("it runs out in month %d with exit code %d, but the months are %+v", runsOut, code, f.ByMonth)
	}
	if first >= 0 && !exceeds(f.ByMonth[first]) && f.RunsOut.Resource != capacity.Memory {
		t.Errorf("%+v runs out of %s, although it has what that month requires: %+v", f.Volume, f.RunsOut.Resource, f.ByMonth[first])
	}
	// The size has no margin, and is rounded up to whole GiB.
	for _, m := range f.ByMonth {
		if m.Size > f.Volume.Size+1<<30 && m.Verdict != results.Fail {
			t.Errorf("%+v is too small for %+v", f.Volume, m)
		}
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
