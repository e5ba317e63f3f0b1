//go:build e2e && linux

package testcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/testutil/natstest"
)

func TestInvalidStore(t *testing.T) {
	opts := testOptions(t, Options{})
	file := filepath.Join(opts.Stores[1], "jetstream")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, opts)
	_, err := c.WaitFormed(testContext(t))
	requireExitError(t, c, err, c.Node(1).Name, "[fatal]", "not a directory")
	opts.Stores[1] = file
	if _, err := Start(t.Context(), opts); err == nil || !strings.Contains(err.Error(), "not a directory") {
		t.Errorf("a file as the store: %v", err)
	}
}

// A program that exits, crashes or hangs produces an error that explains it.
func TestBrokenPrograms(t *testing.T) {
	tests := []struct{ name, script, want string }{
		{"exits immediately", "exit 3", "exit status 3"},
		{"is another program", "echo what is -c >&2; exit 1", "what is -c"},
		{"crashes", `for i in 1 2 3; do echo "[1] 2025/01/01 00:00:00.000000 [WRN] line $i" >&2; done
echo "panic: a broken build" >&2; i=0; while [ $i -lt 100 ]; do echo "goroutine $i [running]:" >&2; i=$((i+1)); done; exit 2`, "panic: a broken build"},
		{"is killed", "kill -9 $$", "signal: killed"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := startCluster(t, testOptions(t, Options{Program: writeScript(t, 0o755, test.script)}))
			_, err := c.WaitFormed(testContext(t))
			requireExitError(t, c, err, test.want)
		})
	}
	t.Run("hangs silently", func(t *testing.T) {
		c := startCluster(t, testOptions(t, Options{Program: writeScript(t, 0o755, "exec sleep 1000")}))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err := c.WaitFormed(ctx)
		requireNotFormed(t, c, err, []int{0, 1, 2}, "no log output")
	})
	t.Run("invalid executable", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, []byte("\x7fELF truncated"), 0o755); err != nil {
			t.Fatal(err)
		}
		opts := testOptions(t, Options{Program: path})
		c, err := Start(t.Context(), opts)
		if err == nil {
			closeCluster(t, c)
			t.Fatal("Start succeeded, want an error")
		}
		if !strings.Contains(err.Error(), "exec format error") {
			t.Errorf("error = %q, want exec format error", err)
		}
		if left := processes(t); len(left) > 0 {
			t.Errorf("leaked processes: %v", left)
		}
	})
}

func requireNotFormed(t *testing.T, c *Cluster, err error, missing []int, words ...string) {
	t.Helper()
	var formErr *FormationError
	if !errors.As(err, &formErr) {
		t.Fatalf("error = %v, want a FormationError", err)
	}
	if !slices.Equal(formErr.Missing, missing) || formErr.After <= 0 {
		t.Errorf("error = %+v, want Missing = %v", formErr, missing)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error = %q, want substring %q", err, word)
		}
	}
	requireNoSecrets(t, c, err.Error())
}

// A port conflict is retried on new ports, up to maxLaunches times.
func TestPortInUse(t *testing.T) {
	const line = `echo '[1] 2025/01/01 00:00:00.000000 [FTL] Error listening on port: 127.0.0.1:1, "listen tcp 127.0.0.1:1: bind: address already in use"' >&2; exit 1`
	t.Run("once", func(t *testing.T) {
		first := filepath.Join(t.TempDir(), "first")
		c := startCluster(t, testOptions(t, Options{Program: writeScript(t, 0o755, fmt.Sprintf("mkdir %q 2>/dev/null && { %s; }\nexec %q \"$@\"", first, line, natstest.Program(t)))}))
		before := *c.Node(0).ports.Load()
		if _, err := c.WaitFormed(testContext(t)); err != nil {
			t.Fatal(err)
		}
		if after := *c.Node(0).ports.Load(); after == before || c.launches != 2 {
			t.Errorf("ports %+v after %+v, with %d launches; want new ports and 2 launches", after, before, c.launches)
		}
		connect(t, c, 0)
	})
	t.Run("always", func(t *testing.T) {
		c := startCluster(t, testOptions(t, Options{Program: writeScript(t, 0o755, line)}))
		_, err := c.WaitFormed(testContext(t))
		if !errors.Is(err, errPortTaken) || c.launches != maxLaunches {
			t.Errorf("%v after %d launches", err, c.launches)
		}
	})
	t.Run("during a restart", func(t *testing.T) {
		c := formCluster(t, testOptions(t, Options{}))
		n := c.Node(follower(t, c))
		if err := n.Kill(testContext(t)); err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", net.JoinHostPort(loopback, strconv.Itoa(n.ports.Load().client)))
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if err := n.Rejoin(); err != nil {
			t.Fatal(err)
		}
		if _, err := c.WaitFormed(testContext(t)); err != nil {
			t.Error(err)
		}
	})
	// A real server's bind error is recognized, and a cluster that has formed keeps its ports.
	c := formCluster(t, testOptions(t, Options{}))
	n := c.Node(0)
	if err := n.Kill(testContext(t)); err != nil {
		t.Fatal(err)
	}
	p := n.ports.Load()
	for what, port := range map[string]int{"client": p.client, "monitor": p.monitor, "route": p.route} {
		l, err := net.Listen("tcp", net.JoinHostPort(loopback, strconv.Itoa(port)))
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Restart(); err != nil {
			t.Fatal(err)
		}
		waitFor(t, "the server to exit", func() bool { return n.Err() != nil })
		before := *p
		if _, err := c.WaitFormed(testContext(t)); !errors.Is(err, errPortTaken) || !strings.Contains(err.Error(), strconv.Itoa(port)) {
			t.Errorf("%s port %d: %v", what, port, err)
		}
		if after := *n.ports.Load(); after != before || c.launches != 1 {
			t.Errorf("%s port: a formed cluster changed its ports (%d launches)", what, c.launches)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestOptions(t *testing.T) {
	routes := map[[2]int]string{}
	c := formCluster(t, testOptions(t, Options{
		MaxConcurrentIO: 7, Cipher: "aes", SyncInterval: 1500 * time.Millisecond, Profiled: true,
		Route: func(from, to int, address string) string {
			routes[[2]int{from, to}] = address
			return address
		},
	}))
	if len(routes) != Size*Size || routes[[2]int{0, 2}] != routes[[2]int{1, 2}] || routes[[2]int{0, 2}] == routes[[2]int{0, 1}] {
		t.Errorf("unexpected Route calls: %v", routes)
	}
	jsz, err := query(testContext(t), c.Node(0), (*monitor.Server).Jsz)
	if err != nil || jsz.Config.SyncInterval != 1500*time.Millisecond || jsz.Config.SyncAlways {
		t.Errorf("Jsz = %+v, %v; want a sync interval of 1.5s", jsz, err)
	}
	createStream(t, connect(t, c, 0))
	found, err := filepath.Glob(filepath.Join(c.opts.Stores[0], "jetstream", Account, "streams", "S", "meta.key"))
	if err != nil || len(found) != 1 {
		t.Errorf("key files = %v, %v; want one for an encrypted store", found, err)
	}
	config := c.Node(0).config()
	for _, want := range []string{"max_concurrent_io: 7\n", "prof_port: ", "no_advertise: true\n"} {
		if !strings.Contains(config, want) {
			t.Errorf("no %q in the configuration", want)
		}
	}
	always := (&Cluster{opts: Options{SyncAlways: true, SyncInterval: time.Second}}).storeConfig()
	if always != "  sync_interval: always\n" {
		t.Errorf("storeConfig with SyncAlways = %q", always)
	}
}
