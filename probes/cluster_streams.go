package probes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/results/measure"
)

// errRequestTimeout is wrapped in the error for requests that a cluster did not answer in time.
var errRequestTimeout = errors.New("timed out")

// withRequestTimeout calls fn with a deadline, and wraps errRequestTimeout if it expires.
func withRequestTimeout(ctx context.Context, fn func(context.Context) error) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := fn(timeoutCtx)
	if err != nil && ctx.Err() == nil && errors.Is(timeoutCtx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w after %v: %w", errRequestTimeout, requestTimeout, err)
	}
	return err
}

// setupStreams creates the streams, moves the leaders into place, and returns the time of the move.
func (rc *raftCluster) setupStreams(ctx context.Context) (measure.Round, error) {
	js, err := rc.connect(witness)
	if err != nil {
		return measure.Round{}, err
	}
	rc.js, rc.publisher = js, jsload.NewPublisher(rc.layout, js)
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	err = withRequestTimeout(ctx, rc.createStreams)
	if err == nil && rc.leader == target {
		err = rc.consume(ctx, &jsload.Consumers{}, 1, witness)
	}
	var took time.Duration
	if err == nil {
		sampler.Stop()
		sampler, start = rc.env.StartSampler(rc.pids()...), time.Now()
		err = withRequestTimeout(ctx, func(ctx context.Context) (err error) {
			took, err = rc.moveLeaders(ctx)
			return err
		})
	}
	if err != nil {
		took = time.Since(start)
	}
	transfer := measure.Latency(metrics.LeaderTransfer, singleOp(took, err == nil))
	round := measure.NewRound(start, time.Since(start), sampler.Stop(), transfer)
	switch {
	case err == nil:
		rc.initialTerms, _ = rc.terms(ctx) // without them, leaders_lost is not measured
	case errors.Is(err, errRequestTimeout):
		warning, _, _ := strings.Cut(err.Error(), ": "+context.DeadlineExceeded.Error())
		round.Warnings, err = []string{warning}, nil
	}
	return round, err
}

// createStreams creates the streams while the witness leads the meta group, so that a slow volume
// does not delay it.
func (rc *raftCluster) createStreams(ctx context.Context) error {
	if _, err := rc.cluster.SetMetaLeader(ctx, witness); err != nil {
		return err
	}
	return rc.eachStream(func(s *jsload.Stream) error {
		if err := jsload.CreateStream(ctx, rc.js, rc.streamConfig(s)); err != nil {
			return fmt.Errorf("create a stream with %d replicas: %w", s.Group.Replicas, err)
		}
		return nil
	})
}

// eachStream calls fn for all streams, up to 64 at a time.
func (rc *raftCluster) eachStream(fn func(*jsload.Stream) error) error {
	var all errgroup.Group
	all.SetLimit(64)
	for _, s := range rc.layout.Streams {
		all.Go(func() error { return fn(s) })
	}
	return all.Wait()
}

// streamConfig returns the settings of s. An R1 stream is placed on the volume, by the tag of its server.
func (rc *raftCluster) streamConfig(s *jsload.Stream) jetstream.StreamConfig {
	config := s.JetStreamConfig()
	if !s.Group.Replicated() {
		config.Placement = &jetstream.Placement{Tags: []string{rc.cluster.Node(target).Name}}
	}
	return config
}
