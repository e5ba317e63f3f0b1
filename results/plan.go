package results

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/profiles"
	"storebench/results/measure"
)

// Plan records how far each dimension of the workload could grow. The run's steps are the points
// that were tried.
type Plan struct {
	Dimensions []Dimension `json:"dimensions"`
	// Reserve is the free space to leave on the volume, in bytes.
	Reserve int64 `json:"reserve_bytes,omitempty"`
}

// Dimension is a workload parameter that a plan increased until a threshold at level fail was
// violated, with the rest of the workload unchanged.
type Dimension struct {
	Name      string       `json:"name"`      // the value of --dimension
	Title     string       `json:"title"`     // for display
	Parameter string       `json:"parameter"` // of the probes
	Unit      measure.Unit `json:"unit"`
	Required  float64      `json:"asked"`  // by the profile
	Points    []Point      `json:"points"` // in the order in which they were tried
	// Setting is the corresponding nats.conf setting, if any.
	Setting string `json:"setting,omitempty"`
	// With holds the parameters that distinguish dimensions of the same name.
	With map[string]string `json:"with,omitempty"`
	// Extrapolate reports that its steps' duration is linear in the value, so that values too large
	// to try can be extrapolated.
	Extrapolate bool `json:"extrapolate,omitempty"`
	// ScalesBytes reports that the bytes written, and so the throughput thresholds, scale with it.
	ScalesBytes bool `json:"written,omitempty"`
}

// Point is a value of a dimension that a step was tried at.
type Point struct {
	Value    float64 `json:"value"`
	BaseStep string  `json:"of"`   // title of the step at the required value
	Step     string  `json:"step"` // title of the step with this value
	// SkipReason is the reason why the step could not run with this value, if any.
	SkipReason string `json:"refused,omitempty"`
}

// PlanProbe is the probe name in the thresholds of a plan's findings.
const PlanProbe = "plan"

// Planned reports whether the finding compares a plan's measured capacity with the required one.
// Users cannot define such a threshold.
func (f Finding) Planned() bool { return f.Threshold != nil && f.Threshold.Probe == PlanProbe }

// Dimension returns the dimension of a plan's finding, or the zero value.
func (p *Plan) Dimension(f Finding) Dimension {
	i := slices.IndexFunc(p.Dimensions, func(d Dimension) bool {
		return f.Planned() && f.Threshold.Metric == d.Name && maps.Equal(f.Threshold.Labels, d.With)
	})
	if i < 0 {
		return Dimension{}
	}
	return p.Dimensions[i]
}

// Scales reports whether a threshold scales with the dimension.
func (d Dimension) Scales(t profiles.Threshold) bool {
	return t.Level == profiles.LevelFail && t.Op.HigherIsBetter() &&
		(t.Unit == measure.BytesPerSecond && d.ScalesBytes || t.Unit == measure.PerSecond && d.Unit == measure.PerSecond)
}

// FullTitle returns the title with the parameters that distinguish the dimension.
func (d Dimension) FullTitle() string {
	if len(d.With) == 0 {
		return d.Title
	}
	return d.Title + ", " + FormatParameters(d.With)
}

// FormatThreshold formats a value in the syntax of a threshold.
func (d Dimension) FormatThreshold(x float64) string {
	if d.Unit == measure.Bytes {
		return measure.Size(x).String()
	}
	text := strconv.FormatFloat(x, 'f', -1, 64)
	if d.Unit == measure.PerSecond {
		text += "/s"
	}
	return text
}

// FormatParameter formats a value in the syntax of the dimension's parameter.
func (d Dimension) FormatParameter(x float64) string {
	return strings.TrimSuffix(d.FormatThreshold(x), "/s")
}

// Format formats a value for display.
func (d Dimension) Format(x float64) string {
	if d.Unit == measure.Count {
		return measure.Number(x) + " " + d.Name
	}
	return measure.FormatValue(x, d.Unit)
}

// FormatParameters formats parameter values, such as "concurrency 64, size 4 KiB".
func FormatParameters(params map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(params)) {
		parts = append(parts, name+" "+measure.FormatParameter(params[name]))
	}
	return strings.Join(parts, ", ")
}

// Saturation is the throughput of closed-loop publishers, regardless of thresholds.
type Saturation struct {
	Rate float64 `json:"messages_per_second"`
	// Publishers is their number and P99 their latency in seconds. Both are 0 if the page cache
	// absorbed their messages throughout.
	Publishers int     `json:"publishers,omitempty"`
	P99        float64 `json:"p99_seconds,omitempty"`
	// Unshared is the msg/s when followers lag and each message needs its own fsync, as on slower
	// followers or at their IOPS limit. It is 0 if fsyncs are never shared.
	Unshared float64 `json:"unshared_per_second,omitempty"`
}
