package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// MetaSnapshot measures snapshots of the meta group, led by the server on the volume.
type MetaSnapshot struct {
	Consumers int `param:"consumers" min:"0" max:"2000" help:"total durable consumers, spread over the streams"`
	raftParams
}

var _ = register(func() Probe { return &MetaSnapshot{Consumers: 43, raftParams: defaultRaft()} })

// Info implements Probe.
func (p *MetaSnapshot) Info() Info {
	consumers := consumerParams{Consumers: p.Consumers}
	return p.info(Info{
		Name:    "meta-snapshot",
		Topic:   "Raft group",
		Summary: "meta group snapshot latency in a 3-node cluster",
		Why:     "Every minute, the meta leader writes a snapshot of all stream and consumer assignments. Meanwhile none can be created, moved or deleted, and at 2 s nats-server logs a warning.",
		Metrics: []Metric{
			{Name: "total", Unit: measure.Seconds, Help: "snapshot latency under publish load; a failed snapshot counts as unfinished"},
			{Name: "generate", Unit: measure.Seconds, Help: "time to generate the snapshot (CPU and locks)"},
			{Name: "install", Unit: measure.Seconds, Help: "time to write the snapshot (disk)"},
			{Name: "total_alone", Unit: measure.Seconds, Help: "snapshot latency with no other load"},
			{Name: "generate_alone", Unit: measure.Seconds, Help: "time to generate the snapshot with no other load"},
			{Name: "install_alone", Unit: measure.Seconds, Help: "time to write the snapshot with no other load"},
			{Name: "ack", Unit: measure.Seconds, Help: "publish ack latency during snapshots, from the scheduled start"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
		},
		Footprint:           Footprint{Bytes: 2 * consumers.consumerBytes(), Files: 24 * int64(p.Consumers)},
		Overhead:            p.createTimeout() + 2*requestTimeout, // a stream update may time out in each half
		NeedsEmbeddedServer: true,
		InvalidReason:       p.invalidReason(),
	})
}

func (p *MetaSnapshot) invalidReason() string {
	if p.Placement == "follower" {
		return "snapshots are measured only on the meta leader; set placement to leader or all"
	}
	return ""
}

// Run implements Probe. The first half of the round has no load.
func (p *MetaSnapshot) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	if reason := p.invalidReason(); reason != "" {
		return nil, errors.New(reason)
	}
	return p.withRaft(ctx, env, p.leader(), nil, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
		setup, begin := env.StartSampler(rc.pids()...), time.Now()
		if err := rc.createConsumers(ctx, p.Consumers, p.createTimeout()); err != nil {
			return rc.setupFailed(ctx, begin, setup, err)
		}
		alone, err := rc.measureSnapshots(ctx, "_alone", env.Duration/2)
		if err != nil {
			return alone, err
		}
		var group errgroup.Group
		var out load.Outcome
		sampler, start := env.StartSampler(rc.pids()...), time.Now()
		group.Go(func() (err error) {
			out, err = rc.runLoad(ctx, rc.openLoop(), 0, env.Duration/2, nil)
			return err
		})
		loaded, err := rc.measureSnapshots(ctx, "", env.Duration/2)
		err = errors.Join(err, group.Wait())
		if out.Response != nil {
			loaded = append(loaded, rc.publishMetrics(ctx, "ack", start, sampler.Stop(), out)...)
		}
		return append(loaded, alone...), err
	})
}

// metaConcurrentCreates is the number of consumers that createConsumers creates at a time.
const metaConcurrentCreates = 16

// createTimeout returns the time allowed to create the consumers. One takes under 10 ms on healthy
// disks.
func (p *MetaSnapshot) createTimeout() time.Duration {
	return requestTimeout + time.Duration(p.Consumers)*50*time.Millisecond
}

