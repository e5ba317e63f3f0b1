package discover

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/units"
	"storebench/profiles/workload"
)

// Found is the discovered workload of a server.
type Found struct {
	Server
	Streams []workload.StreamGroup
	// UnknownRates has the indexes of the groups in Streams whose rate the source does not show. Their Rate is 0, and
	// must be replaced before the workload is used. Notes name their streams and the reasons.
	UnknownRates []int
	// UnknownStreams counts the streams of those groups, and those with an unknown rate on other servers.
	UnknownStreams int
	// Notes describe what was found, and then what was assumed or left out.
	Notes []string

	members          []member
	unknownKeys      []string
	countedConsumers int // of which only the number is known
}

// busiest returns the workload of the server that needs the most: the volume must sustain any of them.
func (c cluster) busiest() (found Found, err error) {
	active := false
	everywhere := map[string]*stream{}
	for _, s := range c {
		maps.Copy(everywhere, s.streams)
		active = active || slices.ContainsFunc(s.sorted(), func(s *stream) bool { return s.sampled().messages > 0 })
	}
	var all []Found
	most := make([]float64, len(needNames))
	for _, name := range slices.Sorted(maps.Keys(c)) {
		f, err := c[name].workload(active)
		if err != nil {
			return Found{}, err
		} else if f.Streams != nil {
			all = append(all, f)
		}
		for i, need := range f.needs() {
			most[i] = max(most[i], need)
		}
	}
	if len(everywhere) == 0 {
		return found, errors.New("no streams found: specify the workload with --rate, --size and --streams")
	} else if all == nil {
		return found, errors.New("all streams have memory storage, and store no messages on a volume")
	}
	score := func(f Found) (sum float64) {
		for i, need := range f.needs() {
			sum += need / max(1, most[i])
		}
		return sum
	}
	found = slices.MaxFunc(all, func(a, b Found) int { return cmp.Compare(score(a), score(b)) })
	if len(c) > 1 {
		found.Notes[0] += fmt.Sprintf("; the busiest of %d servers", len(c))
	}
	if found.peers > len(c) {
		found.Notes = append(found.Notes, fmt.Sprintf("this covers %d of the cluster's %d servers, and the others "+
			"may have more streams: repeat --workload-from for each, or use nats://HOST", len(c), found.peers))
	}
	for i, need := range found.needs() {
		other := slices.MaxFunc(all, func(a, b Found) int { return cmp.Compare(a.needs()[i], b.needs()[i]) })
		if most[i] > 1.25*need {
			found.Notes = append(found.Notes, fmt.Sprintf("%s needs %s times the %s: "+
				"read it alone too, and order for both", other.Name, units.Number(most[i]/max(1, need)), needNames[i]))
		}
	}
	var elsewhere []string
	isElsewhere := map[*stream]bool{}
	for id, s := range everywhere {
		if found.streams[id] != nil {
			continue
		}
		elsewhere = append(elsewhere, s.Name)
		isElsewhere[s] = true
	}
	var unknownElsewhere []string
	known := knownLoad(found.members)
	for _, other := range all {
		members := slices.DeleteFunc(slices.Clone(other.members), func(m member) bool { return !isElsewhere[m.stream] })
		estimateMinor(members, known)
		for _, m := range members {
			if !m.estimate.known() {
				unknownElsewhere = append(unknownElsewhere, m.Name)
			}
		}
	}
	found.UnknownStreams += len(unknownElsewhere)
	found.noteNames("rate unknown on other servers, which may be busier", unknownElsewhere)
	found.noteNames("left out, on other servers only", elsewhere)
	return found, nil
}

// needNames name the elements of Found.needs.
var needNames = []string{"IOPS", "throughput", "space"}

// needs returns the quantities by which servers are compared.
func (f Found) needs() []float64 {
	const electionTimeout = 4 // seconds
	d := workload.Workload{Streams: f.Streams}.Demand()
	iops := d.WriteIOPS + d.ReadIOPS + d.ElectionWrites/electionTimeout
	return []float64{iops, d.WriteThroughput + d.ReadThroughput, d.Space}
}

