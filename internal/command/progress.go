package command

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"storebench/internal/engine/runner"
	"storebench/internal/probes/activity"
	"storebench/internal/report/page"
	"storebench/internal/text/escape"
	"storebench/internal/text/units"
)

// Line limits for output that is not a terminal. Together with the lines that end a run, they keep stderr to
// about ten lines.
const (
	maxProgressLines = 5
	maxLines         = 8 // of progress and notes together; a note that is not an incident may exceed it
)

// redrawInterval is the time between updates of the progress line on a terminal.
const redrawInterval = 100 * time.Millisecond

// defaultColumns is the width of a terminal that does not report its size.
const defaultColumns = 80

// Progress shows the progress of a run on stderr: one updating line on a terminal, a few lines
// elsewhere, and only notes if quiet. observe and end must be called from one goroutine.
type Progress struct {
	out   *os.File
	quiet bool
	// redraws is set if out is a terminal and quiet is not set. Then only the draw goroutine writes to out,
	// so that a terminal that has stopped its output (Ctrl-S) cannot block the run.
	redraws bool
	drawing sync.WaitGroup
	ended   chan struct{}

	// These are used only if redraws is not set.
	lines          int       // lines printed so far, including notes
	progressLines  int       // progress lines printed so far
	lastProgressAt time.Time // when the last progress line was printed

	mu    sync.Mutex // guards the following, and is never held during a write
	state progressState
	notes []string // not drawn yet
}

// progressState is what the progress line shows.
type progressState struct {
	step         string    // name of the running step, or a status message
	estimatedAt  time.Time // when the estimate was made
	estimatedEnd time.Time // of the run; zero while a status message is shown
	// afterRound is the time of the rounds that follow the running one. It does not shrink if that round overruns.
	afterRound time.Duration
	// percentBefore is what was shown at estimatedAt. The rest is spread over the time left, so that a later end slows the
	// percentage down, but never lowers it.
	percentBefore float64
	live          activity.Reading
}

// NewProgress starts a progress display with an initial message.
func NewProgress(out *os.File, quiet bool, message string) *Progress {
	v := &Progress{out: out, quiet: quiet, ended: make(chan struct{}), state: progressState{step: message}}
	v.redraws = !quiet && page.IsTerminal(out)
	if v.redraws {
		progressShown.Store(true)
		v.drawing.Go(v.draw)
	}
	return v
}

// Observe displays a progress event of the runner: a note, a status or a new time estimate.
func (v *Progress) Observe(p runner.Progress) {
	// Both texts may quote file names and errors.
	p.Step = escape.Terminal(p.Step)
	p.Note = escape.Terminal(p.Note)
	switch {
	case p.Note != "":
		v.showNote(p.Note, p.Incident)
	case p.Rounds == 0: // no round is running
		v.SetStatus("%s", p.Step)
	default:
		state := v.setEstimate(p)
		if !v.redraws && !v.quiet {
			v.printProgress(state)
		}
	}
}

// showNote prints a note, or queues it for draw. Beyond maxLines, the note of an incident is dropped, because
// the report repeats it.
func (v *Progress) showNote(note string, isIncident bool) {
	if v.redraws {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.notes = append(v.notes, note)
		return
	}
	if !isIncident || v.lines < maxLines {
		v.println(note)
	}
}

// setEstimate records the current step and the estimated end of the run, and returns the new state.
func (v *Progress) setEstimate(p runner.Progress) progressState {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state.percentBefore = v.state.percent()
	v.state.estimatedAt = time.Now()
	if p.Done {
		v.state.live = activity.Reading{}
	}
	v.state.step = p.Step
	v.state.estimatedEnd = time.Now().Add(p.Remaining)
	v.state.afterRound = 0
	if p.RoundTime > 0 {
		v.state.afterRound = max(0, p.Remaining-p.RoundTime)
	}
	return v.state
}

// SetLive shows the rate and latency of the running step on a terminal.
func (v *Progress) SetLive(reading activity.Reading) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state.live = reading
}

// SetStatus shows a message in place of the estimate on a terminal.
func (v *Progress) SetStatus(format string, args ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state = progressState{step: fmt.Sprintf(format, args...), percentBefore: v.state.percent()}
}

// printProgress prints a progress line if one is due. The first is due at once. The remaining lines are
// spread evenly until the estimated end of the run, at least a second apart.
func (v *Progress) printProgress(state progressState) {
	linesLeft := min(maxProgressLines-v.progressLines, maxLines-v.lines)
	if linesLeft <= 0 {
		return
	}
	if v.progressLines > 0 {
		timeToCover := state.estimatedEnd.Sub(v.lastProgressAt)
		interval := max(time.Second, timeToCover/time.Duration(linesLeft+1))
		if time.Since(v.lastProgressAt) < interval {
			return
		}
	}
	estimate, _ := state.estimate()
	v.println(estimate + state.step)
	v.progressLines++
	v.lastProgressAt = time.Now()
}

func (v *Progress) println(line string) {
	v.lines++
	_, _ = fmt.Fprintln(v.out, line)
}

