package discover

import (
	"slices"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
)

// fromMonitoring converts a server's varz and two samples of its jsz.
func fromMonitoring(v *monitor.Varz, before, after *monitor.Jsz) Server {
	s := Server{Name: v.Name, Version: v.Version, Sync: new(workload.SyncInterval), Groups: after.Assets}
	if after.Config.SyncAlways {
		*s.Sync = workload.SyncAlways
	}
	size, _, err := natsfs.DefaultSemaphoreSize(v.Version, max(1, v.Processors))
	if err == nil && !natsfs.HasMaxConcurrentIO(v.Version) {
		s.IOSemaphore = size
	}
	elapsed := after.Now.Sub(before.Now).Seconds()
	previous := fileStreams(before)
	for id, stream := range fileStreams(after) {
		if elapsed > 0 {
			stream.CurrentRate = float64(stream.messagesSince(previous[id])) / elapsed
			s.CurrentRate += stream.CurrentRate
		}
		s.Streams = append(s.Streams, stream)
	}
	return s
}

// fileStreams returns the streams with file storage, by account and name.
func fileStreams(j *monitor.Jsz) map[[2]string]Stream {
	streams := map[[2]string]Stream{}
	for _, account := range j.Accounts {
		for _, s := range account.Streams {
			if s.Config == nil || s.Config.Storage == "memory" {
				continue
			}
			stream := newStream(*s.Config, s.State, s.Created)
			stream.Name = s.Name
			for _, c := range s.Consumers {
				stream.Consumers = append(stream.Consumers, consumerConfig(c))
			}
			streams[[2]string{account.Name, s.Name}] = stream
		}
	}
	return streams
}

func newStream(c monitor.StreamConfig, state monitor.StreamState, created time.Time) Stream {
	s := Stream{Replicas: max(1, c.Replicas), Created: created, State: state}
	s.readConfig(c)
	return s
}

// messagesSince returns the number of messages stored since an earlier sample, which is zero for a new
// stream.
func (s Stream) messagesSince(earlier Stream) uint64 {
	return s.State.Last - min(s.State.Last, earlier.State.Last)
}

// accountServers returns the servers that store an account's streams, from two samples. Streams without
// a cluster belong to the connected server.
func accountServers(connected, version string, before, after []monitor.AccountStream, elapsed time.Duration) []Server {
	previous, servers := map[string]Stream{}, map[string]*Server{}
	for _, s := range before {
		previous[s.Config.Name] = Stream{State: s.State}
	}
	for _, s := range after {
		stream := newStream(s.Config, s.State, s.Created)
		stream.Name = s.Config.Name
		stream.CurrentRate = float64(stream.messagesSince(previous[stream.Name])) / elapsed.Seconds()
		for _, name := range peerNames(s.Cluster, connected) {
			if servers[name] == nil {
				servers[name] = &Server{Name: name, Version: version, Groups: 1}
			}
			server, replica := servers[name], stream
			for _, c := range s.Consumers {
				if peers := peerNames(c.Cluster, connected); slices.Contains(peers, name) {
					replica.Consumers = append(replica.Consumers, consumerConfig(c))
					server.Groups += min(1, len(peers)-1)
				}
			}
			server.Groups += min(1, stream.Replicas-1)
			if s.Config.Storage == "memory" { // only the terms and votes of its groups are on disk
				continue
			}
			server.Streams = append(server.Streams, replica)
			server.CurrentRate += stream.CurrentRate
		}
	}
	var all []Server
	for _, s := range servers {
		all = append(all, *s)
	}
	return all
}

// peerNames returns the servers that have a replica of a stream or consumer.
func peerNames(c *monitor.Cluster, standalone string) (names []string) {
	if c == nil {
		return []string{standalone}
	}
	if c.Leader != "" {
		names = append(names, c.Leader)
	}
	for _, r := range c.Replicas {
		names = append(names, r.Name)
	}
	return names
}
