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
	weight := scalar("weight", measure.Bytes, 90<<20, 100<<20, 80<<20)
	weight.Labels = map[string]string{"who": "cart"}
	weight.Rounds[1].Elapsed, weight.Rounds[1].Series = 1.5, &measure.Series{Interval: .5, Values: []float64{10 << 20, 50 << 20, 100 << 20}}
	measured := []measure.Measurement{weight}
	for name, bytes := range map[string]float64{"stones": 70 << 20, "feathers": 19 << 20, "dust": 1 << 20} {
		part := scalar("share", measure.Bytes, bytes, bytes, bytes)
		part.Kind, part.PartOf, part.Description = measure.Part, "weight", "What "+name+" are"
		part.Labels = map[string]string{"who": "cart", measure.PartLabel: name}
		if name != "dust" {
			part.Rounds[1].Series = &measure.Series{Interval: .5, Values: []float64{bytes / 10, bytes / 2, bytes}}
		}
		measured = append(measured, part)
	}
	addStep(run, results.Step{Name: "load-a-cart", Probe: "carts"}, measured...)
	over := map[string]string{"text": "▁▅█ in 1.50 s", "html": "Weight (cart) over time, by what it is for"}
	for format := range over {
		page := renderRun(t, format, run)
		if format == "text" {
			page = []byte(renderToText(t, Report{Document: evaluate.Document(run), Detail: Full}))
		}
		for _, want := range []string{"weight", "cart", "stones", "70.0 MiB", "What feathers are", "smaller ones", over[format]} {
			if !strings.Contains(string(page), want) {
				t.Errorf("%s does not have %q", format, want)
			}
		}
		if strings.Contains(string(page), "part=stones") || strings.Contains(string(page), "What dust are") {
			t.Errorf("%s has rows for small components, or among the measurements", format)
		}
	}
}

// TestStackChart checks that the chart includes the remainder and the time before and after the round.
func TestStackChart(t *testing.T) {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	whole, part := 8.0, 5.0
	step := results.Step{Measurements: []measure.Measurement{
		{Metric: "weight", Unit: measure.Bytes, Rounds: []measure.Round{{Start: at, Elapsed: 2, Value: &whole, Series: &measure.Series{Interval: 1, Before: 1, Values: []float64{3, 8, 6, 4}}}}},
		{Metric: "share", Unit: measure.Bytes, Kind: measure.Part, PartOf: "weight", Labels: map[string]string{measure.PartLabel: "stones"}, Rounds: []measure.Round{{
			Start: at, Value: &part, Series: &measure.Series{Interval: 1, Before: 1, Values: []float64{2, 5, 6, 1}},
		}}},
	}}
	charts := stackCharts(step)
	if len(charts) != 1 {
		t.Fatalf("%d charts, want one", len(charts))
	}
	got, err := json.Marshal(charts[0])
	want := `{"kind":"stack","unit":"bytes","series":["stones","all others"],"data":[[-1,0,1,2],[2,5,6,1],[1,3,0,3]],"syncs":[0,2]}`
	if err != nil || string(got) != want {
		t.Errorf("%s, %v\nwant %s", got, err, want)
	}
	if over := sparkline(step.Measurements[0]); over != "█▇ in 2.00 s" {
		t.Errorf("in text the round is %q", over)
	}
}
