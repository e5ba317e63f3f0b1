package capacity_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// growingStreams returns a workload whose size follows its rate.
func growingStreams() workload.Workload {
	return workload.Workload{Streams: []workload.StreamGroup{{
		Count: 20, Replicas: 3, Rate: 5000, Size: 2 << 10,
		Config:    workload.StreamConfig{MaxAge: units.Duration(7 * 24 * time.Hour)},
		Consumers: []workload.ConsumerGroup{{Count: 100}},
	}}}
}

func givenVolume(t *testing.T, typeName string, size units.Size) capacity.GivenVolume {
	t.Helper()
	found, err := volumetype.Find(typeName)
	if err != nil {
		t.Fatal(err)
	}
	return capacity.GivenVolume{Type: found, Size: size}
}

// The bisection after the period must find the same month as a period that includes it.
func TestForecastFindsTheFirstShortage(t *testing.T) {
	w := growingStreams()
	thresholds := thresholdsFor(t, w)
	today := units.Size(capacity.Require(w, thresholds).Size.Required)
	for name, c := range map[string]struct {
		volume   capacity.GivenVolume
		perMonth float64
		want     *capacity.RunOut
	}{
		// 1.08⁵ is 1.47, and 1.08⁶ is 1.59. 1.08²⁰ is 4.66, and 1.08²¹ is 5.03.
		"space":              {capacity.GivenVolume{Size: today * 3 / 2}, 0.08, &capacity.RunOut{Month: 6, Resource: capacity.Space}},
		"today":              {givenVolume(t, "sc1", 16<<40), 0.08, &capacity.RunOut{Month: 0, Resource: capacity.IOPS}},
		"after the period":   {capacity.GivenVolume{Size: 5 * today}, 0.08, &capacity.RunOut{Month: 21, Resource: capacity.Space}},
		"beyond the horizon": {capacity.GivenVolume{Size: 5 * today}, 0.01, nil},
	} {
		for _, months := range []int{1, 12, 24} {
			growth := results.Growth{PerMonth: c.perMonth, Months: months}
			o, err := capacity.NewOutlook(capacity.Request{Workload: w, Thresholds: thresholds, Growth: growth, Volume: c.volume})
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, o.Forecast.RunsOut, cmpopts.IgnoreFields(capacity.RunOut{}, "Finding", "Verdict")); diff != "" || len(o.Forecast.ByMonth) != months+1 {
				t.Errorf("%s: %d rows for %d months, and (-want +got):\n%s", name, len(o.Forecast.ByMonth), months, diff)
			}
		}
	}
}

func TestClusterStates(t *testing.T) {
	w := growingStreams()
	w.Servers = 5
	thresholds := thresholdsFor(t, w)
	server := w.At(workload.Scenario{})
	load := server.Demand().WriteThroughput + server.Demand().ReadThroughput
	c := capacity.NewServerLoss(server, 1, thresholds)
	if want := capacity.Require(server, thresholds).Amounts(); c.OneDown.Amounts != want {
		t.Errorf("with one down, the server needs %+v, want the requirements %+v", c.OneDown.Amounts, want)
	}
	if c.AllUp.Streams != 12 || c.OneRemoved.Streams < 15 || c.OneRemoved.Size < 1.24*c.AllUp.Size {
		t.Errorf("all up: %+v, one removed: %+v; want 12 of the 60 replicas, and then at least 15", c.AllUp, c.OneRemoved)
	}
	const stored = 12.0 / 20 * 5000 * (2048 + 64) * 7 * 86400
	got := server.Replacement(workload.CatchupVolumes{Reads: load + 100e6, Writes: load + 100e6, Utilization: load / (load + 100e6)})
	if math.Abs(got.Seconds/(stored/100e6)-1) > 0.001 {
		t.Errorf("a replacement takes %v s, want %v", got.Seconds, stored/100e6)
	}
	if got := server.Replacement(workload.CatchupVolumes{Reads: load / 2, Writes: load / 2, Utilization: 2}); !got.Never {
		t.Errorf("on an overloaded volume, a replacement is %+v, want one that never ends", got)
	}
}

func TestElectionsNeedALatencyBehindASmallSemaphore(t *testing.T) {
	w := growingStreams() // 121 Raft groups
	thresholds := thresholdsFor(t, w)
	for semaphore, want := range map[int]float64{4096: 0, 121: 0, 16: 0.0264, 4: 0.00658} {
		w.Server.Semaphore = semaphore
		got := capacity.Require(w, thresholds).FsyncLatency
		if math.Abs(got.Required-want) > want/100 || want > 0 && got.DecidedBy != capacity.ForElection {
			t.Errorf("semaphore %d: %+v, want %v s for elections", semaphore, got, want)
		}
	}
}

