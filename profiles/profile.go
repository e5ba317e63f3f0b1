// Package profiles defines what a volume must sustain: a workload, the steps that test it, and
// the thresholds. The built-in profiles are the YAML files in this directory.
package profiles

import (
	"cmp"
	"fmt"

	"storebench/results/measure"
)

// Profile is a workload with its steps and thresholds. Load and Parse return a new value, which
// the caller may modify.
type Profile struct {
	Name string `yaml:"name" json:"name"`
	// Version increases whenever the steps or thresholds change. 0 is unversioned.
	Version     int    `yaml:"version,omitempty" json:"version,omitempty"`
	Description string `yaml:"description" json:"description"`
	// Extends names the built-in profile that supplies what the file omits. The file's values and
	// workload fields override its, the file's steps replace all of its steps, and thresholds are
	// merged by ID, level and condition.
	Extends  string   `yaml:"extends,omitempty" json:"-"`
	Workload Workload `yaml:"workload" json:"workload"`
	// MaxDuration is the deadline of the whole run, unless --duration sets one. It grows with the
	// variants that flags add to the steps.
	MaxDuration Duration `yaml:"max-duration" json:"max_duration"`
	// Planned is how long the planned rounds take on a healthy volume; 0 is MaxDuration. The rest
	// of MaxDuration is a margin for slow volumes. A shorter --duration shrinks the rounds, and a
	// longer one lengthens them.
	Planned Duration `yaml:"expected-duration" json:"expected_duration,omitempty"`
	// Soak runs the steps in turn until MaxDuration.
	Soak bool `yaml:"soak" json:"soak,omitempty"`
	// Rounds is the default number of rounds per step.
	Rounds     int         `yaml:"rounds" json:"rounds"`
	Steps      []Step      `yaml:"steps" json:"steps"`
	Thresholds []Threshold `yaml:"thresholds" json:"thresholds"`
}

// ID returns the name and version, such as raft/1, or only the name if the profile is unversioned.
func (p Profile) ID() string {
	if p.Version == 0 {
		return p.Name
	}
	return fmt.Sprintf("%s/%d", p.Name, p.Version)
}

// Step is a probe with its parameters, as a profile runs it.
type Step struct {
	Name  string `yaml:"name" json:"name"`
	Probe string `yaml:"probe" json:"probe"`
	// When restricts the step to some runs; see Profile.Resolve. Steps whose conditions
	// exclude each other may share a name.
	When Condition `yaml:"when,omitempty" json:"when,omitempty"`
	// Set holds the probe's parameters by name. A value with commas makes one
	// variant of the step for each.
	Set map[string]string `yaml:"set,omitempty" json:"set,omitempty"`
	// Duration is how long one round measures, unless --duration scales it.
	Duration Duration `yaml:"duration" json:"duration"`
	// Warmup precedes each round and is not measured.
	Warmup Duration `yaml:"warmup,omitempty" json:"warmup,omitempty"`
	// Rounds overrides the profile's unless it is 0.
	Rounds int `yaml:"rounds,omitempty" json:"rounds,omitempty"`
	// Background steps run concurrently with all others, and have no rounds or duration of their
	// own. Only the canary probe supports this.
	Background bool `yaml:"background,omitempty" json:"background,omitempty"`
	// Informative steps are reported but do not affect the verdict.
	Informative bool `yaml:"informative,omitempty" json:"informative,omitempty"`
}

// RoundsOf returns the number of planned rounds of s in p.
func (s Step) RoundsOf(p *Profile) int {
	if s.Background {
		return 0
	}
	return cmp.Or(s.Rounds, p.Rounds)
}

// Level is the effect of a failed threshold on the verdict.
type Level string

// The levels of a threshold.
const (
	LevelFail Level = "fail"
	LevelWarn Level = "warn"
)

// Threshold is a bound on a statistic of a metric; see ParseThreshold. It passes if every measurement
// of the metric passes, other than those of informative steps.
type Threshold struct {
	Level     Level  `json:"level"`
	Rationale string `json:"rationale"` // what breaks in NATS, and the source of the number
	// When restricts the threshold to some runs; see Profile.Resolve.
	When Condition `json:"when,omitempty"`
	// Inherited is set if it comes from the profile that is extended. It applies only if a step
	// measures its metric.
	Inherited bool         `json:"-"`
	Metric    string       `json:"metric"` // its ID
	Stat      Stat         `json:"stat"`
	Op        Op           `json:"op"`
	Value     float64      `json:"value"`          // base unit
	Unit      measure.Unit `json:"unit,omitempty"` // of the bound as written; empty when it had none
	Text      string       `json:"text"`           // canonical text form
}

// Op compares an observed value with a bound.
type Op string

// The comparisons.
const (
	Less         Op = "<"
	LessEqual    Op = "<="
	Greater      Op = ">"
	GreaterEqual Op = ">="
)

// HigherIsBetter reports whether o sets a lower bound.
func (o Op) HigherIsBetter() bool { return o == Greater || o == GreaterEqual }

// Stat is a statistic of a measurement.
type Stat struct {
	Name string // min, mean, max, rate, value, or quantile
	// Quantile is in 0 to 1 when Name is quantile: p99.9 is 0.999.
	Quantile float64
}
