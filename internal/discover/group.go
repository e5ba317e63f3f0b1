package discover

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results"
)

// assumedSize is the message size of a stream that holds no message.
const assumedSize = 1 << 10

// member is a stream with file storage, with its settings and its load.
type member struct {
	*stream
	settings   workload.StreamGroup // Replicas, Config and NotCovered
	rate, size float64              // msg/s and bytes
	estimate   estimate             // the evidence for rate, which is 0 if it is unknown
}

// lag returns the age of the oldest of a number of the newest messages.
func (m member) lag(messages float64) time.Duration {
	rate := m.rate
	if !m.estimate.known() {
		rate = m.retained().rate()
	}
	if rate == 0 {
		return 0
	}
	return units.FromSeconds(min(messages/rate, maxLag.Seconds()))
}

// resembles reports whether two streams belong in one group: they have the same settings, and their msg/s,
// throughput and stored bytes are within a factor of two, or too small to matter.
func (m member) resembles(other member) bool {
	near := func(a, b, negligible float64) bool {
		smaller, larger := min(a, b), max(a, b)
		return larger <= 2*max(negligible, smaller)
	}
	a, b := m.settings, other.settings
	sameSettings := a.Replicas == b.Replicas && a.Config == b.Config && slices.Equal(a.NotCovered, b.NotCovered)
	sameRate := (m.rate == 0) == (other.rate == 0) && near(m.rate, other.rate, 0.5)
	sameBytes := near(m.rate*m.size, other.rate*other.size, 100e3) &&
		near(float64(m.State.Bytes), float64(other.State.Bytes), 1e9)
	return sameSettings && sameRate && sameBytes && m.estimate.known() == other.estimate.known()
}

// servesGets reports whether clients are likely to read single messages of the stream, and a workload can describe
// that. Older buckets and object stores lack allow_direct.
func (m member) servesGets() bool {
	isStore := strings.HasPrefix(m.Name, "KV_") || strings.HasPrefix(m.Name, "OBJ_")
	allowsDirect := string(m.Config.Settings["allow_direct"]) == "true"
	return (isStore || allowsDirect) && !m.settings.Config.RemovesOnAck()
}

// load is the total of some streams in msg/s, bytes per second and stored bytes.
type load struct{ rate, throughput, space float64 }

// knownLoad returns the load of the members that have a rate.
func knownLoad(members []member) (total load) {
	for _, m := range members {
		if !m.estimate.known() {
			continue
		}
		g := newGroup([]member{m})
		setStored(&g, []member{m})
		total.rate += m.rate
		total.throughput += m.rate * m.size
		total.space += float64(g.StoreSize())
	}
	return total
}

// estimateMinor gives the members with an unknown rate their upper estimates, if together those add too little to
// the known load to affect a result.
func estimateMinor(members []member, known load) {
	const (
		maxShare        = 0.05
		negligibleSpace = 1 << 30
	)
	var estimated []member
	var indexes []int
	var stored float64 // is needed at any rate
	for i, m := range members {
		upper, ok := m.upperEstimate()
		if m.estimate.known() || !ok {
			continue
		}
		m.estimate = upper
		m.rate = upper.rate()
		estimated = append(estimated, m)
		indexes = append(indexes, i)
		stored += float64(m.State.Bytes)
	}
	added := knownLoad(estimated)
	addsTraffic := added.rate > maxShare*known.rate || added.throughput > maxShare*known.throughput
	addsSpace := added.space-stored > max(negligibleSpace, maxShare*known.space)
	if addsTraffic || addsSpace {
		return
	}
	for i, m := range estimated {
		members[indexes[i]] = m
	}
}

// invalidInName matches what the name of a group cannot have.
var invalidInName = regexp.MustCompile(`[^\w.-]`)

// addGroups divides the streams into groups, the busiest first. Each is named after its busiest stream.
func (f *Found) addGroups(members []member) error {
	slices.SortStableFunc(members, func(a, b member) int { return cmp.Compare(b.rate, a.rate) })
	var groups [][]member
	for _, m := range members {
		i := slices.IndexFunc(groups, func(g []member) bool { return g[0].resembles(m) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], m)
	}
	uses := map[string]int{} // of each name
	for _, members := range groups {
		g := newGroup(members)
		if err := f.addConsumers(&g, members); err != nil {
			return err
		}
		g.Rate = units.RoundSignificant(g.Rate, 3)
		setStored(&g, members)
		if len(groups) > 1 {
			suffix := ""
			if g.Count > 1 {
				suffix = fmt.Sprint("-and-", g.Count-1)
			}
			const length = 28 // leaves space for a number
			name := invalidInName.ReplaceAllString(cmp.Or(members[0].Name, "stream"), "_")
			g.Name = fmt.Sprintf("%.*s%s", length-len(suffix), name, suffix)
			uses[g.Name]++
			if uses[g.Name] > 1 {
				g.Name += fmt.Sprint(".", uses[g.Name])
			}
		}
		if !members[0].estimate.known() {
			f.UnknownRates = append(f.UnknownRates, len(f.Streams))
			f.UnknownStreams += g.Count
		}
		f.Streams = append(f.Streams, g)
	}
	return nil
}

// newGroup returns a group with the settings and the total load of its members, without consumers.
func newGroup(members []member) workload.StreamGroup {
	g := members[0].settings
	var bytes, weights float64
	for _, m := range members {
		weight := cmp.Or(m.rate, 1)
		g.Rate += m.rate
		bytes += weight * m.size
		weights += weight
		if g.Config.MaxMsgsPerSubject > 0 {
			g.Keys += max(1, m.State.Subjects)
		}
	}
	g.Count = len(members)
	g.Size = min(workload.MaxMessageSize, units.Size(math.Round(units.RoundSignificant(bytes/weights, 3))))
	return g
}

