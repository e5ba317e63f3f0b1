package logs

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// findFragment finds lines that are the beginning or the end of what matters, where nothing else is found.
func (d *Diagnosis) findFragment(nodes []*node) {
	if slices.ContainsFunc(d.Findings, tellsMore) {
		if _, is := nodes[0].inStart(); is && len(nodes) == 1 && d.Findings[0].Status < results.Fail { // which may be why they were pasted
			f := nodes[0].fragment()
			f.Status = min(f.Status, d.Findings[0].Status) // so it adds to the answer, and does not decide it
			f.Nodes, d.Findings = []string{nodes[0].key}, append(d.Findings, f)
		}
		return
	}
	f := d.behind(nodes)
	for _, n := range nodes {
		if own := n.fragment(); own != nil {
			f, own.Nodes = own, []string{n.key}
			break
		}
	}
	if f != nil && f.Is(finding.NoMetaLeader) && serverAway(nodes) != nil { // which says why
		f.Status, d.Findings = results.Warn, append(d.Findings, f)
	} else if f != nil {
		d.Status, d.Findings = max(results.Inconclusive, f.Status), append([]*finding.Finding{f}, d.Findings...)
	}
}

var (
	// behindGroup finds what Raft tells debuggers of a replica that is behind, or is refused a vote (raft.go in nats-server).
	behindGroup = regexp.MustCompile(`^RAFT \[\S+ - (\S+)\] (?:Not current, |Running catchup for |Catchup may be stalled|AppendEntry did not match |Received a voteRequest .* lastIndex:0 |Sending a voteResponse .* granted:false)`)
	// ofEmptyLog finds those of them where a replica's last entry is 0, and the peer, if it is not this server's.
	ofEmptyLog = regexp.MustCompile(` lastIndex:0 (?:candidate:(\w+))?| did not match .* with (?:\d+ 0|\[\d+:0\])$`)
)

// behind finds replicas of which only lines for debuggers tell: a few lines that somebody chose, or the same for long and
// until the end. Every start has some.
func (d *Diagnosis) behind(nodes []*node) *finding.Finding {
	rows := rowsOf(nodes, groupBehind)
	if rows == nil {
		return nil
	}
	k := rows[0]
	living := func(n *node) bool { return len(n.marks)+len(n.leaders) > 0 }
	lasts := k.Last.Sub(k.First) >= longLeaderless && d.To.Sub(k.Last) <= probeEvery && !k.More && k.Count >= manyElections*int64(len(k.Subjects))
	if !lasts && (d.Lines > shortLog || slices.ContainsFunc(nodes, living)) {
		return nil
	}
	f := finding.GroupBehind.On("")
	f.What += page.If(k.Subjects != nil, ": %s", few(k.Subjects))
	for _, empty := range rowsOf(nodes, emptyLog) {
		f.What += "; the Raft log is empty on " + few(empty.Subjects) + ": new, or its state is lost"
		f.After = slices.Insert(f.After, 0, "if the stream is not new, back it up now, as empty replicas may elect each other: `nats stream backup STREAM DIRECTORY`")
	}
	f.Nodes, f.Since, f.Until, f.Line = k.Nodes, k.First, k.Last, k.Example
	return f
}

// manyElections is how many of a group, on average, are more than a restart makes.
const manyElections = 4

// generated finds a consumer whose name a server or a client library has made up, if that has a capital.
var generated = regexp.MustCompile(` > .* > ([[:alnum:]]{8}|[[:alnum:]]{22})(?:_\d+)?$`)

// repeated are lines of an excerpt that tell something by their number alone: the same again and again, or of many consumers.
func repeated(nodes []*node) (list []aside) {
	if slices.ContainsFunc(nodes, func(n *node) bool { return n.lines > shortLog || n.marks != nil }) {
		return nil
	}
	for _, k := range rowsOf(nodes, serverlog.StreamLeader, serverlog.ConsumerLeader, serverlog.NoQuorum, hubLeft) {
		madeUp := chosen(k.Subjects, func(s string) bool {
			m := generated.FindStringSubmatch(s)
			return m != nil && m[1] != strings.ToLower(m[1])
		})
		as, apart := "", k.Last.Sub(k.First)/time.Duration(k.Count)
		switch {
		case len(madeUp) >= enough:
			as, k.Subjects = "generated", madeUp
		case k.Count >= enough*int64(max(1, len(k.Subjects))) && !k.More && apart >= time.Second/2 && apart <= lead:
			as = "again"
		case len(k.Subjects) >= enough:
			as = "many"
		}
		if m := finding.Table().OfKind[as].Find(k.Example); m != nil {
			list = append(list, aside{Kind: k, Meaning: m})
		}
	}
	return list
}

