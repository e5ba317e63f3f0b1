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

// schedDelayHelp is what the _sched_delay metric of a probe's publishes tells.
const schedDelayHelp = "how late this machine woke an idle publisher; not caused by the volume, and no part of other metrics (open loop)"

// publish sends message n and returns the acknowledgement, which arrives once a quorum has it.
func (g *raftGroup) publish(n int64) (answer []byte, err error) {
	stream := n % int64(len(g.subjects))
	g.waiting[stream].Add(1)
	defer g.waiting[stream].Add(-1)
	reply, err := g.nc.Request(g.subjects[stream], g.payload, publishWait)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, errors.New("the publish was refused: no leader")
	case err != nil:
		return nil, fmt.Errorf("publish: %w", err)
	case !acknowledged(reply.Data):
		return nil, errors.New("the publish was refused: " + errorText(reply.Data))
	}
	return reply.Data, nil
}

// acknowledged says whether a server's answer to a publish is no error.
func acknowledged(answer []byte) bool { return !bytes.Contains(answer, []byte(`"error"`)) }

// publishWait is how long a client waits for an acknowledgement by default.
const publishWait = 5 * time.Second

// errorText is what a server's answer says is wrong, in its own words.
func errorText(answer []byte) string {
	_, text, _ := strings.Cut(string(answer), `"description":"`)
	text, _, _ = strings.Cut(text, `"`)
	return cmp.Or(text, "an error without a description")
}

// load publishes for a time. What failed is in the outcome; that publishes are
// refused is a finding, not an error.
func (g *raftGroup) load(ctx context.Context, pacer load.Pacer, warmup, duration time.Duration, observe func(worker int, from, end time.Duration)) (load.Outcome, error) {
	_, closed := pacer.(load.Closed)
	return load.Run(ctx, load.Config{
		Workers: g.params.Concurrency, Pacer: pacer, Warmup: warmup, Duration: duration, Grace: grace, Observe: observe,
		// The precise clock waits in the kernel and holds a processor for it, which
		// the goroutines that read the acknowledgements need.
		Clock: load.NewTimerClock(),
	}, func(worker int, n int64) error {
		if closed {
			n = int64(worker) // a publisher keeps to one stream, as those of block-write do
		}
		_, err := g.publish(n)
		return err
	})
}

// openLoop is the load of the profile.
func (g *raftGroup) openLoop() load.Pacer { return load.Open{Rate: g.params.Rate} }

// published is what came of publishes, and how late the machine was with them, with how
// many elections there were meanwhile that nobody asked for.
func (g *raftGroup) published(ctx context.Context, metric string, start time.Time, around measure.Context, o load.Outcome) []measure.Measurement {
	m := timed(metric, start, o.Elapsed, around, o.Response)
	if g.params.Place == "follower" {
		m.Warnings = append(m.Warnings, "this volume was under a follower, and no publish waits for a follower while the other two servers keep up: this says nothing about the volume under a leader, which this server becomes when another one fails")
	}
	if g.params.Sync == "always" && g.inMemory() {
		m.Warnings = append(m.Warnings, "the other two servers stored in memory: on three volumes like this one a publish waits for a follower's flush as well, about twice as long")
	}
	if o.FirstError != nil {
		m.Warnings = append(m.Warnings, fmt.Sprintf("%d of %d publishes failed, the first with: %v", o.Failed, o.Done+o.Failed, o.FirstError))
	}
	measured := []measure.Measurement{m}
	if o.Late != nil {
		measured = append(measured, timed(metric+"_sched_delay", start, o.Elapsed, around, o.Late))
	}
	return append(measured, g.losses(ctx, start, o.Elapsed, around)...)
}
