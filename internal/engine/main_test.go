package engine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/probes"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantUsageError(t *testing.T, err error, want string) {
	t.Helper()
	if !cmderr.IsUsage(err) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a usage error with %q", err, want)
	}
}

// parsedProfiles has the results of loadProfile, by its arguments.
var parsedProfiles sync.Map

// loadProfile returns a copy of a built-in profile, extended by the given text. It parses each profile only
// once.
func loadProfile(t *testing.T, name, extension string) *profiles.Profile {
	t.Helper()
	key := [2]string{name, extension}
	parsed, found := parsedProfiles.Load(key)
	if !found {
		var err error
		if extension == "" {
			parsed, err = profiles.Load(name)
		} else {
			parsed, err = profiles.Parse("mine.yaml", []byte("name: mine\nextends: "+name+"\n"+extension))
		}
		must(t, err)
		parsedProfiles.Store(key, parsed)
	}
	p := *parsed.(*profiles.Profile)
	p.Workload = p.Workload.Clone()
	p.Steps = slices.Clone(p.Steps)
	p.Thresholds = slices.Clone(p.Thresholds)
	return &p
}

// newRequest returns a request for a built-in profile, with the further lines of a file that extends it.
func newRequest(t *testing.T, name string, lines ...string) Request {
	t.Helper()
	p := loadProfile(t, name, strings.Join(lines, "\n"))
	_, err := ResolveServer(&p.Workload.Server)
	must(t, err)
	return Request{Profile: p, Runner: runner.Runner{Host: system.Host{CPUs: 6}}}
}

// Lines for newRequest.
const (
	syncAlways    = "workload: {server: {sync_interval: always}}"
	severalGroups = `workload:
  streams:
    - {name: events, count: 2, rate: 600, size: 1KiB, replicas: 1, consumers: [{count: 20}]}
    - {name: jobs, count: 4, rate: 200, size: 4KiB, config: {retention: workqueue}, consumers: [{count: 8}]}
    - {name: kv, count: 2, rate: 50, size: 100B, keys: 1000, config: {max_msgs_per_subject: 1}}
    - {name: idle, count: 10, rate: 0, size: 1KiB, consumers: [{count: 10}]}`
)

func mustPrepare(t *testing.T, req Request) *Prepared {
	t.Helper()
	c, err := Prepare(req)
	must(t, err)
	return c
}

func namesOf(steps []runner.ProbeStep) (names []string) {
	for _, s := range steps {
		names = append(names, s.Name)
	}
	return names
}

func stepNamed(t *testing.T, steps []runner.ProbeStep, name string) runner.ProbeStep {
	t.Helper()
	i := slices.Index(namesOf(steps), name)
	if i < 0 {
		t.Fatalf("no step %q in %q", name, namesOf(steps))
	}
	return steps[i]
}

// workloadOf returns the workload of a step that runs one.
func workloadOf(s runner.ProbeStep) workload.Workload {
	switch p := s.Probe.(type) {
	case *probes.Workload:
		return p.Workload
	case *probes.Failover:
		return p.Workload
	case *probes.Startup:
		return p.Workload
	case *probes.RealCluster:
		return p.Workload
	case *probes.Catchup:
		return p.Workload
	}
	return workload.Workload{}
}

// fakeVolume stands in for the runner, with measurements that follow from its limits.
type fakeVolume struct {
	iops, throughput float64
	electionPerAsset float64 // seconds
	fsync            float64 // seconds
	cpus             int
	system           measure.SystemStats // of every round
	// change, if set, may alter the values of a round.
	change func(s runner.ProbeStep, values map[metrics.Metric]float64)
	// looksSuspect ends the workload after 8 s, if that is allowed.
	looksSuspect bool
	// trialIncident, if set, ends each step of a plan's trials. trialError prevents them.
	trialIncident results.IncidentKind
	trialError    error
}

// largeVolume returns a volume and a machine that limit none of the tests' workloads.
func largeVolume() fakeVolume { return fakeVolume{iops: 1e6, throughput: 1e11, fsync: 1e-3, cpus: 256} }

// simulate calls f in virtual time, with v in place of the runner.
func (v fakeVolume) simulate(t *testing.T, f func(*testing.T)) {
	t.Helper()
	runSteps = v.run
	defer func() { runSteps = runner.Runner.Run }()
	synctest.Test(t, f)
}