// fragment says what lines begin or end with; nil where that needs no word.
func (n *node) fragment() *finding.Finding {
	if stack := n.totals[serverlog.Stack]; stack.subjects != nil {
		f := finding.StackAlone.On(n.key)
		if i := slices.IndexFunc(n.crashes.all, func(c crashed) bool { return c.in != "" }); i >= 0 {
			f.What += ", in " + n.crashes.all[i].in
		}
		f.Since, f.For = stack.first, []string{measure.Plural(stack.count, "line") + ", such as: " + stack.example}
		return f
	}
	if at, is := n.inStart(); is {
		f := finding.StillStarting.On(n.key)
		f.Since = at
		f.What += restoring([]*node{n}) + n.limits()
		return f
	}
	if t := n.totals[serverlog.ElectionBegun]; t.count > 0 && !t.more && t.count >= manyElections*int64(len(t.subjects)) {
		f := finding.Elections.On(n.key)
		f.What += page.If(t.subjects != nil, ": %s", page.Names(groups(t.subjects)))
		f.Since, f.Until, f.Line = t.first, t.last, t.example
		return f
	}
	ended := slices.ContainsFunc(n.marks, func(m mark) bool { return asked[m.kind] || m.kind == serverlog.Starting })
	if off := n.totals.sum(serverlog.JetStreamStopping, serverlog.JetStreamStopped); off.count > 0 && !ended {
		f := finding.JetStreamEnded.On(n.key)
		f.Since = off.first
		return f
	}
	if n.noLeader() {
		f := finding.NoMetaLeader.On(n.key)
		f.Since = n.leaders[len(n.leaders)-1].at
		return f
	}
	if i := len(n.left) - 1; i >= 0 && n.marks == nil && n.lines <= shortLog && n.left[i].at.Sub(n.reach.made[target{kind: "rid"}].at) > spareRoute {
		f := finding.ServerAway.Says("%s closed its route, as at a stop or a kill; these lines do not show that it is back", cmp.Or(peerOf(n.left[i].line), "another server"))
		f.Since, f.Line = n.left[i].at, n.left[i].line
		return f
	}
	return nil
}

// littleStorage is less than a server in service needs.
const littleStorage = 1 << 30

// limits are those that a server tells at its start and that it will soon reach; empty where it has none.
func (n *node) limits() string {
	return page.If(n.maxStorage > 0 && n.maxStorage < littleStorage, "; JetStream may store no more than %s in files there (Max Storage): without max_file_store that is 75 %% of what was free on the volume", page.Size(n.maxStorage)) +
		page.If(strings.HasPrefix(n.storeDir, "/tmp/"), "; its streams are in %s, which is lost at a reboot", n.storeDir)
}

// noLeader says whether the last that a server tells of the meta group's leader is that there is none.
func (n *node) noLeader() bool {
	return len(n.leaders) > 0 && n.leaders[len(n.leaders)-1].kind == serverlog.MetaLeaderNone
}

// leads says whether a line names a leader of the meta group after a time.
func (m mark) leads(after time.Time) bool {
	return (m.kind == serverlog.MetaLeaderSelf || m.kind == serverlog.MetaLeaderOther) && m.at.After(after)
}

// inStart says whether the last that is known of a server's life is a part of its start.
func (n *node) inStart() (at time.Time, is bool) {
	if len(n.marks) == 0 {
		return at, false
	}
	last := n.marks[len(n.marks)-1]
	if n.reach.reload.After(last.at) { // which has turned JetStream on
		return at, false
	}
	switch last.kind {
	case serverlog.Starting, serverlog.Version, serverlog.ServerName, serverlog.MonitorListener, serverlog.StoreDirectory, serverlog.MaxStorage, serverlog.Recovering, serverlog.Bootstrapping:
		for _, t := range n.cells {
			if t.last.After(last.at) && ofClient.MatchString(t.example) {
				return at, false // it takes clients
			}
		}
		return last.at, n.last.Sub(last.at) <= 2*longRestore // else it runs, and a line is missing
	}
	return at, false
}
