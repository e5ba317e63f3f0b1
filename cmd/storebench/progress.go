package main

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jedib0t/go-pretty/v6/progress"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"storebench/cmd/storebench/internal/engine"
	"storebench/internal/measure"
	"storebench/results/page"
	"storebench/results/render/html"
)

// progressView shows on stderr what is under way: a bar on a terminal, a line a step
// elsewhere, and only notes to a user who wants it quiet. The engine reports from one
// goroutine, the one that Run was called in; the bar is drawn by another, and go-pretty locks
// what both touch.
type progressView struct {
	out     *os.File
	quiet   bool
	bar     progress.Writer // nil where there is none
	tracker *progress.Tracker
	drawn   chan struct{} // closed once nothing draws the bar any more
}

// newProgress begins with a message on what comes first.
func newProgress(out *os.File, quiet bool, message string) *progressView {
	silent.end()
	v := &progressView{out: out, quiet: quiet, drawn: make(chan struct{})}
	if quiet || !page.IsScreen(out) {
		return v
	}
	v.bar = progress.NewWriter()
	v.bar.SetOutputWriter(out)
	if width, _, err := term.GetSize(int(out.Fd())); err == nil {
		// Of a bar on two lines one would stay at each drawing. A terminal shows ^C before it.
		v.bar.SetTerminalWidth(width - len("^C"))
	}
	v.bar.SetUpdateFrequency(100 * time.Millisecond)
	v.bar.SetAutoStop(true) // when the tracker is done
	v.bar.SetMessageLength(44)
	v.bar.SetStyle(progress.StyleBlocks)
	v.bar.Style().Options.KeepTrackersTogether = true // notes stand above the bar, also at the end
	v.bar.Style().Options.TimeInProgressPrecision = time.Second
	v.bar.Style().Options.PercentIndeterminate = "      "
	v.bar.Style().Visibility.Value = false
	v.bar.Style().Visibility.Speed = false
	v.tracker = &progress.Tracker{Message: message}
	v.bar.AppendTracker(v.tracker)
	barShown.Store(true)
	go func() {
		defer close(v.drawn)
		v.bar.Render()
	}()
	return v
}

// waiting is closed once a worker has given no answer for a while.
var waiting = make(chan struct{})

var firstWait = sync.OnceFunc(func() { close(waiting) })

// tellWaiting says what is waited for, unless a bar shows that something is under way.
func tellWaiting(name string) {
	firstWait()
	if !barShown.Load() {
		silent.end() // this says more
		fmt.Fprintf(os.Stderr, "storebench: waiting for %s\n", html.Visible(name))
	}
}

// barShown says whether a bar is on the terminal.
var barShown atomic.Bool

func (v *progressView) observe(p engine.Progress) {
	p.Step, p.Tried, p.Note = html.Visible(p.Step), html.Visible(p.Tried), html.Visible(p.Note) // leftovers and errors are named
	switch {
	case v.bar == nil:
		v.line(p)
	case p.Note != "":
		v.log(p.Note)
	case p.Tried != "":
		v.log(p.Step + ": " + p.Tried)
	case p.Rounds == 0 && !p.Plan:
		v.say("%s", p.Step)
	case p.Plan:
		v.say("%v left: %s", p.Left, p.Step)
		v.reach(p.Overall)
	default: // it ends early when all limits are decided
		v.say("up to %v left: %s, %d of %d", p.Left, p.Step, p.Round, p.Rounds)
		v.reach(p.Overall)
	}
}

// line writes notes at once, and a step when its last round is done.
func (v *progressView) line(p engine.Progress) {
	switch {
	case p.Note != "":
		fmt.Fprintln(v.out, p.Note)
	case p.Tried != "" && !v.quiet:
		fmt.Fprintf(v.out, "%v left  %s: %s\n", p.Left, p.Step, p.Tried)
	case p.Done && p.Round == p.Rounds && !p.Plan && !v.quiet:
		fmt.Fprintf(v.out, "%3.0f %%  %s: %s done\n", 100*p.Overall, p.Step, measure.Counted(p.Rounds, "round"))
	}
}

// say puts a message beside the bar, if there is one.
func (v *progressView) say(format string, args ...any) {
	if v.bar != nil {
		v.tracker.UpdateMessage(fmt.Sprintf(format, args...))
	}
}

// log puts a line above the bar. A terminal that has just shown ^C has its cursor behind that.
func (v *progressView) log(line string) {
	v.bar.Log("%s", "\r"+text.EraseLine.Sprint()+line)
}

// reach fills the bar to a share of 1; before that it only shows that something is under way.
func (v *progressView) reach(share float64) {
	v.tracker.UpdateTotal(1000)
	v.tracker.SetValue(min(999, int64(1000*share))) // a full one would be done
}

// end takes the bar away. Nothing is drawn afterwards: it would erase what a report or an
// error has written by then.
func (v *progressView) end() {
	if v.bar == nil {
		return
	}
	barShown.Store(false)
	v.tracker.MarkAsDone()
	<-v.drawn
	fmt.Fprint(v.out, "\r", text.EraseLine.Sprint(), text.CursorUp.Sprint(), text.EraseLine.Sprint())
}
