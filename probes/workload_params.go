package probes

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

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

// routing assigns the messages of one stream to subjects, and the subjects to its consumers. The
// subjects form partitions, and each consumer filters on one, so that a message reaches Fanout of them.
type routing struct {
	stream     int
	consumers  int      // of this stream
	keys       int      // of this stream; 0 if each partition is one subject
	partitions []string // subject, or prefix of the keys
	eraseShare float64
}

// routing returns the routing of a stream. Consumer i of the workload is number i/Streams of stream
// i%Streams.
func (p workloadParams) routing(stream int) routing {
	r := routing{stream: stream, consumers: shareOf(p.Consumers, p.Streams, stream), eraseShare: p.EraseRate / p.Rate}
	if p.Keys > 0 {
		r.keys = max(1, shareOf(p.Keys, p.Streams, stream))
	}
	fanout := p.Fanout
	if fanout == 0 {
		fanout = 1
	}
	if p.Retention == "workqueue" { // its filters must not overlap
		fanout = min(1, fanout)
	}
	const maxIdlePartitions = 1000 // bounds the subjects for a tiny fan-out
	partitions := min(math.Round(float64(r.consumers)/fanout), float64(r.consumers+maxIdlePartitions))
	for i := range max(1, int(partitions)) {
		r.partitions = append(r.partitions, fmt.Sprintf("%s.%d", streamSubject(stream), i))
	}
	return r
}

// shareOf divides total into parts and returns part i. The first parts get the remainder.
func shareOf(total, parts, i int) int {
	if i < total%parts {
		return total/parts + 1
	}
	return total / parts
}

// wildcard returns the subject that the stream listens on.
func (r routing) wildcard() string { return streamSubject(r.stream) + ".>" }

// message returns the subject and the partition of the stream's message n, counted from 0.
func (r routing) message(n int64) (subject string, partition int) {
	if r.keys == 0 {
		partition = int(n % int64(len(r.partitions)))
		return r.partitions[partition], partition
	}
	var random rand.PCG // one per message needs no lock
	random.Seed(uint64(r.stream), uint64(n))
	return r.key(int(random.Uint64() % uint64(r.keys)))
}

// key returns the subject and the partition of the stream's key i.
func (r routing) key(i int) (subject string, partition int) {
	partition = i % len(r.partitions)
	return r.partitions[partition] + "." + strconv.Itoa(i), partition
}

// filter returns the filter subject and the partition of the stream's consumer i.
func (r routing) filter(i int) (subject string, partition int) {
	partition = i % len(r.partitions)
	if r.keys > 0 {
		return r.partitions[partition] + ".*", partition
	}
	return r.partitions[partition], partition
}

// erases reports whether the stream's message n is erased after it is stored.
func (r routing) erases(n int64) bool {
	return int64(float64(n+1)*r.eraseShare) > int64(float64(n)*r.eraseShare)
}