// createConsumers creates n durable consumers, spread over the streams.
func (rc *raftCluster) createConsumers(ctx context.Context, n int, timeout time.Duration) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	group, timeoutCtx := errgroup.WithContext(timeoutCtx)
	group.SetLimit(metaConcurrentCreates)
	for i := range n {
		group.Go(func() error {
			name := consumerName(i)
			err := retryUntilLeader(timeoutCtx, func() error {
				_, err := rc.js.CreateConsumer(timeoutCtx, rc.names[i%len(rc.names)], jetstream.ConsumerConfig{Durable: name, AckPolicy: jetstream.AckExplicitPolicy})
				return err
			})
			if err != nil {
				return fmt.Errorf("create consumer %q: %w", name, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	var err error
	rc.initialTerms, err = rc.terms(ctx) // include the new groups
	return err
}

// setupFailed reports a setup that found no meta leader as an unfinished snapshot, and any other
// failure as an error.
func (rc *raftCluster) setupFailed(ctx context.Context, begin time.Time, sampler *measure.ContextSampler, err error) ([]measure.Measurement, error) {
	if ctx.Err() != nil || !isNoLeader(err) {
		return nil, withVolumeError(ctx, rc.env.Dir, err)
	}
	m := singleOpMetric("total", begin, time.Since(begin), sampler.Stop(), false)
	m.Warnings = append(m.Warnings, err.Error())
	return []measure.Measurement{m}, nil
}

// isNoLeader reports whether a request to the meta group timed out or was rejected for lack of a
// leader.
func isNoLeader(err error) bool {
	if apiErr, ok := errors.AsType[*jetstream.APIError](err); ok {
		return apiErr.Code == http.StatusServiceUnavailable
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrTimeout) || errors.Is(err, nats.ErrNoResponders)
}

// measureSnapshots takes snapshots back to back for duration. If the meta group stops accepting
// updates, or the server on the volume loses its leadership, it records an unfinished snapshot and
// stops.
func (rc *raftCluster) measureSnapshots(ctx context.Context, suffix string, duration time.Duration) ([]measure.Measurement, error) {
	s := &snapshotter{group: rc, total: measure.NewRecorder(1, duration), generate: measure.NewRecorder(1, duration), install: measure.NewRecorder(1, duration)}
	s.updater = streamUpdater{js: rc.js, config: rc.streamConfig(0)}
	sampler, start := rc.env.StartSampler(rc.pids()...), time.Now()
	var lost, err error
	var began time.Time
	for err == nil && lost == nil && time.Since(start) < duration && ctx.Err() == nil {
		began = time.Now()
		lost, err = s.take(ctx, start)
	}
	elapsed, stats := time.Since(start), sampler.Stop()
	total := latencyMetric("total"+suffix, start, elapsed, stats, s.total.Distribution())
	if lost != nil {
		d := total.Rounds[0].Distribution
		d.Censor(elapsed.Seconds(), time.Since(began).Seconds(), 1)
		total.Warnings = append(total.Warnings, lost.Error())
	}
	return []measure.Measurement{
		total,
		latencyMetric("generate"+suffix, start, elapsed, stats, s.generate.Distribution()),
		latencyMetric("install"+suffix, start, elapsed, stats, s.install.Distribution()),
	}, cmp.Or(context.Cause(ctx), err)
}

// snapshotter takes snapshots of the meta group and records their latencies.
type snapshotter struct {
	group                    *raftCluster
	updater                  streamUpdater
	total, generate, install *measure.Recorder
}

// take updates a stream and takes a snapshot. lost is set if that failed for lack of a leader.
func (s *snapshotter) take(ctx context.Context, start time.Time) (lost, err error) {
	if err := s.updater.update(ctx); err != nil {
		if isNoLeader(err) {
			return err, nil
		}
		return nil, err
	}
	var reply natsfs.NodeReply
	if err := s.group.cluster.Node(target).Do(ctx, natsfs.NodeCommand{Op: natsfs.CommandMetaSnapshot}, &reply); err != nil {
		return nil, err
	}
	switch apiErr := fmt.Errorf("snapshot the meta group: %s", reply.Error); {
	case reply.NotLeader:
		return apiErr, nil
	case reply.Error != "":
		return nil, withVolumeError(ctx, s.group.env.Dir, apiErr)
	case reply.Skipped: // the update is not applied yet
		return nil, nil
	}
	end := time.Since(start)
	for r, seconds := range map[*measure.Recorder]float64{s.total: reply.Generate + reply.Install, s.generate: reply.Generate, s.install: reply.Install} {
		r.Shard(0).Record(end, time.Duration(seconds*float64(time.Second)))
	}
	return nil, nil
}
