package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"storebench/internal/engine/task"
	"storebench/internal/worker"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

var (
	errFull       = errors.New("out of free space")
	errLiveImpact = errors.New("fsync latency rose on a volume with live data")
	// errTimeLimit ends a round that overran its timeout while the volume still completed requests.
	// With more time it might have finished, so it is not a stall.
	errTimeLimit = errors.New("the round did not finish in time")
	// errFormationTimeLimit is errTimeLimit for a round in which even a healthy cluster might not have formed.
	errFormationTimeLimit = errors.New("too little time was left to form the cluster")
)

// formationTimeout is how long a healthy cluster may take to form; the probes use the same value.
const formationTimeout = 20 * time.Second

// Halted returns the reason why no more rounds may start, or nil.
func (r *Runner) Halted() error { return r.halted }

// HasTime reports whether another round of s fits in the remaining time.
func (r *Runner) HasTime(s *Step) bool {
	need := max(s.Duration+s.Warmup+RoundOverhead, s.MaxRoundTime)
	if s.Done == 0 && r.Similar != nil {
		for _, other := range r.Steps {
			if r.Similar(s, other) {
				need = max(need, other.MaxRoundTime)
			}
		}
	}
	return time.Until(r.Deadline)-CleanupTime >= need
}

// Round runs one round of s and reports whether it ran. It does not if the run is halted, the
// step is stopped, or time has run out. A failure becomes an incident in the result.
func (r *Runner) Round(ctx context.Context, s *Step) bool {
	if r.halted == nil && ctx.Err() != nil {
		r.halt(s.Title(), s.Done, context.Cause(ctx))
	}
	if r.halted != nil || s.Stopped {
		return false
	}
	if !r.HasTime(s) {
		r.stopOutOfTime(s)
		return false
	}
	s.Done++
	p := Progress{Step: s.Title(), Round: s.Done, Rounds: max(s.Done, s.Rounds)}
	r.progress(p)
	start := time.Now()
	err := r.Execute(ctx, s)
	s.MaxRoundTime = max(s.MaxRoundTime, time.Since(start))
	r.rounds++
	p.Done = true
	r.progress(p)
	if err != nil {
		r.recordFailure(ctx, s, err)
	}
	return true
}

// runWorker executes one round in a new worker process, and watches the volume for a hang until
// that has exited. It returns probes.ErrAborted if the round ended with writes in flight.
func (r *Runner) runWorker(ctx context.Context, s *Step) error {
	in := r.roundInput(s)
	p, err := roundTask.Start(s.Name, in)
	if err != nil {
		return err
	}
	watched, endWatch := watchForHang(ctx, r.primary(), p.PID())
	err = r.awaitRound(watched, p, s)
	if !r.drain(watched, p, err) {
		r.warn("process %d of %s is still blocked in the kernel and was abandoned", p.PID(), s.Title())
		err = cmp.Or(err, context.Cause(watched), probes.ErrAborted)
	}
	hang := endWatch()
	if hang == nil && err != nil {
		hang = testWrite(ctx, r.primary())
	}
	delete(r.abortedDirs, s.Name)
	if err != nil {
		r.abortedDirs[s.Name] = in.Name
	}
	return cmp.Or(hang, err)
}

// awaitRound records the measurements of a round's worker, and returns how the round ended.
func (r *Runner) awaitRound(ctx context.Context, p *worker.Process[roundEvent], s *Step) error {
	sampler := measure.StartContext("", p.PID())
	timeout := r.capToDeadline(s.Warmup + s.Duration + s.Info().Overhead + r.MaxOverrun)
	aborted := false
	err := p.Await(ctx, worker.Timeouts{Total: timeout}, func(m worker.Message[roundEvent]) {
		r.record(s, m.Event.Measurements)
		r.record(CanaryOf(r.Steps), m.Event.Canary)
		s.PeakMemory = max(s.PeakMemory, m.Event.PeakMemory)
		aborted = aborted || m.Event.Aborted
	})
	err = discountCPUWait(err, sampler.Stop().CPULost())
	if err == nil && aborted {
		return probes.ErrAborted
	}
	overran := isStall(err) && ctx.Err() == nil && !errors.Is(err, worker.ErrFrozen)
	if !overran {
		return err
	}
	cause := errTimeLimit
	pastDeadline := !time.Now().Before(r.Deadline)
	if s.Raft && pastDeadline && timeout < s.Warmup+s.Duration+formationTimeout {
		cause = errFormationTimeLimit
	}
	return fmt.Errorf("%w: stopped after %v", cause, timeout.Round(time.Millisecond))
}

// finishedExitGrace is how long a worker that has finished its round gets to exit by itself.
const finishedExitGrace = 2 * time.Second

