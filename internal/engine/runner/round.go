package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes"
	"storebench/internal/results/measure"
	"storebench/internal/sys/linux"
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

// round runs one round of s and reports whether it ran. No round runs if the run is halted, the
// step is stopped, or time has run out. A failure becomes an incident in the result.
func (r *session) round(ctx context.Context, s *step) bool {
	if r.halted == nil && ctx.Err() != nil {
		r.halt(s.Name, s.roundsStarted, context.Cause(ctx))
	}
	if r.halted != nil || s.stopped {
		return false
	}
	available := time.Until(r.deadline) - cleanupTime
	needed := max(s.measuringTime(s.roundsStarted+1)+roundOverhead, s.maxRoundTime)
	if available < needed {
		r.stopOutOfTime(s)
		return false
	}
	r.runRound(ctx, s)
	return true
}

// runRound runs the next round of s, and records its failure.
func (r *session) runRound(ctx context.Context, s *step) {
	s.roundsStarted++
	p := Progress{Step: s.Name, Round: s.roundsStarted, Rounds: max(s.roundsStarted, s.Rounds)}
	p.RoundTime = s.expectedTime(s.roundsStarted, r.crowding)
	r.progress(p)
	start := time.Now()
	err := r.execute(ctx, s)
	s.maxRoundTime = max(s.maxRoundTime, time.Since(start))
	r.rounds++
	p.Done = true
	p.RoundTime = 0
	r.progress(p)
	if err != nil {
		r.recordFailure(ctx, s, err)
	}
}

// runWorker executes one round in a new worker process, and watches the volume for a hang until the
// worker has exited. A hang takes precedence over the round's own error, which is probes.ErrAborted if
// the round ended with writes in flight.
func (r *session) runWorker(ctx context.Context, s *step) error {
	in := r.roundInput(s)
	oomKillsBefore := linux.Host.OOMKills()
	p, err := roundTask.Start(s.Name, in)
	if err != nil {
		return err
	}
	if in.WithPeers {
		endRelay := r.leader.relayTo(p)
		defer endRelay()
	}
	watched, endWatch := watchForHang(ctx, r.primary(), p.PID())
	err = r.awaitRound(watched, p, s)
	err = r.explainKill(err, linux.Host.OOMKills()-oomKillsBefore)
	if exited := r.stopWorker(watched, p, err); !exited {
		r.warn("process %d of %s is still blocked in the kernel and was abandoned", p.PID(), s.Name)
		err = cmp.Or(err, context.Cause(watched), probes.ErrAborted)
	}
	hang := endWatch()
	if hang == nil && err != nil { // a hang that has only just begun may be why the round failed
		hang = testWrite(ctx, r.primary())
	}
	if err != nil {
		r.abortedDirs = append(r.abortedDirs, in.Name)
	}
	if hang != nil && isCorruption(err) { // a hang does not explain wrong data
		r.recordFailure(ctx, s, err)
	}
	return cmp.Or(hang, err)
}

// awaitRound records the measurements of a round's worker, and returns how the round ended.
func (r *session) awaitRound(ctx context.Context, p *worker.Process[roundEvent], s *step) error {
	sampler := startCPUSampler(p.PID())
	longest := s.measuringTime(s.roundsStarted)
	if s.Saturates {
		longest *= probes.MaxSaturationFactor
	}
	timeout := r.capToDeadline(longest + s.Probe.Info().Overhead + r.maxOverrun())
	aborted := false
	stopped := false
	err := p.Await(ctx, worker.Timeouts{Total: timeout}, func(m worker.Message[roundEvent]) {
		if m.Event.Live != nil && r.ObserveLive != nil {
			r.ObserveLive(*m.Event.Live)
		}
		if m.Event.Signal != "" {
			r.leader.out.Send(memberEvent{Signal: m.Event.Signal, Message: m.Event.Message})
		}
		if m.Event.Part != nil {
			r.announce(*m.Event.Part)
		}
		if m.Event.Rehearsal != nil {
			r.saveRehearsal(m.Event.Rehearsal)
		}
		r.record(s, m.Event.Rounds)
		r.record(r.canary(), m.Event.Canary)
		s.peakMemory = max(s.peakMemory, m.Event.PeakMemory)
		aborted = aborted || m.Event.Aborted
		stopped = stopped || m.Event.Stopped
	})
	err = discountCPUWait(err, sampler.Stop().CPUUse())
	if err == nil && stopped {
		return probes.ErrPeerStopped
	}
	if err == nil && aborted {
		return probes.ErrAborted
	}
	overran := isStall(err) && ctx.Err() == nil && !errors.Is(err, worker.ErrFrozen)
	if !overran {
		return err
	}
	return r.overrunError(s, timeout)
}

