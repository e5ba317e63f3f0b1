//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// readCase is a full store, the memory and the volume of its servers, and a load on its old messages.
type readCase struct {
	Kind       string     `json:"kind"`
	Messages   int        `json:"messages"` // or keys
	Size       units.Size `json:"size"`
	Replicas   int        `json:"replicas"`
	Cipher     string     `json:"cipher,omitempty"`
	Memory     units.Size `json:"memory"`
	Throughput int        `json:"throughput"` // of the volume, in MB/s
	Rate       int        `json:"rate"`       // puts or publishes per second
	GetRate    int        `json:"get_rate"`
	// Cold starts the load right after a reboot.
	Cold bool `json:"cold,omitempty"`
	// Aged overwrites random keys before the load, so that blocks hold deleted values and get compacted.
	Aged bool `json:"aged,omitempty"`
}

// fixedReadCases returns loads on both sides of what a gp3 volume sustains.
func fixedReadCases() (all []readCase) {
	onGP3 := func(kind string, rate, getRate int) readCase {
		return readCase{
			Kind: kind, Messages: 200_000, Size: 8 << 10, Replicas: 1,
			Memory: 1 << 30, Throughput: 125, Rate: rate, GetRate: getRate,
		}
	}
	for _, rate := range []int{8, 25, 35, 45, 60, 100} {
		all = append(all, onGP3(workload.KindKV, rate, 0))
	}
	for _, getRate := range []int{0, 8, 16, 22, 30} {
		all = append(all, onGP3(workload.KindStream, 300, getRate))
	}
	backlog := onGP3(workload.KindWorkQueue, 300, 0)

	cached := onGP3(workload.KindStream, 300, 30)
	cached.Memory = 8000 << 20

	cold := onGP3(workload.KindKV, 100, 0)
	cold.Memory = 8000 << 20
	cold.Cold = true

	aged := onGP3(workload.KindKV, 25, 0)
	aged.Messages = 75_000
	aged.Memory = 512 << 20
	aged.Aged = true

	// The miss ratio is least certain if a store only just fits.
	justFits := onGP3(workload.KindStream, 300, 100)
	justFits.Memory = 2560 << 20
	return append(all, backlog, cached, cold, aged, justFits)
}

// edgeReadCases returns loads near the failure threshold on the utilization of the throughput. Most of their volumes
// are slow, because a queue of block loads then takes longer to drain.
func edgeReadCases() []readCase {
	return []readCase{
		{
			Kind: workload.KindStream, Messages: 200_000, Size: 11 << 10, Replicas: 1, Cipher: workload.CipherChaCha,
			Memory: 1 << 30, Throughput: 63, Rate: 87, GetRate: 6,
		},
		{ // with a lower miss ratio, the reads come in bursts
			Kind: workload.KindStream, Messages: 100_000, Size: 11 << 10, Replicas: 1,
			Memory: 1 << 30, Throughput: 53, Rate: 87, GetRate: 8,
		},
		{
			Kind: workload.KindKV, Messages: 200_000, Size: 8 << 10, Replicas: 1,
			Memory: 1 << 30, Throughput: 58, Rate: 15,
		},
		{ // real servers read more than the model has
			Kind: workload.KindStream, Messages: 118_000, Size: 14 << 10, Replicas: 1, Cipher: workload.CipherAES,
			Memory: 1 << 30, Throughput: 90, Rate: 92, GetRate: 11,
		},
		{ // real servers read less than the model has
			Kind: workload.KindKV, Messages: 1_538_061, Size: 512, Replicas: 1,
			Memory: 512 << 20, Throughput: 125, Rate: 16, GetRate: 9,
		},
	}
}

// The variants of the generated cases, in their order.
const (
	replicatedVariant = iota
	smallValuesVariant
	encryptedVariant
	freeVariant
	readVariants
)

