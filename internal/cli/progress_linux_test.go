package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/testutil/scripttest"
)

// TestProgressEnds checks that nothing is drawn after end.
func TestProgressEnds(t *testing.T) {
	for name, events := range map[string][]runner.Progress{
		"no events":      nil,
		"after a note":   {{Step: "fsync", Round: 1, Rounds: 3}, {Note: "a note"}},
		"after a step":   {{Step: "fsync", Round: 1, Rounds: 3}, {Step: "fsync", Round: 3, Rounds: 3, Done: true}},
		"with time left": {{Step: "rate", Round: 1, Rounds: 3, Remaining: time.Minute}},
	} {
		t.Run(name, func(t *testing.T) {
			term := scripttest.OpenTerminal(t)
			synctest.Test(t, func(t *testing.T) {
				view := newProgress(term.TTY, false, "starting")
				for _, event := range events {
					view.observe(event)
					time.Sleep(3 * time.Second)
				}
				view.end()
				fmt.Fprintln(term.TTY, "the report")
				time.Sleep(time.Minute)
			})
			shown := term.Close()
			if !strings.HasSuffix(shown, "the report\r\n") {
				t.Errorf("something was drawn after the report: %q", shown)
			}
			for _, event := range events {
				if !strings.Contains(shown, event.Note) {
					t.Errorf("%+v is not shown: %q", event, shown)
				}
			}
		})
	}
}

// TestProgressBarFollowsTime checks that the bar advances during a long round.
func TestProgressBarFollowsTime(t *testing.T) {
	term := scripttest.OpenTerminal(t)
	synctest.Test(t, func(t *testing.T) {
		view := newProgress(term.TTY, false, "starting")
		view.observe(runner.Progress{Step: "mixed", Round: 1, Rounds: 1, Remaining: 4 * time.Second})
		time.Sleep(2500 * time.Millisecond)
		view.end()
	})
	shown := term.Close()
	for _, want := range []string{"about 4s left: mixed", "about 2s left: mixed", " 50%"} {
		if !strings.Contains(shown, want) {
			t.Errorf("%q is missing from %q", want, shown)
		}
	}
}

// TestProgressLines checks the line limits of a long run whose stderr is a file.
func TestProgressLines(t *testing.T) {
	for incidentEvery, want := range map[int]int{5000: maxProgressLines, 100: maxLines} {
		out, err := os.Create(t.TempDir() + "/stderr")
		if err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(*testing.T) {
			view := newProgress(out, false, "starting")
			for round := 1; round <= 3600; round++ {
				view.observe(runner.Progress{Step: "mixed", Round: round, Rounds: 3600, Remaining: time.Duration(3601-round) * time.Second})
				if round%incidentEvery == 0 {
					view.observe(runner.Progress{Note: "I/O error", Incident: true})
				}
				time.Sleep(time.Second)
			}
			view.end()
		})
		out.Close()
		printed, err := os.ReadFile(out.Name())
		if got := strings.Count(string(printed), "\n"); err != nil || got != want {
			t.Errorf("%d lines, want %d (%v):\n%s", got, want, err, printed)
		}
	}
}
