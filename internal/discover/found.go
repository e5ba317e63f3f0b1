package discover

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Found is the discovered workload of a server.
type Found struct {
	Server
	Streams []workload.StreamGroup
	// Notes describe what was found, and then what was assumed or left out.
	Notes []string

	unknownKeys      []string
	countedConsumers int // of which only the number is known
}

// busiest returns the workload of the server that needs the most: the volume must sustain any of them.
func (c cluster) busiest() (found Found, err error) {
	active := false
	everywhere := map[string]*stream{}
	for _, s := range c {
		maps.Copy(everywhere, s.streams)
		active = active || slices.ContainsFunc(s.sorted(), func(s *stream) bool { return s.newMessages() > 0 })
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
	if found = slices.MaxFunc(all, func(a, b Found) int { return cmp.Compare(score(a), score(b)) }); len(c) > 1 {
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
				"read it alone too, and order for both", other.Name, measure.Number(most[i]/max(1, need)), needNames[i]))
		}
	}
	var elsewhere []string
	for id, s := range everywhere {
		if found.streams[id] == nil {
			elsewhere = append(elsewhere, s.Name)
		}
	}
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

// workload groups the streams of s. If the cluster is active, a stream with two samples has the rate between
// them. Any other has its average.
func (s *Server) workload(active bool) (Found, error) {
	f := Found{Server: *s}
	var members []member
	var inMemory, averaged, paused, empty []string
	var stored measure.Size
	for _, stream := range s.sorted() {
		if stream.Config.Storage == "memory" {
			inMemory = append(inMemory, stream.Name)
			continue
		}
		m := member{stream: stream, rate: stream.meanRate(), size: cmp.Or(stream.meanSize(), assumedSize)}
		m.settings.Replicas = 1
		unknown, err := workload.StreamSchema.ApplyJSON(&m.settings, stream.Config.Settings)
		if err != nil {
			return f, fmt.Errorf("stream %s: %w", stream.Name, err)
		}
		if active && stream.earlier != nil {
			if m.rate = stream.currentRate(); m.rate == 0 && stream.meanRate() >= 1 {
				paused = append(paused, fmt.Sprintf("%s (%s msg/s)", stream.Name, measure.Number(stream.meanRate())))
			}
		} else if m.rate > 0 {
			averaged = append(averaged, stream.Name)
		}
		if stream.meanSize() == 0 && (m.rate > 0 || stream.at.IsZero()) {
			empty = append(empty, stream.Name)
		}
		members, f.unknownKeys = append(members, m), append(f.unknownKeys, unknown...)
		stored += measure.Size(stream.State.Bytes)
	}
	if err := f.addGroups(members); err != nil {
		return f, err
	}

	w := workload.Workload{Streams: f.Streams}
	f.Notes = []string{fmt.Sprintf("%s: %s in %s, %s, %s msg/s, %s stored now", s.Name,
		measure.Plural(w.StreamCount(), "stream"), measure.Plural(len(w.Streams), "group"),
		measure.Plural(w.ConsumerCount(), "consumer"), measure.FormatValue(w.Rate(), measure.Count), stored.Human())}
	f.noteNames("no current rate, so the average is used", averaged)
	f.noteNames("run as idle, because they got no message during the sample, despite their average", paused)
	f.noteNames("no stored message shows the size, so 1 KiB is assumed", empty)
	f.noteRandomAccess(members)
	f.noteNames("left out, in memory", inMemory)
	f.noteNames("settings that no run covers", w.NotCovered())
	f.noteNames("unknown settings, ignored", f.unknownKeys)
	if f.countedConsumers > 0 {
		f.Notes = append(f.Notes, "only the number of "+measure.Plural(f.countedConsumers, "consumer")+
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
	const maxNames = 8
	if names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) > maxNames {
		names = append(names[:maxNames], fmt.Sprint(len(names)-maxNames, " more"))
	}
	if len(names) > 0 {
		f.Notes = append(f.Notes, text+": "+strings.Join(names, ", "))
	}
}
