package servers

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results"
)

// What a server says of itself on /healthz (healthz in nats-server's monitor.go).

var (
	// lostStream: it was in the store and was not loaded, or JetStream went off with all of them.
	lostStream = regexp.MustCompile(`could not be recovered|JetStream not enabled`)
	// absentStream: the cluster has placed it on this server, which does not have it or its account, or could not open it. One
	// that has just started may still make it, so this counts when it is said twice.
	absentStream = regexp.MustCompile(`stream not found|account missing|error creating store for stream`)
	refusedWrite = regexp.MustCompile(` (write|apply) error`)
	// withoutLeader: JetStream answers nobody there. An election makes this for seconds, so it counts when it
	// is said twice.
	withoutLeader = regexp.MustCompile(`not established contact with a meta leader|meta layer is not running`)
)

// proves is the cause that a reason of /healthz shows by itself; nil where it is an effect.
func (s *server) proves(text string) *finding.About {
	switch {
	case lostStream.MatchString(text) && s.removed():
		return finding.RemovedFromCluster
	case lostStream.MatchString(text), absentStream.MatchString(text) && slices.Contains(s.Before.Health.Reasons(), text):
		return finding.StreamsLost
	case refusedWrite.MatchString(text):
		return finding.WriteFailed
	case strings.HasPrefix(text, "failed to be ready for connections"):
		return finding.NotReady
	}
	return nil
}

// removed says whether JetStream is off on it, and it is no member.
func (s *server) removed() bool { return s.disabled() && !s.off() && s.uncounted(after) }

// uncounted says whether the meta leader names all other members in a look, but not this one.
func (s *server) uncounted(look func(Watched) *monitor.Look) bool {
	return slices.ContainsFunc(s.others, func(o *server) bool {
		j := look(o.Watched).Jsz
		return j != nil && j.Meta != nil && j.Meta.Leader == o.name && len(j.Meta.Replicas) == j.Meta.Size-1 &&
			!slices.ContainsFunc(j.Meta.Replicas, func(r monitor.Replica) bool {
				return r.Name == s.name || strings.HasPrefix(r.Name, "Server name unknown")
			})
	})
}

// noMember: it runs JetStream and is healthy, and the meta group is without it. 2.10 may begin so.
func noMember(s *server) string {
	j := s.After.Jsz
	return page.If(j != nil && j.Meta != nil && j.Meta.Leader != s.name && s.uncounted(before) && s.uncounted(after), "the meta leader does not list it in either look")
}

// exactly says failed writes as the table of meanings does, where all that their servers said, one text or more each, has one meaning.
func exactly(f *finding.Finding, said []string) {
	meaning := func(text string) *finding.Meaning {
		return cmp.Or(finding.Table().OfKind["any"].Find(text), finding.Table().InFinding[f.Name].Find(text))
	}
	if m := meaning(said[0]); m != nil && f.Is(finding.WriteFailed) && !slices.ContainsFunc(said, func(text string) bool { return meaning(text) != m }) {
		f.What, f.Now, f.After = strings.ReplaceAll(m.What, "{of}", "a stream or group"), slices.Clone(m.Now), slices.Clone(m.After)
	}
}

// mostReasons is how many of /healthz, or streams, are told; the document has all.
const mostReasons = 20

// says: it is not healthy for reasons that show this cause.
func says(cause *finding.About) evidence {
	return func(s *server) string {
		return some(slices.DeleteFunc(s.After.Health.Reasons(), func(text string) bool { return s.proves(text) != cause }), "/healthz?details=true")
	}
}

// unhealthy tells why servers are not, as they say. Where a cause was found there it
// follows from that. Else it cannot be told whether storage is behind it; what was well in the first look, or
// had other consumers to blame, is a warning, as a new replica is not current for a moment.
func (c *Cluster) unhealthy(at time.Time) *finding.Finding {
	var nodes, reasons []string
	status := results.Warn
	for _, s := range c.servers {
		text := says(nil)(s)
		if text == "" {
			continue
		}
		nodes, reasons = append(nodes, s.name), append(reasons, s.name+": "+text)
		lasts := func(was string) bool {
			return !strings.Contains(was, "JetStream consumer ") || slices.Contains(s.After.Health.Reasons(), was)
		}
		if s.Before.Health == nil || slices.ContainsFunc(s.Before.Health.Reasons(), lasts) {
			status = results.Inconclusive
		}
	}
	if nodes == nil {
		return nil
	}
	f := finding.Unhealthy.On(page.Names(nodes))
	f.Status, f.Certainty, f.Since, f.Cluster, f.Nodes, f.For = status, finding.Certain, at, c.name, nodes, reasons
	if slices.ContainsFunc(c.servers, func(s *server) bool { return s.sick }) {
		f.Storage, f.Status = false, results.Warn
	}
	return f
}

// leaderless makes the likely cause failing where servers of a cluster are without a meta leader: a server
// that is gone, or else the first finding.
func (c *Cluster) leaderless(found []*finding.Finding) {
	var without []string
	for _, s := range c.servers {
		if slices.ContainsFunc(s.Before.Health.Reasons(), withoutLeader.MatchString) && slices.ContainsFunc(s.After.Health.Reasons(), withoutLeader.MatchString) {
			without = append(without, s.name)
		}
	}
	if without == nil {
		return
	}
	cause := -1
	for i, f := range found {
		if f.Cluster == c.name && c.Has(f.Nodes) && (cause < 0 || f.Is(finding.ServerGone)) {
			cause = i
		}
	}
	f := found[cause] // that they are not healthy, if nothing else
	f.What = fmt.Sprintf("JetStream does not work on %s without a meta leader: %s", page.Names(without), f.What)
	f.Storage, f.Status = true, results.Fail
}
