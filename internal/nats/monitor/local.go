package monitor

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"syscall"
)

// localClient is the client for discovered servers. Any user can start a process that
// looks like a nats-server, so its address is untrusted and the client connects
// only to this machine. It bypasses proxies and skips certificate verification,
// since the certificate is usually for the server's public name. No credentials
// are sent, and responses are trusted no more than those over plain HTTP.
var localClient = newClient(&http.Transport{
	DialContext:     (&net.Dialer{Control: requireLocal}).DialContext,
	TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
})

var errNotLocal = errors.New("not an address of this machine")

// requireLocal is a net.Dialer.Control function that rejects addresses of other
// machines. It runs for each resolved IP, before any packet is sent to it.
func requireLocal(_, address string, _ syscall.RawConn) error {
	target, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("%w: %w", errNotLocal, err)
	}
	ip := target.Addr().Unmap()
	if ip.IsLoopback() {
		return nil
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return fmt.Errorf("list the addresses of this machine: %w", err)
	}
	for _, addr := range addrs {
		// An IP with a zone never matches: on another link, the same
		// link-local address can belong to another machine.
		if own, err := netip.ParsePrefix(addr.String()); err == nil && own.Addr() == ip {
			return nil
		}
	}
	return errNotLocal
}
