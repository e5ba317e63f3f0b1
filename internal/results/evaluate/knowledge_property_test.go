package evaluate

// These tests generate checks in which many features meet, and test that no bad news and no missing fact improves a verdict.

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// fastOperations has enough samples for every percentile with a threshold.
var fastOperations = sync.OnceValue(func() *measure.Distribution { return runtest.Distribution(ops(1000, ms)) })

// setup is a workload on some volumes, with what a check gets to see of them.
type setup struct {
	SyncAlways bool
	Rate       float64
	Size       units.Size
	HasLayout  bool
	Fraction   float64    // of the workload that ran
	Stored     units.Size // or 0 if that is unknown
	Memory     units.Size
	GoMemLimit units.Size

	Volumes       int
	OneFileSystem bool
	Kind, Model   string
	GiB           int64
	Type          string // as the user names it
	Instance      string
	Queue         string // "short", "long", or "" if it is not visible
	Uncounted     bool   // the device does not show its requests

	// The windows of the saturations. Only the last volume has these, and the others have the first window all the time.
	IOPS, Throughput []float64
	// LateIOPS are those of a short round at the end, or 0.
	LateIOPS float64
	// Refilled adds a later saturation, which has the first window of IOPS all the time.
	Refilled bool
	// LowerBound reports that the test machine limited the saturations of the throughput.
	LowerBound bool
	Stall      time.Duration
	StallAt    metrics.Metric // in the last round of this metric
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func logUniform(random *rand.Rand, low, high float64) float64 {
	return low * math.Pow(high/low, random.Float64())
}

func generateSetup(random *rand.Rand) setup {
	s := setup{
		SyncAlways: random.IntN(3) == 0, Rate: math.Round(logUniform(random, 20, 2000)), Size: pick[units.Size](random, 1<<10, 16<<10),
		HasLayout: random.IntN(4) == 0, Fraction: pick(random, 1, 1, 0.5),
		Volumes: pick(random, 1, 1, 3), OneFileSystem: random.IntN(2) == 0,
		Kind: pick(random, "NVMe", "virtio disk", "Ceph RBD"), GiB: pick[int64](random, 30, 130, 500), Queue: pick(random, "short", "long"),
	}
	iops := logUniform(random, 300, 10_000)
	throughput := logUniform(random, 20e6, 500e6)
	if random.IntN(2) == 0 { // a cloud volume runs on its credits
		s.Type = pick(random, "gp2", "gp2", "gp3", "premium-ssd")
		s.Kind = "NVMe"
		s.Model = azureModel
		if s.Type != "premium-ssd" {
			s.Model = ebsModel
			s.Instance = pick(random, "t3.small", "m5.large", "m5.8xlarge")
		}
		limits := s.limits()
		iops = max(limits.Writes.Sustained, limits.Writes.Burst)
		throughput = max(limits.Throughput.Sustained, limits.Throughput.Burst)
	}
	windows := pick(random, 3, 12)
	s.IOPS = slices.Repeat([]float64{iops}, windows)
	s.Throughput = slices.Repeat([]float64{throughput}, windows)
	s.LateIOPS = pick(random, 0, 0, iops, iops/30)
	s.LowerBound = random.IntN(5) == 0
	s.Stored = pick[units.Size](random, 0, 100<<20, 2*gib, 10*gib)
	s.Memory = pick[units.Size](random, gib, 2*gib, 4*gib, 16*gib, 64*gib, 64*gib)
	s.GoMemLimit = pick(random, 0, s.Memory*3/4, s.Memory*3/4)
	return s
}

func (s setup) limits() volumetype.Limits {
	t, _ := volumetype.Find(s.Type)
	limits, _ := t.Nearest(s.GiB * gib)
	return limits
}

func (s setup) workload() workload.Workload {
	w := runtest.Workload()
	w.Server.Memory = s.Memory
	w.Server.GoMemLimit = s.GoMemLimit
	if s.SyncAlways {
		w.Server.SyncInterval = workload.SyncAlways
	}
	w.Streams[0].Rate = s.Rate
	w.Streams[0].Size = s.Size
	w.Streams[0].Stored = s.Stored
	if s.HasLayout {
		w.Streams[0].Layout = map[string]int{"a": 4, "b": 3, "c": 3, "d": 2}
		w.Servers = 4
		return w.At(workload.Scenario{})
	}
	return w
}

// healthyRounds returns a round of each step without a saturation, for a volume whose latencies are all low.
func healthyRounds(w workload.Workload, thresholds []profiles.Threshold) (load, others measure.Round) {
	demand := w.Demand()
	load = runtest.Round(
		measure.Value(metrics.Backlog, 0),
		measure.Value(metrics.DemandDeviceIOPS, demand.WriteIOPS),
		measure.Value(metrics.DemandProcessIOPS, 1.2*demand.WriteIOPS),
		measure.Value(metrics.DemandWriteThroughput, demand.WriteThroughput),
		measure.Value(metrics.DemandReadThroughput, demand.ReadThroughput))
	load.Elapsed = MinLoad.Seconds()
	others = runtest.Round()
	for _, t := range thresholds {
		isMeasured := slices.Contains(measure.Rounds{load, others}.Metrics(), t.Metric)
		switch {
		case isMeasured, t.Metric.Is(metrics.Derived), t.Metric == metrics.IOStall:
		case t.Metric.Is(metrics.Histogram):
			others.Add(measure.Latency(t.Metric, fastOperations()))
		case t.Op.HigherIsBetter():
			others.Add(measure.Value(t.Metric, 10*w.Rate()))
		default:
			others.Add(measure.Value(t.Metric, 0))
		}
	}
	return load, others
}

// volume returns the check of the last volume if isLast is set, and otherwise that of another one.
func (s setup) volume(t *testing.T, isLast bool) *results.Run {
	t.Helper()
	run := runtest.Empty(t)
	run.Workload = s.workload()
	run.Thresholds = slices.DeleteFunc(profiles.ForVolume(run.Workload), func(t profiles.Threshold) bool {
		return t.Metric == metrics.FsyncSlowdown // it needs the latencies over time
	})
	run.Host = system.Host{InstanceType: s.Instance, CPUs: 2}
	run.Volume.SizeBytes = s.GiB * gib
	run.Volume.AvailableBytes = s.GiB * gib
	run.Volume.Device = system.Device{Name: "disk", Disk: "disk", Kind: s.Kind, Model: s.Model, DiskSize: s.GiB * gib}
	if s.Queue != "" {
		run.Volume.Device.QueueDepth = 128
		run.Volume.Device.MaxRequest = 1280 << 10
		run.Volume.Device.ThrottlesWriteback = s.Queue == "short"
	}

	saturated := func(metric metrics.Metric, windows []float64) measure.Round {
		if !isLast {
			windows = slices.Repeat(windows[:1], len(windows))
		}
		round := runtest.Saturated(metric, windows...)
		round.Measurements[0].AtLeast = s.LowerBound && metric != metrics.WriteIOPS
		return round
	}
	load, others := healthyRounds(run.Workload, run.Thresholds)
	if s.Uncounted {
		load.Measurements = slices.DeleteFunc(load.Measurements, func(m measure.Measurement) bool { return m.Metric == metrics.DemandDeviceIOPS })
	}
	runtest.AddStep(run, "others", others)
	step := runtest.AddStep(run, "workload", load)
	step.Seconds = load.Elapsed
	if s.Fraction < 1 {
		step.Fraction = s.Fraction
		step.LimitedBy = measure.ResourceCPUs
	}
	iops := []measure.Round{saturated(metrics.WriteIOPS, s.IOPS)}
	if s.Refilled {
		iops = append(iops, saturated(metrics.WriteIOPS, slices.Repeat(s.IOPS[:1], len(s.IOPS))))
	}
	if s.LateIOPS > 0 && isLast {
		iops = append(iops, runtest.Round(measure.Value(metrics.WriteIOPS, s.LateIOPS)))
	}
	runtest.AddStep(run, "write-iops", iops...).Rounds = 1
	step = runtest.AddStep(run, "throughput", saturated(metrics.WriteThroughput, s.Throughput), saturated(metrics.ReadThroughput, s.Throughput))
	step.Rounds = 1
	step.Metrics = append(step.Metrics, metrics.BackendUtilization)
	for i := range run.Rounds {
		run.Rounds[i].Start = started.Add(time.Duration(i) * 20 * time.Second)
	}

	canary := []measure.Round{runtest.Round(measure.Latency(metrics.IOStall, fastOperations()))}
	if readings := run.Rounds.Readings(s.StallAt); s.Stall > 0 {
		canary = append(canary, stallAt(readings[len(readings)-1].Start, s.Stall))
	}
	runtest.AddStep(run, "canary", canary...).Rounds = 0
	return run
}

// verdict returns that of the check of all volumes.
func (s setup) verdict(t *testing.T) Verdict {
	t.Helper()
	var volumes []*results.Run
	for i := range s.Volumes {
		run := s.volume(t, i == s.Volumes-1)
		if s.OneFileSystem {
			run.Colocation = results.Colocation{SameMachine: s.Volumes - 1, Queue: 1}
		}
		run.SetVolumeType(s.Type, 0)
		volumes = append(volumes, run)
	}
	return OfCheck(runtest.Join(volumes...)).Verdict
}

// lowered returns rates with those from a random window on divided by a random factor.
func lowered(rates []float64, random *rand.Rand) []float64 {
	rates = slices.Clone(rates)
	factor := logUniform(random, 1, 30)
	for i := 1 + random.IntN(len(rates)-1); i < len(rates); i++ {
		rates[i] /= factor
	}
	return rates
}

const lessThroughput = "less throughput"

// badNews are the changes that must not improve a verdict.
var badNews = []struct {
	name  string
	apply func(*setup, *rand.Rand)
}{
	{"a stall", func(s *setup, random *rand.Rand) {
		s.Stall = pick(random, 600*ms, 3*time.Second)
		s.StallAt = pick(random, metrics.Backlog, metrics.WriteIOPS, metrics.WriteThroughput)
	}},
	{"fewer IOPS", func(s *setup, random *rand.Rand) { s.IOPS = lowered(s.IOPS, random) }},
	{lessThroughput, func(s *setup, random *rand.Rand) { s.Throughput = lowered(s.Throughput, random) }},
	{"more load", func(s *setup, random *rand.Rand) { s.Rate = math.Ceil(s.Rate * logUniform(random, 1, 5)) }},
	{"a reduced load", func(s *setup, _ *rand.Rand) { s.Fraction /= 2 }},
	{"less memory", func(s *setup, _ *rand.Rand) {
		s.Memory /= 2
		s.GoMemLimit /= 2
	}},
	{"no GOMEMLIMIT", func(s *setup, _ *rand.Rand) { s.GoMemLimit = 0 }},
	{"a larger store", func(s *setup, _ *rand.Rand) { s.Stored *= 4 }},
	{"an unknown size", func(s *setup, _ *rand.Rand) { s.Stored = 0 }},
	{"a weaker test machine", func(s *setup, random *rand.Rand) {
		s.LowerBound = true
		s.Throughput = slices.Repeat([]float64{s.Throughput[0] / logUniform(random, 1, 5)}, len(s.Throughput))
	}},
	{"an unknown type", func(s *setup, _ *rand.Rand) { s.Type = "" }},
	{"an unlisted instance", func(s *setup, _ *rand.Rand) {
		if s.Instance != "" {
			s.Instance = s.Instance[:1] + "99" + s.Instance[2:]
		}
	}},
	{"a machine that hides its type", func(s *setup, _ *rand.Rand) { s.Instance = "" }},
	{"an invisible queue", func(s *setup, _ *rand.Rand) { s.Queue = "" }},
	{"a device without counters", func(s *setup, _ *rand.Rand) { s.Uncounted = true }},
	{"a type's name on a pool", func(s *setup, _ *rand.Rand) {
		if s.Kind == "Ceph RBD" {
			s.Type = "gp3"
		}
	}},
}

var generatedSetups = cases.Count(50, 250)

// need returns the IOPS and the throughput that the workload needs on the worst volume.
func (s setup) need(t *testing.T) runtest.Rates {
	t.Helper()
	d := s.verdict(t).Demand
	return runtest.Rates{IOPS: d.WriteIOPS + d.ReadIOPS, Throughput: d.WriteThroughput + d.ReadThroughput}
}

func TestBadNewsNeverImprovesVerdict(t *testing.T) {
	t.Parallel()
	for _, change := range badNews {
		t.Run(change.name, func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(1, 0))
			verdicts := map[results.Status]int{}
			for range generatedSetups {
				s := generateSetup(random)
				if change.name == lessThroughput { // a slower volume needs less memory, so that must not decide
					s.Memory = 64 * gib
					s.GoMemLimit = 48 * gib
				}
				worse := s
				change.apply(&worse, random)
				before := s.verdict(t).Status
				verdicts[before]++
				if before == results.Pass { // nothing can improve it
					continue
				}
				if after := worse.verdict(t).Status; exitRank(after) < exitRank(before) {
					t.Errorf("%v turns into %v:\n%+v\n%+v", before, after, s, worse)
				}
			}
			for _, status := range []results.Status{pass, warn, inconclusive, fail} {
				if verdicts[status] < generatedSetups/25 {
					t.Errorf("the setups have too few verdicts of %v: %v", status, verdicts)
				}
			}
		})
	}
}