// workload groups the streams of s. active is as for estimateRate.
func (s *Server) workload(active bool) (Found, error) {
	f := Found{Server: *s}
	var members []member
	var inMemory []string
	var stored units.Size
	for _, stream := range s.sorted() {
		if stream.Config.Storage == "memory" {
			inMemory = append(inMemory, stream.Name)
			continue
		}
		m := member{stream: stream, estimate: stream.estimateRate(active), size: cmp.Or(stream.meanSize(), assumedSize)}
		m.rate = m.estimate.rate()
		m.settings.Replicas = 1
		unknown, err := workload.StreamSchema.ApplyJSON(&m.settings, stream.Config.Settings)
		if err != nil {
			return f, fmt.Errorf("stream %s: %w", stream.Name, err)
		}
		members = append(members, m)
		f.unknownKeys = append(f.unknownKeys, unknown...)
		stored += units.Size(stream.State.Bytes)
	}
	estimateMinor(members, knownLoad(members))
	f.members = members
	if err := f.addGroups(members); err != nil {
		return f, err
	}

	w := workload.Workload{Streams: f.Streams}
	rate := units.FormatValue(w.Rate(), units.Count) + " msg/s"
	if f.UnknownRates != nil {
		rate = "rate unknown"
	}
	f.Notes = []string{fmt.Sprintf("%s: %s in %s, %s, %s, %s stored now", s.Name,
		units.Plural(w.StreamCount(), "stream"), units.Plural(len(w.Streams), "group"),
		units.Plural(w.ConsumerCount(), "consumer"), rate, stored.Human())}
	f.noteRates(members)
	f.noteSizes(members)
	f.noteRandomAccess(members)
	f.noteNames("left out, in memory", inMemory)
	f.noteNames("settings that no run covers", w.NotCovered())
	f.noteNames("unknown settings, ignored", f.unknownKeys)
	if f.countedConsumers > 0 {
		f.Notes = append(f.Notes, "only the number of "+units.Plural(f.countedConsumers, "consumer")+
			" is known: add the output of nats consumer info --json for their settings, fan-out and lag")
	}
	if s.total > len(s.streams) {
		f.Notes = append(f.Notes, fmt.Sprintf("only %d of the server's %d streams are listed", len(s.streams), s.total))
	}
	if s.IOSemaphore == 0 && s.Version != "" {
		f.Notes = append(f.Notes, "max_concurrent_io is not reported, so the default of "+s.Version+" is assumed")
	}
	return f, nil
}

// basisNotes introduce the streams of each basis that needs a note.
var basisNotes = []struct {
	basis basis
	text  string
}{
	{noState, "rate unknown, because the file has no stream state with a time"},
	{tooShort, "rate unknown, because the messages span too short a time"},
	{stopped, "rate unknown, because the messages came in a burst or have stopped"},
	{copied, "rate unknown, because the messages are copied from another stream"},
	{restored, "rate unknown, because the stream is newer than its contents, as after a restore"},
	{inconsistent, "rate unknown, because the sequence number does not match the recent traffic"},
	{withBackfill, "rate unknown, so an upper estimate is used, which includes any backfill from the sources"},
	{withSkipped, "rate unknown, so an upper estimate is used, which includes any messages that the mirror filters out"},
	{minor, "rate unknown, but small beside the other streams, so an upper estimate is used"},
	{overRetained, "no current rate, so the average since the oldest message is used"},
	{overLifetime, "no current rate, so the average since creation is used, assuming no restore from a backup"},
	{idle, "run as idle, because they got no message for over a week, or never"},
}

// noteRates notes each rate that is not the current one, and the streams that were idle only during the sample.
func (f *Found) noteRates(members []member) {
	names := map[basis][]string{}
	var paused, changed []string
	for _, m := range members {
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
		f.noteNames(note.text, names[note.basis])
	}
	f.noteNames("the stored messages may not be typical, because the average since creation differs", changed)
	f.noteNames("run as idle, because they got no message during the sample, despite earlier traffic", paused)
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

// noteSizes notes the streams with traffic that retain too few messages to show their size.
func (f *Found) noteSizes(members []member) {
	var empty, few []string
	for _, m := range members {
		switch {
		case m.estimate.known() && m.rate == 0:
		case m.meanSize() == 0:
			empty = append(empty, m.Name)
		case m.State.Messages < minMessages && m.allSequences() >= minMessages:
			few = append(few, m.Name)
		}
	}
	const advice = "message size unknown (set it with --size, or size in a profile), so "
	f.noteNames(advice+"1 KiB is assumed", empty)
	f.noteNames(advice+"that of the few stored messages is assumed", few)
}

// noteRandomAccess notes what no source reports: nats-server counts neither the gets of a stream nor the puts
// of a key.
func (f *Found) noteRandomAccess(members []member) {
	var readable, overwritten []string
	for _, m := range members {
		if m.servesGets() {
			readable = append(readable, m.Name)
		}
		if m.rate > 0 && m.settings.Config.Kind() == workload.KindKV {
			overwritten = append(overwritten, m.Name)
		}
	}
	f.noteNames("servers do not report gets, so add any with --get-rate, or get_rate in a profile", readable)
	f.noteNames("puts are assumed to replace uniformly random keys, unless a profile sets working_set", overwritten)
}

// noteNames adds a note with the first few of some names, unless there are none.
func (f *Found) noteNames(text string, names []string) {
	if len(names) > 0 {
		f.Notes = append(f.Notes, text+": "+listNames(names))
	}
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
