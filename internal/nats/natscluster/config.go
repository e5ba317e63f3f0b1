package natscluster

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

// loopback is the only address that anything listens on.
const loopback = "127.0.0.1"

// room is more than any store of a test takes: the room on a volume is the
// caller's care, and without an explicit size nats-server asks the volume.
const room = 1 << 50

// ports are those that a server listens on.
type ports struct{ client, monitor, route, profile int }

// portsEach is how many ports a server has.
const portsEach = 4

func portsOf(p []int) *ports { return &ports{client: p[0], monitor: p[1], route: p[2], profile: p[3]} }

// free says whether nobody has any of the ports.
func (p *ports) free() bool {
	for _, port := range []int{p.client, p.monitor, p.route, p.profile} {
		l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", loopback, port))
		if err != nil {
			return false
		}
		_ = l.Close() // the server takes it next
	}
	return true
}

// freePorts finds so many ports that nobody listens on.
func freePorts(n int) (ports []int, err error) {
	for range n {
		l, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			return nil, fmt.Errorf("find a free port on %s: %w", loopback, err)
		}
		defer l.Close() // only when all are found, so that none is found twice
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

// config is the configuration of a server. Every duration is quoted: nats-server takes
// an unquoted one for a number in some versions.
func (n *Node) config() string {
	c := n.cluster
	var routes []string
	from, told := slices.Index(c.nodes[:], n), ""
	for to, other := range c.nodes {
		address := fmt.Sprintf("%s:%d", loopback, other.ports.Load().route)
		switch {
		case c.opts.Route != nil && to != from:
			address = c.opts.Route(from, to, address)
		case c.opts.Route != nil:
			told = fmt.Sprintf("  advertise: %q\n  no_advertise: true\n", c.opts.Route(from, to, address))
		}
		routes = append(routes, fmt.Sprintf("nats-route://route:%s@%s", c.password, address))
	}
	own := n.ports.Load()
	return fmt.Sprintf(`server_name: %q
server_tags: [ %q ]
listen: "%s:%d"
http: "%s:%d"
max_payload: 8MB
accounts {
  %s { jetstream: enabled, users: [ { user: bench, password: %q } ] }
  SYSTEM { users: [ { user: system, password: %q } ] }
}
system_account: SYSTEM
%scluster {
  name: %q
  listen: "%s:%d"
  compression: off
%s  authorization { user: route, password: %q, timeout: 10 }
  routes: [ %s ]
}
jetstream {
  store_dir: "."
  max_file_store: %d
  max_memory_store: 64MB
%s}
`, n.Name, n.Name, loopback, own.client, loopback, own.monitor, Account, c.password, c.password,
		c.profiling(own), c.name, loopback, own.route, told, c.password, strings.Join(routes, ", "),
		int64(room), c.storeConfig())
}

// profiling is the line of a profiled server, empty for another.
func (c *Cluster) profiling(own *ports) string {
	if !c.opts.Profiled {
		return ""
	}
	return fmt.Sprintf("prof_port: %d\n", own.profile)
}

// storeConfig are the lines of the configuration that differ among clusters.
func (c *Cluster) storeConfig() string {
	var b strings.Builder
	if c.opts.Slots > 0 {
		fmt.Fprintf(&b, "  max_concurrent_io: %d\n", c.opts.Slots)
	}
	if c.opts.MaxOutstandingCatchup > 0 {
		fmt.Fprintf(&b, "  max_outstanding_catchup: %d\n", c.opts.MaxOutstandingCatchup)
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
