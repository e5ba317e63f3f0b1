// Package workload discovers the JetStream workload of one server, from its monitoring port, a
// NATS account or its store directory: streams and consumers of all accounts, message rate and
// message size.
package workload

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"storebench/internal/nats/monitor"
)

// Server is a nats-server with what it stores on disk. What is empty, or 0, is not known.
type Server struct {
	Name    string
	Version string
	Slots   int    // max_concurrent_io
	Sync    string // as in profiles.Workload, as is the cipher
	Cipher  string
	Groups  int // Raft groups, the meta group among them
	// StoreDir is the directory of its accounts, as it sees that, and ID what the server calls itself.
	StoreDir, ID string
	Streams      []Stream
	// Present is how many messages a second it takes now; nil where it was looked at only once.
	Present *float64
}

// Stream is what a server stores of a stream.
type Stream struct {
	Name        string
	Replicas    int
	Consumers   int // on this server
	Compression string
	Created     time.Time
	Limits      bool // only limits remove messages, and so the oldest ones
	State       monitor.StreamState
}

// overhead is what a record has besides the subject, the headers and the payload of its message
// (fileStoreMsgSize in nats-server's filestore.go).
const overhead = 30

// size is about how many bytes a message has, its subject included.
func (s Stream) size() float64 {
	if s.State.Messages == 0 {
		return 0
	}
	return max(1, float64(s.State.Bytes)/float64(s.State.Messages)-overhead)
}

// mean is how many messages a second the stream took until a time: of those that it holds or, where
// that says little, since it was made.
func (s Stream) mean(until time.Time) float64 {
	first, from := s.State.First, s.State.FirstTime
	if !s.Limits || s.State.Messages < 2 {
		first, from = 1, s.Created
	}
	if from.IsZero() || s.State.Last < first || !until.After(from) {
		return 0
	}
	return float64(s.State.Last-first+1) / until.Sub(from).Seconds()
}

// mean is how many messages a second all streams took, and of which size they are.
func (s Server) mean(until time.Time) (rate, size float64) {
	var bytes, weight float64
	for _, one := range s.Streams {
		x := one.mean(until)
		rate += x
		if of := one.size(); of > 0 {
			bytes, weight = bytes+max(x, 1e-9)*of, weight+max(x, 1e-9)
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
	for _, one := range s.Streams {
		rates[one.Replicas] += max(1e-9, one.mean(until)*one.size()) * float64(min(2, max(1, one.Replicas)))
	}
	return rates
}

// replicas is how many most of what is written has.
func (s Server) replicas(until time.Time) int {
	all, most := s.bytesByReplicas(until), 1
	for n, bytes := range all {
		if bytes > all[most] || bytes == all[most] && n > most {
			most = n
		}
	}
	return most
}

func (s Server) consumers() (n int) {
	for _, one := range s.Streams {
		n += one.Consumers
	}
	return n
}

// heaviest returns the server that writes the most: the volume must sustain any of them.
func heaviest(servers []Server, at time.Time) Server {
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
