package natscluster

import (
	"io"
	"net"
	"testing"
	"time"
)

// startEchoServer starts a TCP startEchoServer server and returns its address.
func startEchoServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return l.Addr().String()
}

// Only traffic to or from the link's server is proxied, and throttling loses no data.
func TestLink(t *testing.T) {
	l, err := NewLink(0)
	if err != nil {
		t.Fatal(err)
	}
	address := startEchoServer(t)
	if got := l.Route(1, 2, address); got != address {
		t.Errorf("Route(1, 2) = %s, want %s", got, address)
	}
	if own, others := l.Route(0, 0, address), l.Route(2, 0, address); own == address || own != others {
		t.Errorf("Route(0, 0) = %s and Route(2, 0) = %s, want the same proxy address", own, others)
	}
	const speed, size = 1 << 20, 128 << 10
	l.Throttle(speed, 20*time.Millisecond)
	done := make(chan error, 2)
	for range cap(done) {
		go func() { done <- roundTrip(l.Route(0, 1, address), size) }()
	}
	for range cap(done) {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if err := roundTrip(l.Route(0, 1, address), 1); err == nil {
		t.Error("round trip succeeded after Close")
	}
}

// roundTrip sends the given number of bytes and waits for their echo.
func roundTrip(address string, bytes int64) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	go func() { _, _ = c.Write(make([]byte, bytes)) }() // a failed write fails the read
	_, err = io.CopyN(io.Discard, c, bytes)
	return err
}
