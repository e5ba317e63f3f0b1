package discover

// nats-server reports no rates, so this file derives them from the growth of a stream's sequence over a period. The
// rule is that the period must be long enough, must have traffic until near its end, and must count only messages
// that the stream got during it. Without such a period, the rate is unknown.

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/profiles/workload"
)

const (
	day = 24 * time.Hour
	// steadyPeriod is the time that retained messages must span to give a rate without confirmation. They need
	// burstPeriod if they are likely to be a burst: in a queue, or far from the stream's average.
	steadyPeriod = time.Minute
	burstPeriod  = time.Hour
	// settledPeriod is the time after which a backfill or a restore is unlikely to dominate an average.
	settledPeriod = 30 * day
	// idlePeriod is the time without a message after which a stream is idle. It is longer than the pause of a weekly job.
	idlePeriod = 8 * day
	// tolerance is the factor by which two estimates of one rate may differ.
	tolerance = 1.5
	// dailyVariation is the factor by which the rate at some time of day may differ from the average.
	dailyVariation = 4
	// negligibleRate is the msg/s below which an average is used even if the messages came in bursts. Otherwise
	// every rarely written KV bucket would need a rate from the user.
	negligibleRate = 0.1
	// minMessages is the fewest messages that show a rate or a message size.
	minMessages = 8
)

// minPeriod returns the shortest period that gives a rate. The samples of a live server are always further apart.
func minPeriod() time.Duration { return SampleInterval * 2 / 5 }

// basis is the evidence for a rate, or the reason why it is unknown.
type basis int

const (
	betweenSamples basis = iota
	overRetained
	overLifetime
	idle

	// With the following, the rate is an upper estimate.
	withBackfill
	withSkipped
	aroundElection
	minor

	// With the following, the rate is unknown.
	noState
	noTraffic
	tooShort
	stopped
	copied
	restored
	inconsistent
	catchingUp
)

// estimate is the number of messages that a stream got in a period. Both are 0 if the rate is unknown.
type estimate struct {
	basis    basis
	messages float64
	period   time.Duration
}

// known reports whether a workload can use the rate.
func (e estimate) known() bool { return e.basis < noState }

// rate returns the msg/s, or 0 without a period.
func (e estimate) rate() float64 {
	if e.period <= 0 {
		return 0
	}
	return e.messages / e.period.Seconds()
}

// agreesWith reports whether two rates are equal within a factor.
func (e estimate) agreesWith(other estimate, factor float64) bool {
	return e.rate() <= factor*other.rate() && other.rate() <= factor*e.rate()
}

// estimateRate returns the rate between the two samples if they show it, and otherwise the average. active reports
// whether any stream of the cluster got a message between its samples; if none did, they missed the load.
func (s *stream) estimateRate(active bool) estimate {
	sampled := s.sampled()
	if active && sampled.known() || sampled.basis == catchingUp {
		return sampled
	}
	return s.average()
}

// sampled returns the rate between the two samples.
func (s *stream) sampled() estimate {
	if s.earlier == nil || s.at.Sub(s.earlier.at) < minPeriod() {
		return estimate{basis: tooShort}
	}
	before := s.earlier.State.Last
	if s.State.Last < before {
		return estimate{basis: inconsistent}
	}
	density, known := s.density()
	e := estimate{basis: betweenSamples, messages: density * float64(s.State.Last-before), period: s.at.Sub(s.earlier.at)}
	switch {
	case s.replacedLostLeader():
		e = s.withoutElection(e)
	case !s.isLeader() || !s.earlier.isLeader():
		e = s.withoutCatchup(e)
	}
	startedCopying := s.copies() && before == 0 && s.State.Last > 0
	allReplaced := s.State.First > before+1
	plausible := min(s.retainedPace(), s.deliveryRate(s.earlier))
	plausible = max(plausible, s.earlier.sinceCreation().rate())
	switch {
	case !e.known():
	case startedCopying, s.earlier.lagsBehind(e), s.lagsBehind(e):
		return estimate{basis: copied}
	case allReplaced && e.rate() > jumpFactor*plausible:
		return estimate{basis: inconsistent}
	case !known && e.messages > 0:
		e.basis = withSkipped
	}
	return e
}

