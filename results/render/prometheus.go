package render

import (
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"storebench/results"
	"storebench/results/measure"
)

var _ = register(Format{Name: "prometheus", Render: renderPrometheus})

// renderPrometheus writes gauges of the verdict and thresholds and a summary of each latency, for
// node_exporter's textfile collector. Every series has the labels path and profile, so that files of
// several volumes can coexist and be joined with storebench_run_info.
func renderPrometheus(w io.Writer, r Report) error {
	e := &exposition{
		families: map[string]*dto.MetricFamily{},
		common:   []string{"path", r.Run.Volume.Path, "profile", r.Run.Profile.Name},
	}
	e.addRun(r)
	for _, f := range r.Verdict.Findings {
		e.addFinding(f)
	}
	for step, m := range r.Run.Measurements() {
		e.addMeasurement(step, m)
	}
	for _, name := range slices.Sorted(maps.Keys(e.families)) {
		if _, err := expfmt.MetricFamilyToText(w, e.families[name]); err != nil {
			return err
		}
	}
	return nil
}

// exposition collects metric families by name.
type exposition struct {
	families map[string]*dto.MetricFamily
	common   []string // labels of every series: name, value, name, value …
}

func (e *exposition) addRun(r Report) {
	run := r.Run
	info := []string{
		"run", run.ID, "profile_id", run.Profile.ID(), "version", run.Tool.Version, "nats_server", run.Tool.NATSServer,
		"file_system", run.Volume.FileSystem, "device", run.Volume.Device.Name, "kernel", run.Host.Kernel,
		"durability", string(r.Verdict.Durability.State), "io_semaphore", joinInts(run.Semaphore.Evaluated),
	}
	for _, name := range slices.Sorted(maps.Keys(run.Labels)) {
		info = append(info, "label_"+labelName(name), run.Labels[name])
	}
	e.addGauge("storebench_run_info", "Metadata of the run, always 1. User labels are prefixed with label_.", 1, info...)
	if !run.Ended.IsZero() {
		e.addGauge("storebench_run_end_timestamp_seconds", "Unix time at which the run ended.", float64(run.Ended.UnixMilli())/1e3)
		e.addGauge("storebench_run_duration_seconds", "Duration of the run.", run.Ended.Sub(run.Started).Seconds())
	}
	e.addStatus("storebench_verdict", "Verdict of the run: 1 for the current status, 0 for the others.", r.Verdict.Status)
	if r.Verdict.Headroom != nil {
		e.addGauge("storebench_verdict_headroom_ratio", "Factor by which the whole workload can grow and still pass, with the scarcest resource.", r.Verdict.Headroom.Ratio, "resource", string(r.Verdict.Headroom.Resource))
	}
}

// addFinding adds the series of a threshold or run rule.
func (e *exposition) addFinding(f results.Finding) {
	labels := append([]string{"threshold", f.Name, "step", f.Step}, measurementLabels(f.Labels)...)
	level := "fail"
	if f.Threshold != nil {
		level = string(f.Threshold.Level)
	}
	labels = append(labels, "level", level)
	e.addStatus("storebench_threshold", "Outcome of a threshold: 1 for the current status, 0 for the others.", f.Status, labels...)
	if f.Threshold == nil {
		return
	}
	unit := unitSuffix[f.Unit]
	e.addGauge("storebench_threshold"+unit, "Configured value of a threshold.", f.Threshold.Value, labels...)
	if f.Observed != nil {
		e.addGauge("storebench_threshold_observed"+unit, "Value measured for a threshold; a lower bound if operations timed out.", *f.Observed, labels...)
	}
	if f.Margin != nil {
		e.addGauge("storebench_threshold_margin_ratio", "Margin between the measured value and the threshold, as a factor; below 1 is a violation.", *f.Margin, labels...)
	}
}

