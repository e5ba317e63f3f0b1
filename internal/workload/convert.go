package workload

import (
	"context"
	"slices"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/storedir"
)

// OfServer is a server as it answers at its monitoring port or in the system account, at two moments.
func OfServer(v *monitor.Varz, before, after *monitor.Jsz) Server {
	s := Server{Name: v.Name, Version: v.Version, Sync: "default", Groups: after.Assets, StoreDir: after.Config.StoreDir, ID: v.ID}
	if after.Config.SyncAlways {
		s.Sync = "always"
	}
	if slots, _, err := natsfs.SlotsOf(v.Version, max(1, v.Processors)); err == nil && !natsfs.TakesSlots(v.Version) {
		s.Slots = slots
	}
	earlier, taken := streamsOf(before), uint64(0)
	for id, one := range streamsOf(after) {
		s.Streams = append(s.Streams, one)
		taken += one.since(earlier[id])
	}
	if between := after.Now.Sub(before.Now).Seconds(); between > 0 {
		rate := float64(taken) / between
		s.Present = &rate
	}
	return s
}

// streamsOf are the streams on disk, by account and name.
func streamsOf(j *monitor.Jsz) map[[2]string]Stream {
	all := map[[2]string]Stream{}
	for _, account := range j.Accounts {
		for _, s := range account.Streams {
			if s.Config == nil || s.Config.Storage == "memory" {
				continue
			}
			one := ofConfig(*s.Config, s.State, s.Created)
			one.Name, one.Consumers = s.Name, len(s.Consumers)
			all[[2]string{account.Name, s.Name}] = one
		}
	}
	return all
}

func ofConfig(c monitor.StreamConfig, state monitor.StreamState, created time.Time) Stream {
	compression := "none"
	if c.Compression == "s2" {
		compression = "s2"
	}
	return Stream{Replicas: max(1, c.Replicas), Compression: compression, Created: created, Limits: c.Retention == "limits", State: state}
}

// since is how many messages the stream took since a look at it. One that was not there is new.
func (s Stream) since(earlier Stream) uint64 {
	return s.State.Last - min(s.State.Last, earlier.State.Last)
}

// OfAccount are the servers that store an account's streams, at two moments. One that is in no cluster is
// the one that the client is connected to.
func OfAccount(connected, version string, before, after []monitor.AccountStream, between time.Duration) []Server {
	earlier, servers := map[string]Stream{}, map[string]*Server{}
	for _, s := range before {
		earlier[s.Config.Name] = Stream{State: s.State}
	}
	for _, s := range after {
		one := ofConfig(s.Config.StreamConfig, s.State, s.Created)
		one.Name = s.Config.Name
		for _, name := range stores(s.Cluster, connected) {
			if servers[name] == nil {
				servers[name] = &Server{Name: name, Version: version, Groups: 1, Present: new(float64)}
			}
			on, here := servers[name], one
			for _, c := range s.Consumers {
				if at := stores(c.Cluster, connected); slices.Contains(at, name) {
					here.Consumers++
					on.Groups += min(1, len(at)-1)
				}
			}
			on.Groups += min(1, one.Replicas-1)
			if s.Config.Storage == "memory" { // only the terms and votes of its groups are on disk
				continue
			}
			on.Streams = append(on.Streams, here)
			*on.Present += float64(one.since(earlier[one.Name])) / between.Seconds()
		}
	}
	var all []Server
	for _, s := range servers {
		all = append(all, *s)
	}
	return all
}

// stores are the servers that have a copy of a stream or a consumer.
func stores(c *monitor.Cluster, alone string) (names []string) {
	if c == nil {
		return []string{alone}
	}
	if c.Leader != "" {
		names = append(names, c.Leader)
	}
	for _, r := range c.Replicas {
		names = append(names, r.Name)
	}
	return names
}

// maxCountedBytes is the size of the largest store whose blocks are read to count its messages.
const maxCountedBytes = 256 << 20

// ReadStore returns the server that the store in dir belongs to. Message counts come from each
// stream's index.db. A running server writes that only every few minutes, so if one is missing
// and the store is small, the messages are counted in the blocks.
func ReadStore(ctx context.Context, dir string, progress func(files, bytes int64)) (Server, error) {
	store, err := storedir.Read(ctx, dir, storedir.Options{Progress: progress})
	if err != nil {
		return Server{}, err
	}
	uncounted, bytes := false, int64(0)
	for _, s := range store.Streams {
		held := s.Log.Holds()
		uncounted = uncounted || s.Log.BlockBytes > 0 && (held == nil || held.Msgs == 0)
		bytes += s.Log.BlockBytes
	}
	for _, g := range store.Groups {
		bytes += g.Log.BlockBytes
	}
	if uncounted && bytes <= maxCountedBytes {
		if store, err = storedir.Read(ctx, dir, storedir.Options{Progress: progress, Deep: true}); err != nil {
			return Server{}, err
		}
	}
	return ofStore(store), nil
}

// ofStore is the server that a store directory belongs to. Its version and its sync mode do not lie there.
func ofStore(store *storedir.Store) Server {
	s := Server{Groups: len(store.Groups), Cipher: "none", StoreDir: store.Dir}
	peers := map[string]int{}
	for _, g := range store.Groups {
		peers[g.Name] = g.Peers
	}
	for _, of := range store.Streams {
		one := Stream{Name: of.Name, Replicas: max(1, peers[of.Group]), Consumers: len(of.Consumers)}
		if of.Config != nil {
			one.Replicas, one.Compression, one.Limits = max(1, of.Config.Replicas), of.Config.Compression, of.Config.Retention == "limits"
		}
		if of.Cipher != storedir.Plain {
			s.Cipher = string(of.Cipher)
		}
		if held := of.Log.Holds(); held != nil {
			one.State = monitor.StreamState{Messages: held.Msgs, Bytes: held.Bytes, First: held.First, Last: held.Last}
		}
		if state := of.Log.State; state != nil {
			one.State.FirstTime, one.State.LastTime = state.FirstTime, state.LastTime
		}
		s.Streams = append(s.Streams, one)
	}
	if s.Cipher == string(storedir.Unknown) {
		s.Cipher = ""
	}
	return s
}