// generateReadCases returns a case of each variant. Each has its load in another quarter of the range of multiples of
// saturationRate. The stores are small enough to fill in about a minute on two CPUs.
func generateReadCases(seed uint64) (all []readCase) {
	const minMultiple, maxMultiple = 0.4, 2.5
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	for variant, quarter := range random.Perm(readVariants) {
		c := readCase{
			Kind:       []string{workload.KindKV, workload.KindStream}[random.IntN(2)],
			Size:       units.Size(between(4, 32)) << 10,
			Replicas:   1,
			Memory:     units.Size(128*between(4, 8)) << 20,
			Throughput: 5 * between(10, 30),
		}
		storedPercent := between(130, 250) // of the memory
		switch variant {
		case replicatedVariant:
			c.Replicas = 3
			c.Memory = 512 << 20
			c.Throughput = 5 * between(8, 16)
		case smallValuesVariant:
			c.Memory = 512 << 20
			storedPercent = between(130, 160)
			c.Size = units.Size(64 * between(3, 8))
			if c.Kind == workload.KindKV {
				// The index of the keys must fit in the server's heap.
				c.Size = units.Size(64 * between(8, 12))
			}
		case encryptedVariant:
			c.Cipher = []string{workload.CipherAES, workload.CipherChaCha}[random.IntN(2)]
		}
		c.Messages = int(c.Memory/c.recordSize()) * storedPercent / 100

		position := (float64(quarter) + random.Float64()) / readVariants
		accesses := c.saturationRate() * minMultiple * math.Pow(maxMultiple/minMultiple, position)
		getsPerServer := accesses
		c.Rate = between(50, 150)
		if c.Kind == workload.KindKV {
			getsPerServer = accesses * float64(between(20, 80)) / 100
			c.Rate = int(math.Ceil(accesses - getsPerServer))
		}
		c.GetRate = int(math.Ceil(getsPerServer * float64(max(1, c.Replicas-1))))
		all = append(all, c)
	}
	return all
}

// saturationRate estimates the random accesses per second at which a server saturates its volume. It only places
// the generated loads, and is independent of the model that check uses.
func (c readCase) saturationRate() float64 {
	const cacheFraction = 2.0 / 3 // of the memory
	// The limits set the block size, with or without encryption (autoTuneFileStorageBlockSize in stream.go).
	blockMB := 8.0
	if c.Kind == workload.KindKV {
		blockMB = 4
	}
	cacheMissRatio := 1 - cacheFraction*float64(c.Memory)/float64(c.liveSize())
	return float64(c.Throughput) / (cacheMissRatio * blockMB)
}

func (c readCase) String() string {
	name := fmt.Sprintf("%s, %d msg/s, %d gets/s, %d of %s, R%d, memory %s, %d MB/s",
		c.Kind, c.Rate, c.GetRate, c.Messages, c.Size, c.Replicas, c.Memory, c.Throughput)
	if c.Cipher != "" {
		name += ", " + c.Cipher
	}
	if c.Cold {
		name += ", cold"
	}
	if c.Aged {
		name += ", aged"
	}
	return name
}

// subject returns the subject of key n. A stream has only one.
func (c readCase) subject(n int) string {
	if c.Kind == workload.KindKV {
		return fmt.Sprintf("data.%08d", n)
	}
	return "data.events"
}

// recordSize returns the bytes of a message in a block (fileStoreMsgSize in nats-server's filestore.go).
func (c readCase) recordSize() units.Size { return c.Size + units.Size(30+len(c.subject(0))) }

// liveSize returns the bytes of the store without its deleted messages.
func (c readCase) liveSize() units.Size { return units.Size(c.Messages) * c.recordSize() }

// volume returns a gp3 volume with the case's throughput.
func (c readCase) volume() volumeSpec {
	spec := faulty("iops 3000 per 256KiB", "flush 1ms", fmt.Sprintf("bandwidth %dMB/s", c.Throughput))
	spec.size = max(4<<30, 3*int64(c.liveSize()))
	return spec
}

// workload returns the case as the workload of a profile, in YAML.
func (c readCase) workload() string {
	server := fmt.Sprintf("memory_limit: %s", c.Memory)
	if c.Cipher != "" {
		server += ", cipher: " + c.Cipher
	}
	var content string
	switch c.Kind {
	case workload.KindKV:
		content = fmt.Sprintf("keys: %d, config: {max_msgs_per_subject: 1}", c.Messages)
	case workload.KindWorkQueue:
		content = fmt.Sprintf("config: {retention: workqueue}, consumers: [{count: 1, lag: %ds}]", c.Messages/c.Rate)
	default:
		content = fmt.Sprintf("config: {max_bytes: %s}", c.liveSize())
	}
	const format = "{server: {%s}, streams: [{count: 1, replicas: %d, rate: %d, get_rate: %d, size: %s, %s}]}"
	return fmt.Sprintf(format, server, c.Replicas, c.Rate, c.GetRate, c.Size, content)
}

// readExperiment holds the flags of the random-reads experiment.
type readExperiment struct {
	*runner
	seed     uint64
	saveDir  string
	realOnly bool
	duration time.Duration
}

