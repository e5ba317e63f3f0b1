package testcluster

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

// loopback is the only address that the servers listen on, except for the routes of a Member.
const loopback = "127.0.0.1"

// maxFileStore is effectively unlimited. The caller manages free space, and without an explicit
// limit nats-server would derive one from the volume.
const maxFileStore = 1 << 50

// ports are the listen ports of a server.
type ports struct{ client, monitor, route, profile int }

const portsPerServer = 4

// newPorts assigns the first portsPerServer port numbers of p.
func newPorts(p []int) *ports { return &ports{client: p[0], monitor: p[1], route: p[2], profile: p[3]} }

// free reports whether all the ports are unused.
func (p *ports) free() bool {
	for _, port := range []int{p.client, p.monitor, p.route, p.profile} {
		l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", loopback, port))
		if err != nil {
			return false
		}
		_ = l.Close()
	}
	return true
}

// freePorts returns n unused ports.
func freePorts(n int) (ports []int, err error) {
	for range n {
		l, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			return nil, fmt.Errorf("find a free port on %s: %w", loopback, err)
		}
		defer l.Close() // held until the end, so that the ports are distinct
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

// config returns the server's configuration. Durations are quoted, because some versions of
// nats-server parse an unquoted one as a number.
func (n *Node) config() string {
	c := n.cluster
	tags := []string{n.Name}
	var cluster string
	switch {
	case c.opts.Member != nil:
		tags = append(tags, c.opts.Member.Tags...)
		cluster = c.opts.Member.config(len(c.opts.Inherit))
	case len(c.nodes) > 1:
		cluster = n.clusterConfig()
	}
	own := n.ports.Load()
	return fmt.Sprintf(`server_name: %q
server_tags: [ "%s" ]
listen: "%s:%d"
http: "%s:%d"
max_payload: 8MB
accounts {
  %s { jetstream: enabled, users: [ { user: bench, password: %q } ] }
  SYSTEM { users: [ { user: system, password: %q } ] }
}
system_account: SYSTEM
%s%sjetstream {
  store_dir: "."
  max_file_store: %d
  max_memory_store: 64MB
%s}
`, n.Name, strings.Join(tags, `", "`), loopback, own.client, loopback, own.monitor, Account, c.password, c.password,
		c.profilingConfig(own), cluster, int64(maxFileStore), c.storeConfig())
}

// clusterConfig returns the cluster block of a server whose peers are on loopback.
func (n *Node) clusterConfig() string {
	c := n.cluster
	var routes []string
	from := slices.Index(c.nodes, n)
	advertise := ""
	for to, other := range c.nodes {
		address := fmt.Sprintf("%s:%d", loopback, other.ports.Load().route)
		switch {
		case c.opts.Route != nil && to != from:
			address = c.opts.Route(from, to, address)
		case c.opts.Route != nil:
			advertise = fmt.Sprintf("  advertise: %q\n  no_advertise: true\n", c.opts.Route(from, to, address))
		}
		routes = append(routes, fmt.Sprintf("nats-route://route:%s@%s", c.password, address))
	}
	return fmt.Sprintf(`cluster {
  name: %q
  listen: "%s:%d"
  compression: off
%s  authorization { user: route, password: %q, timeout: 10 }
  routes: [ %s ]
}
`, c.name, loopback, n.ports.Load().route, advertise, c.password, strings.Join(routes, ", "))
}

// profilingConfig returns the prof_port line, or "" if profilingConfig is off.
func (c *Cluster) profilingConfig(own *ports) string {
	if !c.opts.Profiled {
		return ""
	}
	return fmt.Sprintf("prof_port: %d\n", own.profile)
}

// storeConfig returns the lines of the jetstream block that depend on Options.
func (c *Cluster) storeConfig() string {
	var b strings.Builder
	if c.opts.MaxConcurrentIO > 0 {
		fmt.Fprintf(&b, "  max_concurrent_io: %d\n", c.opts.MaxConcurrentIO)
	}
	if c.opts.MaxCatchup > 0 {
		fmt.Fprintf(&b, "  max_outstanding_catchup: %d\n", c.opts.MaxCatchup)
	}
	if c.opts.Cipher != "" {
		fmt.Fprintf(&b, "  cipher: %s\n  key: %q\n", c.opts.Cipher, c.key)
	}
	switch {
	case c.opts.SyncAlways:
		b.WriteString("  sync_interval: always\n")
	case c.opts.SyncInterval > 0:
		fmt.Fprintf(&b, "  sync_interval: %q\n", c.opts.SyncInterval)
	}
	return b.String()
}
