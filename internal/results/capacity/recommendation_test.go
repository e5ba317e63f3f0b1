package capacity_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// newRecommendation returns the recommendation for w with the default profile and the user's thresholds.
func newRecommendation(t *testing.T, w workload.Workload, custom ...string) (capacity.Recommendation, error) {
	t.Helper()
	thresholds := thresholdsFor(t, w)
	for _, text := range custom {
		threshold, err := profiles.ParseThreshold(text)
		if err != nil {
			t.Fatal(err)
		}
		thresholds = profiles.Override(thresholds, w.Rate(), threshold)
	}
	return capacity.NewRecommendation(w, thresholds, nil)
}

func mustRecommend(t *testing.T, w workload.Workload, custom ...string) capacity.Recommendation {
	t.Helper()
	recommendation, err := newRecommendation(t, w, custom...)
	if err != nil {
		t.Fatal(err)
	}
	return recommendation
}

func only(g workload.StreamGroup) workload.Workload {
	return workload.Workload{Streams: []workload.StreamGroup{g}}
}

// weekOfMessages stores 658 GB.
func weekOfMessages() workload.Workload {
	return only(workload.StreamGroup{
		Count: 1, Rate: 1000, Size: 1 << 10, Replicas: 3, Consumers: []workload.ConsumerGroup{{Count: 1}},
		Config: workload.StreamConfig{MaxAge: units.Duration(7 * 24 * time.Hour)},
	})
}

func quietStreams() workload.Workload {
	return only(workload.StreamGroup{Count: 1000, Rate: 10, Size: 128, Replicas: 1, Stored: 47e6})
}

func cachedBucket() workload.Workload {
	return only(workload.StreamGroup{
		Count: 1, Rate: 100, Size: 3100, Replicas: 1, Keys: 500_000, Config: workload.StreamConfig{MaxMsgsPerSubject: 1},
	})
}

func TestRestartDoesNotDecide(t *testing.T) {
	longWindow := weekOfMessages()
	longWindow.Streams[0].Config.DuplicateWindow = longWindow.Streams[0].Config.MaxAge
	for name, tt := range map[string]struct {
		workload workload.Workload
		gib      int64
		missed   []metrics.Metric
	}{
		"a week of messages":    {weekOfMessages(), 889, []metrics.Metric{metrics.CrashRecovery, metrics.ReplacementTime}},
		"long duplicate window": {longWindow, 889, []metrics.Metric{metrics.Startup, metrics.CrashRecovery, metrics.ReplacementTime}},
		"1,000 quiet streams":   {quietStreams(), 1, nil},
		"cached bucket":         {cachedBucket(), 5, []metrics.Metric{metrics.WarmupWait}},
	} {
		aws := mustRecommend(t, tt.workload).With(capacity.Recommended)[0]
		if aws.Name != "gp3" || aws.MinSize != tt.gib<<30 {
			t.Errorf("%s: got %+v, want %d GiB of baseline gp3", name, aws, tt.gib)
		}
		o, err := capacity.NewOutlook(capacity.Request{Workload: tt.workload, Thresholds: thresholdsFor(t, tt.workload)})
		if err != nil {
			t.Fatal(err)
		}
		var exceeded []metrics.Metric
		for _, f := range o.Today.Verdict.Problems() {
			exceeded = append(exceeded, f.Metric())
		}
		slices.Sort(exceeded)
		if !slices.Equal(exceeded, slices.Sorted(slices.Values(tt.missed))) || o.Status > results.Warn {
			t.Errorf("%s: %v for %v, want warnings for %v", name, o.Status, exceeded, tt.missed)
		}
	}
}

// gp3 reads 658 GB in 5,020 s. The CPUs add 448 s, or 3,800 s with ChaCha20.
func TestCrashRecovery(t *testing.T) {
	for cipher, want := range map[string]struct {
		seconds          float64
		failureThreshold int64
	}{workload.CipherNone: {5470, 1100}, workload.CipherChaCha: {8820, 1800}} {
		w := weekOfMessages()
		w.Server.Cipher = cipher
		outlook, err := capacity.NewOutlook(capacity.Request{Workload: w, Thresholds: profiles.ForVolume(w)})
		if err != nil {
			t.Fatal(err)
		}
		got := outlook.Recovery
		if units.RoundSignificant(got.AfterCrash, 3) != want.seconds || got.Pod.FailureThreshold != want.failureThreshold {
			t.Errorf("cipher %s: got %+v, want %+v", cipher, got, want)
		}
	}
}

