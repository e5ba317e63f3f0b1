package cli

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jedib0t/go-pretty/v6/progress"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"storebench/internal/engine/runner"
	"storebench/internal/page"
	"storebench/internal/page/html"
)

// Line limits for output that is not a terminal. With the two lines that end a run, they
// keep stderr to ten lines.
const (
	maxProgressLines = 5
	maxLines         = 8
)

// progressView shows the progress of a run on stderr: one bar on a terminal, a few lines
// elsewhere, and only notes if quiet. Its methods must be called from one goroutine.
type progressView struct {
	out     *os.File
	quiet   bool
	bar     progress.Writer // nil if there is no bar
	tracker *progress.Tracker
	drawing sync.WaitGroup // the goroutines that update and draw the bar
	ended   chan struct{}

	lines, progressLines int       // printed so far
	lastLine             time.Time // of the last progress line

	mu       sync.Mutex // guards the estimate, which the bar reads every second
	step     string     // empty while there is no estimate
	from, to time.Time  // start of the first round and estimated end of the run
}

// newProgress starts a progress display with an initial message.
func newProgress(out *os.File, quiet bool, message string) *progressView {
	v := &progressView{out: out, quiet: quiet, ended: make(chan struct{})}
	if quiet || !page.IsTerminal(out) {
		return v
	}
	v.bar = progress.NewWriter()
	v.bar.SetOutputWriter(out)
	if width, _, err := term.GetSize(int(out.Fd())); err == nil {
		// A wrapped bar would leave a line behind at each update. Leave space for an echoed ^C.
		v.bar.SetTerminalWidth(width - len("^C"))
	}
	v.bar.SetUpdateFrequency(100 * time.Millisecond)
	v.bar.SetAutoStop(true) // when the tracker is done
	v.bar.SetMessageLength(44)
	v.bar.SetStyle(progress.StyleBlocks)
	v.bar.Style().Options.KeepTrackersTogether = true // keeps notes above the bar
	v.bar.Style().Options.PercentIndeterminate = "    "
	v.bar.Style().Visibility.Value = false
	v.bar.Style().Visibility.Speed = false
	v.bar.Style().Visibility.Time = false
	v.bar.Style().Options.PercentFormat = "%3.0f%%"
	v.tracker = &progress.Tracker{Message: message}
	v.bar.AppendTracker(v.tracker)
	barShown.Store(true)
	v.drawing.Go(v.bar.Render)
	v.drawing.Go(func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				v.updateBar()
			case <-v.ended:
				return
			}
		}
	})
	return v
}

// workerIdle is closed when a worker first stops responding.
var workerIdle = make(chan struct{})

var markWorkerIdle = sync.OnceFunc(func() { close(workerIdle) })

// printWaiting reports that a worker is blocked on the named file or volume, unless a progress
// bar is shown.
func printWaiting(name string) {
	markWorkerIdle()
	if !barShown.Load() {
		fmt.Fprintf(os.Stderr, "storebench: waiting for %s\n", html.EscapeTerminal(name))
	}
}

// barShown is set while a progress bar is on the terminal.
var barShown atomic.Bool

// observe displays a progress event of the runner: a note, a status or a new time estimate.
func (v *progressView) observe(p runner.Progress) {
	p.Step, p.Note = html.EscapeTerminal(p.Step), html.EscapeTerminal(p.Note) // they may quote file names and errors
	switch {
	case p.Note != "" && v.bar != nil:
		v.log(p.Note)
	case p.Note != "":
		if !p.Incident || v.lines < maxLines {
			v.println(p.Note)
		}
	case p.Rounds == 0: // no round is running
		v.mu.Lock()
		v.step = ""
		v.mu.Unlock()
		v.setStatus("%s", p.Step)
	default:
		v.setEstimate(p)
		if v.bar != nil {
			v.updateBar()
		} else if !v.quiet {
			v.printProgress()
		}
	}
}

// setEstimate records the current step and the estimated end of the run.
func (v *progressView) setEstimate(p runner.Progress) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.from.IsZero() {
		v.from = time.Now()
	}
	v.step, v.to = p.Step, time.Now().Add(p.Remaining)
}

// status returns the elapsed fraction of the estimated run time, and a text with the time left.
func (v *progressView) status() (fraction float64, message string) {
	left, elapsed := max(time.Second, time.Until(v.to)), time.Since(v.from)
	return float64(elapsed) / float64(elapsed+left), fmt.Sprintf("about %v left: %s", left.Round(time.Second), v.step)
}

func (v *progressView) updateBar() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.step == "" {
		return
	}
	fraction, message := v.status()
	v.tracker.UpdateMessage(message)
	v.tracker.UpdateTotal(1000)
	v.tracker.SetValue(min(990, int64(1000*fraction))) // a full bar would stop drawing
}

// printProgress prints a line at the first round, and spreads the rest evenly over the time left.
func (v *progressView) printProgress() {
	remaining := min(maxProgressLines-v.progressLines, maxLines-v.lines)
	if remaining <= 0 {
		return
	}
	if v.progressLines > 0 && time.Since(v.lastLine) < max(time.Second, v.to.Sub(v.lastLine)/time.Duration(remaining+1)) {
		return
	}
	fraction, message := v.status()
	v.println(fmt.Sprintf("%3.0f%%  %s", 100*fraction, message))
	v.progressLines, v.lastLine = v.progressLines+1, time.Now()
}

func (v *progressView) println(line string) {
	v.lines++
	fmt.Fprintln(v.out, line)
}

// setStatus shows a message next to the bar, if there is one.
func (v *progressView) setStatus(format string, args ...any) {
	if v.bar != nil {
		v.tracker.UpdateMessage(fmt.Sprintf(format, args...))
	}
}

// log prints a line above the bar, overwriting any echoed ^C.
func (v *progressView) log(line string) {
	v.bar.Log("%s", "\r"+text.EraseLine.Sprint()+line)
}

// end removes the bar and waits until drawing has stopped, which would otherwise erase later output.
func (v *progressView) end() {
	if v.bar == nil {
		return
	}
	barShown.Store(false)
	close(v.ended)
	v.mu.Lock()
	v.step = ""
	v.mu.Unlock()
	v.tracker.MarkAsDone()
	v.drawing.Wait()
	fmt.Fprint(v.out, "\r", text.EraseLine.Sprint(), text.CursorUp.Sprint(), text.EraseLine.Sprint())
}
