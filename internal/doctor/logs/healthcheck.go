package logs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
)

// A server logs each request for its health that it answers with an error. One such line
// is harmless: a consumer was deleted meanwhile, or a group elects its leader. The same
// error again and again is not.

const (
	// longUnhealthy is for how long a server may tell of the same error. Elections take
	// seconds; Kubernetes restarts a server of NATS's Helm chart after 90 s (livenessProbe).
	longUnhealthy = 5 * time.Minute
	// longCatchUp is the same behind a start, when a server fetches what it has missed: it is
	// what that chart allows (startupProbe: 90 times, every 10 s).
	longCatchUp = 15 * time.Minute
	// longFailing is for how long every check of a server may fail, whatever the errors are: as long as it
	// may need for a start.
	longFailing = longCatchUp
	// probeEvery is the time between two checks of Kubernetes (periodSeconds). scrapeEvery is the longest between
	// two of Prometheus: 1 min (scrape_interval) and 10 s (scrape_timeout).
	probeEvery  = 10 * time.Second
	scrapeEvery = 70 * time.Second
	// rareCheck is how far apart two requests for a server's health may be: what asks seldom does
	// so once a minute (scrape_interval of Prometheus), and one may be lost.
	rareCheck = 2 * time.Minute
	// manyChecks is after how many requests without an error a server was well: Kubernetes takes as
	// many failures for one (failureThreshold).
	manyChecks = 3
)

// complaint is an error that health checks were answered with, over a time.
type complaint struct {
	node, text string
	from, to   time.Time
	limit      time.Duration // that it may last
	seen       time.Time     // the last check with it
	well       time.Time     // when a line behind that showed the opposite
}

func (c complaint) lasted() time.Duration { return c.to.Sub(c.from) }

// overBefore says whether what it tells of had ended before the same is told again.
func (c complaint) overBefore(again time.Time) bool {
	return again.Sub(c.seen) > rareCheck && absent.MatchString(c.text) || !c.well.IsZero() && again.Sub(c.well) > rareCheck
}

// absent finds consumers that are not there. They are made and deleted all the time, so one that is
// not there now and then is another one each time.
var absent = regexp.MustCompile(`^JetStream consumer .* not found$`)

// named finds what an error is of.
var named = regexp.MustCompile(`'[^']+'|meta leader`)

// about is what an error is of: the words about it may change.
func about(text string) string {
	of, _, _ := strings.Cut(text, ": ")
	return cmp.Or(named.FindString(text), of)
}

// healthLines are the lines of a kind within a step of time, of those kinds that tell whether a server is
// well.
type healthLines struct {
	sign
	tally
}

// wellKinds are of lines that show something to be well again.
var wellKinds = map[sign]bool{
	anotherLife: true, serverlog.Starting: true, serverlog.Ready: true, serverlog.MetaLeaderSelf: true, serverlog.MetaLeaderOther: true,
	serverlog.StreamLeader: true, serverlog.ConsumerLeader: true, serverlog.CatchupDone: true,
}

// shown are what is well by these lines, as about names it.
func (l healthLines) shown() (list []string) {
	if l.sign == serverlog.MetaLeaderSelf || l.sign == serverlog.MetaLeaderOther {
		return []string{"meta leader"}
	}
	for _, name := range l.subjects {
		list = append(list, "'"+name+"'")
	}
	return list
}

// remedy is what an error means, and what to do about it.
type remedy struct{ begins, means, now, after string }

// remedies are by what an error begins with, the gravest first.
var remedies = []remedy{
	{"JetStream has not established contact with a meta leader", ", so JetStream does not work there",
		"does a majority of the servers run, and do they reach each other? `nats server list`", "look in the logs of the other servers for what came before"},
	{"JetStream stream ", "", "does the replica on that server come nearer to its leader? Then wait, and restart nothing: `nats stream report`", "if it does not, restart that server while the other replicas are current; then check its volume: storebench check"},
	{"JetStream consumer ", "", "does the consumer still work? One that is assigned and not there is a defect of the server: `nats consumer info STREAM CONSUMER`", "if no server finds it, create it anew, with a start sequence, as its position is lost; " + finding.NewConsumer},
	{"", "", "is the server current, and what do the others say? `nats server report jetstream`", "read what the server logged just before the first of these lines"},
}

func (c complaint) grave() int {
	return slices.IndexFunc(remedies, func(r remedy) bool { return strings.HasPrefix(c.text, r.begins) })
}

// unhealthy finds servers that are not healthy for long, as they say themselves.
func unhealthy(in *incident) *finding.Finding {
	var long []complaint
	for _, v := range in.servers {
		long = append(long, v.complaints()...)
	}
	if long == nil {
		return nil
	}
	slices.SortFunc(long, func(a, b complaint) int {
		return cmp.Or(a.grave()-b.grave(), cmp.Compare(b.lasted(), a.lasted()), cmp.Compare(a.node+a.text, b.node+b.text))
	})
	first := long[0]
	r := remedies[first.grave()]
	f := finding.Unhealthy.Says("%s has not been healthy for %s: %s%s", first.node, page.Duration(first.lasted()), first.text, r.means)
	f.Status, f.Certainty, f.Now, f.After = results.Fail, finding.Certain, []string{r.now}, []string{r.after}
	for i, c := range long {
		f.Since, f.Until = earliest(f.Since, c.from), latest(f.Until, c.to)
		f.Nodes = append(f.Nodes, c.node)
		if i < maxSubjects {
			f.For = append(f.For, fmt.Sprintf("%s, %s to %s: Healthcheck failed: %s", c.node, page.Clock(c.from), page.Clock(c.to), c.text))
		}
	}
	f.Nodes = unique(f.Nodes)
	in.lasts(f)
	return f
}

