package probes_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"storebench/probes"
	"storebench/results/measure"
)

var (
	kebab = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)
	snake = regexp.MustCompile(`^[a-z][a-z0-9]*(_[a-z0-9]+)*$`)
	units = []measure.Unit{measure.Seconds, measure.Bytes, measure.BytesPerSecond, measure.PerSecond, measure.Count}
)

// smallParams make rounds fast on any disk, and small enough to reach max-bytes.
var smallParams = map[string]string{
	"max-bytes": "1MiB", "groups": "8", "dirty": "256KiB", "concurrency": "4",
	"blocks": "3", "block-size": "64KiB", "subjects": "10", "deletes": "5",
	"consumers": "3", "store-size": "1MiB", "stream-size": "4MiB", "settle-time": "50ms",
	"startup-timeout": "5m",
}

func forEachProbe(t *testing.T, test func(t *testing.T, name string)) {
	names := probes.Names()
	if len(names) == 0 {
		t.Fatal("no probe is registered")
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) { test(t, name) })
	}
}

func newProbe(t *testing.T, name string) probes.Probe {
	t.Helper()
	p, err := probes.New(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// set sets a parameter of p, which must succeed.
func set(t *testing.T, p probes.Probe, name, value string) {
	t.Helper()
	if err := probes.Set(p, name, value); err != nil {
		t.Fatalf("set %s=%s: %v", name, value, err)
	}
}

// variantValues select another code path of a probe, although the parameter is not an enumeration.
var variantValues = map[string]string{"keys": "20", "replicas": "1"}

// variants returns small instances of a probe: its defaults, each choice of each parameter, and the
// variantValues.
func variants(t *testing.T, name string) map[string]probes.Probe {
	t.Helper()
	tiny := func() probes.Probe {
		p := newProbe(t, name)
		for parameter, value := range smallParams {
			if probes.Has(p, parameter) {
				set(t, p, parameter, value)
			}
		}
		return p
	}
	all := map[string]probes.Probe{"defaults": tiny()}
	for _, parameter := range probes.Parameters(all["defaults"]) {
		choices := parameter.Choices
		if value, ok := variantValues[parameter.Name]; ok {
			choices = []string{value}
		}
		for _, choice := range choices {
			if choice != parameter.Value {
				p := tiny()
				set(t, p, parameter.Name, choice)
				if p.Info().InvalidReason == "" {
					all[parameter.Name+"="+choice] = p
				}
			}
		}
	}
	return all
}

func TestInfo(t *testing.T) {
	forEachProbe(t, func(t *testing.T, name string) {
		info := newProbe(t, name).Info()
		if info.Name != name || !kebab.MatchString(name) {
			t.Errorf("Name = %q, want the registered name %q in kebab-case", info.Name, name)
		}
		if info.Topic == "" {
			t.Error("no topic")
		}
		if info.Summary == "" || strings.Contains(info.Summary, "\n") {
			t.Errorf("summary %q: want one line", info.Summary)
		}
		if info.Why == "" {
			t.Error("Why is empty")
		}
		if len(info.Metrics) == 0 {
			t.Error("no metrics")
		}
		seen := map[string]bool{}
		for _, m := range info.Metrics {
			if !snake.MatchString(m.Name) || seen[m.Name] {
				t.Errorf("metric %q: want a unique snake_case name", m.Name)
			}
			if m.Help == "" || !slices.Contains(units, m.Unit) {
				t.Errorf("metric %s: help %q, unit %q", m.Name, m.Help, m.Unit)
			}
			if text := parameterOf(newProbe(t, name), m.TimeoutParam); m.TimeoutParam != "" && !isDuration(text) {
				t.Errorf("metric %s: TimeoutParam %q is not a duration parameter", m.Name, m.TimeoutParam)
			}
			if isDelay := strings.HasSuffix(m.Name, "_sched_delay"); isDelay != (m.Kind == measure.Harness) {
				t.Errorf("metric %s: unexpected kind %q", m.Name, m.Kind)
			}
			if m.Kind != measure.Latency && !slices.Contains(schemaKinds(t), m.Kind) {
				t.Errorf("metric %s: docs/run.schema.json lacks the kind %q", m.Name, m.Kind)
			}
			seen[m.Name] = true
		}
	})
}

// schemaKinds returns the measurement kinds that the result file's schema allows.
func schemaKinds(t *testing.T) []measure.Kind {
	var schema struct {
		Defs struct {
			Measurement struct {
				Properties struct{ Kind struct{ Enum []measure.Kind } }
			}
		} `json:"$defs"`
	}
	text, err := os.ReadFile("../docs/run.schema.json")
	if err = errors.Join(err, json.Unmarshal(text, &schema)); err != nil {
		t.Fatal(err)
	}
	return schema.Defs.Measurement.Properties.Kind.Enum
}

func isDuration(text string) bool {
	_, err := time.ParseDuration(text)
	return err == nil
}

// Every variant declares its footprint on the volume and on the other servers.
func TestFootprint(t *testing.T) {
	forEachProbe(t, func(t *testing.T, name string) {
		for variant, p := range variants(t, name) {
			info := p.Info()
			if fp := info.Footprint; fp.Bytes <= 0 || fp.Files <= 0 {
				t.Errorf("%s: footprint %+v, want bytes and files", variant, fp)
			}
			peers := p.Info().Raft
			if fp := info.PeerFootprint; (fp.Bytes > 0) != peers || (fp.Files > 0) != peers {
				t.Errorf("%s: peer footprint %+v, want non-zero: %v", variant, fp, peers)
			}
		}
	})
}

func TestParameters(t *testing.T) {
	forEachProbe(t, func(t *testing.T, name string) {
		p := newProbe(t, name)
		seen := map[string]bool{}
		for _, parameter := range probes.Parameters(p) {
			if !kebab.MatchString(parameter.Name) || seen[parameter.Name] {
				t.Errorf("parameter %q: want a unique kebab-case name", parameter.Name)
			}
			seen[parameter.Name] = true
			if parameter.Help == "" {
				t.Errorf("%s has no help", parameter.Name)
			}
			for _, value := range append([]string{parameter.Value}, parameter.Choices...) {
				set(t, p, parameter.Name, value)
				if got := parameterOf(p, parameter.Name); got != value {
					t.Errorf("%s: set to %q, got %q", parameter.Name, value, got)
				}
			}
		}
		if len(seen) == 0 {
			t.Error("no parameters")
		}
	})
}

func TestInvalidParameters(t *testing.T) {
	forEachProbe(t, func(t *testing.T, name string) {
		for _, parameter := range probes.Parameters(newProbe(t, name)) {
			for _, value := range []string{"", "-1", "no such value", "1e400", "NaN"} {
				p := newProbe(t, name)
				err := probes.Set(p, parameter.Name, value)
				if err == nil {
					t.Errorf("%s=%q was accepted", parameter.Name, value)
					continue
				}
				if !strings.Contains(err.Error(), parameter.Name) {
					t.Errorf("%s=%q: the error does not name the parameter: %v", parameter.Name, value, err)
				}
				for _, choice := range parameter.Choices {
					if !strings.Contains(err.Error(), choice) {
						t.Errorf("%s=%q: the error does not list %s: %v", parameter.Name, value, choice, err)
					}
				}
				if got := parameterOf(p, parameter.Name); got != parameter.Value {
					t.Errorf("%s=%q was rejected, but the value is %q, want %q", parameter.Name, value, got, parameter.Value)
				}
			}
		}
	})
}

// Ranges are enforced for every type of parameter.
func TestParameterRanges(t *testing.T) {
	for _, tt := range []struct{ probe, parameter, below, min, max, above string }{
		{"fsync", "concurrency", "0", "1", "1024", "1025"},
		{"full-state", "block-size", "4095", "4KiB", "8MiB", "9MiB"},
		{"block-write", "rate", "0.09", "0.1", "10000000", "10000000.5"},
		{"cluster", "startup-timeout", "999ms", "1s", "5m", "301s"},
	} {
		p := newProbe(t, tt.probe)
		set(t, p, tt.parameter, tt.min)
		set(t, p, tt.parameter, tt.max)
		for value, want := range map[string]string{tt.below: "out of range: must be at least", tt.above: "out of range: must be at most"} {
			if err := probes.Set(p, tt.parameter, value); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s=%s: got %v, want %q", tt.parameter, value, err, want)
			}
		}
	}
}

func TestUnknownNames(t *testing.T) {
	if _, err := probes.New("no-such-probe"); !errors.Is(err, probes.ErrUnknown) || !strings.Contains(err.Error(), strings.Join(probes.Names(), ", ")) {
		t.Errorf("New: got %v, want ErrUnknown with the list of probes", err)
	}
	p := newProbe(t, "fsync")
	if err := probes.Set(p, "no-such-parameter", "1"); !errors.Is(err, probes.ErrUnknown) || !strings.Contains(err.Error(), "size, concurrency, pattern") {
		t.Errorf("Set: got %v, want ErrUnknown with the list of parameters", err)
	}
	if probes.Has(p, "no-such-parameter") {
		t.Error("an unknown parameter has a value")
	}
}

func TestLimitRate(t *testing.T) {
	for variant, p := range variants(t, "fsync") {
		want := variant != "pattern=sequential" // which measures throughput
		if probes.LimitRate(p); p.Info().RateLimited != want {
			t.Errorf("%s: RateLimited is %v after LimitRate, want %v", variant, !want, want)
		}
	}
}

func TestRateLimited(t *testing.T) {
	tests := []struct {
		probe, parameter, value string
		want                    bool
	}{
		{"block-write", "rate", "10000", true},
		{"block-write", "rate", "10001", false},
		{"block-write", "mode", "closed", false},
		{"workload", "rate", "10000", true},
		{"workload", "rate", "10001", false},
		{"workload", "keys", "1000000", false},
		{"workload", "message-size", "256KiB", false},
		{"workload", "consumers", "2000", false},
		{"workload", "sync", "always", false},
		{"failover", "rate", "1", false},
	}
	for _, tt := range tests {
		p := newProbe(t, tt.probe)
		probes.LimitRate(p)
		set(t, p, tt.parameter, tt.value)
		if got := p.Info().RateLimited; got != tt.want {
			t.Errorf("%s with %s=%s: RateLimited is %v, want %v", tt.probe, tt.parameter, tt.value, got, tt.want)
		}
	}
}

func TestAdjust(t *testing.T) {
	tests := []struct {
		probe           string
		set             map[string]string
		parameter, want string
	}{
		{"block-write", map[string]string{"streams": "4", "concurrency": "1"}, "concurrency", "4"},
		{"block-write", map[string]string{"streams": "4", "concurrency": "7"}, "concurrency", "7"},
		{"fsync", map[string]string{"concurrency": "1"}, "concurrency", "1"},
		{"full-state", map[string]string{"sync": "always"}, "dirty", "0B"},
		{"full-state", map[string]string{"blocks": "10", "block-size": "4MiB", "dirty": "0"}, "max-bytes", "80MiB"},
		{"cluster", map[string]string{"replicas": "5"}, "replicas", "3"},
	}
	for _, tt := range tests {
		p := newProbe(t, tt.probe)
		for parameter, value := range tt.set {
			set(t, p, parameter, value)
		}
		probes.Adjust(p)
		if got := parameterOf(p, tt.parameter); got != tt.want {
			t.Errorf("%s with %v: %s = %s, want %s", tt.probe, tt.set, tt.parameter, got, tt.want)
		}
	}
}

// A failure to start a server keeps its errno, which the engine uses to assign the cause.
func TestErrorWrapsErrno(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "gone")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"block-write", "workload", "failover", "full-state", "last-checksum", "cluster"} {
		p := newProbe(t, name)
		_, err := p.Run(t.Context(), newEnv(t, p, dir, time.Second))
		if !errors.Is(err, syscall.ENOTDIR) || errors.Is(err, probes.ErrAborted) {
			t.Errorf("%s with a file as Dir: Run() = %v, want ENOTDIR", name, err)
		}
	}
}