func TestTypesWhoseFsyncIsTooSlowAreNotRecommended(t *testing.T) {
	w := growingStreams()
	w.Streams[0].Count = 10 // with more, a replacement needs more throughput than gp2 has
	w.Server.Semaphore = 4
	for consumers, want := range map[int][]string{100: nil, 700: {"gp2", "gp3-provisioned"}} {
		w.Streams[0].Consumers[0].Count = consumers
		recommendation, err := capacity.NewRecommendation(w, thresholdsFor(t, w), nil)
		if err != nil {
			t.Fatal(err)
		}
		var marked []string
		for _, v := range recommendation.Volumes {
			isHardDisk := v.Shortfall != nil && v.Shortfall.Offered == 0.012
			if v.Shortfall != nil && v.Shortfall.Quantity == volumetype.FsyncLatency && !isHardDisk {
				marked = append(marked, v.Name)
			}
		}
		if !slices.Equal(marked, want) {
			t.Errorf("%d consumers need %v s: %q are too slow, want %q", consumers, recommendation.FsyncLatency.Required, marked, want)
		}
	}
}

// The trials of this plan passed up to 16 times its load. They warned at 20 and 25 times, and failed from 31.5 times.
func TestForecastOfPlan(t *testing.T) {
	plan := runtest.ReadFile(t, "testdata/plan-with-failures.json.zst").Plan
	forecast := func(perMonth float64) *capacity.Forecast {
		plan.Growth = results.Growth{PerMonth: perMonth, Months: 2}
		v, limits := capacity.OfPlan(plan)
		return capacity.ForecastOfPlan(plan, v, limits)
	}
	check := func(name string, got *capacity.RunOut, month int) {
		t.Helper()
		if got == nil {
			t.Errorf("%s: never, want month %d", name, month)
		} else if got.Month != month {
			t.Errorf("%s: month %d for %s, want month %d", name, got.Month, got.Finding.ID(), month)
		}
	}
	doubling := forecast(1)
	check("the first problem at 2⁵ times the load", doubling.Warns, 5)
	check("the first failure at 2⁵ times the load", doubling.RunsOut, 5)
	tripling := forecast(2)
	check("the first problem at 3³ times the load", tripling.Warns, 3)
	check("the first failure at 3⁴ times the load", tripling.RunsOut, 4)

	plan.Trials = nil
	headroom := capacity.EstimateHeadroom(&plan.Check)
	check("without trials", forecast(0.05).Warns, int(math.Ceil(math.Log(headroom.Ratio)/math.Log(1.05))))

	plan.Check.Workload.Streams[0].Stored = 100 << 30
	plan.Check.GivenVolumeSize = 1 << 40 // of which the streams may fill 706 GiB
	standIn := forecast(1).RunsOut
	check("a stand-in", standIn, 3)
	if standIn != nil && standIn.Resource != capacity.Space {
		t.Errorf("a stand-in runs out of %s, want space", standIn.Resource)
	}
}

// Trials keep the stored size, and growth raises it. The gets of a larger store miss the page cache, at a rate that
// has passed its trial.
func TestTrialsDoNotCoverALargerStore(t *testing.T) {
	plan := runtest.ReadFile(t, "../../../docs/samples/capacity.json.zst").Plan
	v, c := capacity.OfPlan(plan)
	plan.Growth = results.Growth{PerMonth: 0.2, Months: 12}
	w := &plan.Check.Workload
	w.Streams[0].GetRate = 20
	w.Streams[0].Stored = 256 << 20
	w.Server.Memory = 2 << 30

	f := capacity.ForecastOfPlan(plan, v, c)
	if f.RunsOut == nil || f.RunsOut.Month != 9 || f.ByMonth[9].Rate > c.Recommended.Rate {
		t.Fatalf("runs out %+v, want in month 9, below the recommended %v msg/s", f.RunsOut, c.Recommended.Rate)
	}
	for _, m := range f.ByMonth {
		exceeds := m.IOPS > f.Volume.IOPS || m.Throughput > f.Volume.Throughput
		if exceeds != (m.Month >= f.RunsOut.Month) {
			t.Errorf("%+v on %+v, which runs out %+v", m, f.Volume, f.RunsOut)
		}
	}
}
