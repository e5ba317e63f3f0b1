//go:build e2e && linux

package natscluster

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/prometheus/procfs"
)

// requireLoopback checks that the servers listen only on their loopback ports.
func requireLoopback(t *testing.T, c *Cluster) {
	t.Helper()
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		t.Fatal(err)
	}
	listening := slices.Concat(tcpListeners(t, "/proc/net/tcp"), tcpListeners(t, "/proc/net/tcp6"))
	for _, n := range c.Nodes() {
		own := sockets(t, n.PID())
		var open []string
		for _, l := range listening {
			if own[l.inode] {
				open = append(open, l.address)
			}
		}
		var want []string
		for p := n.ports.Load(); len(want) < 3; {
			for _, port := range []int{p.client, p.monitor, p.route} {
				want = append(want, net.JoinHostPort(loopback, strconv.Itoa(port)))
			}
		}
		slices.Sort(open)
		slices.Sort(want)
		if !slices.Equal(open, want) {
			t.Errorf("%s listens on %v, want %v", n.Name, open, want)
		}
	}
	requireNoUDP(t, proc, c)
}

// tcpListener is a listening socket in /proc/net/tcp or tcp6.
type tcpListener struct {
	address string // as net.JoinHostPort writes it
	inode   uint64
}

// tcpListeners parses such a file (proc_net(5)). Addresses are hexadecimal, in 32-bit words of
// native byte order.
func tcpListeners(t *testing.T, file string) (all []tcpListener) {
	t.Helper()
	text, err := os.ReadFile(file)
	if ignoreMissing(err) != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 10 || fields[3] != "0A" {
			continue // the heading, or not listening
		}
		host, port, _ := strings.Cut(fields[1], ":")
		address, err := hex.DecodeString(host)
		number, err2 := strconv.ParseUint(port, 16, 16)
		inode, err3 := strconv.ParseUint(fields[9], 10, 64)
		if err := errors.Join(err, err2, err3); err != nil {
			t.Fatalf("%s: %q: %v", file, line, err)
		}
		for i := 0; i+4 <= len(address); i += 4 {
			binary.BigEndian.PutUint32(address[i:], binary.NativeEndian.Uint32(address[i:]))
		}
		all = append(all, tcpListener{net.JoinHostPort(net.IP(address).String(), strconv.FormatUint(number, 10)), inode})
	}
	return all
}

func requireNoUDP(t *testing.T, proc procfs.FS, c *Cluster) {
	t.Helper()
	v4, err4 := proc.NetUDP()
	v6, err6 := proc.NetUDP6()
	if err := errors.Join(err4, ignoreMissing(err6)); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes() {
		own := sockets(t, n.PID())
		for _, line := range slices.Concat(v4, v6) {
			if own[line.Inode] {
				t.Errorf("%s has a datagram socket on %v", n.Name, line.LocalAddr)
			}
		}
	}
}

// ignoreMissing tolerates the missing tables of a system without IPv6.
func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// sockets returns the inodes of a process's sockets.
func sockets(t *testing.T, pid int) map[uint64]bool {
	t.Helper()
	all := map[uint64]bool{}
	for _, name := range descriptors(t, pid) {
		number, ok := strings.CutPrefix(name, "socket:[")
		if inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 64); ok && err == nil {
			all[inode] = true
		}
	}
	return all
}

// descriptors returns the targets of a process's file descriptors.
func descriptors(t *testing.T, pid int) (names []string) {
	t.Helper()
	links, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	if err != nil || len(links) == 0 {
		t.Fatalf("process %d: %d descriptors, %v", pid, len(links), err)
	}
	for _, link := range links {
		if name, err := os.Readlink(link); err == nil {
			names = append(names, name)
		}
	}
	return names
}

// requirePrivate checks that the password is in no file, command line or environment.
func requirePrivate(t *testing.T, c *Cluster) {
	t.Helper()
	for _, dir := range append(c.opts.Stores[:], strings.TrimPrefix(c.opts.Environment[0], "TMPDIR=")) {
		for _, name := range listTree(t, dir) {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err == nil && bytes.Contains(text, []byte(c.password)) {
				t.Errorf("the password is in %s", filepath.Join(dir, name))
			}
		}
	}
	for _, pid := range processes(t) {
		for _, name := range []string{"cmdline", "environ"} {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
			if err != nil || bytes.Contains(text, []byte(c.password)) {
				t.Errorf("process %d: the password is in its %s, or %v", pid, name, err)
			}
		}
	}
}

// requireCredentials checks that clients and routes need the password.
func requireCredentials(t *testing.T, c *Cluster) {
	t.Helper()
	p := c.Node(0).ports.Load()
	for what, options := range map[string][]nats.Option{
		"nobody": nil, "a guess": {nats.UserInfo("bench", "")}, "the route's user": {nats.UserInfo("route", c.password)},
	} {
		nc, err := nats.Connect(fmt.Sprintf("nats://%s:%d", loopback, p.client), options...)
		if err == nil {
			nc.Close()
		}
		if !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("%s as a client: %v, want that it is refused", what, err)
		}
	}
	conn, err := net.Dial("tcp", net.JoinHostPort(loopback, strconv.Itoa(p.route)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(testTimeout)); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintf(conn, "CONNECT {\"user\":\"route\",\"pass\":\"\",\"name\":\"other\",\"cluster\":%q}\r\n", c.name); err != nil {
		t.Fatal(err)
	}
	var reply bytes.Buffer
	_, _ = reply.ReadFrom(conn) // until the server closes it
	if !strings.Contains(reply.String(), "Authorization") {
		t.Errorf("a route without credentials got %q", reply.String())
	}
}

func requireNoSecrets(t *testing.T, c *Cluster, text string) {
	t.Helper()
	for _, secret := range append(c.opts.Stores[:], c.password) {
		if strings.Contains(text, secret) {
			t.Errorf("%q is in %q", secret, text)
		}
	}
}
