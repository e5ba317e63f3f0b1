package probes_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/workloadtest"
	"storebench/internal/text/units"
)

type (
	group  = workload.StreamGroup
	server = workload.Server
)

// probeVariants holds instances of probes, by the name of the probe and then of the variant.
type probeVariants map[string]map[string]probes.Probe

// variants returns small instances of each probe. They take its different code paths, and each
// probe has one named "defaults".
func variants() probeVariants {
	small := func(change workloadtest.Change) workload.Workload {
		return workloadtest.OneGroup(func(g *group, _ *server) { g.Consumers[0].Count, g.Stored = 3, 1<<20 }, change)
	}
	stores := func(change workloadtest.Change) probes.Stores {
		w := small(change)
		g := w.Streams[0]
		return probes.Stores{Server: w.Server, Streams: g.Count, Size: g.Size, Compression: g.Config.Compression}
	}
	emulator := func(change workloadtest.Change) probes.Emulation { return probes.Emulation{Workload: small(change)} }
	const startup = 5 * time.Minute
	cluster := func(change workloadtest.Change) probes.Probe {
		return &probes.RealCluster{
			Workload: small(change), MaxStored: 32 << 20, Maintenance: true, StartupTimeout: startup,
			Duration: time.Second, MaxRatePublishes: 4,
		}
	}
	var (
		r1     = func(g *group, _ *server) { g.Replicas = 1 }
		s2     = func(g *group, _ *server) { g.Config.Compression = workload.CompressionS2 }
		large  = func(g *group, _ *server) { g.Count, g.Size = 2, 1<<20 }
		always = func(_ *group, s *server) { s.SyncInterval = workload.SyncAlways }
		aes    = func(_ *group, s *server) { s.Cipher = workload.CipherAES }
		chacha = func(_ *group, s *server) { s.Cipher = workload.CipherChaCha }
		full   = func(g *group, _ *server) { g.Stored, g.Consumers[0].Lag = 0, units.Duration(time.Hour) }
		gets   = func(g *group, s *server) { g.GetRate, s.Memory = 20, 1<<20 }
		mixed  = probes.Emulation{Workload: workloadtest.MixedGroups()}
	)
	return probeVariants{
		"canary":     {"defaults": &probes.Canary{}},
		"dir-sync":   {"defaults": &probes.DirSync{}},
		"write-iops": {"defaults": &probes.WriteIOPS{}},
		"vote-write": {"defaults": &probes.VoteWrite{Concurrency: 4, Semaphore: 4}},
		"fdatasync":  {"defaults": &probes.Fdatasync{Size: probes.SmallWrite, Concurrency: 4}},
		"fsync": {
			"large":        &probes.Fsync{Size: 1 << 20, Concurrency: 2},
			"defaults":     &probes.Fsync{Size: probes.SmallWrite, Concurrency: 4},
			"rate-limited": &probes.Fsync{Size: probes.SmallWrite, Concurrency: 1, Rate: 100},
		},
		"throughput": {
			"defaults":  &probes.Throughput{},
			"overwrite": &probes.Throughput{Overwrite: true},
		},
		"block-write": {
			"defaults":    &probes.BlockWrite{Stores: stores(nil)},
			"sync always": &probes.BlockWrite{Stores: stores(always)},
			"aes":         &probes.BlockWrite{Stores: stores(aes)},
			"chacha":      &probes.BlockWrite{Stores: stores(chacha)},
			"s2":          &probes.BlockWrite{Stores: stores(s2)},
		},
		"last-checksum": {
			"defaults":    &probes.LastChecksum{Server: small(chacha).Server, Concurrency: 4, BlockSize: 2 << 20},
			"unencrypted": &probes.LastChecksum{Server: small(nil).Server, Concurrency: 4, BlockSize: 2 << 20},
		},
		"write-full-state": {
			"many subjects":  &probes.WriteFullState{Stores: stores(large), Subjects: 20_000},
			"defaults":       &probes.WriteFullState{Stores: stores(nil), Subjects: 11},
			"sync always":    &probes.WriteFullState{Stores: stores(always), Subjects: 11},
			"large messages": &probes.WriteFullState{Stores: stores(large), Subjects: 11},
		},
		"write-full-state-stall": {
			"defaults":       &probes.WriteFullStateStall{Stores: stores(nil)},
			"sync always":    &probes.WriteFullStateStall{Stores: stores(always)},
			"large messages": &probes.WriteFullStateStall{Stores: stores(large)},
			"continuous":     &probes.WriteFullStateStall{Stores: stores(nil), Continuous: true},
		},
		"workload": { // TestEmulationKinds covers the other settings
			"defaults": &probes.Workload{Emulation: emulator(nil)},
			"R1":       &probes.Workload{Emulation: emulator(r1)},
			"full":     &probes.Workload{Emulation: emulator(full)},
			"gets":     &probes.Workload{Emulation: emulator(gets)},
			"groups":   &probes.Workload{Emulation: mixed},
		},
		"failover": {
			"defaults": &probes.Failover{Emulation: emulator(nil)},
			"R1":       &probes.Failover{Emulation: emulator(r1)},
			"chacha":   &probes.Failover{Emulation: emulator(chacha)},
			"groups":   &probes.Failover{Emulation: mixed},
		},
		"startup": { // under the race detector, ChaCha is slow enough to reach the probe's timeout
			"defaults": &probes.Startup{Workload: small(aes)},
			"groups":   &probes.Startup{Workload: mixed.Workload},
			"large":    &probes.Startup{Workload: small(func(g *group, _ *server) { g.Size, g.Stored = 1<<20, 1<<40 })},
		},
		"cluster": {"defaults": cluster(nil), "sync always": cluster(always), "R1": cluster(r1)},
		"catchup": {"defaults": &probes.Catchup{Workload: small(nil), StartupTimeout: startup}},
	}
}

