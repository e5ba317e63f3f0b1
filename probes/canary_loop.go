package probes

import (
	"time"

	"storebench/internal/metrics"
	"storebench/results/measure"
)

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
