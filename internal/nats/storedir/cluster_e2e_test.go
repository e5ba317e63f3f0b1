//go:build e2e && linux

package storedir

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
)

// startCluster starts three servers and waits until the meta leader knows all of them.
func startCluster(t *testing.T, cipher server.StoreCipher) (servers []*server.Server) {
	t.Helper()
	ports := freePorts(t, 3)
	for i, port := range ports {
		opts := &server.Options{
			ServerName: fmt.Sprintf("n%d", i), Host: "127.0.0.1", Port: -1, StoreDir: t.TempDir(), JetStreamMaxStore: 1 << 30,
			Cluster: server.ClusterOpts{Name: "c", Host: "127.0.0.1", Port: port},
		}
		for _, peer := range ports {
			opts.Routes = append(opts.Routes, &url.URL{Scheme: "nats-route", Host: fmt.Sprintf("127.0.0.1:%d", peer)})
		}
		s, _ := startServer(t, opts, cipher)
		servers = append(servers, s)
	}
	waitFor(t, "the meta leader", func() bool {
		return slices.ContainsFunc(servers, func(s *server.Server) bool { return s.JetStreamIsLeader() && len(s.JetStreamClusterPeers()) == 3 })
	})
	return servers
}

func freePorts(t *testing.T, n int) (ports []int) {
	t.Helper()
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer l.Close()
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

func waitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timeout waiting for %s", what)
		}
	}
}

func TestCluster(t *testing.T) {
	for name, cipher := range map[string]server.StoreCipher{"plain": server.NoCipher, "aes": server.AES} {
		t.Run(name, func(t *testing.T) {
			servers := startCluster(t, cipher)
			js := connect(t, servers[0])
			var stream jetstream.Stream
			waitFor(t, "stream placement", func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				var err error
				stream, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Replicas: 3})
				return err == nil
			})
			_, err := stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "C"})
			must(t, err)
			for range 200 {
				_, err := js.Publish(t.Context(), "S", []byte("payload"))
				must(t, err)
			}
			terms := map[string]map[string]uint64{}
			for _, s := range servers {
				terms[s.StoreDir()] = raftTerms(t, s)
			}
			for _, s := range servers {
				s.Shutdown()
				s.WaitForShutdown()
			}
			assigned := 0 // a shutdown does not always write a meta snapshot
			for dir, terms := range terms {
				store := mustRead(t, dir, Options{Deep: true})
				checkGroups(t, store, terms, cipher != server.NoCipher)
				if usesMetaSnapshot(t, store) {
					assigned++
				}
			}
			if assigned == 0 {
				t.Error("no meta snapshot contains the stream")
			}
		})
	}
}

// raftTerms waits until s has applied all entries, and returns the terms of its groups.
func raftTerms(t *testing.T, s *server.Server) map[string]uint64 {
	t.Helper()
	terms := map[string]uint64{}
	waitFor(t, "all entries to be applied", func() bool {
		for _, groups := range *s.Raftz(&server.RaftzOptions{AccountFilter: "$G"}) {
			for name, g := range groups {
				terms[name] = g.Term
				if g.Applied != g.Committed || g.Committed != g.PIndex {
					return false
				}
			}
		}
		return len(terms) == 2
	})
	return terms
}

// checkGroups checks the Raft groups of a server with one R3 stream and one consumer.
func checkGroups(t *testing.T, store *Store, terms map[string]uint64, encrypted bool) {
	t.Helper()
	wantNoProblems(t, store)
	if len(store.Groups) != 3 || len(store.Streams) != 1 || len(store.Streams[0].Consumers) != 1 {
		t.Fatalf("got %+v, want three groups, one stream and one consumer", store)
	}
	s := store.Streams[0]
	named := s.Config != nil // in an encrypted store, only through the meta snapshot
	for _, g := range store.Groups {
		if g.Term < terms[g.Name] || g.Peers != 3 || (g.Log.Totals() == nil) != encrypted {
			t.Errorf("got %+v, want term %d and 3 peers", g, terms[g.Name])
		}
		switch g.Name[0] {
		case 'S':
			wrongSnapshot := g.Snapshot == nil || g.Snapshot.Stream == nil || g.Snapshot.Stream.Last != 200
			wrongStream := named && (s.Group != g.Name || s.Config.Replicas != 3)
			if wrongSnapshot || wrongStream {
				t.Errorf("got group %+v for stream %+v", g, s)
			}
		case 'C':
			if named && g.Asset.String() != "$G > S > C" {
				t.Errorf("got consumer group %+v", g)
			}
		}
	}
}

// usesMetaSnapshot reports whether Read took the stream from the meta snapshot: an encrypted stream
// then has a configuration, and for a plaintext one the removal of its Raft group is detected.
func usesMetaSnapshot(t *testing.T, store *Store) bool {
	t.Helper()
	s := store.Streams[0]
	if s.Cipher != Plain {
		return s.Config != nil
	}
	must(t, os.RemoveAll(filepath.Join(store.Dir, store.Groups[0].Account, "_js_", s.Group)))
	return mustRead(t, store.Dir, Options{}).Damaged.Count == 1
}
