package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/suggest"
	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// BenchRequest describes a benchmark. A benchmark consists of test cases: a test case is one probe with one combination
// of the listed values that affect it, such as fsync at concurrency 8.
type BenchRequest struct {
	Probes []string // see BenchProbes; empty for the default ones
	// Workload supplies the value of a setting whose list below is empty. Its server has been resolved; see
	// ResolveServer.
	Workload workload.Workload
	// Thresholds are those of the profile, by which a check would judge the workload.
	Thresholds  []profiles.Threshold
	Concurrency []int // empty for 1, 8 and 64
	Semaphores  []int // see semaphoreSizes
	Ciphers     []string
	Sizes       []units.Size
	Rounds      int
	Duration    time.Duration // of the whole benchmark on a healthy volume; 0 for about a minute
	Runner      runner.Runner
}

// comparesSizesByDefault reports whether the benchmark adds small sizes of the I/O semaphore of its own accord.
func (req BenchRequest) comparesSizesByDefault() bool {
	return len(req.Probes) == 0 && len(req.Semaphores) == 0
}

// Input is a bit set of the inputs of a benchmark. Each probe uses only some of them.
type Input int

// The inputs of a benchmark.
const (
	InputConcurrency Input = 1 << iota
	InputSize
	InputCipher
	InputSemaphore
	InputSync
	InputCompression
	InputLimits   // the settings of the streams, which determine their block size
	InputSubjects // the keys and the consumers of each stream
	InputWorkload // the streams and consumers
	InputCluster  // the binary and the memory directory of the test cluster

	inputsOfStores   = InputConcurrency | InputSize | InputCipher | InputSemaphore | InputSync | InputCompression
	inputsOfWorkload = inputsOfStores&^InputConcurrency | InputLimits | InputSubjects | InputWorkload
)

// benchProbe is a probe that a benchmark can run.
type benchProbe struct {
	name   string
	metric metrics.Metric // the latency that its table shows
	inputs Input
	// probe builds the probe for a test case. w already has its settings; see withSettings.
	probe func(w workload.Workload, s results.Settings) probes.Probe
}

// uses reports whether any of the given inputs affects p.
func (p benchProbe) uses(input Input) bool { return p.inputs&input != 0 }

// defaultProbes is the number of benchProbes, from the first, that run by default. They include vote-write,
// because only it holds the I/O semaphore during an fsync, and so shows what a slow fsync does.
const defaultProbes = 6

