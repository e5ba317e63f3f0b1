package render

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// serverMemory returns a server's memory in two rounds, of which the second is higher, and its factors
// in MiB. The first round is all caches.
func serverMemory(server string, total float64, factors map[string]float64) []measure.Measurement {
	rounds := func(first, second float64) measure.Measurement {
		m := scalar("memory", measure.Bytes, first*(1<<20), second*(1<<20))
		m.Rounds[1].Start, m.Rounds[1].Elapsed = m.Rounds[0].Start.Add(time.Minute), 1.5
		m.Rounds[1].Series = &measure.Series{Interval: .5, Values: []float64{second / 10, second / 2, second}}
		return m
	}
	whole := rounds(10, total)
	whole.Labels, whole.Description = map[string]string{"server": server}, "role of "+server
	all := []measure.Measurement{whole}
	for name, mib := range factors {
		part := rounds(map[string]float64{"caches": 10}[name], mib)
		part.Metric, part.Kind, part.PartOf, part.Description = "share", measure.Part, "memory", "Held by "+name
		part.Labels = map[string]string{"server": server, measure.PartLabel: name}
		all = append(all, part)
	}
	return all
}

func memoryOfServers() []measure.Measurement {
	return slices.Concat(
		serverMemory("behind", 1200, map[string]float64{"caches": 1180.4, "buffers": 21.4, "drift": -2, "timers": .2}),
		serverMemory("leader", 100, map[string]float64{"caches": 30, "queues": 70}),
		serverMemory("follower", 50, nil))
}

// Each column adds up to the server's highest round. A server without a profile has only a total.
func TestCompositionTable(t *testing.T) {
	got := compositions(results.Step{Measurements: memoryOfServers()})[0].part(nil).Rows
	want := [][]string{
		{"Held by caches", "1,180", "30", "-"},
		{"Held by queues", "0", "70", "-"},
		{"Held by buffers", "21", "0", "-"},
		{"Held by drift", "-2", "0", "-"},
		{"Smaller factors and rounding", "1", "0", "-"},
		{"Total", "1,200", "100", "50"},
	}
	if !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("rows = %q\nwant %q", got, want)
	}
}

// The breakdown needs no -v, and its factors get no row among the measurements.
func TestCompositionInReports(t *testing.T) {
	for format, overTime := range map[string]string{"text": "▁▅█ over 1.50 s", "markdown": "▁▅█ over 1.50 s", "html": "Memory (leader) over time, by factor"} {
		check := passRun(t)
		addStep(check, results.Step{Name: "catchup", Probe: "heap"}, memoryOfServers()...)
		report := string(renderRun(t, format, check))
		if format == "text" {
			report = renderToText(t, Report{Document: evaluate.Document(check)})
		}
		for _, want := range []string{"Held by buffers", "1,180", "role of leader", overTime} {
			if !strings.Contains(report, want) {
				t.Errorf("%s output does not contain %q", format, want)
			}
		}
		if strings.Contains(report, "part=caches") {
			t.Errorf("%s output lists factors as measurements", format)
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
	column := compositions(step)[0].columns[0]
	got, err := json.Marshal(column.stackChart())
	want := `{"kind":"stack","unit":"bytes","series":["caches","Other"],"data":[[-1,0,1,2],[2,5,6,1],[1,3,0,3]],"syncs":[0,2]}`
	if err != nil || string(got) != want {
		t.Errorf("chart JSON = %s, %v\nwant %s", got, err, want)
	}
	if got, want := sparkline(*column.peak), "█▇ over 2.00 s"; got != want {
		t.Errorf("sparkline() = %q, want %q", got, want)
	}
}
