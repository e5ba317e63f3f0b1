package capacity_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/volumetype"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

var defaultProfile = sync.OnceValues(func() (*profiles.Profile, error) { return profiles.Load(profiles.Default) })

// thresholdsFor returns the thresholds of the default profile that apply to w.
func thresholdsFor(t testing.TB, w workload.Workload) []profiles.Threshold {
	t.Helper()
	p, err := defaultProfile()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(slices.Clone(p.Thresholds), func(th profiles.Threshold) bool { return !th.When.Holds(w) })
}

// generateWorkload returns a random workload with the given number of stream groups.
func generateWorkload(r *rand.Rand, groups int) (w workload.Workload) {
	between := func(low, high float64) float64 { return math.Round(low * math.Pow(high/low, r.Float64())) }
	kinds := []string{workload.KindStream, workload.KindWorkQueue, workload.KindInterest, workload.KindKV}
	for i := range groups {
		g := workload.StreamGroup{Name: fmt.Sprint("group-", i)}
		g.SetKind(kinds[r.IntN(len(kinds))])
		g.Rate, g.Size = between(10, 20_000), units.Size(between(100, 32<<10))
		g.Count, g.Consumers[0].Count = int(between(1, 2000)), int(between(1, 2000))
		g.Replicas = []int{1, 3, 5}[r.IntN(3)]
		w.Server.SyncInterval = []workload.SyncInterval{0, workload.SyncAlways}[r.IntN(2)]
		if r.IntN(2) == 0 {
			g.Stored = units.Size(between(1e8, 1e12))
		}
		w.Streams = append(w.Streams, g)
	}
	w.Server.Memory = 8 << 30
	return w
}

// idealVolume is a volume that delivers exactly its limits.
type idealVolume struct{ iops, throughput, size, fsyncLatency float64 }

// run returns what check measures on v if the real demand is excess times that of the formula.
func (v idealVolume) run(t *testing.T, w workload.Workload, excess float64) *results.Run {
	t.Helper()
	run, d := runtest.Empty(t), w.Demand()
	run.Workload, run.Volume.SizeBytes = w, int64(v.size)
	run.Volume.AvailableBytes = int64(v.size*(1-evaluate.FileSystemFraction)) - evaluate.JournalSize
	measured := runtest.WorkloadIO{IOPS: excess * d.WriteIOPS, Written: excess * d.WriteThroughput, Read: excess * d.ReadThroughput}
	runtest.AddDemand(run, measured)
	iops, bytes := measured.IOPS+excess*d.ReadIOPS, measured.Written+measured.Read

	runtest.AddScalar(run, metrics.DemandRandomReads, excess*d.RandomReads)
	reads := runtest.AddScalar(run, metrics.ReadThroughput, v.throughput)
	reads.Metrics = append(reads.Metrics, metrics.WarmupWait)
	runtest.AddScalar(run, metrics.Startup, excess*d.StartupReads/v.throughput)
	runtest.AddScalar(run, metrics.WriteIOPS, v.iops)
	runtest.AddScalar(run, metrics.WriteThroughput, v.throughput)
	addLatency := func(m metrics.Metric, seconds float64) {
		runtest.AddStep(run, string(m), runtest.LatenciesOf(m, runtest.Ops(1000, units.FromSeconds(min(seconds, 600)))))
	}
	spareIOPS, spareThroughput := max(1e-9, v.iops-iops), max(1e-9, v.throughput-bytes)
	addLatency(metrics.Election, excess*d.ElectionWrites/spareIOPS)
	addLatency(metrics.BlockWrite, max(1e-3, excess*d.BlockLoad/spareThroughput))
	addLatency(metrics.WriteFullStateSync, max(1e-3, excess*d.LargestSync/v.throughput))
	addLatency(metrics.Fsync, max(v.fsyncLatency, 3/v.iops))
	if w.StoreSize() > 0 {
		runtest.AddScalar(run, metrics.CrashRecovery, excess*d.RecoveryReads/v.throughput)
	}
	for i, g := range w.Streams {
		blockLoad := measure.Value(metrics.BlockLoad, 0.8*v.throughput).Of(w.Scope(i))
		runtest.AddStep(run, "blocks of "+g.Name, runtest.Round(blockLoad))
		if serial := w.Only(g.Name).SerialFsyncs(); serial > 0 {
			rate := measure.Value(metrics.PublishRate, g.Rate/(excess*serial*v.fsyncLatency))
			busy := measure.Value(metrics.StreamUtilization, excess*serial*v.fsyncLatency)
			runtest.AddStep(run, g.Name, runtest.Round(rate.Of(w.Scope(i)), busy.Of(w.Scope(i))))
		}
	}
	unmeasured := func(th profiles.Threshold) bool { // an idle latency may warn
		rareLoads := th.ID() == "block_write.p99" && d.ReadThroughput == 0
		return run.StepOf(th.Metric).Name == "" || th.ID() == "fsync.p99" || rareLoads
	}
	run.Thresholds = slices.DeleteFunc(thresholdsFor(t, w), unmeasured)
	return run
}

