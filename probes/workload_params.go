package probes

import (
	"math"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// workloadParams describe a JetStream workload, for the probes that run one. The parameters with the
// prefixes stream- and consumer- are nats-server's settings of the same names.
type workloadParams struct {
	Rate         float64       `param:"rate" min:"0.1" max:"100000000" help:"total msg/s"`
	Streams      int           `param:"streams" min:"1" max:"10000000" help:"number of streams"`
	Consumers    int           `param:"consumers" min:"0" max:"10000000" help:"total consumers, spread over the streams"`
	Fanout       float64       `param:"fanout" min:"0" max:"10000000" help:"consumers that receive each message; at most those of its stream"`
	Replicas     int           `param:"replicas" min:"1" max:"5" help:"replicas per stream; 1: no Raft groups"`
	Keys         int           `param:"keys" min:"0" max:"1000000000" help:"total KV keys, written in random order; 0: one subject per consumer filter"`
	EraseRate    float64       `param:"erase-rate" min:"0" max:"100000000" help:"messages per second that are deleted with erasure after they are stored"`
	AtomicBatch  int           `param:"atomic-batch" min:"0" max:"1000" help:"messages per atomic batch; 0: no batches"`
	Sync         string        `param:"sync" choices:"default,always" help:"sync_interval, default: periodic; always: on every write"`
	SyncInterval time.Duration `param:"sync-interval" min:"1ms" help:"time between the periodic syncs of a store"`

	Retention   string        `param:"stream-retention" choices:"limits,interest,workqueue" help:"retention policy; with interest and workqueue, acks remove messages"`
	PerSubject  int           `param:"stream-max-msgs-per-subject" min:"0" help:"values kept per key; 0: unlimited"`
	MaxBytes    measure.Size  `param:"stream-max-bytes" min:"0" help:"bytes kept per stream; 0: unlimited"`
	MaxMsgs     int           `param:"stream-max-msgs" min:"0" help:"messages kept per stream; 0: unlimited"`
	MaxAge      time.Duration `param:"stream-max-age" help:"age at which messages expire; 0s: never"`
	PersistMode string        `param:"stream-persist-mode" choices:"default,async" help:"async: an R1 stream acknowledges before it writes, even with sync=always"`

	AckPolicy        string `param:"consumer-ack-policy" choices:"explicit,all,none" help:"none: messages are not acknowledged; otherwise each one is"`
	ConsumerStorage  string `param:"consumer-storage" choices:"file,memory" help:"where consumers keep their state; KV watchers use memory"`
	ConsumerReplicas int    `param:"consumer-replicas" min:"0" max:"5" help:"replicas per consumer; 0: as many as its stream"`

	storeParams
}

func defaultWorkload() workloadParams {
	return workloadParams{
		Rate: 1000, Streams: 4, Consumers: 43, Fanout: 1, Replicas: natscluster.Size, Sync: "default", SyncInterval: 2 * time.Minute,
		Retention: "limits", PersistMode: "default", AckPolicy: "explicit", ConsumerStorage: "file", storeParams: defaultStores(),
	}
}

// takeLoad takes a workload of any size. Fit reduces it if the machine is too small.
func (p *workloadParams) takeLoad(l Load) {
	p.storeParams.takeLoad(l)
	p.Rate, p.EraseRate, p.AtomicBatch = l.Rate, l.EraseRate, l.AtomicBatch
	p.Streams, p.Replicas, p.Keys = l.Streams, l.Replicas, l.Keys
	p.Sync, p.SyncInterval = l.Sync, l.SyncInterval

	p.Retention, p.PersistMode, p.PerSubject = l.Retention, l.PersistMode, l.MaxMsgsPerSubject
	p.MaxBytes, p.MaxMsgs, p.MaxAge = l.MaxBytes, l.MaxMsgs, l.MaxAge

	p.Consumers, p.Fanout = l.Consumers, l.Fanout
	p.AckPolicy, p.ConsumerReplicas = l.AckPolicy, l.ConsumerReplicas
	if l.MemoryConsumers {
		p.ConsumerStorage = "memory"
	}
}

func (p workloadParams) traits() Traits {
	return Traits{Loop: measure.OpenLoop, Semaphore: p.Semaphore}
}

// invalidReason returns why nats-server would reject the workload, or "".
func (p workloadParams) invalidReason() string {
	switch {
	case p.PersistMode == "async" && p.replicated():
		return "persist mode async needs replicas=1"
	case p.PersistMode == "async" && p.AtomicBatch > 0:
		return "a stream with persist mode async does not accept atomic batches"
	case p.Retention == "workqueue" && p.Consumers > 0 && p.AckPolicy != "explicit":
		return "the consumers of a work queue need ack policy explicit"
	case p.EraseRate > p.Rate:
		return "erase-rate exceeds the message rate"
	}
	return ""
}

// replicated reports whether the streams have Raft groups.
func (p workloadParams) replicated() bool { return p.Replicas > 1 }

// consumersReplicated reports whether the consumers have Raft groups.
func (p workloadParams) consumersReplicated() bool { return p.replicated() && p.ConsumerReplicas != 1 }

// syncAlways reports whether an ack waits for an fsync.
func (p workloadParams) syncAlways() bool { return p.Sync == "always" && p.PersistMode != "async" }

// scaled returns a share (0 to 1) of the workload. Each stream and consumer keeps its load, until
// only one is left.
func (p workloadParams) scaled(share float64) workloadParams {
	const roundingError = 1e-9
	part := func(n int) int { return int(math.Ceil(float64(n)*share - roundingError)) }
	p.Rate, p.EraseRate = p.Rate*share, p.EraseRate*share
	p.Streams, p.Consumers, p.Keys = part(p.Streams), part(p.Consumers), part(p.Keys)
	return p
}

// clients returns the workload as JetStream clients create it. Its consumers are push consumers, which
// need the least CPU.
func (p workloadParams) clients() jsload.Workload {
	w := jsload.Workload{
		Name: streamPrefix, Subject: subjectPrefix, Streams: p.Streams, Consumers: p.Consumers, Fanout: p.Fanout, Keys: p.Keys,
		Rate: p.Rate, EraseRate: p.EraseRate, AtomicBatch: p.AtomicBatch,
		Stream: jetstream.StreamConfig{
			Replicas: p.Replicas, MaxBytes: int64(p.MaxBytes), MaxMsgs: int64(p.MaxMsgs), MaxAge: p.MaxAge, MaxMsgsPerSubject: int64(p.PerSubject),
		},
		Consumer: jetstream.ConsumerConfig{MemoryStorage: p.ConsumerStorage == "memory", Replicas: p.ConsumerReplicas},
	}
	return w.With(p.Retention, p.AckPolicy, p.Compression, p.PersistMode)
}
