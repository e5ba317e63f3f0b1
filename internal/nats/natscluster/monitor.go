package natscluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"

	"storebench/internal/nats/monitor"
)

// Group is a Raft group as one server sees it.
type Group = monitor.Group

// ErrNoRaftz is returned by servers that have no such endpoint.
var ErrNoRaftz = errors.New("this nats-server has no /raftz (2.10.18 and later have)")

// MonitorURL is the server's monitoring port.
func (n *Node) MonitorURL() string {
	return fmt.Sprintf("http://%s:%d", loopback, n.ports.Load().monitor)
}

// asked is what a server answers to a question within requestWait.
func asked[T any](ctx context.Context, n *Node, question func(*monitor.Server, context.Context) (T, error)) (answer T, err error) {
	server, err := monitor.At(n.MonitorURL())
	if err != nil {
		return answer, err
	}
	server.Name = n.Name
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	return question(server, ctx)
}

// Raftz returns the Raft groups of Account's streams and consumers on this server
// by their names. It takes each group's lock, so how long it takes to answer shows
// how long that is held.
func (n *Node) Raftz(ctx context.Context) (map[string]Group, error) { return n.raftz(ctx, Account) }

// MetaRaftz is the meta group on this server.
func (n *Node) MetaRaftz(ctx context.Context) (map[string]Group, error) { return n.raftz(ctx, "") }

func (n *Node) raftz(ctx context.Context, account string) (map[string]Group, error) {
	groups, err := asked(ctx, n, func(s *monitor.Server, ctx context.Context) (map[string]Group, error) { return s.Raftz(ctx, account) })
	if errors.Is(err, monitor.ErrNoEndpoint) {
		return nil, ErrNoRaftz
	}
	return groups, err
}

// members are a Raft group as its leader tells of it to operators; other servers
// name the leader alone.
type members struct {
	Leader   string            `json:"leader"`
	Replicas []monitor.Replica `json:"replicas"`
}

func (n *Node) meta(ctx context.Context) (members, error) {
	m, err := asked(ctx, n, (*monitor.Server).Meta)
	if err != nil {
		return members{}, err
	}
	if m == nil {
		return members{}, errors.New("it has no meta group yet")
	}
	return members{m.Leader, m.Replicas}, nil
}

// MetaLeader is the server that leads the meta group, as this one sees it; empty
// without one.
func (n *Node) MetaLeader(ctx context.Context) (string, error) {
	m, err := n.meta(ctx)
	return m.Leader, err
}

// StreamState is what a server itself holds of a stream.
type StreamState = monitor.StreamState

// Stream returns what this server holds of a stream of Account, whoever leads it; all
// zero where it does not have the stream.
func (n *Node) Stream(ctx context.Context, name string) (StreamState, error) {
	jsz, err := asked(ctx, n, (*monitor.Server).Jsz)
	if err != nil {
		return StreamState{}, err
	}
	for _, account := range jsz.Accounts {
		for _, s := range account.Streams {
			if account.Name == Account && s.Name == name {
				return s.State, nil
			}
		}
	}
	return StreamState{}, nil
}

// Pending is how many bytes wait on this server to be sent to another one, over all routes
// between the two.
func (n *Node) Pending(ctx context.Context, to *Node) (bytes int64, err error) {
	routes, err := asked(ctx, n, (*monitor.Server).Routez)
	if err != nil {
		return 0, err
	}
	for _, r := range routes.Routes {
		if r.Remote == to.Name {
			bytes += r.Pending
		}
	}
	return bytes, nil
}

// Memory is what a server has of the machine's, in bytes.
type Memory struct {
	Resident int64
	Files    int64 // what of it are pages of files: the program itself, as nats-server maps no other
}

// Reads are how many bytes a server has read; zero where that is not known.
type Reads struct {
	Files  int64 // from files, page cache included
	Device int64 // what of it came from a device
}

// Sub is what was read since; zero where either is not known.
func (r Reads) Sub(before Reads) Reads {
	if r == (Reads{}) || before == (Reads{}) {
		return Reads{}
	}
	return Reads{r.Files - before.Files, r.Device - before.Device}
}

// HeapProfile returns a heap profile of a Profiled server, as Go writes it or, with text,
// as one that ends with the runtime's own figures.
func (n *Node) HeapProfile(ctx context.Context, text bool) ([]byte, error) {
	if text {
		return n.heap(ctx, "debug=1")
	}
	return n.heap(ctx, "")
}

// CollectGarbage has a Profiled server collect its garbage, and returns when that is done.
func (n *Node) CollectGarbage(ctx context.Context) error {
	_, err := n.heap(ctx, "gc=1")
	return err
}

func (n *Node) heap(ctx context.Context, query string) (profile []byte, err error) {
	at := &url.URL{Scheme: "http", Host: fmt.Sprintf("%s:%d", loopback, n.ports.Load().profile), Path: "/debug/pprof/heap", RawQuery: query}
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	err = monitor.Fetch(ctx, at, func(answer io.Reader) error {
		profile, err = io.ReadAll(answer)
		return err
	})
	return profile, err
}
