package engine

import (
	"fmt"
	"strings"
	"testing"

	"storebench/internal/engine/runner"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

func gp3Volume() fakeVolume { return fakeVolume{iops: 3000, throughput: 125e6, fsync: 1e-3, cpus: 16} }

// bucketRequest returns a check of one bucket with values of 8 KiB.
func bucketRequest(t *testing.T, memory string, keys, puts int) Request {
	t.Helper()
	return newRequest(t, "raft", fmt.Sprintf("workload: {server: {memory_limit: %s}, streams: [{count: 1, replicas: 1, "+
		"size: 8KiB, keys: %d, rate: %d, config: {max_msgs_per_subject: 1}}]}", memory, keys, puts))
}

// reportText returns the full report of a run on one line.
func reportText(t *testing.T, run *results.Run) string {
	t.Helper()
	var text strings.Builder
	must(t, checkreport.Of(run.Whole()).Write(&text, "text", page.Options{Detail: page.Full}))
	return strings.Join(strings.Fields(text.String()), " ")
}

func TestRandomReadVerdicts(t *testing.T) {
	gets := func(rate int) Request {
		return newRequest(t, "raft", fmt.Sprintf("workload: {server: {memory_limit: 1GiB}, streams: [{count: 1, "+
			"replicas: 1, size: 8KiB, rate: 300, get_rate: %d, config: {max_bytes: 1650MB}}]}", rate))
	}
	slowStream := largeVolume()
	slowStream.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) { values[metrics.BlockLoad] = 100e6 }
	slowCPU := largeVolume()
	slowCPU.system.CPU = &measure.CPU{Used: 1}
	slowCPU.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) {
		values[metrics.BlockLoadCached] = 100e6
		values[metrics.Backlog] = 5
	}
	unmeasured := gp3Volume()
	unmeasured.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) { values[metrics.BlockLoad] = 0 }
	skipped := bucketRequest(t, "1GiB", 200_000, 8)
	skipped.Skip = []string{"throughput"}

	for name, tt := range map[string]struct {
		volume fakeVolume
		req    Request
		want   results.Status
		text   string
	}{
		"half of the throughput": {gp3Volume(), bucketRequest(t, "1GiB", 200_000, 25), results.Pass,
			"with uniform access to 1.5 GiB, 70% of the overwrites read a block of 4.0 MiB"},
		"too many puts": {gp3Volume(), bucketRequest(t, "1GiB", 200_000, 60), results.Fail,
			"give each server 5.0 GiB of memory"},
		"few gets":      {gp3Volume(), gets(8), results.Pass, "✓ get "},
		"too many gets": {gp3Volume(), gets(30), results.Fail, "give each server 4.0 GiB of memory"},
		"cached, but cold after a reboot": {gp3Volume(), bucketRequest(t, "8GiB", 200_000, 100), results.Warn,
			"warm-up wait: 12.8 s"},
		"small bucket": {gp3Volume(), bucketRequest(t, "1GiB", 10_000, 1000), results.Pass, "all blocks stay cached"},
		"one stream is the limit": {slowStream, bucketRequest(t, "1GiB", 200_000, 60), results.Fail,
			"spread the data over 4 times as many"},
		"one CPU is the limit": {slowCPU, bucketRequest(t, "64GiB", 2_000_000, 60), results.Inconclusive,
			"The CPUs are the limit"},
		"no block loads": {unmeasured, bucketRequest(t, "1GiB", 200_000, 8), results.Inconclusive, "has no value"},
		"no capacity":    {gp3Volume(), skipped, results.Incomplete, "Skipped: throughput"},
	} {
		run := tt.volume.check(t, tt.req)
		status, text := evaluate.Run(run).Status, reportText(t, run)
		if status != tt.want || !strings.Contains(text, tt.text) {
			t.Errorf("%s: want %s with %q, got:\n%s", name, tt.want, tt.text, text)
		}
	}
}

// Each of the fixes that TestRandomReadVerdicts names ends the failure.
func TestRandomReadFixes(t *testing.T) {
	faster := gp3Volume()
	faster.throughput = 338e6
	for name, run := range map[string]*results.Run{
		"memory":     gp3Volume().check(t, bucketRequest(t, "5GiB", 200_000, 60)),
		"throughput": faster.check(t, bucketRequest(t, "1GiB", 200_000, 60)),
	} {
		for _, f := range evaluate.Run(run).Problems() {
			if f.Metric() != metrics.WarmupWait {
				t.Errorf("with more %s: %s %s", name, f.ID(), f.Outcome)
			}
		}
	}
}

func TestAssumeMemory(t *testing.T) {
	machine := system.Host{Memory: 16 << 30}
	container := system.Host{Memory: 16 << 30, Limits: &system.Limits{Memory: 2 << 30}}
	for name, tt := range map[string]struct {
		req     Request
		host    system.Host
		want    units.Size
		assumed bool
	}{
		"machine":         {newRequest(t, "raft", severalGroups), machine, 16 << 30, true},
		"container":       {newRequest(t, "raft", severalGroups), container, 2 << 30, true},
		"given":           {bucketRequest(t, "1GiB", 1, 1), container, 1 << 30, false},
		"no random reads": {newRequest(t, "raft"), container, 0, false},
	} {
		w := &tt.req.Profile.Workload
		w.AssumeMemory(tt.host.UsableMemory())
		if w.Server.Memory != tt.want || w.Server.MemoryAssumed != tt.assumed {
			t.Errorf("%s: got %+v, want %v", name, w.Server, tt.want)
		}
	}
}

func TestLastChecksumThresholdFollowsBlockSize(t *testing.T) {
	volume := gp3Volume()
	volume.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) { values[metrics.LastChecksum] = 0.12 }
	for config, want := range map[string]results.Status{"{}": results.Warn, "{max_bytes: 1GiB}": results.Pass} {
		req := newRequest(t, "raft", "workload: {streams: [{count: 1, rate: 10, size: 1KiB, config: "+config+"}]}")
		req.Profile.Workload.Server.Cipher = workload.CipherChaCha
		if got := evaluate.Run(volume.check(t, req)).Status; got != want {
			t.Errorf("%s: %s, want %s", config, got, want)
		}
	}
}
