package probes

import (
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

func TestNoSlowSyncCountsAlone(t *testing.T) {
	for name, tt := range map[string]struct {
		samples []float64 // seconds; all must be taken
		want    float64
	}{
		"a fast sync":              {[]float64{0.4}, 0.4},
		"the first was disturbed":  {[]float64{7, 2.1, 2}, 2.1},
		"the last was disturbed":   {[]float64{2.1, 2, 7}, 2.1},
		"all are slow":             {[]float64{5, 6, 4.5}, 5},
		"no time for a third":      {[]float64{12, 11}, 11},
		"no time for a second one": {[]float64{25}, 25},
	} {
		synctest.Test(t, func(t *testing.T) {
			taken := 0
			round, err := medianOfSlowSyncs(func() (measure.Round, error) {
				seconds := tt.samples[taken]
				taken++
				time.Sleep(units.FromSeconds(seconds))
				return measure.Round{Elapsed: seconds}, nil
			})
			if err != nil || round.Elapsed != tt.want || taken != len(tt.samples) {
				t.Errorf("%s: %v s after %d samples, and %v; want %v s", name, round.Elapsed, taken, err, tt.want)
			}
		})
	}
}
