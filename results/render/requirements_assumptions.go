package render

import (
	"fmt"
	"strings"
	"time"

	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results/capacity"
)

// orderAssumptions returns the assumptions that decide the order for w, each with the way to change it.
func orderAssumptions(w workload.Workload, thresholds []profiles.Threshold) []string {
	texts := perGroup(w, func(i int) []string {
		if !decidesSize(w, w.Streams[i]) {
			return nil
		}
		return []string{sizeAssumption(w, w.Streams[i])}
	})
	texts = append(texts, contentAssumptions(w)...)
	if len(w.Streams) > 1 { // each starts with a name, which must not get a capital
		for i, text := range texts {
			texts[i] = "for " + text
		}
	}
	texts = append(texts, lagAssumption(w, thresholds), memoryAssumption(w, thresholds), queueAssumption(w, thresholds))
	if unfiltered, assumption := withoutFilters(w); assumption != "" {
		required := capacity.Require(unfiltered, thresholds)
		texts = append(texts, assumption+", "+describeRequiredRates(required))
	}
	return unique(texts)
}

func describeRequiredRates(r capacity.Requirements) string {
	return "each server requires " + describeRates(r)
}

// lagAssumption states what the queues of w require if their consumers are always behind. It returns "" if
// the margin of the order already covers that.
func lagAssumption(w workload.Workload, thresholds []profiles.Threshold) string {
	const lag = units.Duration(time.Minute) // beyond the age at which messages are written back
	lagging := w.Clone()
	for _, g := range lagging.Streams {
		for i, c := range g.Consumers {
			if g.Config.RemovesOnAck() && c.ReplayRate == 0 {
				g.Consumers[i].Lag = max(c.Lag, lag)
			}
		}
	}
	withLag := capacity.Require(lagging, thresholds)
	asGiven := capacity.Require(w, thresholds)
	if withLag.Throughput.Required <= capacity.Margin*asGiven.Throughput.Required {
		return ""
	}
	return fmt.Sprintf("a backlog is rare, and acks may take seconds during one; if consumers are usually behind "+
		"(`lag: %s` in a profile), %s", lag, describeRequiredRates(withLag))
}

// queueAssumption states what w requires of a device that does not limit its queue of writeback. It returns "" if the
// margin of the order already covers that.
func queueAssumption(w workload.Workload, thresholds []profiles.Threshold) string {
	withLongQueue := capacity.RequireWithLongQueue(w, thresholds)
	asGiven := capacity.Require(w, thresholds)
	if withLongQueue.Throughput.Required <= capacity.Margin*asGiven.Throughput.Required {
		return ""
	}
	return "the device throttles writeback (wbt_lat_usec) or queues at most 32 MiB, which check verifies; otherwise " +
		describeRequiredRates(withLongQueue)
}

// decidesSize reports whether group g matters for the size of the volume: it has no limits, or it takes at
// least a tenth of the space of w or at least the mean of its groups.
func decidesSize(w workload.Workload, g workload.StreamGroup) bool {
	space := func(g workload.StreamGroup) units.Size { return max(g.StoreSize(), g.Reserved()) }
	total := workload.Sum(w, space)
	mean := total / units.Size(len(w.Streams))
	return hasNoLimits(g) || space(g) >= min(total/10, mean)
}

// hasNoLimits reports whether no stream setting limits the size of g. A stored size that the user states is
// not a limit, so it is ignored.
func hasNoLimits(g workload.StreamGroup) bool {
	g.Stored = 0
	return g.SizeBasis() == workload.Unbounded
}

// settingName returns how to set a field of a stream group of w. Flags describe only a single group.
func settingName(w workload.Workload, field string) string {
	if len(w.Streams) > 1 {
		return strings.TrimPrefix(field, "stream-") + " in the profile"
	}
	return "--" + field
}

