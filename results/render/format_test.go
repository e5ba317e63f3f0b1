package render

import (
	"strings"
	"testing"

	"storebench/internal/metrics"
	"storebench/results/measure"
)

func TestPercentileCells(t *testing.T) {
	for samples, want := range map[int]string{
		0: "- - - - 0", 1: "- - - 2.00 1", 99: "2.00 - - 2.00 99",
		100: "2.00 2.00 - 2.00 100", 1000: "2.00 2.00 2.00 2.00 1,000",
	} {
		recorder := measure.NewRecorder(1, 1e9)
		for range samples {
			recorder.Shard(0).Record(0, 2e6)
		}
		p := measure.Readings{{Measurement: measure.Latency(metrics.Fsync, recorder.Distribution())}}.Percentiles()
		if got := strings.Join(percentileCells(p), " "); got != want {
			t.Errorf("%d samples: %q, want %q", samples, got, want)
		}
	}
}
