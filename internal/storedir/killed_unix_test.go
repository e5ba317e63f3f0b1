//go:build unix

package storedir

import (
	"context"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/natscluster"
	"storebench/internal/slowvolume/slowtest"
)

// TestClusterKilled reads the stores of three servers that were killed: each replica has
// what the leader said, and each group's log the entries that its server said.
func TestClusterKilled(t *testing.T) {
	slowtest.Long(t)
	programs(t, func(t *testing.T, program string) {
		opts := natscluster.Options{Program: program}
		for i := range opts.Stores {
			opts.Stores[i] = t.TempDir()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c, err := natscluster.Start(ctx, opts)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := c.Close(context.WithoutCancel(ctx)); err != nil {
				t.Error(err)
			}
		})
		if _, err := c.WaitFormed(ctx); err != nil {
			t.Fatal(err)
		}
		said := replicated(t, c)
		var groups []map[string]natscluster.Group
		for _, n := range c.Nodes() {
			groups = append(groups, quiet(t, n))
		}
		for _, n := range c.Nodes() {
			if err := n.Kill(ctx); err != nil {
				t.Fatal(err)
			}
		}
		for i, dir := range opts.Stores {
			before := fingerprint(t, dir)
			for name, s := range deep(t, dir) {
				got := told(s)
				got.Consumers, got.Pending, got.Delivered, got.AckFloor = 1, said.Pending, said.Delivered, said.AckFloor // a replica writes them later
				if got != said || s.Group == "" {
					t.Errorf("server %d, %s: %+v of group %q, the leader said %+v", i, name, got, s.Group, said)
				}
			}
			requireEntries(t, read(t, dir, Options{Deep: true}), groups[i])
			if fingerprint(t, dir) != before {
				t.Errorf("the store of server %d is not as it was", i)
			}
		}
	})
}

// replicated makes a stream of three replicas and returns what its leader says.
func replicated(t *testing.T, c *natscluster.Cluster) want {
	t.Helper()
	nc, err := c.Connect(0, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	stream := replicatedStream(t, js)
	for n := range 300 {
		if _, err := js.Publish(t.Context(), fmt.Sprintf("s.%d", n%7), make([]byte, n)); err != nil {
			t.Fatal(err)
		}
	}
	for _, seq := range []uint64{17, 18, 250} {
		if err := stream.DeleteMsg(t.Context(), seq); err != nil {
			t.Fatal(err)
		}
	}
	return ask(t, stream)
}

// quiet are a server's groups once it has carried out all that is in their logs.
func quiet(t *testing.T, n *natscluster.Node) (groups map[string]natscluster.Group) {
	t.Helper()
	await(t, "quiet", func() bool {
		var err error
		if groups, err = n.Raftz(t.Context()); err != nil || len(groups) != 2 {
			return false
		}
		for _, g := range groups {
			if g.Applied != g.Committed || g.Committed != g.PIndex || g.PIndex == 0 { // a first entry is on its way
				return false
			}
		}
		return true
	})
	time.Sleep(100 * time.Millisecond) // blocks are written up to 8 ms late
	return groups
}

func requireEntries(t *testing.T, store *Store, said map[string]natscluster.Group) {
	t.Helper()
	found := 0
	for _, g := range store.Groups {
		want, known := said[g.Name]
		if !known {
			continue
		}
		found++
		var snapshot uint64
		if g.Snapshot != nil {
			snapshot = g.Snapshot.Index
		}
		if g.Entries == nil || *g.Entries != want.PIndex-snapshot || g.Term != want.Term || g.Peers != 3 {
			t.Errorf("%s: %+v; the server said term %d, last entry %d, snapshot of %d", g.Name, g, want.Term, want.PIndex, snapshot)
		}
	}
	if found != len(said) {
		t.Errorf("%d of %d groups", found, len(said))
	}
}

// TestFindPipe: a pipe in the place of the store is not waited for.
func TestFindPipe(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, storeName), 0o600); err != nil {
		t.Fatal(err)
	}
	if found, err := Find(dir); err == nil {
		t.Errorf("%s is taken for a store", found)
	}
}