// jumpFactor is the factor between two rates of a stream beyond which one of them is not its ordinary traffic, but a
// burst, or a purge to a later sequence.
const jumpFactor = 10

// average returns the rate that the latest sample shows by itself.
func (s *stream) average() estimate {
	neverWritten := s.State.Last < s.firstSequence()
	switch {
	case s.at.IsZero():
		return estimate{basis: noState}
	case s.lagsBehind(s.retained()):
		return estimate{basis: copied}
	case neverWritten, s.pause() > idlePeriod && s.age() > idlePeriod:
		return estimate{basis: idle}
	}
	e := s.bestPeriod()
	active := e.period - s.pause()
	switch {
	case !e.known():
		return e
	case e.period < minPeriod():
		return estimate{basis: tooShort}
	case e.rate() >= negligibleRate && e.period.Seconds() > tolerance*active.Seconds():
		return estimate{basis: stopped}
	}
	return e
}

// bestPeriod returns the rate over the retained messages if they are representative, and otherwise over the
// stream's lifetime.
func (s *stream) bestPeriod() estimate {
	retained := s.retained()
	steady := steadyPeriod
	unusual := !s.copies() && !retained.agreesWith(s.sinceCreation(), jumpFactor)
	if s.isQueue() || unusual {
		steady = burstPeriod
	}
	complete := s.State.Messages > 0 && s.State.First == s.firstSequence()
	representative := complete || s.retainedSpan() >= steady
	// The time between a backup and its restore is unknown, so it must be the lesser part of the period.
	settled := s.age() >= settledPeriod && s.age() >= retained.period/2
	wasRestored := s.predatesCreation(s.State.FirstTime) || s.predatesCreation(s.State.LastTime)
	switch {
	case s.copies() && !representative:
		return estimate{basis: copied}
	case s.has("mirror"): // it has the sequences and timestamps of its origin, whatever its own age
		return retained
	case s.has("sources"):
		return s.sourced(steady)
	case wasRestored && !settled:
		return estimate{basis: restored}
	case representative:
		return retained
	}
	return s.lifetime()
}

// sourced returns the rate over the retained messages of a stream with sources. Old messages get new timestamps
// there, so only an earlier period, of at least steady, can rule out a backfill.
func (s *stream) sourced(steady time.Duration) estimate {
	retained := s.retained()
	removed := s.removed()
	switch {
	case removed.period >= steady && retained.agreesWith(removed, tolerance):
		return retained
	case removed.period >= day && retained.rate() <= dailyVariation*removed.rate():
		return retained
	case s.retainedSpan() >= settledPeriod:
		retained.basis = withBackfill
		return retained
	}
	return estimate{basis: copied}
}

// upperEstimate returns the highest rate that the state of a stream suggests, for one whose rate is unknown. It
// counts every sequence, and leaves out the time since the newest message. ok is false if nothing limits the rate.
func (s *stream) upperEstimate() (upper estimate, ok bool) {
	if s.at.IsZero() || s.sinceCreation().period < steadyPeriod || s.lagsBehind(s.retained()) {
		return estimate{}, false
	}
	candidates := []estimate{s.sinceCreation()}
	if s.retainedSequences() > 1 {
		candidates = append(candidates, estimate{messages: s.retainedSequences(), period: s.at.Sub(s.State.FirstTime)})
	}
	for _, e := range candidates {
		if e.period > steadyPeriod {
			e.period = max(steadyPeriod, e.period-s.pause())
		}
		if e.rate() > upper.rate() {
			upper = e
		}
	}
	upper.basis = minor
	return upper, true
}