// With sync always, a reduced load is left out: it never exits 0, and its need is not scaled beyond the volume's capacity.
func TestBadNewsNeverLowersNeed(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(2, 0))
	for range generatedSetups {
		s := generateSetup(random)
		s.Volumes = 1
		s.Fraction = 1
		worse := s
		change := pick(random, badNews...)
		change.apply(&worse, random)
		if worse.SyncAlways && worse.Fraction < 1 {
			continue
		}
		if before, after := s.need(t), worse.need(t); after.IOPS < before.IOPS || after.Throughput < before.Throughput {
			t.Errorf("%s lowers the need from %v to %v:\n%+v", change.name, before, after, s)
		}
	}
}

// Credit refills between two saturations, so the second one cannot take back how far the first one fell.
func TestRefilledCreditNeverHidesFall(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(5, 0))
	for range generatedSetups {
		s := generateSetup(random)
		s.LateIOPS = 0
		s.Refilled = true
		s.IOPS[len(s.IOPS)-1] /= logUniform(random, 1, 30)
		low := CapacityOf(&s.volume(t, true).Recording, metrics.WriteIOPS).Low
		if slowest := slices.Min(s.IOPS); low > slowest {
			t.Errorf("the low end is %.0f IOPS after a window of %.0f:\n%+v", low, slowest, s)
		}
	}
}

