package servers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Signs of streams, of which /healthz says nothing.

const (
	settled   = 2 * time.Second // between two answers, for what is the same in both to stand still
	clocksOff = time.Minute     // by so much a message may expire earlier on one server
	atLimit   = 0.99            // of a limit in bytes: the next message may not fit
	nearLimit = 0.9             // the same of a large message
	notFound  = 10059           // JSStreamNotFoundErr
)

// stream is a server's copy of one in the second look, and what it was in the first.
type stream struct {
	*monitor.Stream
	was       *monitor.Stream
	account   *monitor.Account
	consumers map[string]consumer
}

// streamsOf are those that a server had in both looks, by ACCOUNT > STREAM; not those that were made anew.
func streamsOf(w Watched) map[string]stream {
	all := map[string]stream{}
	for _, j := range []*monitor.Jsz{w.Before.Jsz, w.After.Jsz} {
		if j == nil {
			return nil
		}
		earlier := all
		all = map[string]stream{}
		for _, a := range j.Accounts {
			for i := range a.Streams {
				name := a.Name + " > " + a.Streams[i].Name
				if was := earlier[name].Stream; was != nil && was.Created.Equal(a.Streams[i].Created) || j == w.Before.Jsz {
					was = cmp.Or(was, &a.Streams[i])
					all[name] = stream{&a.Streams[i], was, &a, consumersOf(&a.Streams[i], was)}
				}
			}
		}
	}
	return all
}

// ofStreams is the evidence of all streams of a server that show a sign.
func ofStreams(sign func(s *server, name string, c stream) string) evidence {
	return func(s *server) string {
		var found []string
		for name, c := range s.streams {
			if text := sign(s, name, c); text != "" {
				found = append(found, name+" "+text)
			}
		}
		slices.Sort(found)
		return some(found, "nats stream report")
	}
}

// some are the first of many texts, and where all are.
func some(all []string, where string) string {
	if more := len(all) - mostReasons; more > 0 {
		all = append(all[:mostReasons], fmt.Sprintf("and %d more (%s)", more, where))
	}
	return strings.Join(all, "; ")
}

// leads says whether a copy was its stream's leader in both looks, or the only one.
func (s *server) leads(c stream) bool {
	return c.Cluster == nil || c.was.Cluster == nil || c.Cluster.Leader == s.name && c.was.Cluster.Leader == s.name
}

// apart says whether its two answers are of different times, which those of an archive are not.
func (w Watched) apart() bool { return w.After.Jsz.Now.Sub(w.Before.Jsz.Now) >= settled }

// consumer is a server's copy of one in both looks.
type consumer struct{ now, was *monitor.Consumer }

// consumersOf are those that a copy had in both looks, by name.
func consumersOf(now, was *monitor.Stream) map[string]consumer {
	earlier, all := map[string]*monitor.Consumer{}, map[string]consumer{}
	for i, o := range was.Consumers {
		earlier[o.Name] = &was.Consumers[i]
	}
	for i, o := range now.Consumers {
		if earlier[o.Name] != nil {
			all[o.Name] = consumer{&now.Consumers[i], earlier[o.Name]}
		}
	}
	return all
}

// ofConsumers is the evidence of the first consumer of each stream that shows a sign.
func ofConsumers(sign func(s *server, name string, c stream, o consumer) string) evidence {
	return ofStreams(func(s *server, name string, c stream) string {
		for _, o := range slices.Sorted(maps.Keys(c.consumers)) {
			if text := sign(s, name, c, c.consumers[o]); text != "" && s.apart() {
				return "> " + o + " " + text
			}
		}
		return ""
	})
}

// ahead: it had delivered a message that its stream does not have yet in the second look. One that has delivered
// nothing may wait for a later sequence.
func ahead(s *server, _ string, c stream, o consumer) string {
	d := o.was.Delivered
	if d.Count > 0 && d.Last == 0 && o.now.Delivered == d && s.leads(c) { // 2.15 has set it back to the end of its stream
		return fmt.Sprintf("has delivered %s, and its stream began anew", measure.Plural(int64(d.Count), "message"))
	}
	return page.If(d.Count > 0 && d.Last > c.State.Last && s.leads(c) && !s.lagging(c), "has delivered sequence %d, and its stream ends at %d", d.Last, c.State.Last)
}

