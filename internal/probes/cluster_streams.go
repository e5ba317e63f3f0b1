package probes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results/measure"
	"storebench/internal/sys/sampling"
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

// setupStreams creates the streams and moves their leaders into place. It returns a round with the time of
// the leader transfer. If either phase times out, the transfer counts as unfinished, the round has a warning,
// and the error is nil.
func (rc *raftCluster) setupStreams(ctx context.Context) (measure.Round, error) {
	js, err := rc.cluster.JetStream(witnessServer, requestTimeout)
	if err != nil {
		return measure.Round{}, err
	}
	rc.js = js
	rc.publisher = jsload.NewPublisher(rc.layout, js)

	// The round covers the creation only if that fails.
	sampler := rc.env.StartSampler(rc.pids()...)
	start := time.Now()
	if err := rc.createAssets(ctx); err != nil {
		return failedSetupRound(start, sampler, err)
	}
	sampler.Stop()

	sampler = rc.env.StartSampler(rc.pids()...)
	start = time.Now()
	var transferTime time.Duration
	err = withRequestTimeout(ctx, func(ctx context.Context) (err error) {
		transferTime, err = rc.moveLeaders(ctx)
		return err
	})
	if err != nil {
		return failedSetupRound(start, sampler, err)
	}
	const finished = true
	transfer := measure.Latency(metrics.LeaderTransfer, singleOp(transferTime, finished))
	round := measure.NewRound(start, time.Since(start), sampler.Stop(), transfer)
	rc.initialTerms, _ = rc.terms(ctx) // without them, leaders_lost is not measured
	return round, nil
}

// failedSetupRound stops sampler, and returns a round with an unfinished leader transfer. A timeout becomes
// a warning of the round; any other err is returned.
func failedSetupRound(start time.Time, sampler *sampling.Sampler, err error) (measure.Round, error) {
	const finished = false
	transfer := measure.Latency(metrics.LeaderTransfer, singleOp(time.Since(start), finished))
	round := measure.NewRound(start, time.Since(start), sampler.Stop(), transfer)
	if !errors.Is(err, errRequestTimeout) {
		return round, err
	}
	// The warning already says that the request timed out, so Go's own text for that is cut off.
	warning, _, _ := strings.Cut(err.Error(), ": "+context.DeadlineExceeded.Error())
	round.Warnings = []string{warning}
	return round, nil
}

// createAssets creates the streams and, if the target is to lead them, starts their consumers.
func (rc *raftCluster) createAssets(ctx context.Context) error {
	if err := withRequestTimeout(ctx, rc.createStreams); err != nil {
		return err
	}
	if rc.leader != targetServer {
		return nil
	}
	const connections = 1
	return rc.startConsumers(ctx, &jsload.Consumers{}, connections, witnessServer)
}

// createStreams creates the streams while the witness leads the meta group, so that a slow volume
// does not delay the creation.
func (rc *raftCluster) createStreams(ctx context.Context) error {
	if _, err := rc.cluster.SetMetaLeader(ctx, witnessServer); err != nil {
		return err
	}
	return rc.eachStream(func(s *jsload.Stream) error {
		if err := jsload.CreateStream(ctx, rc.js, rc.streamConfig(s)); err != nil {
			return fmt.Errorf("create a stream with %d replicas: %w", s.Group.Replicas, err)
		}
		return nil
	})
}

// eachStream calls fn for all streams concurrently, and returns the first error.
func (rc *raftCluster) eachStream(fn func(*jsload.Stream) error) error {
	const maxConcurrent = 64
	var calls errgroup.Group
	calls.SetLimit(maxConcurrent)
	for _, s := range rc.layout.Streams {
		calls.Go(func() error { return fn(s) })
	}
	return calls.Wait()
}

// streamConfig returns the settings of s. An R1 stream is placed on the volume, by the tag of its server.
func (rc *raftCluster) streamConfig(s *jsload.Stream) jetstream.StreamConfig {
	config := s.JetStreamConfig()
	if !s.Group.Replicated() {
		config.Placement = &jetstream.Placement{Tags: []string{rc.cluster.Node(targetServer).Name}}
	}
	return config
}