// Each volume is judged as it would be alone, however fast the others are.
func TestOtherVolumesNeverHideSlowOne(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 0))
	for range generatedSetups {
		s := generateSetup(random)
		s.Kind = "NVMe"
		s.IOPS = lowered(s.IOPS, random)
		s.Volumes = 1
		alone := s.verdict(t).Status
		s.Volumes = 3
		if together := s.verdict(t).Status; alone > results.Warn && together <= results.Warn && !s.sharesBurst() {
			t.Errorf("%v alone, but %v beside two others:\n%+v", alone, together, s)
		}
	}
}

// sharesBurst reports whether the volumes have a smaller burst of writeback each than one of them alone.
func (s setup) sharesBurst() bool {
	burst := s.workload().WritebackBurst()
	return s.OneFileSystem && s.Queue == "short" && burst.PartOfEach(s.Volumes) != burst
}

func TestNoPassFarAboveTheLimits(t *testing.T) {
	t.Parallel()
	const far = 1.5 // the highest failure threshold on a utilization
	random := rand.New(rand.NewPCG(4, 0))
	for range 2 * generatedSetups {
		s := generateSetup(random)
		limits := runtest.Rates{IOPS: s.IOPS[0], Throughput: s.Throughput[0]}
		servers := 1.0
		switch {
		case s.Type != "":
			limits = runtest.Rates{IOPS: s.limits().Writes.Sustained, Throughput: s.limits().Throughput.Sustained}
			s.Type = pick(random, s.Type, "")
		case s.Kind == "Ceph RBD" && s.Volumes == 1:
			servers = 3
		}
		need := s.workload().Demand()
		isFarAbove := servers*need.WriteIOPS > far*limits.IOPS || servers*need.WriteThroughput > far*limits.Throughput
		if !isFarAbove {
			continue
		}
		if got := s.verdict(t).Status; got <= results.Warn {
			t.Errorf("%v for %.0f IOPS and %.0f B/s on %+v:\n%+v", got, need.WriteIOPS, need.WriteThroughput, limits, s)
		}
	}
}