// newRandomReadsCmd returns the experiment that runs a stock server in a memory cgroup, with GOMEMLIMIT at 75% of its
// limit. A client fills the store, and then sends puts and direct gets to uniformly random keys. Only the kernel evicts
// pages. check then gets the same workload on an equal volume.
func newRandomReadsCmd(r *runner) *cobra.Command {
	e := &readExperiment{runner: r}
	cmd := r.command("random-reads", "Compare check with real servers whose store exceeds their memory (root; 4 min per case)", e.cases)
	cmd.Flags().Uint64Var(&e.seed, "seed", 4507, "generate the last four cases with seed `N`")
	cmd.Flags().StringVar(&e.saveDir, "save", "", "save the results in `DIR`, and reuse those of real servers that it has")
	cmd.Flags().BoolVar(&e.realOnly, "real-only", false, "measure the real servers, and do not run check")
	cmd.Flags().DurationVar(&e.duration, "time", 30*time.Second, "`TIME` of the load on the real servers")
	return cmd
}

func (e *readExperiment) cases(context.Context) (cases []testCase, _ error) {
	add := func(label string, c readCase) {
		expected := keepsPromise
		switch {
		case e.realOnly:
			expected = "a measurement"
		case c.Cold:
			expected = "WARN: " + string(metrics.WarmupWait)
		}
		run := func(ctx context.Context, t trial) (observation, error) { return e.compare(ctx, t, c) }
		cases = append(cases, testCase{label + ": " + c.String(), expected, run})
	}
	for _, c := range fixedReadCases() {
		add("fixed", c)
	}
	for i, c := range edgeReadCases() {
		add(fmt.Sprint("edge ", i+1), c)
	}
	for i, c := range generateReadCases(e.seed) {
		add(fmt.Sprint("drawn ", i+1), c)
	}
	return cases, nil
}

// compare runs a case on real servers, and then check on an equal volume.
func (e *readExperiment) compare(ctx context.Context, t trial, c readCase) (observation, error) {
	actual, err := e.loadOrMeasure(ctx, t, c)
	if err != nil {
		return observation{}, err
	}
	if e.realOnly {
		return observation{actual.String(), correct}, nil
	}
	run, err := e.checkWorkload(ctx, t, c.volume(), c.workload())
	if err != nil {
		return observation{}, err
	}
	v := evaluate.Run(run)
	observed := describeVerdict(v.Status, v.Findings)
	hasWarning := slices.ContainsFunc(v.Findings, isWarning)
	if hasWarning && v.Status != results.Warn {
		observed += "; " + describeVerdict(results.Warn, v.Findings)
	}
	if v.Demand != nil {
		observed += fmt.Sprintf("; read demand %.1f MB/s", v.Demand.ReadThroughput/1e6)
		if actual.sustained() && !c.Cold && actual.ReadThroughput > 0 {
			observed += fmt.Sprintf(", %.2f× the real reads", v.Demand.ReadThroughput/actual.ReadThroughput)
		}
	}
	observed += ". Real: " + actual.String()
	warnsOfWarmup := slices.ContainsFunc(v.Findings, func(f evaluate.Finding) bool {
		return isWarning(f) && f.Metric() == metrics.WarmupWait
	})
	return observation{observed, actual.grade(v.Status, warnsOfWarmup)}, t.save(results.File{Check: run.Whole()}, e.saveDir)
}

func isWarning(f evaluate.Finding) bool { return f.Outcome.Status() == results.Warn }

// grade compares a verdict of check with what the real servers did.
func (r readOutcome) grade(status results.Status, warnsOfWarmup bool) grade {
	switch {
	case r.Case.Cold: // no promise covers a cold cache
		return correctIf(status == results.Warn && warnsOfWarmup)
	case !r.sustained():
		return gradePromise(status, lostPublishes)
	case max(r.MaxAck, r.MaxGet) >= results.PassPromise.Ack.Seconds():
		return gradePromise(status, keptWarn)
	}
	return gradePromise(status, keptPass)
}

// loadOrMeasure returns the saved result of the real servers, or else measures and saves it. The name of a trial
// has every parameter of its case, so a changed case is measured again.
func (e *readExperiment) loadOrMeasure(ctx context.Context, t trial, c readCase) (readOutcome, error) {
	return reuse(e.saveDir, t.name+".real", func() (readOutcome, error) { return e.measureReads(ctx, t, c) })
}