// sizeAssumption returns the assumption behind the size of g, a group of w. It returns "" if the size follows
// from what the user has stated.
func sizeAssumption(w workload.Workload, g workload.StreamGroup) string {
	storedSetting := settingName(w, "stored")
	size, _ := g.PeakSize() // 0 for streams without limits
	basis := g.SizeBasis()
	isQueue := g.Config.RemovesOnAck()
	keepsNoHistory := g.Config.MaxMsgsPerSubject == 1
	switch {
	case hasNoLimits(g):
		return growthAssumption(w, g)
	case basis == workload.ByMaxBytes, g.Reserved() > g.StoreSize():
		return fmt.Sprintf("a max_bytes of %s for %s, which a server reserves however little is stored; change it with %s",
			g.Config.MaxBytes.Human(), describeEachStream(g), settingName(w, "stream-config"))
	case basis == workload.ByStored, basis == workload.ByDeletes:
		return ""
	case basis == workload.ByKeys && keepsNoHistory:
		return ""
	case basis == workload.ByKeys:
		return fmt.Sprintf("a full history for every key, which is %s; for less, set %s", size.Human(), storedSetting)
	case basis == workload.ByMaxMsgs && isQueue:
		return fmt.Sprintf("consumers stop until %s reaches max_msgs, which queues %s; for a smaller backlog, set %s",
			describeEachStream(g), size.Human(), storedSetting)
	case basis == workload.ByMaxMsgs:
		return fmt.Sprintf("%s reaches max_msgs, which is %s in all; for less, set %s",
			describeEachStream(g), size.Human(), storedSetting)
	case isQueue:
		return fmt.Sprintf("consumers stop for the whole max_age of %s at %s, which queues %s; "+
			"for a smaller backlog, set %s",
			formatAge(g.Config.MaxAge), formatRate(g.Rate), size.Human(), storedSetting)
	}
	return fmt.Sprintf("%s without a pause for the whole max_age of %s, which stores %s; if that rate is a peak, "+
		"set the size with %s", formatRate(g.Rate), formatAge(g.Config.MaxAge), size.Human(), storedSetting)
}

// growthAssumption returns the assumption behind the size of streams without limits, with how fast they grow.
func growthAssumption(w workload.Workload, g workload.StreamGroup) string {
	storedSetting := settingName(w, "stored")
	growth := fmt.Sprintf("the store grows by %s per day", units.Size(g.KeptBytes(24*time.Hour)).Human())
	if g.Config.RemovesOnAck() {
		growth = fmt.Sprintf("a backlog grows by %s per hour while consumers are stopped",
			units.Size(g.KeptBytes(time.Hour)).Human())
	}
	storedIsGiven := g.Stored > 0
	idle := g.Rate == 0
	switch {
	case storedIsGiven && idle:
		return ""
	case storedIsGiven:
		return fmt.Sprintf("the streams stay within %s; without max_age, max_bytes or max_msgs, %s; set the size with %s",
			g.Stored.Human(), growth, storedSetting)
	case idle:
		return "idle streams of unknown size; set " + storedSetting
	}
	return fmt.Sprintf("no max_age, max_bytes or max_msgs, so %s; set a limit with %s, or the size with %s",
		growth, settingName(w, "stream-config"), storedSetting)
}

// formatAge formats a max_age, in days if it is a whole number of them.
func formatAge(age units.Duration) string {
	const day = units.Duration(24 * time.Hour)
	if age%day == 0 {
		return units.Plural(int(age/day), "day")
	}
	return age.String()
}

func describeEachStream(g workload.StreamGroup) string {
	if g.Count == 1 {
		return "the stream"
	}
	return "each of " + units.Plural(g.Count, "stream")
}

// memoryAssumption states the assumed memory of a server, and how the order depends on it. It returns "" if
// the memory does not affect the order.
func memoryAssumption(w workload.Workload, thresholds []profiles.Threshold) string {
	if !w.HasRandomReads() {
		return ""
	}
	throughputWith := func(memory float64) string {
		other := w
		other.Server.Memory = units.Size(memory)
		return formatValue(capacity.Require(other, thresholds).Throughput.Required, units.BytesPerSecond)
	}
	text := "memory of " + describeMemory(w)
	memoryToCache := capacity.Require(w, thresholds).Memory
	flag := fmt.Sprintf("`--memory-limit %s`", units.Size(memoryToCache))
	switch {
	case memoryToCache == 0: // the size of the streams is unknown
		return text
	case w.RandomReadThroughput() > 0: // some reads miss the cache
		return fmt.Sprintf("%s. With %s, all blocks stay cached, and %s is enough",
			text, flag, throughputWith(memoryToCache))
	}
	// All blocks are cached, so state what the order would be without a cache.
	const noCache = 1 // byte of memory, since 0 means unknown
	if throughputWith(noCache) == throughputWith(memoryToCache) {
		return ""
	}
	return fmt.Sprintf("%s. That takes %s, with a margin; with no cache, it requires %s",
		text, flag, throughputWith(noCache))
}
