package engine

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/engine/runner"
	"storebench/internal/probes"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// withDefaults returns req with three rounds, and with a workload that is not encrypted unless it has one.
func withDefaults(req BenchRequest) BenchRequest {
	req.Rounds = 3
	if req.Workload.Streams == nil {
		req.Workload = runtest.Workload()
	}
	return req
}

// The values that a test case shows are the ones that run. In particular, lastChecksum is encrypted by default,
// and concurrency 1 is not raised.
func TestBenchCases(t *testing.T) {
	server := func(semaphore int, cipher string) workload.Server {
		return workload.Server{Semaphore: semaphore, Cipher: cipher}
	}
	stores := func(semaphore, streams int) probes.Stores {
		return probes.Stores{Server: server(semaphore, ""), Streams: streams, Size: 1024}
	}
	load := func(semaphore int, size units.Size) workload.Workload {
		w := runtest.Workload()
		w.Server.Semaphore, w.Streams[0].Size = semaphore, size
		return w
	}
	type settings = results.Settings
	for _, tt := range []struct {
		req       BenchRequest
		benchCase string
		settings  settings
		probe     probes.Probe
	}{
		{
			BenchRequest{}, "fsync concurrency=64",
			settings{Concurrency: 64, Size: 2300}, &probes.Fsync{Concurrency: 64, Size: 2300},
		},
		{
			BenchRequest{Sizes: []units.Size{2048}}, "fsync concurrency=1",
			settings{Concurrency: 1, Size: 2048}, &probes.Fsync{Concurrency: 1, Size: 2048},
		},
		{
			BenchRequest{}, "block-write concurrency=8 io-semaphore=4",
			settings{Concurrency: 8, Size: 1024, Cipher: "none", Semaphore: 4},
			&probes.BlockWrite{Stores: stores(4, 8)},
		},
		{
			BenchRequest{}, "block-write concurrency=64 io-semaphore=6",
			settings{Concurrency: 64, Size: 1024, Cipher: "none", Semaphore: 6},
			&probes.BlockWrite{Stores: stores(6, 64)},
		},
		{
			BenchRequest{Concurrency: []int{8, 8}}, "write-full-state io-semaphore=4",
			settings{Concurrency: 8, Size: 1024, Cipher: "none", Semaphore: 4},
			&probes.WriteFullState{Stores: stores(4, 8), Subjects: 11},
		},
		{
			BenchRequest{}, "vote-write concurrency=8 io-semaphore=6",
			settings{Concurrency: 8, Semaphore: 6}, &probes.VoteWrite{Concurrency: 8, Semaphore: 6},
		},
		{
			BenchRequest{}, "last-checksum concurrency=1 io-semaphore=4096",
			settings{Concurrency: 1, Cipher: "chacha", Semaphore: 4096},
			&probes.LastChecksum{Server: server(4096, "chacha"), Concurrency: 1, BlockSize: 2 << 20},
		},
		{
			BenchRequest{Ciphers: []string{"none"}}, "last-checksum concurrency=1 io-semaphore=4096",
			settings{Concurrency: 1, Cipher: "none", Semaphore: 4096},
			&probes.LastChecksum{Server: server(4096, ""), Concurrency: 1, BlockSize: 2 << 20},
		},
		{
			BenchRequest{Ciphers: []string{"none", "aes"}}, "last-checksum concurrency=8 cipher=aes io-semaphore=4",
			settings{Concurrency: 8, Cipher: "aes", Semaphore: 4},
			&probes.LastChecksum{Server: server(4, "aes"), Concurrency: 8, BlockSize: 2 << 20},
		},
		{
			BenchRequest{Probes: []string{"workload"}}, "workload io-semaphore=6",
			settings{Size: 1024, Cipher: "none", Semaphore: 6},
			&probes.Workload{Emulation: probes.Emulation{Workload: load(6, 1024)}},
		},
		{
			BenchRequest{Probes: []string{"cluster"}, Sizes: []units.Size{100, 2048}},
			"cluster size=2KiB io-semaphore=4", settings{Size: 2048, Cipher: "none", Semaphore: 4},
			&probes.RealCluster{Workload: load(4, 2048), MaxStored: benchStored, Duration: 1110 * ms},
		},
	} {
		t.Run(tt.benchCase, func(t *testing.T) {
			tt.req.Semaphores = []int{4, 6}
			cases, steps, err := benchSteps(withDefaults(tt.req))
			must(t, err)
			if diff := cmp.Diff(tt.probe, stepNamed(t, steps, tt.benchCase).Probe); diff != "" {
				t.Errorf("probe (-want +got):\n%s", diff)
			}
			isWanted := func(c results.BenchCase) bool { return c.Step == tt.benchCase && c.Settings == tt.settings }
			if !slices.ContainsFunc(cases, isWanted) {
				t.Errorf("no cell of the step has the settings %+v", tt.settings)
			}
		})
	}
}

