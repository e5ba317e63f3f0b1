//go:build e2e && linux

package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/volume"
	"storebench/internal/testutil/clitest"
)

// Any user can start a process named nats-server whose arguments choose the files that doctor
// reads as root. These tests are not parallel, because doctor finds every such process.

// fakeServer starts an idle process named nats-server with the given arguments.
func fakeServer(t *testing.T, args ...string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "nats-server")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nread _\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	if _, err := cmd.StdinPipe(); err != nil { // the process exits when the pipe closes
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}

// sparseFile creates a sparse file of 15 TiB that ends with end.
func sparseFile(t *testing.T, name, end string) string {
	t.Helper()
	const size = 15 << 40
	file, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt([]byte(end), size-int64(len(end))); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestDiscoveredLogs: a log that is a pipe or a device is not read and does not block doctor.
func TestDiscoveredLogs(t *testing.T) {
	dir := t.TempDir()
	fifo, link := filepath.Join(dir, "fifo"), filepath.Join(dir, "link")
	err := errors.Join(unix.Mkfifo(fifo, 0o600), os.Symlink(fifo, link))
	if err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(fifo, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	if _, err := pipe.WriteString(slowLine); err != nil {
		t.Fatal(err)
	}
	for _, log := range []string{fifo, link, "/dev/zero"} {
		fakeServer(t, "-l", log)
	}
	o := clitest.Run(t, "doctor", "--interval", "1s", "-o", "json")
	for _, log := range []string{fifo, "/dev/zero"} { // the link is resolved
		if !strings.Contains(o.Stdout+o.Stderr, log+": ") {
			t.Errorf("%s is not reported", log)
		}
	}
	if !strings.Contains(o.Stdout+o.Stderr, volume.ErrNotRegular.Error()) {
		t.Errorf("no reason:\n%s%s", o.Stdout, o.Stderr)
	}
	if err := pipe.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		t.Fatal(err)
	}
	left := make([]byte, 2*len(slowLine))
	if n, err := pipe.Read(left); string(left[:n]) != slowLine {
		t.Errorf("pipe content = %q, %v, want it unread", left[:n], err)
	}
}

// TestDiscoveredConfigurations: a blocking kernel file as configuration does not hide another server.
func TestDiscoveredConfigurations(t *testing.T) {
	genuine := startServer(t, "genuine")
	config := tempFile(t, "nats.conf", fmt.Sprintf("http: %q", genuine))
	for range 4 {
		fakeServer(t, "-c", "/proc/kmsg")
	}
	fakeServer(t, "-c", config)
	o := clitest.Run(t, "doctor", "--interval", "0s", "-o", "json")
	if !strings.Contains(o.Stdout, "monitoring (genuine") {
		t.Errorf("the real server was not found:\n%s%s", o.Stderr, o.Stdout)
	}
}

// TestDiscoveredLargeLog: only the end of a discovered log is read.
func TestDiscoveredLargeLog(t *testing.T) {
	line := time.Now().UTC().Format("[7] 2006/01/02 15:04:05.000000") + " [ERR] JetStream failed to store a msg on stream 'APP > ORDERS': no space left on device\n"
	fakeServer(t, "-l", sparseFile(t, filepath.Join(t.TempDir(), "large.log"), "\n"+line))
	fakeServer(t, "-l", "/etc/hostname")
	o := clitest.Run(t, "doctor", "--interval", "0s", "-o", "json")
	if !strings.Contains(o.Stdout, "no space left") || !strings.Contains(o.Stdout, "large.log: only its last 64 MiB") {
		t.Errorf("want the last line and a truncation note:\n%s%s", o.Stderr, o.Stdout)
	}
}

// TestDiscoveredMonitors: endless responses stay within the memory limit and do not hide another server.
func TestDiscoveredMonitors(t *testing.T) {
	for _, response := range []struct{ prefix, repeated string }{
		{`{"server_name":"`, strings.Repeat("x", 1<<16)},
		{`{"server_id":"x","account_details":[{}`, strings.Repeat(`,{"name":"x","stream_detail":[{"name":"ORDERS","cluster":{"leader":"n1"}}]}`, 1<<10)},
		{`{"x":{"x":{}`, strings.Repeat(`,"x":{"id":"x","peers":{"a":{}}}`, 1<<10)},
		{"goroutine 1 [syscall]:\n", strings.Repeat("github.com/nats-io/nats-server/v2/server.x", 1<<10)},
	} {
		endless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/healthz" {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			for _, err := fmt.Fprint(w, response.prefix); err == nil; {
				_, err = fmt.Fprint(w, response.repeated)
			}
		}))
		t.Cleanup(endless.Close)
		fakeServer(t, "-m", endless.URL[strings.LastIndex(endless.URL, ":")+1:])
	}
	genuine := startServer(t, "genuine")
	fakeServer(t, "-m", strings.TrimPrefix(genuine, "127.0.0.1:"))
	used := runLimited(t, "doctor", "--interval", "0s")
	t.Logf("%d MB, %v: %.2000s", used.memory>>20, used.cpu, used.output)
	if used.memory > maxMemory || !strings.Contains(used.output, "genuine") {
		t.Errorf("used %d MB, or did not report the real server", used.memory>>20)
	}
}
