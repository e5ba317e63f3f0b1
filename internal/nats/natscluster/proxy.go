package natscluster

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// Link is the way between one server of a cluster and the others. It is as fast as this
// machine until Slow makes it slower. All connections share it, as they share the network
// card of a server.
type Link struct {
	node   int
	relays [Size]*relay     // in front of each server
	speeds [2]*rate.Limiter // to the server, and from it
	delay  atomic.Int64     // in nanoseconds
	closed chan struct{}
	ended  sync.WaitGroup
}

const (
	// carried is how many bytes a connection has read at once at most, and held how many
	// such pieces may be on their way: so much that a fast way with a long delay is not
	// held up.
	carried, held = 16 << 10, 1024
	// taken is how many bytes the system keeps for us of what a server sends: few, so that
	// what a slow way does not take waits in the server, where it can be seen.
	taken = 128 << 10
)

// NewLink makes the way of a server, 0 to Size-1. Its Route is for Options.Route.
func NewLink(node int) (*Link, error) {
	l := &Link{node: node, closed: make(chan struct{})}
	for i := range l.speeds {
		l.speeds[i] = rate.NewLimiter(rate.Inf, carried)
	}
	for to := range l.relays {
		listener, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			return nil, errors.Join(fmt.Errorf("listen between the servers: %w", err), l.Close())
		}
		l.relays[to] = &relay{Listener: listener}
		l.ended.Go(func() { l.accept(to) })
	}
	return l, nil
}

// Slow lets so many bytes a second pass each way, 0 for any number, and keeps each for a
// time. Connections that are there already feel it, too.
func (l *Link) Slow(speed int64, delay time.Duration) {
	limit := rate.Inf
	if speed > 0 {
		limit = rate.Limit(speed)
	}
	for _, s := range l.speeds {
		s.SetLimit(limit)
		s.SetBurst(burst(speed))
	}
	l.delay.Store(int64(delay))
}

// burst is how many bytes may pass at once: what 50 ms let through, so that a busy machine
// that wakes us late does not make the way slower than it was asked to be.
func burst(speed int64) int { return max(carried, int(speed/20)) }

// Route is where a server finds another one.
func (l *Link) Route(from, to int, address string) string {
	if from != l.node && to != l.node {
		return address
	}
	l.relays[to].leads.Store(&address)
	return l.relays[to].Addr().String()
}

// Close ends all connections, and waits until they have ended.
func (l *Link) Close() error {
	close(l.closed)
	var errs []error
	for _, r := range l.relays {
		if r != nil {
			errs = append(errs, r.close())
		}
	}
	l.ended.Wait()
	return errors.Join(errs...)
}

// relay stands in front of a server.
type relay struct {
	net.Listener
	leads atomic.Pointer[string] // the server's address; nil before it is known

	mu    sync.Mutex
	ended bool
	conns []io.Closer
}

// keep has a connection closed in the end, or now where that has been.
func (r *relay) keep(c io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		_ = c.Close()
	}
	r.conns = append(r.conns, c)
}

func (r *relay) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	for _, c := range r.conns {
		_ = c.Close() // most have ended
	}
	return r.Listener.Close()
}

// accept connects whoever comes to a server with it.
func (l *Link) accept(to int) {
	r := l.relays[to]
	for {
		near, err := r.Accept()
		if err != nil {
			return
		}
		r.keep(near)
		address := r.leads.Load()
		if address == nil {
			_ = near.Close()
			continue
		}
		far, err := net.DialTimeout("tcp", *address, requestWait)
		if err != nil { // the server is away
			_ = near.Close()
			continue
		}
		r.keep(far)
		there, back := l.speeds[0], l.speeds[1]
		if to != l.node {
			there, back = back, there
		}
		l.ended.Go(func() { l.carry(near, far, there) })
		l.ended.Go(func() { l.carry(far, near, back) })
	}
}

// piece is what was read at once, and when it arrives.
type piece struct {
	due   time.Time
	bytes []byte
}

// carry hands on what one side sends until either side ends.
func (l *Link) carry(from, to net.Conn, speed *rate.Limiter) {
	way := make(chan piece, held)
	l.ended.Go(func() {
		defer close(way)
		l.take(from, speed, way)
	})
	for p := range way {
		if !l.wait(time.Until(p.due)) {
			break
		}
		if _, err := to.Write(p.bytes); err != nil {
			break
		}
	}
	_, _ = from.Close(), to.Close()
	for range way { // what comes too late
	}
}

// take reads as fast as the way allows.
func (l *Link) take(from net.Conn, speed *rate.Limiter, way chan<- piece) {
	if tcp, ok := from.(*net.TCPConn); ok {
		_ = tcp.SetReadBuffer(taken) // a larger one only hides what waits
	}
	for {
		bytes := make([]byte, carried)
		n, err := from.Read(bytes)
		if err != nil || !l.wait(speed.ReserveN(time.Now(), n).Delay()) {
			return
		}
		way <- piece{time.Now().Add(time.Duration(l.delay.Load())), bytes[:n]}
	}
}

// wait says whether the link is still there after a time.
func (l *Link) wait(d time.Duration) bool {
	if d <= 0 {
		return true
	}
	select {
	case <-l.closed:
		return false
	case <-time.After(d):
		return true
	}
}
