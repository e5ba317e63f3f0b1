// Package jsload puts a workload on real servers as JetStream clients do: it publishes, and reads with
// consumers. The cluster probes, the check of a running cluster and the validation program share it.
package jsload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Workload describes streams, their consumers, and the messages that pass through them.
type Workload struct {
	// Stream i is named Name-i, and its subjects begin with Subject.i.
	Name, Subject string

	Streams     int
	Consumers   int     // of all streams; consumer i reads stream i%Streams
	Fanout      float64 // consumers that receive each message; 0 is 1
	Keys        int     // of all streams; 0: one subject per consumer filter
	Rate        float64 // msg/s of all streams
	EraseRate   float64 // messages per second that are deleted with erasure
	AtomicBatch int     // messages per atomic batch; 0: no batches

	Stream     jetstream.StreamConfig   // without name and subjects
	Consumer   jetstream.ConsumerConfig // without name, filter and delivery subject
	Unfiltered bool                     // each consumer reads its whole stream
	AckEvery   int                      // messages per acknowledgement; 0 is 1
	PullBatch  int                      // messages per pull request; 0: push consumers
}

// With returns w with the settings that these values of nats-server's API name. Any other value selects the default.
func (w Workload) With(retention, ackPolicy, compression, persistMode string) Workload {
	w.Stream.Retention = map[string]jetstream.RetentionPolicy{"interest": jetstream.InterestPolicy, "workqueue": jetstream.WorkQueuePolicy}[retention]
	w.Consumer.AckPolicy = map[string]jetstream.AckPolicy{"all": jetstream.AckAllPolicy, "none": jetstream.AckNonePolicy}[ackPolicy]
	if compression == "s2" {
		w.Stream.Compression = jetstream.S2Compression
	}
	if persistMode == "async" {
		w.Stream.PersistMode = jetstream.AsyncPersistMode
	}
	return w
}

// StreamName returns the name of stream i.
func (w Workload) StreamName(i int) string { return fmt.Sprintf("%s-%d", w.Name, i) }

// StreamConfig returns the settings of stream i.
func (w Workload) StreamConfig(i int) jetstream.StreamConfig {
	config := w.Stream
	config.Name, config.Subjects = w.StreamName(i), []string{fmt.Sprintf("%s.%d.>", w.Subject, i)}
	config.AllowAtomicPublish = w.AtomicBatch > 0
	return config
}

// BatchSize returns the messages per publish.
func (w Workload) BatchSize() int64 { return int64(max(1, w.AtomicBatch)) }

// PublishRate returns the publishes per second, each of which is a message or an atomic batch.
func (w Workload) PublishRate() float64 { return w.Rate / float64(w.BatchSize()) }

// Routing assigns the messages of one stream to subjects, and the subjects to its consumers. The
// subjects form partitions, and each consumer filters on one, so that a message reaches Fanout of them.
type Routing struct {
	Consumers  int      // of this stream
	Keys       int      // of this stream; 0 if each partition is one subject
	Partitions []string // subject, or prefix of the keys
	Stream     int
	eraseShare float64
}

// Routing returns the routing of a stream. Consumer i of the workload is number i/Streams of stream
// i%Streams.
func (w Workload) Routing(stream int) Routing {
	r := Routing{Stream: stream, Consumers: ShareOf(w.Consumers, w.Streams, stream), eraseShare: w.EraseRate / w.Rate}
	if w.Keys > 0 {
		r.Keys = max(1, ShareOf(w.Keys, w.Streams, stream))
	}
	fanout := cmp.Or(w.Fanout, 1)
	if w.Stream.Retention == jetstream.WorkQueuePolicy { // its filters must not overlap
		fanout = min(1, fanout)
	}
	const maxIdlePartitions = 1000 // bounds the subjects for a tiny fan-out
	partitions := min(math.Round(float64(r.Consumers)/fanout), float64(r.Consumers+maxIdlePartitions))
	for i := range max(1, int(partitions)) {
		r.Partitions = append(r.Partitions, fmt.Sprintf("%s.%d.%d", w.Subject, stream, i))
	}
	return r
}

