//go:build e2e && linux

package cli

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

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"storebench/internal/simulate/faultfs"
	"storebench/internal/sys/volume"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/scripttest"
	"storebench/internal/testutil/volumetest"
)

// monitorProcess is a running storebench monitor.
type monitorProcess struct {
	cmd *exec.Cmd
	url string
	// stderr receives all of stderr when the program exits.
	stderr chan string
}

// startMonitor starts storebench monitor for dir on a free port.
func startMonitor(t *testing.T, dir string, args ...string) *monitorProcess {
	t.Helper()
	cmd := clitest.Command(t, "storebench", append([]string{"monitor", dir, "--listen", "127.0.0.1:0", "--interval", "100ms", "--min-free", "1MiB"}, args...)...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w := &monitorProcess{cmd: cmd, stderr: make(chan string, 1)}
	in := bufio.NewReader(stderr)
	first, err := in.ReadString('\n')
	_, at, found := strings.Cut(strings.TrimSpace(first), "metrics on ")
	if err != nil || !found {
		t.Fatalf("first line = %q, %v, want the metrics URL", first, err)
	}
	w.url = strings.TrimSuffix(at, "/metrics")
	go func() {
		rest, _ := io.ReadAll(in) // EOF when the process exits
		w.stderr <- first + string(rest)
	}()
	return w
}

// value scrapes a metric and returns the first series with the label value, or with any if label
// is empty. For a histogram it returns the sum.
func (w *monitorProcess) value(t *testing.T, name, label string) float64 {
	t.Helper()
	resp, err := (&http.Client{Timeout: waitTimeout}).Get(w.url + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(resp.Body)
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

// waitForValue waits until a metric reaches minimum.
func (w *monitorProcess) waitForValue(t *testing.T, name, label string, minimum float64) {
	t.Helper()
	clitest.WaitFor(t, name, waitTimeout, func() bool { return w.value(t, name, label) >= minimum })
}

// waitHealthy waits until the canary writes.
func (w *monitorProcess) waitHealthy(t *testing.T) {
	t.Helper()
	clitest.WaitFor(t, "a durable write", waitTimeout, func() bool {
		resp, err := http.Get(w.url + "/healthz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

// stop sends a signal and returns the exit code and stderr.
func (w *monitorProcess) stop(t *testing.T, signal os.Signal) (code int, stderr string) {
	t.Helper()
	if err := w.cmd.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
	stderr = <-w.stderr
	code, err := scripttest.ExitCode(w.cmd.Wait())
	if err != nil && signal != os.Kill {
		t.Fatalf("%v\n%s", err, stderr)
	}
	return code, stderr
}

// TestMonitorMetrics: the metrics follow a volume that becomes slow, hangs, fails and recovers.
// The canary file does not grow, and SIGINT leaves nothing behind.
func TestMonitorMetrics(t *testing.T) {
	t.Parallel()
	volume := volumetest.File(t, faultfs.FileConfig{Dir: t.TempDir()})
	log := tempFile(t, "nats.log", slowLine) // a line from before the start is not counted
	w := startMonitor(t, volume.Path(), "--log", log)
	w.waitHealthy(t)
	w.waitForValue(t, "storebench_volume_available_bytes", "", 1)

	faults := func(texts ...string) {
		t.Helper()
		if err := volume.SetFaults(volumetest.Faults(t, texts...)...); err != nil {
			t.Fatal(err)
		}
	}
	before := w.value(t, "storebench_canary_fsync_seconds", "")
	faults("flush 600ms")
	w.waitForValue(t, "storebench_canary_fsync_seconds", "", before+1.2)
	w.waitForValue(t, "storebench_canary_stalls_total", "", 1)

	faults()
	if err := volume.Stop(); err != nil {
		t.Fatal(err)
	}
	w.waitForValue(t, "storebench_canary_age_seconds", "", 2)
	if err := volume.Continue(); err != nil {
		t.Fatal(err)
	}
	clitest.WaitFor(t, "a write after the hang", waitTimeout, func() bool { return w.value(t, "storebench_canary_age_seconds", "") < 1 })

	faults("error EIO on fsync")
	w.waitForValue(t, "storebench_canary_errors_total", "io", 1)
	faults()
	w.waitHealthy(t)
	files, err := filepath.Glob(filepath.Join(volume.Path(), "*", "canary"))
	if err != nil || len(files) != 1 {
		t.Fatalf("files %q, %v", files, err)
	}
	if info, err := os.Stat(files[0]); err != nil || info.Size() > 4<<10 {
		t.Errorf("Stat(canary) = %v, %v, want at most 4 KiB", info, err)
	}

	file, err := os.OpenFile(log, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString(slowLine); err != nil {
		t.Fatal(err)
	}
	w.waitForValue(t, "storebench_log_lines_total", "state-write-slow", 1)
	if n := w.value(t, "storebench_log_lines_total", "state-write-slow"); n != 1 {
		t.Errorf("%v lines, want 1, written after the start", n)
	}
	if code, stderr := w.stop(t, os.Interrupt); code != exitPass {
		t.Errorf("exit code %d after Ctrl-C\n%s", code, stderr)
	}
	clitest.RequireEmpty(t, volume.Path())
}

// TestMonitorExitsOnHungVolume: SIGTERM stops the process although the volume hangs, and the
// scratch directory is removed when the volume recovers.
func TestMonitorExitsOnHungVolume(t *testing.T) {
	t.Parallel()
	volume := volumetest.File(t, faultfs.FileConfig{Dir: t.TempDir()})
	w := startMonitor(t, volume.Path())
	w.waitHealthy(t)
	if err := volume.Stop(); err != nil {
		t.Fatal(err)
	}
	w.waitForValue(t, "storebench_canary_age_seconds", "", 1)
	code, stderr := w.stop(t, syscall.SIGTERM)
	if err := volume.Continue(); err != nil {
		t.Fatal(err)
	}
	if code != exitTool || !strings.Contains(stderr, "is not responding") || !strings.Contains(stderr, "storebench clean") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	waitEmpty(t, volume.Path())
}

// TestMonitorKilled: SIGKILL leaves nothing behind.
func TestMonitorKilled(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := startMonitor(t, dir)
	w.waitHealthy(t)
	w.stop(t, os.Kill)
	waitEmpty(t, dir)
}

// TestCanaryKilled: killing the canary process leaves nothing behind.
func TestCanaryKilled(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := startMonitor(t, dir)
	w.waitHealthy(t)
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
	w.waitForValue(t, "storebench_canary_errors_total", "other", 1)
	w.stop(t, os.Interrupt)
	clitest.RequireEmpty(t, dir)
}

// TestMonitorRemovesLeftovers: a dead run's directory is removed, but not a user's copy of it.
func TestMonitorRemovesLeftovers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	left, err := volume.CreateScratch(t.Context(), volume.DirRef{Path: dir}, volume.Marker{RunID: "other-run"})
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
	w := startMonitor(t, dir)
	w.waitHealthy(t)
	code, stderr := w.stop(t, os.Interrupt)
	if code != exitPass || !strings.Contains(stderr, "removed "+left.Path+", left behind by run other-run") {
		t.Errorf("exit code %d, want 0 and the removed directory in:\n%s", code, stderr)
	}
	if _, err := os.Stat(left.Path); !os.IsNotExist(err) {
		t.Errorf("the leftover directory still exists: %v", err)
	}
	if _, err := os.Stat(filepath.Join(copied, volume.MarkerName)); err != nil {
		t.Errorf("the user's copy was removed: %v", err)
	}
}

// waitEmpty waits until dir is empty.
func waitEmpty(t *testing.T, dir string) {
	t.Helper()
	clitest.WaitFor(t, "the removal of the scratch directory", waitTimeout, func() bool {
		left, err := os.ReadDir(dir)
		return err == nil && len(left) == 0
	})
}
