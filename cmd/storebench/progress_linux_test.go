package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"storebench/cmd/storebench/internal/engine"
)

// terminal is a pseudo-terminal: what a program writes to tty is shown, what a person types
// goes to keys.
type terminal struct {
	tty, keys *os.File
	shown     chan string
}

func openTerminal(t *testing.T) *terminal {
	t.Helper()
	keys, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudo-terminal: %v", err)
	}
	t.Cleanup(func() { keys.Close() })
	number, err := unix.IoctlGetInt(int(keys.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keys.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudo-terminal: %v", err)
	}
	shown := make(chan string, 1)
	go func() {
		all, _ := bufio.NewReader(keys).ReadString(endOfShown[0])
		shown <- strings.TrimSuffix(all, endOfShown)
	}()
	return &terminal{tty, keys, shown}
}

// endOfShown is written behind all else. A terminal that is closed may lose what was not read by then.
const endOfShown = "\x00"

// close returns all that was shown. The programs on the terminal must have ended.
func (term *terminal) close() string {
	defer term.tty.Close()
	if _, err := term.tty.WriteString(endOfShown); err != nil {
		term.tty.Close() // the reader ends at that, too
	}
	return <-term.shown
}

// TestProgressEnds: once progress has ended nothing is drawn, whatever was shown before.
func TestProgressEnds(t *testing.T) {
	for name, events := range map[string][]engine.Progress{
		"at once":        nil,
		"after a note":   {{Step: "fsync", Round: 1, Rounds: 3}, {Note: "a note"}},
		"after a step":   {{Step: "fsync", Round: 1, Rounds: 3}, {Step: "fsync", Round: 3, Rounds: 3, Done: true}},
		"with time left": {{Step: "rate", Round: 1, Rounds: 3, Left: time.Minute}},
	} {
		t.Run(name, func(t *testing.T) {
			term := openTerminal(t)
			synctest.Test(t, func(t *testing.T) {
				show := newProgress(term.tty, false, "looking")
				for _, event := range events {
					show.observe(event)
					time.Sleep(3 * time.Second)
				}
				show.end()
				fmt.Fprintln(term.tty, "the report")
				time.Sleep(time.Minute)
			})
			shown := term.close()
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
	term := openTerminal(t)
	synctest.Test(t, func(t *testing.T) {
		show := newProgress(term.tty, false, "looking")
		show.observe(engine.Progress{Step: "mixed", Round: 1, Rounds: 1, Left: 4 * time.Second})
		time.Sleep(2500 * time.Millisecond)
		show.end()
	})
	shown := term.close()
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
				show.observe(engine.Progress{Step: "mixed", Round: round, Rounds: 3600, Left: time.Duration(3601-round) * time.Second})
				if round%incidentEvery == 0 {
					show.observe(engine.Progress{Note: "I/O error", Incident: true})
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
		term := openTerminal(t)
		synctest.Test(t, func(t *testing.T) {
			var line atWork
			line.begin(term.tty, "reading")
			time.Sleep(took)
			line.end()
			line.end()
			fmt.Fprintln(term.tty, "the report")
			time.Sleep(time.Minute)
		})
		shown := term.close()
		if strings.Contains(shown, "reading, 4s") != told || !told && shown != "the report\r\n" || !strings.HasSuffix(shown, "\r\x1b[Kthe report\r\n") && told {
			t.Errorf("in %v: %q", took, shown)
		}
	}
}

// TestTerminal runs commands as a person does, and looks at what was drawn: the report, or the
// error, comes after all of it.
func TestTerminal(t *testing.T) {
	takeTurn(t)
	dir := ownVolume(t)
	state := t.TempDir()
	for _, test := range []struct {
		name, args string
		ctrlC      bool
		told       []string // in this order, with nothing drawn between or after
	}{
		{"check", "check DIR --profile quick --probe fsync --duration 3s", false, []string{"Workload  ", "Thresholds: ", "Result saved"}},
		{"bench", "bench DIR --probe fsync --concurrency 1,2 --rounds 1 --duration 3s", false, []string{"Volume  ", "Results", "Result saved"}},
		{"plan", "plan DIR --profile quick --dimension rate --duration 3s", false, []string{"Workload  ", "What fails first", "Result saved"}},
		{"refused", "check DIR/missing", false, []string{"storebench: "}},
		{"Ctrl-C", "check DIR --profile quick --probe block-write --duration 60s", true, []string{"Workload  ", "Thresholds: ", "Result saved"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			shown := onTerminal(t, strings.Fields(strings.ReplaceAll(test.args, "DIR", dir)), state, "xterm", func(term *terminal, ended <-chan error) {
				if !test.ctrlC {
					return
				}
				if err := roundBegins(dir, ended); err != nil {
					t.Fatal(err)
				}
				if _, err := term.keys.WriteString("\x03"); err != nil {
					t.Fatal(err)
				}
			})
			drawn := strings.LastIndexByte(shown, '\x1b')
			if drawn < 0 {
				t.Fatalf("no progress is drawn: %q", shown)
			}
			rest := shown[drawn:]
			for _, text := range test.told {
				at := strings.Index(rest, text)
				if at < 0 {
					t.Fatalf("%q is not shown, or something was drawn after it:\n%q", text, shown)
				}
				rest = rest[at:]
			}
		})
	}
	t.Run("dumb", func(t *testing.T) {
		shown := onTerminal(t, []string{"check", dir, "--profile", "quick", "--probe", "fsync", "--duration", "3s", "--fail-fast=false"}, state, "dumb", nil)
		if strings.Contains(shown, "\x1b") || !strings.Contains(shown, "left: fsync") {
			t.Errorf("a terminal that cannot move its cursor must get plain lines: %q", shown)
		}
	})
}

// onTerminal runs storebench on a terminal of its own, and returns what was shown there. A
// person may do something meanwhile.
func onTerminal(t *testing.T, args []string, state, kind string, person func(*terminal, <-chan error)) string {
	t.Helper()
	term := openTerminal(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+state, "NO_COLOR=1", "TERM="+kind)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.tty, term.tty, term.tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	if person != nil {
		person(term, ended)
	}
	if _, err := codeOf(<-ended); err != nil {
		t.Fatal(err)
	}
	return term.close()
}
