package results

import (
	"time"

	"storebench/internal/units"
)

// Baseline is the comparison of a check with an earlier one. It counts in the verdict whenever the
// saved run is evaluated.
type Baseline struct {
	Started time.Time `json:"started"` // of the earlier run
	// Threshold is the fraction by which a metric may be worse; 0.2 is 20%.
	Threshold float64  `json:"threshold"`
	Status    Status   `json:"status"`
	Changes   []Change `json:"changes,omitempty"`
	// Unmatched are the metrics and steps that only one of the two runs measured.
	Unmatched   []string     `json:"unmatched,omitempty"`
	Differences []Difference `json:"differences,omitempty"`
}

// Change compares one metric of a candidate with its base, the reference.
type Change struct {
	Candidate string `json:"candidate"`
	// ID is the stable ID of the metric, such as fsync.p50. Name also includes the metric's stream group or
	// server, if there is one.
	ID   string     `json:"id"`
	Name string     `json:"name"`
	Unit units.Unit `json:"unit"`
	Base Sample     `json:"base"`
	New  Sample     `json:"new"`
	// Ratio is the new median divided by the base median. It is nil if the base median is 0.
	Ratio *float64 `json:"ratio"`
	// Detectable is the smallest change for the worse that these runs can distinguish from noise, as a
	// fraction of the base (0.1 is 10%). It is nil if the outcome is NoiseUnknown.
	Detectable *float64      `json:"detectable"`
	Outcome    ChangeOutcome `json:"outcome"`
	// Status is the result of the regression gate, or nil if there is no gate. It is Pass if the metric is
	// worse by at most the threshold or is CPUBound, Fail if the outcome is Worse, and otherwise
	// Inconclusive.
	Status *Status `json:"status,omitempty"`
}

// Blind reports whether c passed the regression gate although noise or the CPUs could hide a regression of
// more than threshold, a fraction of the base.
func (c Change) Blind(threshold float64) bool {
	passed := c.Status != nil && *c.Status == Pass
	switch {
	case !passed, c.Outcome == Better:
		return false
	case c.Outcome == CPUBound, c.Outcome == Contended:
		return true
	}
	noiseUnknown := c.Detectable == nil
	return noiseUnknown || *c.Detectable > threshold
}

// Sample summarizes one side of a change.
type Sample struct {
	Runs   int     `json:"runs"`
	Rounds int     `json:"rounds"`
	Median float64 `json:"median"`
	// CPUContention is the mean fraction of CPU time that was unavailable during the rounds.
	CPUContention float64 `json:"cpu_contention,omitempty"`
}

// ChangeOutcome classifies a change.
type ChangeOutcome string

// The outcomes of a change.
const (
	Worse       ChangeOutcome = "worse"
	Better      ChangeOutcome = "better"
	WithinNoise ChangeOutcome = "within noise"
	// CPUBound is a change within the noise in which the CPUs, not the volume, limited the new rate. The new
	// rate is therefore only a lower bound.
	CPUBound ChangeOutcome = "CPU-bound"
	// NoiseUnknown is a change between two single rounds, or from or to zero.
	NoiseUnknown ChangeOutcome = "noise unknown"
	// Contended is a change beyond the noise whose slower side had much more CPU contention.
	Contended ChangeOutcome = "CPU contention"
)

// Difference is a setting or a property of the environment in which the runs differ.
type Difference struct {
	Setting string `json:"setting"`
	// Values maps each value of the setting to the candidates that have a run with this value.
	Values map[string][]string `json:"values"`
}