// slowProbes take seconds however short their round is. Two wait for real servers, and startup enlarges its samples
// until they take long enough to be timed.
var slowProbes = []string{"cluster", "catchup", "startup"}

// quickVariants returns the variants of all but the slowProbes.
func quickVariants() probeVariants {
	quick := variants()
	for _, name := range slowProbes {
		delete(quick, name)
	}
	return quick
}

func (v probeVariants) forEach(t *testing.T, test func(t *testing.T, name string, variants map[string]probes.Probe)) {
	for name, all := range v {
		t.Run(name, func(t *testing.T) { test(t, name, all) })
	}
}

// Every variant declares its metrics, and its footprint on the volume and on the other servers.
func TestInfo(t *testing.T) {
	variants().forEach(t, func(t *testing.T, _ string, variants map[string]probes.Probe) {
		for variant, p := range variants {
			info := p.Info()
			if len(info.Metrics) == 0 {
				t.Errorf("%s: no metrics", variant)
			}
			for i, m := range info.Metrics {
				if m.Order() < 0 || slices.Contains(info.Metrics[:i], m) {
					t.Errorf("%s: metric %q is unknown or declared twice", variant, m)
				}
			}
			if fp := info.Footprint; fp.Bytes <= 0 || fp.Files <= 0 {
				t.Errorf("%s: footprint %+v, want bytes and files", variant, fp)
			}
			peers := info.RunsCluster()
			if fp := info.PeerFootprint; (fp.Bytes > 0) != peers || (fp.Files > 0) != peers {
				t.Errorf("%s: peer footprint %+v, want non-zero: %v", variant, fp, peers)
			}
		}
	})
}

// A probe reaches its worker unchanged. The canary is not sent: each worker starts its own.
func TestGob(t *testing.T) {
	for name, all := range variants() {
		for variant, p := range all {
			if name == "canary" {
				continue
			}
			var wire bytes.Buffer
			var got probes.Probe
			err := errors.Join(gob.NewEncoder(&wire).Encode(&p), gob.NewDecoder(&wire).Decode(&got))
			if err != nil || !reflect.DeepEqual(got, p) {
				t.Errorf("%s, %s: sent %+v, received %+v, error %v", name, variant, p, got, err)
			}
		}
	}
}

