package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/sys/randdata"
	"storebench/internal/sys/sampling"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// Canary makes one small durable write at a time. It runs alongside every other probe, and detects the
// stalls that those do not measure: during setup, cleanup and idle periods.
type Canary struct{}

// SmallWrite is the size of a write of the canary, and of etcd's benchmark; see Fdatasync.
const SmallWrite = 2300

// canaryInterval is the time between the starts of two writes on a fast volume.
const canaryInterval = 20 * time.Millisecond

const (
	// After a write, the canary pauses for pauseFactor times the minimum latency of the last two
	// rounds, so it occupies a fifth of a uniformly slow volume. Pausing after every slow write
	// would hide short slow periods. maxCanaryPause is shorter than any stall that matters.
	pauseFactor    = 4
	maxCanaryPause = time.Second
	// While a step measures, the canary writes only after the device has been idle for
	// idleThreshold, or has had requests in flight without a completion for stallThreshold. The
	// latter is longer because the fsync of a step's own large writes is not a stall.
	idleThreshold  = 200 * time.Millisecond
	stallThreshold = time.Second
	// abortedStallTimeout limits the wait for a stalled write after a step was aborted. It exceeds
	// the 2 s at which nats-server warns. The exit of the worker shows whether the volume recovers.
	abortedStallTimeout = 3 * time.Second
	// canaryRoundDuration is short so that a slow period can be matched with the system statistics
	// of the same second.
	canaryRoundDuration = time.Second
	// A step sets Info.NeedsCanary only if it has at most this many operations and bytes in flight.
	// At the 10 MB/s that the built-in profiles require, these bytes take under 2 s.
	maxCanaryQueueOps, maxCanaryQueueBytes = 16, 16 << 20
)

// Info implements Probe.
func (*Canary) Info() Info {
	return Info{Metrics: []metrics.Metric{metrics.IOStall}, Footprint: Footprint{Bytes: SmallWrite + 4096, Files: 1}}
}

// Run implements Probe. It runs the canary alone.
func (p *Canary) Run(ctx context.Context, env *Env) (rounds measure.Rounds, _ error) {
	h := p.Watch(filepath.Join(env.Dir, "canary"), env.Device, func(r measure.Round) { rounds = append(rounds, r) })
	_ = sleep(ctx, env.Warmup+env.Duration) // cancellation is reported below
	err := h.Stop(false)
	return rounds, errors.Join(context.Cause(ctx), err)
}

// CanaryTarget is the canary's interface to a volume, which may be simulated.
type CanaryTarget struct {
	Write     func() (cpuWait time.Duration, err error) // makes a small durable write; cpuWait is run-queue time
	Completed func() (requests uint64, more bool)       // see sampling.Completions
	Sample    func() (stop func() measure.SystemStats)  // samples system statistics until stop is called
}

// CanaryHandle controls a running canary.
type CanaryHandle struct {
	target  CanaryTarget
	step    atomic.Pointer[Info] // the step that is measuring, or nil
	writing chan struct{}        // a lock, held during a write
	stop    chan struct{}
	done    chan struct{}
	aborted atomic.Bool   // the step ended with writes in flight
	stepOps atomic.Uint64 // number of calls to NoteProgress

	report       func(measure.Round)
	ownRequests  uint64 // the fewest device requests that one write took; 0 before the first
	latest       deviceSample
	lastProgress deviceSample // when the volume last responded
	err          error        // the write error that stopped the canary

	minLatency time.Duration // in the last round
	nextPause  time.Duration
}

// Watch starts writing to file, on a volume backed by device, until Stop is called or a write
// fails. It reports each round as soon as it ends, so a stall is visible before the step finishes.
func (p *Canary) Watch(file string, device string, report func(measure.Round)) *CanaryHandle {
	return p.WatchVolume(newCanaryTarget(device, func() error {
		_, err := WriteDurably(file, SmallWrite)
		return err
	}), report)
}

