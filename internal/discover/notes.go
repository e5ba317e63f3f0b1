package discover

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/text/units"
)

// notes are sentences without a capital or a period.
type notes []string

func (n *notes) add(format string, args ...any) { *n = append(*n, fmt.Sprintf(format, args...)) }

// addNames adds a note with the first few of some names, unless there are none.
func (n *notes) addNames(text string, names []string) {
	if len(names) > 0 {
		n.add("%s: %s", text, listNames(names))
	}
}

// describe returns the notes on streams, which are the groups of f as they will run. It omits what the user has replaced.
func (f Found) describe(streams []workload.StreamGroup, given Given) []string {
	n := notes{f.summary(given)}
	if !given.Rate {
		n.addRates(f.members())
	}
	var overwritten []string
	counted := 0
	for i, g := range f.groups {
		if streams[i].Rate > 0 && streams[i].Kind() == workload.KindKV {
			overwritten = append(overwritten, g.names()...)
		}
		counted += g.countedConsumers
	}
	n.addNames("puts are assumed to replace uniformly random keys, unless a profile sets working_set", overwritten)
	n.addNames("settings that no run covers", workload.Workload{Streams: streams}.NotCovered())
	n.addNames("unknown settings, ignored", f.unknownKeys)
	if counted > 0 && !given.Consumers && !given.Fanout {
		n.add("only the number of %s is known: add the output of nats consumer info --json for their settings, "+
			"fan-out and lag", units.Plural(counted, "consumer"))
	}
	return append(n, f.notes...)
}

// summary returns the source with the totals that it shows.
func (f Found) summary(given Given) string {
	var w workload.Workload
	for _, g := range f.groups {
		w.Streams = append(w.Streams, g.found)
	}
	parts := []string{units.Plural(w.StreamCount(), "stream") + " in " + units.Plural(len(w.Streams), "group")}
	if !given.Consumers {
		parts = append(parts, units.Plural(w.ConsumerCount(), "consumer"))
	}
	rateUnknown := slices.ContainsFunc(f.groups, func(g group) bool { return !g.rateKnown() })
	switch {
	case given.Rate:
	case rateUnknown:
		parts = append(parts, "rate unknown")
	default:
		parts = append(parts, units.FormatValue(w.Rate(), units.Count)+" msg/s")
	}
	var stored units.Size
	for _, m := range f.members() {
		stored += units.Size(m.State.Bytes)
	}
	if stored > 0 {
		parts = append(parts, stored.Human()+" stored now")
	}
	return f.Name + ": " + strings.Join(parts, ", ")
}

// basisNotes introduce the streams of each basis that needs a note.
var basisNotes = []struct {
	basis basis
	text  string
}{
	{noState, "rate unknown, because the file has no stream state with a time"},
	{noTraffic, "rate unknown, because no stream has traffic"},
	{tooShort, "rate unknown, because the messages span too short a time"},
	{stopped, "rate unknown, because the messages came in a burst or have stopped"},
	{copied, "rate unknown, because the messages are copied from another stream"},
	{restored, "rate unknown, because the stream is newer than its contents, as after a restore"},
	{inconsistent, "rate unknown, because the sequence number does not match the recent traffic"},
	{catchingUp, "rate unknown, because only a follower was read, and it may have been catching up (add the other servers)"},
	{withBackfill, "rate unknown, so an upper estimate is used, which includes any backfill from the sources"},
	{withSkipped, "rate unknown, so an upper estimate is used, which includes any messages that the mirror filters out"},
	{aroundElection, "rate unknown, because the leader was lost between the samples, so an upper estimate is used"},
	{minor, "rate unknown, but small beside the other streams, so an upper estimate is used"},
	{overRetained, "no current rate, so the average since the oldest message is used"},
	{overLifetime, "no current rate, so the average since creation is used, assuming no restore from a backup"},
	{idle, "run as idle, because they got no message for over a week, or never"},
}

// addRates notes each rate that is not the current one, and the streams that were idle only during the sample.
func (n *notes) addRates(members []member) {
	names := map[basis][]string{}
	var paused, changed []string
	for _, m := range members {
		if m.isDefinition() {
			continue
		}
		names[m.estimate.basis] = append(names[m.estimate.basis], describeRate(m.Name, m.estimate))
		if m.differsFromLifetime() {
			changed = append(changed, describeRate(m.Name, m.sinceCreation()))
		}
		if m.estimate.basis != betweenSamples || m.rate > 0 {
			continue
		}
		if average := m.average(); !average.known() || average.rate() >= 1 {
			paused = append(paused, describeRate(m.Name, average))
		}
	}
	for _, note := range basisNotes {
		n.addNames(note.text, names[note.basis])
	}
	n.addNames("the stored messages may not be typical, because the average since creation differs", changed)
	n.addNames("run as idle, because they got no message during the sample, despite earlier traffic", paused)
}

// differsFromLifetime reports whether the rate is that of the retained messages, and far from the stream's average.
func (m member) differsFromLifetime() bool {
	lifetime := m.sinceCreation()
	if m.estimate.basis != overRetained || m.has("mirror") || !lifetime.known() {
		return false
	}
	return max(m.rate, lifetime.rate()) >= negligibleRate && !m.estimate.agreesWith(lifetime, dailyVariation)
}

// describeRate returns the name of a stream, with its rate and period if it has them.
func describeRate(name string, e estimate) string {
	if e.period == 0 {
		return name
	}
	period := units.FormatValue(e.period.Seconds(), units.Seconds)
	if days := int(e.period.Hours() / 24); days > 1 {
		period = units.Plural(days, "day")
	}
	return fmt.Sprintf("%s (%s msg/s over %s)", name, units.Number(e.rate()), period)
}

// listNames returns the first few of some names in order, and the number of the others.
func listNames(names []string) string {
	const maxNames = 8
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > maxNames {
		names = append(names[:maxNames], fmt.Sprint(len(names)-maxNames, " more"))
	}
	return strings.Join(names, ", ")
}