// announce shows the part of a round that has begun.
func (r *session) announce(part Progress) {
	if r.leader != nil {
		r.leader.out.Send(memberEvent{Part: &part})
		return
	}
	r.progress(part)
}

// saveRehearsal puts a rehearsal into the result. A member passes it on at once, because its host may be lost.
func (r *session) saveRehearsal(rehearsal *measure.Rehearsal) {
	if r.leader != nil {
		r.leader.out.Send(memberEvent{Rehearsal: rehearsal})
		return
	}
	r.result.Rehearsal = rehearsal
}

// overrunError returns the error for a round of s that was stopped after timeout. The volume is not to blame
// if the run's deadline left a cluster less time than it may need to form.
func (r *session) overrunError(s *step, timeout time.Duration) error {
	cause := errTimeLimit
	pastDeadline := !time.Now().Before(r.deadline)
	tooShortToForm := timeout < s.Warmup+s.Duration+formationTimeout
	if s.runsCluster() && pastDeadline && tooShortToForm {
		cause = errFormationTimeLimit
	}
	return fmt.Errorf("%w: stopped after %v", cause, timeout.Round(time.Millisecond))
}

// finishedExitGrace is how long a worker that has finished its round gets to exit by itself.
const finishedExitGrace = 2 * time.Second

// stopWorker ends a round's worker and reports whether it exited. A process cannot exit before its
// writes in flight have completed, so stopWorker waits for them until the deadline or the end of ctx.
func (r *session) stopWorker(ctx context.Context, p *worker.Process[roundEvent], roundErr error) (exited bool) {
	grace := worker.ExitGrace
	if roundErr == nil {
		grace = finishedExitGrace
	}
	if p.Stop(grace) {
		return true
	}
	select {
	case <-p.Exited:
		return true
	case <-ctx.Done():
	case <-time.After(time.Until(r.deadline) - cleanupTime):
	}
	return false
}

// soakSlices bounds the size of a soak's result file. It is roughly the number of time slices that are kept
// of each metric, and equals the number in one hour at full resolution.
const soakSlices = 36000

// roundInput returns the worker's input for the current round of s.
func (r *session) roundInput(s *step) roundInput {
	in := roundInput{
		Scratch:     r.primary().scratch,
		Name:        fmt.Sprintf("round-%d", r.rounds+1),
		AbortedDirs: r.abortedDirs,
		Probe:       portable{s.Probe},
		Duration:    s.durationOf(s.roundsStarted),
		Warmup:      s.Warmup,
		Canary:      r.canary() != nil,
		Device:      r.result.Volume.Device.Name,
		Servers:     r.primary().Servers,
		Server:      r.Server,
		Index:       r.index,
		WithPeers:   r.leader != nil && !r.leader.alone,
	}
	if s.runsCluster() {
		in.Memory = &r.memoryTarget().scratch
	}
	if r.Soak {
		in.MinSlice = max(time.Nanosecond, (r.TimeLimit-r.FinalTime)/soakSlices)
	}
	return in
}

// record adds rounds of s to the result.
func (r *session) record(s *step, rounds measure.Rounds) {
	recorded := &r.result.Rounds
	if r.leader != nil && r.leader.alone && s != r.canary() { // a stall counts at any time
		recorded = &r.result.Alone
	}
	for _, round := range rounds {
		round.Step = s.Name
		*recorded = append(*recorded, round)
	}
}
