package testcluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// writeScript writes a shell script that stands in for nats-server.
func writeScript(t *testing.T, mode os.FileMode, script string) string {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("requires a POSIX shell")
	}
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestProgramVersion(t *testing.T) {
	tests := []struct {
		name, script, want string
		wantErr            []string
	}{
		{"release", `echo "nats-server: v2.12.4"`, "2.12.4", nil},
		{"only --version is passed", `[ "$*" = --version ] && echo "nats-server: v2.10.0"`, "2.10.0", nil},
		{"release candidate", `echo "nats-server: v2.14.0-RC.1"`, "2.14.0-RC.1", nil},
		{"future major version", `echo "nats-server: v3.0.0"`, "3.0.0", nil},
		{"stderr and nonzero exit", `echo "nats-server: v2.15.2" >&2; exit 3`, "2.15.2", nil},
		{"extra lines", `printf 'nats-server: v2.15.2\r\nand more\n'`, "2.15.2", nil},
		{"too old", `echo "nats-server: v2.9.25"`, "", []string{"is nats-server 2.9.25", "2.10 or newer"}},
		{"old major version", `echo "nats-server: v1.4.1"`, "", []string{"is nats-server 1.4.1", "2.10 or newer"}},
		{"another program", `echo "nats: v0.3.0"; echo more`, "", []string{"is not a nats-server", `printed "nats: v0.3.0"`}},
		{"incomplete version", `echo "nats-server: v2"`, "", []string{"is not a nats-server"}},
		{"version overflow", `echo "nats-server: v2.99999999999999999999.1"`, "", []string{"is not a nats-server"}},
		{"no output", `exit 1`, "", []string{"is not a nats-server", "printed nothing"}},
		{"escape sequence", `printf '\033[31mred\n'`, "", []string{"is not a nats-server", `"�[31mred"`}},
		{"long line", `head -c 100000 /dev/zero | tr '\0' x`, "", []string{"is not a nats-server", "x…"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			path := writeScript(t, 0o755, test.script)
			got, err := ProgramVersion(t.Context(), path)
			if got != test.want || (err == nil) != (test.want != "") {
				t.Fatalf("ProgramVersion = %q, %v; want %q", got, err, test.want)
			}
			requireErrorContains(t, err, append(test.wantErr, path)...)
		})
	}
}

// requireErrorContains checks that a non-nil error is one short line that contains words.
func requireErrorContains(t *testing.T, err error, words ...string) {
	t.Helper()
	if err == nil {
		return
	}
	if text := err.Error(); len(text) > 500 || strings.Contains(text, "\n") {
		t.Errorf("error has %d bytes, want one short line: %q", len(text), text)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error = %q, want substring %q", err, word)
		}
	}
}

func TestInvalidProgram(t *testing.T) {
	dir := t.TempDir()
	garbage := filepath.Join(dir, "garbage")
	if err := os.WriteFile(garbage, []byte("\x7fELF truncated"), 0o755); err != nil {
		t.Fatal(err)
	}
	tests := []struct{ name, path, wantErr string }{
		{"missing", filepath.Join(dir, "missing"), "does not exist: specify the path of a nats-server binary"},
		{"directory", dir, "is a directory: specify the nats-server binary in it"},
		{"invalid executable", garbage, "cannot run"},
	}
	if runtime.GOOS != "windows" {
		tests = append(tests, struct{ name, path, wantErr string }{"not executable", writeScript(t, 0o644, "exit 0"), "chmod +x"})
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			version, err := ProgramVersion(t.Context(), test.path)
			if err == nil {
				t.Fatalf("ProgramVersion = %q, want an error", version)
			}
			requireErrorContains(t, err, test.wantErr, test.path)
		})
	}
}

// Errors show the absolute path.
func TestRelativeProgram(t *testing.T) {
	_, err := ProgramVersion(t.Context(), "no-such-server")
	dir, wdErr := os.Getwd()
	if err == nil || wdErr != nil {
		t.Fatalf("ProgramVersion = %v, want an error; Getwd = %v", err, wdErr)
	}
	requireErrorContains(t, err, filepath.Join(dir, "no-such-server"))
}

// ProgramVersion returns even if the program hangs and its child keeps the pipes open.
func TestProgramHangs(t *testing.T) {
	path := writeScript(t, 0o755, "sleep 5 & exec sleep 5")
	ctx, stop := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer stop()
	_, err := ProgramVersion(ctx, path)
	if err == nil {
		t.Fatal("ProgramVersion succeeded, want a timeout")
	}
	requireErrorContains(t, err, "timed out after", path)

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := ProgramVersion(canceled, path); !errors.Is(err, context.Canceled) {
		t.Errorf("ProgramVersion after cancel = %v, want context.Canceled", err)
	}
}