// The default size always runs. A size at which no operation can wait shares the step of the default size.
func TestBenchSemaphoreSizes(t *testing.T) {
	req := BenchRequest{Probes: []string{"vote-write"}, Concurrency: []int{8}, Semaphores: []int{16, 15}}
	cases, steps, err := benchSteps(withDefaults(req))
	must(t, err)
	got := map[int]int{} // the size that runs, by the size of the test case
	for _, c := range cases {
		got[c.Semaphore] = stepNamed(t, steps, c.Step).Probe.(*probes.VoteWrite).Semaphore
	}
	if diff := cmp.Diff(map[int]int{15: 15, 16: 4096, 4096: 4096}, got); diff != "" || len(steps) != 2 {
		t.Errorf("%d steps, sizes (-want +got):\n%s", len(steps), diff)
	}
}

// Each group keeps its own size, unless the benchmark varies that.
func TestBenchOfSeveralGroups(t *testing.T) {
	w := newRequest(t, profiles.Default, severalGroups).Profile.Workload
	req := withDefaults(BenchRequest{Probes: []string{"workload"}, Workload: w})
	cases, steps, err := benchSteps(req)
	must(t, err)
	if diff := cmp.Diff(w, workloadOf(steps[0])); diff != "" || len(cases) != 1 || cases[0].Size != 0 {
		t.Errorf("cells %+v, workload (-want +got):\n%s", cases, diff)
	}
	req.Sizes = []units.Size{512}
	_, steps, err = benchSteps(req)
	must(t, err)
	for i, g := range workloadOf(steps[0]).Streams {
		if g.Size != 512 || w.Streams[i].Size == 512 {
			t.Errorf("group %s runs with %v, and the request has %v", g.Name, g.Size, w.Streams[i].Size)
		}
	}
}

func TestBenchDurations(t *testing.T) {
	for _, tt := range []struct {
		req   BenchRequest
		steps int
		each  time.Duration
	}{
		{BenchRequest{Semaphores: []int{4, 16, 4096}}, 33, 200 * ms},
		{BenchRequest{Semaphores: []int{4, 16, 4096}, Duration: 5 * time.Minute}, 33, 2570 * ms},
		{BenchRequest{}, 33, 200 * ms},
		{BenchRequest{Probes: []string{"fsync", "FSYNC"}}, 3, 2 * time.Second},
	} {
		_, steps, err := benchSteps(withDefaults(tt.req))
		must(t, err)
		if len(steps) != tt.steps || steps[0].Duration != tt.each {
			t.Errorf("%+v: %d steps with rounds of %v, want %d of %v",
				tt.req, len(steps), steps[0].Duration, tt.steps, tt.each)
		}
	}
}

// The announced time includes the setup of the stores, and a given duration is the whole time.
func TestBenchPlannedTime(t *testing.T) {
	grid := BenchRequest{Concurrency: []int{1, 8, 64}, Semaphores: []int{4, 16, 4096}}
	timed := grid
	timed.Duration = 5 * time.Minute
	for want, req := range map[time.Duration]BenchRequest{
		63 * time.Second: grid, // as measured on two CPUs
		5 * time.Minute:  timed,
	} {
		_, steps, err := benchSteps(withDefaults(req))
		must(t, err)
		if got, _ := runner.PlannedTime(steps); (got - want).Abs() > want/20 {
			t.Errorf("%+v: planned %v, want about %v", req, got, want)
		}
	}
}

