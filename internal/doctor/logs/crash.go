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
	"storebench/results/measure"
)

// crashed is what is known of one crash, or of a stack without the line that says why. Of the stack only the goroutine that
// crashed counts, which is printed first.
type crashed struct {
	why      tally    // a panic that is raised again has several lines
	in       string   // the first function of nats-server
	calls    []string // the innermost first
	embedded bool     // another program's function called Shutdown
	begun    bool     // the stack
	over     bool     // the goroutine that crashed
	before   string   // the last warning
}

// crashes follows the lines of a server in their order.
type crashes struct {
	all     []crashed
	open    bool            // the last one takes further lines
	warning serverlog.Event // the last one of this life
	since   int             // lines behind it, or behind the last crash
	last    time.Time       // of the last line
	process int
	mixed   bool // processes write in turn, so it is not known whose a warning is
}

const (
	maxCrashes = 200
	maxCalls   = 32
	// A warning is right before a crash where so few lines, and so little time, lie between.
	linesBefore = 3
	timeBefore  = time.Second
)

func (c *crashes) take(e serverlog.Event) {
	c.mixed = c.mixed || e.Kind != serverlog.Starting && e.Process != 0 && c.process != 0 && e.Process != c.process
	c.process = cmp.Or(e.Process, c.process)
	switch {
	case e.Kind == serverlog.Panic || e.Kind == serverlog.Stack:
		if !c.open || e.Kind == serverlog.Panic && (c.since > 0 || c.all[len(c.all)-1].begun) {
			if c.open = len(c.all) < maxCrashes; !c.open {
				return
			}
			c.all = append(c.all, crashed{before: c.before(e.At)})
			c.warning, c.since = serverlog.Event{}, 0
		}
		c.all[len(c.all)-1].take(e)
	case e.Kind == serverlog.Starting || e.Kind == serverlog.Exiting:
		c.open, c.warning = c.open && e.Kind == serverlog.Exiting, serverlog.Event{}
	case e.Level >= serverlog.Warning && e.Kind != serverlog.Harmless:
		c.warning, c.since = e, 0
	default:
		c.since++
	}
	c.last = e.At
}

// before is the warning right before a crash. One without a time of its own has that of the line before it, and may have come
// hours later.
func (c *crashes) before(at time.Time) string {
	w := c.warning
	switch {
	case w.Text == "" || c.mixed || c.since >= linesBefore || at.Sub(w.At).Abs() > timeBefore:
		return ""
	case at.Equal(c.last):
		return "last warning" + page.If(!w.At.IsZero(), ", at %s", page.Clock(w.At)) + ", maybe long before: " + brief(w.Text)
	}
	return brief(w.Text)
}

func (c *crashed) take(e serverlog.Event) {
	switch {
	case e.Kind == serverlog.Panic:
		c.why.add(newTally(e))
	case strings.HasPrefix(e.Text, "goroutine "):
		c.begun, c.over = true, c.begun
	case c.over || strings.HasPrefix(e.Text, "created by "):
	case e.Subject != "":
		c.begun, c.in = true, cmp.Or(c.in, e.Subject)
		if len(c.calls) < maxCalls && !notCalled.MatchString(e.Text) && !slices.Contains(c.calls, e.Subject) {
			c.calls = append(c.calls, e.Subject)
		}
	case slices.Contains(c.calls, "(*Server).Shutdown") && strings.HasSuffix(e.Text, ")") && !strings.HasPrefix(e.Text, "runtime."):
		c.embedded = true
	}
}

// notCalled finds frames of closures: the function that made one may have returned long ago.
var notCalled = regexp.MustCompile(`\.(?:func|gowrap)\d`)

// shuttingDown is the work that has advice of its own.
const shuttingDown = "was shutting down"

// works are what a server does where a goroutine is within these functions of nats-server; the first that fits counts.
var works = []struct{ calls, what string }{
	{"(*Server).Shutdown (*Server).lameDuckMode", shuttingDown},
	{"(*Server).reloadOptions (*Server).ReloadOptions (*Server).Reload", "reloaded its configuration"},
	{"(*Server).EnableJetStream", "started JetStream"},
	{"(*client).processLeafNodeConnect", "took a leaf node's login"},
	{"(*client).processConnect", "took a login"},
	{"(*stream).addConsumerWithAssignment", "created or changed a consumer"},
	{"(*Account).addStreamWithAssignment newFileStoreWithCreated", "opened a stream or a Raft log"},
	{"(*consumer).loopAndGatherMsgs", "delivered a consumer's messages"},
	{"(*stream).processJetStreamMsg", "stored a message"},
	{"(*client).processInboundMsg", "passed on a message"},
}