// A volume with exactly the published requirements passes check.
func TestRequirementsPass(t *testing.T) {
	random := rand.New(rand.NewPCG(66, 5))
	for i := range 90 {
		w := generateWorkload(random, 1+2*(i/60))
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Logf("%+v", w)
			r := mustRecommend(t, w)
			throughput, latency := r.Throughput.Required, r.FsyncLatency.Required
			headline := idealVolume{r.IOPS.Required, throughput, r.Size.Required, latency}
			volumes := map[string]idealVolume{"headline": headline}
			for _, v := range r.Volumes {
				if v.Fit != capacity.Insufficient {
					volumes[v.Name] = idealVolume{v.IOPS, v.Throughput, float64(v.MinSize), latency}
				}
			}
			for name, v := range volumes {
				for _, excess := range []float64{1, 1.2} {
					for _, f := range evaluate.Run(v.run(t, w, excess)).Problems() {
						statedSyncWarning := f.Metric() == metrics.WriteFullStateSync && f.Outcome == evaluate.Warned
						if f.AboutColdStart() || statedSyncWarning || f.Rule == evaluate.RuleMemory {
							continue // it is a stated consequence
						}
						t.Errorf("%s %+v at %v times the formula's demand: %s %s", name, v, excess, f.ID(), f.Outcome)
					}
				}
				if v.size < headline.size || v.iops < headline.iops || v.throughput < headline.throughput {
					t.Errorf("%s is %+v, want at least %+v", name, v, headline)
				}
			}
			half := idealVolume{headline.iops / 2, throughput / 2, headline.size, latency}
			// An ideal run shows no idle fsync latency, no backlog, and no cold reads of a lower rate.
			hasSmallStream := slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool {
				return g.StaysInPageCache() && g.DeletesOldest()
			})
			unmeasured := hasSmallStream || r.IOPS.DecidedBy == capacity.ForFsync || r.Throughput.DecidedBy == capacity.ForBacklog
			if !unmeasured && evaluate.Run(half.run(t, w, 1)).Status == results.Pass {
				t.Error("half of the required rates pass too")
			}
		})
	}
}

func TestRequirementsNameWhatDecides(t *testing.T) {
	type group = workload.StreamGroup
	for _, tt := range []struct {
		name   string
		change func(*group)
		of     func(capacity.Requirements) capacity.Requirement
		want   capacity.Purpose
	}{
		{"idle", func(g *group) { g.Rate, g.Consumers = 1, nil }, throughputOf, capacity.ForReplacement},
		{"idle with one replica", func(g *group) { g.Rate, g.Replicas = 1, 1 }, throughputOf, capacity.ForBlockLoad},
		{"many idle streams", func(g *group) { g.Rate, g.Count = 1, 10_000 }, iopsOf, capacity.ForElection},
		{"large messages", func(g *group) { g.Size, g.Count = 128<<10, 16 }, throughputOf, capacity.ForSteadyLoad},
		{"one busy stream", func(g *group) { g.Size, g.Count = 64<<10, 1 }, throughputOf, capacity.ForPeriodicSync},
	} {
		w := runtest.Workload()
		tt.change(&w.Streams[0])
		if got := tt.of(capacity.Require(w, thresholdsFor(t, w))); got.DecidedBy != tt.want {
			t.Errorf("%s: got %+v, want it decided by %s", tt.name, got, tt.want)
		}
	}
}

