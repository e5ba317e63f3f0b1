// Package testcluster runs a JetStream cluster of nats-server processes on the loopback
// interface, or one server of a cluster that spans several hosts. The servers exit when the process that started them does.
//
// Each server runs with its store as the working directory. The store is opened once and never
// accessed by path again. The configuration contains credentials, so it is passed through a pipe
// and never written to a file.
package testcluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles/workload"
)

// Size is the number of servers in the clusters of the probes, and the fewest that survive the loss of one.
const Size = 3

// Account is the account in which streams are created.
const Account = "BENCH"

// Options configures a cluster.
type Options struct {
	// Program is a nats-server binary; empty means the embedded nats-server.
	Program string
	// Stores has the store directory of each server, which must exist. Renaming or replacing one after
	// Start does not affect the server.
	Stores []string
	// Inherit lists files that each server keeps open until it exits.
	Inherit []*os.File
	// MaxConcurrentIO is max_concurrent_io. 0 omits the setting, which older servers reject.
	MaxConcurrentIO int
	// Cipher is chacha or aes, or empty for none.
	Cipher string
	// Key is that of the Cipher. If it is zero, a random key is used.
	Key natsfs.Key `json:"-"`
	// MaxCatchup is max_outstanding_catchup in bytes, or 0 for the default.
	MaxCatchup int64 `json:",omitempty"`
	// Member, if set, makes the only server a member of a cluster whose other servers are started elsewhere. Otherwise an
	// only server runs without a cluster.
	Member *Member `json:"-"`
	// SyncAlways sets sync_interval: always. Otherwise SyncInterval is used; 0 means the default of
	// 2 minutes.
	SyncAlways   bool
	SyncInterval time.Duration
	// Environment lists extra environment variables, such as GOMEMLIMIT=2GiB.
	Environment []string
	// Profiled enables the profiling port; see Node.HeapProfile.
	Profiled bool
	// SlowLogThreshold is the threshold above which the embedded server logs slow read loops and internal
	// subscriptions. 0 means 2s, which external programs always use.
	SlowLogThreshold time.Duration
	// Logs optionally receive the first servers' unmodified stderr, across restarts. Writes must not
	// fail. The output is complete once the server has exited.
	Logs []io.Writer
	// Route, if set, is called when server from starts and returns the address at which it reaches
	// server to, so that a proxy can be inserted. If from equals to, it returns the
	// address that the server advertises.
	Route func(from, to int, address string) string `json:"-"`
}

// Cluster is a running cluster. Its methods are safe for concurrent use, except WaitFormed.
type Cluster struct {
	opts     Options
	name     string
	password string
	key      string
	nodes    []*Node
	launches int
	launched time.Time // time of the last launch
	formed   bool      // the cluster has formed at least once
}

// Start starts the servers. Use WaitFormed to wait until they form a cluster.
func Start(ctx context.Context, opts Options) (*Cluster, error) {
	c := &Cluster{opts: opts, name: NewName(), password: randomHex(16)}
	if opts.Cipher != "" {
		c.key = cmp.Or(opts.Key, natsfs.NewKey()).Text()
	}
	first := 0
	if opts.Member != nil {
		c.name = opts.Member.Cluster
		first = opts.Member.Index
	}
	var err error
	for i, store := range opts.Stores {
		n := &Node{cluster: c, Name: ServerName(c.name, first+i)}
		if i < len(opts.Logs) {
			n.logWriter = opts.Logs[i]
		}
		c.nodes = append(c.nodes, n)
		err = errors.Join(err, n.openStore(store))
	}
	if err == nil {
		err = c.launch()
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
		defer cancel()
		return nil, errors.Join(err, c.Close(ctx))
	}
	return c, nil
}

// NewName returns a name that no other cluster has.
func NewName() string { return "storebench-" + randomHex(4) }

// ServerName returns the name of server i of a cluster.
func ServerName(cluster string, i int) string { return fmt.Sprintf("%s-%d", cluster, i) }

