package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// dimension is a part of the workload that a plan can make larger, or be asked about.
type dimension struct {
	name, title, parameter string
	setting                string // of nats.conf
	unit                   measure.Unit
	fixed                  bool // it can be asked about, and not be made larger
	asked                  func(profiles.Workload) float64
	ask                    func(*profiles.Workload, float64)
}

// dimensions stand in the order in which a plan goes through them. Elections come last: on a
// slow volume they leave writes in flight.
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

// publishersParameter is how many write at once: to streams, they are publishers.
const publishersParameter = "concurrency"

func publishes(probe probes.Probe) bool {
	_, streams := probes.Value(probe, "streams")
	return streams
}

// Dimensions are the names of what a plan can make larger, Wants of what can be asked for.
func Dimensions() []string {
	return namesOf(slices.DeleteFunc(slices.Clone(dimensions), dimension.isFixed))
}
func Wants() []string { return namesOf(dimensions) }

func (d dimension) isFixed() bool { return d.fixed }

func namesOf(all []dimension) []string {
	var names []string
	for _, d := range all {
		names = append(names, d.name)
	}
	return names
}

// dimensionOf is the one of a name, which is one of those that are known where it is asked.
func dimensionOf(name string, known []string) (dimension, error) {
	if !slices.Contains(known, name) {
		return dimension{}, usagef("--dimension: unknown dimension %q%s (there are: %s)", name, didYouMean(name, known), strings.Join(known, ", "))
	}
	return dimensions[slices.IndexFunc(dimensions, func(d dimension) bool { return d.name == name })], nil
}

// of is the dimension in the document of a run.
func (d dimension) of(w profiles.Workload) results.Dimension {
	larger := w
	d.ask(&larger, 2*d.asked(w))
	return results.Dimension{
		Name: d.name, Title: d.title, Parameter: d.parameter, Setting: d.setting, Unit: d.unit, Asked: d.asked(w), Points: []results.Point{},
		Extrapolate: d.parameter == storedParameter, Written: larger.Written() > w.Written(),
	}
}

// about are the steps that a limit at level fail judges and that do something else when a
// dimension gets larger, or whose limit then asks for more.
func (p *plan) about(d results.Dimension, limits []profiles.Limit) []*plannedStep {
	var all []*plannedStep
	for _, s := range p.steps {
		if !s.probe.Info().Capped && s.judged(limits, func(l profiles.Limit) bool { return l.Level == profiles.LevelFail }) {
			all = append(all, s)
		}
	}
	if d.Parameter == storedParameter {
		return killed(all)
	}
	return slices.DeleteFunc(slices.Clone(all), func(s *plannedStep) bool {
		grows := s.judged(limits, func(l profiles.Limit) bool { return d.GrowsWith(l) && s.tells(l.Metric) })
		return !grows && (!s.dependsOn(d) || slices.ContainsFunc(all, s.pacedAs))
	})
}

// pacedAs says of a step without pause whether another does the same at a rate. That one falls behind where this one is
// too slow, so one search is enough for the two.
func (s *plannedStep) pacedAs(other *plannedStep) bool {
	return s.Probe == other.Probe && s.Parameters["mode"] == "closed" && other.Parameters["mode"] == "open"
}

// tells says whether the step has a metric.
func (s *plannedStep) tells(metric string) bool {
	return slices.ContainsFunc(s.probe.Info().Metrics, func(m probes.Metric) bool { return m.Name == metric && !m.Absent })
}

// dependsOn says whether the step's load is another one with another value.
func (s *plannedStep) dependsOn(d results.Dimension) bool {
	if _, has := s.Parameters[d.Parameter]; !has || d.Parameter == publishersParameter && !publishes(s.probe) {
		return false
	}
	x := cmp.Or(d.Asked, s.value(d))
	for _, value := range []float64{2 * x, x / 2, 1} { // the first may be more than the probe takes
		if other, err := s.at(d, value); err == nil {
			return other.Asked != s.Asked
		}
	}
	return false
}

// value is what the step has of a dimension.
func (s *plannedStep) value(d results.Dimension) float64 {
	if d.Parameter == storedParameter {
		return s.stores()
	}
	x, _ := strconv.ParseFloat(s.Parameters[d.Parameter], 64)
	return x
}

// at is the step with a value of a dimension, and all else as it is.
func (s *plannedStep) at(d results.Dimension, value float64) (*plannedStep, error) {
	text := d.Text(value)
	parameter := text
	if d.Parameter == storedParameter {
		parameter = s.eachStores(value)
	}
	other, err := s.with(s.variantAt(d, value), d.Parameter, parameter)
	if err == nil && d.Unit == measure.Count && other.value(d) != value {
		return nil, fmt.Errorf("%s does not run with %s %s, but with %s", s.Title(), text, d.Name, other.Parameters[d.Parameter])
	}
	return other, err
}

// variantAt names the step with a value of a dimension, in the place of another value of it.
func (s *plannedStep) variantAt(d results.Dimension, value float64) string {
	words := slices.DeleteFunc(strings.Fields(s.Variant), func(word string) bool { return strings.HasPrefix(word, d.Name+"=") })
	return strings.Join(append(words, d.Name+"="+d.Text(value)), " ")
}

// with is the step with another value of a parameter, and all else as it is.
func (s *plannedStep) with(variant, parameter, value string) (*plannedStep, error) {
	other := s.unmeasured(variant)
	other.Parameters[parameter], other.Labels[parameter] = value, value
	var err error
	if other.probe, err = probes.With(s.Probe, other.Parameters); err != nil {
		return nil, err
	}
	probes.Adjust(other.probe)
	other.retell()
	other.Writers, _ = strconv.Atoi(other.Parameters[publishersParameter]) // 0 where it has none
	return other, nil
}

// again is the same step, to be measured anew.
func (s *plannedStep) again() *plannedStep { return s.unmeasured(s.and("again")) }

// and is the step's variant with something more to tell it by.
func (s *plannedStep) and(word string) string { return strings.TrimSpace(s.Variant + " " + word) }

// unmeasured is a variant of the step that had no round yet.
func (s *plannedStep) unmeasured(variant string) *plannedStep {
	other := &plannedStep{Step: s.Step, probe: s.probe}
	other.Parameters, other.Labels = maps.Clone(s.Parameters), maps.Clone(s.Labels)
	other.Variant = variant
	other.Measurements, other.Peak, other.Extended = nil, 0, false
	return other
}
