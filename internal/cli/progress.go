package cli

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"storebench/internal/activity"
	"storebench/internal/engine/runner"
	"storebench/internal/escape"
	"storebench/internal/page"
	"storebench/internal/units"
)

// Line limits for output that is not a terminal. With the lines that end a run, they
// keep stderr to about ten lines.
const (
	maxProgressLines = 5
	maxLines         = 8
)

// progressView shows the progress of a run on stderr: one updating line on a terminal, a few lines
// elsewhere, and only notes if quiet. observe and end must be called from one goroutine.
type progressView struct {
	out   *os.File
	quiet bool
	// redraws is set on a terminal. Only draw writes there, so a terminal that has stopped its output (Ctrl-S)
	// cannot block the run.
	redraws bool
	drawing sync.WaitGroup
	ended   chan struct{}

	lines, progressLines int       // printed so far, unless redraws is set
	lastLine             time.Time // of the last progress line

	mu    sync.Mutex // guards the following, and is never held during a write
	state progressState
	notes []string // not drawn yet
}

// progressState is what the progress line shows.
type progressState struct {
	step     string    // or a status message
	from, to time.Time // start of the first round and estimated end of the run; to is zero without an estimate
	live     activity.Reading
}

// newProgress starts a progress display with an initial message.
func newProgress(out *os.File, quiet bool, message string) *progressView {
	v := &progressView{out: out, quiet: quiet, ended: make(chan struct{}), state: progressState{step: message}}
	v.redraws = !quiet && page.IsTerminal(out)
	if v.redraws {
		progressShown.Store(true)
		v.drawing.Go(v.draw)
	}
	return v
}

// observe displays a progress event of the runner: a note, a status or a new time estimate.
func (v *progressView) observe(p runner.Progress) {
	p.Step, p.Note = escape.Terminal(p.Step), escape.Terminal(p.Note) // they may quote file names and errors
	switch {
	case p.Note != "" && v.redraws:
		v.mu.Lock()
		defer v.mu.Unlock()
		v.notes = append(v.notes, p.Note)
	case p.Note != "":
		if !p.Incident || v.lines < maxLines {
			v.println(p.Note)
		}
	case p.Rounds == 0: // no round is running
		v.setStatus("%s", p.Step)
	default:
		state := v.setEstimate(p)
		if !v.redraws && !v.quiet {
			v.printProgress(state)
		}
	}
}

// setEstimate records the current step and the estimated end of the run, and returns the new state.
func (v *progressView) setEstimate(p runner.Progress) progressState {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.state.from.IsZero() {
		v.state.from = time.Now()
	}
	if p.Done {
		v.state.live = activity.Reading{}
	}
	v.state.step = p.Step
	v.state.to = time.Now().Add(p.Remaining)
	return v.state
}

// setLive shows the rate and latency of the running step on a terminal.
func (v *progressView) setLive(reading activity.Reading) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state.live = reading
}

// setStatus shows a message in place of the estimate on a terminal.
func (v *progressView) setStatus(format string, args ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state = progressState{step: fmt.Sprintf(format, args...), from: v.state.from}
}

// printProgress prints a line at the first round, and spreads the rest evenly over the time left.
func (v *progressView) printProgress(state progressState) {
	remaining := min(maxProgressLines-v.progressLines, maxLines-v.lines)
	if remaining <= 0 {
		return
	}
	interval := max(time.Second, state.to.Sub(v.lastLine)/time.Duration(remaining+1))
	if v.progressLines > 0 && time.Since(v.lastLine) < interval {
		return
	}
	long, _ := state.estimate()
	v.println(long + state.step)
	v.progressLines++
	v.lastLine = time.Now()
}

func (v *progressView) println(line string) {
	v.lines++
	fmt.Fprintln(v.out, line)
}

