package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"storebench/internal/cmderr"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/render"
)

// Process exit codes.
const (
	exitPass         = 0
	exitTool         = 1
	exitUsage        = 2
	exitFail         = 3
	exitInconclusive = 4
	exitInterrupted  = 130
)

// usagef and asUsage return usage errors, which exit with code 2.
func usagef(format string, args ...any) error { return cmderr.Usagef(format, args...) }
func asUsage(err error) error                 { return cmderr.AsUsage(err) }

// codeError is an error that only sets the exit code. No message is printed for it, because the report has
// already given the reason or the user has interrupted the command.
type codeError int

func (c codeError) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// exitCode returns the exit code for err.
func exitCode(err error) int {
	var code codeError
	switch {
	case err == nil:
		return exitPass
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, cmderr.ErrInterrupted):
		return exitInterrupted
	case cmderr.IsUsage(err):
		return exitUsage
	}
	return exitTool
}

// errorText returns the message to print for err, if any.
func errorText(err error) string {
	if errors.As(err, new(codeError)) {
		return ""
	}
	return cmderr.Message(err)
}

// finalError returns the error of a command that has a verdict, and has tried to write its report. exitErr
// carries the verdict's exit code, and is nil for a pass. If both errors are set, the verdict determines the
// exit code, and writeErr is only printed.
func finalError(writeErr, exitErr error) error {
	if writeErr == nil || exitErr == nil {
		return errors.Join(writeErr, exitErr)
	}
	fmt.Fprintf(os.Stderr, "storebench: %s\n", errorText(writeErr))
	return exitErr
}

// runExitError returns the codeError of a check, a plan or a benchmark, or nil for exit code 0.
func runExitError(report runReport, failOn string) error {
	var verdict evaluate.Verdict
	switch r := report.(type) {
	case render.Bench:
		return benchExitError(r.Bench)
	case render.Plan:
		verdict = r.Verdict
	case render.Check:
		verdict = r.Verdict
	}
	// A plan's recording is that of its check. The interruption of a later trial shows only as a finding.
	isInterruption := func(f evaluate.Finding) bool { return f.IsIncident(results.Interrupted) }
	interrupted := report.File().Recording().HasIncident(results.Interrupted) ||
		slices.ContainsFunc(verdict.Findings, isInterruption)
	if interrupted {
		return codeError(exitInterrupted)
	}
	return verdictExitError(verdict, failOn)
}

// verdictExitError returns the codeError of a verdict, or nil for exit code 0. failOn is the value of
// --fail-on. With failOnWarn, thresholds at level warn count like those at level fail.
func verdictExitError(v evaluate.Verdict, failOn string) error {
	passOrWarn := v.Status <= results.Warn
	switch {
	case failOn == failOnNever:
		return nil
	case failOn == failOnWarn && len(v.With(evaluate.Warned)) > 0:
		return codeError(exitFail)
	case failOn == failOnWarn && passOrWarn && len(v.With(evaluate.Undecided)) > 0:
		fmt.Fprintln(os.Stderr,
			"storebench: exit code 4, because --fail-on warn is set and a warn-level threshold is inconclusive")
		return codeError(exitInconclusive)
	}
	return statusExitError(v.Status, failOnFail)
}

// benchExitError returns the codeError of a benchmark, or nil for exit code 0. A benchmark has no verdict,
// so only incidents and a lack of measurements count.
func benchExitError(b *results.Bench) error {
	nothingMeasured := len(b.Rounds) == 0
	switch {
	case b.HasIncident(results.Interrupted):
		return codeError(exitInterrupted)
	case b.HasIncident(results.VolumeFaults...):
		return codeError(exitFail)
	case b.HasIncident(results.ToolError, results.OutOfMemory, results.Full), nothingMeasured:
		return codeError(exitTool)
	}
	return nil
}

// statusExitError returns the codeError of a status, or nil for exit code 0. A warning fails only if failOn is
// failOnWarn.
func statusExitError(s results.Status, failOn string) error {
	switch {
	case s == results.Fail, s == results.Warn && failOn == failOnWarn:
		return codeError(exitFail)
	case s == results.Inconclusive, s == results.Incomplete:
		return codeError(exitInconclusive)
	}
	return nil
}
