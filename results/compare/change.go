package compare

import (
	"math"

	"storebench/results"
	"storebench/results/measure"
)

// runNoise is the least by which two runs on one volume are taken to differ, as a factor. It applies
// while there are too few runs to measure that.
const runNoise = 1.1

// Change compares one metric of a candidate with its base, the reference.
type Change struct {
	Candidate string `json:"candidate"`
	// ID is the stable ID of the metric, such as fsync.p50. Name adds the step or server if
	// the ID occurs more than once.
	ID   string       `json:"id"`
	Name string       `json:"name"`
	Unit measure.Unit `json:"unit"`
	Base Sample       `json:"base"`
	New  Sample       `json:"new"`
	// Ratio is the new median over the base median, nil if that is 0.
	Ratio *float64 `json:"ratio"`
	// Detectable is the smallest change for the worse that these runs can tell from noise, as a fraction
	// of the base (0.1 is 10%). It is nil if the outcome is NoiseUnknown.
	Detectable *float64 `json:"detectable"`
	Outcome    Outcome  `json:"outcome"`
	// Status is that of the regression gate, and nil without one: Pass if the metric is worse by at most
	// the threshold or is CPUBound, Fail if the outcome is Worse, and otherwise Inconclusive.
	Status *results.Status `json:"status,omitempty"`
}

// Sample summarizes one side of a change.
type Sample struct {
	Runs   int     `json:"runs"`
	Rounds int     `json:"rounds"`
	Median float64 `json:"median"`
	// CPUContention is the mean fraction of CPU time that was unavailable during the rounds.
	CPUContention float64 `json:"cpu_contention,omitempty"`
}

// Outcome classifies a change.
type Outcome string

// The outcomes of a change.
const (
	Worse       Outcome = "worse"
	Better      Outcome = "better"
	WithinNoise Outcome = "within noise"
	// CPUBound is a rate within the noise whose new value is a lower bound: the CPUs limited it, not the volume.
	CPUBound Outcome = "CPU-bound"
	// NoiseUnknown is a change between two single rounds, or from or to zero.
	NoiseUnknown Outcome = "noise unknown"
	// Contended is a change beyond the noise whose slower side had much more CPU contention.
	Contended Outcome = "CPU contention"
)

// changesBetween returns a change for each series that both sides have.
func changesBetween(candidate string, base, changed []Source) (changes []Change) {
	others, uses := map[string]*series{}, map[string]int{}
	for _, s := range seriesOf(changed) {
		others[s.key] = s
		uses[s.id]++
	}
	for _, s := range seriesOf(base) {
		if other := others[s.key]; other != nil {
			c := newChange(s, other)
			c.Candidate = candidate
			if uses[s.id] > 1 {
				c.Name += " (" + s.step + ")"
			}
			changes = append(changes, c)
		}
	}
	return changes
}

// newChange compares the medians of two series with their noise, which is the half-width of the 95%
// confidence interval of their ratio.
func newChange(base, changed *series) Change {
	c := Change{ID: base.id, Name: base.id, Unit: base.unit, Base: base.summary(), New: changed.summary(), Outcome: WithinNoise}
	c.Ratio = results.Finite(c.New.Median / c.Base.Median)
	noise := math.Exp(measure.DifferenceMargin(base.logSamples(), changed.logSamples()))
	if min(c.Base.Runs, c.New.Runs) < minRuns {
		noise = max(noise, runNoise)
	}
	if results.Finite(noise) == nil {
		c.Outcome = NoiseUnknown
		return c
	}
	c.Detectable = new(noise - 1)
	if c.isRate() {
		c.Detectable = new(1 - 1/noise)
	}
	switch slowdown := c.slowdown(); {
	case slowdown > noise:
		c.Outcome = outcomeOf(Worse, c.New, c.Base)
	case slowdown < 1/noise:
		c.Outcome = outcomeOf(Better, c.Base, c.New)
	case c.isRate() && changed.cpuBound():
		c.Outcome = CPUBound
	}
	return c
}

// outcomeOf returns apparent, unless CPU contention can explain why one side is slower.
func outcomeOf(apparent Outcome, slower, faster Sample) Outcome {
	if slower.CPUContention-faster.CPUContention >= measure.CPUContentionHigh {
		return Contended
	}
	return apparent
}

// isRate reports whether more is better.
func (c Change) isRate() bool { return c.Unit != measure.Seconds }

// slowdown returns how many times slower the new side is.
func (c Change) slowdown() float64 {
	if c.isRate() {
		return c.Base.Median / c.New.Median
	}
	return c.New.Median / c.Base.Median
}

// worsening returns by which fraction of the base a latency rose or a rate fell. It is negative for an
// improvement.
func (c Change) worsening() float64 {
	if c.isRate() {
		return 1 - 1/c.slowdown()
	}
	return c.slowdown() - 1
}

// gate returns the status of the change if it may be worse by threshold.
func (c Change) gate(threshold float64) results.Status {
	switch {
	case c.worsening() <= threshold, c.Outcome == CPUBound:
		return results.Pass
	case c.Outcome == Worse:
		return results.Fail
	}
	return results.Inconclusive
}
