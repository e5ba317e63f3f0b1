package command

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
)

// Process exit codes.
const (
	ExitPass         = 0
	ExitTool         = 1
	ExitUsage        = 2
	ExitFail         = 3
	ExitInconclusive = 4
	ExitInterrupted  = 130
)

// CodeError is an error that only sets the exit code. No message is printed for it, because the report has
// already given the reason or the user has interrupted the command.
type CodeError int

func (c CodeError) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// ExitCode returns the exit code for err.
func ExitCode(err error) int {
	var code CodeError
	switch {
	case err == nil:
		return ExitPass
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, cmderr.ErrInterrupted):
		return ExitInterrupted
	case errors.Is(err, cmderr.ErrNoVerdict):
		return ExitInconclusive
	case cmderr.IsUsage(err):
		return ExitUsage
	}
	return ExitTool
}

// ErrorText returns the message to print for err, if any.
func ErrorText(err error) string {
	if errors.As(err, new(CodeError)) {
		return ""
	}
	return cmderr.Message(err)
}

// FinalError returns the error of a command that has a verdict, and has tried to write its report. exitErr
// carries the verdict's exit code, and is nil for a pass. If both errors are set, the verdict determines the
// exit code, and writeErr is only printed.
func FinalError(writeErr, exitErr error) error {
	if writeErr == nil || exitErr == nil {
		return errors.Join(writeErr, exitErr)
	}
	fmt.Fprintf(os.Stderr, "storebench: %s\n", ErrorText(writeErr))
	return exitErr
}

// ExitError returns the CodeError of a report, or nil for exit code 0.
func (o *Outputs) ExitError(r report.Report) error {
	effect := r.Effect(o.options())
	switch {
	case r.Interrupted:
		return CodeError(ExitInterrupted)
	case r.File != nil && r.File.Bench != nil:
		return benchExitError(r.File.Bench)
	case o.FailOn == failOnNever:
		return nil
	case effect == page.Fails:
		return CodeError(ExitFail)
	case effect == page.NoVerdict:
		if r.Status == results.Warn.String() {
			fmt.Fprintln(os.Stderr, "storebench: exit code 4, because --fail-on warn is set and a warning could not be decided")
		}
		return CodeError(ExitInconclusive)
	}
	return nil
}

// benchExitError returns the CodeError of a benchmark, or nil for exit code 0. A benchmark has no verdict,
// so only incidents and a lack of measurements count.
func benchExitError(b *results.Bench) error {
	nothingMeasured := len(b.Rounds) == 0
	switch {
	case b.HasIncident(results.VolumeFaults...):
		return CodeError(ExitFail)
	case b.HasIncident(results.ToolError, results.OutOfMemory, results.Full), nothingMeasured:
		return CodeError(ExitTool)
	}
	return nil
}

// ShutdownSignals returns the signals that end a run. SIGHUP is left out if the process inherited it as
// ignored, so that nohup works. SIGINT is always handled, although shells ignore it for background jobs.
func ShutdownSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
