package probes

import (
	"path/filepath"
	"testing"
	"time"

	"storebench/results/measure"
)

// drainTimeout only guards against a hang.
const drainTimeout = 2 * time.Minute

// replayMessages runs a replay until it has stored at least n messages and drained. The caller must
// close it.
func replayMessages(t *testing.T, p replayParams, n int64) *replay {
	t.Helper()
	env := &Env{Dir: t.TempDir(), Duration: time.Second}
	r, err := p.openReplay(t.Context(), env, env.Dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.close(t.Context()); err != nil {
			t.Error(err)
		}
	})
	r.startLoad(t.Context())
	eventually(t, r, "the messages", func() bool { return r.stored() >= n })
	r.stopLoad()
	r.publishers.Wait()
	return r
}

// eventually waits for a condition, and fails if the replay does.
func eventually(t *testing.T, r *replay, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(drainTimeout); !done(); time.Sleep(5 * time.Millisecond) {
		if r.err() != nil || time.Now().After(deadline) {
			t.Fatalf("waiting for %s: error %v, stream state %+v", what, r.err(), r.streams[0].store.State())
		}
	}
}

// Each kind of workload leaves the messages, Raft groups and state files that a server would.
func TestReplayKinds(t *testing.T) {
	const all = -1
	for name, tt := range map[string]struct {
		change              func(*replayParams)
		kept, groups, files int
		fsyncs              bool
	}{
		"stream":             {func(*replayParams) {}, all, 3, 2, false},
		"R1":                 {func(p *replayParams) { p.Replicas = 1 }, all, 0, 2, false},
		"R1 consumers":       {func(p *replayParams) { p.ConsumerReplicas = 1 }, all, 1, 2, false},
		"encrypted and s2":   {func(p *replayParams) { p.Cipher, p.Compression = "aes", "s2" }, all, 3, 2, false},
		"max_msgs":           {func(p *replayParams) { p.MaxMsgs = 7 }, 7, 3, 2, false},
		"work queue":         {func(p *replayParams) { p.Retention = "workqueue" }, 0, 3, 2, false},
		"interest, fan-out":  {func(p *replayParams) { p.Retention, p.Fanout = "interest", 2 }, 0, 3, 2, false},
		"interest, no acks":  {func(p *replayParams) { p.Retention, p.AckPolicy = "interest", "none" }, 0, 3, 2, false},
		"no interest":        {func(p *replayParams) { p.Retention, p.Consumers = "interest", 0 }, 0, 1, 0, false},
		"KV with watchers":   {func(p *replayParams) { p.Keys, p.PerSubject, p.ConsumerStorage = 5, 2, "memory" }, 10, 1, 0, false},
		"erasing deletes":    {func(p *replayParams) { p.EraseRate, p.Consumers = p.Rate, 0 }, 0, 1, 0, true},
		"atomic batches":     {func(p *replayParams) { p.AtomicBatch = 10 }, all, 3, 2, false},
		"atomic batches, R1": {func(p *replayParams) { p.AtomicBatch, p.Replicas, p.Sync = 10, 1, "always" }, all, 0, 2, true},
		"sync always, R1":    {func(p *replayParams) { p.Sync, p.Replicas = "always", 1 }, all, 0, 2, true},
		"async":              {func(p *replayParams) { p.Sync, p.Replicas, p.PersistMode = "always", 1, "async" }, all, 0, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := defaultReplay()
			p.Rate, p.Streams, p.Consumers = 500, 1, 2
			tt.change(&p)
			r := replayMessages(t, p, 40)
			s := r.streams[0]
			eventually(t, r, "the retained messages", func() bool {
				state := s.store.State()
				return tt.kept == all && state.Msgs == state.LastSeq || tt.kept == int(state.Msgs)
			})
			eventually(t, r, "the state files", func() bool {
				files, _ := filepath.Glob(filepath.Join(s.store.Dir(), "obs", "*", "o.dat"))
				return len(files) == tt.files
			})
			if got := len(r.groups()); got != tt.groups {
				t.Errorf("%d Raft groups, want %d", got, tt.groups)
			}
			if tt.fsyncs {
				eventually(t, r, "an fsync", func() bool { return r.fsyncs.Load() > 0 })
			} else if n := r.fsyncs.Load(); n > 0 {
				t.Errorf("%d fsyncs of the stream, want none", n)
			}
		})
	}
}

// A stream's Raft log is compacted by a snapshot once it has 8 MiB.
func TestReplaySnapshots(t *testing.T) {
	t.Parallel()
	p := defaultReplay()
	p.Rate, p.Streams, p.Consumers, p.MessageSize = 500, 1, 0, 256<<10
	r := replayMessages(t, p, 40)
	group := r.streams[0].log.group
	eventually(t, r, "a snapshot", func() bool { return group.Stats().Snapshots > 0 })
	if state := group.Log().State(); state.FirstSeq <= 1 {
		t.Errorf("the log was not compacted: %+v", state)
	}
}

