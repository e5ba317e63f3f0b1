package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// dimension is a property of the workload that flags can set and a search can increase.
type dimension struct {
	name, title, parameter string
	setting                string // of nats.conf
	unit                   measure.Unit
	fixed                  bool // it can be set but not searched
	get                    func(profiles.Workload) float64
	set                    func(*profiles.Workload, float64)
}

// dimensions are in search order. Elections come last, because on a slow volume they leave
// writes in flight.
var dimensions = []dimension{
	{
		"rate", "Messages a second", "rate", "sync_interval", measure.PerSecond, false,
		func(w profiles.Workload) float64 { return w.Rate }, func(w *profiles.Workload, x float64) { w.Rate = x },
	},
	{
		"size", "Size of a message", "message-size", "", measure.Bytes, false,
		func(w profiles.Workload) float64 { return float64(w.MessageSize) }, func(w *profiles.Workload, x float64) { w.MessageSize = measure.Size(x) },
	},
	{
		"streams", "Streams written to at once", "streams", "", measure.Count, false,
		func(w profiles.Workload) float64 { return float64(w.Streams) }, func(w *profiles.Workload, x float64) { w.Streams = int(x) },
	},
	{
		"consumers", "Consumers", "consumers", "", measure.Count, false,
		func(w profiles.Workload) float64 { return float64(w.Consumers) }, func(w *profiles.Workload, x float64) { w.Consumers = int(x) },
	},
	{
		"publishers", "Publishers at once", publishersParameter, "", measure.Count, false,
		func(w profiles.Workload) float64 { return float64(w.Publishers) }, func(w *profiles.Workload, x float64) { w.Publishers = int(x) },
	},
	{
		"store", "Bytes stored", storedParameter, "", measure.Bytes, false,
		func(w profiles.Workload) float64 { return float64(w.Stored) }, func(w *profiles.Workload, x float64) { w.Stored = measure.Size(x) },
	},
	{
		"replicas", "Replicas", "replicas", "", measure.Count, true,
		func(w profiles.Workload) float64 { return float64(w.Replicas) }, func(w *profiles.Workload, x float64) { w.Replicas = int(x) },
	},
	{
		"groups", "Raft groups", "groups", "max_concurrent_io", measure.Count, false,
		func(w profiles.Workload) float64 { return float64(w.RaftGroups()) }, func(w *profiles.Workload, x float64) { w.Groups = int(x) },
	},
}

// publishersParameter is the number of concurrent writers. In a probe with streams they are publishers.
const publishersParameter = "concurrency"

func publishes(probe probes.Probe) bool {
	_, streams := probes.Value(probe, "streams")
	return streams
}

// Dimensions returns the names of the dimensions that a search can increase.
func Dimensions() []string {
	return namesOf(slices.DeleteFunc(slices.Clone(dimensions), dimension.isFixed))
}

func (d dimension) isFixed() bool { return d.fixed }

func namesOf(all []dimension) []string {
	var names []string
	for _, d := range all {
		names = append(names, d.name)
	}
	return names
}

// lookupDimension returns the dimension with the given name, which must be in known.
func lookupDimension(name string, known []string) (dimension, error) {
	if !slices.Contains(known, name) {
		return dimension{}, cmderr.Usagef("--dimension: unknown dimension %q%s (there are: %s)", name, didYouMean(name, known), strings.Join(known, ", "))
	}
	return dimensions[slices.IndexFunc(dimensions, func(d dimension) bool { return d.name == name })], nil
}

// result returns the dimension's record in the result file.
func (d dimension) result(w profiles.Workload) results.Dimension {
	larger := w
	d.set(&larger, 2*d.get(w))
	return results.Dimension{
		Name: d.name, Title: d.title, Parameter: d.parameter, Setting: d.setting, Unit: d.unit, Required: d.get(w), Points: []results.Point{},
		Extrapolate: d.parameter == storedParameter, ScalesBytes: larger.WriteThroughput() > w.WriteThroughput(),
	}
}

// affectedSteps returns the steps with a fail threshold whose load, or whose threshold, grows with d.
func affectedSteps(steps []*runner.Step, d results.Dimension, thresholds []profiles.Threshold) []*runner.Step {
	var all []*runner.Step
	for _, s := range steps {
		if !s.Info().LoadCapped && hasThreshold(s, thresholds, func(l profiles.Threshold) bool { return l.Level == profiles.LevelFail }) {
			all = append(all, s)
		}
	}
	if d.Parameter == storedParameter {
		return crashRestarts(all)
	}
	return slices.DeleteFunc(slices.Clone(all), func(s *runner.Step) bool {
		grows := hasThreshold(s, thresholds, func(l profiles.Threshold) bool { return d.Scales(l) && hasMetric(s, l.Metric) })
		return !grows && (!dependsOn(s, d) || hasOpenLoopTwin(s, all))
	})
}

// hasOpenLoopTwin reports whether s is closed-loop and another step runs its probe at a fixed rate.
// That step falls behind where s is too slow, so one search covers both.
func hasOpenLoopTwin(s *runner.Step, steps []*runner.Step) bool {
	return s.Parameters["mode"] == "closed" && slices.ContainsFunc(steps, func(other *runner.Step) bool {
		return other.Probe == s.Probe && other.Parameters["mode"] == "open"
	})
}

func hasMetric(s *runner.Step, metric string) bool {
	return slices.ContainsFunc(s.Info().Metrics, func(m probes.Metric) bool { return m.Name == metric && !m.Absent })
}

// dependsOn reports whether the load of s changes with d.
func dependsOn(s *runner.Step, d results.Dimension) bool {
	if _, has := s.Parameters[d.Parameter]; !has || d.Parameter == publishersParameter && !publishes(s.Instance) {
		return false
	}
	x := cmp.Or(d.Required, valueOf(s, d))
	for _, value := range []float64{2 * x, x / 2, 1} { // the first may exceed the probe's range
		if other, err := withValue(s, d, value); err == nil {
			return other.Load != s.Load
		}
	}
	return false
}

// valueOf returns the value of d that s runs with.
func valueOf(s *runner.Step, d results.Dimension) float64 {
	if d.Parameter == storedParameter {
		return storedBytes(s)
	}
	x, _ := strconv.ParseFloat(s.Parameters[d.Parameter], 64)
	return x
}

// withValue returns a new variant of s with d set to value.
func withValue(s *runner.Step, d results.Dimension, value float64) (*runner.Step, error) {
	text := d.FormatParameter(value)
	parameter := text
	if d.Parameter == storedParameter {
		parameter = measure.Size(value / streamsOf(s)).String()
	}
	other, err := withParameter(s, variantAt(s, d, value), d.Parameter, parameter)
	if err == nil && d.Unit == measure.Count && valueOf(other, d) != value {
		return nil, fmt.Errorf("%s does not run with %s %s, but with %s", s.Title(), text, d.Name, other.Parameters[d.Parameter])
	}
	return other, err
}

// variantAt returns the variant name of s with d set to value.
func variantAt(s *runner.Step, d results.Dimension, value float64) string {
	words := slices.DeleteFunc(strings.Fields(s.Variant), func(word string) bool { return strings.HasPrefix(word, d.Name+"=") })
	return strings.Join(append(words, d.Name+"="+d.FormatParameter(value)), " ")
}