var benchProbes = []benchProbe{
	{"fsync", metrics.Fsync, InputConcurrency | InputSize, func(_ workload.Workload, s results.Settings) probes.Probe {
		return &probes.Fsync{Size: s.Size, Concurrency: s.Concurrency}
	}},
	{"block-write", metrics.BlockWrite, inputsOfStores, func(w workload.Workload, s results.Settings) probes.Probe {
		return &probes.BlockWrite{Stores: storesOf(w, s)}
	}},
	{
		"last-checksum", metrics.LastChecksum, InputConcurrency | InputCipher | InputSemaphore | InputLimits,
		func(w workload.Workload, s results.Settings) probes.Probe {
			// Every test case gets the block size of an encrypted stream. Without a cipher, only 8 bytes are read.
			encrypted := w
			encrypted.Server.Cipher = workload.CipherChaCha
			blockSize := probes.LargestBlockSize(encrypted)
			return &probes.LastChecksum{Server: w.Server, Concurrency: s.Concurrency, BlockSize: blockSize}
		},
	},
	{
		"write-full-state", metrics.WriteFullState, inputsOfStores | InputSubjects,
		func(w workload.Workload, s results.Settings) probes.Probe {
			return &probes.WriteFullState{Stores: storesOf(w, s), Subjects: probes.MostSubjects(w)}
		},
	},
	{
		"write-full-state-stall", metrics.WriteFullStateStall, inputsOfStores,
		func(w workload.Workload, s results.Settings) probes.Probe {
			return &probes.WriteFullStateStall{Stores: storesOf(w, s), Continuous: true}
		},
	},
	{
		"vote-write", metrics.VoteWrite, InputConcurrency | InputSemaphore,
		func(_ workload.Workload, s results.Settings) probes.Probe {
			return &probes.VoteWrite{Concurrency: s.Concurrency, Semaphore: s.Semaphore}
		},
	},
	{
		"fdatasync", metrics.Fdatasync, InputConcurrency | InputSize,
		func(_ workload.Workload, s results.Settings) probes.Probe {
			return &probes.Fdatasync{Size: s.Size, Concurrency: s.Concurrency}
		},
	},
	{"workload", metrics.BlockWrite, inputsOfWorkload, func(w workload.Workload, _ results.Settings) probes.Probe {
		return &probes.Workload{Emulation: probes.Emulation{Workload: w}}
	}},
	{"failover", metrics.Election, inputsOfWorkload, func(w workload.Workload, _ results.Settings) probes.Probe {
		return &probes.Failover{Emulation: probes.Emulation{Workload: w}}
	}},
	{
		"cluster", metrics.PublishAck, inputsOfWorkload | InputCluster,
		func(w workload.Workload, _ results.Settings) probes.Probe {
			return &probes.RealCluster{Workload: w, MaxStored: cmp.Or(w.Stored(), benchStored)}
		},
	},
	{
		"catchup", metrics.CatchupTime, inputsOfWorkload | InputCluster,
		func(w workload.Workload, _ results.Settings) probes.Probe {
			return &probes.Catchup{Workload: w, DefaultStored: benchStored, MaxStored: cmp.Or(w.Stored(), benchStored)}
		},
	},
}

// benchStored is the bytes that the streams of a real cluster keep, unless the workload specifies them.
const benchStored units.Size = 256 << 20

// storesOf returns the stores of a test case: one for each concurrent operation.
func storesOf(w workload.Workload, s results.Settings) probes.Stores {
	compression := w.Streams[0].Config.Compression
	return probes.Stores{Server: w.Server, Streams: s.Concurrency, Size: s.Size, Compression: compression}
}

// BenchProbes returns the names of the probes of a benchmark: all, and those that run by default.
func BenchProbes() (all, byDefault []string) {
	for _, p := range benchProbes {
		all = append(all, p.name)
	}
	return all, all[:defaultProbes]
}

// findProbes returns the named probes, each once, or the default ones.
func findProbes(names []string) (found []benchProbe, _ error) {
	if len(names) == 0 {
		return benchProbes[:defaultProbes], nil
	}
	known, _ := BenchProbes()
	for _, name := range names {
		i := indexOfName(known, name)
		if i < 0 {
			return nil, cmderr.Usagef("--probe %q: unknown step%s; expected one of %s",
				name, suggest.Hint(name, known), strings.Join(known, ", "))
		}
		if !slices.ContainsFunc(found, func(p benchProbe) bool { return p.name == known[i] }) {
			found = append(found, benchProbes[i])
		}
	}
	return found, nil
}

// BenchInputs returns the inputs that affect at least one of the named probes, or a usage error for an
// unknown name.
func BenchInputs(names []string) (used Input, err error) {
	found, err := findProbes(names)
	for _, p := range found {
		used |= p.inputs
	}
	return used, err
}

// ProbesWith returns the names of the probes that an input affects.
func ProbesWith(input Input) (names []string) {
	for _, p := range benchProbes {
		if p.uses(input) {
			names = append(names, p.name)
		}
	}
	return names
}

const (
	maxCases = 64 // per probe
	// Without a duration, the rounds share defaultBenchTime, but each lasts from minDefaultRound to
	// maxDefaultRound.
	defaultBenchTime = 20 * time.Second
	minDefaultRound  = 200 * ms
	maxDefaultRound  = 2 * time.Second
	// minRound is the shortest round that the user's duration must allow.
	minRound = 50 * ms
	// roundAllowance is what the time limit allows each round beyond its duration and its probe's overhead.
	roundAllowance = 10 * time.Second
)

