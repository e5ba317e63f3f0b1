package probes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// errNotDone is in the error of what a cluster was asked for and did not do in time.
var errNotDone = fmt.Errorf("not done after %v", raftWait)

// inTime does something that raftWait bounds.
func inTime(ctx context.Context, do func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, raftWait)
	defer cancel()
	err := do(bounded)
	if err != nil && ctx.Err() == nil && errors.Is(bounded.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", errNotDone, err)
	}
	return err
}

// moveLeaders makes the streams, then moves their leaders to where they have to be, and says
// how long the latter took.
func (g *raftGroup) moveLeaders(ctx context.Context) (measure.Measurement, error) {
	var err error
	if g.nc, err = g.cluster.Connect(witness, false); err != nil {
		return measure.Measurement{}, err
	}
	if g.js, err = jetstream.New(g.nc, jetstream.WithDefaultTimeout(raftWait)); err != nil {
		return measure.Measurement{}, err
	}
	for i := range g.params.Streams {
		g.names, g.subjects = append(g.names, streamName(i)), append(g.subjects, streamSubject(i))
	}
	sampler, start := g.env.Measure(g.pids()...), time.Now()
	err = inTime(ctx, g.makeStreams)
	if err == nil {
		sampler, start = g.env.Measure(g.pids()...), time.Now()
		err = inTime(ctx, g.lead)
	}
	m := once(LeadersMoved, start, time.Since(start), sampler.Stop(), err == nil)
	switch {
	case err == nil:
		g.settled, err = g.terms(ctx)
	case errors.Is(err, errNotDone):
		what, _, _ := strings.Cut(err.Error(), ": "+context.DeadlineExceeded.Error())
		m.Warnings, err = append(m.Warnings, what), nil
	}
	return m, err
}

// makeStreams makes the streams while a witness leads the meta group, so that they are
// not the first thing that a slow volume is asked for.
func (g *raftGroup) makeStreams(ctx context.Context) error {
	if err := g.cluster.LeadMeta(ctx, witness); err != nil {
		return err
	}
	return g.eachStream(func(i int) error {
		err := untilLed(ctx, func() error {
			_, err := g.js.CreateOrUpdateStream(ctx, g.streamConfig(i))
			return err
		})
		if err != nil {
			return fmt.Errorf("create a stream with %d replicas: %w", natscluster.Size, err)
		}
		return nil
	})
}

// lead moves all leaders to where they have to be.
func (g *raftGroup) lead(ctx context.Context) error {
	if !g.params.alone {
		err := g.eachStream(func(i int) error { return g.cluster.LeadStream(ctx, g.nc, g.names[i], g.leader) })
		if err != nil {
			return err
		}
	}
	return g.cluster.LeadMeta(ctx, g.leader)
}

// eachStream does something for all streams at once.
func (g *raftGroup) eachStream(do func(i int) error) error {
	var all errgroup.Group
	for i := range g.names {
		all.Go(func() error { return do(i) })
	}
	return all.Wait()
}

// untilLed asks the meta group for something, and again where that has no leader at the
// moment, or one that has not heard of all servers yet, until ctx ends.
func untilLed(ctx context.Context, ask func() error) error {
	for {
		err := ask()
		var refused *jetstream.APIError
		if err == nil || ctx.Err() != nil || errors.As(err, &refused) && refused.Code != http.StatusServiceUnavailable && refused.ErrorCode != noPeers {
			return err
		}
		_ = wait(ctx, 100*time.Millisecond) // the next answer says that ctx has ended
	}
}

// noPeers is the error that a server knows too few others for a stream (JSClusterNoPeersErrF
// in nats-server's errors.json).
const noPeers jetstream.ErrorCode = 10005

func (g *raftGroup) streamConfig(i int) jetstream.StreamConfig {
	config := jetstream.StreamConfig{
		Name: g.names[i], Subjects: []string{g.subjects[i]}, Replicas: natscluster.Size, Storage: jetstream.FileStorage,
		MaxBytes: int64(g.params.MaxBytes), Discard: jetstream.DiscardOld,
	}
	if g.params.alone {
		config.Replicas, config.Placement = 1, &jetstream.Placement{Tags: []string{g.cluster.Node(g.leader).Name}}
	}
	if g.params.Compression == "s2" {
		config.Compression = jetstream.S2Compression
	}
	return config
}

// terms is who leads each group, as a witness sees it.
func (g *raftGroup) terms(ctx context.Context) (map[string]term, error) {
	streams, err := g.cluster.Node(witness).Raftz(ctx)
	if errors.Is(err, natscluster.ErrNoRaftz) {
		return g.leaders(ctx)
	}
	if err != nil {
		return nil, err
	}
	meta, err := g.cluster.Node(witness).MetaRaftz(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]term{}
	for _, groups := range []map[string]natscluster.Group{streams, meta} {
		for name, group := range groups {
			all[name] = term{group.Leader, group.Term}
		}
	}
	return all, nil
}

// leaders is who leads each stream and the meta group where servers do not tell the
// terms. A group that nobody answers for has no leader.
func (g *raftGroup) leaders(ctx context.Context) (map[string]term, error) {
	meta, err := g.cluster.Node(witness).MetaLeader(ctx)
	if err != nil {
		return nil, err
	}
	leaders := make([]string, len(g.names))
	_ = g.eachStream(func(i int) error {
		leaders[i], _ = g.cluster.StreamLeader(ctx, g.nc, g.names[i])
		return nil
	})
	all := map[string]term{"": {leader: meta}} // no stream has this name
	for i, name := range g.names {
		all[name] = term{leader: leaders[i]}
	}
	return all, context.Cause(ctx)
}

// losses counts the elections since the leaders were in place, for a round. There is no
// measurement where the servers do not tell.
func (g *raftGroup) losses(ctx context.Context, start time.Time, elapsed time.Duration, around measure.Context) []measure.Measurement {
	now, err := g.terms(ctx)
	if err != nil {
		return nil
	}
	lost := 0.0
	for name, was := range g.settled {
		is, there := now[name]
		switch {
		case !there:
		case is.number > was.number:
			lost += float64(is.number - was.number)
		case is.leader != was.leader:
			lost++
		}
	}
	return []measure.Measurement{single("leaders_lost", measure.Count, start, elapsed, around, lost)}
}

// changer gives a stream, which it makes where there is none, one description after
// another, so that the meta group has something to take a snapshot of.
type changer struct {
	js     jetstream.JetStream
	config jetstream.StreamConfig
	times  int
}

func (c *changer) change(ctx context.Context) error {
	c.times++
	c.config.Description = strconv.Itoa(c.times)
	if _, err := c.js.CreateOrUpdateStream(ctx, c.config); err != nil {
		return fmt.Errorf("change a stream, so that the meta group has something to take: %w", err)
	}
	return nil
}
