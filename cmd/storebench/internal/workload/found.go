package workload

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/measure"
	"storebench/profiles"
)

// Found is the workload of a server, as far as it was seen.
type Found struct {
	Server
	Of   int // so many servers
	At   time.Time
	Peak *Peak // nil where no message can be read
	// Notes say what was not seen.
	Notes []string
}

// Choose takes the server that has the most to write. Without any stream nothing is found.
func Choose(servers []Server, at time.Time) Found {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return len(s.Streams) == 0 })
	if len(servers) == 0 {
		return Found{}
	}
	return Found{Server: Busiest(servers, at), Of: len(servers), At: at}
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

// Wants are the parts that are known. Rate and size are those of the busiest time or, where messages cannot
// be read, of the present or of all time, whichever is more.
func (f Found) Wants() (all []Want) {
	rate, size := f.load()
	if rate > 0 {
		all = append(all, Want{"rate", strconv.FormatFloat(rounded(max(1, rate)), 'f', -1, 64)})
	}
	if size > 0 {
		all = append(all, Want{"size", measure.Size(rounded(max(1, size))).String()})
	}
	w := profiles.Workload{Streams: min(len(f.Streams), mostStreams), Consumers: min(f.consumers(), mostConsumers), Replicas: f.replicas(f.At)}
	for _, one := range []struct {
		name  string
		value int
	}{{"streams", w.Streams}, {"consumers", w.Consumers}, {"replicas", w.Replicas}} {
		all = append(all, Want{one.name, strconv.Itoa(one.value)})
	}
	groups := min(max(1, f.Groups), mostGroups)
	if w.Replicated() {
		groups = max(groups, w.Streams)
	}
	if f.Groups > 0 && groups != w.RaftGroups() {
		all = append(all, Want{"groups", strconv.Itoa(groups)})
	}
	return all
}

// load is the rate and the size that a volume has to carry; 0 is not known.
func (f Found) load() (rate, size float64) {
	rate, size = f.mean(f.At)
	if p := f.Peak; p != nil && p.Messages > 0 {
		if rate = max(rate, p.Rate()); p.Certain() {
			rate = p.Rate()
		}
		size = cmp.Or(p.Size, size)
	}
	if f.Present != nil {
		rate = max(rate, *f.Present)
	}
	return rate, size
}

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
	switch p := f.Peak; {
	case p != nil && p.Ended != "":
		lines = append(lines, "the busiest minute was not looked for to the end: "+p.Ended)
	case p != nil:
	case f.Cipher != "" && f.Cipher != "none":
		lines = append(lines, "the busiest minute is not known, as the store is encrypted: a context of its account can read the messages")
	case f.ID != "":
		lines = append(lines, "the busiest minute is known only where messages can be read: with a context of their account, or a store directory")
	}
	if len(f.Streams) > mostStreams || f.consumers() > mostConsumers || f.Groups > mostGroups {
		lines = append(lines, fmt.Sprintf("a check has at most %d streams that it writes to, %s consumers and %s Raft groups", mostStreams, measure.Grouped(mostConsumers), measure.Grouped(mostGroups)))
	}
	if f.Slots == 0 && f.Version != "" {
		lines = append(lines, "I/O slots: the default of "+f.Version+"; a server does not tell its max_concurrent_io")
	}
	return lines
}

// stores says what the server stores.
func (f Found) stores() string {
	text := fmt.Sprintf("%s stores %s, %s, %s", f.Name, f.streams(), measure.Counted(f.consumers(), "consumer"), measure.Counted(f.Groups, "Raft group"))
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
			parts = append(parts, fmt.Sprintf("%d with %s", by[n], measure.Counted(n, "replica")))
		}
	}
	text := measure.Counted(len(f.Streams), "stream")
	if len(parts) > 1 {
		return text + " (" + strings.Join(parts, ", ") + ")"
	}
	return text + strings.TrimPrefix(strings.Join(parts, ""), strconv.Itoa(len(f.Streams)))
}

// rates say how many messages a second came when.
func (f Found) rates() string {
	mean, _ := f.mean(f.At)
	parts := []string{}
	if p := f.Peak; p != nil && p.Messages > 0 {
		least := "at least "
		if p.Certain() {
			least = ""
		}
		parts = append(parts, fmt.Sprintf("%s%s in the busiest %s, from %s on", least, perSecond(p.Rate()), lengthWords(p.Length), p.Begin.Format("2006-01-02 15:04:05 MST")))
	}
	if f.Present != nil {
		parts = append(parts, perSecond(*f.Present)+" now")
	}
	return "messages: " + strings.Join(slices.Concat(parts, []string{perSecond(mean) + " on average"}), ", ")
}

func perSecond(x float64) string {
	if x < 10 {
		return strconv.FormatFloat(math.Round(x*100)/100, 'f', -1, 64) + "/s"
	}
	return measure.Grouped(int64(rounded(x))) + "/s"
}

func lengthWords(d time.Duration) string {
	if d == time.Minute {
		return "minute"
	}
	return measure.Readable(d.Round(min(time.Second, max(1, d))).String())
}
