package monitor

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestFoundRefusesOtherHosts uses a multicast address, to which the kernel
// rejects TCP connections, so no packet is sent even if the check is broken.
func TestFoundRefusesOtherHosts(t *testing.T) {
	for _, address := range []string{
		"http://233.252.0.1:8222",
		"https://233.252.0.1:8222",
		"https://127.0.0.1:1@233.252.0.1/x",
		"http://[::ffff:233.252.0.1]:8222",
	} {
		s, err := NewDiscoveredServer(address)
		if err != nil {
			t.Fatalf("Found(%q): %v", address, err)
		}
		if _, err := s.Varz(t.Context()); !errors.Is(err, errNotLocal) {
			t.Errorf("%s: got %v, want %v", address, err, errNotLocal)
		}
	}
}

// TestFoundResolvesNames checks that the resolved IP is tested, not the host name.
func TestFoundResolvesNames(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"server_id":"N"}`)
	}))
	defer server.Close()
	s, err := NewDiscoveredServer(strings.Replace(server.URL, "127.0.0.1", "localhost", 1))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Varz(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestRequireLocal calls the check directly and opens no connection.
func TestRequireLocal(t *testing.T) {
	tests := map[string]error{
		"127.0.0.1:8222":          nil,
		"127.0.1.1:8222":          nil,
		"[::1]:8222":              nil,
		"[::ffff:127.0.0.1]:8222": nil,
		"203.0.113.7:8222":        errNotLocal,
		"169.254.169.254:80":      errNotLocal,
		"[2001:db8::7]:8222":      errNotLocal,
		"[fe80::1%eth0]:8222":     errNotLocal,
		"0.0.0.0:8222":            errNotLocal,
		"localhost:8222":          errNotLocal, // not resolved
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, addr := range addrs {
		if own, ok := addr.(*net.IPNet); ok {
			tests[net.JoinHostPort(own.IP.String(), "8222")] = nil
		}
	}
	for address, want := range tests {
		if got := requireLocal("tcp", address, nil); !errors.Is(got, want) {
			t.Errorf("requireLocal(%q) = %v, want %v", address, got, want)
		}
	}
}
