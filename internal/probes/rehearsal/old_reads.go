package rehearsal

// This file places the consumers that read old messages: those that lag, those that replay, and those of a queue with a backlog.
// Each group of them has its own range of the stream, so that they do not warm the page cache for each other.

import (
	"slices"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
)

// replayTime is how long a replay has old messages to read. It exceeds the load of a rehearsal with the default duration.
const replayTime = 4 * time.Minute

// holdsBacklog reports whether s is a queue whose oldest messages wait for the consumers of c.
func (s *stream) holdsBacklog(c workload.ConsumerGroup) bool {
	lagsMore := func(other workload.ConsumerGroup) bool { return other.Lag > c.Lag }
	isSlowest := s.Group.Config.Retention == workload.RetentionWorkQueue || !slices.ContainsFunc(s.Group.Consumers, lagsMore)
	return isQueue(s.Group) && s.full > 0 && isSlowest
}

// paceOf returns the sequences per second at which the consumers of c read the old messages of s, or 0 if they read new ones.
func (s *stream) paceOf(c workload.ConsumerGroup) float64 {
	switch {
	case s.Position >= c.Count: // none of them reads this stream
		return 0
	case s.holdsBacklog(c):
		return s.Group.Rate / float64(s.Group.Count)
	}
	return s.Group.OldMessageRate(c)
}

// coldRange returns the bytes by which a reader must follow the publishers or another reader, in order to find its blocks cold.
func (s *stream) coldRange() float64 {
	return float64(s.blockSize) + s.Group.KeptBytes(workload.ColdAge)/float64(s.Group.Count)
}

// rangesOf returns the bytes that some consumer groups need ahead of them. A replay gains on the publishers.
func (s *stream) rangesOf(groups []workload.ConsumerGroup) (bytes float64) {
	for _, c := range groups {
		if pace := s.paceOf(c); pace > 0 && !s.holdsBacklog(c) {
			gain := max(0, pace-s.rate()) * replayTime.Seconds()
			bytes += s.coldRange() + gain*float64(s.Group.RecordSize())
		}
	}
	return bytes
}

// leastBytes returns the size with which s has cold blocks for its limit and for each of its consumer groups.
func (s *stream) leastBytes() float64 {
	const oldestAndNewest = 2 // blocks
	return oldestAndNewest*float64(s.blockSize) + s.coldRange() + s.rangesOf(s.Group.Consumers)
}

// startOf returns the sequence at which a consumer of s begins, or 0 for the oldest message.
func (s *stream) startOf(consumer jsload.Consumer) uint64 {
	c := s.Group.Consumers[consumer.Audience]
	if s.holdsBacklog(c) || isQueue(s.Group) && s.full == 0 {
		return 0
	}
	var behind float64 // messages
	if s.paceOf(c) > 0 {
		behind = float64(s.messages()) * s.rangesOf(s.Group.Consumers[:consumer.Audience+1]) / s.leastBytes()
	}
	if c.Lag > 0 {
		behind = min(behind, time.Duration(c.Lag).Seconds()*s.rate())
	}
	return uint64(s.last + 1 - int64(behind))
}

// lostOldMessages returns the gaps of a rehearsal whose consumers no longer have the old messages that they should read.
func (v survey) lostOldMessages(streams []*stream) (gaps []measure.Gap) {
	for _, s := range streams {
		// A backlog in the page cache causes no reads, and one of a few messages may be empty at any moment.
		isColdQueue := isQueue(s.Group) && s.isCold() && s.messages() > s.perBlock()
		if isColdQueue && int64(v.fullest(s).Messages) < s.messages()/2 {
			gaps = append(gaps, measure.NoBacklog)
		}
		for _, consumer := range s.Consumers {
			c := s.Group.Consumers[consumer.Audience]
			if c.ReplayRate > 0 && s.paceOf(c) > 0 && v.pendingOf(consumer) == 0 {
				gaps = append(gaps, measure.NoOldReads)
			}
		}
	}
	return gaps
}

// undelivered returns the messages that the consumers should have received by now, and have not.
func (v survey) undelivered(streams []*stream) (messages int64) {
	for _, s := range streams {
		for _, consumer := range s.Consumers {
			if s.paceOf(s.Group.Consumers[consumer.Audience]) == 0 {
				messages += v.pendingOf(consumer)
			} else {
				messages += v.overdueOf(consumer)
			}
		}
	}
	return messages
}