func TestRateLimited(t *testing.T) {
	emulator := func(change workloadtest.Change) probes.Emulation {
		return probes.Emulation{Workload: workloadtest.OneGroup(change)}
	}
	with := func(change workloadtest.Change) probes.Probe { return &probes.Workload{Emulation: emulator(change)} }
	twice := emulator(func(g *group, _ *server) { g.Rate = 6000 })
	twice.Workload.Streams = append(twice.Workload.Streams, twice.Workload.Streams[0])
	for name, tt := range map[string]struct {
		probe probes.Probe
		want  bool
	}{
		"fsync":                     {&probes.Fsync{Size: probes.SmallWrite, Concurrency: 1}, false},
		"fsync at a rate":           {&probes.Fsync{Size: probes.SmallWrite, Concurrency: 1, Rate: 100}, true},
		"write throughput":          {&probes.Throughput{}, false},
		"block write":               {variants()["block-write"]["defaults"], false},
		"10,000 msg/s":              {with(func(g *group, _ *server) { g.Rate = 10_000 }), true},
		"10,001 msg/s":              {with(func(g *group, _ *server) { g.Rate = 10_001 }), false},
		"two groups of 6,000 msg/s": {&probes.Workload{Emulation: twice}, false},
		"erased blocks":             {with(func(g *group, _ *server) { g.Replicas, g.EraseRate = 1, 50 }), false},
		"replaying consumers": {with(func(g *group, _ *server) {
			g.Rate = 10
			g.Consumers = []workload.ConsumerGroup{{Count: 200, ReplayRate: 4000}}
		}), false},
		"staged batches": {with(func(g *group, _ *server) { g.Replicas, g.Rate, g.AtomicBatch = 1, 400, 2 }), false},
		"one synced Raft log": {with(func(g *group, s *server) {
			g.Count = 1
			g.Consumers = nil
			s.SyncInterval = workload.SyncAlways
		}), false},
		"many keys":      {with(func(g *group, _ *server) { g.Keys = 1_000_000 }), false},
		"large messages": {with(func(g *group, _ *server) { g.Size = 256 << 10 }), false},
		"many consumers": {with(func(g *group, _ *server) { g.Consumers[0].Count = 2000 }), false},
		"sync always":    {with(func(_ *group, s *server) { s.SyncInterval = workload.SyncAlways }), false},
		"failover":       {&probes.Failover{Emulation: emulator(nil)}, false},
	} {
		if got := tt.probe.Info().RateLimited; got != tt.want {
			t.Errorf("%s: RateLimited is %v, want %v", name, got, tt.want)
		}
	}
}

// A failure to start a server keeps its errno, which the engine uses to assign the cause.
func TestErrorWrapsErrno(t *testing.T) {
	t.Parallel() // the canary waits for the whole round
	dir := filepath.Join(t.TempDir(), "gone")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	variants().forEach(t, func(t *testing.T, _ string, variants map[string]probes.Probe) {
		p := variants["defaults"]
		_, err := p.Run(t.Context(), newEnv(t, p, dir, time.Second))
		if !errors.Is(err, syscall.ENOTDIR) || errors.Is(err, probes.ErrAborted) {
			t.Errorf("with a file as Dir: Run() = %v, want ENOTDIR", err)
		}
	})
}

func TestRun(t *testing.T) {
	t.Parallel()
	testRun(t, quickVariants())
}

// testRun runs probes against the real filestore. A round returns only declared metrics,
// each once, and stays within its declared space; together the variants return every metric.
func testRun(t *testing.T, tested probeVariants) {
	tested.forEach(t, func(t *testing.T, _ string, variants map[string]probes.Probe) {
		t.Parallel()
		var measured sync.Map
		t.Cleanup(func() { // runs after the parallel variants
			for _, p := range variants {
				for _, m := range p.Info().Metrics {
					if _, ok := measured.Load(m); !ok && !slices.Contains(conditional, m) && !m.Is(metrics.Derived) {
						t.Errorf("no variant measures %s", m)
					}
				}
			}
		})
		for variant, p := range variants {
			t.Run(variant, func(t *testing.T) {
				t.Parallel()
				for _, metric := range runOnce(t, p) {
					measured.Store(metric, true)
				}
			})
		}
	})
}

