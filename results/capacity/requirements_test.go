package capacity_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"storebench/internal/engine"
	"storebench/internal/k8s"
	"storebench/internal/k8s/manifest"
	"storebench/internal/testutil/runtest"
	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// defaultProfile returns the default profile after a change to its workload.
func defaultProfile(t *testing.T, change func(*profiles.Workload)) *profiles.Profile {
	t.Helper()
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	change(&p.Workload)
	return p
}

// drawWorkload changes w to a random workload.
func drawWorkload(t *testing.T, r *rand.Rand, w *profiles.Workload) {
	t.Helper()
	between := func(low, high float64) float64 { return math.Round(low * math.Pow(high/low, r.Float64())) }
	kinds := []string{profiles.KindStream, profiles.KindWorkQueue, profiles.KindInterest, profiles.KindKV}
	if err := w.SetKind(kinds[r.IntN(len(kinds))]); err != nil {
		t.Fatal(err)
	}
	w.Rate, w.MessageSize = between(10, 20_000), measure.Size(between(100, 32<<10))
	w.Streams, w.Consumers = int(between(1, 2000)), int(between(1, 2000))
	w.Replicas, w.Sync = []int{1, 3, 5}[r.IntN(3)], []string{"default", "always"}[r.IntN(2)]
	if r.IntN(2) == 0 {
		w.Stored = measure.Size(between(1e8, 1e12))
	}
}

// idealVolume is a volume that delivers exactly its limits.
type idealVolume struct{ iops, throughput, sustainedThroughput, size, fsyncLatency float64 }

// run returns what check measures on v if the real demand is excess times that of the formula.
func (v idealVolume) run(t *testing.T, profile *profiles.Profile, excess float64) *results.Run {
	t.Helper()
	w, d := profile.Workload, profile.Workload.Demand()
	run := runtest.New(t, nil)
	run.Steps, run.Profile = nil, *profile
	run.Profile.Resolve()
	run.Volume.SizeBytes = int64(v.size)
	run.Volume.AvailableBytes = int64(v.size*(1-capacity.FileSystemShare)) - capacity.JournalSize
	iops, written := excess*d.WriteIOPS, excess*d.MeanThroughput
	runtest.AddDemand(run, runtest.Demand{IOPS: iops, Written: written, Buffered: excess * d.Throughput / w.WritebackFactor()})

	measured := []string{measure.WriteIOPS, measure.WriteThroughput}
	runtest.AddScalar(run, measure.WriteIOPS, measure.PerSecond, v.iops)
	runtest.AddScalar(run, measure.WriteThroughput, measure.BytesPerSecond, v.throughput)
	addLatency := func(id string, seconds float64) {
		round := runtest.Latencies(runtest.Ops(1000, time.Duration(min(seconds, 600)*float64(time.Second))))
		measured = append(measured, id)
		run.Steps = append(run.Steps, results.Step{Name: id, Probe: id, Rounds: 1, Measurements: []measure.Measurement{
			{Metric: id, ID: id, Unit: measure.Seconds, Rounds: []measure.Round{round}},
		}})
	}
	spareIOPS, spareThroughput := max(1e-9, v.iops-iops), max(1e-9, v.throughput-written)
	addLatency(measure.Election, excess*d.ElectionWrites/spareIOPS)
	addLatency(measure.Restart, excess*max((d.RestartReads+d.RestartWrites)/spareIOPS, d.RestartBytes/spareThroughput))
	addLatency(measure.LastChecksum, (2<<20)/v.throughput)
	addLatency(measure.Fsync, max(v.fsyncLatency, 3/v.iops))
	if w.Stored > 0 {
		measured = append(measured, measure.CrashRecovery)
		runtest.AddScalar(run, measure.CrashRecovery, measure.Seconds, excess*d.RecoveryReads/v.sustainedThroughput)
	}
	if serial := w.SerialFsyncs(); serial > 0 {
		measured = append(measured, measure.PublishRate)
		runtest.AddScalar(run, measure.PublishRate, measure.PerSecond, w.Rate/(excess*serial*v.fsyncLatency))
	}
	run.Profile.Thresholds = slices.DeleteFunc(run.Profile.Thresholds, func(th profiles.Threshold) bool { return !slices.Contains(measured, th.Metric) })
	return run
}

