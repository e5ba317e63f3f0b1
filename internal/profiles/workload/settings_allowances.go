package workload

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// Allowances are the limits and permissions of a stream group and its consumers. They cost nothing until clients use
// them, so they are not part of a Workload. Workload.AssumeUnused turns them into assumptions.
type Allowances struct {
	MaxConsumers  int        // of each stream; 0 for the server's default
	MaxMsgSize    units.Size // 0 for unlimited
	MaxAckPending int        // of each consumer; 0 for the server's default
	AckPending    int        // the most messages that one consumer was seen to have pending
	Permissions   []string   // the keys of permissions that are set
}

const (
	// manyPending is the number of unacknowledged messages from which the model is too low. Each write of a consumer's
	// state lists them. With 49,000, a real server wrote 3.5 times as many bytes as the model (one run), so 5,000 use up
	// the margin of 25%.
	manyPending = 5000
	// assumedAckTime is the time from the delivery of a message to its ack.
	assumedAckTime = time.Second
)

// permissions has the assumption for each stream setting that lets clients use a feature.
var permissions = map[string]string{
	"allow_atomic":        "no atomic batches, although the streams allow them",
	"allow_batched":       "no fast batch publishes, although the streams allow them",
	"allow_msg_counter":   "that counters stay in the page cache, so that an increment costs as much as a publish",
	"allow_msg_schedules": "that the rate includes any messages that schedules publish",
	"allow_msg_ttl":       "that no message has a TTL of its own, although the streams allow it",
	"mirror":              "that a mirror costs as much as publishing its messages, and as one more consumer of its origin",
	"sources": "that a source costs as much as publishing its messages, and as one more consumer of its origin; " +
		"before 2.15, a server may also read all of a stream with sources at every start",
	"subject_delete_marker_ttl": "that the rate includes any delete markers for subjects that expire",
}

// Apply changes a by the settings of a stream or a consumer, and ignores those that are not allowances.
func (a *Allowances) Apply(settings Settings) error {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if err := a.set(key, settings[key]); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// ApplyJSON is Apply for a configuration as nats-server encodes it.
func (a *Allowances) ApplyJSON(config map[string]json.RawMessage) error {
	return a.Apply(settingsOf(config))
}

func (a *Allowances) set(key, value string) error {
	switch {
	case key == "max_consumers": // nats-server applies its default to an unlimited stream too
		return setLimit(&a.MaxConsumers, value)
	case key == "max_msg_size":
		return setSizeLimit(&a.MaxMsgSize, value)
	case key == "max_ack_pending" && isUnlimited(value) && value != "0":
		a.MaxAckPending = math.MaxInt
	case key == "max_ack_pending":
		return setLimit(&a.MaxAckPending, value)
	case permissions[key] != "":
		a.Permissions = withName(a.Permissions, key, isEnabled(value))
	}
	return nil
}

// ConsumerLimit returns the number of consumers that each stream can have.
func (a Allowances) ConsumerLimit() int { return cmp.Or(a.MaxConsumers, upstream.DefaultMaxConsumers) }

// Merge widens a so that it allows everything that other does. The exception is the size of a message: the streams of a
// group have one size, which must fit each.
func (a *Allowances) Merge(other Allowances) {
	if other.ConsumerLimit() > a.ConsumerLimit() {
		a.MaxConsumers = other.MaxConsumers
	}
	if other.MaxMsgSize > 0 && (a.MaxMsgSize == 0 || other.MaxMsgSize < a.MaxMsgSize) {
		a.MaxMsgSize = other.MaxMsgSize
	}
	a.MaxAckPending = max(a.MaxAckPending, other.MaxAckPending)
	a.AckPending = max(a.AckPending, other.AckPending)
	for _, key := range other.Permissions {
		a.Permissions = withName(a.Permissions, key, true)
	}
}

// CheckSize returns an error if the streams of g, whose allowances are a, would refuse its messages.
func (a Allowances) CheckSize(g StreamGroup) error {
	const format = "a message of %s exceeds the stream's %s of %s, so nats-server would refuse it"
	switch {
	case a.MaxMsgSize > 0 && g.Size > a.MaxMsgSize:
		return fmt.Errorf(format, g.Size, "max_msg_size", a.MaxMsgSize)
	case g.Config.MaxBytes > 0 && g.Size > g.Config.MaxBytes:
		return fmt.Errorf(format, g.Size, "max_bytes", g.Config.MaxBytes)
	}
	return nil
}

// AssumeUnused returns what a run of w assumes about the allowances of its groups. Each text completes "storebench
// assumes". If the load does use an allowance, it is added to the group's NotCovered instead. AssumeUnused returns an
// error if a stream has more consumers than it allows.
func (w *Workload) AssumeUnused(allowances []Allowances) ([]string, error) {
	assumed := map[string]bool{}
	mostConsumers := 0 // of a stream without max_consumers
	for i, a := range allowances {
		g := &w.Streams[i]
		consumers := (g.ConsumerCount() + g.Count - 1) / g.Count
		switch {
		case a.MaxConsumers == 0:
			mostConsumers = max(mostConsumers, consumers)
		case consumers > a.MaxConsumers:
			return nil, tooManyConsumersError(g.Name, consumers, a.MaxConsumers)
		}

		for _, key := range a.Permissions {
			isRun := key == "allow_atomic" && g.AtomicBatch > 0
			if !isRun {
				assumed[permissions[key]] = true
			}
		}

		pending, savesPending := g.pendingMessages()
		pending = max(pending, float64(a.AckPending))
		switch {
		case !savesPending, a.MaxAckPending <= upstream.DefaultMaxAckPending:
		case min(pending, float64(a.MaxAckPending)) > manyPending:
			g.NotCovered = withName(g.NotCovered, "consumer max_ack_pending", true)
		default:
			assumed[fmt.Sprintf("that consumers ack within %g s, so that few messages are pending, although "+
				"max_ack_pending allows more", assumedAckTime.Seconds())] = true
		}
	}
	assumptions := slices.Sorted(maps.Keys(assumed))
	if mostConsumers > upstream.DefaultMaxConsumers {
		assumptions = append(assumptions, fmt.Sprintf("that a stream may have %s consumers; nats-server 2.15 allows %s "+
			"unless you set max_consumers on the stream or its account, or the server's default_max_consumers",
			units.Comma(int64(mostConsumers)), units.Comma(upstream.DefaultMaxConsumers)))
	}
	return assumptions, nil
}

func tooManyConsumersError(group string, consumers, limit int) error {
	reason := fmt.Sprintf("a stream has %s, but its max_consumers is %s, so nats-server would refuse the others",
		units.Plural(consumers, "consumer"), units.Comma(int64(limit)))
	if group != "" {
		reason = group + ": " + reason
	}
	return errors.New(reason)
}

// pendingMessages returns the most messages that await the ack of one consumer, after assumedAckTime. It counts only
// consumers that save those on the volume, and reports whether g has any.
func (g *StreamGroup) pendingMessages() (pending float64, saved bool) {
	for _, c := range g.Consumers {
		if !c.Config.SavesPending() {
			continue
		}
		deliveries := cmp.Or(c.ReplayRate, g.Rate*c.EffectiveFanout())
		pending = max(pending, deliveries/float64(c.Count)*assumedAckTime.Seconds())
		saved = true
	}
	return pending, saved
}

// SavesPending reports whether the consumer writes its unacknowledged messages to the volume.
func (c ConsumerConfig) SavesPending() bool { return c.Durable() && c.AckPolicy != AckNone }
