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

// Link is a TCP proxy between one server and the rest of the cluster that can limit bandwidth and
// add latency. All connections share the bandwidth, as they would share a network interface.
type Link struct {
	node     int
	relays   [Size]*relay     // one in front of each server
	limiters [2]*rate.Limiter // inbound and outbound
	delay    atomic.Int64     // in nanoseconds
	closed   chan struct{}
	wg       sync.WaitGroup
}

const (
	// chunkSize is the size of one read. maxChunks limits the chunks in flight on a connection, and
	// is large enough not to throttle a fast link with a long delay.
	chunkSize, maxChunks = 16 << 10, 1024
	// readBufferSize is small so that a backlog stays in the server, where it can be measured.
	readBufferSize = 128 << 10
)

// NewLink returns an unthrottled link for a server. Use its Route method as Options.Route.
func NewLink(node int) (*Link, error) {
	l := &Link{node: node, closed: make(chan struct{})}
	for i := range l.limiters {
		l.limiters[i] = rate.NewLimiter(rate.Inf, chunkSize)
	}
	for to := range l.relays {
		listener, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			return nil, errors.Join(fmt.Errorf("start the route proxy: %w", err), l.Close())
		}
		l.relays[to] = &relay{Listener: listener}
		l.wg.Go(func() { l.accept(to) })
	}
	return l, nil
}

// Throttle limits each direction to speed bytes/s (0 means unlimited) and adds a one-way
// delay. It also affects existing connections.
func (l *Link) Throttle(speed int64, delay time.Duration) {
	limit := rate.Inf
	if speed > 0 {
		limit = rate.Limit(speed)
	}
	for _, s := range l.limiters {
		s.SetLimit(limit)
		s.SetBurst(burst(speed))
	}
	l.delay.Store(int64(delay))
}

// burst returns 50 ms worth of bytes, so that late wakeups on a busy machine do not reduce the
// throughput.
func burst(speed int64) int { return max(chunkSize, int(speed/20)) }

// Route implements Options.Route. It returns the proxy's address for routes to or from the link's
// server, and address for all others.
func (l *Link) Route(from, to int, address string) string {
	if from != l.node && to != l.node {
		return address
	}
	l.relays[to].target.Store(&address)
	return l.relays[to].Addr().String()
}

// Close closes all connections and waits for their goroutines.
func (l *Link) Close() error {
	close(l.closed)
	var errs []error
	for _, r := range l.relays {
		if r != nil {
			errs = append(errs, r.close())
		}
	}
	l.wg.Wait()
	return errors.Join(errs...)
}

// relay is the listener in front of one server.
type relay struct {
	net.Listener
	target atomic.Pointer[string] // the server's address; nil until Route is called

	mu     sync.Mutex
	closed bool
	conns  []io.Closer
}

// track arranges for c to be closed with the relay.
func (r *relay) track(c io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		_ = c.Close()
	}
	r.conns = append(r.conns, c)
}

func (r *relay) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, c := range r.conns {
		_ = c.Close() // most are already closed
	}
	return r.Listener.Close()
}

// accept proxies incoming connections to server to.
func (l *Link) accept(to int) {
	r := l.relays[to]
	for {
		client, err := r.Accept()
		if err != nil {
			return
		}
		r.track(client)
		address := r.target.Load()
		if address == nil {
			_ = client.Close()
			continue
		}
		server, err := net.DialTimeout("tcp", *address, requestTimeout)
		if err != nil { // the server is down
			_ = client.Close()
			continue
		}
		r.track(server)
		toServer, toClient := l.limiters[0], l.limiters[1]
		if to != l.node {
			toServer, toClient = toClient, toServer
		}
		l.wg.Go(func() { l.forward(client, server, toServer) })
		l.wg.Go(func() { l.forward(server, client, toClient) })
	}
}

// chunk is the data of one read and its delivery time.
type chunk struct {
	due   time.Time
	bytes []byte
}

// forward copies one direction of a connection until either side closes.
func (l *Link) forward(from, to net.Conn, limiter *rate.Limiter) {
	queue := make(chan chunk, maxChunks)
	l.wg.Go(func() {
		defer close(queue)
		l.readChunks(from, limiter, queue)
	})
	for p := range queue {
		if !l.wait(time.Until(p.due)) {
			break
		}
		if _, err := to.Write(p.bytes); err != nil {
			break
		}
	}
	_, _ = from.Close(), to.Close()
	for range queue { // unblock readChunks
	}
}

// readChunks reads from a connection at the limiter's rate.
func (l *Link) readChunks(from net.Conn, limiter *rate.Limiter, queue chan<- chunk) {
	if tcp, ok := from.(*net.TCPConn); ok {
		_ = tcp.SetReadBuffer(readBufferSize)
	}
	for {
		bytes := make([]byte, chunkSize)
		n, err := from.Read(bytes)
		if err != nil || !l.wait(limiter.ReserveN(time.Now(), n).Delay()) {
			return
		}
		queue <- chunk{time.Now().Add(time.Duration(l.delay.Load())), bytes[:n]}
	}
}

// wait sleeps for d. It returns false if the link is closed meanwhile.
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
