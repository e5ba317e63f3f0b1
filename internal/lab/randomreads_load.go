//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/probes/load"
	"storebench/internal/profiles/workload"
	"storebench/internal/sys/sampling"
)

const (
	requestTimeout = 5 * time.Second // the default of nats.go
	slowRequest    = time.Second
)

// readOutcome is what real servers did under the load of a case. Times are in seconds, and throughputs in bytes per
// second. The I/O, the memory and the blocks are those of one server: all that run have the same load.
type readOutcome struct {
	Case     readCase `json:"case"`
	Requests int      `json:"requests"`
	Timeouts int      `json:"timeouts"` // requests without a successful reply within requestTimeout
	// Unanswered requests had no successful reply by the end. They make MaxAck and MaxGet lower bounds.
	Unanswered int     `json:"unanswered"`
	MaxAck     float64 `json:"max_ack"`
	MaxGet     float64 `json:"max_get"`
	// SlowUntil is the time into the load at which the last request that exceeded slowRequest ended.
	SlowUntil      float64 `json:"slow_until"`
	ReadThroughput float64 `json:"read_throughput"`
	// WriteThroughput includes a sync after the load.
	WriteThroughput float64      `json:"write_throughput"`
	Samples         []readSample `json:"samples"` // one per second
	BlockSizes      []int64      `json:"block_sizes"`
}

// readSample is the reads of one second of the load, and the memory at its end.
type readSample struct {
	memoryUsage
	ReadBytes uint64  `json:"read_bytes"`
	CPUBusy   float64 `json:"cpu_busy_ratio"` // of the machine
}

func (r readOutcome) sustained() bool { return r.Timeouts == 0 }

func (r readOutcome) String() string {
	text := fmt.Sprintf("%.1f%% timed out in %d s, max ack %.2f s", 100*float64(r.Timeouts)/float64(r.Requests), len(r.Samples), r.MaxAck)
	if r.Case.GetRate > 0 {
		text += fmt.Sprintf(", max get %.2f s", r.MaxGet)
	}
	if r.Unanswered > 0 {
		text += fmt.Sprintf(", %d unanswered", r.Unanswered)
	}
	if r.Case.Cold {
		text += fmt.Sprintf(", slow for %.1f s", r.SlowUntil)
	}
	text += fmt.Sprintf("; %.1f MB/s read, %.2f MB/s written", r.ReadThroughput/1e6, r.WriteThroughput/1e6)
	var stored int64
	for _, size := range r.BlockSizes {
		stored += size
	}
	text += fmt.Sprintf("; %d MiB in %d blocks, %.2f× the live size", stored>>20, len(r.BlockSizes), float64(stored)/float64(r.Case.liveSize()))
	if len(r.Samples) > 0 {
		last := r.Samples[len(r.Samples)-1]
		text += fmt.Sprintf("; %d MiB anonymous, %d MiB page cache", last.Anonymous>>20, last.Cache>>20)
	}
	return text
}

// measure observes the load for a duration. A slight overload takes longer to cause a timeout, because the server's
// heap displaces its page cache only gradually. So if no request timed out, a longer load follows and decides.
func (s *readStore) measure(ctx context.Context, duration time.Duration) (readOutcome, error) {
	if s.Aged {
		return s.observeLoad(ctx, max(duration, workload.DefaultSyncInterval)) // includes a periodic compaction
	}
	result, err := s.observeLoad(ctx, duration)
	if err != nil || s.Cold || !result.sustained() {
		return result, err
	}
	return s.observeLoad(ctx, 3*duration)
}

// observeLoad sends the load, and observes the first server meanwhile.
func (s *readStore) observeLoad(ctx context.Context, duration time.Duration) (readOutcome, error) {
	server := s.replicas[0].server
	total := sampling.StartSampler(s.cluster.volumes[server].Device())
	var samples []readSample
	var sampling errgroup.Group
	sampling.Go(func() (err error) {
		samples, err = s.cluster.sampleReads(ctx, server, duration)
		return err
	})
	result, err := s.sendLoad(ctx, duration)
	if err := errors.Join(err, sampling.Wait(), s.sync()); err != nil {
		return result, err
	}
	device := total.Stop().Device
	if device == nil {
		return result, errNoCounters
	}
	result.Case = s.readCase
	result.Samples = samples
	result.BlockSizes = s.cluster.blockSizes(server)
	result.WriteThroughput = float64(device.WrittenBytes) / duration.Seconds()
	for _, sample := range samples {
		result.ReadThroughput += float64(sample.ReadBytes) / duration.Seconds()
	}
	return result, nil
}

var errNoCounters = errors.New("the device has no counters")

func (c *cluster) sampleReads(ctx context.Context, server int, duration time.Duration) (samples []readSample, _ error) {
	sampler := sampling.StartSampler(c.volumes[server].Device())
	start := time.Now()
	for due := time.Second; due <= duration; due += time.Second {
		if err := sleep(ctx, due-time.Since(start)); err != nil {
			return nil, err
		}
		stats, _ := sampler.Lap()
		if stats.Device == nil {
			return nil, errNoCounters
		}
		memory, err := c.cgroupMemory(server)
		if err != nil {
			return nil, err
		}
		sample := readSample{memoryUsage: memory, ReadBytes: stats.Device.ReadBytes}
		if stats.CPU != nil {
			sample.CPUBusy = stats.CPU.Busy
		}
		samples = append(samples, sample)
	}
	return samples, nil
}