// draw keeps the progress line current, below any notes, and erases it when the view ends.
func (v *Progress) draw() {
	erase := "\r" + text.EraseLine.Sprint() // also removes an echoed ^C
	shown := ""
	for ended := false; !ended; {
		select {
		case <-time.After(redrawInterval):
		case <-v.ended:
			ended = true
		}
		state, notes := v.takeUpdate()
		line := ""
		if !ended {
			line = state.line(v.width())
		}
		if line != shown || notes != nil || ended {
			_, _ = fmt.Fprint(v.out, erase, strings.Join(append(notes, line), "\n"))
			shown = line
		}
	}
}

// takeUpdate returns the state, and the notes since the previous call.
func (v *Progress) takeUpdate() (progressState, []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	notes := v.notes
	v.notes = nil
	return v.state, notes
}

// width returns the number of columns that the progress line may use. It leaves room for an echoed ^C,
// because a line that has wrapped cannot be erased.
func (v *Progress) width() int {
	columns, _, err := term.GetSize(int(v.out.Fd()))
	if err != nil || columns == 0 {
		columns = defaultColumns
	}
	return max(1, columns-len("^C"))
}

// End erases the progress line. It waits for draw to return, which could otherwise erase later output.
func (v *Progress) End() {
	close(v.ended)
	v.drawing.Wait()
	progressShown.Store(false)
}

// percent returns how much of the run is done.
func (s progressState) percent() float64 {
	const most = 99 // until the run has ended
	if s.estimatedEnd.IsZero() {
		return s.percentBefore
	}
	estimated := s.estimatedEnd.Sub(s.estimatedAt)
	done := float64(min(time.Since(s.estimatedAt), estimated-s.afterRound)) / float64(max(time.Second, estimated))
	return min(most, s.percentBefore+done*(100-s.percentBefore))
}

// estimate returns the start of a progress line in two lengths, such as " 60%  about 40s left: " and
// "40s left: ".
func (s progressState) estimate() (long, short string) {
	const overdueAfter = 2 * time.Second
	left := time.Until(s.estimatedEnd)
	qualifier := "about"
	if left < s.afterRound-overdueAfter {
		qualifier = "over"
	}
	short = fmt.Sprintf("%v left: ", max(time.Second, left, s.afterRound).Round(time.Second))
	return fmt.Sprintf("%3.0f%%  %s %s", s.percent(), qualifier, short), short
}

// line returns the most detailed progress line that fits in width columns. With less and less space:
//
//	 60%  about 40s left: workload  1,000 msg/s, mean 2.00 ms, max 1.00 s
//	40s left: workload  1,000 msg/s, mean 2.00 ms, max 1.00 s
//	40s left: workload  1,000 msg/s, mean 2.00 ms
//	workload  1,000 msg/s, mean 2.00 ms
//	workload  1,000 msg/s
//	workload
func (s progressState) line(width int) string {
	if isStatusMessage := s.estimatedEnd.IsZero(); isStatusMessage {
		return text.Snip(s.step, width, "…")
	}
	const (
		readingWidth = 40 // columns reserved for the rate and the latencies
		minStepWidth = 10 // a step's name is not truncated below this, unless it stands alone
	)
	columns := text.StringWidthWithoutEscSequences

	// The choice of estimate ignores the actual reading, so that the step's name does not move between
	// updates.
	estimate, shortEstimate := s.estimate()
	if columns(estimate+s.step)+readingWidth > width {
		estimate = shortEstimate
	}
	rate, meanLatency, maxLatency := formatReading(s.live)
	if full := estimate + s.step + rate + meanLatency + maxLatency; columns(full) <= width {
		return full
	}
	shorterForms := []struct{ prefix, suffix string }{
		{estimate, rate + meanLatency},
		{"", rate + meanLatency},
		{"", rate},
	}
	for _, form := range shorterForms {
		stepWidth := width - columns(form.prefix+form.suffix)
		if stepWidth >= min(minStepWidth, columns(s.step)) {
			return form.prefix + text.Snip(s.step, stepWidth, "…") + form.suffix
		}
	}
	return text.Snip(s.step, width, "…")
}

// formatReading returns the parts of a reading, each with a leading separator. A part without a value is
// empty.
func formatReading(r activity.Reading) (rate, meanLatency, maxLatency string) {
	switch r.Unit {
	case "":
		return "", "", ""
	case activity.BytesWritten:
		// The operations behind a byte rate are whole files, whose latency no report shows.
		return "  write " + units.FormatValue(r.Rate, units.BytesPerSecond), "", ""
	case activity.BytesRead:
		return "  read " + units.FormatValue(r.Rate, units.BytesPerSecond), "", ""
	default:
		rate = fmt.Sprintf("  %s %s", units.FormatValue(r.Rate, units.Count), r.Unit)
	}
	if r.Rate == 0 {
		return rate, "", ""
	}
	meanLatency = ", mean " + units.FormatFixed(r.Mean.Seconds(), units.Seconds)
	maxLatency = ", max " + units.FormatFixed(r.Max.Seconds(), units.Seconds)
	return rate, meanLatency, maxLatency
}

var markWorkerIdle = sync.OnceFunc(func() { close(WorkerIdle) })

// progressShown is set while a progress line is on the terminal.
var progressShown atomic.Bool

// PrintWaiting is worker.OnIdle. It closes WorkerIdle, and prints that a worker is blocked on the named file
// or volume, unless a progress line is shown.
func PrintWaiting(name string) {
	markWorkerIdle()
	if !progressShown.Load() {
		fmt.Fprintf(os.Stderr, "storebench: waiting for %s\n", escape.Terminal(name))
	}
}
