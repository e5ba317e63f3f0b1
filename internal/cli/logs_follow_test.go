package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"storebench/internal/doctor"
	"storebench/internal/doctor/logs"
	"storebench/results/render"
)

// written is what a command has written so far.
type written struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (w *written) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(p)
}

func (w *written) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.String()
}

// follow runs storebench logs --follow. stop is Ctrl-C and returns the exit code.
func follow(t *testing.T, args ...string) (out *written, stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out = &written{}
	cmd := newLogs()
	cmd.SetArgs(append([]string{"--follow"}, args...))
	cmd.SetOut(out)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	ended := make(chan error, 1)
	go func() { ended <- cmd.ExecuteContext(ctx) }()
	return out, func() int {
		cancel()
		select {
		case err := <-ended:
			return exitCode(err)
		case <-time.After(time.Minute):
			t.Fatal("it does not end")
			return 0
		}
	}
}

func says(t *testing.T, out *written, text string, times int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); strings.Count(out.String(), text) < times; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Errorf("%q was not printed %d times:\n%s", text, times, out)
			return
		}
	}
}

// added adds to a file.
func added(t *testing.T, file, text string) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		t.Fatal(err)
	}
}

// slowAt is a line that a server writes of a slow write.
func slowAt(second int) string {
	return fmt.Sprintf("[7] 2026/11/22 06:31:%02d.123456 [WRN] Filestore [S] WriteFullState took 1m6.1s (73 bytes)\n", second)
}

const quietLine = "[7] 2026/11/22 06:00:00.000000 [INF] Server is ready\n"

// TestFollow: the diagnosis is told of what is there, and again when it changes.
func TestFollow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first, second := filepath.Join(dir, "nats-0.log"), filepath.Join(dir, "nats-1.log")
	added(t, first, quietLine)
	added(t, second, quietLine)
	out, stop := follow(t, first, second)
	says(t, out, "CLEAR", 1)
	added(t, first, slowAt(1)[:40])
	added(t, first, slowAt(1)[40:])
	says(t, out, "FAILING", 1)
	says(t, out, "nats-0: the store of S was held up", 1)
	added(t, second, slowAt(2))
	says(t, out, "nats-0 and nats-1: the store of S was held up", 1)
	told := strings.Count(out.String(), "FAILING")
	for second := range 5 {
		added(t, first, slowAt(3+second)) // more of the same
	}
	time.Sleep(2 * doctor.FollowEvery)
	if n := strings.Count(out.String(), "FAILING"); n != told {
		t.Errorf("told %d times, want %d: more of the same is no change", n, told)
	}
	if code := stop(); code != exitFail {
		t.Errorf("exit code %d, want the diagnosis' one", code)
	}
	if text := out.String(); !strings.Contains(text, "state-write-slow      7") {
		t.Errorf("the end does not count all lines:\n%s", text)
	}
}

// TestFollowRotated: no line is lost where a log is renamed, truncated, or gone for a
// moment, and a line that was cut is no part of the next file's first.
func TestFollowRotated(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "nats-0.log")
	added(t, log, quietLine)
	out, stop := follow(t, log, "-o", "json")
	lines := func(n int) { says(t, out, fmt.Sprintf(`"lines": %d,`, n), 1) }
	lines(1)
	old := log + ".1"
	if err := os.Rename(log, old); err != nil {
		t.Fatal(err)
	}
	added(t, old, slowAt(1)) // the server still writes to it
	lines(2)
	added(t, old, "[7] 2026/11/22 06:31:01.2") // and was killed in the middle of a line, which tells nothing
	added(t, log, quietLine)
	added(t, log, "[7] 2026/11/22 06:31:30.000000 [WRN] JetStream cluster stream 'APP > ORDERS' has NO quorum, stalled\n")
	lines(4) // what is truncated before it is read is lost
	if err := os.Truncate(log, 0); err != nil {
		t.Fatal(err)
	}
	added(t, log, "[7] 2026/11/22 06:40:00.000000 [ERR] JetStream failed to store a msg on stream 'APP > ORDERS': no space left on device\n")
	says(t, out, "no space left", 1)
	if code := stop(); code != exitFail {
		t.Errorf("exit code %d", code)
	}
	lines(5)
}

// TestFollowPipe: a pipe is told of while it is open, and its end ends the program.
func TestFollowPipe(t *testing.T) {
	t.Parallel()
	in, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out := &written{}
	cmd := newLogs()
	cmd.SetArgs([]string{"--follow", "-"})
	cmd.SetIn(in)
	cmd.SetOut(out)
	ended := make(chan error, 1)
	go func() { ended <- cmd.ExecuteContext(t.Context()) }()
	if _, err := writer.WriteString(slowAt(1)); err != nil {
		t.Fatal(err)
	}
	says(t, out, "FAILING", 1)
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	if code := exitCode(<-ended); code != exitFail {
		t.Errorf("exit code %d", code)
	}
}

// TestFollowHangs: a log that cannot even be opened keeps neither the others from being
// told nor the program from ending.
func TestFollowHangs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipe, log := filepath.Join(dir, "pipe"), filepath.Join(dir, "nats-0.log")
	if err := exec.Command("mkfifo", pipe).Run(); err != nil {
		t.Skipf("no pipe with a name: %v", err)
	}
	_, stop := follow(t, pipe)
	if code := stop(); code != exitInterrupted {
		t.Errorf("exit code %d", code)
	}
	added(t, log, slowAt(1))
	out, stop := follow(t, pipe, log)
	says(t, out, "FAILING", 1)
	if code := stop(); code != exitFail {
		t.Errorf("exit code %d", code)
	}
}

// TestFollowUnwritten: a page that cannot be written is told once, and what is followed is
// still told, with its own exit code.
func TestFollowUnwritten(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "nats-0.log")
	added(t, log, quietLine)
	// A format that cannot tell a diagnosis fails before its file is touched.
	outs := &outputs{parsed: []output{{format: render.Format{Name: "text"}}, {format: render.Format{Name: "junit"}, destination: destination{file: log}}}}
	var out, complaints written
	stdin, pipe := io.Pipe()
	cmd := newLogs()
	cmd.SetIn(stdin)
	cmd.SetOut(&out)
	cmd.SetErr(&complaints)
	cmd.SetContext(t.Context())
	go func() {
		defer pipe.Close()
		_, _ = io.WriteString(pipe, slowAt(1)+quietLine)
		says(t, &complaints, "junit", 1)
	}()
	if err := followLogs(cmd, &logs.Lines{}, []string{"-"}, outs); exitCode(err) != exitFail {
		t.Errorf("it ended with %v", err)
	}
	if !strings.Contains(out.String(), "FAILING") || !strings.Contains(complaints.String(), "junit") {
		t.Errorf("told:\n%s\ncomplained:\n%s", out.String(), complaints.String())
	}
}