// otherPosition: it and its leader stood still, at different messages.
func otherPosition(s *server, name string, _ stream, o consumer) string {
	for _, other := range s.others {
		l, has := other.streams[name].consumers[o.now.Name]
		if !has || l.now.Cluster == nil || l.now.Cluster.Leader != other.name || !other.apart() {
			continue
		}
		if mine, its := o.now.Delivered, l.now.Delivered; mine == o.was.Delivered && its == l.was.Delivered && mine.Count != its.Count && mine.Last != its.Last {
			return fmt.Sprintf("has delivered sequence %d, and its leader on %s %d", mine.Last, other.name, its.Last)
		}
	}
	return ""
}

// stuck: it may deliver no new message, and has delivered those that hold it up more than twice. Messages
// that max_deliver gave up stay in these figures, so with that it must be seen to deliver again.
func stuck(s *server, _ string, _ stream, o consumer) string {
	n := o.now
	full := n.Config.MaxPending > 0 && int(min(n.Pending, n.Again)) >= n.Config.MaxPending && n.Left > 0
	still := n.Delivered.Last == o.was.Delivered.Last && n.Acked == o.was.Acked && (n.Config.MaxDeliver <= 0 || n.Delivered != o.was.Delivered)
	return page.If(full && still && n.Delivered.Count > n.Acked.Count+2*uint64(n.Pending) && (n.Cluster == nil || n.Cluster.Leader == s.name),
		"waits for %s, and %s more are not delivered", measure.Plural(int(n.Pending), "acknowledgement"), measure.Comma(int64(n.Left)))
}

// overtaken: a limit has dropped messages that it had not delivered. A purge moves it along. What a newer message of its
// subject replaces is no loss, and with a filter, or in a mirror, the sequences between may never have been for it.
func overtaken(s *server, _ string, c stream, o consumer) string {
	l, n := c.Config, o.now
	drops := l != nil && l.Retention == "limits" && l.MaxMsgsPer <= 0 && (l.MaxAge > 0 || full(l, c.State)) && !bool(l.Mirror || n.Config.Filter || n.Config.Filters)
	behind := n.Delivered.Count > 0 && n.Left > 0 && n.Delivered.Last+1 < c.State.First && o.was.Delivered.Last+1 < c.was.State.First
	return page.If(drops && behind && bool(n.Config.Durable) && (n.Cluster == nil || n.Cluster.Leader == s.name),
		"has delivered sequence %d, and its stream begins at %d", n.Delivered.Last, c.State.First)
}

// unrouted are the servers with other copies of a stream to which there is no route. One with more copies than it
// is to have moves, maybe to another cluster. Without a leader 2.12 calls a replica current that it never heard of.
func (s *server) unrouted(c stream) (gone []monitor.Replica) {
	if c.Cluster == nil || s.After.Routes == nil {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.Cluster.Replicas), func(r monitor.Replica) bool { return r.Name == s.name })
	return slices.DeleteFunc(others, func(r monitor.Replica) bool {
		return c.Config != nil && len(others) >= c.Config.Replicas || r.Current && r.Active < longSilent && c.Cluster.Leader != "" || s.After.Routes.To(r.Name)
	})
}

func leaderless(c stream) bool {
	return c.Cluster != nil && c.was.Cluster != nil && c.Cluster.Leader == "" && c.was.Cluster.Leader == ""
}

// noMajority: too few of its replicas are left to elect a leader.
func noMajority(s *server, _ string, c stream) string {
	gone := len(s.unrouted(c))
	if !leaderless(c) || c.Config == nil || gone == 0 || c.Config.Replicas-gone > c.Config.Replicas/2 {
		return ""
	}
	return fmt.Sprintf("has no leader, and %d of its %d replicas cannot be reached", gone, c.Config.Replicas)
}

// degraded: it has no leader, or in either look fewer replicas than it is to have: one that came since was not compared.
func degraded(s *server, name string, c stream) string {
	if c.Cluster == nil || c.was.Cluster == nil || c.Config == nil {
		return ""
	}
	has := 1 + min(len(c.Cluster.Replicas), len(c.was.Cluster.Replicas))
	return cmp.Or(page.If(leaderless(c), "has no leader"), page.If(s.leads(c) && has < c.Config.Replicas, "has, or seconds ago had, %d of %d replicas", has, c.Config.Replicas),
		s.absent(c.Cluster, c.was.Cluster, func(o *server) bool { return o.streams[name].Stream != nil }))
}

// degradedConsumer: a server is without its replica of it.
func degradedConsumer(s *server, name string, _ stream, c consumer) string {
	return s.absent(c.now.Cluster, c.was.Cluster, func(o *server) bool { return o.streams[name].consumers[c.now.Name].now != nil })
}