func iopsOf(r capacity.Requirements) capacity.Requirement       { return r.IOPS }
func throughputOf(r capacity.Requirements) capacity.Requirement { return r.Throughput }

// One R1 stream syncs its messages one at a time, which no hard disk does at this rate.
func TestRequiredFsyncLatency(t *testing.T) {
	w := workload.Workload{
		Server:  workload.Server{SyncInterval: workload.SyncAlways},
		Streams: []workload.StreamGroup{{Count: 1, Rate: 2500, Size: 1 << 10, Replicas: 1}},
	}
	r := mustRecommend(t, w)
	if latency := r.FsyncLatency.Required; latency <= 0 || latency >= 1/w.Rate() {
		t.Errorf("the required fsync latency is %v s, want less than one message's share of a second", latency)
	}
	for _, v := range r.Volumes {
		typ, err := volumetype.Find(v.Name)
		if err != nil {
			t.Fatal(err)
		}
		knownToBeSlow := typ.HardDisk || typ.FsyncLatency > 0
		if knownToBeSlow && v.Fit != capacity.Insufficient {
			t.Errorf("%s is %s", v.Name, v.Fit)
		}
		if v.Fit == capacity.Insufficient {
			continue
		}
		o, err := capacity.NewOutlook(capacity.Request{Workload: w, Thresholds: thresholdsFor(t, w), Volume: givenVolume(t, v.Name, units.Size(v.MinSize))})
		if err != nil {
			t.Fatal(err)
		}
		if o.Status != results.Inconclusive || !slices.Contains(o.Forecast.Unknown, capacity.FsyncLatency) {
			t.Errorf("%s has no published latency, but gets %v, and only %v is unknown", v.Name, o.Status, o.Forecast.Unknown)
		}
	}
}

// A small workload needs little, whatever the steps of check do.
func TestSmallWorkload(t *testing.T) {
	w := workload.Workload{Streams: []workload.StreamGroup{
		{Count: 1, Rate: 10, Size: 200, Replicas: 1, Consumers: []workload.ConsumerGroup{{Count: 1}}},
	}}
	r := mustRecommend(t, w)
	if r.IOPS.Required > 60 || r.Throughput.Required > 12e6 || r.Size.Required != 0 || capacity.RestartOn(w, 3000, 125e6).CrashRecovery != 0 {
		t.Errorf("got %+v, want at most 60 IOPS and 12 MB/s, and an unknown size", r)
	}
}

// On a volume with 126 MB/s and just enough IOPS for that, the stream of this bucket loaded its blocks at 75.3 MB/s.
func TestRequiredThroughputAllowsForSerialLoads(t *testing.T) {
	const reached, warningUtilization = 75.3 / 126, 0.6
	g := workload.StreamGroup{Name: "bucket"}
	g.SetKind(workload.KindKV)
	g.Count, g.Replicas, g.Keys, g.Size, g.Rate = 1, 3, 300_000, 3100, 15
	g.Consumers = nil
	w := workload.Workload{Streams: []workload.StreamGroup{g}}
	w.Server.Memory = 512 << 20

	required := capacity.Require(w, thresholdsFor(t, w)).Throughput
	utilization := w.Demand().RandomReads / (reached * required.Required)
	if required.DecidedBy != capacity.ForRandomReads || utilization >= warningUtilization {
		t.Errorf("the loads take %.0f%% of what one stream gets from %+v", 100*utilization, required)
	}
}

// Of these gets, 15% miss the cache. A burst has 10 misses in the 2.5 s from which a block write fails.
func TestRequiredThroughputCoversCacheMissBurst(t *testing.T) {
	const burstBytes, failSeconds, reached = 10 * (8 << 20), 2.5, 0.6
	g := workload.StreamGroup{Count: 1, Replicas: 1, Rate: 1, GetRate: 10, Size: 8 << 10}
	g.Config.MaxBytes = 660 << 20
	w := workload.Workload{Streams: []workload.StreamGroup{g}}
	w.Server.Memory = 1 << 30

	required := capacity.Require(w, thresholdsFor(t, w)).Throughput
	pause := burstBytes / (reached * required.Required)
	decidedByWarning := pause < 1
	if required.DecidedBy != capacity.ForCacheMissBurst || pause >= failSeconds || decidedByWarning {
		t.Errorf("a pause of %.2f s with %+v", pause, required)
	}
}
