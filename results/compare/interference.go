package compare

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat/distuv"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// What runs of several volumes say when they were made one after the other, and at once.
const (
	sharedWords    = "these volumes share a bottleneck: at once each is slower than alone: %s"
	noneWords      = "no interference seen at this load"
	undecidedWords = "undecided: %s"
)

// Interference holds what volumes did alone against what they did at the same time, for each
// volume the figures that its limits are about. Volumes are told apart as in a survey.
// What happened while a machine withheld its CPUs says nothing of a volume, and is left out.
func Interference(tool results.Tool, alone, concurrent []*results.Run, by []string) (*Comparison, error) {
	runs, by, note := located(slices.Concat(alone, concurrent), by)
	alone, concurrent = runs[:len(alone)], runs[len(alone):]
	if err := errors.Join(distinct(" on the alone side", alone), distinct(" on the together side", concurrent), checkOverlap(alone, concurrent, by)); err != nil {
		return nil, err
	}
	c := &Comparison{Schema: comparisonSchema, Tool: tool, Base: sideOf(alone), New: sideOf(concurrent)}
	names := volumeNames(concurrent, by)
	changes := func(undisturbed bool) []Change {
		all := []Change{}
		for _, name := range names {
			all = append(all, changesOf(name, ofVolume(alone, by, name), ofVolume(concurrent, by, name), undisturbed)...)
		}
		return all
	}
	if c.Changes = changes(true); len(c.Changes) == 0 && len(changes(false)) == 0 {
		return nil, fmt.Errorf("%w: no volume has a figure on both sides that a limit is about", ErrNothingCommon)
	}
	c.adjust()
	c.sort()
	c.Warnings = slices.Concat(caveats("alone", alone), caveats("together", concurrent))
	if note != "" {
		c.Warnings = append(c.Warnings, note)
	}
	c.Conclusion = c.conclude(names)
	return c, nil
}

// changesOf are the figures of a volume alone and at once that a limit is about, of all the
// time or without that in which its machine withheld its CPUs.
func changesOf(name string, alone, concurrent []*results.Run, undisturbed bool) (changes []Change) {
	before, after := seriesOf(alone, undisturbed), seriesOf(concurrent, undisturbed)
	for _, f := range before.order {
		if other := after.byKey[f.key]; other != nil && limited(alone[0], f.change) {
			change := f.against(other)
			if min(change.Base.Rounds, change.New.Rounds) < MinRounds { // some moments were set aside, so few rounds are not all that there was
				change.P = nil
				change.undecided("too few rounds (%d, %d)", change.Base.Rounds, change.New.Rounds)
			}
			change.Step = name + ": " + change.Step
			change.Low, change.High = ratioInterval(f.values, other.values)
			changes = append(changes, change)
		}
	}
	return changes
}

// minSlowdown is how many times slower a volume is at once, at least, for others to be to blame:
// less is what neighbours on one machine do to each other's CPU caches and memory.
const minSlowdown = 1.2

// conclude says whether the volumes hurt one another.
func (c *Comparison) conclude(names []string) string {
	var slower, unknown []string
	for _, name := range names {
		of := slices.DeleteFunc(slices.Clone(c.Changes), func(x Change) bool { return !strings.HasPrefix(x.Step, name+": ") })
		switch {
		case slices.ContainsFunc(of, func(x Change) bool { return x.Outcome == Worse && x.factor() >= minSlowdown }):
			slower = append(slower, name)
		case !slices.ContainsFunc(of, Change.notDoubled):
			unknown = append(unknown, name)
		}
	}
	switch {
	case len(slower) > 1:
		return fmt.Sprintf(sharedWords, strings.Join(slower, ", "))
	case len(unknown) > 0:
		return fmt.Sprintf(undecidedWords, fmt.Sprintf("too few rounds of %s, or too different ones, without the moments in which a machine withheld its CPUs: run each again",
			strings.Join(unknown, ", ")))
	case len(slower) == 1:
		return fmt.Sprintf(undecidedWords, "of all volumes only "+slower[0]+" is slower at once")
	}
	return noneWords
}

