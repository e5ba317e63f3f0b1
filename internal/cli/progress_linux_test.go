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

// TestProgressEnds: once progress has ended nothing is drawn, whatever was shown before.
func TestProgressEnds(t *testing.T) {
	for name, events := range map[string][]runner.Progress{
		"at once":        nil,
		"after a note":   {{Step: "fsync", Round: 1, Rounds: 3}, {Note: "a note"}},
		"after a step":   {{Step: "fsync", Round: 1, Rounds: 3}, {Step: "fsync", Round: 3, Rounds: 3, Done: true}},
		"with time left": {{Step: "rate", Round: 1, Rounds: 3, Remaining: time.Minute}},
	} {
		t.Run(name, func(t *testing.T) {
			term := scripttest.OpenTerminal(t)
			synctest.Test(t, func(t *testing.T) {
				show := newProgress(term.TTY, false, "looking")
				for _, event := range events {
					show.observe(event)
					time.Sleep(3 * time.Second)
				}
				show.end()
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
		show := newProgress(term.TTY, false, "looking")
		show.observe(runner.Progress{Step: "mixed", Round: 1, Rounds: 1, Remaining: 4 * time.Second})
		time.Sleep(2500 * time.Millisecond)
		show.end()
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
			show := newProgress(out, false, "looking")
			for round := 1; round <= 3600; round++ {
				show.observe(runner.Progress{Step: "mixed", Round: round, Rounds: 3600, Remaining: time.Duration(3601-round) * time.Second})
				if round%incidentEvery == 0 {
					show.observe(runner.Progress{Note: "I/O error", Incident: true})
				}
				time.Sleep(time.Second)
			}
			show.end()
		})
		out.Close()
		printed, err := os.ReadFile(out.Name())
		if got := strings.Count(string(printed), "\n"); err != nil || got != want {
			t.Errorf("%d lines, want %d (%v):\n%s", got, want, err, printed)
		}
	}
}

// TestAtWork: a command that takes long says so, one that does not is silent, and nothing is left on the line.
func TestAtWork(t *testing.T) {
	for took, told := range map[time.Duration]bool{time.Second: false, 5 * time.Second: true} {
		term := scripttest.OpenTerminal(t)
		synctest.Test(t, func(t *testing.T) {
			var line spinner
			line.begin(term.TTY, "reading")
			time.Sleep(took)
			line.end()
			line.end()
			fmt.Fprintln(term.TTY, "the report")
			time.Sleep(time.Minute)
		})
		shown := term.Close()
		if strings.Contains(shown, "reading, 4s") != told || !told && shown != "the report\r\n" || !strings.HasSuffix(shown, "\r\x1b[Kthe report\r\n") && told {
			t.Errorf("in %v: %q", took, shown)
		}
	}
}
