package report_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/checkreport"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

const maxPageBytes = 1500 << 10

// largestRun exceeds any built-in profile, even with --duration 10m: every latency has 10 rounds of 25 s each.
// They drift over time and have outliers of 100×.
func largestRun(t testing.TB) *results.Run {
	run := baseRun(t)
	var all []measure.Round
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
		r := measure.Round{Start: started.Add(time.Duration(i) * time.Minute), Elapsed: 25}
		d := recorder.Distribution()
		for _, definition := range metrics.Definitions() {
			if definition.Metric.Is(metrics.Histogram) {
				r.Add(measure.Latency(definition.Metric, d))
			}
		}
		all = append(all, r)
	}
	runtest.AddStep(run, "all", all...)
	return run
}

// TestPageSize keeps the largest page small enough to attach to a ticket.
func TestPageSize(t *testing.T) {
	t.Parallel()
	got := output(t, checkreport.Of(largestRun(t).Whole()), "html")
	if len(got) > maxPageBytes {
		t.Errorf("the page has %d bytes, want at most %d", len(got), maxPageBytes)
	}
}

func TestPageIsSelfContained(t *testing.T) {
	got := output(t, checkreport.Of(passRun(t).Whole()), "html")
	checkContains(t, got, "uPlot", "The MIT License")
	for _, outside := range []string{`src="http`, `href="http`, "@import", "url(http"} {
		if strings.Contains(got, outside) {
			t.Errorf("the page loads an external resource: %s", outside)
		}
	}
}