// sinceCreation returns the growth of the sequence since the stream was created.
func (s *stream) sinceCreation() estimate {
	if !isSet(s.Created) {
		return estimate{basis: tooShort}
	}
	return estimate{basis: overLifetime, messages: s.allSequences(), period: s.age()}
}

// retained returns the rate since the oldest retained message. It includes the later ones that were deleted.
func (s *stream) retained() estimate {
	density, known := s.density()
	switch {
	case !known:
		return estimate{basis: copied}
	case s.State.Messages == 0 || !isSet(s.State.FirstTime):
		return estimate{basis: tooShort}
	}
	return estimate{basis: overRetained, messages: density * s.retainedSequences(), period: s.at.Sub(s.State.FirstTime)}
}

// removed returns the rate from the stream's creation to its oldest retained message.
func (s *stream) removed() estimate {
	messages := float64(s.State.First) - float64(s.firstSequence())
	return estimate{basis: overLifetime, messages: messages, period: s.State.FirstTime.Sub(s.Created)}
}

// lifetime returns the rate since the stream was created, unless its messages or consumers contradict that. A
// restore or a purge can leave a sequence that counts more than the messages of that time.
func (s *stream) lifetime() estimate {
	e := s.sinceCreation()
	if e.period < minPeriod() {
		return estimate{basis: tooShort}
	}
	variation := tolerance
	if e.period >= day {
		variation = dailyVariation
	}
	if s.retainedSpan() >= minPeriod() && !e.agreesWith(s.retained(), variation) && s.retained().rate() >= negligibleRate {
		return estimate{basis: inconsistent}
	}
	if e.rate() < negligibleRate {
		return e
	}
	for _, c := range s.Consumers {
		if s.predatesCreation(c.Created) {
			return estimate{basis: restored}
		}
	}
	if e.rate() > variation*min(s.retainedPace(), s.deliveryRate(nil)) {
		return estimate{basis: inconsistent}
	}
	if retained := s.retained(); !retained.known() || retained.period >= minPeriod() {
		return e
	}
	// The retained messages may be a burst, which must not count without the pause that will follow it.
	if !e.agreesWith(s.removed(), tolerance) {
		return estimate{basis: inconsistent}
	}
	return s.removed()
}

// retainedPace returns the msg/s from the oldest to the newest retained message. That omits the pauses around a burst,
// so it is an upper bound of the rate. It is infinite with too few messages.
func (s *stream) retainedPace() float64 {
	if s.retainedSequences() < minMessages || s.retainedSpan() <= 0 {
		return math.Inf(1)
	}
	return s.retainedSequences() / s.retainedSpan().Seconds()
}

// deliveryRate returns the msg/s that the consumers of a queue got since an earlier sample, or in their lifetimes if
// that is nil. It is an upper bound of the queue's rate, and infinite for other streams or without all consumers.
func (s *stream) deliveryRate(earlier *stream) (rate float64) {
	if !s.isQueue() || len(s.Consumers) < max(1, s.State.Consumers) {
		return math.Inf(1)
	}
	// An interest stream drops the messages that match no filter.
	coversAll := slices.ContainsFunc(s.Consumers, s.getsAll)
	if s.Config.Retention != workload.RetentionWorkQueue && !coversAll {
		return math.Inf(1)
	}
	for _, c := range s.Consumers {
		if !isSet(c.Created) {
			return math.Inf(1)
		}
		received := estimate{messages: matched(c), period: s.at.Sub(c.Created)}
		if before, found := earlier.consumer(c); found {
			received = estimate{messages: matched(c) - matched(before), period: s.at.Sub(earlier.at)}
		}
		rate += received.rate()
	}
	return rate
}

// consumer returns the state that a consumer of a later sample had in s, which may be nil.
func (s *stream) consumer(later monitor.Consumer) (_ monitor.Consumer, found bool) {
	if s == nil || later.Created.After(s.at) {
		return monitor.Consumer{}, false
	}
	if s.consumersByName == nil {
		s.consumersByName = map[string]monitor.Consumer{}
		for _, c := range s.Consumers {
			s.consumersByName[c.Name] = c
		}
	}
	c, found := s.consumersByName[later.Name]
	return c, found
}

