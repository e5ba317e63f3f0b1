package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/engine"
	"storebench/internal/page/html"
	"storebench/profiles"
	"storebench/results"
)

// The exit codes; the README lists them.
const (
	exitPass         = 0
	exitTool         = 1
	exitUsage        = 2
	exitFail         = 3
	exitInconclusive = 4
	exitInterrupted  = 130
)

// usageError is a mistake in what was asked.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }
func (e usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// asUsage marks an error as the user's to mend.
func asUsage(err error) error {
	if err == nil {
		return nil
	}
	return usageError{err}
}

// codeError ends the program with an exit code and no further word: the
// report has said why.
type codeError int

func (c codeError) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// exitCode is what the shell gets for an error.
func exitCode(err error) int {
	var code codeError
	switch {
	case err == nil:
		return exitPass
	case errors.As(err, &code):
		return int(code)
	case errors.As(err, new(usageError)), errors.As(err, new(*profiles.LimitError)), errors.Is(err, engine.ErrUsage):
		return exitUsage
	}
	return exitTool
}

// inName is a new line within a name: none of ours begins like a command of GitHub Actions, which takes those
// from stderr, too.
var inName = regexp.MustCompile(`\n(\s*::)`)

// logins find what may be secret in an argument, between two groups: a user and password before a host, a token there, and a query.
var logins = []*regexp.Regexp{
	regexp.MustCompile(`(?s)(://)(.+)(@)`), regexp.MustCompile(`(?s)^(?:--[\w-]+=)?()([^/]*:.*)(@)`),
	regexp.MustCompile(`^(?:--[\w-]+=)?()([^/]+)(@[^/]+:\d+)$`), regexp.MustCompile(`://.*?(\?)(.+)()`),
}

// fileName finds an argument that is no address, whatever colons and @ it has: by its drive or its ending.
var fileName = regexp.MustCompile(`^(--[\w-]+=)?[A-Za-z]:\\|\.(log|txt|jsonl?|ya?ml|conf|creds|zst|t?gz|zip)(\.\d+)?$`)

// withoutLogins is a text without them. Whatever takes an address for the name of a file or of a context repeats it whole.
func withoutLogins(text string, args []string) string {
	for _, arg := range args {
		if fileName.MatchString(arg) && !strings.Contains(arg, "://") {
			continue
		}
		for _, login := range logins {
			if m := login.FindStringSubmatch(arg); m != nil {
				secret, hidden := m[1]+m[2]+m[3], m[1]+"…"+m[3]
				quoted := strconv.Quote(secret) // as %q has it
				text = strings.NewReplacer(secret, hidden, quoted[1:len(quoted)-1], hidden).Replace(text)
			}
		}
	}
	return text
}

// errorText is what a person reads about an error.
func errorText(err error) string {
	if err == nil || errors.As(err, new(codeError)) {
		return ""
	}
	text := inName.ReplaceAllString(withoutLogins(err.Error(), os.Args), `\n$1`)
	lines := strings.Split(text, "\n") // of several errors
	for i := range lines {
		lines[i] = html.Visible(lines[i]) // a file or a server may have had a part in it
	}
	return strings.Join(lines, "\n")
}

// interruptible does what may stand still, such as to open a pipe that nobody writes to or
// to read a file of a dead volume, until it is done or the user ends the program. It is
// left behind then. Whoever ends the program is told so, whatever error that made.
func interruptible(ctx context.Context, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case <-ctx.Done():
		return codeError(exitInterrupted)
	case err := <-done:
		if err != nil && ctx.Err() != nil {
			return codeError(exitInterrupted)
		}
		return err
	}
}

// ending is what the shell gets after a report: the verdict's code, also when an
// output could not be written. A pass that was not written is the tool's failure.
func ending(unwritten, verdict error) error {
	if unwritten == nil || verdict == nil {
		return errors.Join(unwritten, verdict)
	}
	fmt.Fprintf(os.Stderr, "storebench: %s\n", errorText(unwritten))
	return verdict
}

// verdictCode is the exit code of a run's verdict. To failWarn a limit at level warn is as one at
// level fail: broken it is a failure, undecided it is inconclusive.
func verdictCode(run *results.Run, v results.Verdict, failOn string) error {
	switch {
	case run.Interrupted:
		return codeError(exitInterrupted)
	case run.Bench != nil:
		return benchCode(run)
	case failOn == failNever:
		return nil
	case v.Status == results.Fail, failOn == failWarn && slices.ContainsFunc(v.Findings, results.Finding.Warned):
		return codeError(exitFail)
	case v.Status == results.Inconclusive, v.Status == results.Incomplete, failOn == failWarn && v.Status == results.Warn:
		return codeError(exitInconclusive)
	}
	return nil
}

// diagnosisCode is the exit code of a diagnosis.
func diagnosisCode(s results.Status, failOnWarn bool) error {
	switch {
	case s == results.Fail, s == results.Warn && failOnWarn:
		return codeError(exitFail)
	case s == results.Inconclusive:
		return codeError(exitInconclusive)
	}
	return nil
}