// complaints are those that lasted too long, and during which nothing shows that the server was well.
func (v *view) complaints() []complaint {
	slices.SortFunc(v.health, func(a, b healthLines) int { return cmp.Or(a.first.Compare(b.first), cmp.Compare(a.sign, b.sign)) })
	h := history{open: map[string]*complaint{}}
	silence := v.silence()
	var last time.Time
	for _, l := range v.health {
		switch l.sign {
		case anotherLife, serverlog.Starting, serverlog.Ready:
			h.endAll()
			h.began = l.last
		case serverlog.HealthcheckFailed:
			if l.first.Sub(last) > silence {
				h.endAll()
			}
			last = l.last
			for _, c := range v.told(l.tally) {
				c.seen = l.last
				h.add(c, l.first)
			}
		default:
			h.recover(l)
		}
	}
	// A start excuses a server that catches up, and not one that is without a meta leader until the log ends.
	if c := h.open["meta leader"]; c != nil && c.grave() == 0 && c.well.IsZero() && v.last.Sub(c.seen) <= scrapeEvery {
		c.limit = longUnhealthy
	}
	h.endAll()
	for _, c := range v.failing() {
		// An error that was there for most of the time tells more.
		if !slices.ContainsFunc(h.long, func(one complaint) bool { return one.lasted() > c.lasted()/2 }) {
			h.long = append(h.long, c)
		}
	}
	return h.long
}

// failing are the times in which every check failed for too long, each time with another error perhaps.
func (v *view) failing() (long []complaint) {
	apart := v.apart()
	if apart == nil {
		return nil
	}
	// Checks come regularly. What fails now and then does not, and some of it lies close together.
	every := max(probeEvery, apart[len(apart)/10])
	if every > scrapeEvery {
		return nil
	}
	var now complaint
	end := func() {
		if now.lasted() >= longFailing {
			long = append(long, now)
		}
		now = complaint{}
	}
	for _, l := range v.health {
		if l.sign == anotherLife || l.sign == serverlog.Starting || l.sign == serverlog.Ready {
			end()
		}
		if l.sign != serverlog.HealthcheckFailed {
			continue
		}
		if l.first.Sub(now.to) > manyChecks*every || l.apart() > manyChecks*every {
			end()
		}
		if now.from.IsZero() {
			text := strings.TrimPrefix(l.example, `Healthcheck failed: "`) // a line that was cut off names no error
			if told := v.told(l.tally); told != nil {
				text = told[0].text
			}
			now = complaint{node: v.key, text: text + ", and other errors", from: l.first}
		}
		now.to = l.last
	}
	end()
	return long
}

// apart is how far apart the lines are on average.
func (l healthLines) apart() time.Duration {
	return l.last.Sub(l.first) / time.Duration(max(1, l.count-1))
}

// silence is for how long no check may fail until it is known that others passed meanwhile.
func (v *view) silence() time.Duration {
	apart := v.apart()
	if apart == nil {
		return rareCheck
	}
	return max(rareCheck, manyChecks*apart[(len(apart)-1)/2])
}

// apart are the times between checks that failed, in order of length.
func (v *view) apart() (apart []time.Duration) {
	var last time.Time
	for _, l := range v.health {
		if l.sign != serverlog.HealthcheckFailed {
			continue
		}
		if !last.IsZero() {
			apart = append(apart, l.first.Sub(last))
		}
		last = l.last
		if each := l.apart(); each >= time.Second { // else several asked at once
			apart = append(apart, slices.Repeat([]time.Duration{each}, int(min(l.count-1, 10)))...)
		}
	}
	slices.Sort(apart)
	return apart
}

// history is what a server complained of until a line.
type history struct {
	began time.Time             // when it started, or was ready
	open  map[string]*complaint // by what they are about
	long  []complaint           // those that lasted too long
}

// add takes a complaint of lines that begin at a time.
func (h *history) add(c complaint, at time.Time) {
	of := about(c.text)
	if before := h.open[of]; before != nil && !before.overBefore(at) {
		before.from, before.to = earliest(before.from, c.from), latest(before.to, c.to)
		before.seen, before.well = c.seen, time.Time{}
		return
	}
	h.end(of)
	if c.limit = longUnhealthy; c.from.Sub(h.began) < longUnhealthy {
		c.limit = longCatchUp
	}
	h.open[of] = &c
}

// recover takes lines that show something to be well.
func (h *history) recover(l healthLines) {
	for _, of := range l.shown() {
		if c := h.open[of]; c != nil && c.well.IsZero() && l.last.After(c.seen) {
			c.well = l.last
		}
	}
}

func (h *history) end(of string) {
	if c := h.open[of]; c != nil && c.lasted() >= c.limit {
		h.long = append(h.long, *c)
	}
	delete(h.open, of)
}

func (h *history) endAll() {
	for of := range h.open {
		h.end(of)
	}
}

// told are the errors of a step of time. Of several it is not known whose the first line is,
// so they are taken to be as short as they may have been.
func (v *view) told(t tally) (list []complaint) {
	texts := t.subjects
	if t.n > 0 {
		texts = append(slices.Clone(texts), "several errors at once")
	}
	for _, text := range texts {
		c := complaint{node: v.key, text: text, from: t.first, to: t.last}
		if len(texts) > 1 {
			c.from, c.to = t.last, t.first
		}
		list = append(list, c)
	}
	return list
}
