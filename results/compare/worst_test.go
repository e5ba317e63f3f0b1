package compare

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/evaluate"
)

func TestWorstRunDecides(t *testing.T) {
	for _, iops := range [][]float64{{150, 3000}, {3000, 150}, {700, 3000, 3000}, {3000, 700}} {
		for _, sameID := range []bool{false, true} {
			var runs []*results.Run
			for i, value := range iops {
				run := runtest.Read(t, "../testdata/corpus/healthy.json.zst")
				if !sameID {
					run.ID = fmt.Sprint(i)
				}
				run.Started = run.Started.Add(time.Duration(i))
				for _, r := range run.Rounds.Readings(metrics.WriteIOPS) {
					r.System.CPU = nil
					r.System.Pressure = nil
					r.Measurements[0].AtLeast = false
					*r.Value = value
				}
				runs = append(runs, run)
			}
			want := evaluate.Run(runs[slices.Index(iops, slices.Min(iops))])
			groups, _ := ByVolume(sources(runs...), VolumeLabels)
			c, err := New(groups, Options{})
			if err != nil {
				t.Fatal(err)
			}
			c.RequireAll()
			if got := c.Candidates[0].Headroom; *c.Status != want.Status || got == nil || *got != *want.Headroom {
				t.Errorf("%v IOPS, same ID %v: %v with %+v, want %v with %+v", iops, sameID, c.Status, got, want.Status, want.Headroom)
			}
		}
	}
}