// TestRun runs every probe against the real filestore. A round returns only declared metrics,
// each once, and stays within its declared space; together the variants return every metric.
func TestRun(t *testing.T) {
	t.Parallel()
	forEachProbe(t, func(t *testing.T, name string) {
		t.Parallel()
		var measured sync.Map
		t.Cleanup(func() { // runs after the parallel variants
			for _, m := range newProbe(t, name).Info().Metrics {
				if _, ok := measured.Load(m.Name); !ok && !slices.Contains(timingDependent[name], m.Name) {
					t.Errorf("no variant measures %s", m.Name)
				}
			}
		})
		for variant, p := range variants(t, name) {
			if !shouldRun(p.Info(), variant) {
				continue
			}
			t.Run(variant, func(t *testing.T) {
				t.Parallel()
				for _, metric := range runOnce(t, p) {
					measured.Store(metric, true)
				}
			})
		}
	})
}

// shouldRun reports whether TestRun runs a variant. A Raft group takes seconds to form, and
// ciphers and compression are handled by code that all probes share.
func shouldRun(info probes.Info, variant string) bool {
	switch {
	case info.Raft:
		return variant == "defaults" || info.Name == "cluster" && slices.Contains([]string{"sync=always", "replicas=1"}, variant)
	case info.Name == "failover" && variant == "cipher=chacha": // it restarts an encrypted server
		return true
	case info.Name == "workload", info.Name == "failover": // TestReplayKinds covers the others
		return variant == "defaults" || variant == "replicas=1"
	case variant == "cipher=aes", variant == "cipher=chacha", variant == "compression=s2":
		return info.Name == "block-write"
	}
	return true
}