func (v fakeVolume) run(r runner.Runner, ctx context.Context, steps []runner.ProbeStep) (*runner.Result, error) {
	if err := errors.Join(ctx.Err(), v.trialError); err != nil && r.SkipLiveSearch {
		return nil, err
	}
	rec := &runner.Result{}
	rec.Recording = results.Recording{Started: time.Now(), Host: r.Host, Notes: r.Notes, Volume: system.Volume{
		Device:    system.Device{Name: "vda", Kind: "virtio disk", ThrottlesWriteback: true},
		SizeBytes: 100 << 30, AvailableBytes: 100 << 30, Durability: system.Durability{State: system.DurabilityAssumed},
	}}
	steps = slices.Clone(steps)
	for i, s := range steps {
		s, _ = s.Fit(probes.Limits{Volume: rec.Volume.AvailableBytes, CPUs: float64(v.cpus)})
		steps[i] = s
		rec.Steps = append(rec.Steps, s.Describe())
	}
	for _, s := range steps {
		if r.Failed != nil {
			if certain, _ := r.Failed(rec); certain {
				break
			}
		}
		if r.SkipLiveSearch && v.trialIncident != "" {
			rec.Incidents = append(rec.Incidents, results.Incident{Kind: v.trialIncident, Step: s.Name, Detail: "E1"})
			continue
		}
		rec.Rounds = append(rec.Rounds, runtest.Repeat(max(1, s.Rounds), v.round(s))...)
		time.Sleep(time.Duration(s.Rounds) * (s.Setup + s.Warmup + s.Duration))
	}
	rec.Ended = time.Now()
	return rec, nil
}

// round returns one round of s.
func (v fakeVolume) round(s runner.ProbeStep) measure.Round {
	w := workloadOf(s)
	demand := w.DemandOn(v.fsync)
	wait := w.Rate() * 1e-9 // seconds
	values := map[metrics.Metric]float64{
		metrics.WriteIOPS: v.iops, metrics.WriteThroughput: v.throughput, metrics.ReadThroughput: v.throughput,
		metrics.Fsync: v.fsync, metrics.DirSync: v.fsync, metrics.Backlog: 0, metrics.LeadersLost: 0,
		metrics.PublishRate: 1e6, metrics.BlockLoad: v.throughput, metrics.BlockLoadCached: 1e12,
		metrics.BlockWrite: wait, metrics.Get: wait, metrics.WriteFullStateSync: wait,

		metrics.Election:              max(1e-3, float64(w.StreamCount()+w.ConsumerCount())*v.electionPerAsset),
		metrics.StreamUtilization:     w.SerialFsyncs() * v.fsync,
		metrics.DemandDeviceIOPS:      demand.WriteIOPS,
		metrics.DemandWriteThroughput: demand.WriteThroughput,
		metrics.DemandReadThroughput:  demand.ReadThroughput,
		metrics.DemandRandomReads:     demand.RandomReads,
		metrics.CrashRecovery:         float64(w.Stored()) / 1e9,
	}
	if v.change != nil {
		v.change(s, values)
	}
	round := measure.NewRound(time.Now(), max(time.Second, s.Duration), v.system)
	round.Step = s.Name
	measured := s.Probe.Info().Metrics
	if p, isWorkload := s.Probe.(*probes.Workload); isWorkload && p.EndsOnSuspicion && v.looksSuspect {
		round.Elapsed = 8
		measured = (&probes.Workload{Emulation: p.Emulation}).Info().Metrics // without the failover
	}
	for _, m := range measured {
		x, known := values[m]
		if m.Is(metrics.Derived) {
			continue
		}
		if !known {
			x = 1e-3
		}
		switch {
		case m.Is(metrics.Histogram):
			round.Add(measure.Latency(m, runtest.Distribution(runtest.Ops(200, units.FromSeconds(x)))))
		case m == metrics.BlockLoad:
			for i := range w.Streams {
				round.Add(measure.Value(m, x).Of(w.Scope(i)))
			}
		default:
			round.Add(measure.Value(m, x))
		}
	}
	return round
}

// check returns the result of a check on v.
func (v fakeVolume) check(t *testing.T, req Request) (run *results.Run) {
	t.Helper()
	req.Host.CPUs = v.cpus
	v.simulate(t, func(t *testing.T) {
		check, err := Check(t.Context(), req)
		must(t, err)
		run = check.Volumes[0]
	})
	return run
}

// plan returns the result of a plan on v.
func (v fakeVolume) plan(t *testing.T, req Request, compareSync bool) (plan *results.Plan) {
	t.Helper()
	req.Host.CPUs = v.cpus
	v.simulate(t, func(t *testing.T) {
		var err error
		plan, err = Plan(t.Context(), req, compareSync)
		must(t, err)
	})
	return plan
}
