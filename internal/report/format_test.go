package report_test

import (
	"strings"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/prose"
	"storebench/internal/results/measure"
)

func TestPercentilesNeedEnoughSamples(t *testing.T) {
	for samples, want := range map[int]string{
		0: "- - - -", 1: "- - - 2.00", 99: "2.00 - - 2.00", 100: "2.00 2.00 - 2.00", 1000: "2.00 2.00 2.00 2.00",
	} {
		recorder := measure.NewRecorder(1, 1e9)
		for range samples {
			recorder.Shard(0).Record(0, 2e6)
		}
		p := measure.Readings{{Measurement: measure.Latency(metrics.Fsync, recorder.Distribution())}}.Percentiles()
		text := prose.FormatPercentiles(p)
		if got := strings.Join([]string{text.P50, text.P99, text.P999, text.Max}, " "); got != want {
			t.Errorf("%d samples: %q, want %q", samples, got, want)
		}
	}
}
