package rehearsal

// This file lets the hosts agree on a cluster. Their messages go through the process that leads the run, over its own
// connections. Each host creates its own key, which never leaves its memory, and trusts only the certificates of the others.

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"

	"storebench/internal/nats/testcluster"
	"storebench/internal/probes"
	"storebench/internal/sys/volume"
)

// DefaultPort is the route port of the NATS documentation.
const DefaultPort = 6222

// Hosts says how the hosts of a run connect to each other.
type Hosts struct {
	// Names has the name of each volume, for messages.
	Names []string
	// Port is the route port. Further servers on one host take the following ones. If all are on one host, they use free
	// ports of loopback instead.
	Port int
}

// exchange gives a value to all hosts, and returns the value of each once all have given theirs.
func exchange[T any](ctx context.Context, env *probes.Env, own T) ([]T, error) {
	if env.Peers == nil {
		return []T{own}, context.Cause(ctx)
	}
	encoded, err := json.Marshal(own)
	if err != nil {
		return nil, err
	}
	messages, err := env.Peers.Exchange(ctx, string(encoded))
	values := make([]T, len(messages))
	for i, message := range messages {
		err = errors.Join(err, json.Unmarshal([]byte(message), &values[i]))
	}
	return values, err
}

// introduction is what a host first tells the others.
type introduction struct {
	Network   string // equal for the hosts that have the same interfaces
	Addresses []netip.Prefix
	Cluster   string // a proposal for its name
}

// endpoint is where a host listens, or why it cannot.
type endpoint struct {
	Address     netip.AddrPort
	Certificate []byte // in PEM
	Problem     string
}

// mesh is what the hosts have agreed on.
type mesh struct {
	cluster   string
	networks  []string // of each host; see introduction
	routes    []netip.AddrPort
	own       identity
	trusted   []byte // the certificates of all hosts, in PEM
	tlsConfig *tls.Config
	listener  net.Listener // holds the own route; the caller must close it
}

// networkError says why the hosts cannot connect to each other. All of them get the same one.
type networkError string

func (e networkError) Error() string { return string(e) }

// joinProblems returns a networkError with the problems that are not empty, or nil.
func joinProblems(problems []string) error {
	var named []string
	for _, problem := range problems {
		if problem != "" {
			named = append(named, problem)
		}
	}
	if named == nil {
		return nil
	}
	return networkError(strings.Join(named, "; "))
}

// meet reserves the route of this host, and learns those of the others.
func (h Hosts) meet(ctx context.Context, env *probes.Env) (*mesh, error) {
	namespace, _ := os.Readlink("/proc/self/ns/net") // a kernel without namespaces has only one network
	own := introduction{Network: volume.BootID() + namespace, Addresses: ownAddresses(), Cluster: testcluster.NewName()}
	all, err := exchange(ctx, env, own)
	if err != nil {
		return nil, err
	}
	m := &mesh{cluster: all[0].Cluster}
	for _, host := range all {
		m.networks = append(m.networks, host.Network)
	}
	offered, err := m.listen(all, env.Index, h.Port)
	if err != nil {
		offered.Problem = h.Names[env.Index] + " " + err.Error()
	}
	if err := m.learn(ctx, env, offered); err != nil {
		if m.listener != nil {
			_ = m.listener.Close() // it has accepted nothing
		}
		return nil, err
	}
	return m, nil
}

// listen opens the route of a host, and creates its identity. An error continues a sentence about the host.
func (m *mesh) listen(all []introduction, index, port int) (endpoint, error) {
	route, found := chooseRoute(all, index, port, sourceAddress)
	if !found {
		return endpoint{}, errors.New("has no address from which it can reach the other hosts")
	}
	var err error
	m.listener, err = net.Listen("tcp", route.String())
	if err != nil {
		return endpoint{}, fmt.Errorf("cannot listen on port %d of %s (%s)", route.Port(), route.Addr(), describeNetError(err))
	}
	route = netip.AddrPortFrom(route.Addr(), m.listener.Addr().(*net.TCPAddr).AddrPort().Port())
	m.own, err = newIdentity(route.Addr())
	if err != nil {
		return endpoint{}, fmt.Errorf("cannot create a key: %w", err)
	}
	return endpoint{Address: route, Certificate: m.own.certificate}, nil
}

// learn exchanges the endpoints.
func (m *mesh) learn(ctx context.Context, env *probes.Env, own endpoint) error {
	endpoints, err := exchange(ctx, env, own)
	if err != nil {
		return err
	}
	var problems []string
	for _, e := range endpoints {
		m.routes = append(m.routes, e.Address)
		m.trusted = append(m.trusted, e.Certificate...)
		problems = append(problems, e.Problem)
	}
	if err := joinProblems(problems); err != nil {
		return err
	}
	m.tlsConfig, err = m.own.mutualTLS(m.trusted)
	return err
}

// describeNetError returns the cause of err without the addresses.
func describeNetError(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return "no answer"
	}
	return cmp.Or(errors.Unwrap(err), err).Error()
}