// absent tells of a replica of which this leader hears nothing: its server is well and has none, or was not asked. /healthz
// passes over one that could not be made, and a leader calls it current for seconds.
func (s *server) absent(c, was *monitor.Cluster, has func(*server) bool) string {
	if c == nil || c.Leader != s.name {
		return ""
	}
	for _, r := range c.Replicas {
		silent := func(of *monitor.Cluster, long time.Duration) bool {
			return of != nil && of.Leader == s.name && slices.ContainsFunc(of.Replicas, func(o monitor.Replica) bool {
				return o.Name == r.Name && (o.Active >= long || o.Active == 0 && !o.Current)
			})
		}
		i := slices.IndexFunc(s.others, func(o *server) bool { return o.name == r.Name })
		switch {
		case i < 0 && s.apart() && silent(c, longSilent) && silent(was, settled):
			return "hears nothing of its replica on " + r.Name
		case i >= 0 && silent(c, settled) && !s.others[i].sick && s.others[i].streams != nil && !has(s.others[i]):
			return "is to have a replica on " + r.Name + ", which has none"
		}
	}
	return ""
}

// moving: it is moved or scaled in both looks. Before 2.15 that shows in more replicas than it is to have. No answer of
// its leader tells how far the new ones are.
func moving(s *server, _ string, c stream) string {
	moves := func(c *monitor.Stream) bool {
		return c.Cluster != nil && (c.Cluster.Desired != nil || c.Config != nil && c.Cluster.Leader != "" && len(c.Cluster.Replicas) >= max(c.Config.Replicas, 1))
	}
	if !moves(c.Stream) || !moves(c.was) || !s.leads(c) || !s.apart() {
		return ""
	}
	if d := c.Cluster.Desired; d != nil && !d.Created.IsZero() {
		return "is being moved or scaled, for " + page.Duration(s.After.Jsz.Now.Sub(d.Created))
	}
	return "is being moved or scaled"
}

// offline: it has not loaded streams that need a newer server. Alone it lists them as empty.
func offline(s *server) string {
	found, _ := s.unloaded()
	for name, c := range s.streams {
		if has := s.After.Jsz.API.Level; c.Config != nil && has > 0 && c.State.Last == 0 {
			if needs, _ := strconv.Atoi(c.Config.Metadata.Level); needs > has {
				found = append(found, fmt.Sprintf("%s needs API level %d, and it has %d", name, needs, has))
			}
		}
	}
	slices.Sort(found)
	return some(found, "nats stream report")
}

// maybeOffline: the same in a cluster, where it cannot be told whether they are offline.
func maybeOffline(s *server) string {
	_, found := s.unloaded()
	return some(found, "nats stream report")
}

// unloaded are the streams that a server of a cluster knows and has not loaded. It says the same of those that are placed on newer
// servers, and for a moment of one that it makes: so all members must have answered, at two times.
func (s *server) unloaded() (offline, unsure []string) {
	for _, name := range slices.Sorted(maps.Keys(s.After.Unloaded)) {
		c, text := s.served[name], name+" is known to it and not loaded"
		switch {
		case s.Before.Unloaded[name] != s.After.Unloaded[name] || s.Before.Jsz == nil || s.After.Jsz == nil || s.After.Jsz.Meta == nil:
		case c != nil && !slices.ContainsFunc(c.Replicas, func(r monitor.Replica) bool { return r.Name == s.name }):
		case !s.apart(), c == nil && s.members(s.asked) < s.After.Jsz.Meta.Size:
			unsure = append(unsure, text)
		default:
			offline = append(offline, text+page.If(c == nil, ", nor on another server"))
		}
	}
	return offline, unsure
}

func origins(s *monitor.Stream) []monitor.Origin {
	if s.Mirror != nil {
		return []monitor.Origin{*s.Mirror}
	}
	return s.Sources
}

// notCopying: a mirror or a source hears nothing of its origin, which speaks every second, or has more than that.
func notCopying(s *server, _ string, c stream) string {
	failed := func(o monitor.Origin) bool { return o.Error != nil || o.Active < 0 }
	takesAll := c.Mirror == nil && c.Config != nil && cmp.Or(c.Config.Sources...) == monitor.Selection{}
	for _, o := range origins(c.Stream) {
		twice := failed(o) && slices.ContainsFunc(origins(c.was), func(was monitor.Origin) bool { return was.Name == o.Name && failed(was) })
		switch {
		case twice && o.Error != nil:
			return fmt.Sprintf("cannot copy %s: %serror %d", o.Name, page.If(o.Error.Code == notFound, "there is no such stream, "), o.Error.Code)
		case twice, o.Active >= longGone:
			return "has heard nothing of " + o.Name + page.If(o.Active > 0, " for %s", page.Duration(o.Active))
		case o.External != nil || c.State.Messages == 0: // an empty one may wait for a later sequence
			continue
		}
		has := max(c.was.State.Last, c.was.State.Messages) // 2.10 sets the last sequence back, and keeps the messages
		for _, at := range append([]*server{s}, s.others...) {
			switch origin, is := at.streams[c.account.Name+" > "+o.Name]; {
			case !is || !at.leads(origin) || !at.apart():
			case c.Mirror != nil && origin.State.Last < has:
				return fmt.Sprintf("is at sequence %s, and %s ends at %s: it was made anew, or lost messages", measure.Comma(int64(has)), o.Name, measure.Comma(int64(origin.State.Last)))
			case takesAll && origin.was.State.Messages > 0 && origin.Created.Sub(c.State.LastTime) > settled:
				return "has got no message since its source " + o.Name + " was made, which has some"
			}
		}
	}
	return ""
}