// doing is what the server did when it crashed, in words or by the outermost function; empty where the stack does not tell.
func (c *crashed) doing() string {
	for _, w := range works {
		if slices.ContainsFunc(strings.Fields(w.calls), func(call string) bool { return slices.Contains(c.calls, call) }) {
			return w.what
		}
	}
	if len(c.calls) == 0 || c.calls[len(c.calls)-1] == c.in {
		return ""
	}
	return "ran " + c.calls[len(c.calls)-1]
}

// ownBug finds crashes that no file and no memory is to blame for.
var ownBug = regexp.MustCompile(`runtime error: |concurrent map|(?:close of|send on) (?:closed|nil) channel|assignment to entry in nil map|all goroutines are asleep|fatal error: sync: `)

// crashes are the findings of servers that ended by themselves: one for each server and each place in it. Those of a server
// that was shutting down matter least.
func (in *incident) crashes() []*finding.Finding {
	var running, stopping []*finding.Finding
	for _, v := range in.servers {
		for _, c := range v.differentCrashes() {
			if c.doing() == shuttingDown {
				stopping = append(stopping, v.crash(c))
			} else {
				running = append(running, v.crash(c))
			}
		}
		if t := v.signs[serverlog.Died]; t.count > 0 {
			f := v.crash(crashed{why: t}).Says("the server could not go on, and ended: %s", t.example)
			f.Now, f.After = []string{"mend what the line names, then start it again"}, []string{"if it says nothing that you can mend, look for the text in the issues of nats-server"}
			running = append(running, f)
		}
	}
	slices.SortStableFunc(running, func(a, b *finding.Finding) int { return a.Since.Compare(b.Since) })
	return append(running, stopping...)
}

// differentCrashes are those of a server, each place once.
func (v *view) differentCrashes() (list []crashed) {
	all := v.signs[serverlog.Panic]
	if all.count == 0 {
		return nil
	}
	for _, c := range v.crashed {
		i := slices.IndexFunc(list, func(o crashed) bool {
			return o.in == c.in && o.doing() == c.doing() && (c.in != "" || o.why.example == c.why.example)
		})
		if i >= 0 {
			list[i].why.add(c.why)
			list[i].before = page.If(list[i].before == c.before, "%s", c.before)
		} else if len(list) < maxSubjects {
			list = append(list, c)
		}
	}
	if list == nil { // there were too many to keep
		return []crashed{{why: all}}
	}
	return list
}

// crash says what the server was doing, where it was, and what it had warned of.
func (v *view) crash(c crashed) *finding.Finding {
	f, why, doing := finding.Crash.On(v.key), c.why.example, c.doing()
	f.Since, f.Until, f.Nodes, f.Certainty, f.Line, f.Before = c.why.first, c.why.last, []string{v.key}, finding.Certain, why, c.before
	f.What += page.If(doing != "", " while it %s", doing) + ": " + why + page.If(ownBug.MatchString(why), " (a mistake in its program)") + page.If(c.in != "", ", in %s", c.in)
	if doing == shuttingDown {
		f.Now = []string{"keep the log; it was to stop anyway, but its stores may not have been closed, so allow the next start more time"}
	} else if ownBug.MatchString(why) {
		f.Now = []string{"keep the whole log, start it again, and plan an upgrade; restart no other server until this one is back"}
	}
	if c.embedded && strings.Contains(why, "close of ") { // as a second Shutdown does
		f.After = append(f.After, "a program that embeds the server should set NoSigs, so that a signal does not shut it down a second time")
	}
	f.AddFor(true, "%s (nats-server %s) at %s: %s%s", v.key, cmp.Or(v.version, "of an unknown version"), page.Time(c.why.last), why,
		page.If(c.why.last.After(c.why.first), " (%s like this)", measure.Plural(c.why.count, "line")))
	f.AddFor(len(c.calls) > 1, "its calls, the innermost first: %s", strings.Join(c.calls, ", "))
	return f
}