// conditional are the metrics that a short round reports only if the operation happens in time, or if it
// has a device.
var conditional = []metrics.Metric{metrics.MetaSnapshot, metrics.DemandDeviceIOPS}

// runOnce runs one round and returns the metrics that it measured.
func runOnce(t *testing.T, p probes.Probe) []metrics.Metric {
	dir := tempDir(t, "")
	info := p.Info()
	e := newEnv(t, p, dir, 100*time.Millisecond)
	used, peers := trackUsage(t, dir), trackUsage(t, e.Raft.Memory)
	rounds, err := p.Run(t.Context(), e)
	if err != nil && !errors.Is(err, probes.ErrAborted) {
		t.Fatalf("run: %v", err)
	}
	checkFootprint(t, "on the volume", used(), info.Footprint)
	checkFootprint(t, "in memory", peers(), info.PeerFootprint.Plus(info.PeerFootprint))
	for _, metric := range rounds.Metrics() {
		if !slices.Contains(info.Metrics, metric) {
			t.Errorf("%s is not declared", metric)
		}
		readings := rounds.Readings(metric)
		if len(readings) != len(readings.Scopes()) {
			t.Errorf("%s is measured twice", metric)
		}
		for _, r := range readings {
			checkReading(t, r)
		}
	}
	if len(rounds.Metrics()) == 0 {
		t.Errorf("no measurements, error %v", err)
	}
	return rounds.Metrics()
}

func checkFootprint(t *testing.T, where string, used, declared probes.Footprint) {
	t.Helper()
	if used.Bytes > declared.Bytes || used.Files > declared.Files {
		t.Errorf("used %+v %s, declared %+v", used, where, declared)
	}
}

// checkReading checks that a measurement and its round are well-formed.
func checkReading(t *testing.T, r measure.Reading) {
	t.Helper()
	if histogram := r.Metric.Is(metrics.Histogram); (r.Latency != nil) != histogram || (r.Value != nil) == histogram {
		t.Errorf("%s: latency %v, value %v; is a histogram: %v", r.Metric, r.Latency, r.Value, histogram)
	}
	if r.Value != nil && !measure.IsFinite(*r.Value) {
		t.Errorf("%s = %v, want a finite value", r.Metric, *r.Value)
	}
	if r.Start.IsZero() || r.Elapsed <= 0 {
		t.Errorf("%s: start %v, elapsed %v s", r.Metric, r.Start, r.Elapsed)
	}
	if d := r.Latency; d != nil && d.Count() > 0 && (d.Min() < 0 || d.Max() < d.Min()) {
		t.Errorf("%s: min %v, max %v", r.Metric, d.Min(), d.Max())
	}
}

// timeout only guards against a hang.
const timeout = 2 * time.Minute

func TestCancel(t *testing.T) {
	t.Parallel()
	testCancel(t, quickVariants())
}

// testCancel checks that cancellation ends an hour-long round with an error.
func testCancel(t *testing.T, tested probeVariants) {
	tested.forEach(t, func(t *testing.T, name string, variants map[string]probes.Probe) {
		t.Parallel()
		p := variants["defaults"]
		t.Run("canceled before start", func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			requireCanceled(t, runAsync(ctx, p, newEnv(t, p, tempDir(t, ""), time.Hour)))
		})
		if name == "write-full-state-stall" { // it ends with its syncs, whatever the duration
			return
		}
		t.Run("running", func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			e, raft := newEnv(t, p, tempDir(t, ""), time.Hour), p.Info().RunsCluster()
			done := runAsync(ctx, p, e)
			await(t, "data below "+e.Dir, func() bool {
				if len(done) > 0 {
					t.Fatalf("the round ended before it was canceled: %v", <-done)
				}
				// The server on the volume may be killed before it has written anything.
				return hasData(e.Dir, raft) || raft && hasData(e.Raft.Memory, true)
			})
			cancel()
			requireCanceled(t, done)
		})
	})
}

// runAsync runs a round in the background and delivers its error.
func runAsync(ctx context.Context, p probes.Probe, e *probes.Env) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := p.Run(ctx, e)
		done <- err
	}()
	return done
}