// Bench measures each test case req.Rounds times. A test case runs as requested or not at all: its load is never
// reduced. An error means that there is no result; see runner.Runner.Run.
func Bench(ctx context.Context, req BenchRequest) (*results.Bench, error) {
	cases, steps, err := benchSteps(req)
	if err != nil && req.comparesSizesByDefault() {
		// The user did not ask for the small sizes, so they give way if the time or the test cases do not suffice.
		req.Semaphores = []int{req.Workload.Server.Semaphore}
		cases, steps, err = benchSteps(req)
	}
	if err != nil {
		return nil, cmderr.AsUsage(err)
	}
	r := req.Runner
	r.Notes = slices.Concat(r.Notes, clusterNotes(r, req.Workload.Server, steps))
	r.TimeLimit, _ = runner.PlannedTime(steps)
	for _, s := range steps {
		r.TimeLimit += time.Duration(s.Rounds) * (s.Probe.Info().Overhead + roundAllowance)
	}
	rec, err := runSteps(r, ctx, steps)
	if err != nil {
		return nil, err
	}
	thresholds := slices.DeleteFunc(slices.Clone(req.Thresholds), func(t profiles.Threshold) bool {
		return !t.When.Holds(req.Workload)
	})
	if len(thresholds) == 0 { // the answer of a benchmark needs some
		thresholds = profiles.ForVolume(req.Workload)
	}
	return &results.Bench{Recording: rec.Recording, Workload: req.Workload, Thresholds: thresholds, Cases: cases}, nil
}

// benchSteps returns the test cases of a benchmark, and their steps. The rounds have no warm-up: on a slow
// volume, most operations would begin during the warm-up and go unrecorded.
func benchSteps(req BenchRequest) (cases []results.BenchCase, steps []runner.ProbeStep, _ error) {
	selected, err := findProbes(req.Probes)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range selected {
		if p.uses(InputCluster) {
			if err := checkCluster(req); err != nil {
				return nil, nil, err
			}
		}
		probeCases := p.cases(req)
		if len(probeCases) > maxCases {
			return nil, nil, fmt.Errorf("%s has more than %d test cases: specify fewer values", p.name, maxCases)
		}
		shareSteps(probeCases)
		probeSteps, err := p.steps(req, probeCases)
		if err != nil {
			return nil, nil, err
		}
		cases = append(cases, probeCases...)
		steps = append(steps, probeSteps...)
	}

	length, err := benchRoundLength(req, steps)
	if err != nil {
		return nil, nil, err
	}
	for i := range steps {
		steps[i].Duration = length.Truncate(10 * ms)
		if cluster, ok := steps[i].Probe.(*probes.RealCluster); ok {
			cluster.Duration = steps[i].Duration
		}
	}
	return cases, steps, nil
}

// shareSteps gives the test cases in which no operation can wait for the I/O semaphore the step of the same test case
// with the default size. Measuring them separately would take time, and show only noise.
func shareSteps(cases []results.BenchCase) {
	const operationsPerStream = 2 // the timed operation, and a sync or another background task
	for i, c := range cases {
		needed := operationsPerStream * c.Concurrency
		neverWaits := c.Concurrency > 0 && min(c.Semaphore, upstream.DefaultConcurrentIO) >= needed
		if !neverWaits {
			continue
		}
		withDefault := c.Settings
		withDefault.Semaphore = upstream.DefaultConcurrentIO
		j := slices.IndexFunc(cases, func(other results.BenchCase) bool { return other.Settings == withDefault })
		if j >= 0 {
			cases[i].Step = cases[j].Step
		}
	}
}

