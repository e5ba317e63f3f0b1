package rehearsal

// This file has the state of all replicas at one moment, and the questions that it answers.

import (
	"context"
	"slices"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/workload"
)

// survey has the state of each server.
type survey []serverState

// serverState is what one server says about itself. It is empty if the server does not answer.
type serverState struct {
	Healthy  bool
	Now      time.Time
	Replicas map[string]replicaState // by the name of the stream
	// LedConsumers counts the consumers that it leads, among those that survive the loss of a server.
	LedConsumers int
	// Pending has the messages that each consumer which it leads has yet to receive, by its name.
	Pending map[string]int64
	// Overdue has the messages by which each consumer with a pace is behind that, if the clients run on this host.
	Overdue map[string]int64
	// HasCopied reports that a new server has received a whole block.
	HasCopied bool
}

// replicaState is one replica of a stream.
type replicaState struct {
	monitor.StreamState
	Leads bool
}

// state asks the server about its streams and consumers.
func (h *host) state(ctx context.Context) serverState {
	streams, err := h.node.Streams(ctx)
	if err != nil {
		return serverState{}
	}
	state := serverState{Healthy: h.node.Healthy(ctx), Now: time.Now(), Replicas: map[string]replicaState{}, Pending: map[string]int64{}}
	leads := func(group *monitor.RaftGroup) bool { return group == nil || group.Leader == h.node.Name }
	for _, s := range streams {
		state.Replicas[s.Name] = replicaState{s.State, leads(s.Cluster)}
		for _, c := range s.Consumers {
			if !leads(c.Cluster) {
				continue
			}
			if c.Pending > 0 {
				state.Pending[c.Name] = int64(c.Pending)
			}
			if c.Cluster != nil && 1+len(c.Cluster.Replicas) >= quorumReplicas {
				state.LedConsumers++
			}
		}
	}
	return state
}

// leaderOf returns the server that leads a stream, or -1.
func (v survey) leaderOf(s *stream) int {
	return slices.IndexFunc(v, func(server serverState) bool { return server.Replicas[s.Name].Leads })
}

// pendingOf returns the messages that a consumer has yet to receive.
func (v survey) pendingOf(c jsload.Consumer) (messages int64) {
	for _, server := range v {
		messages += server.Pending[c.Name]
	}
	return messages
}

// overdueOf returns the messages by which a consumer is behind its pace, although it has them to read.
func (v survey) overdueOf(c jsload.Consumer) (messages int64) {
	for _, server := range v {
		messages += server.Overdue[c.Name]
	}
	return min(messages, v.pendingOf(c))
}

// ledBytes returns the size of those of the streams that each server leads.
func (v survey) ledBytes(streams []*stream) []int64 {
	bytes := make([]int64, len(v))
	for _, s := range streams {
		if leader := v.leaderOf(s); leader >= 0 {
			bytes[leader] += int64(v[leader].Replicas[s.Name].Bytes)
		}
	}
	return bytes
}

func (v survey) allAnswered() bool {
	return !slices.ContainsFunc(v, func(server serverState) bool { return server.Now.IsZero() })
}

func (v survey) allHealthy() bool {
	return !slices.ContainsFunc(v, func(server serverState) bool { return !server.Healthy })
}

// streamsAreLed reports whether each of the streams has a leader.
func (v survey) streamsAreLed(streams []*stream) bool {
	return !slices.ContainsFunc(streams, func(s *stream) bool { return v.leaderOf(s) < 0 })
}

// consumersAreLed reports whether each consumer that survives the loss of a server has a leader.
func (v survey) consumersAreLed(w workload.Workload) bool {
	missing := workload.Sum(w, func(g workload.StreamGroup) int {
		return g.CountConsumers(func(c workload.ConsumerConfig) bool {
			return survivesLoss(g) && (c.Replicas == 0 || c.Replicas >= quorumReplicas)
		})
	})
	for _, server := range v {
		missing -= server.LedConsumers
	}
	return missing <= 0
}

// fullest returns the replica of a stream that has the most messages.
func (v survey) fullest(s *stream) (fullest replicaState) {
	for _, server := range v {
		if replica := server.Replicas[s.Name]; replica.Messages >= fullest.Messages {
			fullest = replica
		}
	}
	return fullest
}

// behind returns those of the streams of which a server lacks a message that any server had earlier.
func (v survey) behind(server int, streams []*stream, earlier survey) []*stream {
	return slices.DeleteFunc(slices.Clone(streams), func(s *stream) bool {
		own, found := v[server].Replicas[s.Name]
		isAhead := func(other serverState) bool { return other.Replicas[s.Name].Last > own.Last }
		return found && earlier.leaderOf(s) >= 0 && !slices.ContainsFunc(earlier, isAhead)
	})
}

// missing returns how many messages a server's replica of s lacks. acked is the least that its last sequence must be.
func (v survey) missing(server int, s *stream, acked int64) int64 {
	own := v[server].Replicas[s.Name]
	atEnd := max(0, acked-int64(own.Last))
	if isQueue(s.Group) { // its consumers have removed the others
		return atEnd
	}
	fullest := v.fullest(s)
	fewer := int64(fullest.Messages - own.Messages)
	// The replicas are asked one after the other, and max_age may remove messages in between.
	const slack = 10 * time.Second
	maxAge := time.Duration(s.Group.Config.MaxAge)
	if maxAge > 0 && v[server].Now.Sub(fullest.FirstTime) > maxAge-slack {
		fewer -= max(0, int64(own.First)-int64(fullest.First))
	}
	var holes int64
	removesOnlyOldest := s.Group.EraseRate == 0 && s.Group.Config.MaxMsgsPerSubject == 0
	if removesOnlyOldest && own.Messages > 0 {
		holes = int64(own.Last-own.First+1) - int64(own.Messages)
	}
	return max(atEnd+holes, fewer)
}

// manyColdLoads is a number of cold loads that shows their wait, however many streams are too slow to add one.
const manyColdLoads = 8

// coldLoads returns how often the streams have loaded a cold block since they had the blockEnds of clients.timeColdLoads.
// suffice reports that these are many. At their real size, it is enough that half of the streams had one, because they were made
// to meet their next block, which few of them would during a real copy.
func (v survey) coldLoads(blockEnds map[*stream]int64, reduced bool) (loads int, suffice bool) {
	var streams int
	for s, end := range blockEnds {
		if beyond := int64(v.fullest(s).First) - end; beyond > 1 {
			streams++
			loads += 1 + int(beyond/s.perBlock())
		}
	}
	return loads, loads >= manyColdLoads || len(blockEnds) == 0 || !reduced && 2*streams >= len(blockEnds)
}
