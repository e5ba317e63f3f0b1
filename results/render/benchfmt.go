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

// renderBenchfmt writes a benchmark for each metric of each step and a line of
// results for each of its rounds, so that benchstat takes rounds as samples.
func renderBenchfmt(w io.Writer, r Report) error {
	b := benchfmt.NewWriter(w)
	for _, unit := range []string{"op/s", "B/s"} {
		better := &benchfmt.UnitMetadata{UnitMetadataKey: benchfmt.UnitMetadataKey{Unit: unit, Key: "better"}, OrigUnit: unit, Value: "higher"}
		if err := b.Write(better); err != nil {
			return err
		}
	}
	config := benchConfig(r.Run)
	for step, m := range r.Run.Measurements() {
		for _, round := range m.Rounds {
			values := benchValues(round, m.Unit)
			if len(values) == 0 {
				continue
			}
			err := b.Write(&benchfmt.Result{Config: config, Name: benchName(step, m), Iters: iterations(round), Values: values})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// benchConfig is what benchstat keeps tables apart by: the environment, and not
// when the run was made.
func benchConfig(run *results.Run) []benchfmt.Config {
	var config []benchfmt.Config
	add := func(key, value string) {
		if value != "" {
			config = append(config, benchfmt.Config{Key: key, Value: []byte(strings.Join(strings.Fields(clean(value)), " ")), File: true})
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
		add("label-"+strings.ToLower(benchWord(name)), run.Labels[name])
	}
	return config
}

// benchName is the step, what tells its variants apart, and the metric.
func benchName(step results.Step, m measure.Measurement) benchfmt.Name {
	name, labels := "Storebench/step="+benchWord(step.Name), step.LabelsOf(m)
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		name += "/" + benchWord(label) + "=" + benchWord(labels[label])
	}
	return benchfmt.Name(name + "/metric=" + benchWord(m.Metric))
}

// benchWord makes one word of a name, without what parts a benchmark's name.
func benchWord(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.IsControl(r) || r == '/' || r == '=' || r == ':' {
			return '_'
		}
		return r
	}, s)
}

func iterations(r measure.Round) int {
	if r.Distribution == nil {
		return 1
	}
	return int(max(1, r.Distribution.Count()))
}

// benchUnit is how Go's benchmarks name a unit.
var benchUnit = map[measure.Unit]string{
	measure.Seconds: "sec", measure.Bytes: "B", measure.BytesPerSecond: "B/s", measure.PerSecond: "op/s", measure.Count: "count",
}

// benchValues is what one round found.
func benchValues(r measure.Round, unit measure.Unit) []benchfmt.Value {
	name := cmp.Or(benchUnit[unit], "value")
	var all []benchfmt.Value
	add := func(x float64, unit string) {
		if !math.IsNaN(x) && !math.IsInf(x, 0) {
			all = append(all, benchfmt.Value{Value: x, Unit: unit})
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
	return all
}