// Every volume that is listed meets the user's threshold, and none is provisioned that meets it with its own limits.
func TestRestartThresholdOfTheUser(t *testing.T) {
	for _, tt := range []struct {
		workload  workload.Workload
		threshold string
		aws       string
	}{
		{weekOfMessages(), "crash_recovery<1h", "gp3-provisioned"},
		{weekOfMessages(), "crash_recovery<3h", "gp3"},
		{quietStreams(), "startup<3s", "gp3"},
		{quietStreams(), "startup<1s", "gp3-provisioned"},
		{cachedBucket(), "warmup_wait<5s", "gp3-provisioned"},
	} {
		recommendation := mustRecommend(t, tt.workload, tt.threshold)
		if got := recommendation.With(capacity.Recommended)[0].Name; got != tt.aws || recommendation.Unmodeled != nil {
			t.Errorf("%s: got %s and unmodeled thresholds %v, want %s", tt.threshold, got, recommendation.Unmodeled, tt.aws)
		}
		minimal := capacity.Volume{Name: "minimum", IOPS: recommendation.IOPS.Required, Throughput: recommendation.Throughput.Required}
		threshold := runtest.Threshold(t, tt.threshold, profiles.LevelFail)
		for _, v := range append(recommendation.With(capacity.Recommended, capacity.Alternative, capacity.Oversized), minimal) {
			restart := capacity.RestartOn(tt.workload, v.IOPS, v.Throughput)
			demand := tt.workload.Demand()
			spare := v.Throughput - demand.Throughput() + demand.RandomReads
			seconds := map[metrics.Metric]float64{
				metrics.Startup: restart.Startup, metrics.CrashRecovery: restart.CrashRecovery,
				metrics.WarmupWait: tt.workload.Warmup(workload.ReadCapacity{Volume: spare}).MaxWait,
			}
			if !threshold.Passes(seconds[threshold.Metric]) {
				t.Errorf("%s misses %s: %+v", v.Name, tt.threshold, seconds)
			}
		}
	}
}

func TestUnreachableThreshold(t *testing.T) {
	unlimited := only(workload.StreamGroup{Count: 1, Rate: 1, Size: 100, Replicas: 1})
	for _, tt := range []struct {
		workload        workload.Workload
		threshold, want string
	}{
		{weekOfMessages(), "crash_recovery<5m", "two CPUs alone need about 7m30s"},
		{weekOfMessages(), "crash_recovery<7.5m", "no cloud volume can meet"},
		{weekOfMessages(), "startup<100ms", "shorten duplicate_window"},
		{weekOfMessages(), "block_write.max<1ms", "no cloud volume can meet"},
		{unlimited, "crash_recovery<3h", "needs the size of the streams"},
	} {
		if _, err := newRecommendation(t, tt.workload, tt.threshold); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got the error %v, want %q", tt.threshold, err, tt.want)
		}
	}

	tooLarge := weekOfMessages()
	tooLarge.Streams[0].Stored = 100 << 40
	if volumes := mustRecommend(t, tooLarge, "election.max<1s").With(capacity.Recommended); len(volumes) > 0 {
		t.Errorf("got %+v for 100 TiB, want no volume", volumes)
	}
}

func TestOneRecommendationPerVendor(t *testing.T) {
	random := rand.New(rand.NewPCG(93, 1))
	for range 300 {
		w := generateWorkload(random, 1)
		recommendation := mustRecommend(t, w)
		recommended := map[string]capacity.Volume{}
		for _, v := range recommendation.With(capacity.Recommended) {
			if _, twice := recommended[v.Vendor]; twice {
				t.Fatalf("%+v: %s has two recommendations", w, v.Vendor)
			}
			recommended[v.Vendor] = v
		}
		for _, v := range recommendation.With(capacity.Alternative) {
			best, found := recommended[v.Vendor]
			if !found || v.MinSize > max(2*best.MinSize, 16<<30) {
				t.Fatalf("%+v: %+v is listed beside %+v", w, v, best)
			}
		}
		// 320 GiB give the most IOPS that a general-purpose type can be provisioned with.
		for _, v := range recommended {
			if float64(v.MinSize) > 2*max(recommendation.Size.Required, 320<<30) {
				t.Fatalf("%+v: %+v is recommended for %v bytes", w, v, recommendation.Size.Required)
			}
		}
	}
}

