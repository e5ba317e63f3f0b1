package render

import (
	"cmp"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/perf/benchfmt"

	"storebench/results"
	"storebench/results/measure"
)

var _ = register(Format{Name: "benchfmt", Render: renderBenchfmt})

// renderBenchfmt writes one benchmark per step and metric with one line per round, so that benchstat
// treats rounds as samples.
func renderBenchfmt(w io.Writer, r Report) error {
	b := benchfmt.NewWriter(w)
	for _, unit := range []string{"op/s", "B/s"} {
		better := &benchfmt.UnitMetadata{UnitMetadataKey: benchfmt.UnitMetadataKey{Unit: unit, Key: "better"}, OrigUnit: unit, Value: "higher"}
		if err := b.Write(better); err != nil {
			return err
		}
	}
	config := benchfmtConfig(r.Run)
	for step, m := range r.Run.Measurements() {
		for _, round := range m.Rounds {
			values := benchfmtValues(round, m.Unit)
			if len(values) == 0 {
				continue
			}
			err := b.Write(&benchfmt.Result{Config: config, Name: benchfmtName(step, m), Iters: iterations(round), Values: values})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// benchfmtConfig returns the keys by which benchstat separates tables. They describe the environment
// and exclude the time of the run.
func benchfmtConfig(run *results.Run) []benchfmt.Config {
	var config []benchfmt.Config
	add := func(key, value string) {
		if value != "" {
			config = append(config, benchfmt.Config{Key: key, Value: []byte(strings.Join(strings.Fields(sanitize(value)), " ")), File: true})
		}
	}
	add("goos", run.Host.OS)
	add("goarch", run.Host.Arch)
	add("pkg", "storebench")
	add("profile", run.Profile.Name)
	add("file-system", run.Volume.FileSystem)
	add("nats-server", run.Tool.NATSServer)
	if run.Raft != nil {
		add("raft-nats-server", run.Raft.Server)
	}
	for _, name := range slices.Sorted(maps.Keys(run.Labels)) {
		add("label-"+strings.ToLower(benchfmtEscape(name)), run.Labels[name])
	}
	return config
}

// benchfmtName joins the step, its labels and the metric.
func benchfmtName(step results.Step, m measure.Measurement) benchfmt.Name {
	name, labels := "Storebench/step="+benchfmtEscape(step.Name), step.LabelsOf(m)
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		name += "/" + benchfmtEscape(label) + "=" + benchfmtEscape(labels[label])
	}
	return benchfmt.Name(name + "/metric=" + benchfmtEscape(m.Metric))
}

// benchfmtEscape replaces the characters that separate the parts of a benchmark name.
func benchfmtEscape(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.IsControl(r) || strings.ContainsRune("/=:", r) {
			return '_'
		}
		return r
	}, s)
}

// iterations returns benchstat's iteration count for a round: its sample count, at least 1.
func iterations(r measure.Round) int {
	if r.Distribution == nil {
		return 1
	}
	return int(max(1, r.Distribution.Count()))
}

var benchfmtUnits = map[measure.Unit]string{
	measure.Seconds: "sec", measure.Bytes: "B", measure.BytesPerSecond: "B/s", measure.PerSecond: "op/s", measure.Count: "count",
}

// benchfmtValues returns the finite results of one round.
func benchfmtValues(r measure.Round, unit measure.Unit) []benchfmt.Value {
	name := cmp.Or(benchfmtUnits[unit], "value")
	var values []benchfmt.Value
	add := func(x float64, unit string) {
		if !math.IsNaN(x) && !math.IsInf(x, 0) {
			values = append(values, benchfmt.Value{Value: x, Unit: unit})
		}
	}
	switch {
	case r.Distribution != nil:
		d := r.Distribution
		add(d.Mean(), name+"/op")
		add(d.Quantile(.5), "p50-"+name+"/op")
		add(d.Quantile(.99), "p99-"+name+"/op")
		add(d.Max(), "max-"+name+"/op")
		add(d.Rate(r.Elapsed), "op/s")
		if d.Lost() > 0 {
			add(float64(d.Lost()), "lost-ops")
		}
	case r.Value != nil:
		add(*r.Value, name)
	}
	return values
}
