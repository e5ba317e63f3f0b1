package profiles

import (
	"cmp"
	"fmt"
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
	Fanout     float64      `yaml:"fanout,omitempty" json:"fanout,omitempty"`
	Kind       string       `yaml:"kind,omitempty" json:"kind,omitempty"`             // KindStream if empty
	Keys       int          `yaml:"keys,omitempty" json:"keys,omitempty"`             // over all KV buckets; 0 means DefaultKeys
	Replicas   int          `yaml:"replicas,omitempty" json:"replicas,omitempty"`     // per stream and consumer; 0 means 3
	Groups     int          `yaml:"raft-groups" json:"raft_groups"`                   // on this server; 0 derives it, see RaftGroups
	Publishers int          `yaml:"publishers,omitempty" json:"publishers,omitempty"` // concurrent; 0 uses each probe's default
	Stored     measure.Size `yaml:"stored,omitempty" json:"stored,omitempty"`         // over all streams; 0 if unspecified
	Sync       string       `yaml:"sync" json:"sync"`                                 // default (periodic) or always
	// SyncInterval is the period of the default sync mode; 0 means DefaultSyncInterval.
	SyncInterval Duration `yaml:"sync-interval,omitempty" json:"sync_interval,omitempty"`
	// FsyncPerMessage is set if the server is older than 2.15, and so cannot batch the fsyncs of
	// a replicated stream with sync always.
	FsyncPerMessage bool   `yaml:"fsync-per-message,omitempty" json:"fsync_per_message,omitempty"`
	Cipher          string `yaml:"cipher" json:"cipher"`           // none, chacha or aes
	Compression     string `yaml:"compression" json:"compression"` // none or s2
	// Semaphore is max_concurrent_io; 0 is the server's default.
	Semaphore int `yaml:"io-semaphore" json:"max_concurrent_io"`
}

// The kinds of workload.
const (
	KindStream    = "stream"    // limits retention
	KindWorkQueue = "workqueue" // an ack removes the message
	KindKV        = "kv"        // a message replaces the previous value of its key
)

// Defaults of a Workload.
const (
	DefaultReplicas     = 3
	DefaultKeys         = 10_000
	DefaultSyncInterval = 2 * time.Minute // defaultSyncInterval in nats-server's filestore.go
)

// Replicated reports whether streams and consumers have replicas, and thus Raft groups.
func (w Workload) Replicated() bool { return w.Replicas != 1 }

// SyncAlways reports whether an ack waits for an fsync.
func (w Workload) SyncAlways() bool { return w.Sync == "always" }

// GroupCommit reports whether concurrent messages share an fsync of their Raft log.
func (w Workload) GroupCommit() bool { return w.SyncAlways() && w.Replicated() && !w.FsyncPerMessage }

// SyncPeriod returns the time between two periodic syncs of a stream.
func (w Workload) SyncPeriod() time.Duration {
	return cmp.Or(time.Duration(w.SyncInterval), DefaultSyncInterval)
}

// RaftGroups returns the number of Raft groups on the server. The default is the meta group plus
// one per replicated stream and consumer (createRaftGroup in nats-server's jetstream_cluster.go).
// In a cluster of more than three servers, each has fewer.
func (w Workload) RaftGroups() int {
	if !w.Replicated() {
		return cmp.Or(w.Groups, 1)
	}
	return cmp.Or(w.Groups, 1+w.Streams+w.Consumers)
}

// EffectiveFanout returns the number of consumers that receive each message.
func (w Workload) EffectiveFanout() float64 {
	return min(cmp.Or(w.Fanout, 1), float64(w.Consumers))
}

// Assumptions lists the inputs that Demand defaults or does not model.
func (w Workload) Assumptions() (notes []string) {
	unfiltered := w
	unfiltered.Fanout = max(1, float64(w.Consumers/w.Streams))
	if iops := unfiltered.Demand().WriteIOPS; w.Fanout == 0 && w.Kind != KindWorkQueue && iops > 1.2*w.Demand().WriteIOPS {
		notes = append(notes, fmt.Sprintf("fan-out 1 is assumed; if consumers are unfiltered (--fanout %.0f), the workload needs %s write IOPS",
			unfiltered.Fanout, measure.FormatValue(iops, measure.Count)))
	}
	if w.Compression == "s2" {
		notes = append(notes, "compression is not modeled: the demand is that of incompressible messages")
	}
	if w.Replicas > DefaultReplicas || w.Replicas == 2 {
		notes = append(notes, fmt.Sprintf("%d replicas are modeled and tested as 3: this server stores one of each stream", w.Replicas))
	}
	if w.SyncInterval > 0 {
		notes = append(notes, "the sync interval affects the demand, but not the probes, which trigger their own syncs")
	}
	if w.Kind == KindKV {
		notes = append(notes, fmt.Sprintf("the %s keys (--keys) do not affect the demand, and probes keep at most 32 MiB of them; --stored gives the size of the buckets",
			measure.Comma(int64(cmp.Or(w.Keys, DefaultKeys)))))
	}
	return notes
}
