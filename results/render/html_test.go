package render

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/measure"
)

const maxPageBytes = 1500 << 10

// largestRun exceeds any built-in profile, even with --duration 10m: 16 steps with 4 latencies and 10
// rounds of 25 s each. Latencies drift over time and have outliers of 100×.
func largestRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Steps = nil
	var rounds []measure.Round
	for i := range 10 {
		recorder := measure.NewRecorder(1, 25*time.Second)
		const operations = 25000
		for k := range operations {
			took := time.Duration(1e5 * (1 + float64((k*7919+i)%97)/97 + math.Sin(float64(k)/1000)/2))
			if k%500 == i {
				took *= 100
			}
			recorder.Shard(0).Record(time.Duration(k+1)*25*time.Second/operations, took)
		}
		rounds = append(rounds, measure.Round{Start: started.Add(time.Duration(i) * time.Minute), Elapsed: 25, Distribution: recorder.Distribution()})
	}
	for s := range 16 {
		var measured []measure.Measurement
		for m := range 4 {
			measured = append(measured, measure.Measurement{Metric: fmt.Sprint("metric_", m), Unit: measure.Seconds, Rounds: rounds})
		}
		addStep(run, results.Step{Name: fmt.Sprint("step-", s), Probe: "fsync", Parameters: map[string]string{"size": "2300B"}}, measured...)
	}
	return run
}

// TestPageSize keeps the largest page small enough to attach to a ticket.
func TestPageSize(t *testing.T) {
	got := renderRun(t, "html", largestRun(t))
	t.Logf("%d bytes", len(got))
	if len(got) > maxPageBytes {
		t.Errorf("the page has %d bytes, want at most %d", len(got), maxPageBytes)
	}
}

// TestPageIsSelfContained checks that the page embeds uPlot with its license and loads nothing.
func TestPageIsSelfContained(t *testing.T) {
	got := renderRun(t, "html", passRun(t))
	for _, name := range []string{"uplot/uPlot.iife.min.js", "uplot/LICENSE", "charts.js"} {
		text, err := html.Asset(name)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(got, []byte(text)) {
			t.Errorf("%s is not embedded unchanged", name)
		}
	}
	for _, outside := range []string{"src=\"http", "href=\"http", "@import", "url(http"} {
		if bytes.Contains(got, []byte(outside)) {
			t.Errorf("the page loads an external resource: %s", outside)
		}
	}
}