// draw keeps the progress line current, below any notes, and erases it when the view ends.
func (v *progressView) draw() {
	erase := "\r" + text.EraseLine.Sprint() // also removes an echoed ^C
	shown := ""
	for ended := false; !ended; {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-v.ended:
			ended = true
		}
		state, notes := v.takeUpdate()
		line := ""
		if !ended {
			line = state.line(v.width())
		}
		if line != shown || notes != nil || ended {
			fmt.Fprint(v.out, erase, strings.Join(append(notes, line), "\n"))
			shown = line
		}
	}
}

// takeUpdate returns the state, and the notes since the previous call.
func (v *progressView) takeUpdate() (progressState, []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	notes := v.notes
	v.notes = nil
	return v.state, notes
}

// width returns the columns that the line may use. A wrapped line could not be erased, so an echoed ^C must fit too.
func (v *progressView) width() int {
	columns, _, err := term.GetSize(int(v.out.Fd()))
	if err != nil || columns == 0 {
		columns = 80
	}
	return max(1, columns-len("^C"))
}

// end removes the line and waits until drawing has stopped, which would otherwise erase later output.
func (v *progressView) end() {
	close(v.ended)
	v.drawing.Wait()
	progressShown.Store(false)
}

// estimate returns two forms of the start of a progress line, with the time left.
func (s progressState) estimate() (long, short string) {
	left := max(time.Second, time.Until(s.to))
	elapsed := time.Since(s.from)
	percent := min(99, 100*float64(elapsed)/float64(elapsed+left))
	short = fmt.Sprintf("%v left: ", left.Round(time.Second))
	return fmt.Sprintf("%3.0f%%  about %s", percent, short), short
}

// line returns the most detailed progress line that fits in width columns.
func (s progressState) line(width int) string {
	if s.to.IsZero() {
		return text.Snip(s.step, width, "…")
	}
	// The form of the estimate does not depend on the reading, so that the step does not move between updates.
	const readingWidth, minStepWidth = 40, 10
	columns := text.StringWidthWithoutEscSequences
	estimate, short := s.estimate()
	if columns(estimate+s.step)+readingWidth > width {
		estimate = short
	}
	rate, mean, longest := formatReading(s.live)
	if full := estimate + s.step + rate + mean + longest; columns(full) <= width {
		return full
	}
	for _, form := range []struct{ before, after string }{{estimate, rate + mean}, {"", rate + mean}, {"", rate}} {
		free := width - columns(form.before+form.after)
		if free >= min(minStepWidth, columns(s.step)) {
			return form.before + text.Snip(s.step, free, "…") + form.after
		}
	}
	return text.Snip(s.step, width, "…")
}

// formatReading returns the parts of a reading, each with its separator. Those without a value are empty.
func formatReading(r activity.Reading) (rate, mean, longest string) {
	switch r.Unit {
	case "":
		return "", "", ""
	case activity.BytesWritten: // its operations are whole files, whose latency no report shows
		return "  write " + units.FormatValue(r.Rate, units.BytesPerSecond), "", ""
	case activity.BytesRead:
		return "  read " + units.FormatValue(r.Rate, units.BytesPerSecond), "", ""
	default:
		rate = fmt.Sprintf("  %s %s", units.FormatValue(r.Rate, units.Count), r.Unit)
	}
	if r.Rate == 0 {
		return rate, "", ""
	}
	mean = ", mean " + units.FormatFixed(r.Mean.Seconds(), units.Seconds)
	longest = ", max " + units.FormatFixed(r.Max.Seconds(), units.Seconds)
	return rate, mean, longest
}

// workerIdle is closed when a worker first stops responding.
var workerIdle = make(chan struct{})

var markWorkerIdle = sync.OnceFunc(func() { close(workerIdle) })

// progressShown is set while a progress line is on the terminal.
var progressShown atomic.Bool

// printWaiting reports that a worker is blocked on the named file or volume, unless a progress
// line is shown.
func printWaiting(name string) {
	markWorkerIdle()
	if !progressShown.Load() {
		fmt.Fprintf(os.Stderr, "storebench: waiting for %s\n", escape.Terminal(name))
	}
}
