package testcluster

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
)

// Member describes one server of a cluster that spans several hosts. Its routes are the only listener beyond loopback, and
// accept only peers that have one of the Trusted certificates.
type Member struct {
	Cluster string // from NewName
	Index   int    // in Routes
	// Routes has the address on which each server listens for the others.
	Routes []netip.AddrPort
	// Tags are further server tags, for the placement of streams.
	Tags []string
	// Certificate, Key and Trusted are PEM files. The server opens them again by their descriptors, so they need no name.
	Certificate, Key, Trusted *os.File
}

// files returns what the server must inherit. m may be nil.
func (m *Member) files() []*os.File {
	if m == nil {
		return nil
	}
	return []*os.File{m.Certificate, m.Key, m.Trusted}
}

// config returns the cluster block of a server that inherits some other files before its own. For routes, nats-server
// always verifies the certificates of both sides.
func (m *Member) config(otherFiles int) string {
	var routes []string
	for _, address := range m.Routes {
		routes = append(routes, fmt.Sprintf(`"nats-route://%s"`, address))
	}
	first := firstInherited + otherFiles
	return fmt.Sprintf(`cluster {
  name: %q
  listen: "%s"
  no_advertise: true
  tls { cert_file: "/dev/fd/%d", key_file: "/dev/fd/%d", ca_file: "/dev/fd/%d", verify: true, timeout: 10 }
  routes: [ %s ]
}
`, m.Cluster, m.Routes[m.Index], first, first+1, first+2, strings.Join(routes, ", "))
}
