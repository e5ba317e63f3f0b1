package main

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/internal/volume"
)

// watching is storebench monitor under way.
type watching struct {
	cmd *exec.Cmd
	url string
	// said is stderr, whole when the program has ended.
	said chan string
}

func watchVolume(t *testing.T, dir string, args ...string) *watching {
	t.Helper()
	cmd := programtest.Command(t, "storebench", append([]string{"monitor", dir, "--listen", "127.0.0.1:0", "--every", "100ms", "--min-free", "1MiB"}, args...)...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w := &watching{cmd: cmd, said: make(chan string, 1)}
	in := bufio.NewReader(stderr)
	first, err := in.ReadString('\n')
	_, at, found := strings.Cut(strings.TrimSpace(first), "metrics on ")
	if err != nil || !found {
		t.Fatalf("%q, %v", first, err)
	}
	w.url = strings.TrimSuffix(at, "/metrics")
	go func() {
		rest, _ := io.ReadAll(in) // it ends with the program
		w.said <- first + string(rest)
	}()
	return w
}

// value is a metric as it is served now, without labels or with the first ones that fit;
// a histogram's is its sum. It is an error of the test when the metrics do not answer.
func (w *watching) value(t *testing.T, name, label string) float64 {
	t.Helper()
	answer, err := (&http.Client{Timeout: 10 * time.Second}).Get(w.url + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range families[name].GetMetric() {
		for _, l := range m.GetLabel() {
			if label == "" || l.GetValue() == label {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetHistogram().GetSampleSum()
			}
		}
	}
	return 0
}

// reaches waits until a metric has grown to a value.
func (w *watching) reaches(t *testing.T, name, label string, least float64) {
	t.Helper()
	programtest.WaitFor(t, name, 30*time.Second, func() bool { return w.value(t, name, label) >= least })
}

// writes waits until the canary writes.
func (w *watching) writes(t *testing.T) {
	t.Helper()
	programtest.WaitFor(t, "a durable write", 30*time.Second, func() bool {
		answer, err := http.Get(w.url + "/healthz")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
}

// end sends a signal and returns the exit code and what was said.
func (w *watching) end(t *testing.T, signal os.Signal) (code int, said string) {
	t.Helper()
	if err := w.cmd.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
	said = <-w.said
	code, err := codeOf(w.cmd.Wait())
	if err != nil && signal != os.Kill {
		t.Fatalf("%v\n%s", err, said)
	}
	return code, said
}

// TestWatchFollows: the metrics follow the volume as it becomes slow, hangs, fails and is
// well again; the file of the canary stays as large; Ctrl-C leaves nothing.
func TestWatchFollows(t *testing.T) {
	t.Parallel()
	volume := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
	log := filepath.Join(t.TempDir(), "nats.log")
	added(t, log, slowAt(1)) // before the watch
	w := watchVolume(t, volume.Path(), "--log", log)
	w.writes(t)
	if n := w.value(t, "storebench_canary_stalls_total", ""); n != 0 {
		t.Logf("%v stalls on a healthy volume: this machine is slow", n)
	}
	w.reaches(t, "storebench_volume_available_bytes", "", 1)

	faults := func(texts ...string) {
		t.Helper()
		if err := volume.SetFaults(slowtest.Faults(t, texts...)...); err != nil {
			t.Fatal(err)
		}
	}
	before := w.value(t, "storebench_canary_fsync_seconds", "")
	faults("flush 600ms")
	w.reaches(t, "storebench_canary_fsync_seconds", "", before+1.2)
	w.reaches(t, "storebench_canary_stalls_total", "", 1)

	faults()
	if err := volume.Stop(); err != nil {
		t.Fatal(err)
	}
	w.reaches(t, "storebench_canary_age_seconds", "", 2)
	if err := volume.Continue(); err != nil {
		t.Fatal(err)
	}
	programtest.WaitFor(t, "a write after the hang", 30*time.Second, func() bool { return w.value(t, "storebench_canary_age_seconds", "") < 1 })

	faults("error EIO on fsync")
	w.reaches(t, "storebench_canary_errors_total", "io", 1)
	faults()
	w.writes(t)
	files, err := filepath.Glob(filepath.Join(volume.Path(), "*", "canary"))
	if err != nil || len(files) != 1 {
		t.Fatalf("files %q, %v", files, err)
	}
	if info, err := os.Stat(files[0]); err != nil || info.Size() > 4<<10 {
		t.Errorf("the file has %v, %v", info, err)
	}

	added(t, log, slowAt(2))
	w.reaches(t, "storebench_log_lines_total", "state-write-slow", 1)
	if n := w.value(t, "storebench_log_lines_total", "state-write-slow"); n != 1 {
		t.Errorf("%v lines, want the one that was written since", n)
	}
	if code, said := w.end(t, os.Interrupt); code != exitPass {
		t.Errorf("exit code %d after Ctrl-C\n%s", code, said)
	}
	programtest.Empty(t, volume.Path())
}

// TestWatchEndsOnHungVolume: SIGTERM ends the program though the volume gives no answer,
// and the scratch directory goes when it does.
func TestWatchEndsOnHungVolume(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	volume := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir()})
	w := watchVolume(t, volume.Path())
	w.writes(t)
	if err := volume.Stop(); err != nil {
		t.Fatal(err)
	}
	w.reaches(t, "storebench_canary_age_seconds", "", 1)
	code, said := w.end(t, syscall.SIGTERM)
	if err := volume.Continue(); err != nil {
		t.Fatal(err)
	}
	if code != exitTool || !strings.Contains(said, "gives no answer") || !strings.Contains(said, "storebench clean") {
		t.Errorf("exit code %d\n%s", code, said)
	}
	goes(t, volume.Path())
}

// TestWatchKilled: nothing is left of one that was killed.
func TestWatchKilled(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := watchVolume(t, dir)
	w.writes(t)
	w.end(t, os.Kill)
	goes(t, dir)
}

// TestCanaryKilled: nothing is left of a canary's process that was killed, either.
func TestCanaryKilled(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := watchVolume(t, dir)
	w.writes(t)
	tasks, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", w.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, task := range tasks {
		children, _ := os.ReadFile(task) // the thread may have ended
		for _, child := range strings.Fields(string(children)) {
			if pid, err := strconv.Atoi(child); err != nil || syscall.Kill(pid, syscall.SIGKILL) != nil {
				t.Errorf("child %q: %v", child, err)
			}
		}
	}
	w.reaches(t, "storebench_canary_errors_total", "other", 1)
	w.end(t, os.Interrupt)
	programtest.Empty(t, dir)
}

// TestWatchTidies: what a dead run left goes, and is named; a directory of somebody's that
// holds a copy of its marker stays.
func TestWatchTidies(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	left, err := volume.CreateScratch(t.Context(), volume.Place{Path: dir}, volume.Marker{RunID: "other-run"})
	if err != nil {
		t.Fatal(err)
	}
	if err := left.Release(); err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(dir, "mydata")
	if err := os.CopyFS(copied, os.DirFS(left.Path)); err != nil {
		t.Fatal(err)
	}
	w := watchVolume(t, dir)
	w.writes(t)
	code, said := w.end(t, os.Interrupt)
	if code != exitPass || !strings.Contains(said, "removed "+left.Path+", left behind by run other-run") {
		t.Errorf("exit code %d, and it does not name what it removed:\n%s", code, said)
	}
	if _, err := os.Stat(left.Path); !os.IsNotExist(err) {
		t.Errorf("what a dead run left is still there: %v", err)
	}
	if _, err := os.Stat(filepath.Join(copied, volume.MarkerName)); err != nil {
		t.Errorf("somebody's directory is gone: %v", err)
	}
}

// goes waits until dir is empty.
func goes(t *testing.T, dir string) {
	t.Helper()
	programtest.WaitFor(t, "the removal of the scratch directory", 30*time.Second, func() bool {
		left, err := os.ReadDir(dir)
		return err == nil && len(left) == 0
	})
}
