//go:build e2e && linux

package natscluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/monitor"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/testutil/natstest"
)

// mark is a variable that all processes of a test's clusters inherit.
const mark = "NATSCLUSTER_TEST"

// options are those of a cluster with directories of its own, whose processes are
// found by mark.
func options(t *testing.T, opts Options) Options {
	t.Helper()
	t.Setenv(mark, t.TempDir())
	opts.Environment = append(opts.Environment, "TMPDIR="+t.TempDir())
	for i := range opts.Stores {
		opts.Stores[i] = t.TempDir()
	}
	return opts
}

// started is a cluster that is closed at the end of the test, and leaves nothing.
func started(t *testing.T, opts Options) *Cluster {
	t.Helper()
	c, err := Start(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closed(t, c) })
	return c
}

func closed(t *testing.T, c *Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := c.Close(ctx); err != nil {
		t.Error(err)
	}
	if left := processes(t); len(left) > 0 {
		t.Errorf("processes %v are left", left)
	}
}

// formed is a cluster that has formed.
func formed(t *testing.T, opts Options) *Cluster {
	t.Helper()
	c := started(t, opts)
	if _, err := c.WaitFormed(soon(t)); err != nil {
		t.Fatal(err)
	}
	return c
}

func soon(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// processes are those of the test's clusters, zombies left out.
func processes(t *testing.T) (pids []int) {
	t.Helper()
	is := fmt.Appendf(nil, "%s=%s", mark, os.Getenv(mark))
	found, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range found {
		variables, err := os.ReadFile(path)
		pid, noNumber := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if err == nil && noNumber == nil && pid != os.Getpid() && slices.ContainsFunc(bytes.Split(variables, []byte{0}), func(v []byte) bool { return bytes.Equal(v, is) }) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// await waits for something that another process does.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	late := time.After(patience)
	for tick := time.NewTicker(20 * time.Millisecond); !holds(); {
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("%s: not within %v", what, patience)
		}
	}
}

// each runs a test with the linked-in nats-server and with an external one.
func each(t *testing.T, test func(t *testing.T, program string)) {
	t.Run("linked", func(t *testing.T) { test(t, "") })
	t.Run("program", func(t *testing.T) {
		test(t, natstest.Program(t))
	})
}

// TestCluster asks one cluster for all that a caller needs of it.
func TestCluster(t *testing.T) {
	each(t, func(t *testing.T, program string) {
		c := formed(t, options(t, Options{Program: program, Slots: 16}))
		if n := len(processes(t)); n < Size {
			t.Errorf("%d processes, want at least %d", n, Size)
		}
		requireLoopback(t, c)
		requirePrivate(t, c)
		requireCredentials(t, c)
		nc := connected(t, c, 1)
		js := replicated(t, nc)
		for i := range Size {
			if err := c.LeadMeta(soon(t), i); err != nil {
				t.Errorf("the meta group: %v", err)
			}
			if err := c.LeadStream(soon(t), nc, "S", i); err != nil {
				t.Errorf("the stream: %v", err)
			}
			requireLeads(t, c, js, i)
			if _, err := js.Publish(soon(t), "s", []byte("message")); err != nil {
				t.Errorf("publish with leader %d: %v", i, err)
			}
		}
		for i, n := range c.Nodes() {
			if n != c.Node(i) || n.PeakMemory() < 1<<20 || n.Died() != nil {
				t.Errorf("server %d: memory %d, died %v", i, n.PeakMemory(), n.Died())
			}
			version, err := n.Version(soon(t))
			if own, ownErr := ProgramVersion(t.Context(), natstest.Program(t)); err != nil || ownErr != nil || version != own {
				t.Errorf("version %q, %v; want %q, %v", version, err, own, ownErr)
			}
		}
	})
}

func connected(t *testing.T, c *Cluster, node int) *nats.Conn {
	t.Helper()
	nc, err := c.Connect(node, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

// replicated makes the stream S, which all servers have.
func replicated(t *testing.T, nc *nats.Conn) jetstream.JetStream {
	t.Helper()
	js, err := jetstream.New(nc)
	if err == nil {
		_, err = js.CreateStream(soon(t), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}, Replicas: Size})
	}
	if err != nil {
		t.Fatal(err)
	}
	return js
}

// requireLeads looks for a leader from three sides.
func requireLeads(t *testing.T, c *Cluster, js jetstream.JetStream, node int) {
	t.Helper()
	stream, err := js.Stream(soon(t), "S")
	if err != nil {
		t.Fatal(err)
	}
	if got := stream.CachedInfo().Cluster.Leader; got != c.Node(node).Name {
		t.Errorf("%s leads the stream, want %s", got, c.Node(node).Name)
	}
	for what, of := range map[string]func(context.Context) (map[string]Group, error){"stream": c.Node(node).Raftz, "meta": c.Node(node).MetaRaftz} {
		groups, err := of(soon(t))
		if err != nil || len(groups) != 1 {
			t.Errorf("%s: %d groups, %v; want one", what, len(groups), err)
		}
		for name, g := range groups {
			if g.State != "LEADER" || g.Leader == "" || g.Term == 0 || g.Applied > g.Committed || g.Committed > g.PIndex {
				t.Errorf("%s group %s: %+v, want a leader", what, name, g)
			}
		}
	}
}

// TestKeepsMessages: a server that was killed and started again has what it had,
// and a cluster of which all were killed forms again.
func TestKeepsMessages(t *testing.T) {
	c := formed(t, options(t, Options{Cipher: "chacha"}))
	nc := connected(t, c, 0)
	js := replicated(t, nc)
	const messages = 100
	for range messages {
		if _, err := js.Publish(soon(t), "s", []byte("message")); err != nil {
			t.Fatal(err)
		}
	}
	nc.Close()
	for _, n := range c.Nodes() {
		before := n.PID()
		if err := n.Kill(soon(t)); err != nil {
			t.Fatal(err)
		}
		if err := n.Died(); err != nil {
			t.Errorf("one that was killed died by itself: %v", err)
		}
		if err := syscall.Kill(before, 0); !errors.Is(err, syscall.ESRCH) {
			t.Errorf("process %d is there: %v", before, err)
		}
	}
	for _, n := range c.Nodes() {
		if err := n.Restart(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.WaitFormed(soon(t)); err != nil {
		t.Fatal(err)
	}
	js, err := jetstream.New(connected(t, c, 0))
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the stream's leader", func() bool {
		stream, err := js.Stream(t.Context(), "S")
		return err == nil && stream.CachedInfo().State.Msgs == messages
	})
}

// TestLog: what a server says of storage, and of what that does, is kept.
func TestLog(t *testing.T) {
	c := formed(t, options(t, Options{Report: time.Nanosecond}))
	nc := connected(t, c, 0)
	if _, err := nc.Request("$JS.API.INFO", nil, patience); err != nil {
		t.Fatal(err)
	}
	await(t, "a pause of a read loop in the log", func() bool {
		return slices.ContainsFunc(c.Node(0).Log(time.Time{}), func(e serverlog.Event) bool {
			return e.Kind == serverlog.ReadLoopSlow && e.Took > 0 && e.Level == serverlog.Warning
		})
	})
	for _, e := range c.Node(0).Log(time.Time{}) {
		if !e.Storage() || !strings.HasPrefix(Line(e), "["+e.Level.String()+"] ") {
			t.Errorf("%+v: %s", e, Line(e))
		}
		requireNoSecrets(t, c, Line(e))
	}
}

// TestLogIsBounded: a server that says the same all the time fills nothing, and what is
// grave is kept also then. Whoever asked for the whole log gets each line.
func TestLogIsBounded(t *testing.T) {
	const line = `[1] 2025/01/01 00:00:00.000000 [WRN] 127.0.0.1:1 - cid:1 - Readloop processing time: 2.5s`
	const grave = `[1] 2025/01/01 00:00:00.000000 [WRN] RAFT [a - b] 10000 append entries pending`
	say := func(line string) string { return "echo '" + line + "' >&2; " }
	var whole bytes.Buffer
	c := started(t, options(t, Options{
		Program: program(t, 0o755, "i=0; while [ $i -lt 2000 ]; do "+say(line)+"i=$((i+1)); done; "+say(grave)+say(grave)+say(line)+"exit 1"),
		Logs:    [Size]io.Writer{&whole},
	}))
	n := c.Node(0)
	await(t, "its end", func() bool { return n.Died() != nil })
	kept := n.Log(time.Time{})
	if len(kept) != maxEvents || !kept[maxEvents-2].Grave() || !kept[maxEvents-1].Grave() || kept[maxEvents-3].Grave() {
		t.Errorf("%d events, the last of them %+v; want %d, the last two grave", len(kept), kept[max(0, len(kept)-3):], maxEvents)
	}
	if later := n.Log(time.Now()); len(later) > 0 {
		t.Errorf("%d events from now on", len(later))
	}
	var ended *EndedError
	if err := n.Died(); !errors.As(err, &ended) || strings.Count(ended.Last, "[warning]") != toldLines {
		t.Errorf("%v, want %d lines", err, toldLines)
	}
	if want := strings.Repeat(line+"\n", 2000) + grave + "\n" + grave + "\n" + line + "\n"; whole.String() != want {
		t.Errorf("the whole log has %d bytes, want %d", whole.Len(), len(want))
	}
}

// TestDo: the linked-in server does what it is told, each caller gets his own
// answer, and other programs take no commands.
func TestDo(t *testing.T) {
	c := formed(t, options(t, Options{}))
	nc := connected(t, c, 0)
	replicated(t, nc)
	if err := c.LeadMeta(soon(t), 0); err != nil {
		t.Fatal(err)
	}
	state := natsfs.NodeCommand{Do: natsfs.CommandFullState, Account: Account, Stream: "S"}
	nonsense := natsfs.NodeCommand{Do: "nonsense"}
	// The answer to the one that nobody waited for is not the next one's.
	ended, end := context.WithCancel(t.Context())
	end()
	var answer natsfs.NodeAnswer
	if err := c.Node(0).Do(ended, nonsense, &answer); !errors.Is(err, context.Canceled) && err != nil {
		t.Errorf("%v, want an end", err)
	}
	answer = natsfs.NodeAnswer{}
	if err := c.Node(0).Do(soon(t), state, &answer); err != nil || answer.Error != "" || !answer.End.After(answer.Begin) {
		t.Errorf("%+v, %v", answer, err)
	}
	if err := c.Node(0).Do(soon(t), nonsense, &answer); err != nil || !strings.Contains(answer.Error, "nonsense") {
		t.Errorf("%+v, %v; want that it cannot", answer, err)
	}
	if err := syscall.Kill(c.Node(0).PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := c.Node(0).Do(soon(t), state, &answer); err == nil {
			t.Error("a server that is gone answers")
		}
	}
	other := started(t, options(t, Options{Program: program(t, 0o755, "exec sleep 1000")}))
	if err := other.Node(0).Do(soon(t), state, &answer); !errors.Is(err, ErrForeign) {
		t.Errorf("%v, want ErrForeign", err)
	}
	closed(t, other)
}

// TestHold: every server keeps what it was given open.
func TestHold(t *testing.T) {
	each(t, func(t *testing.T, program string) {
		held, err := os.Create(filepath.Join(t.TempDir(), "held"))
		if err != nil {
			t.Fatal(err)
		}
		defer held.Close()
		c := formed(t, options(t, Options{Program: program, Inherit: []*os.File{held}}))
		for _, n := range c.Nodes() {
			if !slices.Contains(descriptors(t, n.PID()), held.Name()) {
				t.Errorf("%s does not hold it", n.Name)
			}
		}
		if err := c.Node(0).Kill(soon(t)); err != nil {
			t.Fatal(err)
		}
		if err := c.Node(0).Restart(); err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(descriptors(t, c.Node(0).PID()), held.Name()) {
			t.Error("one that was started again does not hold it")
		}
	})
}

// Version is what the server says of itself.
func (n *Node) Version(ctx context.Context) (string, error) {
	v, err := asked(ctx, n, (*monitor.Server).Varz)
	if err != nil {
		return "", err
	}
	return v.Version, nil
}
