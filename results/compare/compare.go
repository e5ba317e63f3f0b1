// Package compare compares runs: two sides, a run with its baseline, or a ranking of many volumes.
package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// comparisonSchema is the version of the comparison as it is written.
const comparisonSchema = 2

// Comparison is what differs between two sides of runs.
type Comparison struct {
	Schema int          `json:"comparison_schema"`
	Tool   results.Tool `json:"tool"`
	Base   Side         `json:"base"`
	New    Side         `json:"new"`
	// Threshold is the change for the worse that is a regression (0.2 is
	// 20 %); nil when nobody asked.
	Threshold   *float64     `json:"threshold,omitempty"`
	Differences []Difference `json:"differences,omitempty"`
	Changes     []Change     `json:"changes"`             // the largest for the worse first
	OnlyBase    []string     `json:"only_base,omitempty"` // figures that the other side does not have
	OnlyNew     []string     `json:"only_new,omitempty"`
	Warnings    []string     `json:"warnings,omitempty"`
	Conclusion  string       `json:"conclusion,omitempty"` // of volumes alone and together
}

// Side is the runs of one side.
type Side struct {
	Runs []RunName `json:"runs"`
}

// RunName says which run it is.
type RunName struct {
	ID      string         `json:"id"`
	Started time.Time      `json:"started"`
	Path    string         `json:"path"` // of the volume
	Status  results.Status `json:"status"`
}

// Change is a figure on both sides. Its rounds are the samples.
type Change struct {
	Step   string            `json:"step"` // its title
	Asked  string            `json:"asked,omitempty"`
	Metric string            `json:"metric"`
	Labels map[string]string `json:"labels,omitempty"`
	Stat   profiles.Stat     `json:"stat"`
	Unit   measure.Unit      `json:"unit"`
	Base   Sample            `json:"base"`
	New    Sample            `json:"new"`
	// Change is new over base less 1; nil when the base is 0.
	Change *float64 `json:"change,omitempty"`
	// Low and High are the interval of the change; nil where nobody asked for one.
	Low  *float64 `json:"change_low,omitempty"`
	High *float64 `json:"change_high,omitempty"`
	// P is the p-value of the two-sided Mann–Whitney test, Adjusted the same
	// after Benjamini and Hochberg over all figures; nil with too few rounds.
	P        *float64 `json:"p,omitempty"`
	Adjusted *float64 `json:"adjusted_p,omitempty"`
	Outcome  Outcome  `json:"outcome"`
	Why      string   `json:"why,omitempty"` // it is undecided
	// Regression says that it is worse by more than the threshold. Open says that it looks so and
	// is undecided, of a metric that a limit is about.
	Regression bool `json:"regression,omitempty"`
	Open       bool `json:"open,omitempty"`
}

// Sample is a figure of one side: the median of its rounds and its interval,
// whose ends are nil when there are too few rounds for one.
type Sample struct {
	Rounds int      `json:"rounds"`
	Median float64  `json:"median"`
	Low    *float64 `json:"low,omitempty"`
	High   *float64 `json:"high,omitempty"`
	// Lost is the mean share of the CPUs (0 to 1) that the machine withheld meanwhile.
	Lost float64 `json:"cpu_lost,omitempty"`
}

// Outcome is what a comparison found for a figure.
type Outcome string

// The outcomes.
const (
	Unchanged Outcome = "unchanged" // no change can be shown
	Better    Outcome = "better"
	Worse     Outcome = "worse"
	Changed   Outcome = "changed"   // of a figure that has no good direction
	Unclear   Outcome = "undecided" // Why says what it lacks
)

// ErrNothingCommon is in the error of runs that share no figure.
var ErrNothingCommon = errors.New("nothing to compare")

// Runs holds the runs of two sides against each other, figure by figure.
// threshold may be nil.
func Runs(tool results.Tool, base, changed []*results.Run, threshold *float64) (*Comparison, error) {
	if err := cmp.Or(distinct(" on the base side", base), distinct(" on the new side", changed),
		distinct(": compared with itself it has not changed", slices.Concat(base, changed))); err != nil {
		return nil, err
	}
	c, err := compareSeries(tool, base, changed, threshold)
	if err != nil {
		return nil, err
	}
	c.Base, c.New = sideOf(base), sideOf(changed)
	c.Differences = differences(base, changed)
	c.Warnings = slices.Concat(caveats("base", base), caveats("new", changed))
	return c, nil
}

// compareSeries is Compare without what surrounds the figures.
func compareSeries(tool results.Tool, base, changed []*results.Run, threshold *float64) (*Comparison, error) {
	c := &Comparison{Schema: comparisonSchema, Tool: tool, Threshold: threshold}
	old, fresh := seriesOf(base, false), seriesOf(changed, false)
	var common []pair
	for _, f := range old.order {
		other := fresh.byKey[f.key]
		if other == nil {
			c.OnlyBase = append(c.OnlyBase, f.name())
			continue
		}
		c.Changes = append(c.Changes, f.against(other))
		common = append(common, pair{f, other})
	}
	for _, f := range fresh.order {
		if old.byKey[f.key] == nil {
			c.OnlyNew = append(c.OnlyNew, f.name())
		}
	}
	if len(c.Changes) == 0 {
		return nil, fmt.Errorf("%w: the two sides have no step with the same metric and parameters in common", ErrNothingCommon)
	}
	c.adjust()
	for i := range c.Changes {
		c.Changes[i].doubt(common[i])
	}
	c.gate(common)
	c.sort()
	return c, nil
}