// notDoubled says whether a figure shows that it did not change by a factor of two, as it does
// where two volumes take turns on one device.
func (c Change) notDoubled() bool {
	return c.P != nil && c.Low != nil && c.High != nil && *c.Low > -.5 && *c.High < 1
}

// checkOverlap refuses runs that cannot show whether volumes hurt one another.
func checkOverlap(alone, concurrent []*results.Run, by []string) error {
	names := volumeNames(concurrent, by)
	if len(names) < 2 {
		return fmt.Errorf("the runs that were made together are of %s by the labels %s: it takes two", measure.Counted(len(names), "volume"), strings.Join(by, ", "))
	}
	var errs []error
	for _, name := range names {
		if len(ofVolume(alone, by, name)) == 0 {
			errs = append(errs, fmt.Errorf("there is no run of %s alone", name))
		}
	}
	for _, run := range concurrent {
		if !meetsAnother(run, concurrent, by) {
			errs = append(errs, fmt.Errorf("run %s of %s never overlapped with one of another volume: start them at the same moment", run.ID, volumeName(run, by)))
		}
	}
	for _, run := range alone {
		if meetsAnother(run, alone, by) {
			errs = append(errs, fmt.Errorf("run %s of %s was not alone: it overlapped with one of another volume", run.ID, volumeName(run, by)))
		}
	}
	return errors.Join(errs...)
}

// meetsAnother says whether a run was under way at the same time as one of another volume.
func meetsAnother(run *results.Run, all []*results.Run, by []string) bool {
	return slices.ContainsFunc(all, func(other *results.Run) bool {
		return volumeName(other, by) != volumeName(run, by) && run.Started.Before(other.Ended) && other.Started.Before(run.Ended)
	})
}

// volumeName are the values of the labels that tell a run's volume from others.
func volumeName(run *results.Run, by []string) string {
	var values []string
	for _, name := range by {
		if value := run.Labels[name]; value != "" {
			values = append(values, value)
		}
	}
	return cmp.Or(strings.Join(values, " "), "a volume without a label")
}

// volumeNames are those of some runs, each once.
func volumeNames(runs []*results.Run, by []string) (names []string) {
	for _, run := range runs {
		if name := volumeName(run, by); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func ofVolume(runs []*results.Run, by []string, name string) []*results.Run {
	return slices.DeleteFunc(slices.Clone(runs), func(run *results.Run) bool { return volumeName(run, by) != name })
}

// limited says whether a limit of the run is about a figure.
func limited(run *results.Run, c Change) bool {
	step := run.Step(c.Step)
	return !step.Informative && slices.ContainsFunc(run.Profile.Limits, func(limit profiles.Limit) bool {
		return limit.Stat == c.Stat && limit.Matches(profiles.Subject{Step: step.Name, Probe: step.Probe, Metric: c.Metric, Labels: c.Labels})
	})
}

// ratioInterval is what the change from base to changed lies in with 95 % confidence, as a
// share: the interval of the shift that belongs to the Mann–Whitney test, on logarithms
// (Hollander, Wolfe and Chicken, Nonparametric Statistical Methods, 2014, section 4.3). It is
// nil with too few values.
func ratioInterval(base, changed []float64) (low, high *float64) {
	var ratios []float64
	for _, x := range base {
		for _, y := range changed {
			if x > 0 && y > 0 {
				ratios = append(ratios, math.Log(y/x))
			}
		}
	}
	n, m := float64(len(base)), float64(len(changed))
	at := int(n*m/2 - distuv.UnitNormal.Quantile(.975)*math.Sqrt(n*m*(n+m+1)/12))
	if len(ratios) < len(base)*len(changed) || min(len(base), len(changed)) < MinRounds || at < 1 {
		return nil, nil
	}
	slices.Sort(ratios)
	return results.Finite(math.Exp(ratios[at-1]) - 1), results.Finite(math.Exp(ratios[len(ratios)-at]) - 1)
}
