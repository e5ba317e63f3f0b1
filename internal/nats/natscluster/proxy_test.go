package natscluster

import (
	"io"
	"net"
	"testing"
	"time"
)

// echo is a server that sends back what it gets.
func echo(t *testing.T) string {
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
	address := echo(t)
	if got := l.Route(1, 2, address); got != address {
		t.Errorf("servers 1 and 2 find each other at %s, want %s", got, address)
	}
	if own, others := l.Route(0, 0, address), l.Route(2, 0, address); own == address || own != others {
		t.Errorf("server 0 says that it is at %s, the others find it at %s", own, others)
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
		t.Error("it carries something after its end")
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