// A volume with exactly the published requirements passes check and the size check of k8s.
func TestRequirementsPass(t *testing.T) {
	random := rand.New(rand.NewPCG(66, 5))
	for i := range 60 {
		profile := defaultProfile(t, func(w *profiles.Workload) { drawWorkload(t, random, w) })
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Logf("%+v", profile.Workload)
			request := func() engine.Request {
				return engine.Request{Options: engine.Options{Profile: new(*profile), CPUs: 2}}
			}
			needs, err := engine.MinimumNeeds(request())
			if err != nil {
				t.Fatal(err)
			}
			scratch, err := capacity.ScratchSize(needs.Volume.Bytes, needs.Volume.Files, 0, 0)
			if err != nil {
				t.Fatal(err)
			}
			r := capacity.Require(profile, scratch)
			headline := idealVolume{r.IOPS.Required, r.Throughput.Required, r.Throughput.Required, r.Size.Required, r.FsyncLatency.Required}
			volumes := map[string]idealVolume{"headline": headline}
			for _, v := range r.VolumeTypes {
				if v.Rejected == nil {
					volumes[v.Name] = idealVolume{max(v.IOPS, v.BurstIOPS), max(v.Throughput, v.BurstThroughput), v.Throughput, float64(v.Size), headline.fsyncLatency}
				}
			}
			for name, v := range volumes {
				for _, excess := range []float64{1, 1.2} {
					if verdict := evaluate.Run(v.run(t, profile, excess)); verdict.Status != results.Pass {
						t.Errorf("%s %+v at %v times the formula's demand: %v, %+v", name, v, excess, verdict.Status, slices.MinFunc(verdict.Findings, results.BySeverity))
					}
				}
				if v.size < headline.size {
					t.Errorf("%s has %v bytes, want at least %v", name, v.size, headline.size)
				}
			}

			fits := func(size float64) error { return k8s.CheckFit(manifest.Job{ClaimBytes: int64(size)}, request()) }
			if err := fits(headline.size); err != nil {
				t.Error(err)
			}
			if fits(headline.size-1<<30) == nil {
				t.Errorf("k8s accepts 1 GiB less than the required %v bytes", headline.size)
			}
			half := idealVolume{headline.iops / 2, headline.throughput / 2, headline.throughput / 2, headline.size, headline.fsyncLatency}
			if evaluate.Run(half.run(t, profile, 1)).Status == results.Pass {
				t.Errorf("%+v passes with half of the required rates", half)
			}
		})
	}
}

func TestRequirementsNameWhatDecides(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*profiles.Workload)
		of     func(capacity.Requirements) capacity.Requirement
		want   capacity.Purpose
	}{
		{"idle", func(w *profiles.Workload) { w.Rate = 1 }, iopsOf, capacity.ForFsync},
		{"many idle streams", func(w *profiles.Workload) { w.Rate, w.Streams = 1, 10_000 }, iopsOf, capacity.ForRestart},
		{"large messages", func(w *profiles.Workload) { w.MessageSize = 64 << 10 }, throughputOf, capacity.ForWriteback},
		{"large store", func(w *profiles.Workload) { w.Stored = 100e9 }, throughputOf, capacity.ForCrashRecovery},
	} {
		if got := tt.of(capacity.Require(defaultProfile(t, tt.change), 0)); got.DecidedBy != tt.want {
			t.Errorf("%s: got %+v, want it decided by %s", tt.name, got, tt.want)
		}
	}
}

func iopsOf(r capacity.Requirements) capacity.Requirement       { return r.IOPS }
func throughputOf(r capacity.Requirements) capacity.Requirement { return r.Throughput }

// One R1 stream syncs its messages one at a time, which no hard disk does at this rate.
func TestRequiredFsyncLatency(t *testing.T) {
	p := defaultProfile(t, func(w *profiles.Workload) {
		w.Sync, w.Replicas, w.Streams, w.Consumers, w.Rate = "always", 1, 1, 0, 2500
	})
	r := capacity.Require(p, 0)
	if latency := r.FsyncLatency.Required; latency <= 0 || latency >= 1/p.Workload.Rate {
		t.Errorf("the required fsync latency is %v s, want less than one message's share of a second", latency)
	}
	for _, v := range r.VolumeTypes {
		typ, err := volumetype.Find(v.Name)
		if err != nil {
			t.Fatal(err)
		}
		if tooSlow := v.Rejected != nil && v.Rejected.Quantity == string(volumetype.FsyncLatency); tooSlow != typ.HardDisk {
			t.Errorf("%s: rejected for %+v", v.Name, v.Rejected)
		}
	}
	if p.Resolve(); capacity.Require(p, 0).FsyncLatency.Required != r.FsyncLatency.Required {
		t.Error("the resolved profile has another requirement")
	}
}
