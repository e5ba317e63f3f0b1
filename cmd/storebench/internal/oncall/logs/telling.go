package logs

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/cmd/storebench/internal/oncall/finding"
	"storebench/internal/measure"
	"storebench/internal/serverlog"
	"storebench/results/page"
)

// ofLine finds in a line of a connection its address without the port, its number, what the client calls itself, and the text.
var ofLine = regexp.MustCompile(`^(?:(\S+?)(?::\w+)? - |- )?([a-z]id)(?:_ws)?: ?(\d+)((?: - "[^"]*")*) - (.*)$`)

// ends are who is at the other end of a connection, by how nats-server numbers them.
var ends = map[string]string{
	"cid": "client", "rid": "route", "gid": "gateway", "lid": "leaf node", "mid": "MQTT client", "wid": "WebSocket client",
}

// end is who is at the other end of the connection that a line begins with, and what the line says of it.
func end(line string) (who, says string) {
	m := ofLine.FindStringSubmatch(line)
	if m == nil || ends[m[2]] == "" {
		return "", line
	}
	return endOf(m[2], line) + " " + cmp.Or(m[1], m[2]+":"+m[3]) + strings.TrimPrefix(m[4], " -"), m[5]
}

// ofHub finds a line whose other end is a hub, as both sides number that connection alike: by a port that it listens on, such as
// 7422 or 443, or as it refuses a login.
var ofHub = regexp.MustCompile(`:(?:7\d{3}|8?443|80|8080) - lid|Leafnode Error '(?:Authorization V|(?:User |Account )?Authentication)`)

// endOf is what the other end of a line's connection is.
func endOf(id, line string) string {
	if id == "lid" && ofHub.MatchString(line) {
		return "hub"
	}
	return ends[id]
}

// otherEnds are who is at the other end of a tally's connections, each once.
func otherEnds(connections []string) (list []string) {
	for _, c := range connections {
		who, _ := end(c + " - ")
		list = append(list, who)
	}
	return slices.Compact(without(list, []string{""}))
}

// mostTold is how much of a line a sentence takes.
const mostTold = 170

// details finds what tells a line from others of its kind: names and figures.
var details = regexp.MustCompile(`'[^']+'|"[^"]+"|\[[^\]]+\]|\d[\w.]+`)

// tell adds to the sentence of a finding that names nobody and no figure who its line is about, and the reason in the
// server's own words: so every finding says whom, how much and why in its first sentence.
func tell(f *finding.Finding) {
	who, says := end(f.Line)
	has := func(detail string) bool {
		return detail != "" && strings.Contains(f.What, strings.Trim(detail, `'"[]`))
	}
	general := finding.Known(f.Name)
	names := strings.Contains(f.What, " > ") || slices.ContainsFunc(details.FindAllString(who+" "+says, -1), has)
	if e := serverlog.Parse("[WRN] " + f.Line); e.Took > 0 && !has(page.Duration(e.Took)) && e.Kind != serverlog.SlowConsumer {
		names = false // it does not say how long
	}
	if f.Line == "" || f.Told != "" || f.What != general.On(page.Names(f.Nodes)).What && (names || strings.Contains(f.What, says)) {
		return
	}
	f.Told = quote(f.Line, 0)
}

// quote is a line as a sentence has it, with how many there are like it.
func quote(line string, count int64) string {
	who, says := end(line)
	return page.If(who != "", "%s: ", who) + finding.Shorten(strings.TrimSpace(says), mostTold) + page.If(count > 1, " (%s like this)", measure.Counted(count, "line"))
}

// linked finds a connection between servers that begins or ends, and who is at its other end.
var linked = regexp.MustCompile(`^(\S+):\d+ - ([rgl]id)(?:_ws)?:\d+ - .*onnection (closed: |created|(?:to|from) .* registered)`)

// link is such a line.
type link struct {
	at   time.Time
	of   string
	line string
	ends bool
}

func (l link) isRoute() bool { return strings.HasPrefix(l.of, ends["rid"]) }

// address is that of the other end, with its port.
func (l link) address() string {
	address, _, _ := strings.Cut(l.line, " - ")
	return address
}