// drain ends a round's worker and reports whether it exited. A process cannot exit before its
// writes in flight have completed, so drain waits for them until the deadline or the end of ctx.
func (r *Runner) drain(ctx context.Context, p *worker.Process[roundEvent], outcome error) (exited bool) {
	grace := task.ExitGrace
	if outcome == nil {
		grace = finishedExitGrace
	}
	if p.Stop(grace) {
		return true
	}
	select {
	case <-p.Exited:
		return true
	case <-ctx.Done():
	case <-time.After(time.Until(r.Deadline) - CleanupTime):
	}
	return false
}

// roundInput returns the worker's input for the current round of s.
func (r *Runner) roundInput(s *Step) roundInput {
	in := roundInput{
		Scratch: r.primary().scratch, Name: fmt.Sprintf("%s-%d-%d", s.Name, r.rounds, s.Done), AbortedDir: r.abortedDirs[s.Name],
		Probe: probes.Portable{Probe: s.Instance}, Duration: s.Duration, Warmup: s.Warmup,
		Device: r.result.Volume.Device.Name, Servers: r.primary().Servers, Cluster: r.clusterInput(s),
	}
	if canary := CanaryOf(r.Steps); canary != nil {
		in.Canary = &probes.Portable{Probe: canary.Instance}
	}
	if r.MaxSlices > 0 {
		in.MinSlice = max(time.Nanosecond, r.Deadline.Sub(r.result.Started)/time.Duration(r.MaxSlices))
	}
	return in
}

// clusterInput returns the server and the memory directory for a round of s, or nil if s has no cluster.
func (r *Runner) clusterInput(s *Step) *clusterInput {
	if !s.Raft {
		return nil
	}
	return &clusterInput{Program: r.ServerProgram, Version: r.ServerVersion, Memory: r.memory().scratch}
}

// record adds measurements to s, which may be nil.
func (r *Runner) record(s *Step, measured []measure.Measurement) {
	if s != nil && len(measured) > 0 {
		s.merge(measured)
	}
}

// stopOutOfTime stops a step, with an incident if it had too few rounds.
func (r *Runner) stopOutOfTime(s *Step) {
	s.Stopped = true
	if s.Done < s.Rounds && !(r.OneRoundSuffices && s.Done > 0) {
		r.addIncident(results.OutOfTime, s.Title(), s.Done+1, fmt.Errorf("only %d of %d rounds fit in the time limit of %v", s.Done, s.Rounds, r.MaxDuration))
	}
}

// recordAbort stops a step whose round was aborted on a slow volume. An informative step does not
// affect the verdict, so it gets no incident.
func (r *Runner) recordAbort(s *Step, cause error) {
	if r.ContinueAfterAbort {
		return
	}
	s.Stopped = true
	if !s.Informative {
		r.addIncident(results.Aborted, s.Title(), s.Done, fmt.Errorf("%w, so the step's remaining rounds were skipped", cause))
	}
}

// recordFailure records the error of a round, and stops the step or halts the run.
func (r *Runner) recordFailure(ctx context.Context, s *Step, err error) {
	we, fromWorker := errors.AsType[*worker.Error](err)
	switch {
	case errors.Is(err, worker.ErrTimeout), errors.Is(err, errCPUContention):
		r.halt(s.Title(), s.Done, err)
	case errors.Is(err, errFormationTimeLimit):
		s.Done--
		r.stopOutOfTime(s)
	case errors.Is(err, errTimeLimit):
		r.recordAbort(s, err)
	case errors.Is(err, probes.ErrAborted):
		r.recordAbort(s, errors.New("writes were still in flight at the end of the round"))
	case ctx.Err() != nil:
		r.halt(s.Title(), s.Done, context.Cause(ctx))
	case fromWorker && we.Kind == task.KindVolume:
		s.Stopped = true
		r.addIncident(results.VolumeError, s.Title(), s.Done, we)
	case fromWorker && we.Kind == task.KindSpace:
		r.halt(s.Title(), s.Done, fmt.Errorf("%w: %s", errFull, we.Text))
	default:
		s.Stopped = true
		r.addIncident(results.ToolError, s.Title(), s.Done, err)
	}
}

// halt prevents further rounds, and records the cause for the given step and round.
func (r *Runner) halt(step string, round int, cause error) {
	r.halted = cause
	we, fromWorker := errors.AsType[*worker.Error](cause)
	var kind results.IncidentKind
	switch {
	case errors.Is(cause, errCPUContention):
		kind = results.ToolError
	case errors.Is(cause, worker.ErrTimeout):
		kind = results.Stalled
	case errors.Is(cause, task.ErrReserve), errors.Is(cause, errFull), fromWorker && we.Kind == task.KindSpace:
		kind = results.Full
	case errors.Is(cause, errLiveImpact):
		kind = results.LiveImpact
	case fromWorker && we.Kind == task.KindVolume:
		kind = results.VolumeError
	case fromWorker:
		kind = results.ToolError
	default:
		kind, r.result.Interrupted = results.Interrupted, true
	}
	r.addIncident(kind, step, round, cause)
}
