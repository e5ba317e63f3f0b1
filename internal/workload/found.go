package workload

import (
	"cmp"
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

// Setting is the value of one workload flag.
type Setting struct{ Name, Value string }

// Settings returns the workload values that are known.
func (f Found) Settings() (all []Setting) {
	rate, size := f.load()
	if rate > 0 {
		all = append(all, Setting{"rate", strconv.FormatFloat(roundSignificant(max(1, rate)), 'f', -1, 64)})
	}
	if size > 0 {
		all = append(all, Setting{"size", measure.Size(roundSignificant(max(1, size))).String()})
	}
	durable, watchers := f.consumers()
	all = append(all, Setting{"streams", strconv.Itoa(len(f.Streams))}, Setting{"consumers", strconv.Itoa(cmp.Or(durable, watchers))}, Setting{"replicas", strconv.Itoa(f.replicas(f.At))})
	return append(all, f.configSettings()...)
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

// Compression returns the compression of the majority of the stored bytes.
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

// Describe describes the workload and what could not be discovered.
func (f Found) Describe() []string {
	lines := slices.Concat([]string{f.describeAssets(), f.describeRates()}, f.describeOmissions(), f.Notes)
	if f.IOSemaphore == 0 && f.Version != "" {
		lines = append(lines, "I/O semaphore: assuming the default of "+f.Version+", because the server does not report max_concurrent_io")
	}
	return lines
}

// describeAssets counts the server's streams, consumers and Raft groups.
func (f Found) describeAssets() string {
	durable, watchers := f.consumers()
	text := fmt.Sprintf("%s stores %s, %s, %s", f.Name, f.describeStreams(), measure.Plural(durable+watchers, "consumer"), measure.Plural(f.Groups, "Raft group"))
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
		return fmt.Sprintf("messages: %s now, %s on average; using the current rate", formatRate(f.CurrentRate), formatRate(mean))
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

// Merge returns the workload that was found, overridden by the user's values. Stream and consumer
// settings are merged by key. The settings of a kind apply only to that kind.
func Merge(found []Setting, overrides map[string]string) map[string]string {
	merged := map[string]string{}
	for _, setting := range found {
		merged[setting.Name] = setting.Value
	}
	stream, consumer := parseValid(merged["stream-config"]), parseValid(merged["consumer-config"])
	userStream, userConsumer := parseValid(overrides["stream-config"]), parseValid(overrides["consumer-config"])
	if kind := overrides["kind"]; kind != "" && kind != cmp.Or(merged["kind"], profiles.KindStream) {
		delete(merged, "keys")
		delete(stream, "max_msgs_per_subject")
		clear(consumer)
	}
	if userStream["num_replicas"] != "" {
		delete(merged, "replicas")
	}
	maps.Copy(merged, overrides)
	maps.Copy(stream, userStream)
	maps.Copy(consumer, userConsumer)
	merged["stream-config"], merged["consumer-config"] = stream.String(), consumer.String()
	maps.DeleteFunc(merged, func(_, value string) bool { return value == "" })
	return merged
}

// parseValid parses settings that were validated before.
func parseValid(text string) profiles.Settings {
	settings, err := profiles.ParseSettings(text)
	if err != nil {
		return profiles.Settings{}
	}
	return settings
}
