package render

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// TestCompositions checks that components get their own table and no row among the measurements.
func TestCompositions(t *testing.T) {
	run := passRun(t)
	memory := scalar("memory", measure.Bytes, 90<<20, 100<<20, 80<<20)
	memory.Labels = map[string]string{"role": "leader"}
	memory.Rounds[1].Elapsed, memory.Rounds[1].Series = 1.5, &measure.Series{Interval: .5, Values: []float64{10 << 20, 50 << 20, 100 << 20}}
	measured := []measure.Measurement{memory}
	for name, bytes := range map[string]float64{"caches": 70 << 20, "buffers": 19 << 20, "timers": 1 << 20} {
		part := scalar("share", measure.Bytes, bytes, bytes, bytes)
		part.Kind, part.PartOf, part.Description = measure.Part, "memory", "Memory held by "+name
		part.Labels = map[string]string{"role": "leader", measure.PartLabel: name}
		if name != "timers" {
			part.Rounds[1].Series = &measure.Series{Interval: .5, Values: []float64{bytes / 10, bytes / 2, bytes}}
		}
		measured = append(measured, part)
	}
	addStep(run, results.Step{Name: "catchup", Probe: "heap"}, measured...)
	series := map[string]string{"text": "▁▅█ over 1.50 s", "html": "Memory (leader) over time, by component"}
	for format := range series {
		page := renderRun(t, format, run)
		if format == "text" {
			page = []byte(renderToText(t, Report{Document: evaluate.Document(run), Detail: Full}))
		}
		for _, want := range []string{"memory", "leader", "caches", "70.0 MiB", "Memory held by buffers", "Each under 2%", series[format]} {
			if !strings.Contains(string(page), want) {
				t.Errorf("%s output does not contain %q", format, want)
			}
		}
		if strings.Contains(string(page), "part=caches") || strings.Contains(string(page), "Memory held by timers") {
			t.Errorf("%s output has a row for a small component, or lists components as measurements", format)
		}
	}
}

// TestStackChart checks that the chart includes the remainder and the time before and after the round.
func TestStackChart(t *testing.T) {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	total, part := 8.0, 5.0
	step := results.Step{Measurements: []measure.Measurement{
		{Metric: "memory", Unit: measure.Bytes, Rounds: []measure.Round{{Start: at, Elapsed: 2, Value: &total, Series: &measure.Series{Interval: 1, Before: 1, Values: []float64{3, 8, 6, 4}}}}},
		{Metric: "share", Unit: measure.Bytes, Kind: measure.Part, PartOf: "memory", Labels: map[string]string{measure.PartLabel: "caches"}, Rounds: []measure.Round{{
			Start: at, Value: &part, Series: &measure.Series{Interval: 1, Before: 1, Values: []float64{2, 5, 6, 1}},
		}}},
	}}
	charts := stackCharts(step)
	if len(charts) != 1 {
		t.Fatalf("got %d charts, want 1", len(charts))
	}
	got, err := json.Marshal(charts[0])
	want := `{"kind":"stack","unit":"bytes","series":["caches","other"],"data":[[-1,0,1,2],[2,5,6,1],[1,3,0,3]],"syncs":[0,2]}`
	if err != nil || string(got) != want {
		t.Errorf("chart JSON = %s, %v\nwant %s", got, err, want)
	}
	if got, want := sparkline(step.Measurements[0]), "█▇ over 2.00 s"; got != want {
		t.Errorf("sparkline() = %q, want %q", got, want)
	}
}