// Every probe measures the metric of its test cases. They do not shrink, and all their rounds fit in the time limit.
func TestBench(t *testing.T) {
	all, _ := BenchProbes()
	v := largeVolume()
	v.simulate(t, func(t *testing.T) {
		runSteps = func(r runner.Runner, ctx context.Context, steps []runner.ProbeStep) (*runner.Result, error) {
			planned, _ := runner.PlannedTime(steps)
			shrinks := slices.ContainsFunc(steps, func(s runner.ProbeStep) bool { return s.Shrink })
			if shrinks || r.TimeLimit <= planned {
				t.Errorf("a step shrinks: %v; time limit %v for %v", shrinks, r.TimeLimit, planned)
			}
			return v.run(r, ctx, steps)
		}
		bench, err := Bench(t.Context(), withDefaults(BenchRequest{Probes: all, Concurrency: []int{2}}))
		must(t, err)
		if len(bench.Cases) != len(all) {
			t.Errorf("%d cells, want %d", len(bench.Cases), len(all))
		}
		for _, c := range bench.Cases {
			if n := len(bench.Rounds.OfStep(c.Step).Readings(c.Metric)); n != 3 {
				t.Errorf("%s has %d rounds of %s, want 3", c.Step, n, c.Metric)
			}
		}
	})
}

// A duration that is too short for three sizes of the I/O semaphore still measures the default size.
func TestShortBenchHasOneSize(t *testing.T) {
	largeVolume().simulate(t, func(t *testing.T) {
		for duration, want := range map[time.Duration]int{30 * time.Second: 18, 2 * time.Minute: 48} {
			bench, err := Bench(t.Context(), withDefaults(BenchRequest{Duration: duration}))
			must(t, err)
			if len(bench.Cases) != want {
				t.Errorf("%d cells in %v, want %d", len(bench.Cases), duration, want)
			}
		}
	})
}

func TestBenchInputs(t *testing.T) {
	for _, tt := range []struct {
		probes []string
		input  Input
		want   bool
	}{
		{nil, InputSemaphore, true},
		{nil, InputWorkload, false},
		{[]string{"fsync"}, InputCipher, false},
		{[]string{"fsync", "lastChecksum"}, InputCipher, true},
		{[]string{"workload"}, InputConcurrency, false},
		{[]string{"workload"}, InputCluster, false},
		{[]string{"catchup"}, InputWorkload, true},
	} {
		if used, err := BenchInputs(tt.probes); err != nil || (used&tt.input != 0) != tt.want {
			t.Errorf("%+v: inputs %b, error %v", tt, used, err)
		}
	}
	if got := ProbesWith(InputCluster); !slices.Equal(got, []string{"cluster", "catchup"}) {
		t.Errorf("the probes with a cluster are %q", got)
	}
}

func TestBenchErrors(t *testing.T) {
	nine, cluster := []int{1, 2, 3, 4, 5, 6, 7, 8, 9}, []string{"cluster"}
	r5 := runtest.Workload()
	r5.Streams[0].Replicas = 5
	for want, req := range map[string]BenchRequest{
		"5 replicas would run as 3": {Probes: cluster, Workload: r5},
		`did you mean "fsync"`:      {Probes: []string{"fsnc"}},
		"more than 64 test cases":   {Concurrency: nine, Sizes: []units.Size{1, 2, 3, 4, 5, 6, 7, 8}},
		"--duration 30s is too short": {
			Concurrency: nine, Ciphers: []string{"none", "aes", "chacha"}, Duration: 30 * time.Second,
		},
		"workload: must be 1B to 8MiB": {Probes: []string{"workload"}, Sizes: []units.Size{9 << 20}},
		"2.12.4 has no max_concurrent_io": {
			Probes: cluster, Semaphores: []int{4, 16}, Runner: runner.Runner{Server: installed("2.12.4")},
		},
	} {
		_, err := Bench(t.Context(), withDefaults(req))
		wantUsageError(t, err, want)
	}
}
