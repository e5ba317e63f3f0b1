package rehearsal

import (
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

func TestMissing(t *testing.T) {
	now := time.Now()
	held := func(first, last, messages uint64) monitor.StreamState {
		return monitor.StreamState{First: first, Last: last, Messages: messages, FirstTime: now.Add(-time.Hour)}
	}
	const acked = 100
	whole := held(1, acked, acked)
	limits := func(*workload.StreamGroup) {}
	aging := func(g *workload.StreamGroup) { g.Config.MaxAge = units.Duration(time.Hour) }
	queue := func(g *workload.StreamGroup) { g.Config.Retention = workload.RetentionInterest }
	for _, tt := range []struct {
		name       string
		change     func(*workload.StreamGroup)
		own, other monitor.StreamState
		want       int64
	}{
		{"whole", limits, whole, whole, 0},
		{"no replica", limits, monitor.StreamState{}, whole, acked},
		{"no replica anywhere", limits, monitor.StreamState{}, monitor.StreamState{}, acked},
		{"behind", limits, held(1, 97, 97), whole, 3},
		{"all are behind", limits, held(1, 97, 97), held(1, 97, 97), 3},
		{"a hole in all", limits, held(1, acked, 98), held(1, acked, 98), 2},
		{"only the newest were copied", limits, held(91, acked, 10), whole, 90},
		{"expired in between", aging, held(3, acked, 98), whole, 0},
		{"consumed", queue, held(acked+1, acked, 0), whole, 0},
		{"a queue that is behind", queue, held(96, 95, 0), whole, 5},
	} {
		g := fullStreams(1, 1e9)
		tt.change(&g)
		s := newPlan(probeFor(g)).streams[0]
		var v survey
		for _, state := range []monitor.StreamState{tt.own, tt.other} {
			v = append(v, serverState{Now: now, Replicas: map[string]replicaState{s.Name: {StreamState: state}}})
		}
		if got := v.missing(0, s, acked); got != tt.want {
			t.Errorf("%s: %d messages are missing, want %d", tt.name, got, tt.want)
		}
	}
}

func TestColdLoads(t *testing.T) {
	for _, tt := range []struct {
		streams, reached int
		reduced, suffice bool
	}{{4, 2, false, true}, {4, 1, false, false}, {4, 4, true, false}, {100, 7, false, false}, {100, 8, true, true}} {
		const end = 100
		state := serverState{Replicas: map[string]replicaState{}}
		blockEnds := map[*stream]int64{}
		for i, s := range newPlan(probeFor(fullStreams(tt.streams, 1e12))).streams {
			blockEnds[s] = end
			first := uint64(end + 1) // the stream has deleted its block, but has not needed the next one
			if i < tt.reached {
				first++
			}
			state.Replicas[s.Name] = replicaState{StreamState: monitor.StreamState{First: first}}
		}
		if loads, suffice := (survey{state}).coldLoads(blockEnds, tt.reduced); loads != tt.reached || suffice != tt.suffice {
			t.Errorf("%+v: %d loads, and suffice is %v", tt, loads, suffice)
		}
	}
}