// TimeSetup runs prepare, the setup that must precede Watch, and returns its error. A stall that began
// while no canary was running blocks prepare, so it is reported as a round if it lasts for
// stallThreshold. Shorter times are ignored, because prepare is more than one write.
func (*Canary) TimeSetup(prepare func() error, device string, report func(measure.Round)) error {
	h := &CanaryHandle{target: newCanaryTarget(device, prepare)}
	start, stopSampler := time.Now(), h.target.Sample()
	latency, _, err := h.timeWrite(start)
	if latency >= stallThreshold {
		recorder, observed := measure.NewRecorder(1, canaryRoundDuration), time.Since(start)
		recorder.Shard(0).RecordSpan(observed, latency, canaryInterval)
		stalls := measure.Latency(metrics.IOStall, recorder.Distribution())
		report(measure.NewRound(start, observed, stopSampler(), stalls))
	}
	return err
}

// newCanaryTarget returns a target that calls write and reads the counters of device.
func newCanaryTarget(device string, write func() error) CanaryTarget {
	completed := sampling.Completions(device)
	return CanaryTarget{
		Write: func() (time.Duration, error) {
			runtime.LockOSThread() // CPU wait is read per thread
			defer runtime.UnlockOSThread()
			before := sampling.ThreadCPUWait()
			err := write()
			return sampling.ThreadCPUWait() - before, err
		},
		Completed: completed,
		Sample:    func() func() measure.SystemStats { return sampling.StartSampler(device).Stop },
	}
}

