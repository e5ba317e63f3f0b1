// Package discover finds the JetStream workload of one server, from its monitoring port or a
// NATS account: streams and consumers of all accounts, message rate and message size.
package discover

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/profiles/workload"
)

// Server is a nats-server and its streams with file storage. Zero values are unknown.
type Server struct {
	Name        string
	Version     string
	IOSemaphore int                    // max_concurrent_io
	Sync        *workload.SyncInterval // the default or always
	Groups      int                    // Raft groups, including the meta group
	Streams     []Stream
	CurrentRate float64 // msg/s between two samples
}

// Stream is one server's replica of a stream.
type Stream struct {
	Name        string
	Replicas    int
	Consumers   []workload.ConsumerConfig // on this server
	Created     time.Time
	State       monitor.StreamState
	CurrentRate float64 // msg/s between two samples

	Config workload.StreamConfig
	// NotCovered is as in workload.StreamGroup.
	NotCovered []string
	// UnknownConfig is set if the settings could not be read.
	UnknownConfig bool
}

// recordOverhead is the size of a stored message without its subject, headers and payload
// (fileStoreMsgSize in nats-server's filestore.go).
const recordOverhead = 30

// meanSize estimates the mean message size in bytes, including the subject.
func (s Stream) meanSize() float64 {
	if s.State.Messages == 0 {
		return 0
	}
	return max(1, float64(s.State.Bytes)/float64(s.State.Messages)-recordOverhead)
}

// meanRate returns the msg/s up to the given time: over the retained messages if they are contiguous,
// and otherwise since the stream was created.
func (s Stream) meanRate(until time.Time) float64 {
	first, from := s.State.First, s.State.FirstTime
	if s.UnknownConfig || s.Config.RemovesOnAck() || s.State.Messages < 2 {
		first, from = 1, s.Created
	}
	if from.IsZero() || s.State.Last < first || !until.After(from) {
		return 0
	}
	return float64(s.State.Last-first+1) / until.Sub(from).Seconds()
}

// meanLoad returns the total msg/s and the mean message size, weighted by rate.
func (s Server) meanLoad(until time.Time) (rate, size float64) {
	var bytes, weight float64
	for _, stream := range s.Streams {
		streamRate := stream.meanRate(until)
		rate += streamRate
		if meanSize := stream.meanSize(); meanSize > 0 {
			bytes, weight = bytes+max(streamRate, 1e-9)*meanSize, weight+max(streamRate, 1e-9)
		}
	}
	if weight > 0 {
		size = bytes / weight
	}
	return rate, size
}

// bytesByReplicas estimates the bytes per second that the streams write, including their Raft
// logs, by replica count. Idle streams get a tiny weight so that they still count.
func (s Server) bytesByReplicas(until time.Time) map[int]float64 {
	rates := map[int]float64{}
	for _, stream := range s.Streams {
		copies := float64(min(2, max(1, stream.Replicas)))
		rates[stream.Replicas] += max(1e-9, stream.meanRate(until)*stream.meanSize()) * copies
	}
	return rates
}

// replicas returns the replica count that accounts for the most written bytes.
func (s Server) replicas(until time.Time) int {
	rates, best := s.bytesByReplicas(until), 1
	for n, bytes := range rates {
		if bytes > rates[best] || bytes == rates[best] && n > best {
			best = n
		}
	}
	return best
}

// consumers counts the consumers of all streams: those with their state on the volume, and those
// with their state in memory.
func (s Server) consumers() (durable, watchers int) {
	for _, stream := range s.Streams {
		for _, c := range stream.Consumers {
			if c.MemStorage {
				watchers++
			} else {
				durable++
			}
		}
	}
	return durable, watchers
}

// busiestServer returns the server that writes the most: the volume must sustain any of them.
func busiestServer(servers []Server, at time.Time) Server {
	written := func(s Server) (total float64) {
		rates := s.bytesByReplicas(at)
		for _, n := range slices.Sorted(maps.Keys(rates)) { // a fixed order keeps ties exact
			total += rates[n]
		}
		return total
	}
	return slices.MaxFunc(servers, func(a, b Server) int {
		return cmp.Or(cmp.Compare(written(a), written(b)), cmp.Compare(a.Groups, b.Groups), cmp.Compare(b.Name, a.Name))
	})
}
