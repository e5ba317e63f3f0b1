package natscluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"
)

// A cluster counts as hindered after so many looks in a row, with lookEvery between them. Looks are counted, and not
// the time, which a lack of CPU stretches.
const (
	hinderedAfter = 5
	lookEvery     = 100 * time.Millisecond
)

var (
	errLoopback = errors.New("the loopback interface, by which the servers of the Raft group talk, carried nothing for a while")
	errStopped  = errors.New("a signal stopped a server of the Raft group for a while")
)

// Hindered looks for what holds the servers up whatever their volumes do, until stop. That is called once, and returns what it was.
func (c *Cluster) Hindered() (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	found := make(chan error)
	go func() {
		near, far, err := loopbackPair()
		if err == nil {
			err = hindered(ctx, near, far, func() bool { return slices.ContainsFunc(c.Nodes(), (*Node).stopped) })
			_, _ = near.Close(), far.Close()
		}
		found <- err
	}()
	return func() error { cancel(); return <-found }
}

// loopbackPair is the two ends of a connection.
func loopbackPair() (near, far net.Conn, err error) {
	l, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %v", errLoopback, err)
	}
	defer l.Close()
	if near, err = net.DialTimeout("tcp", l.Addr().String(), requestWait); err != nil {
		return nil, nil, fmt.Errorf("%w: %v", errLoopback, err) // not wrapped: a volume has the same error numbers
	}
	_ = l.(*net.TCPListener).SetDeadline(time.Now().Add(requestWait))
	if far, err = l.Accept(); err != nil {
		_ = near.Close()
		return nil, nil, fmt.Errorf("%w: %v", errLoopback, err)
	}
	return near, far, nil
}

// hindered sends one byte after the other from near to far.
func hindered(ctx context.Context, near, far net.Conn, stopped func() bool) error {
	one := make([]byte, 1)
	for late, stood := 0, 0; ctx.Err() == nil; {
		if late == 0 {
			_, _ = near.Write(one) // then it does not arrive
		}
		_ = far.SetReadDeadline(time.Now().Add(lookEvery))
		if _, err := far.Read(one); err == nil {
			late = 0
			select {
			case <-ctx.Done():
			case <-time.After(lookEvery):
			}
		} else if late++; late == hinderedAfter || !errors.Is(err, os.ErrDeadlineExceeded) {
			return errLoopback
		}
		if !stopped() {
			stood = 0
		} else if stood++; stood == hinderedAfter {
			return errStopped
		}
	}
	return nil
}