// WatchVolume is like Watch, but writes to v.
func (*Canary) WatchVolume(v CanaryTarget, report func(measure.Round)) *CanaryHandle {
	h := &CanaryHandle{
		target: v, report: report, minLatency: maxCanaryPause / pauseFactor, nextPause: canaryInterval,
		writing: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
	go h.run()
	return h
}

// Stop makes a final write, reports the last round, and returns the error of a failed write. If the
// step was aborted, its writes are still in flight, so Stop waits for the final write only while the
// device is stalled, and at most for abortedStallTimeout. h may be nil.
func (h *CanaryHandle) Stop(aborted bool) error {
	if h == nil {
		return nil
	}
	h.aborted.Store(aborted)
	close(h.stop)
	<-h.done
	return h.err
}

// Pause waits for the current write, and then keeps the canary off a busy volume until resume is
// called. Without device statistics, the volume counts as busy unless step.NeedsCanary is set.
func (h *CanaryHandle) Pause(step Info) (resume func()) {
	h.step.Store(&step)
	h.writing <- struct{}{}
	<-h.writing
	return func() { h.step.Store(nil) }
}

// NoteProgress notes that an operation of the step has completed, which holds off the canary as a
// device completion does. This lets a step that times its own fsyncs set Info.NeedsCanary. It is
// safe for concurrent use, and h may be nil.
func (h *CanaryHandle) NoteProgress() {
	if h != nil {
		h.stepOps.Add(1)
	}
}

// run is the canary's goroutine. It runs rounds until Stop is called or a write fails.
func (h *CanaryHandle) run() {
	defer close(h.done)
	h.lastProgress = h.sample()
	for running := true; running && h.err == nil; {
		running, h.err = h.runRound()
	}
}

// deviceSample is a reading of the device's counters. requests counts completions, and is 0 without
// device statistics. stalledSince is when requests began to be in flight without any completing.
type deviceSample struct {
	at, stalledSince time.Time
	requests         uint64
	stepOps          uint64
	inFlight         bool
}

// sample reads the device's counters and stores the reading in h.latest.
func (h *CanaryHandle) sample() deviceSample {
	s := deviceSample{at: time.Now(), stepOps: h.stepOps.Load()}
	s.stalledSince = s.at
	s.requests, s.inFlight = h.target.Completed()
	if s.inFlight && h.latest.inFlight && s.requests == h.latest.requests {
		s.stalledSince = h.latest.stalledSince
	}
	h.latest = s
	return s
}

// runRound writes for canaryRoundDuration and reports whether the canary should continue.
func (h *CanaryHandle) runRound() (running bool, err error) {
	recorder, observed := measure.NewRecorder(1, canaryRoundDuration), time.Duration(0)
	start, stopSampler, until := h.lastProgress.at, h.target.Sample(), time.Now().Add(canaryRoundDuration)
	prevMin := h.minLatency
	h.minLatency = maxCanaryPause / pauseFactor
	for running = true; running && time.Now().Before(until); {
		running = h.sleep()
		began := time.Now()
		latency, wrote, err := h.maybeWrite()
		if err != nil {
			return false, err
		}
		if h.nextPause = canaryInterval; wrote || latency > 0 { // a write that is not recorded still loads the volume
			elapsed := time.Since(began)
			h.minLatency = min(h.minLatency, elapsed)
			h.nextPause = max(canaryInterval-elapsed, pauseFactor*min(prevMin, h.minLatency))
		}
		if !wrote {
			continue
		}
		now := h.sample()
		recorder.Shard(0).RecordSpan(now.at.Sub(start), latency, canaryInterval)
		observed += now.at.Sub(h.lastProgress.at)
		h.lastProgress = now
	}
	if observed > 0 {
		stalls := measure.Latency(metrics.IOStall, recorder.Distribution())
		h.report(measure.NewRound(start, observed, stopSampler(), stalls))
	}
	return running, nil
}

// sleep pauses until the next write and reports whether the canary should continue.
func (h *CanaryHandle) sleep() bool {
	select {
	case <-h.stop:
		return false
	case <-time.After(h.nextPause):
		return true
	}
}

// maybeWrite makes one write, unless a step is measuring and the volume is responding to it. That
// time is excluded from the canary's observed time.
func (h *CanaryHandle) maybeWrite() (latency time.Duration, wrote bool, err error) {
	h.writing <- struct{}{}
	defer func() { <-h.writing }()
	now := h.sample()
	step, noDevice := h.step.Load(), now.requests == 0
	if step != nil {
		threshold := idleThreshold
		deviceProgressed := now.requests != h.lastProgress.requests
		stepProgressed := !step.NeedsCanary || now.stepOps != h.lastProgress.stepOps
		if deviceProgressed || noDevice && stepProgressed {
			h.lastProgress = now
		} else if step.MeasuresDemand || now.inFlight && !step.SmallSyncs {
			threshold = stallThreshold
		}
		if now.at.Sub(h.lastProgress.at) < threshold {
			return 0, false, nil
		}
	}
	latency, wrote, err = h.timeWrite(now.stalledSince)
	if step != nil && noDevice && latency < stallThreshold { // it may have queued behind the step
		h.lastProgress = h.sample()
		return latency, false, err
	}
	return latency, wrote, err
}

// timeWrite makes a durable write and returns its latency, excluding CPU wait.
//
// If the device completes other requests meanwhile, the latency is the longest interval without a
// completion, because an fsync queues behind other writes on any volume. If the device is stalled
// from the start, the interval begins at since. If the step was aborted and no stall was observed,
// the latency is unknown.
func (h *CanaryHandle) timeWrite(since time.Time) (latency time.Duration, known bool, err error) {
	type result struct {
		at      time.Time
		cpuWait time.Duration
		err     error
	}
	initial, done := h.sample(), make(chan result, 1)
	last := initial
	go func() {
		cpuWait, err := h.target.Write()
		done <- result{time.Now(), cpuWait, err}
	}()
	for first := true; ; first = false {
		select {
		case e := <-done:
			completed := h.sample().requests
			if needed := completed - initial.requests; h.ownRequests == 0 || needed < h.ownRequests {
				h.ownRequests = needed
			}
			tail := e.at.Sub(last.at)
			// Completion times are unknown, so assume even spacing.
			if since := completed - last.requests; since > h.ownRequests {
				tail /= time.Duration(since - h.ownRequests + 1)
			}
			return max(0, max(latency, tail)-e.cpuWait), true, e.err
		case <-time.After(canaryInterval):
		}
		now := h.sample()
		switch {
		case now.requests > 0 && now.requests == last.requests: // stalled
			if first {
				last.at = since
			}
			if latency = max(latency, now.at.Sub(last.at)); h.aborted.Load() && latency >= abortedStallTimeout {
				return latency, true, nil
			}
		case h.aborted.Load():
			return latency, latency > 0, nil
		case now.requests-initial.requests > h.ownRequests:
			last = now
		}
	}
}

// WriteDurably writes size bytes at the start of a file and syncs them. It returns the latency of
// the fsync. Later calls overwrite in place, so they cause no journal commit that could delay other
// writers.
func WriteDurably(name string, size int64) (fsync time.Duration, err error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, fmt.Errorf("canary: %w", err)
	}
	_, err = f.Write(randdata.New(int(size)))
	written := time.Now()
	err = errors.Join(err, volume.SyncData(f))
	fsync = time.Since(written)
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, fmt.Errorf("canary: %w", err)
	}
	return fsync, nil
}