// SetStorage sets the options that follow from the settings of a server, for a version of nats-server. The empty version is
// the embedded one.
func (o *Options) SetStorage(server workload.Server, version string) {
	if version == "" || natsfs.HasMaxConcurrentIO(version) {
		o.MaxConcurrentIO = server.Semaphore
	}
	o.SyncAlways = server.SyncAlways()
	if server.Encrypted() {
		o.Cipher = server.Cipher
	}
}

// launch starts all servers on free ports.
func (c *Cluster) launch() error {
	free, err := freePorts(portsPerServer * len(c.nodes))
	if err != nil {
		return err
	}
	c.launches++
	c.launched = time.Now()
	for i, n := range c.nodes {
		n.ports.Store(newPorts(free[portsPerServer*i:]))
	}
	for _, n := range c.nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	return nil
}

// maxLaunches limits the attempts to start the servers. Another process can take a port between
// freePorts and the server's bind.
const maxLaunches = 3

// relaunch restarts the servers on new ports and clears their logs.
func (c *Cluster) relaunch(ctx context.Context) error {
	if err := c.killAll(ctx); err != nil {
		return err
	}
	for _, n := range c.nodes {
		n.mu.Lock()
		n.log = nil
		n.mu.Unlock()
	}
	return c.launch()
}

// randomHex returns the given number of random bytes in hexadecimal.
func randomHex(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// Node returns server i, counted from 0.
func (c *Cluster) Node(i int) *Node { return c.nodes[i] }

// Nodes returns all servers.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// JetStream returns a client of server i in Account, whose requests have a timeout unless their context has one.
func (c *Cluster) JetStream(i int, timeout time.Duration) (jetstream.JetStream, error) {
	const systemAccount = false
	nc, err := c.Connect(i, systemAccount)
	if err != nil {
		return nil, err
	}
	return jetstream.New(nc, jetstream.WithDefaultTimeout(timeout))
}

// Connect returns a client that connects only to server i, in the system account if system is true
// and in Account otherwise.
func (c *Cluster) Connect(i int, system bool, options ...nats.Option) (*nats.Conn, error) {
	user := "bench"
	if system {
		user = "system"
	}
	options = append([]nats.Option{
		nats.UserInfo(user, c.password), nats.Name("storebench"), nats.NoEcho(), nats.IgnoreDiscoveredServers(),
		nats.MaxReconnects(-1), nats.ReconnectWait(50 * time.Millisecond), nats.ReconnectJitter(0, 0),
		nats.Timeout(requestTimeout),
	}, options...)
	nc, err := nats.Connect(fmt.Sprintf("nats://%s:%d", loopback, c.nodes[i].ports.Load().client), options...)
	if err != nil {
		return nil, fmt.Errorf("connect to server %d of the cluster: %w", i, err)
	}
	return nc, nil
}

// Close kills the servers and waits until they exit. If ctx ends first, it returns a StillRunningError.
func (c *Cluster) Close(ctx context.Context) error {
	err := c.killAll(ctx)
	for _, n := range c.nodes {
		n.closeStore()
	}
	return err
}

// killAll is like Close, but keeps the stores open for a restart.
func (c *Cluster) killAll(ctx context.Context) error {
	for _, n := range c.nodes {
		n.kill()
	}
	var running []int
	for i, n := range c.nodes {
		if n.waitExit(ctx) != nil {
			running = append(running, i)
		}
	}
	if running != nil {
		return &StillRunningError{running}
	}
	return nil
}

// ErrStillRunning means that a killed server did not exit in time, because it is blocked on a hung
// volume or starved of CPU.
var ErrStillRunning = errors.New("timed out waiting for a killed nats-server to exit")

// StillRunningError lists the servers that were still running when Close timed out.
type StillRunningError struct{ Nodes []int }

func (e *StillRunningError) Error() string {
	return fmt.Sprintf("%v: servers %v", ErrStillRunning, e.Nodes)
}

// Unwrap returns ErrStillRunning.
func (e *StillRunningError) Unwrap() error { return ErrStillRunning }