// sendLoad sends the requests of the case, and returns a result with their counts and latencies. A request stays
// open beyond its timeout, until that of the last one.
func (s *readStore) sendLoad(ctx context.Context, duration time.Duration) (readOutcome, error) {
	var consumer jetstream.Consumer
	consumeRate := 0
	if s.Kind == workload.KindWorkQueue {
		var err error
		consumer, err = s.client(0).CreateConsumer(ctx, readStreamName, jetstream.ConsumerConfig{Durable: "worker"})
		if err != nil {
			return readOutcome{}, err
		}
		consumeRate = s.Rate
	}
	loadCtx, cancel := context.WithTimeout(ctx, duration+requestTimeout)
	defer cancel()

	publish := func(n int) error {
		_, err := s.client(n).Publish(loadCtx, s.randomSubject(), s.payload)
		if err == nil {
			s.acked.Add(1)
		}
		return err
	}
	get := func(n int) error { return s.get(loadCtx, s.client(n).Conn(), int(s.acked.Load())) }
	consume := func(int) error {
		msg, err := consumer.Next(jetstream.FetchMaxWait(requestTimeout))
		if err != nil {
			return err
		}
		return msg.Ack()
	}
	var publishes, gets, fetches []timedRequest
	var loops sync.WaitGroup
	loops.Go(func() { publishes = timeRequests(ctx, s.Rate, duration, publish) })
	loops.Go(func() { gets = timeRequests(ctx, s.GetRate, duration, get) })
	loops.Go(func() { fetches = timeRequests(ctx, consumeRate, duration, consume) })
	loops.Wait()
	if err := context.Cause(ctx); err != nil {
		return readOutcome{}, err
	}

	result, err := summarizeRequests(slices.Concat(publishes, gets, fetches))
	result.MaxAck = maxLatency(publishes).Seconds()
	result.MaxGet = maxLatency(gets).Seconds()
	return result, err
}

// client returns the client for request n. A server answers the direct gets of its own clients, so they take turns.
func (s *readStore) client(n int) jetstream.JetStream { return s.replicas[n%len(s.replicas)].js }

// get sends a direct get for a random key, or for a random sequence of a stream that has deleted so many messages.
func (s *readStore) get(ctx context.Context, conn *nats.Conn, deleted int) error {
	request := nats.NewMsg("$JS.API.DIRECT.GET." + readStreamName)
	if s.Kind == workload.KindKV {
		request.Subject += "." + s.randomSubject()
	} else {
		// The oldest messages may be deleted before the request is served, and a follower may lack the newest.
		margin := s.Rate * int(requestTimeout.Seconds())
		sequence := 1 + deleted + margin + rand.IntN(s.Messages-2*margin)
		request.Data = fmt.Appendf(nil, `{"seq":%d}`, sequence)
	}
	reply, err := conn.RequestMsgWithContext(ctx, request)
	if err != nil {
		return err
	}
	if len(reply.Data) != len(s.payload) {
		return fmt.Errorf("a get returned %d bytes and the headers %v", len(reply.Data), reply.Header)
	}
	return nil
}

// timedRequest is a request that was due at a time into the load. Its latency counts from then.
type timedRequest struct {
	due, latency time.Duration
	err          error
}

// timeRequests calls send at a fixed rate, and waits for all calls. Each has its own worker, because a request stays
// open beyond its timeout.
func timeRequests(ctx context.Context, rate int, duration time.Duration, send func(n int) error) []timedRequest {
	duration = duration.Truncate(time.Second)
	requests := make([]timedRequest, rate*int(duration.Seconds()))
	config := load.Config{Workers: len(requests), Pacer: load.Open{Rate: float64(rate)}, Duration: duration, CountOnly: true}
	start := time.Now()
	_, _ = load.RunRequests(ctx, config, func(n int64, due time.Time) error { // it fails without requests, or if ctx ends
		err := send(int(n))
		requests[n] = timedRequest{due.Sub(start), time.Since(due), err}
		return nil // a worker would stop after repeated errors
	})
	return requests
}

func maxLatency(requests []timedRequest) (latency time.Duration) {
	for _, r := range requests {
		latency = max(latency, r.latency)
	}
	return latency
}

// summarizeRequests counts the timeouts. Requests that fail although none is late are no evidence about the volume,
// so they are an error.
func summarizeRequests(requests []timedRequest) (readOutcome, error) {
	result := readOutcome{Requests: len(requests)}
	overloaded := maxLatency(requests) >= requestTimeout
	for _, r := range requests {
		failed := r.err != nil
		if failed && !overloaded {
			return readOutcome{}, fmt.Errorf("a request failed without a timeout: %w", r.err)
		}
		if failed {
			result.Unanswered++
		}
		if failed || r.latency >= requestTimeout {
			result.Timeouts++
		}
		if r.latency > slowRequest {
			result.SlowUntil = max(result.SlowUntil, (r.due + r.latency).Seconds())
		}
	}
	return result, nil
}