// takeLink keeps a line of a connection between servers that begins, or that ends and was not to.
func (n *node) takeLink(e serverlog.Event) {
	if e.Level != serverlog.Info || e.At.IsZero() || strings.Contains(e.Text, " - cid:") || !strings.Contains(e.Text, "onnection ") || len(n.links) >= maxMarks {
		return
	}
	if strings.Contains(e.Text, "utbound gateway") && len(n.dials) < maxMarks {
		if m := dialled.FindStringSubmatch(e.Text); m != nil {
			n.dials = append(n.dials, link{e.At, brief(m[2]), brief(e.Text), m[1] == "Outbound"})
		}
	}
	if m := linked.FindStringSubmatch(e.Text); m != nil && (m[3] != "closed: " || closedFor(e.Text) != "") {
		n.links = append(n.links, link{e.At, endOf(m[2], e.Text) + " " + m[1], brief(e.Text), m[3] == "closed: "})
	}
}

// dialled finds the begin and the end of the handshake of an outbound gateway (gateway.go in nats-server).
var dialled = regexp.MustCompile(` - gid:\d+ - (Creating outbound|Outbound) gateway connection to "([^"]+)"`)

// handshakeWithin is far more than the handshake of a gateway takes.
const handshakeWithin = time.Minute

// unregistered are the gateways whose last handshake did not end, although the log goes on. No warning tells of that.
func (n *node) unregistered() (found []*finding.Finding) {
	last := map[string]link{}
	for _, l := range n.dials {
		if before := last[l.of].at; l.at.After(before) || l.at.Equal(before) && l.ends {
			last[l.of] = l
		}
	}
	for _, name := range slices.Sorted(maps.Keys(last)) {
		l := last[name]
		if waited := n.ranUntil(l.at).Sub(l.at); !l.ends && waited > handshakeWithin && len(n.dials) < maxMarks && len(n.links) < maxMarks {
			f := finding.GatewayWaits.On("")
			f.Nodes, f.Since, f.Line, f.For = []string{n.name()}, l.at, l.line, []string{l.line}
			found = append(found, f.Says("%s: its gateway to %s got a connection, but is not registered after %s", n.name(), name, page.Duration(waited)))
		}
	}
	return found
}

// reconnects pairs the end of a connection with the next one from the same address: for so long that one was cut off.
func (n *node) reconnects(step time.Duration) {
	slices.SortStableFunc(n.links, func(a, b link) int { return a.at.Compare(b.at) })
	cut := map[string]time.Time{}
	for _, l := range n.links {
		since, known := cut[l.of]
		switch {
		case l.ends && !known:
			cut[l.of] = l.at
		case !l.ends && known:
			delete(cut, l.of)
			n.count(cutOff, serverlog.Event{At: l.at, Took: l.at.Sub(since), Subject: l.of, Text: l.line}, step)
		}
	}
}

// regained says which servers were cut off, for how long, and that it is over.
// A connection is logged as soon as TCP has it, also to a process that stands still: one that is cut off all the time is not back.
func regained(t tally, nodes []*node) string {
	silent := slices.ContainsFunc(nodes, (*node).unanswered)
	if lasted := flapped(t); lasted > 0 {
		return page.Names(t.subjects) + ": cut off from this server again and again for " + page.Duration(lasted) + ", each time soon after it had connected" +
			page.If(silent, "; it does not answer, as when its process stands still")
	}
	if t.took <= spareRoute && silent { // where it took longer, dials failed, and then did not
		return page.Names(t.subjects) + ": did not answer, and may still not: a new connection is also made to a process that stands still"
	}
	return page.If(t.count > 0, "%s: cut off from this server for %s%s, and connected again", page.Names(t.subjects), page.If(t.count > 1, "up to "), page.Duration(t.took))
}

// flapped is for how long connections were cut off as soon as they were back; 0 where they were not.
func flapped(t tally) time.Duration {
	if lasted := t.last.Sub(t.first); t.count >= manyChecks && lasted > t.took && lasted < time.Duration(t.count)*writeDeadline {
		return lasted
	}
	return 0
}

// staleWithin is when a route is closed at the latest that does not answer: pings go every 30 s, and two may be missed
// (defaultRouteMaxPingInterval in nats-server's route.go).
const staleWithin = 90 * time.Second

// unanswered says whether a log ends soon after a route went stale or was not read, and has no new connection but to addresses that it
// had before: one that the other server dials comes from a new port.
func (n *node) unanswered() bool {
	for i, l := range slices.Backward(n.links) {
		if l.ends && l.isRoute() {
			dials := func(o link) bool {
				return o.of == l.of && !slices.ContainsFunc(n.links[:i+1], func(old link) bool { return old.address() == o.address() })
			}
			silent := strings.Contains(l.line, staleRoute) || strings.Contains(l.line, "Slow Consumer")
			return silent && n.last.Sub(l.at) < staleWithin && !slices.ContainsFunc(n.links[i:], dials)
		}
	}
	return false
}