// addMeasurement adds a latency summary, or the median for a metric of single values.
func (e *exposition) addMeasurement(step results.Step, m measure.Measurement) {
	labels := append([]string{"step", step.Title(), "metric", m.Metric}, measurementLabels(step.LabelsOf(m))...)
	if len(measure.Distributions(m.Rounds)) == 0 {
		if values := roundValues(m); len(values) > 0 {
			e.addGauge("storebench_value"+unitSuffix[m.Unit], "Median across rounds of a metric other than latency.", measure.Median(values), labels...)
		}
		return
	}
	d := measure.MergedRounds(m.Rounds)
	if d.Count() > 0 {
		e.addSummary("storebench_operation_duration_seconds", "Operation latency across all rounds.", d, labels...)
	}
	for _, lost := range []struct {
		reason string
		n      int64
	}{{"failed", d.Failed}, {"missed", d.Missed}, {"unfinished", d.Unfinished}} {
		e.addGauge("storebench_lost_operations", "Operations that failed, could not be issued, or did not finish.",
			float64(lost.n), append(slices.Clone(labels), "reason", lost.reason)...)
	}
	e.addGauge("storebench_operations_per_second", "Mean operation rate across rounds.", meanRate(m), labels...)
}

// unitSuffix maps a unit to the suffix of a Prometheus metric name.
var unitSuffix = map[measure.Unit]string{
	measure.Seconds: "_seconds", measure.Bytes: "_bytes", measure.BytesPerSecond: "_bytes_per_second", measure.PerSecond: "_per_second",
}

// quantiles are exported for every summary; 1 is the maximum.
var quantiles = []float64{.5, .9, .99, .999, 1}

func (e *exposition) addSummary(name, help string, d *measure.Distribution, labels ...string) {
	s := &dto.Summary{SampleCount: new(uint64(d.Count())), SampleSum: new(d.Mean() * float64(d.Count()))}
	for _, q := range quantiles {
		s.Quantile = append(s.Quantile, &dto.Quantile{Quantile: new(q), Value: new(d.Quantile(q))})
	}
	e.add(name, help, dto.MetricType_SUMMARY, &dto.Metric{Summary: s}, labels)
}

func (e *exposition) addGauge(name, help string, value float64, labels ...string) {
	e.add(name, help, dto.MetricType_GAUGE, &dto.Metric{Gauge: &dto.Gauge{Value: new(value)}}, labels)
}

// addStatus adds one series per status, with the value 1 for the current one.
func (e *exposition) addStatus(name, help string, current results.Status, labels ...string) {
	for _, s := range []results.Status{results.Pass, results.Warn, results.Fail, results.Inconclusive, results.Incomplete} {
		value := 0.0
		if s == current {
			value = 1
		}
		e.addGauge(name+"_status", help, value, append(slices.Clone(labels), "status", s.String())...)
	}
}

// add appends a series unless one with the same labels exists, as after a repeated incident. A
// duplicate would make the file invalid.
func (e *exposition) add(name, help string, kind dto.MetricType, m *dto.Metric, labels []string) {
	family := e.families[name]
	if family == nil {
		family = &dto.MetricFamily{Name: new(name), Help: new(help), Type: new(kind)}
		e.families[name] = family
	}
	all := append(slices.Clone(e.common), labels...)
	for i := 0; i+1 < len(all); i += 2 {
		m.Label = append(m.Label, &dto.LabelPair{Name: new(all[i]), Value: new(sanitize(all[i+1]))})
	}
	same := func(have *dto.Metric) bool { return slices.EqualFunc(have.Label, m.Label, equalLabels) }
	if !slices.ContainsFunc(family.Metric, same) {
		family.Metric = append(family.Metric, m)
	}
}

func equalLabels(a, b *dto.LabelPair) bool {
	return a.GetName() == b.GetName() && a.GetValue() == b.GetValue()
}

// reservedLabels are the names that a measurement's labels must not replace.
var reservedLabels = []string{"path", "profile", "threshold", "step", "level", "metric", "status", "reason", "quantile"}

// measurementLabels returns alternating names and values, with names that are valid and not reserved.
func measurementLabels(labels map[string]string) []string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		safe := labelName(name)
		if slices.Contains(reservedLabels, safe) {
			safe = "label_" + safe
		}
		pairs = append(pairs, safe, labels[name])
	}
	return pairs
}

// labelName converts name to a valid Prometheus label name.
func labelName(name string) string {
	safe := strings.Map(func(r rune) rune {
		isLetterOrDigit := unicode.IsLetter(r) || unicode.IsDigit(r)
		if r <= unicode.MaxASCII && isLetterOrDigit {
			return r
		}
		return '_'
	}, name)
	if safe == "" || safe[0] >= '0' && safe[0] <= '9' {
		safe = "_" + safe
	}
	return safe
}
