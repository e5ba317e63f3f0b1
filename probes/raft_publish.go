package probes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/internal/load"
	"storebench/results/measure"
)

const schedDelayHelp = "how late this machine woke an idle publisher; not caused by the volume, and no part of other metrics (open loop)"

// publish sends message n and returns the acknowledgement, which arrives once a quorum has it.
func (g *raftGroup) publish(n int64) (response []byte, err error) {
	stream := n % int64(len(g.subjects))
	g.inFlight[stream].Add(1)
	defer g.inFlight[stream].Add(-1)
	reply, err := g.nc.Request(g.subjects[stream], g.payload, publishTimeout)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, errors.New("the publish was refused: no leader")
	case err != nil:
		return nil, fmt.Errorf("publish: %w", err)
	case !isAck(reply.Data):
		return nil, errors.New("the publish was refused: " + errorText(reply.Data))
	}
	return reply.Data, nil
}

// isAck reports whether the response to a publish is a success.
func isAck(response []byte) bool { return !bytes.Contains(response, []byte(`"error"`)) }

// publishTimeout is the default of JetStream clients.
const publishTimeout = 5 * time.Second

// errorText extracts the description from an error response.
func errorText(response []byte) string {
	_, text, _ := strings.Cut(string(response), `"description":"`)
	text, _, _ = strings.Cut(text, `"`)
	return cmp.Or(text, "an error without a description")
}

// runLoad publishes for warmup plus duration. Failed publishes are counted in the outcome and are
// not an error.
func (g *raftGroup) runLoad(ctx context.Context, pacer load.Pacer, warmup, duration time.Duration, observe func(worker int, from, end time.Duration)) (load.Outcome, error) {
	_, closed := pacer.(load.Closed)
	return load.Run(ctx, load.Config{
		Workers: g.params.Concurrency, Pacer: pacer, Warmup: warmup, Duration: duration, Grace: grace, Observe: observe,
		// The precise clock sleeps in the kernel and holds a P, which the goroutines that read the
		// acknowledgements need.
		Clock: load.NewTimerClock(),
	}, func(worker int, n int64) error {
		if closed {
			n = int64(worker) // each publisher uses one stream, as in block-write
		}
		_, err := g.publish(n)
		return err
	})
}

func (g *raftGroup) openLoop() load.Pacer { return load.Open{Rate: g.params.Rate} }

// publishMetrics returns the publish latency, the scheduling delay, and the number of unprovoked
// elections.
func (g *raftGroup) publishMetrics(ctx context.Context, metric string, start time.Time, stats measure.Context, o load.Outcome) []measure.Measurement {
	m := latencyMetric(metric, start, o.Elapsed, stats, o.Response)
	if g.params.Place == "follower" {
		m.Warnings = append(m.Warnings, "this volume was under a follower, and no publish waits for a follower while the other two servers keep up: this says nothing about the volume under a leader, which this server becomes when another one fails")
	}
	if g.params.Sync == "always" && g.followersInMemory() {
		m.Warnings = append(m.Warnings, "the other two servers stored in memory: on three volumes like this one a publish waits for a follower's flush as well, about twice as long")
	}
	if o.FirstError != nil {
		m.Warnings = append(m.Warnings, fmt.Sprintf("%d of %d publishes failed, the first with: %v", o.Failed, o.Done+o.Failed, o.FirstError))
	}
	measured := []measure.Measurement{m}
	if o.SchedDelay != nil {
		measured = append(measured, latencyMetric(metric+"_sched_delay", start, o.Elapsed, stats, o.SchedDelay))
	}
	return append(measured, g.leaderLosses(ctx, start, o.Elapsed, stats)...)
}