// distinct refuses a run that is given twice: its rounds would count as twice as
// many samples, or show that nothing changed.
func distinct(where string, runs []*results.Run) error {
	seen := map[string]bool{}
	for _, run := range runs {
		if seen[run.ID] {
			return fmt.Errorf("run %s is given twice%s", run.ID, where)
		}
		seen[run.ID] = true
	}
	return nil
}

func sideOf(runs []*results.Run) Side {
	var s Side
	for _, run := range runs {
		s.Runs = append(s.Runs, nameOf(run, evaluate.Run(run)))
	}
	return s
}

func nameOf(run *results.Run, v results.Verdict) RunName {
	return RunName{run.ID, run.Started, run.Volume.Path, v.Status}
}

// series is one statistic of a measurement, with a sample a round.
type series struct {
	key    string
	change Change // what is known of it beforehand
	lower  bool   // less is better
	higher bool   // more is better
	values []float64
	rounds []measure.Round
	runs   int
	// limited says that a limit is about its metric, and its step is no informative one.
	limited bool
}

func (f *series) name() string {
	return f.change.Step + " " + f.change.Metric + " " + f.change.Stat.String()
}

// seriesSet are those of one side, in the order in which they come first.
type seriesSet struct {
	order []*series
	byKey map[string]*series
}

// seriesOf are the figures of one side, of all the time or without that in which a machine
// withheld its CPUs.
func seriesOf(runs []*results.Run, undisturbed bool) seriesSet {
	all := seriesSet{byKey: map[string]*series{}}
	for _, run := range runs {
		for step, m := range run.Measurements() {
			for _, stat := range statsOf(run, step, m) {
				of := m
				if undisturbed {
					of.Rounds = evaluate.WithoutCPUWait(stat, m.Rounds)
				}
				all.add(run, step, of, stat)
			}
		}
	}
	return all
}

func (all *seriesSet) add(run *results.Run, step results.Step, m measure.Measurement, stat profiles.Stat) {
	values := results.FiniteStats(stat, m.Rounds)
	if len(values) == 0 {
		return
	}
	labels := step.LabelsOf(m)
	key := strings.Join([]string{step.Name, step.Probe, m.Metric, stat.String(), identity(labels)}, "\x00")
	f := all.byKey[key]
	if f == nil {
		f = &series{key: key, change: Change{Step: step.Title(), Asked: step.Asked, Metric: m.Metric, Labels: labels, Stat: stat, Unit: stat.Unit(m.Unit)}}
		f.lower, f.higher = direction(run, step, m, stat, f.change.Unit)
		f.limited = !step.Informative && slices.ContainsFunc(run.Profile.Limits, func(l profiles.Limit) bool { return l.Matches(step.Subject(m)) })
		all.byKey[key] = f
		all.order = append(all.order, f)
	}
	f.values, f.rounds, f.runs = append(f.values, values...), append(f.rounds, m.Rounds...), f.runs+1
}

// identity is equal for equal labels.
func identity(labels map[string]string) string {
	return strings.Join(results.LabelPairs(labels), "\x01")
}

// statsOf are the statistics of a measurement that are worth comparing: the
// middle and the tail of latencies, and whatever a limit is about.
func statsOf(run *results.Run, step results.Step, m measure.Measurement) []profiles.Stat {
	switch { // how late the program was is no figure of the volume, the whole stands for its parts, and what goes on without a pause has no rounds
	case m.Kind == measure.Harness, m.Kind == measure.Part, m.Kind == measure.Watch, len(m.Rounds) == 0:
		return nil
	}
	if m.Rounds[0].Distribution == nil {
		return []profiles.Stat{{Name: profiles.StatValue}}
	}
	stats := []profiles.Stat{{Name: profiles.StatQuantile, Quantile: .5}, {Name: profiles.StatQuantile, Quantile: .99}}
	subject := step.Subject(m)
	for i := range run.Profile.Limits {
		limit := &run.Profile.Limits[i]
		if limit.Matches(subject) && !slices.Contains(stats, limit.Stat) {
			stats = append(stats, limit.Stat)
		}
	}
	return stats
}

// direction says which way a figure gets better: as the limit about it has it,
// else as its unit does. Of a plain number nobody knows.
func direction(run *results.Run, step results.Step, m measure.Measurement, stat profiles.Stat, unit measure.Unit) (lower, higher bool) {
	subject := step.Subject(m)
	for i := range run.Profile.Limits {
		limit := &run.Profile.Limits[i]
		if limit.Stat == stat && limit.Matches(subject) {
			return !limit.Op.Upward(), limit.Op.Upward()
		}
	}
	switch unit {
	case measure.Seconds, measure.Bytes:
		return true, false
	case measure.PerSecond, measure.BytesPerSecond:
		return false, true
	}
	return false, false
}

// Count is how many figures ended in some way.
func (c *Comparison) Count(is func(Change) bool) (n int) {
	for _, change := range c.Changes {
		if is(change) {
			n++
		}
	}
	return n
}

// Status is what a gate says: fail with a regression, inconclusive when there is none and what may be one is
// undecided, else pass.
func (c *Comparison) Status() results.Status {
	switch {
	case c.Count(func(x Change) bool { return x.Regression }) > 0:
		return results.Fail
	case c.Count(func(x Change) bool { return x.Open }) > 0:
		return results.Inconclusive
	}
	return results.Pass
}