// setStored gives g the bytes that its streams hold now, unless they will grow to more within their limits. Once a
// stream's oldest message has reached max_age, its bytes are better evidence than a rate of a few seconds. Few
// subjects ever reach a limit per subject.
func setStored(g *workload.StreamGroup, members []member) {
	maxAge := time.Duration(g.Config.MaxAge)
	bytes := 0.0
	full := maxAge > 0 && !g.Config.RemovesOnAck()
	for _, m := range members {
		bytes += float64(m.State.Bytes)
		full = full && m.State.Messages > 0 && m.at.Sub(m.State.FirstTime) > maxAge/10*9
	}
	atLimits, limited := g.FullSize()
	switch store := float64(g.StoreSize()); {
	case members[0].at.IsZero(): // a configuration without a state
	case !members[0].estimate.known() && maxAge > 0 && !full: // the size follows from the rate that the user gives
	case g.Reserved() > 0:
		if bytes > 2*store { // the rate was higher than it is now
			g.Stored = g.Reserved()
		}
	case !limited || full || g.Config.MaxMsgsPerSubject > 1 || bytes > store:
		if !limited || float64(atLimits) > g.KeptBytes(time.Minute) { // a new stream does not stay in the page cache
			bytes = max(bytes, g.KeptBytes(time.Minute))
		}
		const mib = 1 << 20
		g.Stored = units.Size(mib * math.Ceil(max(bytes, float64(g.Size))/mib))
	}
}

// reader is a consumer with its load.
type reader struct {
	config workload.ConsumerConfig
	share  float64 // of the messages of its stream
	rate   float64 // msg/s of its stream
	lag    time.Duration
}

// readerClass is what the consumers of a group have in common.
type readerClass struct {
	config workload.ConsumerConfig
	// lagging consumers read from the disk, and busy ones save their state as often as they can.
	lagging, busy bool
}

func (r reader) class() readerClass {
	return readerClass{r.config, r.lag >= workload.WritebackAge, 2*r.share*r.rate >= workload.MaxStateWriteRate}
}

// addConsumers adds the consumers of the members to g. Those that were only counted get the defaults.
func (f *Found) addConsumers(g *workload.StreamGroup, members []member) error {
	var readers []reader
	var counted workload.ConsumerGroup
	for _, m := range members {
		counted.Count += max(0, m.State.Consumers-len(m.Consumers))
		sampled := m.sampled()
		average := m.average()
		for _, c := range m.Consumers {
			settings := workload.StreamGroup{NotCovered: g.NotCovered}
			unknown, err := workload.ConsumerSchema.ApplyJSON(&settings, c.Config.Settings)
			if err != nil {
				return fmt.Errorf("consumer %s of stream %s: %w", c.Name, m.Name, err)
			}
			f.unknownKeys = append(f.unknownKeys, unknown...)
			g.NotCovered = settings.NotCovered
			r := reader{config: settings.FirstConsumers().Config, share: m.share(c, sampled, average), rate: m.rate}
			// An ephemeral consumer has one replica by default (ConsumerConfig.replicas in nats-server).
			ephemeral := r.config.Replicas == 0 && c.Config.Settings["durable_name"] == nil
			if single := r.config.Replicas == 1 || ephemeral; single && !g.Config.RemovesOnAck() {
				r.config.Replicas = 1
			} else {
				r.config.Replicas = 0
			}
			r.lag = m.lag(m.backlog(c, r.share))
			readers = append(readers, r)
		}
	}
	f.countedConsumers += counted.Count
	if g.Config.Kind() == workload.KindKV {
		counted.Config = workload.Watcher()
	}
	classOf := reader.class
	isQueue := g.Config.Retention == workload.RetentionWorkQueue
	if isQueue { // it has one consumer group
		classOf = func(reader) readerClass { return readerClass{} }
	}
	for _, same := range results.GroupBy(readers, classOf) {
		g.Consumers = append(g.Consumers, newConsumerGroup(*g, same))
	}
	if isQueue && len(g.Consumers) > 0 {
		c := &g.Consumers[0]
		c.Count += counted.Count
		c.Fanout = 0
		c.Config.AckPolicy = ""
	} else if counted.Count > 0 {
		g.Consumers = append(g.Consumers, counted)
	}
	return nil
}

// maxLag bounds the lag of a consumer that is behind a stream with hardly any messages.
const maxLag = 365 * 24 * time.Hour

// newConsumerGroup returns a group of g that gets as many deliveries as the readers, and has their largest lag.
func newConsumerGroup(g workload.StreamGroup, readers []reader) workload.ConsumerGroup {
	c := workload.ConsumerGroup{Count: len(readers), Config: readers[0].config}
	var shares float64 // of the messages of an average stream
	for _, r := range readers {
		if g.Rate > 0 {
			r.share *= r.rate / g.Rate * float64(g.Count)
		}
		shares += r.share
		if r.class().lagging {
			c.Lag = max(c.Lag, units.Duration(r.lag.Round(time.Second)))
		}
	}
	const minFanout = 0.001 // 0 would be the default, 1
	fanout := min(shares, float64(c.Count)) / float64(min(c.Count, g.Count))
	fanout = max(minFanout, units.RoundSignificant(fanout, 3))
	c.Fanout = min(fanout, float64(c.Count))
	return c
}
