package rehearsal

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"storebench/internal/probes"
	"storebench/internal/results/measure"
	"storebench/internal/sys/randdata"
)

// Network measures the links between the hosts, on the addresses and the port that their servers will use. It saves a
// measure.Rehearsal with either the Links or a Problem.
type Network struct{ Hosts }

const (
	// dialTimeout allows for two lost packets, and for a round trip around the world.
	dialTimeout = 5 * time.Second
	// A transfer is measured for transferTime, once TCP has had slowStart to reach its speed.
	slowStart    = 500 * time.Millisecond
	transferTime = time.Second
	pings        = 5
)

// The requests, of one byte each.
const (
	ping     = 'p' // is sent back
	transfer = 't' // is answered with random data, until the connection ends
)

// Time returns how long the measurement takes.
func (n *Network) Time() time.Duration {
	return time.Duration(len(n.Names)-1) * (slowStart + transferTime)
}

// Info implements probes.Probe.
func (n *Network) Info() probes.Info { return probes.Info{Overhead: 3 * dialTimeout} }

// Run implements probes.Probe.
func (n *Network) Run(ctx context.Context, env *probes.Env) (measure.Rounds, error) {
	links, err := n.measure(ctx, env)
	found := &measure.Rehearsal{Links: links}
	if problem, ok := errors.AsType[networkError](err); ok {
		found.Problem = problem.Error()
	} else if err != nil {
		return nil, err
	}
	env.SaveRehearsal(found)
	return nil, nil
}

// measure returns the links between all hosts.
func (n *Network) measure(ctx context.Context, env *probes.Env) ([]measure.Link, error) {
	m, err := n.meet(ctx, env)
	if err != nil {
		return nil, err
	}
	defer m.listener.Close()
	go serveLinks(tls.NewListener(m.listener, m.tlsConfig), time.Now().Add(n.Time()+n.Info().Overhead))

	hosts := len(m.routes)
	conns := make([]net.Conn, hosts)
	links := make([]measure.Link, hosts)
	problems := make([]string, hosts)
	report := func(peer int, err error) {
		if err != nil {
			route := m.routes[peer]
			problems[peer] = fmt.Sprintf("%s cannot reach port %d of %s at %s (%s)",
				n.Names[env.Index], route.Port(), n.Names[peer], route.Addr(), describeNetError(err))
		}
	}
	var dialing sync.WaitGroup
	for peer := range hosts {
		if peer == env.Index {
			continue
		}
		links[peer] = measure.Link{
			From: peer, To: env.Index, Loopback: m.networks[peer] == m.networks[env.Index], Address: m.routes[peer].Addr().String(),
		}
		dialing.Go(func() {
			var err error
			conns[peer], links[peer].RoundTrip, err = m.dial(ctx, peer)
			report(peer, err)
		})
	}
	dialing.Wait()
	defer closeAll(conns)

	// In each turn, every host receives from one other, and sends to one.
	for turn := 1; turn <= hosts; turn++ {
		all, err := exchange(ctx, env, problems)
		if err != nil {
			return nil, err
		}
		if err := joinProblems(slices.Concat(all...)); err != nil {
			return nil, err
		}
		if peer := (env.Index + turn) % hosts; peer != env.Index {
			links[peer].Throughput, err = receive(conns[peer])
			report(peer, err)
		}
	}
	all, err := exchange(ctx, env, slices.Delete(links, env.Index, env.Index+1))
	return slices.Concat(all...), err
}

func closeAll(conns []net.Conn) {
	for _, conn := range conns {
		if conn != nil {
			_ = conn.Close() // nothing depends on what was sent
		}
	}
}

// dial connects to a host, and returns the shortest of a few round trips in seconds.
func (m *mesh) dial(ctx context.Context, peer int) (_ net.Conn, roundTrip float64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := (&tls.Dialer{Config: m.tlsConfig}).DialContext(ctx, "tcp", m.routes[peer].String())
	if err != nil {
		return nil, 0, err
	}
	_ = conn.SetDeadline(time.Now().Add(dialTimeout)) // the reads would fail too
	shortest := dialTimeout
	for range pings {
		start := time.Now()
		request := []byte{ping}
		if _, err := conn.Write(request); err != nil {
			return conn, 0, err
		}
		if _, err := io.ReadFull(conn, request); err != nil {
			return conn, 0, err
		}
		shortest = min(shortest, time.Since(start))
	}
	return conn, shortest.Seconds(), nil
}

// receive returns the bytes per second that the other end sends, and closes conn.
func receive(conn net.Conn) (float64, error) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(dialTimeout)) // the write would fail too
	if _, err := conn.Write([]byte{transfer}); err != nil {
		return 0, err
	}
	var bytes int64
	for _, period := range []time.Duration{slowStart, transferTime} {
		_ = conn.SetReadDeadline(time.Now().Add(period))
		var err error
		bytes, err = io.Copy(io.Discard, conn)
		if timeout, ok := errors.AsType[net.Error](err); !ok || !timeout.Timeout() {
			return 0, errors.Join(io.ErrUnexpectedEOF, err)
		}
	}
	if bytes == 0 {
		return 0, errors.New("small packets arrive, but large ones do not")
	}
	return float64(bytes) / transferTime.Seconds(), nil
}

// serveLinks answers the requests of the other hosts until the listener is closed. No connection outlasts the deadline.
func serveLinks(listener net.Listener, deadline time.Time) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			_ = conn.SetDeadline(deadline) // the read would fail too
			answer(conn)
		}()
	}
}

// answer serves one connection. Its first read verifies the certificate of the other end.
func answer(conn net.Conn) {
	request := []byte{0}
	for {
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		if request[0] == transfer {
			break
		}
		if _, err := conn.Write(request); err != nil {
			return
		}
	}
	data := randdata.New(256 << 10)
	for {
		if _, err := conn.Write(data); err != nil {
			return
		}
	}
}