// steps returns the steps of the test cases of p. They have no duration yet.
func (p benchProbe) steps(req BenchRequest, cases []results.BenchCase) ([]runner.ProbeStep, error) {
	var steps []runner.ProbeStep
	for _, sharing := range results.GroupBy(cases, func(c results.BenchCase) string { return c.Step }) {
		c := sharing[0]
		if len(sharing) > 1 {
			c.Semaphore = upstream.DefaultConcurrentIO
		}
		w := withSettings(req.Workload, c.Settings)
		if p.uses(InputWorkload) {
			if invalid := w.Validate(); len(invalid) > 0 {
				return nil, fmt.Errorf("%s: %s", c.Step, invalid[0].Reason)
			}
		}
		probe := p.probe(w, c.Settings)
		steps = append(steps, runner.ProbeStep{Name: c.Step, Probe: probe, Rounds: req.Rounds, Setup: benchSetup(probe)})
	}
	return steps, nil
}

// The time that a round spends on each concurrent operation besides measuring it, on a healthy volume and two CPUs.
const (
	storeSetup = 5 * ms // to create and remove a store
	// A block of lastChecksum is written, read when its store is reopened, and verified. The last batch of reads also
	// outlasts the round. With a cipher, each of these passes processes the whole block.
	plainBlockSetupPerMiB     = 2500 * time.Microsecond
	encryptedBlockSetupPerMiB = 12 * ms
)

// benchSetup returns the time that a round of probe needs besides its duration; see runner.ProbeStep.Setup. At a high
// concurrency, that is most of a benchmark.
func benchSetup(probe probes.Probe) time.Duration {
	switch p := probe.(type) {
	case *probes.Fsync:
		return time.Duration(p.Concurrency) * storeSetup
	case *probes.BlockWrite:
		return time.Duration(p.Streams) * storeSetup
	case *probes.WriteFullState:
		return time.Duration(p.Streams) * storeSetup
	case *probes.WriteFullStateStall:
		return time.Duration(p.Streams) * storeSetup
	case *probes.LastChecksum:
		perMiB := plainBlockSetupPerMiB
		if p.Server.Encrypted() {
			perMiB = encryptedBlockSetupPerMiB
		}
		blockSetup := scaled(perMiB, float64(p.BlockSize)/(1<<20))
		return time.Duration(p.Concurrency) * (storeSetup + blockSetup)
	case *probes.Workload, *probes.Failover:
		return emulationSetup
	case *probes.RealCluster:
		return clusterSetup
	case *probes.Catchup:
		return p.EstimatedTime()
	}
	return 0
}

// benchRoundLength returns the length of every round of steps, which have no duration yet. It returns an
// error if req.Duration is too short for them.
func benchRoundLength(req BenchRequest, steps []runner.ProbeStep) (time.Duration, error) {
	totalRounds := len(steps) * req.Rounds
	durationGiven := req.Duration > 0
	if !durationGiven {
		length := max(defaultBenchTime/time.Duration(totalRounds), minDefaultRound)
		return min(length, maxDefaultRound), nil
	}
	overhead, _ := runner.PlannedTime(steps) // only setup and cleanup, since the rounds have no length yet
	length := (req.Duration - overhead) / time.Duration(totalRounds)
	if length < minRound {
		shortest := overhead + time.Duration(totalRounds)*minRound
		suggested := shortest.Truncate(time.Second) + time.Second
		return 0, fmt.Errorf("--duration %v is too short for %s with --rounds %d: use at least %v",
			req.Duration, units.Plural(len(steps), "test case"), req.Rounds, suggested)
	}
	return length, nil
}

// checkCluster returns an error if the test cluster would not run what req specifies.
func checkCluster(req BenchRequest) error {
	if len(req.Semaphores) > 0 && hasFixedSemaphore(req.Runner.Server) {
		return fmt.Errorf("--io-semaphore: nats-server %s has no max_concurrent_io "+
			"(it needs 2.12.14, 2.14.4 or later)", req.Runner.Server.Version)
	}
	for _, g := range req.Workload.Streams {
		if g.Replicated() && g.Replicas != testcluster.Size {
			return fmt.Errorf("%d replicas would run as %d in the test cluster: specify that many",
				g.Replicas, testcluster.Size)
		}
	}
	return nil
}