// full says whether a stream is at max_msgs, or near max_bytes.
func full(l *monitor.StreamConfig, st monitor.StreamState) bool {
	return l.MaxMsgs > 0 && st.Messages >= uint64(l.MaxMsgs) || l.MaxBytes > 0 && float64(st.Bytes) >= nearLimit*float64(l.MaxBytes)
}

// refuses: it is at a limit, and keeps its old messages.
func refuses(s *server, _ string, c stream) string {
	l := c.Config
	if l == nil || l.Discard != "new" || l.Sealed || !s.leads(c) {
		return ""
	}
	return page.If(full(l, c.State) && full(l, c.was.State), "is full, or nearly, with %s of %s, and refuses what does not fit (discard: new)", measure.Plural(int64(c.State.Messages), "message"), page.Size(int64(c.State.Bytes)))
}

// crowded: consumers that are meant to come and go have filled it. Each server tells of its own. With more than the
// server's default its account has a limit, which is not told.
func crowded(s *server, name string, c stream) string {
	if c.Config == nil || c.Config.MaxConsumers == 1 || !s.leads(c) {
		return ""
	}
	names, ephemeral := map[string]bool{}, false
	for _, of := range append([]*server{s}, s.others...) {
		for n, o := range of.streams[name].consumers {
			names[n], ephemeral = true, ephemeral || !bool(o.now.Config.Durable)
		}
	}
	const text = "has %d consumers, ephemeral ones too, and refuses more (%s)"
	if c.Config.MaxConsumers <= 0 {
		return page.If(ephemeral && len(names) == s.After.Jsz.Limits.Consumers, text, len(names), "default_max_consumers, unless its account allows more")
	}
	return page.If(ephemeral && len(names) >= c.Config.MaxConsumers, text, len(names), "max_consumers")
}

// accountFull: an account may store no more, or little. For streams with a max_bytes it has kept room.
func accountFull(s *server) string {
	if s.After.Jsz == nil {
		return ""
	}
	var found []string
	for _, a := range s.After.Jsz.Accounts {
		share := map[string]float64{"file": atLimit, "memory": atLimit}
		for _, c := range a.Streams {
			if c.Config != nil && c.Config.MaxBytes <= 0 {
				share[c.Config.Storage] = nearLimit
			}
		}
		if text := cmp.Or(usedUp(a.Store, int64(a.MaxStore), share["file"], "max_file"), usedUp(a.Memory, int64(a.MaxMemory), share["memory"], "max_mem")); text != "" {
			found = append(found, "the account "+a.Name+": "+text)
		}
	}
	return some(found, "nats server report jetstream")
}

// largestRecord is what a store reads back, in bytes (rlBadThresh in filestore.go).
const largestRecord = 32 << 20

// Places are the streams of a server that has told its Varz, with the settings that set off defects of nats-server.
func (w Watched) Places() []finding.Place {
	var all []finding.Place
	streams := streamsOf(w)
	for _, name := range slices.Sorted(maps.Keys(streams)) {
		c, l := streams[name], cmp.Or(streams[name].Config, &monitor.StreamConfig{})
		all = append(all, finding.Place{Name: name, Facts: finding.Facts{
			"first-seq":     l.FirstSeq > 0 && l.Storage == "file" && c.State.First <= l.FirstSeq,
			"large-payload": w.After.Varz.MaxPayload > largestRecord && l.Storage == "file" && l.Replicas > 1 && (l.MaxMsgSize <= 0 || l.MaxMsgSize > largestRecord),
			"work-queue-source": l.Retention == "workqueue" && slices.ContainsFunc(c.Consumers, func(o monitor.Consumer) bool {
				return bool(o.Config.Sourcing) && bool(o.Config.Filter || o.Config.Filters)
			}),
		}})
	}
	return all
}
