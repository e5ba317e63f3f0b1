package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"storebench/results/measure"
)

// Workload is the load on one nats-server. The values in the comments are those of the profile raft.
type Workload struct {
	Rate        float64      `yaml:"messages-per-second" json:"messages_per_second"` // over all streams: 1,000
	MessageSize measure.Size `yaml:"message-size" json:"message_size"`               // of the payload: 1 KiB
	Streams     int          `yaml:"streams" json:"streams"`                         // 4
	Consumers   int          `yaml:"consumers" json:"consumers"`                     // over all streams: 43
	// Fanout is the mean number of consumers that receive each message; 0 means 1.
	Fanout float64 `yaml:"fanout,omitempty" json:"fanout,omitempty"`
	// Keys is the number of keys, or subjects, over all streams; see EffectiveKeys.
	Keys     int          `yaml:"keys,omitempty" json:"keys,omitempty"`
	Replicas int          `yaml:"replicas,omitempty" json:"replicas,omitempty"` // per stream and consumer; 0 means 3
	Stored   measure.Size `yaml:"stored,omitempty" json:"stored,omitempty"`     // over all streams; 0 if unspecified
	Sync     string       `yaml:"sync" json:"sync"`                             // default (periodic) or always
	// SyncInterval is the period of the default sync mode; 0 means DefaultSyncInterval.
	SyncInterval Duration `yaml:"sync-interval,omitempty" json:"sync_interval,omitempty"`
	// FsyncPerMessage is set if the server is older than 2.15, and so cannot batch the fsyncs of
	// a replicated stream with sync always.
	FsyncPerMessage bool   `yaml:"fsync-per-message,omitempty" json:"fsync_per_message,omitempty"`
	Cipher          string `yaml:"cipher" json:"cipher"`           // none, chacha or aes
	Compression     string `yaml:"compression" json:"compression"` // none or s2
	// Semaphore is max_concurrent_io; 0 is the server's default.
	Semaphore int `yaml:"io-semaphore" json:"max_concurrent_io"`

	Stream   StreamConfig   `yaml:"stream,omitempty" json:"stream,omitzero"`
	Consumer ConsumerConfig `yaml:"consumer,omitempty" json:"consumer,omitzero"`
	// EraseRate is the messages per second that clients delete with erasure, at most Rate.
	EraseRate float64 `yaml:"erases-per-second,omitempty" json:"erases_per_second,omitempty"`
	// AtomicBatch is the number of messages per atomic batch; 0 means no batches.
	AtomicBatch int `yaml:"atomic-batch,omitempty" json:"atomic_batch,omitempty"`
	// Uncovered is the comma-separated form of NotCovered, which keeps a Workload comparable.
	Uncovered string `yaml:"not-covered,omitempty" json:"not_covered,omitempty"`
}

// StreamConfig has the settings of nats-server's StreamConfig that a run applies to each stream.
// The zero value is the server's default, and a limit of 0 means unlimited.
type StreamConfig struct {
	Retention         string       `yaml:"retention,omitempty" json:"retention,omitempty"` // limits, interest or workqueue
	MaxMsgsPerSubject int          `yaml:"max_msgs_per_subject,omitempty" json:"max_msgs_per_subject,omitempty"`
	MaxBytes          measure.Size `yaml:"max_bytes,omitempty" json:"max_bytes,omitempty"`
	MaxMsgs           int          `yaml:"max_msgs,omitempty" json:"max_msgs,omitempty"`
	MaxAge            Duration     `yaml:"max_age,omitempty" json:"max_age,omitempty"`
	PersistMode       string       `yaml:"persist_mode,omitempty" json:"persist_mode,omitempty"` // default or async
}

// ConsumerConfig has the settings of nats-server's ConsumerConfig that a run applies to each
// consumer. The zero value is a durable consumer that acknowledges each message.
type ConsumerConfig struct {
	AckPolicy  string `yaml:"ack_policy,omitempty" json:"ack_policy,omitempty"` // explicit, all or none
	MemStorage bool   `yaml:"mem_storage,omitempty" json:"mem_storage,omitempty"`
	Replicas   int    `yaml:"num_replicas,omitempty" json:"num_replicas,omitempty"` // 0: as many as its stream
}

// Values of the stream and consumer settings. An empty setting means the first of its line.
const (
	RetentionLimits, RetentionInterest, RetentionWorkQueue = "limits", "interest", "workqueue"
	PersistDefault, PersistAsync                           = "default", "async"
	AckExplicit, AckAll, AckNone                           = "explicit", "all", "none"
)

// Watcher returns the settings of a KV watcher, which is an ordered consumer.
func Watcher() ConsumerConfig {
	return ConsumerConfig{AckPolicy: AckNone, MemStorage: true, Replicas: 1}
}

// The kinds of workload, which are shorthands for stream and consumer settings.
const (
	KindStream    = "stream"    // limits retention
	KindWorkQueue = "workqueue" // an ack removes the message
	KindInterest  = "interest"  // the ack of the last consumer removes the message
	KindKV        = "kv"        // a message replaces an earlier value of its key
)

// RemovesOnAck reports whether acks remove messages from the stream.
func (c StreamConfig) RemovesOnAck() bool {
	return c.Retention == RetentionWorkQueue || c.Retention == RetentionInterest
}

// Kind returns the kind that describes c best.
func (c StreamConfig) Kind() string {
	switch {
	case c.Retention == RetentionWorkQueue:
		return KindWorkQueue
	case c.Retention == RetentionInterest:
		return KindInterest
	case c.MaxMsgsPerSubject > 0:
		return KindKV
	}
	return KindStream
}

