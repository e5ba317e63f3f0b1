package rehearsal

// This file has the steps of the script before the first phase.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"storebench/internal/probes"
)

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
