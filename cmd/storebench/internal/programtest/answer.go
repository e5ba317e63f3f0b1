package programtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/results"
)

// Answer is what a check said of a volume.
type Answer struct {
	Outcome
	Run Judged
}

// Ask runs a check once, and fails the test with the whole report if wrong finds problems.
func Ask(t *testing.T, check func(doc string) Outcome, wrong func(Answer) []string) Answer {
	t.Helper()
	doc := filepath.Join(t.TempDir(), "run.json")
	a := Answer{Outcome: check(doc)}
	if _, err := os.Stat(doc); err != nil {
		t.Fatalf("exit code %d and no result file\n%s\n%s", a.Code, a.Stdout, a.Stderr)
	}
	a.Run = Document(t, doc)
	if found := wrong(a); len(found) > 0 {
		t.Fatalf("%s\n%s\n%s", strings.Join(found, "\n"), a.Stdout, a.Stderr)
	}
	return a
}

// Exits says what is wrong with the answer's exit code.
func (a Answer) Exits(want int) []string {
	if a.Code == want {
		return nil
	}
	return []string{fmt.Sprintf("exit code %d, want %d", a.Code, want)}
}

// Finds says what is wrong with the finding of a limit, by the beginning of its
// text, at a step: it must have one of these statuses.
func (a Answer) Finds(limit, step string, want ...results.Status) []string {
	f, ok := a.Run.finding(limit, step)
	switch {
	case !ok:
		return []string{fmt.Sprintf("no finding %q of step %q", limit, step)}
	case !slices.Contains(want, f.Status):
		return []string{fmt.Sprintf("%s at %s is %s (%s), want one of %v", f.Name, f.Step, f.Status, f.Reason(), want)}
	}
	return nil
}

// RequireCode fails the test with the whole report unless the exit code is want.
func RequireCode(t *testing.T, o Outcome, want int) {
	t.Helper()
	if o.Code != want {
		t.Errorf("exit code %d, want %d\n%s\n%s", o.Code, want, o.Stdout, o.Stderr)
	}
}
