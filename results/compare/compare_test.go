package compare

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// side is a run whose one measurement has a round for each time.
func side(t *testing.T, id string, p50 ...time.Duration) *results.Run {
	t.Helper()
	var rounds []measure.Round
	for _, d := range p50 {
		rounds = append(rounds, latencies(ops(1000, d)))
	}
	run := runOf(t, rounds, "disk.write rate > 1/s")
	run.ID = id
	return run
}

func spreadBy(factor float64) []time.Duration {
	var all []time.Duration
	for i := range 5 {
		all = append(all, time.Duration(factor*float64(10*ms+time.Duration(i)*ms/10)))
	}
	return all
}

// TestCompare holds a base of 10 ms against sides that differ from it.
func TestCompare(t *testing.T) {
	threshold := .2
	tests := []struct {
		name       string
		changed    []time.Duration
		outcome    Outcome
		regression bool
		status     results.Status
	}{
		{"twice as slow", spreadBy(2), Worse, true, results.Fail},
		{"slower, and below the threshold", spreadBy(1.1), Unclear, false, results.Pass},
		{"slower by as much as two runs of one volume may be", spreadBy(1.5), Unclear, false, results.Inconclusive},
		{"faster", spreadBy(.5), Better, false, results.Pass},
		{"the same", spreadBy(1), Unchanged, false, results.Pass},
		{"twice as slow in some rounds", append(spreadBy(1)[:3], 20*ms, 21*ms), Unchanged, false, results.Pass},
		{"too few rounds", spreadBy(2)[:4], Unclear, false, results.Inconclusive},
		{"too few rounds that are far apart", spreadBy(5)[:2], Worse, true, results.Fail},
		{"more rounds make up for few", append(spreadBy(2), spreadBy(2)...), Worse, true, results.Fail},
		{"few rounds as the others", spreadBy(1)[:2], Unchanged, false, results.Pass},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c, err := Runs(results.Tool{}, []*results.Run{side(t, "a", spreadBy(1)...)}, []*results.Run{side(t, "b", test.changed...)}, &threshold)
			if err != nil {
				t.Fatal(err)
			}
			if len(c.Changes) != 3 {
				t.Fatalf("%d figures, want p50, p99 and the rate, which a limit is about", len(c.Changes))
			}
			if got := p50Of(c); got.Outcome != test.outcome || got.Regression != test.regression {
				t.Errorf("outcome %s, regression %v: %+v", got.Outcome, got.Regression, got)
			}
			if got := c.Status(); got != test.status {
				t.Errorf("status %s, want %s", got, test.status)
			}
		})
	}
}

func p50Of(c *Comparison) Change {
	return c.Changes[slices.IndexFunc(c.Changes, func(x Change) bool { return x.Stat.String() == "p50" })]
}

// TestCompareStarved: what a machine that is short of CPU makes of a volume is no regression, unless it
// explains nothing like it. Where both runs lacked as much, the typical operation still speaks.
func TestCompareStarved(t *testing.T) {
	for _, test := range []struct {
		name       string
		slower     float64
		base, lost float64
		want       results.Status
	}{
		{"a quiet machine", 3, 0, 0, results.Fail},
		{"short of CPU in the new run", 3, 0, .3, results.Inconclusive},
		{"and the volume much slower than that explains", 40, 0, .3, results.Fail},
		{"short of CPU in both", 3, .3, .3, results.Fail},
		{"short of CPU in the base alone", 3, .3, 0, results.Fail},
	} {
		base, changed := side(t, "a", spreadBy(1)...), side(t, "b", spreadBy(test.slower)...)
		for run, lost := range map[*results.Run]float64{base: test.base, changed: test.lost} {
			for i := range run.Steps[0].Measurements[0].Rounds {
				run.Steps[0].Measurements[0].Rounds[i].Context.CPU = &measure.CPU{Steal: lost}
			}
		}
		c, err := Runs(results.Tool{}, []*results.Run{base}, []*results.Run{changed}, new(.2))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Status(); got != test.want {
			t.Errorf("%s: %s, want %s: %+v", test.name, got, test.want, c.Changes[0])
		}
	}
}

