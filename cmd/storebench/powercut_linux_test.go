package main

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/powercut"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// writingTo is storebench powercut write once it has told so many lines, with what it told.
func writingTo(t *testing.T, dir string, lines int) (*exec.Cmd, io.ReadCloser, []byte) {
	t.Helper()
	cmd := programtest.Command(t, "storebench", "powercut", "write", dir)
	cmd.Stderr = new(bytes.Buffer)
	log, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var told []byte
	for scan := bufio.NewScanner(log); lines > 0; lines-- {
		if !scan.Scan() {
			t.Fatalf("it ends after %q: %v", told, cmd.Wait())
		}
		told = append(append(told, scan.Bytes()...), '\n')
	}
	return cmd, log, told
}

// TestPowercut goes the whole way on a simulated disk: write, cut, verify, check, clean.
func TestPowercut(t *testing.T) {
	t.Parallel()
	disk := slowtest.Block(t, slowvolume.BlockConfig{Size: 2 << 30})
	dir, temp := disk.Path(), t.TempDir()
	log, result := filepath.Join(temp, "acknowledged.log"), filepath.Join(temp, "powercut.json")
	var all []byte
	cut := func() {
		t.Helper()
		cmd, _, told := writingTo(t, dir, 100)
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		all = append(all, told...)
		if err := errors.Join(disk.PowerCut(t.Context()), os.WriteFile(log, all, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	says := func(code int, want string, args ...string) {
		t.Helper()
		o := programtest.Finish(t, programtest.Command(t, "storebench", args...))
		if o.Code != code || !strings.Contains(o.Stdout, want) {
			t.Errorf("storebench %s: exit code %d, want %d and %q:\n%s%s", strings.Join(args, " "), o.Code, code, want, o.Stdout, o.Stderr)
		}
	}
	cut()
	cut()
	says(0, "KEPT      2 power cuts lost nothing", "powercut", "verify", dir, log, "-o", "text", "-o", "json="+result)
	readOnly := func(flags uintptr) {
		t.Helper()
		if err := unix.Mount("", dir, "", unix.MS_REMOUNT|flags, ""); err != nil {
			t.Fatal(err)
		}
	}
	readOnly(unix.MS_RDONLY) // as a careful person mounts it, or a file system that has seen an error
	says(1, "", "powercut", "verify", dir, log)
	readOnly(0)
	checks := []string{"check", dir, "--profile", "quick", "--probe", "election-storm", "--duration", "5s", "--powercut", result, "--fail-on", "never"}
	says(0, "tested: 2 power cuts lost nothing, last on ", checks...)

	if err := disk.SetFaults(slowtest.Faults(t, "lie")...); err != nil {
		t.Fatal(err)
	}
	cut()
	if err := disk.SetFaults(); err != nil {
		t.Fatal(err)
	}
	says(3, "LOST      this volume lost acknowledged data in 1 of 3 power cuts", "powercut", "verify", dir, log, "-o", "text", "-o", "json="+result)
	says(3, "1 of 3 power cuts lost acknowledged data", checks[:len(checks)-2]...)

	kept, err := filepath.Glob(filepath.Join(dir, "storebench-*"))
	if err != nil || len(kept) != 2 {
		t.Fatalf("left are %v, %v", kept, err)
	}
	says(0, "it is to be kept; to remove it, name it: storebench clean "+kept[0], "clean", dir)
	for _, path := range kept {
		says(0, "removed  "+path, "clean", path)
	}
	programtest.Empty(t, dir)
}

// TestPowercutLogBreaks: a test whose log nobody keeps any more ends, and says so.
func TestPowercutLogBreaks(t *testing.T) {
	t.Parallel()
	cmd, log, _ := writingTo(t, slowtest.Block(t, slowvolume.BlockConfig{}).Path(), 3)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	err := cmd.Wait()
	if said := cmd.Stderr.(*bytes.Buffer).String(); cmd.ProcessState.ExitCode() != exitTool || !strings.Contains(said, "the log is not kept any more") {
		t.Errorf("%v: %s", err, said)
	}
}

// stalled is a reader of a log that takes nothing any more.
type stalled struct{ until chan struct{} }

func (s stalled) Write([]byte) (int, error) {
	<-s.until
	return 0, io.ErrClosedPipe
}

func TestPowercutLogStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stalled{make(chan struct{})}
		began := time.Now()
		err := tellWitness(s, powercut.Line{Test: "a"})
		if err == nil || !strings.Contains(err.Error(), "taken nothing for 1m0s") || time.Since(began) != witnessWait {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		close(s.until)
	})
}