// timingDependent are the metrics that a short round reports only if the operation happens in
// time.
var timingDependent = map[string][]string{"cluster": {"meta_snapshot"}}

// runOnce runs one round and returns the metrics that it measured.
func runOnce(t *testing.T, p probes.Probe) []string {
	dir := tempDir(t, "")
	info := p.Info()
	e := newEnv(t, p, dir, 100*time.Millisecond)
	used, peers := trackUsage(t, dir), trackUsage(t, e.Raft.Memory)
	measured, err := p.Run(t.Context(), e)
	if err != nil && !errors.Is(err, probes.ErrAborted) {
		t.Fatalf("run: %v", err)
	}
	checkFootprint(t, "on the volume", used(), info.Footprint)
	checkFootprint(t, "in memory", peers(), probes.Footprint{Bytes: 2 * info.PeerFootprint.Bytes, Files: 2 * info.PeerFootprint.Files})
	seen, series := map[string]bool{}, map[string]bool{}
	for _, m := range measured {
		one := fmt.Sprint(m.Metric, m.Labels)
		if series[one] {
			t.Errorf("%s is measured twice", one)
		}
		series[one], seen[m.Metric] = true, true
		checkMeasurement(t, info, m)
	}
	if len(measured) == 0 {
		t.Error("no measurements")
	}
	return slices.Collect(maps.Keys(seen))
}