func TestVolumesHaveTheRequiredRates(t *testing.T) {
	random := rand.New(rand.NewPCG(108, 1))
	for range 50 {
		w := generateWorkload(random, 1)
		recommendation := mustRecommend(t, w)
		for _, v := range recommendation.With(capacity.Recommended, capacity.Alternative) {
			lacksIOPS := v.IOPS < recommendation.IOPS.Required
			lacksThroughput := v.Throughput < recommendation.Throughput.Required
			if lacksIOPS || lacksThroughput {
				t.Fatalf("%+v: %+v has less than %v IOPS and %v B/s", w, v, recommendation.IOPS.Required, recommendation.Throughput.Required)
			}
		}
	}
}

// increases are the ways to add load to a stream group. A factor is above 1.
var increases = map[string]func(g *workload.StreamGroup, factor float64){
	"rate": func(g *workload.StreamGroup, factor float64) { g.Rate *= factor },
	"gets": func(g *workload.StreamGroup, factor float64) { g.GetRate = factor * (g.GetRate + 1) },
	"consumers": func(g *workload.StreamGroup, factor float64) {
		if !g.Config.RemovesOnAck() || g.ConsumerCount() >= g.Count { // a queue's first consumer saves its writeback
			g.Consumers[0].Count *= int(factor + 1)
		}
	},
	"fan-out": func(g *workload.StreamGroup, factor float64) { g.Consumers[0].Fanout = factor },
	"size": func(g *workload.StreamGroup, factor float64) {
		if !g.HasRandomReads() { // larger values leave fewer keys in a bucket, and fill its blocks less
			g.Size *= units.Size(factor + 1)
		}
	},
	"stored":  func(g *workload.StreamGroup, factor float64) { g.Stored *= units.Size(factor + 1) },
	"max_age": func(g *workload.StreamGroup, factor float64) { g.Config.MaxAge *= units.Duration(factor + 1) },
	"streams": func(g *workload.StreamGroup, _ float64) { // each with the same load
		if g.HasRandomReads() && g.Count == 1 { // two streams use a volume better than one
			return
		}
		g.Count *= 2
		g.Rate *= 2
		g.Stored *= 2
		g.Keys = 2 * g.EffectiveKeys()
		g.Consumers[0].Count *= 2
	},
}

func TestMoreLoadNeverRequiresLess(t *testing.T) {
	random := rand.New(rand.NewPCG(93, 2))
	for i := range cases.Count(100, 400) {
		w := generateWorkload(random, 1+i%2)
		if len(w.Streams) > 1 {
			// Two groups must not compete for the page cache: the busier one keeps more of it, which can lower the misses.
			w.Streams[1].Config.MaxMsgsPerSubject = 0
		}
		switch config := &w.Streams[0].Config; random.IntN(3) {
		case 0:
			config.MaxAge = units.Duration(time.Second << random.IntN(20))
		case 1:
			config.MaxBytes = 1 << (20 + random.IntN(12))
		}
		before := mustRecommend(t, w)
		factor := 1 + 3*random.Float64()
		for name, increase := range increases {
			more := w.Clone()
			increase(&more.Streams[0], factor)
			if less := findDecrease(before, mustRecommend(t, more)); less != "" {
				t.Fatalf("%s: %s decreases from\n%+v to\n%+v", name, less, w, more)
			}
		}
	}
}

// findDecrease returns the name of something that after requires less of than before, or "".
func findDecrease(before, after capacity.Recommendation) string {
	switch {
	case after.IOPS.Required < before.IOPS.Required:
		return "IOPS"
	case after.Throughput.Required < before.Throughput.Required:
		return "throughput"
	case after.Size.Required < before.Size.Required:
		return "size"
	}
	for _, old := range before.Volumes {
		for _, v := range after.Volumes {
			if v.Name != old.Name || v.Fit == capacity.Insufficient {
				continue
			}
			if old.Fit == capacity.Insufficient || v.MinSize < old.MinSize || v.IOPS < old.IOPS || v.Throughput < old.Throughput {
				return v.Name
			}
		}
	}
	return ""
}
