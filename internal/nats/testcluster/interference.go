package testcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"
)

// Interference is reported after maxFailedPolls consecutive failures. Counting polls instead of
// elapsed time avoids false alarms under CPU starvation.
const (
	maxFailedPolls           = 5
	interferencePollInterval = 100 * time.Millisecond
)

var (
	errLoopbackStalled = errors.New("the loopback interface stalled, delaying the test cluster")
	errServerStopped   = errors.New("a signal stopped a server of the test cluster")
)

// WatchInterference starts watching for delays that are unrelated to storage: a stalled loopback interface
// or a stopped server. Call stop exactly once; it returns the interference found, or nil.
func (c *Cluster) WatchInterference() (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error)
	go func() {
		client, server, err := loopbackPair()
		if err == nil {
			err = detectInterference(ctx, client, server, func() bool { return slices.ContainsFunc(c.Nodes(), (*Node).stopped) })
			_ = client.Close()
			_ = server.Close()
		}
		result <- err
	}()
	return func() error { cancel(); return <-result }
}

// loopbackPair returns both ends of a loopback connection.
func loopbackPair() (client, server net.Conn, err error) {
	l, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %v", errLoopbackStalled, err)
	}
	defer l.Close()
	client, err = net.DialTimeout("tcp", l.Addr().String(), requestTimeout)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %v", errLoopbackStalled, err) // not wrapped, or the errno could be mistaken for a volume error
	}
	_ = l.(*net.TCPListener).SetDeadline(time.Now().Add(requestTimeout))
	server, err = l.Accept()
	if err != nil {
		_ = client.Close()
		return nil, nil, fmt.Errorf("%w: %v", errLoopbackStalled, err)
	}
	return client, server, nil
}

// detectInterference sends single bytes from client to server and polls stopped until ctx ends.
func detectInterference(ctx context.Context, client, server net.Conn, stopped func() bool) error {
	buf := make([]byte, 1)
	var timeouts, stoppedPolls int // consecutive
	for ctx.Err() == nil {
		if timeouts == 0 {
			_, _ = client.Write(buf) // a failed write shows up as a read timeout
		}
		_ = server.SetReadDeadline(time.Now().Add(interferencePollInterval))
		if _, err := server.Read(buf); err == nil {
			timeouts = 0
			select {
			case <-ctx.Done():
			case <-time.After(interferencePollInterval):
			}
		} else {
			timeouts++
			if timeouts == maxFailedPolls || !errors.Is(err, os.ErrDeadlineExceeded) {
				return errLoopbackStalled
			}
		}
		if stopped() {
			stoppedPolls++
		} else {
			stoppedPolls = 0
		}
		if stoppedPolls == maxFailedPolls {
			return errServerStopped
		}
	}
	return nil
}
