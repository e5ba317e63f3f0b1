package rehearsal

// This file has the steps that every host runs.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"storebench/internal/probes"
	"storebench/internal/probes/blocking"
	"storebench/internal/results/measure"
)

// script is one host's part in a rehearsal. Only the director's clients run, and only its result is saved.
type script struct {
	*Probe
	plan    *plan
	env     *probes.Env
	cluster string
	host    *host
	clients *clients
	acks    *ackLog
	result  measure.Rehearsal

	// now is the director's time at the last meeting, and latest is the last survey.
	now    time.Time
	latest survey
}

// outOfMemoryError ends a rehearsal in which the kernel has killed the servers with these indexes.
type outOfMemoryError []int

func (e outOfMemoryError) Error() string { return "the kernel killed a server for lack of memory" }

// errTimeout ends a rehearsal whose servers did not reach a state in time.
var errTimeout = errors.New("timed out")

// run runs the whole rehearsal.
func (s *script) run(ctx context.Context) error {
	err := s.setUp(ctx)
	if killed, isKilled := errors.AsType[outOfMemoryError](err); isKilled {
		s.acks.nextPeriod(time.Now())
		return s.endPhase(ctx, measure.Phase{Name: measure.SteadyPhase, OutOfMemory: killed})
	}
	if err != nil {
		return err
	}
	type phase struct {
		name measure.PhaseName
		run  phaseFunc
	}
	phases := []phase{{measure.SteadyPhase, s.steady}, {measure.RestartPhase, s.restartInPlace}}
	if s.plan.replaces {
		phases = []phase{
			{measure.SteadyPhase, s.steady}, {measure.KillPhase, s.failOver},
			{measure.RestartPhase, s.restart}, {measure.ReplacePhase, s.replace},
		}
	}
	s.acks.nextPeriod(time.Now())
	for i, next := range phases {
		p := measure.Phase{Name: next.name}
		err := s.observe(ctx, &p, next.run)
		killed, isKilled := errors.AsType[outOfMemoryError](err)
		p.OutOfMemory = killed
		p.TimedOut = errors.Is(err, errTimeout)
		if err != nil && !isKilled && !p.TimedOut {
			return err
		}
		if err != nil || i == len(phases)-1 {
			s.clients.stopLoad()
		}
		if saveErr := s.endPhase(ctx, p); saveErr != nil || err != nil {
			return saveErr
		}
	}
	return s.verify(ctx)
}

// endPhase adds a phase to the result. The next one begins at once, so that every publish belongs to one.
func (s *script) endPhase(ctx context.Context, p measure.Phase) error {
	s.acks.nextPeriod(time.Now())
	s.result.Phases = append(s.result.Phases, p)
	return s.save(ctx)
}

// report is what a host says at a meeting.
type report struct {
	Now         time.Time
	OutOfMemory bool
	Failed      bool
	State       serverState
}

// meet waits for all hosts, and returns an error if a step has failed on any of them. own is the error of this one.
func (s *script) meet(ctx context.Context, state serverState, own error) (survey, error) {
	outOfMemory, err := s.host.check()
	own = errors.Join(own, err)
	reports, err := exchange(ctx, s.env, report{time.Now(), outOfMemory, own != nil, state})
	if err != nil {
		return nil, err
	}
	s.now = reports[s.plan.director].Now
	var states survey
	var killed outOfMemoryError
	for i, r := range reports {
		states = append(states, r.State)
		if r.OutOfMemory {
			killed = append(killed, i)
		}
	}
	switch {
	case killed != nil: // which explains any other failure
		return nil, killed
	case own != nil:
		return nil, own
	case slices.ContainsFunc(reports, func(r report) bool { return r.Failed }):
		<-ctx.Done() // that host reports its error, which stops the round everywhere
		return nil, context.Cause(ctx)
	}
	return states, nil
}

// onAll runs a step on every host.
func (s *script) onAll(ctx context.Context, step func(context.Context) error) error {
	_, err := s.meet(ctx, serverState{}, step(ctx))
	return err
}

// on runs a step on the host of one server, while the others wait.
func (s *script) on(ctx context.Context, server int, step func(context.Context) error) error {
	if server != s.env.Index {
		step = func(context.Context) error { return nil }
	}
	return s.onAll(ctx, step)
}

// survey asks all servers for their state.
func (s *script) survey(ctx context.Context) (err error) {
	s.latest, err = s.meet(ctx, s.host.state(ctx), nil)
	return err
}

