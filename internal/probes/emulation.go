package probes

import (
	"cmp"
	"context"
	"math"
	"path/filepath"
	"slices"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/emulator"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// Emulation is the part that the probes which run package emulator share. It fits the workload to the machine.
type Emulation struct {
	Workload workload.Workload
	// Fraction is the part of the rates, streams, consumers and keys that runs; 0 means all. Fit sets it.
	Fraction float64
	// LimitedBy is the resource that is too small for a larger Fraction. Fit sets it.
	LimitedBy measure.Resource
	// Duration is the length of a round. A longer round reaches more blocks. Fit sets it.
	Duration time.Duration
	// SampleBytes limits the values with which KV buckets are filled, and also the old blocks that gets,
	// puts and a catch-up load; 0 means the maximum. Fit sets it.
	SampleBytes int64
	// CPUsSuffice reports that an earlier run has measured enough spare CPU time for the whole workload.
	CPUsSuffice bool
	// BesideLiveData limits the rate at which the streams are filled, and leaves out the bursts of I/O.
	BesideLiveData bool
	// CatchupVolumes is the number of volumes that run a catch-up together after their failover, or 0 for none.
	CatchupVolumes int
	// EndsOnSuspicion ends the steady load once the volume is likely to fail.
	EndsOnSuspicion bool
}

// maxAssets limits the streams and consumers with files. So many take 40 s to create at 3,000 IOPS.
const maxAssets = 4000

// config returns the configuration of the emulator.
func (p Emulation) config() emulator.Config {
	return emulator.Config{
		Workload: p.Workload, Fraction: p.runningFraction(), Duration: p.Duration, SampleBytes: p.sampleBytes(),
		BesideLiveData: p.BesideLiveData, CatchupVolumes: p.CatchupVolumes, EndsOnSuspicion: p.EndsOnSuspicion,
	}
}

// emulatorDir returns the store directory of a round's emulator.
func emulatorDir(env *Env) string { return filepath.Join(env.Dir, "workload") }

// open starts a server, and creates and fills its streams and consumers. It does not start the load.
// After an error, the caller has nothing to close.
func (p Emulation) open(ctx context.Context, env *Env) (*emulator.Emulator, error) {
	key := natsfs.NewKey()
	server, err := startServer(ctx, p.Workload.Server, emulatorDir(env), key)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	e := emulator.New(p.config(), server, key, env.Duration, env.Meter)

	var maxThroughput float64
	if p.BesideLiveData {
		maxThroughput = maxLiveBytesPerSecond
	}
	timeoutCtx, cancel := context.WithTimeoutCause(ctx, p.config().SetupTimeout(), ErrAborted)
	defer cancel()
	err = e.CreateAssets(timeoutCtx, maxThroughput)
	switch {
	case err == nil:
		return e, nil
	case timeoutCtx.Err() != nil: // stores are still being created, so they cannot be closed
		return nil, joinErrors(context.Cause(ctx), ErrAborted)
	}
	return nil, joinErrors(withVolumeError(ctx, env.Dir, err), e.Close(ctx))
}

// sampleEmulator starts sampling the system and the I/O semaphore of e. The function that it returns stops.
func sampleEmulator(env *Env, e *emulator.Emulator) (stop func() measure.SystemStats) {
	sampler := env.StartSampler()
	semaphoreBefore := e.Server().SemaphoreStats()
	return func() measure.SystemStats {
		stats := sampler.Stop()
		stats.Semaphore = toSemaphoreWaits(e.Server().SemaphoreStats().Sub(semaphoreBefore))
		return stats
	}
}

// runningFraction returns the fraction of the workload that runs: Fraction, or 1 if that is unset.
func (p Emulation) runningFraction() float64 { return cmp.Or(p.Fraction, 1) }

// sampleBytes returns SampleBytes or its default.
func (p Emulation) sampleBytes() int64 { return cmp.Or(p.SampleBytes, emulator.MaxSampleBytes) }

// addNeeds returns the Info of a probe with the needs of its emulation added.
func (p Emulation) addNeeds(info Info) Info {
	config := p.config()
	info.Footprint = info.Footprint.Plus(Footprint(config.Footprint()))
	info.Memory += config.Memory()
	info.ParallelIO += workload.Sum(config.ScaledWorkload(), workload.StreamGroup.AssetsWithFiles)
	info.Overhead += config.SetupTimeout() + config.CloseTimeout()
	info.NeedsCanary = true
	info.Fraction = p.Fraction
	info.LimitedBy = p.LimitedBy
	return info
}

// lacksSpace reports whether the emulation needs more space than the volume has.
func (p Emulation) lacksSpace(limits Limits) bool {
	bytes := p.config().Footprint().Bytes
	if limits.Thin { // a thin pool does not get back the blocks that the other large steps of a run have used
		const largeSteps = 3
		bytes *= largeSteps
	}
	return limits.Volume > 0 && bytes > limits.Volume
}

// shortage returns the first resource that is too small for the emulation, or "".
func (p Emulation) shortage(limits Limits) measure.Resource {
	availableCPUs := cmp.Or(limits.CPUs, assumedCPUs)
	switch {
	case !p.CPUsSuffice && p.config().CPUs() > measure.CPUBudget*availableCPUs:
		return measure.ResourceCPUs
	case p.lacksSpace(limits):
		return measure.ResourceSpace
	case workload.Sum(p.config().ScaledWorkload(), workload.StreamGroup.AssetsWithFiles) > maxAssets:
		return measure.ResourceSetupTime
	}
	return ""
}

// Fit implements Fitter. It lowers SampleBytes and then Fraction until the emulation is within limits. It
// returns a caveat only if some keys are left out, because reports already state the fraction with the
// demand.
//
// It ignores limits.Memory, so the runner refuses an emulation that lacks memory. Scaling down would hide
// failures: a container's limit often allows only a small part of the load, and a volume that failed under
// the whole load has passed under 15% of it.
func (p *Emulation) Fit(limits Limits) string {
	p.Duration = limits.Time
	// The sample shrinks first, because that does not lower the load.
	for p.lacksSpace(limits) && p.sampleBytes() > emulator.MinSampleBytes {
		p.SampleBytes = p.sampleBytes() / 2
	}
	p.lowerFraction(limits)
	p.roundFractionToStreams()
	return p.config().KeysCaveat()
}

// lowerFraction lowers Fraction in steps of about a tenth, until no resource is too small.
func (p *Emulation) lowerFraction(limits Limits) {
	const (
		step        = 0.9
		digits      = 2
		minFraction = 1e-5
	)
	for p.runningFraction() > minFraction {
		resource := p.shortage(limits)
		if resource == "" { // the emulation fits
			return
		}
		p.Fraction = units.RoundSignificant(step*p.runningFraction(), digits)
		p.LimitedBy = resource
	}
}

// roundFractionToStreams rounds Fraction down to a whole number of streams of the busiest group, so that each
// of those streams runs at its full rate. It changes nothing if that would leave no stream.
func (p *Emulation) roundFractionToStreams() {
	busiest := largestGroup(p.Workload, func(g workload.StreamGroup) float64 { return g.Rate })
	if streams := math.Floor(p.Fraction * float64(busiest.Count)); streams >= 1 {
		p.Fraction = streams / float64(busiest.Count)
	}
}

// largestGroup returns the group of w with the highest quantity. Of several such groups, it returns the
// first.
func largestGroup[T cmp.Ordered](w workload.Workload, quantity func(workload.StreamGroup) T) workload.StreamGroup {
	return slices.MaxFunc(w.Streams, func(a, b workload.StreamGroup) int {
		return cmp.Compare(quantity(a), quantity(b))
	})
}
