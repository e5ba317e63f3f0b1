package rehearsal

import (
	"slices"
	"sync"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/results/measure"
)

// ackLog assigns each publish to the phase in which it was due. It is safe for concurrent use.
type ackLog struct {
	start time.Time

	mu      sync.Mutex
	periods []*period
	outages []*outage
	seconds []ackSecond
	streams map[int]ackedStream // by index
}

// period is the time of a phase.
type period struct {
	from, to         time.Time // to is zero until it has ended
	latencies        *measure.Recorder
	lost, failedOver int64
}

// outage is a time in which some streams have no leader, because their server was killed. The publishes that are in flight
// get no answer, and later ones are rejected until the election. That is the failover, whose time is judged instead.
type outage struct {
	from, to time.Time // as in a period
	streams  map[int]bool
}

type ackSecond struct {
	count, lost int
	sum, max    time.Duration
}

// ackedStream is what the servers have promised about one stream.
type ackedStream struct{ messages, highest int64 }

func newAckLog() *ackLog { return &ackLog{start: time.Now(), streams: map[int]ackedStream{}} }

// nextPeriod ends the current period, if there is one, and begins the next.
func (l *ackLog) nextPeriod(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.periods); n > 0 {
		l.periods[n-1].to = now
	}
	l.periods = append(l.periods, &period{from: now, latencies: measure.NewRecorder(1, time.Minute)})
}

// beginOutage must be called before the leader of the streams is killed.
func (l *ackLog) beginOutage(now time.Time, streams []*stream) {
	o := &outage{from: now, streams: map[int]bool{}}
	for _, s := range streams {
		o.streams[s.Index] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outages = append(l.outages, o)
}

// endOutage makes all later publishes count again.
func (l *ackLog) endOutage(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.outages {
		if o.to.IsZero() {
			o.to = now
		}
	}
}

// add records a publish that got the ack of a sequence, or an error.
func (l *ackLog) add(s *jsload.Stream, due, end time.Time, sequence uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		acked := l.streams[s.Index]
		l.streams[s.Index] = ackedStream{acked.messages + s.Group.BatchSize(), max(acked.highest, int64(sequence))}
	}
	i := slices.IndexFunc(l.periods, func(p *period) bool { return !due.Before(p.from) && isBefore(due, p.to) })
	if i < 0 {
		return
	}
	p := l.periods[i]
	failsOver := slices.ContainsFunc(l.outages, func(o *outage) bool {
		return o.streams[s.Index] && end.After(o.from) && isBefore(due, o.to)
	})
	if failsOver {
		if err != nil {
			p.failedOver++
		}
		return
	}
	second := l.secondOf(due)
	if err != nil {
		p.lost++
		second.lost++
		return
	}
	latency := end.Sub(due)
	p.latencies.Shard(0).Record(end.Sub(p.from), latency)
	second.count++
	second.sum += latency
	second.max = max(second.max, latency)
}

// isBefore reports whether t is before an end, which is zero if it has not come yet.
func isBefore(t, end time.Time) bool { return end.IsZero() || t.Before(end) }

func (l *ackLog) secondOf(t time.Time) *ackSecond {
	i := int(t.Sub(l.start).Seconds())
	for len(l.seconds) <= i {
		l.seconds = append(l.seconds, ackSecond{})
	}
	return &l.seconds[i]
}

// acked returns the messages of s that were acknowledged, and the least that its last sequence must be. That exceeds the
// highest ack if two acks had the same sequence.
func (l *ackLog) acked(s *stream) (messages, last int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	acked := l.streams[s.Index]
	return acked.messages, max(acked.highest, s.last+acked.messages)
}

// describe records the publishes so far in r, which has a phase for each period that has ended.
func (l *ackLog) describe(r *measure.Rehearsal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Started = l.start.UTC()
	for i := range r.Phases {
		p := l.periods[i]
		phase := &r.Phases[i]
		phase.From = p.from.Sub(l.start).Seconds()
		phase.To = p.to.Sub(l.start).Seconds()
		phase.Acks = p.latencies.Distribution()
		phase.Acks.Failed = p.lost
		phase.FailedOver = p.failedOver
	}
	r.Acks = nil
	for _, s := range l.seconds {
		mean := s.sum / time.Duration(max(1, s.count))
		r.Acks = append(r.Acks, measure.AckSecond{
			Mean: mean.Round(time.Microsecond).Seconds(), Max: s.max.Round(time.Microsecond).Seconds(), Lost: s.lost,
		})
	}
}