// await surveys the servers until done returns true, and returns errTimeout if that takes too long.
func (s *script) await(ctx context.Context, timeout time.Duration, done func() bool) error {
	for start := s.now; s.now.Sub(start) < timeout; {
		if err := s.survey(ctx); err != nil || done() {
			return err
		}
		if err := blocking.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w after %v", errTimeout, timeout)
}

// pause lets some time pass, in which the servers are not asked anything.
func (s *script) pause(ctx context.Context, d time.Duration) error {
	for start := s.now; s.now.Sub(start) < d; {
		if err := s.onAll(ctx, func(ctx context.Context) error { return blocking.Sleep(ctx, 2*pollInterval) }); err != nil {
			return err
		}
	}
	return nil
}

// announce shows the part that begins, and the time that the rest should take.
func (s *script) announce(part string, left time.Duration) {
	if s.env.Index == s.plan.director {
		s.env.Announce("rehearsal: "+part, left)
	}
}

// save keeps what has been observed so far.
func (s *script) save(ctx context.Context) (err error) {
	s.result.Hosts, err = exchange(ctx, s.env, s.host.observed())
	if err == nil && s.env.Index == s.plan.director {
		s.acks.describe(&s.result)
		s.env.SaveRehearsal(&s.result)
	}
	return err
}

// setUp brings the cluster into the state of one that has run for long, and starts the load.
func (s *script) setUp(ctx context.Context) error {
	afterSetup := s.env.Duration + s.recoveryTime(s.plan)
	director := s.plan.director
	awaitReady := func(what string, streams []*stream) error {
		err := s.await(ctx, setupTimeout, func() bool { return s.latest.allHealthy() && s.latest.streamsAreLed(streams) })
		if errors.Is(err, errTimeout) {
			return fmt.Errorf("the servers did not %s within %v", what, setupTimeout)
		}
		return err
	}
	steps := []func() error{
		func() error { return s.survey(ctx) }, // which sets the time
		func() error { return awaitReady("form a cluster", nil) },
		func() error {
			s.announce("filling the streams", s.fillTime(s.plan)+setupTime+afterSetup)
			return s.onAll(ctx, func(ctx context.Context) error { return s.host.fill(ctx, s.now) })
		},
		func() error { return s.onAll(ctx, func(context.Context) error { return probes.Syncfs(s.env.Dir) }) },
		func() error {
			s.announce("starting the servers", setupTime+afterSetup)
			return s.on(ctx, director, s.clients.createStreams)
		},
		func() error { return awaitReady("create the streams", s.plan.streams) },
		func() error { return s.on(ctx, director, s.clients.publishLast) },
		func() error { return s.awaitFilled(ctx) },
		// A clean shutdown writes the snapshots from which the new server is caught up, and frees the memory of the setup.
		func() error { return s.onAll(ctx, s.shutDown) },
		func() error { return s.onAll(ctx, func(context.Context) error { return s.host.restart() }) },
		func() error { return awaitReady("start with their streams", s.plan.streams) },
		func() error { return s.awaitFilled(ctx) },
		func() error {
			return s.on(ctx, director, func(ctx context.Context) error { return s.clients.prepare(ctx, s.cluster) })
		},
		func() error { return s.onAll(ctx, func(context.Context) error { return s.host.evictOldBlocks() }) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	s.acks = newAckLog()
	s.clients.acks = s.acks
	go s.host.watch(ctx)
	go s.host.keepCold(ctx)
	if s.env.Index == director {
		s.clients.startLoad(ctx, s.env.Meter)
	}
	if err := s.pause(ctx, warmupTime); err != nil {
		return err
	}
	return s.survey(ctx)
}

func (s *script) shutDown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	return s.host.node.Shutdown(ctx)
}

// awaitFilled waits until every replica has the messages with which its stream starts.
func (s *script) awaitFilled(ctx context.Context) error {
	var lasts []int64
	for _, stream := range s.plan.streams {
		lasts = append(lasts, stream.last)
	}
	err := s.await(ctx, verifyTimeout, func() bool {
		missing, _ := s.compare(lasts)
		return slices.Max(missing) == 0
	})
	if errors.Is(err, errTimeout) {
		return errors.New("the servers did not recover the messages with which their streams were filled")
	}
	return err
}

// phaseFunc runs a phase, and fills in what only it can observe.
type phaseFunc func(context.Context, *measure.Phase) error

// observe runs a phase, and counts the streams that lose a leader other than the target meanwhile.
func (s *script) observe(ctx context.Context, p *measure.Phase, run phaseFunc) error {
	before := s.latest
	if err := run(ctx, p); err != nil {
		return err
	}
	if err := s.survey(ctx); err != nil {
		return err
	}
	for _, stream := range s.plan.streams {
		old, current := before.leaderOf(stream), s.latest.leaderOf(stream)
		wasKilled := old == s.plan.target && p.Name != measure.SteadyPhase
		if old >= 0 && current >= 0 && current != old && !wasKilled {
			p.LeadersLost++
		}
	}
	return nil
}

// steady runs the load on all servers.
func (s *script) steady(ctx context.Context, _ *measure.Phase) error {
	s.announce("steady load", s.env.Duration+s.recoveryTime(s.plan))
	return s.pause(ctx, s.env.Duration)
}

// killTarget kills the target, and begins the outage of the streams that depend on it. It returns the time of the kill.
func (s *script) killTarget(ctx context.Context) (time.Time, error) {
	target := s.plan.target
	affected := slices.DeleteFunc(s.plan.on(target), func(stream *stream) bool {
		leader := s.latest.leaderOf(stream)
		return survivesLoss(stream.Group) && leader >= 0 && leader != target
	})
	s.acks.beginOutage(time.Now(), affected)
	// The meeting makes sure that the director has begun the outage.
	if err := s.on(ctx, target, func(context.Context) error { return nil }); err != nil {
		return s.now, err
	}
	killed := s.now
	return killed, s.on(ctx, target, s.host.kill)
}

// settleTime is how long a new leader or a new route may take to reach the clients, and how long a phase goes on after that.
const settleTime = time.Second

// failOver kills the target, and waits for the new leaders.
func (s *script) failOver(ctx context.Context, p *measure.Phase) error {
	s.announce("a server is killed", s.recoveryTime(s.plan))
	killed, err := s.killTarget(ctx)
	if err != nil {
		return err
	}
	err = s.await(ctx, failoverTimeout, func() bool {
		elapsed := s.now.Sub(killed).Seconds()
		if p.Took == 0 && s.latest.streamsAreLed(s.plan.streams) {
			p.Took = elapsed
			s.acks.endOutage(time.Now().Add(settleTime))
		}
		if p.ConsumersTook == 0 && s.latest.consumersAreLed(s.Workload) {
			p.ConsumersTook = elapsed
		}
		return p.Took > 0 && p.ConsumersTook > 0
	})
	if err != nil {
		return err
	}
	return s.pause(ctx, 2*settleTime)
}

// restart starts the killed target on its store.
func (s *script) restart(ctx context.Context, p *measure.Phase) error {
	s.announce("it restarts", s.recoveryTime(s.plan)-failoverTime)
	return s.rejoin(ctx, p)
}

// restartInPlace kills the target and starts it again, if no stream can do without it.
func (s *script) restartInPlace(ctx context.Context, p *measure.Phase) error {
	s.announce("a server is killed, and restarts", restartTime)
	if _, err := s.killTarget(ctx); err != nil {
		return err
	}
	return s.rejoin(ctx, p)
}

// rejoin starts the target, and waits until it has caught up and has written its streams to the volume.
func (s *script) rejoin(ctx context.Context, p *measure.Phase) error {
	target := s.plan.target
	start := s.now
	if err := s.on(ctx, target, func(context.Context) error { return s.host.restart() }); err != nil {
		return err
	}
	err := s.awaitCatchup(ctx)
	if err == nil && p.Name == measure.ReplacePhase {
		err = s.on(ctx, target, func(context.Context) error { return probes.Syncfs(s.env.Dir) })
	}
	p.Took = s.now.Sub(start).Seconds()
	if err != nil {
		return err
	}
	s.acks.endOutage(time.Now().Add(settleTime))
	return s.pause(ctx, 2*settleTime)
}

// awaitCatchup waits until the target is healthy, and has every message that the others had a moment before.
func (s *script) awaitCatchup(ctx context.Context) error {
	target := s.plan.target
	streams := s.plan.on(target)
	var earlier survey
	for start := s.now; ; {
		isLate := s.now.Sub(start) > catchupTimeout
		isHealthy := blocking.Sleep(ctx, pollInterval) == nil && s.env.Index == target && s.host.node.Healthy(ctx)
		health, err := s.meet(ctx, serverState{Healthy: isHealthy}, nil)
		if err != nil {
			return err
		}
		// A survey takes the locks of the stores, so the others are asked only once the target calls itself healthy.
		if !health[target].Healthy && !isLate {
			continue
		}
		if err := s.survey(ctx); err != nil {
			return err
		}
		if s.latest[target].Healthy && len(s.latest.behind(target, streams, earlier)) == 0 {
			return nil
		}
		if isLate {
			s.result.Problem = fmt.Sprintf("After %v, the server of %s had not caught up with %d of its %d streams",
				catchupTimeout, s.Names[target], len(s.latest.behind(target, streams, s.latest)), len(streams))
			return errTimeout
		}
		earlier = s.latest
	}
}

// replace starts the target with an empty store.
func (s *script) replace(ctx context.Context, p *measure.Phase) error {
	copyTime := s.copyTime(s.plan)
	s.announce("it is replaced", rejoinTime+copyTime)
	blockEnds, err := s.prepareReplacement(ctx, copyTime)
	if err != nil {
		return err
	}
	s.host.receives.Store(s.env.Index == s.plan.target)
	defer s.host.receives.Store(false)
	if err := s.rejoin(ctx, p); err != nil {
		return err
	}
	for _, replica := range s.latest[s.plan.target].Replicas {
		p.Copied += int64(replica.Bytes)
	}
	var reached int
	for stream, end := range blockEnds {
		if beyond := int64(s.latest.fullest(stream).First) - end; beyond > 1 {
			reached++
			p.ColdLoads += 1 + int(beyond/stream.perBlock())
		}
	}
	if 2*reached < len(blockEnds) {
		s.result.Gaps = append(s.result.Gaps, measure.FewColdLoads)
	}
	return nil
}

// prepareReplacement removes the target with its store. On the director, it returns the result of clients.timeColdLoads.
func (s *script) prepareReplacement(ctx context.Context, copyTime time.Duration) (blockEnds map[*stream]int64, _ error) {
	const copyBegins = 3 * time.Second // after the start of the new server
	if _, err := s.killTarget(ctx); err != nil {
		return nil, err
	}
	if err := s.on(ctx, s.plan.target, func(context.Context) error { return s.host.node.Wipe() }); err != nil {
		return nil, err
	}
	if err := s.await(ctx, failoverTimeout, func() bool { return s.latest.streamsAreLed(s.plan.streams) }); err != nil {
		return nil, err
	}
	s.acks.endOutage(time.Now().Add(settleTime))
	// The meta group may have lost its leader too, and the limits cannot be changed until it has a new one.
	if err := s.on(ctx, s.plan.director, s.clients.awaitAPI); err != nil {
		return nil, err
	}
	if err := s.survey(ctx); err != nil {
		return nil, err
	}
	err := s.on(ctx, s.plan.director, func(ctx context.Context) (err error) {
		blockEnds, err = s.clients.timeColdLoads(ctx, s.latest, copyBegins, copyBegins+copyTime*2/3)
		return err
	})
	return blockEnds, err
}

// verify compares the replicas with the acks.
func (s *script) verify(ctx context.Context) error {
	s.announce("comparing the replicas", time.Second)
	var v measure.Verification
	lasts := make([]int64, len(s.plan.streams))
	for i, stream := range s.plan.streams {
		var messages int64
		messages, lasts[i] = s.acks.acked(stream)
		v.Acked += messages
	}
	all, err := exchange(ctx, s.env, lasts)
	if err != nil {
		return err
	}
	err = s.await(ctx, verifyTimeout, func() bool {
		v.Missing, v.Undelivered = s.compare(all[s.plan.director])
		return s.latest.allAnswered() && slices.Max(v.Missing) == 0 && v.Undelivered == 0
	})
	killed, isKilled := errors.AsType[outOfMemoryError](err)
	switch {
	case isKilled:
		s.result.Phases[len(s.result.Phases)-1].OutOfMemory = killed
	case err != nil && !errors.Is(err, errTimeout):
		return err
	case !s.latest.allAnswered():
		s.result.Problem = "A server did not say which messages it has"
	default:
		s.result.Verification = &v
	}
	return s.save(ctx)
}

// compare returns the messages that each server lacks, and those that consumers have yet to receive. lasts has the least
// that the last sequence of each stream must be.
func (s *script) compare(lasts []int64) (missing []int64, undelivered int64) {
	missing = make([]int64, s.plan.servers)
	for i, stream := range s.plan.streams {
		for _, server := range stream.holders {
			// Such a stream acknowledges what it has not written, so a kill is known to lose that.
			if !stream.Group.Async() || server != s.plan.target {
				missing[server] += s.latest.missing(server, stream, lasts[i])
			}
		}
	}
	for _, server := range s.latest {
		undelivered += server.Undelivered
	}
	return missing, undelivered
}
