package testcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"

	"storebench/internal/nats/monitor"
)

// Group is one server's view of a Raft group.
type Group = monitor.Group

// ErrNoRaftz is returned by servers that have no such endpoint.
var ErrNoRaftz = errors.New("this nats-server has no /raftz (added in 2.10.18)")

// MonitorURL returns the URL of the server's monitoring port.
func (n *Node) MonitorURL() string {
	return fmt.Sprintf("http://%s:%d", loopback, n.ports.Load().monitor)
}

// query makes a monitoring request with requestTimeout.
func query[T any](
	ctx context.Context, n *Node, request func(*monitor.Server, context.Context) (T, error),
) (response T, err error) {
	server, err := monitor.NewServer(n.MonitorURL())
	if err != nil {
		return response, err
	}
	server.Name = n.Name
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return request(server, ctx)
}

// Raftz returns the Raft groups of Account's streams and consumers by name. The endpoint takes each
// group's lock, so its latency reflects lock contention.
func (n *Node) Raftz(ctx context.Context) (map[string]Group, error) { return n.raftz(ctx, Account) }

// MetaRaftz returns the server's view of the meta group, keyed by its name.
func (n *Node) MetaRaftz(ctx context.Context) (map[string]Group, error) { return n.raftz(ctx, "") }

// raftz returns the Raft groups of account, or the meta group if account is empty.
func (n *Node) raftz(ctx context.Context, account string) (map[string]Group, error) {
	groups, err := query(ctx, n, func(s *monitor.Server, ctx context.Context) (map[string]Group, error) {
		return s.Raftz(ctx, account)
	})
	if errors.Is(err, monitor.ErrNoEndpoint) {
		return nil, ErrNoRaftz
	}
	return groups, err
}

// clusterInfo describes a Raft group. Only the leader reports Replicas.
type clusterInfo struct {
	Leader   string            `json:"leader"`
	Replicas []monitor.Replica `json:"replicas"`
}

// metaInfo returns this server's view of the meta group.
func (n *Node) metaInfo(ctx context.Context) (clusterInfo, error) {
	m, err := query(ctx, n, (*monitor.Server).Meta)
	if err != nil {
		return clusterInfo{}, err
	}
	if m == nil {
		return clusterInfo{}, errors.New("the server has no meta group yet")
	}
	return clusterInfo{m.Leader, m.Replicas}, nil
}

// MetaLeader returns the meta leader according to this server, or "" if there is none.
func (n *Node) MetaLeader(ctx context.Context) (string, error) {
	m, err := n.metaInfo(ctx)
	return m.Leader, err
}

// Healthy reports whether the server passes the health check of a startup probe: it is current in all its Raft groups.
func (n *Node) Healthy(ctx context.Context) bool {
	health, err := query(ctx, n, (*monitor.Server).Healthz)
	return err == nil && health.Reasons() == nil
}

// Streams returns this server's replicas of the streams in Account.
func (n *Node) Streams(ctx context.Context) ([]monitor.Stream, error) {
	jsz, err := query(ctx, n, (*monitor.Server).Jsz)
	if err != nil {
		return nil, err
	}
	for _, account := range jsz.Accounts {
		if account.Name == Account {
			return account.Streams, nil
		}
	}
	return nil, nil
}

// StreamState is the state of one replica of a stream.
type StreamState = monitor.StreamState

// Stream returns the state of this server's replica of a stream in Account, or the zero value if it
// has none.
func (n *Node) Stream(ctx context.Context, name string) (StreamState, error) {
	streams, err := n.Streams(ctx)
	for _, s := range streams {
		if s.Name == name {
			return s.State, nil
		}
	}
	return StreamState{}, err
}

// Memory is a server's memory usage in bytes.
type Memory struct {
	Resident int64
	Files    int64 // file-backed part of Resident, which is only the executable
}

// HeapProfile returns a heap profile of a Profiled server, in pprof format or as text that ends
// with the runtime's MemStats.
func (n *Node) HeapProfile(ctx context.Context, text bool) (profile []byte, err error) {
	if text {
		return n.fetchHeap(ctx, "debug=1")
	}
	return n.fetchHeap(ctx, "")
}

// CollectGarbage runs a garbage collection in a Profiled server.
func (n *Node) CollectGarbage(ctx context.Context) error {
	_, err := n.fetchHeap(ctx, "gc=1")
	return err
}

func (n *Node) fetchHeap(ctx context.Context, query string) (profile []byte, err error) {
	host := fmt.Sprintf("%s:%d", loopback, n.ports.Load().profile)
	u := &url.URL{Scheme: "http", Host: host, Path: "/debug/pprof/heap", RawQuery: query}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = monitor.Fetch(ctx, u, func(response io.Reader) error {
		profile, err = io.ReadAll(response)
		return err
	})
	return profile, err
}
