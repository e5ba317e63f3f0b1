package results

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/profiles"
	"storebench/results/measure"
)

// Plan is how far each part of the workload could grow. Its steps are the points that were tried.
type Plan struct {
	Dimensions []Dimension `json:"dimensions"`
	// Reserve is how much room it leaves free on the volume, in bytes.
	Reserve int64 `json:"reserve_bytes,omitempty"`
}

// Dimension is a part of the workload that a plan made larger until a limit at level fail was
// no longer met, with the rest of the workload as the profile has it.
type Dimension struct {
	Name      string       `json:"name"`      // as --dimension takes it
	Title     string       `json:"title"`     // what a person reads
	Parameter string       `json:"parameter"` // of the probes
	Unit      measure.Unit `json:"unit"`
	Required  float64      `json:"asked"`  // by the profile
	Points    []Point      `json:"points"` // in the order in which they were tried
	// Setting is what of nats.conf its figure speaks for; empty where it is none.
	Setting string `json:"setting,omitempty"`
	// With are the parameters that tell it from another dimension of the same name.
	With map[string]string `json:"with,omitempty"`
	// Extrapolate says that its steps take longer in a line with the value, and what cannot
	// be tried is extrapolated from what was.
	Extrapolate bool `json:"extrapolate,omitempty"`
	// Written says that messages have more bytes when it is larger, and limits on bytes a second ask for as much more.
	Written bool `json:"written,omitempty"`
}

// Point is a value of a dimension that a step was tried at.
type Point struct {
	Value float64 `json:"value"`
	Of    string  `json:"of"`   // title of the step with what the profile asks
	Step  string  `json:"step"` // title of the step with this value
	// Refused says why the step could not be run with this value; empty where it could.
	Refused string `json:"refused,omitempty"`
}

// PlanProbe stands where limits have a probe, in the findings of a plan.
const PlanProbe = "plan"

// Planned says whether a finding holds what a volume carries against what the profile asks.
// No user can set such a limit.
func (f Finding) Planned() bool { return f.Threshold != nil && f.Threshold.Probe == PlanProbe }

// Dimension is the one that a finding of a plan is about.
func (p *Plan) Dimension(f Finding) Dimension {
	i := slices.IndexFunc(p.Dimensions, func(d Dimension) bool {
		return f.Planned() && f.Threshold.Metric == d.Name && maps.Equal(f.Threshold.Labels, d.With)
	})
	if i < 0 {
		return Dimension{}
	}
	return p.Dimensions[i]
}

// GrowsWith says whether a limit asks for more when this part of the workload is larger.
func (d Dimension) GrowsWith(l profiles.Threshold) bool {
	return l.Level == profiles.LevelFail && l.Op.HigherIsBetter() &&
		(l.Unit == measure.BytesPerSecond && d.Written || l.Unit == measure.PerSecond && d.Unit == measure.PerSecond)
}

// Words name the dimension, and tell it from others of its name.
func (d Dimension) Words() string {
	if len(d.With) == 0 {
		return d.Title
	}
	return d.Title + ", " + FormatParameters(d.With)
}

// Literal writes a value as parameters and limits take it.
func (d Dimension) Literal(x float64) string {
	if d.Unit == measure.Bytes {
		return measure.Size(x).String()
	}
	text := strconv.FormatFloat(x, 'f', -1, 64)
	if d.Unit == measure.PerSecond {
		text += "/s"
	}
	return text
}

// Text is a value of the dimension as its parameter takes it.
func (d Dimension) Text(x float64) string { return strings.TrimSuffix(d.Literal(x), "/s") }

// Amount writes a value of the dimension for a person.
func (d Dimension) Amount(x float64) string {
	if d.Unit == measure.Count {
		return measure.Number(x) + " " + d.Name
	}
	return measure.FormatValue(x, d.Unit)
}

// FormatParameters formats parameter values, such as "concurrency 64, size 4 KiB".
func FormatParameters(at map[string]string) string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(at)) {
		words = append(words, name+" "+measure.FormatParameter(at[name]))
	}
	return strings.Join(words, ", ")
}

// Saturation is what a volume gives to publishers that never pause, whatever limit that breaks.
type Saturation struct {
	Rate float64 `json:"messages_per_second"`
	// So many Publishers then wait for P99 seconds. Both are 0 where the page cache took their messages
	// for as long as the run looked.
	Publishers int     `json:"publishers,omitempty"`
	P99        float64 `json:"p99_seconds,omitempty"`
	// Unshared are the messages a second once followers have fallen behind, and each message has a flush of its own;
	// 0 where none share one anyway. A group comes to that on slower followers, and on equal ones at their limit of IOPS.
	Unshared float64 `json:"unshared_per_second,omitempty"`
}