func checkFootprint(t *testing.T, where string, used, declared probes.Footprint) {
	t.Helper()
	if used.Bytes > declared.Bytes || used.Files > declared.Files {
		t.Errorf("used %+v %s, declared %+v", used, where, declared)
	}
}

// checkMeasurement checks that m is well-formed and matches its declaration in info.
func checkMeasurement(t *testing.T, info probes.Info, m measure.Measurement) {
	t.Helper()
	at := slices.IndexFunc(info.Metrics, func(d probes.Metric) bool { return d.Name == m.Metric })
	switch {
	case at < 0:
		t.Errorf("%s is not declared", m.Metric)
		return
	case m.Unit != info.Metrics[at].Unit:
		t.Errorf("%s: unit = %s, want %s", m.Metric, m.Unit, info.Metrics[at].Unit)
	case len(m.Rounds) != 1:
		t.Errorf("%s has %d rounds, want 1", m.Metric, len(m.Rounds))
		return
	}
	round := m.Rounds[0]
	if (round.Distribution == nil) == (round.Value == nil) {
		t.Errorf("%s: want either a distribution or a value", m.Metric)
	}
	if round.Start.IsZero() || round.Elapsed <= 0 {
		t.Errorf("%s: start %v, elapsed %v s", m.Metric, round.Start, round.Elapsed)
	}
	if d := round.Distribution; d != nil && d.Count() > 0 {
		if d.Min() < 0 || d.Max() < d.Min() {
			t.Errorf("%s: min %v, max %v", m.Metric, d.Min(), d.Max())
		}
	}
}

