//go:build e2e && linux

package natscluster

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

// TestHolderKilled: servers end with the process that holds them, however that ends.
func TestHolderKilled(t *testing.T) {
	programs := map[string]func(t *testing.T) string{
		"linked":  func(*testing.T) string { return "" },
		"program": func(t *testing.T) string { return natstest.Program(t) },
		"script":  func(t *testing.T) string { return program(t, 0o755, natstest.Program(t)+` "$@"; exit $?`) },
	}
	for name, of := range programs {
		t.Run(name, func(t *testing.T) {
			opts := options(t, Options{Program: of(t)})
			task, err := json.Marshal(opts)
			if err != nil {
				t.Fatal(err)
			}
			holder := exec.Command(os.Args[0], holderCommand)
			holder.Stderr = os.Stderr
			in, errIn := holder.StdinPipe()
			out, errOut := holder.StdoutPipe()
			if err := errors.Join(errIn, errOut, holder.Start()); err != nil {
				t.Fatal(err)
			}
			var pids []int
			_, err = in.Write(task)
			if err := errors.Join(err, json.NewDecoder(out).Decode(&pids)); err != nil || len(pids) != Size {
				t.Errorf("servers %v, %v", pids, err)
			}
			if n := len(processes(t)); n < 1+Size {
				t.Errorf("%d processes, want at least the holder and %d servers", n, Size)
			}
			if err := holder.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = holder.Wait() // it was killed
			await(t, "the end of the servers", func() bool { return len(processes(t)) == 0 })
		})
	}
}

// TestGuardKilled: a nats-server that is a program of its own ends with its guard, and so does
// one that a script started.
func TestGuardKilled(t *testing.T) {
	server := natstest.Program(t)
	for name, script := range map[string]string{"program": "exec " + server + ` "$@"`, "script": server + ` "$@"; exit $?`} {
		t.Run(name, func(t *testing.T) {
			c := formed(t, options(t, Options{Program: program(t, 0o755, script)}))
			n := c.Node(1)
			group := n.PID()
			if err := n.life().cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			await(t, "the end of the server", func() bool { return errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) })
			await(t, "that it is told", func() bool { return n.Died() != nil })
		})
	}
}

// TestScriptKilled: what a script started is killed with it.
func TestScriptKilled(t *testing.T) {
	c := formed(t, options(t, Options{Program: program(t, 0o755, natstest.Program(t)+` "$@" & wait`)}))
	closed(t, c)
}

// TestServerEnds: the error of a server that ends by itself says how, and what it
// said last.
func TestServerEnds(t *testing.T) {
	c := formed(t, options(t, Options{}))
	n := c.Node(2)
	if err := syscall.Kill(n.PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	await(t, "that it is told", func() bool { return n.Died() != nil })
	requireEnded(t, c, n.Died(), n.Name, "killed")
	_, err := c.WaitFormed(soon(t))
	requireEnded(t, c, err, n.Name, "killed")
}

func requireEnded(t *testing.T, c *Cluster, err error, words ...string) {
	t.Helper()
	var ended *EndedError
	if !errors.As(err, &ended) {
		t.Fatalf("%v, want an EndedError", err)
	}
	for _, word := range append(words, ended.Node, ended.State, ended.Last) {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error %q, want %q in it", err, word)
		}
	}
	requireNoSecrets(t, c, err.Error())
}

// TestStopped: of a cluster that one server keeps from being whole, that one is
// named. A caller that gives up is told nothing of the servers.
func TestStopped(t *testing.T) {
	c := formed(t, options(t, Options{}))
	if err := c.LeadMeta(soon(t), 1); err != nil {
		t.Fatal(err)
	}
	stopped := c.Node(0).PID()
	if err := syscall.Kill(stopped, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	await(t, "that it is missed", func() bool { return slices.Equal(c.missing(t.Context()), []int{0}) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := c.WaitFormed(ctx)
	requireNotFormed(t, c, err, []int{0})
	requireOthersAnswer(t, c)

	gone, leave := context.WithCancel(t.Context())
	leave()
	if _, err := c.WaitFormed(gone); !errors.Is(err, context.Canceled) {
		t.Errorf("after the caller's end: %v", err)
	}
	if err := syscall.Kill(stopped, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if _, err := c.WaitFormed(soon(t)); err != nil {
		t.Error(err)
	}
}

// requireOthersAnswer: through the system account the others answer while server 0 hangs, and
// that one is named. It is here for the cluster.
func requireOthersAnswer(t *testing.T, c *Cluster) {
	t.Helper()
	system, err := monitor.Connect(monitor.Login{URL: fmt.Sprintf("nats://system:%s@%s:%d", c.password, loopback, c.Node(1).ports.Load().client)})
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	all, err := system.Servers(soon(t))
	if err != nil || len(all) != Size {
		t.Fatalf("%d servers, %v; want also the one that hangs", len(all), err)
	}
	for i, one := range all {
		wait := patience
		if i == 0 {
			wait = 100 * time.Millisecond
		}
		look := monitor.Take(t.Context(), one, wait)
		if one.Name != c.Node(i).Name || look.Answered() != (i != 0) || look.Timing("routez").Hung != (i == 0) {
			t.Errorf("%s: %+v", one.Name, look.Timings)
		}
	}
}

// TestLeft: a server that does not end in time is left, and said to be.
func TestLeft(t *testing.T) {
	c := started(t, options(t, Options{}))
	ended, end := context.WithCancel(t.Context())
	end()
	if err := c.Node(0).gone(ended); !errors.Is(err, ErrLeft) {
		t.Errorf("%v, want ErrLeft", err)
	}
}
