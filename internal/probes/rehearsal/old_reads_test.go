package rehearsal

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// plannedWith returns a stream of a terabyte with a retention and some consumer groups, as a rehearsal plans it.
func plannedWith(retention string, consumers ...workload.ConsumerGroup) *stream {
	g := fullStreams(1, 1e12)
	g.Config.Retention = retention
	g.Consumers = consumers
	return newPlan(probeFor(g)).streams[0]
}

var (
	live      = workload.ConsumerGroup{Count: 1}
	lagging   = workload.ConsumerGroup{Count: 1, Lag: units.Duration(24 * time.Hour)}
	replaying = workload.ConsumerGroup{Count: 1, ReplayRate: 50}
)

func TestConsumersOfOldMessagesHaveTheirOwnRanges(t *testing.T) {
	s := plannedWith("", live, lagging, replaying)
	var starts []int64
	var paces []float64
	for _, c := range s.Consumers {
		starts = append(starts, int64(s.startOf(c)))
		paces = append(paces, s.paceOf(s.Group.Consumers[c.Audience]))
	}
	if !slices.Equal(paces, []float64{0, 10, 50}) || starts[0] != s.last+1 {
		t.Fatalf("the consumers start at %v of %d, with the paces %v", starts, s.last, paces)
	}
	cold := s.perBlock() + 45*10 // messages
	gainOfReplay := int64((50 - 10) * 240)
	if starts[0]-starts[1] < cold || starts[1]-starts[2] < cold+gainOfReplay || starts[2]-s.skipped < cold {
		t.Errorf("the consumers start at %v, in the messages %d to %d", starts, s.skipped+1, s.last)
	}
}

func TestShortLagIsKept(t *testing.T) {
	s := plannedWith("", workload.ConsumerGroup{Count: 1, Lag: units.Duration(time.Minute)})
	if behind := s.last + 1 - int64(s.startOf(s.Consumers[0])); behind != 600 {
		t.Errorf("the consumer is %d messages behind, want a minute at 10 msg/s", behind)
	}
}

func TestSlowestConsumersHoldTheBacklog(t *testing.T) {
	s := plannedWith(workload.RetentionInterest, live, lagging)
	if s.bytes() < 4e9 || int64(s.startOf(s.Consumers[0])) != s.last+1 || s.startOf(s.Consumers[1]) != 0 || s.paceOf(lagging) != 10 {
		t.Errorf("the queue has %.3g bytes, and its consumers start at %d and %d", s.bytes(), s.startOf(s.Consumers[0]), s.startOf(s.Consumers[1]))
	}
}

// surveyOf returns the survey of a server whose replica of s has some messages, and whose consumers have some pending.
func surveyOf(s *stream, messages int64, pending ...int64) survey {
	state := serverState{Pending: map[string]int64{}}
	state.Replicas = map[string]replicaState{s.Name: {StreamState: monitor.StreamState{Messages: uint64(messages)}}}
	for i, n := range pending {
		state.Pending[s.Consumers[i].Name] = n
	}
	return survey{state}
}

func TestConsumersThatRunOutOfOldMessages(t *testing.T) {
	queue, replayed := plannedWith(workload.RetentionWorkQueue, live), plannedWith("", live, replaying)
	for name, tt := range map[string]struct {
		stream          *stream
		state           survey
		gaps            []measure.Gap
		wantUndelivered int64
	}{
		"a backlog":           {queue, surveyOf(queue, queue.messages(), 1000), nil, 0},
		"an empty queue":      {queue, surveyOf(queue, 0, 0), []measure.Gap{measure.NoBacklog}, 0},
		"a replay":            {replayed, surveyOf(replayed, 1, 7, 1000), nil, 7},
		"a replay at its end": {replayed, surveyOf(replayed, 1, 0, 0), []measure.Gap{measure.NoOldReads}, 0},
	} {
		streams := []*stream{tt.stream}
		gaps, undelivered := tt.state.lostOldMessages(streams), tt.state.undelivered(streams)
		if !slices.Equal(gaps, tt.gaps) || undelivered != tt.wantUndelivered {
			t.Errorf("%s: the gaps are %v, and %d messages undelivered", name, gaps, undelivered)
		}
	}
}

func TestConsumerBehindItsPaceHasUndeliveredMessages(t *testing.T) {
	s := plannedWith("", lagging)
	for pending, want := range map[int64]int64{1000: 30, 5: 5} {
		state := surveyOf(s, 1, pending)
		state[0].Overdue = map[string]int64{s.Consumers[0].Name: 30}
		if got := state.undelivered([]*stream{s}); got != want {
			t.Errorf("with %d messages pending, %d are undelivered, want %d", pending, got, want)
		}
	}
}
