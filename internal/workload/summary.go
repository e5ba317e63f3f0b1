package workload

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/profiles"
	"storebench/results/measure"
)

// Found is the workload of a server, as far as it was seen.
type Found struct {
	Server
	Of int // so many servers
	At time.Time
	// Notes say what was not seen.
	Notes []string
}

// Choose takes the server that has the most to write. Without any stream nothing is found.
func Choose(servers []Server, at time.Time) Found {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return len(s.Streams) == 0 })
	if len(servers) == 0 {
		return Found{}
	}
	return Found{Server: heaviest(servers, at), Of: len(servers), At: at}
}

// Want is a part of a workload, named after its dimension.
type Want struct{ Name, Value string }

// The most of each that a check can run with (the parameters streams, consumers and groups of the
// probes).
const (
	mostStreams   = 64
	mostConsumers = 10_000
	mostGroups    = 32_000
)

// Wants returns the workload values that are known.
func (f Found) Wants() (all []Want) {
	rate, size := f.load()
	if rate > 0 {
		all = append(all, Want{"rate", strconv.FormatFloat(rounded(max(1, rate)), 'f', -1, 64)})
	}
	if size > 0 {
		all = append(all, Want{"size", measure.Size(rounded(max(1, size))).String()})
	}
	w := profiles.Workload{Streams: min(len(f.Streams), mostStreams), Consumers: min(f.consumers(), mostConsumers), Replicas: f.replicas(f.At)}
	all = append(all, Want{"streams", strconv.Itoa(w.Streams)}, Want{"consumers", strconv.Itoa(w.Consumers)}, Want{"replicas", strconv.Itoa(w.Replicas)})
	groups := min(max(1, f.Groups), mostGroups)
	if w.Replicated() {
		groups = max(groups, w.Streams)
	}
	if f.Groups > 0 && groups != w.RaftGroups() {
		all = append(all, Want{"groups", strconv.Itoa(groups)})
	}
	return all
}

// load returns the message rate and the mean message size; 0 means unknown. The rate is the
// current one, or the average if the source has no current rate or the server is idle.
func (f Found) load() (rate, size float64) {
	rate, size = f.mean(f.At)
	if f.active() {
		rate = *f.Present
	}
	return rate, size
}

// active reports whether the server was seen to store messages while it was sampled.
func (f Found) active() bool { return f.Present != nil && *f.Present > 0 }

// rounded has three digits.
func rounded(x float64) float64 {
	unit := max(1, math.Pow(10, math.Floor(math.Log10(x))-2))
	return math.Round(x/unit) * unit
}

// Compression is that of most of what is stored.
func (f Found) Compression() string {
	bytes := map[string]uint64{}
	for _, s := range f.Streams {
		bytes[s.Compression] += s.State.Bytes
	}
	if bytes["s2"] > bytes["none"] {
		return "s2"
	}
	return "none"
}

// Lines say what was found, and what was not.
func (f Found) Lines() []string {
	lines := append([]string{f.stores(), f.rates()}, f.Notes...)
	if len(f.Streams) > mostStreams || f.consumers() > mostConsumers || f.Groups > mostGroups {
		lines = append(lines, fmt.Sprintf("a check has at most %d streams that it writes to, %s consumers and %s Raft groups", mostStreams, measure.Comma(mostConsumers), measure.Comma(mostGroups)))
	}
	if f.Slots == 0 && f.Version != "" {
		lines = append(lines, "I/O slots: the default of "+f.Version+"; a server does not tell its max_concurrent_io")
	}
	return lines
}

// stores says what the server stores.
func (f Found) stores() string {
	text := fmt.Sprintf("%s stores %s, %s, %s", f.Name, f.streams(), measure.Plural(f.consumers(), "consumer"), measure.Plural(f.Groups, "Raft group"))
	if f.Of > 1 {
		text += fmt.Sprintf(", and writes the most of %d servers", f.Of)
	}
	return text
}

// streams are counted by their replicas.
func (f Found) streams() string {
	by := map[int]int{}
	for _, s := range f.Streams {
		by[s.Replicas]++
	}
	var parts []string
	for n := 5; n > 0; n-- {
		if by[n] > 0 {
			parts = append(parts, fmt.Sprintf("%d with %s", by[n], measure.Plural(n, "replica")))
		}
	}
	text := measure.Plural(len(f.Streams), "stream")
	if len(parts) > 1 {
		return text + " (" + strings.Join(parts, ", ") + ")"
	}
	return text + strings.TrimPrefix(strings.Join(parts, ""), strconv.Itoa(len(f.Streams)))
}

// rates describes the current and the average message rate, and which of them is used.
func (f Found) rates() string {
	mean, _ := f.mean(f.At)
	switch {
	case f.active():
		return fmt.Sprintf("messages: %s now, %s on average; using the current rate", perSecond(*f.Present), perSecond(mean))
	case mean == 0:
		return "messages: the rate is unknown"
	case f.Present != nil:
		return fmt.Sprintf("messages: none now, %s on average; using the average rate", perSecond(mean))
	}
	return fmt.Sprintf("messages: %s on average; using the average rate, because a store directory has no current rate", perSecond(mean))
}

func perSecond(x float64) string {
	if x < 10 {
		return strconv.FormatFloat(math.Round(x*100)/100, 'f', -1, 64) + "/s"
	}
	return measure.Comma(int64(rounded(x))) + "/s"
}

// Merge returns the workload that was found, overridden by the user's values. The Raft group
// count that was found applies only to the streams, consumers and replicas that were found.
func Merge(found []Want, given map[string]string) map[string]string {
	all := map[string]string{}
	for _, want := range found {
		all[want.Name] = want.Value
	}
	if given["streams"]+given["consumers"]+given["replicas"] != "" {
		delete(all, "groups")
	}
	maps.Copy(all, given)
	return all
}