// routings returns the routing of each stream.
func (w Workload) routings() (all []Routing) {
	for i := range w.Streams {
		all = append(all, w.Routing(i))
	}
	return all
}

// ShareOf divides total into parts and returns part i. The first parts get the remainder.
func ShareOf(total, parts, i int) int {
	if i < total%parts {
		return total/parts + 1
	}
	return total / parts
}

// Message returns the subject and the partition of the stream's message n, counted from 0.
func (r Routing) Message(n int64) (subject string, partition int) {
	if r.Keys > 0 {
		return r.Key(r.keyOf(n))
	}
	partition = r.partitionOf(n)
	return r.Partitions[partition], partition
}

// partitionOf returns the partition of the stream's message n, without building its subject.
func (r Routing) partitionOf(n int64) int {
	if r.Keys > 0 {
		n = int64(r.keyOf(n))
	}
	return int(n % int64(len(r.Partitions)))
}

// keyOf returns the random key of the stream's message n.
func (r Routing) keyOf(n int64) int {
	var random rand.PCG // one per message needs no lock
	random.Seed(uint64(r.Stream), uint64(n))
	return int(random.Uint64() % uint64(r.Keys))
}

// Key returns the subject and the partition of the stream's key i.
func (r Routing) Key(i int) (subject string, partition int) {
	partition = i % len(r.Partitions)
	return r.Partitions[partition] + "." + strconv.Itoa(i), partition
}

// Filter returns the filter subject and the partition of the stream's consumer i.
func (r Routing) Filter(i int) (subject string, partition int) {
	partition = i % len(r.Partitions)
	if r.Keys > 0 {
		return r.Partitions[partition] + ".*", partition
	}
	return r.Partitions[partition], partition
}

// Erases reports whether the stream's message n is erased after it is stored.
func (r Routing) Erases(n int64) bool {
	return int64(float64(n+1)*r.eraseShare) > int64(float64(n)*r.eraseShare)
}

// RequestTimeout limits one request to the JetStream API.
const RequestTimeout = 15 * time.Second

// Retry repeats a request to the JetStream API until it succeeds, is rejected for good, or ctx is done. A
// cluster ignores or rejects requests while a group has no leader, or the meta leader cannot reach all servers.
func Retry(ctx context.Context, request func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, RequestTimeout)
		err := request(attempt)
		cancel()
		if err == nil || IsRejection(err) || !pause(ctx) {
			return err
		}
	}
}

// pause waits before a request is repeated, and reports whether ctx is still live.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-time.After(100 * time.Millisecond):
	}
	return ctx.Err() == nil
}

// transientCodes are JSClusterNoPeersErrF, JSClusterNotAvailErr, JSClusterNotLeaderErr, JSStreamOfflineErr and
// JSConsumerOfflineErr in nats-server's errors.json. An error of the Raft layer has no code.
var transientCodes = []jetstream.ErrorCode{0, 10005, 10008, 10009, 10118, 10119}

// APIError returns the response of the JetStream API that err wraps, or the zero value.
func APIError(err error) jetstream.APIError {
	if legacy, ok := errors.AsType[*nats.APIError](err); ok { // of a watcher
		return jetstream.APIError{Code: legacy.Code, ErrorCode: jetstream.ErrorCode(legacy.ErrorCode), Description: legacy.Description}
	}
	if apiErr, ok := errors.AsType[*jetstream.APIError](err); ok {
		return *apiErr
	}
	return jetstream.APIError{}
}

// IsRejection reports whether err is a response of the JetStream API that an election would not change.
func IsRejection(err error) bool { return !slices.Contains(transientCodes, APIError(err).ErrorCode) }

// APIPrefix returns the subject prefix of the JetStream API of js, such as "$JS.API.".
func APIPrefix(js jetstream.JetStream) string {
	return cmp.Or(js.Options().APIPrefix, jetstream.DefaultAPIPrefix)
}