// density returns the messages per sequence number. It is 1 except in a filtered mirror, which skips the sequences
// of other subjects. known is false if those cannot be distinguished from deleted messages.
func (s *stream) density() (density float64, known bool) {
	var mirror struct {
		Filter     string            `json:"filter_subject"`
		Transforms []json.RawMessage `json:"subject_transforms"`
	}
	s.setting("mirror", &mirror)
	filtered := mirror.Filter != "" || len(mirror.Transforms) > 0
	if !filtered || s.State.Last == 0 {
		return 1, true
	}
	var perSubject int
	s.setting("max_msgs_per_subject", &perSubject)
	gapless := s.retainedSequences() == float64(s.State.Messages) && s.State.Messages >= minMessages
	deletes := s.isQueue() || perSubject > 0
	if s.retainedSequences() < minMessages || deletes && !gapless {
		return 1, false
	}
	return float64(s.State.Messages) / s.retainedSequences(), true
}

// lagsBehind reports whether a mirror or a sourcing stream has enough messages left to copy to distort e.
func (s *stream) lagsBehind(e estimate) bool {
	lag := s.Mirror.Lag
	for _, source := range s.Sources {
		lag += source.Lag
	}
	return float64(lag) > max(minMessages, e.messages/4)
}

// predatesCreation reports whether t is before the stream's creation, by more than clock skew would explain.
func (s *stream) predatesCreation(t time.Time) bool {
	return isSet(t) && isSet(s.Created) && s.Created.Sub(t) > s.age()/10
}

// firstSequence returns the sequence of the first message that the stream ever stores.
func (s *stream) firstSequence() uint64 {
	var configured uint64
	s.setting("first_seq", &configured)
	return cmp.Or(configured, 1)
}

// allSequences returns the number of sequences that the stream has used.
func (s *stream) allSequences() float64 {
	return float64(s.State.Last + 1 - min(s.State.Last+1, s.firstSequence()))
}

// retainedSequences returns the number of sequences from the oldest retained message on.
func (s *stream) retainedSequences() float64 {
	if s.State.Messages == 0 || s.State.Last < s.State.First {
		return 0
	}
	return float64(s.State.Last - s.State.First + 1)
}

// retainedSpan returns the time from the oldest retained message to the newest message.
func (s *stream) retainedSpan() time.Duration { return max(0, s.retained().period-s.pause()) }

// pause returns the time since the newest message, or 0 if that is not reported.
func (s *stream) pause() time.Duration {
	if !isSet(s.State.LastTime) {
		return 0
	}
	return max(0, s.at.Sub(s.State.LastTime))
}

func (s *stream) age() time.Duration { return s.at.Sub(s.Created) }

func (s *stream) isQueue() bool {
	return workload.StreamConfig{Retention: s.Config.Retention}.RemovesOnAck()
}

// copies reports whether the stream gets messages from other streams.
func (s *stream) copies() bool { return s.has("mirror") || s.has("sources") }

// has reports whether the stream has a setting that is an object or a list.
func (s *stream) has(key string) bool {
	value := string(s.Config.Settings[key])
	return value != "" && value != "null" && value != "[]"
}

// setting decodes a setting of the stream into value, which a missing or malformed one leaves unchanged.
func (s *stream) setting(key string, value any) { _ = json.Unmarshal(s.Config.Settings[key], value) }

// isSet reports whether t is a real time. nats-server reports a missing one as the year 1 or 1970.
func isSet(t time.Time) bool { return t.Unix() > 0 }

// matched returns the number of messages that have matched a consumer's filter, including redeliveries.
func matched(c monitor.Consumer) float64 { return float64(c.Delivered.Count + c.Pending) }