// cases returns each combination of the values that affect p, named by the settings that vary.
func (p benchProbe) cases(req BenchRequest) []results.BenchCase {
	w := req.Workload
	// These apply if req has no sizes or no ciphers.
	size := w.Streams[0].Size
	cipher := cmp.Or(w.Server.Cipher, workload.CipherNone)
	switch {
	case p.metric == metrics.Fsync, p.metric == metrics.Fdatasync:
		size = probes.SmallWrite
	case p.metric == metrics.LastChecksum:
		cipher = cmp.Or(w.Server.Cipher, workload.CipherChaCha)
	case p.uses(InputWorkload) && len(w.Streams) > 1:
		size = 0 // withSettings then leaves each stream group its own size
	}
	cases := []results.BenchCase{{Step: p.name, Probe: p.name, Metric: p.metric}}
	if p.uses(InputConcurrency) {
		cases = vary(cases, "concurrency", req.Concurrency, []int{1, 8, 64},
			func(s *results.Settings) *int { return &s.Concurrency })
	}
	if p.uses(InputSize) {
		cases = vary(cases, "size", req.Sizes, []units.Size{size},
			func(s *results.Settings) *units.Size { return &s.Size })
	}
	if p.uses(InputCipher) {
		cases = vary(cases, "cipher", req.Ciphers, []string{cipher},
			func(s *results.Settings) *string { return &s.Cipher })
	}
	if p.uses(InputSemaphore) {
		cases = vary(cases, "io-semaphore", p.semaphoreSizes(req), nil,
			func(s *results.Settings) *int { return &s.Semaphore })
	}
	return cases
}

// semaphoreSizes returns the sizes of the I/O semaphore with which p runs, in ascending order. They include
// nats-server's default, because the others are judged against it.
func (p benchProbe) semaphoreSizes(req BenchRequest) []int {
	ofWorkload := []int{req.Workload.Server.Semaphore}
	if p.uses(InputCluster) && hasFixedSemaphore(req.Runner.Server) {
		return ofWorkload
	}
	sizes := req.Semaphores
	switch {
	case req.comparesSizesByDefault():
		sizes = []int{4, 16, req.Workload.Server.Semaphore} // older servers have 4 to 16
	case len(sizes) == 0:
		sizes = ofWorkload
	}
	sizes = append(slices.Clone(sizes), upstream.DefaultConcurrentIO)
	slices.Sort(sizes)
	return sizes
}

// vary returns a copy of each test case for each distinct value of one setting. If values is empty, it uses
// defaults. With several values, it appends name=value to the names of the test cases' steps.
func vary[T comparable](
	cases []results.BenchCase, name string, values, defaults []T, setting func(*results.Settings) *T,
) (varied []results.BenchCase) {
	if len(values) == 0 {
		values = defaults
	}
	distinct := results.GroupBy(values, func(v T) T { return v })
	for _, c := range cases {
		for _, same := range distinct {
			value := same[0]
			benchCase := c
			*setting(&benchCase.Settings) = value
			if len(distinct) > 1 {
				benchCase.Step += fmt.Sprintf(" %s=%v", name, value)
			}
			varied = append(varied, benchCase)
		}
	}
	return varied
}

// withSettings returns a copy of w with the settings of a test case. A zero setting keeps the value that w has.
func withSettings(w workload.Workload, s results.Settings) workload.Workload {
	w = w.Clone()
	w.Server.Cipher = cmp.Or(s.Cipher, w.Server.Cipher)
	w.Server.Semaphore = cmp.Or(s.Semaphore, w.Server.Semaphore)
	for i := range w.Streams {
		w.Streams[i].Size = cmp.Or(s.Size, w.Streams[i].Size)
	}
	w.Normalize()
	return w
}
