package report_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

// memoryOfServers returns the memory of three servers in two rounds, of which the second is higher. The first
// is all caches.
func memoryOfServers() []measure.Round {
	part := func(name string, mib float64) measure.MemoryPart {
		bytes := mib * (1 << 20)
		return measure.MemoryPart{Name: name, Description: "Held by " + name, Bytes: bytes, Values: []float64{0, 0, bytes}}
	}
	memory := func(server string, mib float64, parts ...measure.MemoryPart) measure.Measurement {
		m := measure.Value(metrics.CatchupMemory, mib*(1<<20)).Of(server)
		m.Parts = parts
		m.Series = &measure.Series{Interval: .5, Values: []float64{*m.Value / 10, *m.Value / 2, *m.Value}}
		return m
	}
	first := runtest.Round(
		memory("behind", 10, part("caches", 10)), memory("leader", 10, part("caches", 10)), memory("follower", 10))
	second := runtest.Round(
		memory("behind", 1200, part("caches", 1180.4), part("buffers", 21.4), part("timers", .2), part("drift", -2)),
		memory("leader", 100, part("queues", 70), part("caches", 30)), memory("follower", 50))
	second.Start = started.Add(time.Minute)
	second.Elapsed = 1.5
	return []measure.Round{first, second}
}

// Each column adds up to the server's highest round. A server without a profile has only a total.
func TestCompositionTable(t *testing.T) {
	got := report.CompositionParts(&catchupRun(t).Recording)[0].Rows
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

// TestStackChart checks that the chart includes the remainder and the time before and after the round.
func TestStackChart(t *testing.T) {
	column := measure.Reading{Round: &measure.Round{Elapsed: 2}, Measurement: measure.Value(metrics.CatchupMemory, 8)}
	column.Series = &measure.Series{Interval: 1, Before: 1, Values: []float64{3, 8, 6, 4}}
	column.Parts = []measure.MemoryPart{{Name: "caches", Bytes: 5, Values: []float64{2, 5, 6, 1}}}
	got, err := json.Marshal(report.StackChart(column).Series)
	want := `[{"label":"caches","color":"s0","x":[-1,0,1,2],"y":[2,5,6,1]},` +
		`{"label":"Other","color":"s1","x":[-1,0,1,2],"y":[1,3,0,3]}]`
	if err != nil || string(got) != want {
		t.Errorf("chart JSON = %s, %v\nwant %s", got, err, want)
	}
}

// A check shows the time of its catch-up, and keeps the factors of its memory for -v.
func TestCheckFoldsComposition(t *testing.T) {
	check := runtest.ReadFile(t, "../results/testdata/verdicts/reduced-catchup.json.zst").Check
	var showsTime, foldsFactors bool
	for _, p := range checkreport.Of(check).Page.Parts {
		if strings.Contains(p.Text, "took 7.40 s") {
			showsTime = p.Visibility == page.Shown
		}
		if p.Footnote == report.CompositionLegend {
			foldsFactors = p.Visibility == page.Folded
		}
	}
	if !showsTime || !foldsFactors {
		t.Errorf("the time is shown: %v; the factors are folded: %v", showsTime, foldsFactors)
	}
}
