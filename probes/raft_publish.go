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

// schedDelayHelp is the help text of the cluster probes' _sched_delay metrics.
const schedDelayHelp = "scheduling delay of the load generator, excluded from other metrics (open loop)"

// publish sends message n and returns the acknowledgement, which arrives once a quorum has it.
func (rc *raftCluster) publish(n int64) (response []byte, err error) {
	stream := n % int64(len(rc.subjects))
	rc.inFlight[stream].Add(1)
	defer rc.inFlight[stream].Add(-1)
	reply, err := rc.nc.Request(rc.subjects[stream], rc.payload, publishTimeout)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, errors.New("publish rejected: no leader")
	case err != nil:
		return nil, fmt.Errorf("publish: %w", err)
	case !isAck(reply.Data):
		return nil, errors.New("publish rejected: " + errorText(reply.Data))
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
	return cmp.Or(text, "unknown error")
}

// runLoad publishes for warmup plus duration. Failed publishes are counted in the outcome and are
// not an error.
func (rc *raftCluster) runLoad(ctx context.Context, pacer load.Pacer, warmup, duration time.Duration, observe func(worker int, from, end time.Duration)) (load.Outcome, error) {
	_, closed := pacer.(load.Closed)
	return load.Run(ctx, load.Config{
		Workers: rc.params.Concurrency, Pacer: pacer, Warmup: warmup, Duration: duration, Grace: grace, Observe: observe,
		// The precise clock sleeps in the kernel and holds a P, which the goroutines that read the
		// acknowledgements need.
		Clock: load.NewTimerClock(),
	}, func(worker int, n int64) error {
		if closed {
			n = int64(worker) // each publisher uses one stream, as in block-write
		}
		_, err := rc.publish(n)
		return err
	})
}

// openLoop returns a pacer at the configured message rate.
func (rc *raftCluster) openLoop() load.Pacer { return load.Open{Rate: rc.params.Rate} }

// publishMetrics returns the publish latency, the scheduling delay, and the number of unprovoked
// elections.
func (rc *raftCluster) publishMetrics(ctx context.Context, metric string, start time.Time, stats measure.Context, o load.Outcome) []measure.Measurement {
	m := latencyMetric(metric, start, o.Elapsed, stats, o.Response)
	if rc.params.Placement == "follower" {
		m.Warnings = append(m.Warnings, "the volume was under a follower, which publishes do not wait for while the other two servers keep up; the result does not apply once this server becomes the leader")
	}
	if rc.params.Sync == "always" && rc.followersInMemory() {
		m.Warnings = append(m.Warnings, "the followers stored in memory; with three such volumes, a publish also waits for a follower's fsync and takes about twice as long")
	}
	if o.FirstError != nil {
		m.Warnings = append(m.Warnings, fmt.Sprintf("%d of %d publishes failed; first error: %v", o.Failed, o.Done+o.Failed, o.FirstError))
	}
	measured := []measure.Measurement{m}
	if o.SchedDelay != nil {
		measured = append(measured, latencyMetric(metric+"_sched_delay", start, o.Elapsed, stats, o.SchedDelay))
	}
	return append(measured, rc.leaderLosses(ctx, start, o.Elapsed, stats)...)
}
