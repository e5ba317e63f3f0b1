package ssh

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/text/escape"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeScript writes a program for sh, and returns its path.
func writeScript(t *testing.T, dir, name, script string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	return path
}

// replaceSSH makes Login run a script on this machine, and then sh.
func replaceSSH(t *testing.T, script string) {
	t.Setenv(CommandVariable, escape.ShellJoin("sh", "-c", script+"\nexec sh", "ssh"))
}

// localShell returns a shell of this machine, and its empty temporary directory. It finds programs first in bin.
func localShell(t *testing.T, bin string) (_ *Shell, tmp string) {
	t.Helper()
	tmp = t.TempDir()
	must(t, os.Chmod(tmp, 0o700))
	t.Setenv("TMPDIR", tmp)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	replaceSSH(t, `echo '{"done":true}'; echo noise >&2; printf 'no newline'`)
	s, err := Login(t.Context(), Address{Host: "host"})
	must(t, err)
	t.Cleanup(s.Close)
	return s, tmp
}

func TestCopyHasNoNameAndRuns(t *testing.T) {
	program := writeScript(t, t.TempDir(), "program", `read -r line; echo "$1 $line"`)
	s, tmp := localShell(t, t.TempDir())
	must(t, s.Upload(t.Context(), program))
	stat, err := s.Run(t.Context(), "stat -L -c '%h links, mode %a' "+Copy+"; readlink "+Copy)
	must(t, err)
	if !strings.HasPrefix(stat.Output, "0 links, mode 500\n"+tmp+"/") {
		t.Errorf("got %q", stat.Output)
	}
	child, err := s.Start(t.Context(), Copy+" got")
	must(t, err)
	_, err = io.WriteString(child.Stdin, "input\n")
	must(t, err)
	if output, _ := io.ReadAll(child.Stdout); string(output) != "got input\n" {
		t.Errorf("got %q", output)
	}
}

func TestCopyAvoidsADirectoryThatOthersCanChange(t *testing.T) {
	s, tmp := localShell(t, t.TempDir())
	for mode, usable := range map[os.FileMode]bool{0o755: true, 0o777 | os.ModeSticky: true, 0o770: false, 0o707: false} {
		must(t, os.Chmod(tmp, mode))
		result, err := s.Run(t.Context(), copyScript+"\n"+`create_copy_in "$TMPDIR" 1`)
		must(t, err)
		if result.OK != usable {
			t.Errorf("mode %v: got %+v", mode, result)
		}
	}
}

func TestCopyNeedsSpace(t *testing.T) {
	s, tmp := localShell(t, t.TempDir())
	err := s.createCopy(t.Context(), 1<<60)
	if err == nil || !strings.Contains(err.Error(), tmp+" has too little free space") {
		t.Errorf("got %v", err)
	}
}

// Neither a damaged copy nor the part of the program that the host did not store may run.
func TestFailedCopyIsNotRun(t *testing.T) {
	for head, want := range map[string]string{
		`/usr/bin/head "$@" | tr t T`:                      "arrived damaged",
		`echo 'head: No space left on device' >&2; exit 1`: "No space left on device",
	} {
		bin := t.TempDir()
		writeScript(t, bin, "head", head)
		ran := filepath.Join(bin, "ran")
		program := writeScript(t, bin, "program", escape.ShellJoin("touch", ran))
		s, tmp := localShell(t, bin)
		if err := s.Upload(t.Context(), program); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		s.Close()
		left, err := os.ReadDir(tmp)
		must(t, err)
		if _, err := os.Stat(ran); err == nil || len(left) > 0 {
			t.Errorf("%s: the program ran, or %v was left", head, left)
		}
	}
}

func TestDroppedLoginIsRepeated(t *testing.T) {
	t.Setenv("DROPPED", filepath.Join(t.TempDir(), "dropped"))
	replaceSSH(t, `if mkdir "$DROPPED" 2>/dev/null; then echo 'Connection closed by ::1 port 22' >&2; exit 255; fi`)
	s, err := Login(t.Context(), Address{Host: "host"})
	must(t, err)
	s.Close()
}

func TestInterruptedCommandEndsTheConnection(t *testing.T) {
	s, _ := localShell(t, t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Run(ctx, "sleep 600"); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	s.Close()
	<-s.child.Exited
}

func TestErrorsOmitTheCommand(t *testing.T) {
	t.Setenv(CommandVariable, "absent-program -p secret ssh")
	_, err := Login(t.Context(), Address{Host: "host"})
	if err == nil || !strings.Contains(err.Error(), "absent-program") || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}

func TestHostHasThePlatformOfThisProgram(t *testing.T) {
	s, _ := localShell(t, t.TempDir())
	host, err := s.Platform(t.Context())
	must(t, err)
	own, err := PlatformOf("/proc/self/exe")
	must(t, err)
	if host != own || own.OS != "linux" {
		t.Errorf("the host is %v, and the program is for %v", host, own)
	}
}