// SetKind replaces the retention, the limit per subject and the consumer settings with those of a kind.
func (w *Workload) SetKind(kind string) error {
	if reason := oneOf(KindStream, KindWorkQueue, KindInterest, KindKV)(kind); reason != "" {
		return errors.New(reason)
	}
	w.Stream.Retention, w.Stream.MaxMsgsPerSubject, w.Consumer = "", 0, ConsumerConfig{}
	switch kind {
	case KindWorkQueue:
		w.Stream.Retention = RetentionWorkQueue
	case KindInterest:
		w.Stream.Retention = RetentionInterest
	case KindKV:
		w.Stream.MaxMsgsPerSubject, w.Consumer = 1, Watcher()
	}
	return nil
}

// Defaults of a Workload.
const (
	DefaultReplicas     = 3
	DefaultKeys         = 10_000
	DefaultSyncInterval = 2 * time.Minute // defaultSyncInterval in nats-server's filestore.go
)

// Replicated reports whether streams have replicas, and thus Raft groups.
func (w Workload) Replicated() bool { return w.Replicas != 1 }

// ConsumersReplicated reports whether consumers have replicas, and thus Raft groups.
func (w Workload) ConsumersReplicated() bool { return w.Replicated() && w.Consumer.Replicas != 1 }

// Async reports whether streams acknowledge a message before they write it.
func (w Workload) Async() bool { return w.Stream.PersistMode == PersistAsync }

// SyncAlways reports whether an ack waits for an fsync. An async stream ignores sync_interval: always.
func (w Workload) SyncAlways() bool { return w.Sync == "always" && !w.Async() }

// EffectiveKeys returns the number of keys over all streams, or 0 if messages have no keys.
func (w Workload) EffectiveKeys() int {
	if w.Stream.MaxMsgsPerSubject > 0 {
		return cmp.Or(w.Keys, DefaultKeys)
	}
	return w.Keys
}

// NotCovered returns the names of the given settings that affect storage I/O but are not run,
// such as "stream mirror".
func (w Workload) NotCovered() []string {
	if w.AtomicBatch > 0 {
		w.setNotCovered("stream allow_atomic", false)
	}
	if w.Uncovered == "" {
		return nil
	}
	return strings.Split(w.Uncovered, ",")
}

// GroupCommit reports whether concurrent messages share an fsync of their Raft log.
func (w Workload) GroupCommit() bool { return w.SyncAlways() && w.Replicated() && !w.FsyncPerMessage }

// SyncPeriod returns the time between two periodic syncs of a stream.
func (w Workload) SyncPeriod() time.Duration {
	return cmp.Or(time.Duration(w.SyncInterval), DefaultSyncInterval)
}

// SyncText returns the value of sync_interval, such as 2m or always.
func (w Workload) SyncText() string {
	if w.Sync == "always" {
		return w.Sync
	}
	return Duration(w.SyncPeriod()).String()
}

// RaftGroups returns the number of Raft groups on the server: the meta group plus
// one per replicated stream and consumer (createRaftGroup in nats-server's jetstream_cluster.go).
// In a cluster of more than three servers, each has fewer.
func (w Workload) RaftGroups() int {
	switch {
	case !w.Replicated():
		return 1
	case !w.ConsumersReplicated():
		return 1 + w.Streams
	}
	return 1 + w.Streams + w.Consumers
}

// Scaled returns the whole workload grown or shrunk by factor: its rate, streams, consumers, keys
// and stored bytes. The rate has three significant digits, and no count falls to 0.
func (w Workload) Scaled(factor float64) Workload {
	count := func(n int) int { return max(min(n, 1), int(math.Round(float64(n)*factor))) }
	rate, _ := strconv.ParseFloat(strconv.FormatFloat(w.Rate*factor, 'g', 3, 64), 64) // cannot fail
	if factor != 1 {
		w.Rate, w.EraseRate = rate, min(rate, w.EraseRate*factor)
	}
	w.Streams, w.Consumers, w.Keys = count(w.Streams), count(w.Consumers), count(w.EffectiveKeys())
	w.Fanout = min(w.Fanout, float64(w.Consumers))
	if w.Stored > 0 {
		w.Stored = max(w.MessageSize, measure.Size(float64(w.Stored)*factor))
	}
	return w
}

// EffectiveFanout returns the number of consumers that receive each message.
func (w Workload) EffectiveFanout() float64 {
	return min(cmp.Or(w.Fanout, 1), float64(w.Consumers))
}

// Assumptions lists the inputs that are defaulted, or that are not run as given.
func (w Workload) Assumptions() (notes []string) {
	perStream := float64(w.Consumers) / float64(max(1, w.Streams))
	unfiltered := w
	unfiltered.Fanout = max(1, math.Floor(perStream))
	assumesFanout := w.Fanout == 0 && w.Stream.Retention != RetentionWorkQueue
	if iops := unfiltered.Demand().WriteIOPS; assumesFanout && iops > 1.2*w.Demand().WriteIOPS {
		notes = append(notes, fmt.Sprintf("fan-out 1 is assumed; if consumers are unfiltered (--fanout %.0f), the workload needs about %s write IOPS",
			unfiltered.Fanout, measure.FormatValue(iops, measure.Count)))
	}
	if most := math.Ceil(perStream); w.Consumers > 0 && w.Fanout > most {
		notes = append(notes, fmt.Sprintf("--fanout %g exceeds the %s of one stream: a run delivers each message to at most that many",
			w.Fanout, measure.Plural(int(most), "consumer")))
	}
	if w.Compression == "s2" {
		notes = append(notes, "messages are assumed to be incompressible, so compression saves no I/O or space")
	}
	if w.Replicas > DefaultReplicas || w.Replicas == 2 {
		notes = append(notes, fmt.Sprintf("%d replicas are modeled and tested as 3: this server stores one of each stream", w.Replicas))
	}
	return notes
}
