package rehearsal

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
)

// handshake connects a client and a server over loopback, and returns the errors of both.
func handshake(t *testing.T, client, server *tls.Config) error {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	served := make(chan error)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			err = tls.Server(conn, server).Handshake()
			_ = conn.Close()
		}
		served <- err
	}()
	conn, err := tls.Dial("tcp", listener.Addr().String(), client)
	if err == nil {
		defer conn.Close()
	}
	return errors.Join(err, <-served)
}

func TestOnlyHostsOfOneRunConnect(t *testing.T) {
	var ids [3]identity
	for i := range ids {
		id, err := newIdentity(netip.MustParseAddr("127.0.0.1"))
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = id
	}
	trusted := slices.Concat(ids[0].certificate, ids[1].certificate)
	config := func(id identity) *tls.Config {
		c, err := id.mutualTLS(trusted)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	first, second, stranger := config(ids[0]), config(ids[1]), config(ids[2])
	anonymous := config(ids[2])
	anonymous.Certificates = nil

	if err := handshake(t, first, second); err != nil {
		t.Errorf("two hosts: %v", err)
	}
	for name, ends := range map[string][2]*tls.Config{
		"a client of another run":        {stranger, first},
		"a client without a certificate": {anonymous, first},
		"a server of another run":        {first, stranger},
	} {
		if handshake(t, ends[0], ends[1]) == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
