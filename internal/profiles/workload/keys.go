package workload

// This file decides what max_msgs_per_subject means for a stream. Where subjects reach that limit, a new message
// replaces an old one, as in a KV bucket. Many other streams set it as a safety cap that they never reach.

import (
	"math"
	"time"
)

const (
	// maxBucketHistory is the longest history that NATS clients allow for a KV bucket.
	maxBucketHistory = 64
	// minOverwriteFraction is the part of the messages below which overwrites are ignored. At this fraction, their
	// blocks of 4 MiB add about 400 bytes of reads per message.
	minOverwriteFraction = 1e-4
	// minBucketFraction is the part of overwrites from which a stream runs as a KV bucket. Below it, another limit
	// deletes most messages, oldest first, and the stream has both kinds of reads.
	minBucketFraction = 0.5
	// serviceLife is the time after which a volume is assumed to be replaced.
	serviceLife = 5 * 365 * 24 * time.Hour
)

// History returns the number of values that each key of a KV bucket keeps. It is 0 if g has no limit per
// subject, or if most messages find their subject below that limit.
func (g *StreamGroup) History() int {
	if g.overwriteFraction() < minBucketFraction {
		return 0
	}
	return g.Config.MaxMsgsPerSubject
}

// Kind returns the kind as which g behaves. Unlike StreamConfig.Kind, it ignores a limit per subject that is out
// of reach.
func (g StreamGroup) Kind() string {
	if g.overwriteFraction() == 0 {
		g.Config.MaxMsgsPerSubject = 0
	}
	return g.Config.Kind()
}

// EffectiveKeys returns the number of keys over all streams, or 0 if messages have no keys. If Keys is not
// set, a KV bucket has as many keys as fill Stored, or DefaultKeys if Stored is not set either.
func (g StreamGroup) EffectiveKeys() int {
	if g.overwriteFraction() == 0 {
		return g.Keys
	}
	return g.limitedSubjects()
}

// LacksKeys reports whether g has a limit per subject as low as that of a KV bucket, and neither Keys nor Stored, so that
// its size follows from DefaultKeys alone.
func (g *StreamGroup) LacksKeys() bool {
	limit := g.Config.MaxMsgsPerSubject
	return limit > 0 && limit <= maxBucketHistory && g.Keys == 0 && g.Stored == 0
}

// MostKeys returns the number of keys that the other limits of a KV bucket allow, or 0 if it has none.
func (g StreamGroup) MostKeys() int {
	history := int64(g.Config.MaxMsgsPerSubject)
	g.Config.MaxMsgsPerSubject = 0
	size, _ := g.FullSize() // 0 without a limit
	return int(min(int64(size)/g.RecordSize()/history, MaxKeys))
}

// SetKeys changes the number of keys for a smaller copy of g. Unless g is a KV bucket, the copy does not reach its
// limit per subject. That limit is raised rather than removed, because it still selects the block size.
func (g *StreamGroup) SetKeys(keys int) {
	if g.Config.MaxMsgsPerSubject > 0 && g.History() == 0 {
		g.Config.MaxMsgsPerSubject = math.MaxInt
	}
	g.Keys = keys
}

// limitedSubjects returns the number of subjects to which max_msgs_per_subject applies, which must be set.
func (g *StreamGroup) limitedSubjects() int {
	if g.Keys > 0 {
		return g.Keys
	}
	if g.Stored == 0 {
		return DefaultKeys
	}
	limit := g.Config.MaxMsgsPerSubject
	values := int64(g.Stored) / g.RecordSize()
	filled := int(min(values/int64(limit), MaxKeys))
	if limit > maxBucketHistory { // a high safety cap is no evidence of few subjects
		return max(filled, DefaultKeys)
	}
	return max(filled, 1)
}

// fullHistoryBytes returns the bytes that g holds if every subject is at max_msgs_per_subject. It returns 0 without
// that limit, or if it is a safety cap that the subjects do not reach within serviceLife.
func (g *StreamGroup) fullHistoryBytes() float64 {
	limit := g.Config.MaxMsgsPerSubject
	if limit <= 0 {
		return 0
	}
	bytes := float64(g.limitedSubjects()) * float64(limit) * float64(g.RecordSize())
	reachable := float64(g.Stored) + g.KeptBytes(serviceLife)
	if limit > maxBucketHistory && bytes > reachable {
		return 0
	}
	return bytes
}

// overwriteRate returns the puts per second that replace a value.
func (g *StreamGroup) overwriteRate() float64 { return g.Rate * g.overwriteFraction() }

// overwriteFraction returns the fraction of the messages, from 0 to 1, that find their subject at its limit. It is below
// 1 if another limit, such as a TTL, removes messages first. Each message goes to a random subject.
func (g *StreamGroup) overwriteFraction() float64 {
	fullHistory := g.fullHistoryBytes()
	if g.Config.Kind() != KindKV || fullHistory == 0 {
		return 0
	}
	limit := float64(g.Config.MaxMsgsPerSubject)
	size, _ := g.FullSize() // always known, since the subjects limit it
	if g.Keys > 0 {         // however little is stored now, these keys fill their history unless another limit prevents it
		atLimits, _ := g.LimitSize()
		size = max(size, atLimits)
	}
	fill := min(1, float64(size)/fullHistory)

	// Well below the limit, the messages of a subject have a Poisson distribution. Its tail is doubled so that
	// the fraction reaches 1 in a full bucket. No more subjects than fill can be full, which decides a history of 1.
	fraction := min(fill, 2*poissonTail(fill*limit, limit))
	if fraction < minOverwriteFraction {
		return 0
	}
	return fraction
}

// poissonTail returns the probability that a Poisson variable with the given mean is at least n, by the
// approximation of Wilson and Hilferty (1931).
func poissonTail(mean, n float64) float64 {
	variance := 1 / (9 * n)
	deviations := (math.Cbrt(mean/n) - 1 + variance) / math.Sqrt(variance)
	return math.Erfc(-deviations/math.Sqrt2) / 2
}
