package logs

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results/measure"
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

// ofHub finds a line whose other end is a hub, as both sides number that connection alike: by a port that hubs listen on (7422, its
// neighbours, and those of WebSockets), or as it refuses a login. Behind NAT a leaf node comes from any port, low ones too.
var ofHub = regexp.MustCompile(`:(?:74\d\d|7\d22|8?443|80|8080) - lid|Leafnode Error '(?:Authorization V|(?:User |Account )?Authentication)`)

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
	if reread(f.Line).Kind == serverlog.Starting { // which tells nothing
		f.Line = ""
	}
	who, says := end(f.Line)
	has := func(detail string) bool {
		return detail != "" && strings.Contains(f.What, strings.Trim(detail, `'"[]`))
	}
	general := finding.Known(f.Name)
	names := strings.Contains(f.What, " > ") || slices.ContainsFunc(details.FindAllString(who+" "+says, -1), has)
	if e := reread(f.Line); e.Took > 0 && !has(page.Duration(e.Took)) && e.Kind != serverlog.SlowConsumer {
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
	return page.If(who != "", "%s: ", who) + finding.Shorten(strings.TrimSpace(says), mostTold) + page.If(count > 1, " (%s like this)", measure.Plural(count, "line"))
}
