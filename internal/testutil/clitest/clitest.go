// Package clitest builds storebench and runs it as a user does, for end-to-end tests. It also has the
// testscript commands and the pseudo-terminal that they share with the unit tests of the command line.
package clitest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
	"storebench/internal/testutil/volumetest"
)

// Path is the path of the storebench binary under test. Main sets it.
var Path string

// Main builds storebench, runs a package's tests with volumetest.Run, and returns the exit code.
// It must be the first call in TestMain.
func Main(tests func() int) int {
	ServeIfChild()
	return volumetest.Run(func() int {
		Path = filepath.Join(os.TempDir(), "storebench")
		// Unlike go build, go run caches the linked program, so only the first package of a run waits for the linker.
		build := exec.Command("go", "run", "-exec", "cp", "storebench/cmd/storebench", Path)
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build storebench: %v\n%s", err, out)
			return 1
		}
		return tests()
	})
}

// ServeIfChild runs the faultfs server or cluster node that this test binary was started as, and
// exits. In the test process itself it returns at once.
func ServeIfChild() {
	faultfs.ServeIfChild()
	if len(os.Args) != 2 || os.Args[1] != testcluster.Command {
		return
	}
	if err := testcluster.Serve(os.Stdin, os.Stdout, natsfs.ServeNode); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Execution is the exit code, output and run time of a command.
type Execution struct {
	Code           int
	Stdout, Stderr string
	Elapsed        time.Duration
}

// Run runs storebench and waits for it.
func Run(t *testing.T, args ...string) Execution {
	t.Helper()
	return Finish(t, Command(t, Path, args...))
}

// Command returns a command with a timeout, its own state directory, and unwrapped output.
func Command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+t.TempDir(), "COLUMNS="+Columns, ProcessTag(t))
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// ProcessTag returns an environment variable that identifies the processes of a test.
func ProcessTag(t *testing.T) string {
	return fmt.Sprintf("STOREBENCH_TEST=%d %s", os.Getpid(), t.Name())
}

// Finish runs cmd and captures its output.
func Finish(t *testing.T, cmd *exec.Cmd) Execution {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	begin := time.Now()
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s: %v\n%s", cmd, err, stderr.String())
	}
	return Execution{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String(), time.Since(begin)}
}

// ResultFile is a result file with its evaluation. Run is the worst volume of a check, or the check of a plan. For a benchmark,
// it has only the recording and the workload, and the verdict is zero.
type ResultFile struct {
	results.Run
	File     results.File
	Verdict  evaluate.Verdict
	Capacity *capacity.LoadLimits // set for a plan
}

// ReadResult reads and evaluates a result file.
func ReadResult(t *testing.T, path string) ResultFile {
	t.Helper()
	file := runtest.ReadFile(t, path)
	switch {
	case file.Bench != nil:
		return ResultFile{Run: results.Run{Recording: file.Bench.Recording, Workload: file.Bench.Workload}, File: file}
	case file.Plan != nil:
		verdict, limits := capacity.OfPlan(file.Plan)
		return ResultFile{Run: file.Plan.Check, File: file, Verdict: verdict, Capacity: limits}
	}
	worst := evaluate.OfCheck(file.Check)
	return ResultFile{Run: *worst.Run, File: file, Verdict: worst.Verdict}
}

// Finding returns the most severe finding whose ID, such as fsync.max, has the prefix, or fails the test.
func (d ResultFile) Finding(t *testing.T, prefix string) evaluate.Finding {
	t.Helper()
	found := slices.DeleteFunc(slices.Clone(d.Verdict.Findings), func(f evaluate.Finding) bool {
		return !strings.HasPrefix(f.ID(), prefix)
	})
	if len(found) == 0 {
		t.Fatalf("no finding %q", prefix)
	}
	return slices.MinFunc(found, evaluate.BySeverity)
}

// RequireCode fails the test, printing the whole output, unless the exit code is want.
func RequireCode(t *testing.T, o Execution, want int) {
	t.Helper()
	if o.Code != want {
		t.Errorf("exit code %d, want %d\n%s\n%s", o.Code, want, o.Stdout, o.Stderr)
	}
}

// NewVolume returns an empty directory on a healthy volume of its own.
func NewVolume(t *testing.T) string {
	t.Helper()
	return volumetest.Block(t, faultfs.BlockConfig{FS: "ext4", Size: 2 << 30, Dir: t.TempDir()}).Path()
}

// RequireEmpty fails the test if dir contains anything but lost+found.
func RequireEmpty(t *testing.T, dir string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.Name() != "lost+found" {
			t.Errorf("%s was left behind", e.Name())
		}
	}
}

// WaitFor polls condition until it is true, and fails the test after timeout.
func WaitFor(t *testing.T, what string, timeout time.Duration, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %v waiting for %s", timeout, what)
		}
	}
}

// RoundRunning returns a function that reports whether a round is running in dir.
func RoundRunning(dir string) func() bool {
	return func() bool {
		rounds, err := filepath.Glob(filepath.Join(dir, "storebench-*", "*", "writer-0"))
		return err == nil && len(rounds) > 0
	}
}