// TestCompareSides shows that the rounds of several runs are one sample, and
// that no run counts twice.
func TestCompareSides(t *testing.T) {
	base := []*results.Run{side(t, "a", spreadBy(1)[:3]...), side(t, "b", spreadBy(1)[:2]...)}
	c, err := Runs(results.Tool{}, base, []*results.Run{side(t, "c", spreadBy(2)...)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := p50Of(c); got.Base.Rounds != 5 || got.Outcome != Worse {
		t.Errorf("%+v", got)
	}
	if c.Status() != results.Pass {
		t.Errorf("a comparison that nobody gates has status %s", c.Status())
	}
	if _, err := Runs(results.Tool{}, []*results.Run{base[0], base[0]}, base[1:], nil); err == nil || !strings.Contains(err.Error(), "given twice on the base side") {
		t.Errorf("a run given twice: %v", err)
	}
}

// TestCompareDirections shows which way a figure gets better: as a limit has it,
// else as its unit does.
func TestCompareDirections(t *testing.T) {
	tests := []struct {
		unit  measure.Unit
		limit string
		want  Outcome // of twice the value
	}{
		{measure.Seconds, "", Worse},
		{measure.Bytes, "", Worse},
		{measure.BytesPerSecond, "", Better},
		{measure.PerSecond, "", Better},
		{measure.Count, "", Changed},
		{measure.Count, "disk.write value > 3", Better},
		{measure.Count, "disk.write value < 30", Worse},
		{measure.Bytes, "disk.write value > 3B", Better},
	}
	for _, test := range tests {
		t.Run(string(test.unit)+" "+test.limit, func(t *testing.T) {
			make := func(id string, all ...float64) *results.Run {
				var limits []string
				if test.limit != "" {
					limits = append(limits, test.limit)
				}
				run := runOf(t, values(all...), limits...)
				run.ID, run.Steps[0].Measurements[0].Unit = id, test.unit
				return run
			}
			c, err := Runs(results.Tool{}, []*results.Run{make("a", 1, 2, 3, 4, 5)}, []*results.Run{make("b", 11, 12, 13, 14, 15)}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if got := c.Changes[0].Outcome; got != test.want {
				t.Errorf("outcome %s, want %s", got, test.want)
			}
		})
	}
}

// TestCompareLost shows that operations which never ended are slow and not
// absent.
func TestCompareLost(t *testing.T) {
	cut := lost(latencies(ops(100, ms)), func(d *measure.Distribution) {
		d.GiveUp(4, 4, 900)
	})
	changed := runOf(t, times(5, cut))
	changed.ID = "b"
	c, err := Runs(results.Tool{}, []*results.Run{side(t, "a", ms, ms, ms, ms, ms)}, []*results.Run{changed}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := p50Of(c); got.Outcome != Worse || got.New.Median != 4 {
		t.Errorf("p50 of a storm that was cut: %+v", got)
	}
}

func TestCompareNothingCommon(t *testing.T) {
	other := side(t, "b", ms)
	other.Steps[0].Measurements[0].Metric = "read"
	_, err := Runs(results.Tool{}, []*results.Run{side(t, "a", ms)}, []*results.Run{other}, nil)
	if !errors.Is(err, ErrNothingCommon) {
		t.Errorf("error %v", err)
	}
}

// TestCompareParts shows what only one side has, that labels are part of what a
// figure is, and that the machine's own lateness is no figure.
func TestCompareParts(t *testing.T) {
	base, changed := side(t, "a", ms), side(t, "b", ms)
	add := func(run *results.Run, metric, slots string) {
		step := &run.Steps[0]
		m := step.Measurements[0]
		m.Metric, m.Labels = metric, map[string]string{"slots": slots}
		step.Measurements = append(step.Measurements, m)
	}
	add(base, "read", "4")
	add(changed, "read", "8")
	for _, late := range []string{"store_sched_delay", "ack_sched_delay"} {
		add(base, late, "4")
		add(changed, late, "4")
		for _, run := range []*results.Run{base, changed} {
			measured := run.Steps[0].Measurements
			measured[len(measured)-1].Kind = measure.Harness
		}
	}
	c, err := Runs(results.Tool{}, []*results.Run{base}, []*results.Run{changed}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Changes) != 3 || len(c.OnlyBase) != 2 || len(c.OnlyNew) != 2 {
		t.Errorf("%d common, only in base %q, only in new %q", len(c.Changes), c.OnlyBase, c.OnlyNew)
	}
}

// TestAdjust compares with the example's figures worked out by hand: p times
// number over rank, and never more than that of a greater p.
func TestAdjust(t *testing.T) {
	c := &Comparison{}
	for _, p := range []float64{.01, .04, .03, .005, .9} {
		c.Changes = append(c.Changes, Change{P: &p})
	}
	c.Changes = append(c.Changes, Change{Outcome: Unclear})
	c.adjust()
	var got []string
	for _, change := range c.Changes {
		if change.Adjusted == nil {
			got = append(got, "none")
			continue
		}
		got = append(got, fmt.Sprintf("%.4f", *change.Adjusted))
	}
	if diff := cmp.Diff([]string{"0.0250", "0.0500", "0.0500", "0.0250", "0.9000", "none"}, got); diff != "" {
		t.Errorf("adjusted (-want +got):\n%s", diff)
	}
}

// TestCompareFalseAlarms draws both sides from one distribution, 40 figures at a
// time: with Benjamini and Hochberg at 0.05 at most one comparison in twenty may
// call anything changed on average.
func TestCompareFalseAlarms(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(id string) *results.Run {
		run := runOf(t, nil)
		run.ID = id
		for i := range 40 {
			var all []float64
			for range 5 {
				all = append(all, 1+random.ExpFloat64())
			}
			run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{Metric: fmt.Sprint("m", i), Unit: measure.Seconds, Rounds: values(all...)})
		}
		return run
	}
	alarms := 0
	const comparisons = 200
	for range comparisons {
		c, err := Runs(results.Tool{}, []*results.Run{draw("a")}, []*results.Run{draw("b")}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.Count(func(x Change) bool { return x.Outcome != Unchanged }) > 0 {
			alarms++
		}
	}
	if alarms > comparisons/20 {
		t.Errorf("%d of %d comparisons of the same with the same found a change", alarms, comparisons)
	}
}

// TestDifferences shows what is told of environments that differ, and that the
// same ones are not mentioned.
func TestDifferences(t *testing.T) {
	base, changed := side(t, "a", ms), side(t, "b", ms)
	if got := differences([]*results.Run{base}, []*results.Run{changed}); len(got) > 0 {
		t.Errorf("the same environment differs: %v", got)
	}
	changed.Volume.FileSystem, changed.Host.Kernel, changed.Tool.NATSServer = "xfs", "6.13", "2.16.0"
	changed.Profile.Name, changed.Slots.Judged = "strict", []int{6}
	base.Raft = &results.Raft{Server: "2.15.2", Linked: true, Peers: &system.Volume{FileSystem: "tmpfs"}}
	changed.Raft = &results.Raft{Server: "2.12.4", Targets: []system.Volume{{}, {}}}
	base.Steps[0].Parameters = map[string]string{"size": "1KiB", "new": "1"}
	changed.Steps[0].Parameters = map[string]string{"size": "2KiB"}
	var got []string
	for _, d := range differences([]*results.Run{base}, []*results.Run{changed}) {
		got = append(got, fmt.Sprintf("%s: %s, %s", d.What, d.Base, d.New))
	}
	want := []string{
		"file system: ext4, xfs", "kernel: , 6.13", "nats-server: , 2.16.0",
		"nats-server of the Raft groups: 2.15.2, 2.12.4", "further targets: 0, 2", "storage of the other Raft servers: tmpfs, ", "profile: " + base.Profile.Name + ", strict",
		"slots: , 6", "step " + base.Steps[0].Title() + ", size: 1KiB, 2KiB",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("differences (-want +got):\n%s", diff)
	}
}

// TestDifferentVersions: runs that were asked for different things, or judged by other rules, are
// told apart; that nothing is known of either side is no difference.
func TestDifferentVersions(t *testing.T) {
	of := func(version int, hash string, changed bool, rules int) *results.Run {
		run := side(t, "a", ms)
		run.Profile.Version, run.Profile.Hash, run.Profile.Changed, run.Rules = version, hash, changed, rules
		return run
	}
	first := of(1, "aa", false, 1)
	for _, tc := range []struct {
		name      string
		base, new *results.Run
		want      []string
	}{
		{"the same", first, of(1, "aa", false, 1), nil},
		{"both old", of(0, "", false, 0), of(0, "", false, 0), nil},
		{"another version", first, of(2, "bb", false, 1), []string{"version of the profile: 1 (aa), 2 (bb)"}},
		{"flags", first, of(1, "aa", true, 1), []string{"version of the profile: 1 (aa), 1 with changes (aa)"}},
		{"an own profile that was edited", of(0, "aa", false, 1), of(0, "bb", false, 1), []string{"version of the profile: none (aa), none (bb)"}},
		{"other rules", first, of(1, "aa", false, 2), []string{"judging rules: 1, 2"}},
		{"one is old", of(0, "", false, 0), first, []string{"version of the profile: unknown, 1 (aa)", "judging rules: unknown, 1"}},
	} {
		var got []string
		for _, d := range differences([]*results.Run{tc.base}, []*results.Run{tc.new}) {
			got = append(got, fmt.Sprintf("%s: %s, %s", d.What, d.Base, d.New))
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.name, diff)
		}
	}
}

// TestBaselineJudges shows what a comparison with a baseline does to a verdict, and what is no baseline.
func TestBaselineJudges(t *testing.T) {
	of := func(rounds ...time.Duration) *results.Run { return side(t, "b", rounds...) }
	base := &Baseline{Run: side(t, "a", spreadBy(1)...), Threshold: .2}
	for _, test := range []struct {
		name string
		run  *results.Run
		want results.Status
		more bool // rounds are wanted
	}{
		{"as fast", of(spreadBy(1)...), results.Pass, false},
		{"twice as slow", of(spreadBy(2)...), results.Fail, true}, // p is 0.008: not sure enough to stop
		{"twice as slow, with more rounds", of(append(spreadBy(2), append(spreadBy(2), spreadBy(2)...)...)...), results.Fail, false},
		{"few rounds that look slower", of(spreadBy(2)[:2]...), results.Inconclusive, true},
		{"a step that it has not", func() *results.Run {
			run := of(spreadBy(1)...)
			other := run.Steps[0]
			other.Name = "other"
			run.Steps = append(run.Steps, other)
			return run
		}(), results.Inconclusive, false},
	} {
		if more := len(base.Undecided(test.run, measure.Early)) > 0; more != test.more {
			t.Errorf("%s: more rounds %v, want %v", test.name, more, test.more)
		}
		base.Apply(test.run)
		v := evaluate.Run(test.run)
		if v.Status != test.want || v.SlowerThanBaseline() != (test.want == results.Fail) {
			t.Errorf("%s: %s, want %s: %v %q", test.name, v.Status, test.want, test.run.Incidents, test.run.Notes)
		}
	}
	for name, change := range map[string]func(*results.Run){
		"":                               func(run *results.Run) { run.Host.Kernel = "6.13" },
		"CPUs: 0 there, 8 here":          func(run *results.Run) { run.Host.CPUs = 8 },
		"messages/s: 0 there, 5000 here": func(run *results.Run) { run.Profile.Workload.Rate = 5000 },
	} {
		run := of(ms)
		change(run)
		if err := base.Fits(run); (err == nil) != (name == "") || err != nil && !strings.Contains(err.Error(), name) {
			t.Errorf("%q: %v", name, err)
		}
	}
	base.Run.Interrupted = true
	if base.Fits(of(ms)) == nil {
		t.Error("a run that was interrupted is a baseline")
	}
}