// timeout only guards against a hang.
const timeout = 2 * time.Minute

// TestCancel checks that cancellation ends an hour-long round with an error.
func TestCancel(t *testing.T) {
	t.Parallel()
	forEachProbe(t, func(t *testing.T, name string) {
		t.Parallel()
		for variant, p := range variants(t, name) {
			// Only a mode has a loop of its own. A storm ends by its timeout.
			loopingMode := strings.HasPrefix(variant, "mode=") && variant != "mode=storm" && variant != "mode=capacity"
			ownLoop := variant == "defaults" || loopingMode
			raftSample := variant == "defaults" && (name == "cluster" || name == "catchup")
			if !ownLoop || p.Info().Raft && !raftSample {
				continue
			}
			t.Run(variant, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				e, raft := newEnv(t, p, tempDir(t, ""), time.Hour), p.Info().Raft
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
		}
		t.Run("canceled before start", func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			p := variants(t, name)["defaults"]
			requireCanceled(t, runAsync(ctx, p, newEnv(t, p, tempDir(t, ""), time.Hour)))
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
	if p.Info().Raft {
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
			if err = os.RemoveAll(dir); err == nil {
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

// The state grows with blocks, subjects and interior deletes. Without them it is about as small as
// in the outage, where it had 71 to 73 bytes.
func TestFullStateSize(t *testing.T) {
	size := func(parameters map[string]string) float64 {
		p := newProbe(t, "full-state")
		for parameter, value := range parameters {
			set(t, p, parameter, value)
		}
		measured, err := p.Run(t.Context(), newEnv(t, p, tempDir(t, ""), 20*time.Millisecond))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range measured {
			if m.Metric == "state_size" {
				return *m.Rounds[0].Value
			}
		}
		t.Fatal("state_size was not measured")
		return 0
	}
	// The round's own messages must not fill another block.
	shape := func(blocks, subjects, deletes string) map[string]string {
		return map[string]string{"mode": "alone", "streams": "1", "message-size": "16B", "block-size": "512KiB", "blocks": blocks, "subjects": subjects, "deletes": deletes}
	}
	minimal := size(shape("1", "0", "0"))
	if minimal < 50 || minimal > 80 {
		t.Errorf("one block, no subject: %v bytes, want 50 to 80", minimal)
	}
	if one := size(shape("1", "1", "0")); one <= minimal || one > 100 {
		t.Errorf("one block, one subject: %v bytes, want over %v and at most 100", one, minimal)
	}
	for what, s := range map[string]map[string]string{"blocks": shape("20", "0", "0"), "subjects": shape("1", "20", "0"), "deletes": shape("1", "0", "20")} {
		if got := size(s); got < minimal+20 {
			t.Errorf("20 %s: %v bytes, want at least 20 more than %v", what, got, minimal)
		}
	}
}

// parameterOf returns the value of a probe's parameter, or "" if it has none of that name.
func parameterOf(p probes.Probe, name string) string {
	for _, parameter := range probes.Parameters(p) {
		if parameter.Name == name {
			return parameter.Value
		}
	}
	return ""
}
