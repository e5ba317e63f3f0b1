package evaluate

import (
	"slices"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

// The answer from the rounds that AloneRounds asks for is the one that all rounds would give.
func TestOnlyAsManyVolumesRunAloneAsItTakes(t *testing.T) {
	for name, tt := range map[string]struct {
		alone, together []float64 // IOPS
		measured        []int
		want            Sharing
	}{
		"separate":             {[]float64{3000, 2900, 3000}, []float64{3000, 2900, 3000}, []int{1}, SeparateLimits},
		"one pool":             {[]float64{3000, 3000, 3000}, []float64{1100, 1000, 900}, []int{2}, SharedLimit},
		"an unfair pool":       {[]float64{3000, 3000, 3000}, []float64{100, 2500, 400}, []int{0, 2, 1}, SharedLimit},
		"two on a pool":        {[]float64{3000, 3000, 3000}, []float64{3000, 1400, 1600}, []int{1, 2, 0}, SharedLimit},
		"one is slow":          {[]float64{3000, 200, 3100}, []float64{3000, 200, 3100}, []int{1, 0, 2}, SeparateLimits},
		"a pool that is twice": {[]float64{3000, 3000, 3000}, []float64{2000, 2000, 2000}, []int{0, 1, 2}, SharedLimit},
	} {
		var volumes []runtest.Volume
		for i := range tt.alone {
			volumes = append(volumes, runtest.Volume{
				Alone: runtest.Rates{IOPS: tt.alone[i], Throughput: 1e8}, Together: runtest.Rates{IOPS: tt.together[i], Throughput: 1e8},
			})
		}
		check := runtest.Together(t, volumes...)
		withAll := CombinedCapacities(check)[0]
		var possible []measure.Rounds
		for _, run := range check.Volumes {
			possible = append(possible, run.Alone)
			run.Alone = nil
		}

		var measured []int
		for next := AloneRounds(check); next != nil; next = AloneRounds(check) {
			i := next[0].Volume
			run := check.Volumes[i]
			if next[0].Step == run.StepOf(metrics.WriteIOPS).Name {
				measured = append(measured, i)
				run.Alone = append(run.Alone, possible[i][0])
			} else {
				run.Alone = append(run.Alone, possible[i][1])
			}
		}
		got := CombinedCapacities(check)[0]
		if !slices.Equal(measured, tt.measured) || got.Limit != tt.want {
			t.Errorf("%s: %v after measuring %v alone, want %v after %v", name, got.Limit, measured, tt.want, tt.measured)
		}
		if !slices.Equal(got.SharedBy, withAll.SharedBy) || !slices.Equal(got.Slower, withAll.Slower) {
			t.Errorf("%s: got %+v, and with all rounds %+v", name, got, withAll)
		}
	}
}

func TestNoVolumeRunsAloneIfTheCPUsLimitedAmpleRates(t *testing.T) {
	for iops, wantRounds := range map[float64]bool{50_000: false, 200: true} {
		volume := runtest.Volume{Alone: runtest.Rates{IOPS: iops, Throughput: 1e9}}
		check := runtest.Together(t, volume, volume)
		for _, run := range check.Volumes {
			run.Alone = nil
			for i := range run.Rounds {
				for j := range run.Rounds[i].Measurements {
					m := &run.Rounds[i].Measurements[j]
					m.AtLeast = m.Metric == metrics.WriteIOPS || m.Metric == metrics.WriteThroughput
				}
			}
		}
		if rounds := AloneRounds(check); (rounds != nil) != wantRounds {
			t.Errorf("%v IOPS: %v", iops, rounds)
		}
		if combined := CombinedCapacities(check); len(combined) == 0 || combined[0].Limit != SharingUnknown {
			t.Errorf("%v IOPS: %+v, want an unknown limit", iops, combined)
		}
	}
}

func TestSlowVolumeBorrowsNoRateOfAFastOne(t *testing.T) {
	fast := runtest.Volume{Alone: runtest.Rates{IOPS: 3000, Throughput: 300e6}}
	check := runtest.Together(t, fast, fast, runtest.Volume{Alone: runtest.Rates{IOPS: 3000, Throughput: 100e6}})
	slow := check.Volumes[2]
	slow.Alone = nil
	if got := WholeBackendFactor(slow, CapacityOf(&slow.Recording, metrics.WriteThroughput)); got != 1 {
		t.Errorf("a separate volume counts %v times", got)
	}
	pool := runtest.Pool(t, fast.Alone).Volumes[2]
	pool.Alone = nil
	if got := WholeBackendFactor(pool, CapacityOf(&pool.Recording, metrics.WriteThroughput)); got != 3 {
		t.Errorf("a third of a pool counts %v times", got)
	}
}
