package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/sys/linux"
)

func fakeMachine(t *testing.T) machine {
	return machine{linux.Kernel{Proc: t.TempDir(), Sys: t.TempDir()}, os.DevNull}
}

// writeFiles creates files below dir from pairs of path and content.
func writeFiles(t *testing.T, dir string, pairs ...string) {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		path := filepath.Join(dir, pair[0])
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(pair[1]+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func symlink(t *testing.T, target, dir, name string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.Symlink(target, path)); err != nil {
		t.Fatal(err)
	}
}

// commandLine formats /proc/PID/cmdline. The last flag absorbs the newline of writeFiles.
func commandLine(args string) string {
	return strings.Join(strings.Fields("nats-server "+args+" -D"), "\x00")
}

func onlyServer(t *testing.T, m machine, readConfig ConfigReader) Server {
	t.Helper()
	facts := m.inspect(t.Context(), Options{ReadConfig: readConfig})
	if len(facts.Servers) != 1 {
		t.Fatalf("found %d servers, want 1; unread: %+v", len(facts.Servers), facts.ReadFailures)
	}
	return facts.Servers[0]
}

func TestContainerRemedies(t *testing.T) {
	m := fakeMachine(t)
	m.kmsg = "/dev/missing"
	writeFiles(t, m.Proc, "1/comm", "storebench", "2/comm", "nats-server-con")
	symlink(t, "pid:[4026532201]", m.Proc, "self/ns/pid")
	unread := m.inspect(t.Context(), Options{}).ReadFailures
	for what, remedy := range map[string]string{ItemProcesses: "shareProcessNamespace", "kernel log": "SYSLOG"} {
		if !slices.ContainsFunc(unread, func(u ReadFailure) bool { return u.Item == what && strings.Contains(u.Remedy, remedy) }) {
			t.Errorf("no remedy %q for %s in %+v", remedy, what, unread)
		}
	}
}

// The root directory of a process is untrusted: reading it must neither block nor exhaust memory.
func TestPod(t *testing.T) {
	for name, tt := range map[string]struct {
		create func(path string) error
		want   Pod
	}{
		"regular": {func(path string) error { return os.WriteFile(path, []byte("nats-0\n"), 0o600) }, Pod{"nats-0", "prod"}},
		"pipe":    {func(path string) error { return syscall.Mkfifo(path, 0o600) }, Pod{}},
		"huge": {
			func(path string) error { return errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, 8<<30)) },
			Pod{strings.Repeat("\x00", maxNameBytes), "prod"},
		},
	} {
		m := fakeMachine(t)
		writeFiles(t, m.Proc, "7/comm", "nats-server", "7/root/etc/os-release", "", "7/root/run/secrets/kubernetes.io/serviceaccount/namespace", "prod")
		if err := tt.create(filepath.Join(m.Proc, "7/root/etc/hostname")); err != nil {
			t.Fatal(err)
		}
		var got Pod
		if pod := onlyServer(t, m, nil).Pod; pod != nil {
			got = *pod
		}
		if got != tt.want {
			t.Errorf("%s: got %.20q, want %.20q", name, got, tt.want)
		}
	}
}

// A configuration on a hung volume hides neither the rest of its server nor other servers.
func TestHungConfig(t *testing.T) {
	m := fakeMachine(t)
	for _, pid := range []string{"4", "5", "6"} {
		writeFiles(t, m.Proc, pid+"/comm", "nats-server", pid+"/cmdline", commandLine("-l /log -c /hung/nats.conf"))
	}
	writeFiles(t, m.Proc, "7/comm", "nats-server", "7/cmdline", commandLine("-c /nats.conf"))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
		defer cancel()
		hung := make(chan struct{})
		defer close(hung)
		facts := m.inspect(ctx, Options{ReadConfig: func(path string, _ int64, _ func(string) (string, bool)) (Settings, error) {
			if strings.Contains(path, "/hung/") {
				<-hung
			}
			return Settings{LogFile: "/log"}, nil
		}})
		if len(facts.Servers) != 4 || ctx.Err() != nil || slices.ContainsFunc(facts.Servers, func(s Server) bool { return s.Log != "/log" }) {
			t.Errorf("got %+v (%v), want 4 servers with logs before the deadline", facts.Servers, ctx.Err())
		}
	})
}
