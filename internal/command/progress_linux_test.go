package command

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/probes/activity"
	"storebench/internal/testutil/clitest"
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
			term := clitest.OpenTerminal(t)
			synctest.Test(t, func(t *testing.T) {
				view := NewProgress(term.TTY, false, "starting")
				for _, event := range events {
					view.Observe(event)
					time.Sleep(3 * time.Second)
				}
				view.End()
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

// TestProgressFollowsTime checks that the line advances during a long round.
func TestProgressFollowsTime(t *testing.T) {
	term := clitest.OpenTerminal(t)
	synctest.Test(t, func(t *testing.T) {
		view := NewProgress(term.TTY, false, "starting")
		view.Observe(runner.Progress{Step: "mixed", Round: 1, Rounds: 1, Remaining: 4 * time.Second})
		view.SetLive(activity.Reading{Unit: activity.Operations, Rate: 200})
		time.Sleep(2500 * time.Millisecond)
		view.End()
	})
	shown := term.Close()
	for _, want := range []string{"about 4s left: mixed", "about 2s left: mixed  200 ops/s", " 50%"} {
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
			view := NewProgress(out, false, "starting")
			for round := 1; round <= 3600; round++ {
				view.Observe(runner.Progress{Step: "mixed", Round: round, Rounds: 3600, Remaining: time.Duration(3601-round) * time.Second})
				if round%incidentEvery == 0 {
					view.Observe(runner.Progress{Note: "I/O error", Incident: true})
				}
				time.Sleep(time.Second)
			}
			view.End()
		})
		out.Close()
		printed, err := os.ReadFile(out.Name())
		if got := strings.Count(string(printed), "\n"); err != nil || got != want {
			t.Errorf("%d lines, want %d (%v):\n%s", got, want, err, printed)
		}
	}
}

func TestProgressLineFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := progressState{
			step: "workload", estimatedAt: time.Now().Add(-time.Minute), estimatedEnd: time.Now().Add(40 * time.Second),
			live: activity.Reading{Unit: activity.Messages, Rate: 1000, Mean: 2 * time.Millisecond, Max: time.Second},
		}
		for width, want := range map[int]string{
			78: " 60%  about 40s left: workload  1,000 msg/s, mean 2.00 ms, max 1.00 s",
			50: "40s left: workload  1,000 msg/s, mean 2.00 ms",
			38: "workload  1,000 msg/s, mean 2.00 ms",
			25: "workload  1,000 msg/s",
		} {
			if got := state.line(width); got != want {
				t.Errorf("%d columns: %q, want %q", width, got, want)
			}
		}
		state.step = "workload at 12,500 msg/s with sync_interval=always"
		for width := 1; width < 130; width++ {
			if got := state.line(width); len([]rune(got)) > width {
				t.Errorf("%q exceeds %d columns", got, width)
			}
		}
		state.live = activity.Reading{Unit: activity.Messages}
		if got := state.line(78); !strings.HasSuffix(got, "  0 msg/s") {
			t.Errorf("during a stall: %q", got)
		}
	})
}

func TestPercentageNeverFalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &Progress{}
		var shown []int
		for _, remaining := range []time.Duration{40, 30, 60, 5, 100} {
			v.setEstimate(runner.Progress{Step: "workload", Remaining: remaining * time.Second})
			shown = append(shown, int(v.state.percent()))
			time.Sleep(4 * time.Second)
			shown = append(shown, int(v.state.percent()))
		}
		if want := []int{0, 10, 10, 22, 22, 27, 27, 85, 85, 86}; !slices.Equal(shown, want) {
			t.Errorf("got %v, want %v", shown, want)
		}
	})
}

func TestOverrunLeavesTheLaterRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &Progress{}
		v.setEstimate(runner.Progress{Step: "workload", Remaining: 40 * time.Second, RoundTime: 10 * time.Second})
		time.Sleep(time.Minute)
		if line, _ := v.state.estimate(); line != " 25%  over 30s left: " {
			t.Errorf("got %q", line)
		}
	})
}
