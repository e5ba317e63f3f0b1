//go:build e2e && linux

package testcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/testutil/natstest"
)

// Servers exit when their parent is killed.
func TestParentKilled(t *testing.T) {
	programs := map[string]func(t *testing.T) string{
		"embedded": func(*testing.T) string { return "" },
		"external": func(t *testing.T) string { return natstest.Program(t) },
		"script":   func(t *testing.T) string { return writeScript(t, 0o755, natstest.Program(t)+` "$@"; exit $?`) },
	}
	for name, programPath := range programs {
		t.Run(name, func(t *testing.T) {
			opts := testOptions(t, Options{Program: programPath(t)})
			task, err := json.Marshal(opts)
			if err != nil {
				t.Fatal(err)
			}
			parent := exec.Command(os.Args[0], parentCommand)
			parent.Stderr = os.Stderr
			in, errIn := parent.StdinPipe()
			out, errOut := parent.StdoutPipe()
			if err := errors.Join(errIn, errOut, parent.Start()); err != nil {
				t.Fatal(err)
			}
			var pids []int
			_, err = in.Write(task)
			if err := errors.Join(err, json.NewDecoder(out).Decode(&pids)); err != nil || len(pids) != Size {
				t.Errorf("servers %v, %v", pids, err)
			}
			if n := len(processes(t)); n < 1+Size {
				t.Errorf("%d processes, want at least the parent and %d servers", n, Size)
			}
			if err := parent.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = parent.Wait() // it was killed
			waitFor(t, "the servers to exit", func() bool { return len(processes(t)) == 0 })
		})
	}
}

// An external nats-server exits when its supervisor is killed, even behind a wrapper script.
func TestSupervisorKilled(t *testing.T) {
	server := natstest.Program(t)
	for name, script := range map[string]string{"program": "exec " + server + ` "$@"`, "script": server + ` "$@"; exit $?`} {
		t.Run(name, func(t *testing.T) {
			c := formCluster(t, testOptions(t, Options{Program: writeScript(t, 0o755, script)}))
			n := c.Node(1)
			group := n.PID()
			if err := n.currentProcess().cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			waitFor(t, "the server to exit", func() bool { return errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) })
			waitFor(t, "the exit to be reported", func() bool { return n.Err() != nil })
		})
	}
}

// The error for an unexpected exit includes the exit status and the last log lines.
func TestServerExits(t *testing.T) {
	c := formCluster(t, testOptions(t, Options{}))
	n := c.Node(2)
	if err := syscall.Kill(n.PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the exit to be reported", func() bool { return n.Err() != nil })
	requireExitError(t, c, n.Err(), n.Name, "killed")
	_, err := c.WaitFormed(testContext(t))
	requireExitError(t, c, err, n.Name, "killed")
}

func requireExitError(t *testing.T, c *Cluster, err error, words ...string) {
	t.Helper()
	var exitErr *ExitError
	if !errors.As(err, &exitErr) {
		t.Fatalf("error = %v, want an ExitError", err)
	}
	for _, word := range append(words, exitErr.Node, exitErr.State, exitErr.LastLog) {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error = %q, want substring %q", err, word)
		}
	}
	requireNoSecrets(t, c, err.Error())
}

// WaitFormed names a stopped server as missing, unless the caller canceled.
func TestStoppedServer(t *testing.T) {
	c := formCluster(t, testOptions(t, Options{}))
	if _, err := c.SetMetaLeader(testContext(t), 1); err != nil {
		t.Fatal(err)
	}
	stopped := c.Node(0).PID()
	if err := syscall.Kill(stopped, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "server 0 to be reported missing", func() bool { return slices.Equal(c.missingNodes(t.Context()), []int{0}) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := c.WaitFormed(ctx)
	requireNotFormed(t, c, err, []int{0})
	requireOthersRespond(t, c)

	canceled, cancelNow := context.WithCancel(t.Context())
	cancelNow()
	if _, err := c.WaitFormed(canceled); !errors.Is(err, context.Canceled) {
		t.Errorf("WaitFormed after cancel = %v, want context.Canceled", err)
	}
	if err := syscall.Kill(stopped, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if _, err := c.WaitFormed(testContext(t)); err != nil {
		t.Error(err)
	}
}

// requireOthersRespond checks that monitoring through the system account works while server 0
// hangs, and reports that server as hung. It tests package monitor, which has no cluster of its
// own.
func requireOthersRespond(t *testing.T, c *Cluster) {
	t.Helper()
	system, err := monitor.Connect(monitor.Login{URL: fmt.Sprintf("nats://system:%s@%s:%d", c.password, loopback, c.Node(1).ports.Load().client)})
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	all, err := system.Servers(testContext(t))
	if err != nil || len(all) != Size {
		t.Fatalf("Servers = %d servers, %v; want all, including the hung one", len(all), err)
	}
	for i, one := range all {
		timeout := testTimeout
		if i == 0 {
			timeout = 100 * time.Millisecond
		}
		snapshot := monitor.TakeSnapshot(t.Context(), one, timeout)
		if one.Name != c.Node(i).Name || snapshot.Responded() != (i != 0) || snapshot.Timing("routez").Hung != (i == 0) {
			t.Errorf("%s: %+v", one.Name, snapshot.Timings)
		}
	}
}
