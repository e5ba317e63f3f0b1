package rehearsal

// This file has the phases of the script, and the comparison of the replicas at its end.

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
		wasDisrupted := stream.dependsOn(s.plan.target, old) && p.Name != measure.SteadyPhase
		if old >= 0 && current >= 0 && current != old && !wasDisrupted {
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
		return !stream.dependsOn(target, s.latest.leaderOf(stream))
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
	s.announce("a server is killed, and restarts", s.restartTime(s.plan))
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
	err := s.awaitCatchup(ctx, p)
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
// In a replacement, it sets p.Copying.
func (s *script) awaitCatchup(ctx context.Context, p *measure.Phase) error {
	target := s.plan.target
	streams := s.plan.on(target)
	timeout := s.catchupTimeout(s.plan).Round(time.Second)
	var earlier survey
	var copyStart time.Time
	for start := s.now; ; {
		isLate := s.now.Sub(start) > timeout
		isHealthy := blocking.Sleep(ctx, pollInterval) == nil && s.env.Index == target && s.host.node.Healthy(ctx)
		hasCopied := copyStart.IsZero() && s.host.hasCopied()
		health, err := s.meet(ctx, serverState{Healthy: isHealthy, HasCopied: hasCopied}, nil)
		if err != nil {
			return err
		}
		if health[target].HasCopied {
			copyStart = s.now
		}
		if !copyStart.IsZero() {
			p.Copying = s.now.Sub(copyStart).Seconds()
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
				timeout, s.Names[target], len(s.latest.behind(target, streams, s.latest)), len(streams))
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
	p.Served = s.latest.ledBytes(s.plan.on(s.plan.target))
	s.host.receives.Store(s.env.Index == s.plan.target)
	defer s.host.receives.Store(false)
	if err := s.rejoin(ctx, p); err != nil {
		return err
	}
	var planned, copied int64 // messages
	for _, stream := range s.plan.on(s.plan.target) {
		replica := s.latest[s.plan.target].Replicas[stream.Name]
		p.Copied += int64(replica.Bytes)
		copied += int64(replica.Messages)
		planned += stream.messages()
	}
	// A short max_age removes messages during the setup, in which nothing is published.
	s.result.Reduced = s.result.Reduced || copied < planned*3/4
	var suffice bool
	p.ColdLoads, suffice = s.latest.coldLoads(blockEnds, s.result.Reduced)
	if !suffice {
		s.result.AddGaps(measure.FewColdLoads)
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
		return s.latest.allAnswered() && s.latest.consumersAreLed(s.Workload) && slices.Max(v.Missing) == 0 && v.Undelivered == 0
	})
	killed, isKilled := errors.AsType[outOfMemoryError](err)
	switch {
	case isKilled:
		s.result.Phases[len(s.result.Phases)-1].OutOfMemory = killed
	case err != nil && !errors.Is(err, errTimeout):
		return err
	case !s.latest.allAnswered():
		s.result.Problem = "A server did not say which messages it has"
	case !s.latest.consumersAreLed(s.Workload):
		s.result.Problem = "A consumer had no leader at the end"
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
	return missing, s.latest.undelivered(s.plan.streams)
}
