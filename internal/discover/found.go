package discover

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Found is the discovered workload of a server.
type Found struct {
	Server
	Candidates int // the number of servers with streams
	At         time.Time
	// Notes lists what could not be discovered.
	Notes []string
}

// chooseBusiest returns the server that writes the most, or the zero value if none has streams.
func chooseBusiest(servers []Server, at time.Time) Found {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return len(s.Streams) == 0 })
	if len(servers) == 0 {
		return Found{}
	}
	return Found{Server: busiestServer(servers, at), Candidates: len(servers), At: at}
}

// Group returns all streams of the server as one group. Its rate and size are 0 if they are unknown.
func (f Found) Group() workload.StreamGroup {
	main := f.mainStreams()
	g := workload.StreamGroup{
		Count: len(f.Streams), Replicas: f.replicas(f.At), Config: main[0].Config, NotCovered: f.notCovered(),
	}
	g.Config.Compression = f.compression()
	rate, size := f.load()
	if rate > 0 {
		g.Rate = roundSignificant(max(1, rate))
	}
	if size > 0 {
		g.Size = measure.Size(roundSignificant(max(1, size)))
	}
	if g.Config.MaxMsgsPerSubject > 0 {
		for _, s := range main {
			g.Keys += s.State.Subjects
		}
	}
	durable, watchers := f.consumers()
	g.Consumers = []workload.ConsumerGroup{{Count: cmp.Or(durable, watchers), Config: f.mainConsumerConfig(main)}}
	return g
}

// load returns the message rate and the mean message size; 0 means unknown. The rate is the
// current one, or the average if the server is idle.
func (f Found) load() (rate, size float64) {
	rate, size = f.meanLoad(f.At)
	if f.active() {
		rate = f.CurrentRate
	}
	return rate, size
}

// active reports whether the server was seen to store messages while it was sampled.
func (f Found) active() bool { return f.CurrentRate > 0 }

// roundSignificant rounds x to an integer with at most three significant digits.
func roundSignificant(x float64) float64 {
	unit := max(1, math.Pow(10, math.Floor(math.Log10(x))-2))
	return math.Round(x/unit) * unit
}

// compression returns the compression of the majority of the stored bytes.
func (f Found) compression() string {
	bytes := map[string]uint64{}
	for _, s := range f.Streams {
		bytes[s.Config.Compression] += s.State.Bytes
	}
	if bytes[workload.CompressionS2] > bytes[""] {
		return workload.CompressionS2
	}
	return ""
}

// Describe describes the workload and what could not be discovered.
func (f Found) Describe() []string {
	lines := slices.Concat([]string{f.describeAssets(), f.describeRates()}, f.describeOmissions(), f.Notes)
	if f.IOSemaphore == 0 && f.Version != "" {
		lines = append(lines, "I/O semaphore: assuming the default of "+f.Version+
			", because the server does not report max_concurrent_io")
	}
	return lines
}

// describeAssets counts the server's streams, consumers and Raft groups.
func (f Found) describeAssets() string {
	durable, watchers := f.consumers()
	text := fmt.Sprintf("%s stores %s, %s, %s", f.Name, f.describeStreams(),
		measure.Plural(durable+watchers, "consumer"), measure.Plural(f.Groups, "Raft group"))
	if f.Candidates > 1 {
		text += fmt.Sprintf(" (the busiest of %d servers)", f.Candidates)
	}
	return text
}

// describeStreams counts the streams by their number of replicas.
func (f Found) describeStreams() string {
	counts := map[int]int{}
	for _, s := range f.Streams {
		counts[s.Replicas]++
	}
	var parts []string
	for n := 5; n > 0; n-- {
		if counts[n] > 0 {
			parts = append(parts, fmt.Sprintf("%d with %s", counts[n], measure.Plural(n, "replica")))
		}
	}
	text := measure.Plural(len(f.Streams), "stream")
	if len(parts) > 1 {
		return text + " (" + strings.Join(parts, ", ") + ")"
	}
	return text + strings.TrimPrefix(strings.Join(parts, ""), strconv.Itoa(len(f.Streams)))
}

// describeRates describes the current and the average message rate, and which of them is used.
func (f Found) describeRates() string {
	mean, _ := f.meanLoad(f.At)
	switch {
	case f.active():
		return fmt.Sprintf("messages: %s now, %s on average; using the current rate",
			formatRate(f.CurrentRate), formatRate(mean))
	case mean == 0:
		return "messages: the rate is unknown"
	}
	return fmt.Sprintf("messages: none now, %s on average; using the average rate", formatRate(mean))
}

func formatRate(x float64) string {
	if x < 10 {
		return strconv.FormatFloat(math.Round(x*100)/100, 'f', -1, 64) + "/s"
	}
	return measure.Comma(int64(roundSignificant(x))) + "/s"
}