// requireCanceled fails unless done delivers an error before the timeout.
func requireCanceled(t *testing.T, done <-chan error) {
	t.Helper()
	select {
	case err := <-done:
		if err == nil {
			t.Error("Run() = nil after cancellation, want an error")
		}
	case <-time.After(timeout):
		t.Fatalf("still running %v after cancellation", timeout)
	}
}

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	tick, deadline := time.NewTicker(10*time.Millisecond), time.NewTimer(timeout)
	defer tick.Stop()
	defer deadline.Stop()
	for !condition() {
		select {
		case <-tick.C:
		case <-deadline.C:
			t.Fatalf("waiting for %s: timed out after %v", what, timeout)
		}
	}
}

// hasData reports whether a file under dir is non-empty, which shows that the round has started. A
// cluster writes files before it forms, so only roundFiles count for one.
func hasData(dir string, cluster bool) bool {
	found := false
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		ignored := cluster && !roundFiles.MatchString(filepath.ToSlash(path))
		if err != nil || !entry.Type().IsRegular() || ignored {
			return nil
		}
		if info, err := entry.Info(); err == nil && info.Size() > 0 {
			found = true
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// roundFiles matches the message blocks and the last consumer of a cluster's streams.
var roundFiles = regexp.MustCompile(`/streams/STOREBENCH-\d+/(msgs/\d+\.blk|obs/consumer-2/.*)$`)

// newEnv returns an Env like that of a worker: a relative Dir and, for a cluster, a memory
// directory named through a file descriptor.
func newEnv(t *testing.T, p probes.Probe, dir string, duration time.Duration) *probes.Env {
	t.Helper()
	work, err := os.Getwd()
	if err == nil {
		dir, err = filepath.Rel(work, dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	e := &probes.Env{Dir: dir, Duration: duration, Warmup: 10 * time.Millisecond}
	if p.Info().RunsCluster() {
		e.Raft.Memory = procFDPath(t, tempDir(t, memoryDir()))
	}
	return e
}

// procFDPath returns a path to dir through /proc/self/fd, or dir if that is unavailable.
func procFDPath(t *testing.T, dir string) string {
	t.Helper()
	parent, err := os.Open(filepath.Dir(dir))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { parent.Close() })
	viaFD := filepath.Join(fmt.Sprintf("/proc/self/fd/%d", parent.Fd()), filepath.Base(dir))
	if _, err := os.Stat(viaFD); err != nil {
		return dir
	}
	return viaFD
}

// memoryDir returns /dev/shm, or "" if it does not exist.
func memoryDir() string {
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		return "/dev/shm"
	}
	return ""
}

// tempDir is like t.TempDir, but its cleanup tolerates the last writes of an aborted round.
func tempDir(t *testing.T, parent string) string {
	t.Helper()
	dir, err := os.MkdirTemp(parent, "storebench-probe-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		var err error
		for end := time.Now().Add(timeout); time.Now().Before(end); {
			err = os.RemoveAll(dir)
			if err == nil {
				return
			}
		}
		t.Error(err)
	})
	return dir
}

// trackUsage polls the usage of dir. The returned function stops it and returns the peak.
func trackUsage(t *testing.T, dir string) func() probes.Footprint {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	found := make(chan probes.Footprint, 1)
	go func() {
		var peak probes.Footprint
		tick := time.NewTicker(10 * time.Millisecond)
		defer tick.Stop()
		for last := false; !last; {
			select {
			case <-ctx.Done():
				last = true
			case <-tick.C:
			}
			now := diskUsage(dir)
			peak.Bytes, peak.Files = max(peak.Bytes, now.Bytes), max(peak.Files, now.Files)
		}
		found <- peak
	}()
	return func() probes.Footprint { stop(); return <-found }
}

// fsBlockSize is the allocation unit of a file system.
const fsBlockSize = 4096

// diskUsage returns the space used under dir, in whole blocks.
func diskUsage(dir string) probes.Footprint {
	var n probes.Footprint
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			n.Bytes += (info.Size() + fsBlockSize - 1) / fsBlockSize * fsBlockSize
			n.Files++
		}
		return nil
	})
	return n
}