func TestRoutingFanout(t *testing.T) {
	for _, tt := range []struct {
		consumers int
		fanout    float64
		want      float64
	}{{10, 1, 1}, {10, 5, 5}, {10, 10, 10}, {10, 100, 10}, {10, 0.5, 0.5}, {0, 1, 0}} {
		p := defaultWorkload()
		p.Streams, p.Consumers, p.Fanout = 1, tt.consumers, tt.fanout
		r, deliveries := p.clients().Routing(0), 0
		const messages = 100
		for n := range int64(messages) {
			subject, _ := r.Message(n)
			for i := range tt.consumers {
				if filter, _ := r.Filter(i); filter == subject {
					deliveries++
				}
			}
		}
		if got := float64(deliveries) / messages; got != tt.want {
			t.Errorf("%d consumers, fan-out %v: %v deliveries per message, want %v", tt.consumers, tt.fanout, got, tt.want)
		}
	}
}

func TestReplayFit(t *testing.T) {
	ample := Limits{CPUs: 64, Memory: 1 << 40, Volume: 1 << 40}
	for _, tt := range []struct {
		rate      float64
		consumers int
		limits    Limits
		want      string
	}{
		{1000, 43, Limits{CPUs: 0.5, Memory: 256 << 20, Volume: 1 << 30}, "none"},
		{500_000, 43, Limits{CPUs: 2}, "CPUs"},
		{50_000, 43, Limits{CPUs: 64, Memory: 1 << 30}, "memory"},
		{50_000, 43, Limits{CPUs: 64, Volume: 1 << 30}, "space"},
		{1000, 50_000, ample, "setup-time"},
	} {
		p := defaultReplay()
		p.Rate, p.Consumers = tt.rate, tt.consumers
		p.fit(tt.limits)
		if p.LimitedBy != tt.want || (p.Fraction < 1) != (tt.want != "none") || p.running().shortage(tt.limits) != "" {
			t.Errorf("%v msg/s, %d consumers within %+v: fraction %v, limited by %s; want %s", tt.rate, tt.consumers, tt.limits, p.Fraction, p.LimitedBy, tt.want)
		}
	}
}

// Only a backlog that lasts until the end counts, or one that ends the round.
func TestFinalBacklog(t *testing.T) {
	samples := func(at func(seconds float64) float64) (all []float64) {
		for i := range 40 * time.Second / sampleInterval {
			all = append(all, at((i * sampleInterval).Seconds()))
		}
		return all
	}
	for name, tt := range map[string]struct {
		backlogs []float64
		want     float64
	}{
		"a stall at the end": {samples(func(s float64) float64 { return max(0, s-37) }), 0},
		"growing":            {samples(func(s float64) float64 { return s / 10 }), 3},
		"ended the round":    {[]float64{0, 0, 0, 5.5}, 5.5},
	} {
		if got := (&workloadRound{backlogs: tt.backlogs}).finalBacklog(); got != tt.want {
			t.Errorf("%s: backlog = %v s, want %v s", name, got, tt.want)
		}
	}
}

// The periodic sync that a round brings forward counts at its real interval.
func TestSteadyRate(t *testing.T) {
	m := &demandMeter{
		round:   &workloadRound{replay: &replay{params: defaultReplay()}, duration: 40 * time.Second},
		samples: []ioCounts{{}, {seconds: 30, deviceWrites: 3000}, {seconds: 40, deviceWrites: 4000 + 240}},
	}
	writes := func(c ioCounts) float64 { return c.deviceWrites }
	if got := m.steadyRate(writes); got != 102 {
		t.Errorf("sync interval of 2m: %v writes/s, want 102", got)
	}
	m.round.params.SyncInterval = time.Second
	if got := m.steadyRate(writes); got != 106 {
		t.Errorf("sync interval of 1s: %v writes/s, want 106", got)
	}
}

func TestDeviceAttribution(t *testing.T) {
	for name, tt := range map[string]struct {
		idle *measure.Device
		want bool
	}{
		"no device":       {nil, false},
		"idle":            {&measure.Device{Writes: 3, WrittenBytes: 20_000}, true},
		"another's IOPS":  {&measure.Device{Writes: 200}, false},
		"another's bytes": {&measure.Device{Writes: 3, WrittenBytes: 3e6}, false},
	} {
		if got := (&demandMeter{idle: tt.idle}).deviceCountsOnlyUs(430, 3.6e6); got != tt.want {
			t.Errorf("%s: attributed = %v, want %v", name, got, tt.want)
		}
	}
}

// Space and crash recovery time grow with the stored bytes.
func TestFailoverScalesStore(t *testing.T) {
	t.Parallel()
	p := &Failover{Groups: 2, StoreSize: 100 << 30, replayParams: defaultReplay()}
	p.Streams, p.Consumers, p.MessageSize = 1, 1, 64<<10
	p.Rate = 10
	values := map[string]float64{}
	for _, m := range runBriefly(t, p) {
		if r := m.Rounds[0]; r.Value != nil {
			values[m.Metric] = *r.Value / float64(p.StoreSize)
			if m.Metric == "crash_recovery" && *r.Value < 1000*r.Elapsed {
				t.Errorf("crash recovery of 100 GiB takes %v s, and that of 64 MiB took %v s", *r.Value, r.Elapsed)
			}
		}
	}
	if ratio := values[measure.DemandSpace]; ratio < 1 || ratio > 1.1 || values["crash_recovery"] == 0 {
		t.Errorf("per stored byte: %v, want a space of 1 to 1.1 bytes and a recovery time", values)
	}
}
