//go:build e2e && linux

package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"storebench/internal/testutil/clitest"
	"storebench/internal/text/escape"
)

// sshHosts is a real sshd on loopback, and an ssh that knows it by these names:
//
//	near     has the storebench under test
//	far      is the same, behind a link with a delay that a test can cut
//	empty    has no storebench
//	changed  has another build of it
type sshHosts struct {
	ssh  string // the value of STOREBENCH_SSH
	link *slowLink
}

// linkDelay is the delay of the link to the host far, in each direction.
const linkDelay = 50 * time.Millisecond

func startSSHD(t *testing.T) sshHosts {
	t.Helper()
	sshd, err := exec.LookPath("sshd")
	if err != nil {
		t.Fatalf("install openssh-server: %v", err)
	}
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o700))
		return path
	}
	key := filepath.Join(dir, "key") // of the host and of the user
	must(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
	must(t, os.MkdirAll("/run/sshd", 0o755))
	address := freeAddress(t)
	config := write("sshd_config", fmt.Sprintf("ListenAddress %s\nHostKey %s\nAuthorizedKeysFile %[2]s.pub\nStrictModes no\n"+
		"PasswordAuthentication no\nKbdInteractiveAuthentication no\nPidFile none\nAcceptEnv STOREBENCH_PATH STOREBENCH_TEST\n"+
		`ForceCommand PATH="$STOREBENCH_PATH" /bin/sh -c "$SSH_ORIGINAL_COMMAND"`+"\n", address, key))
	server := exec.Command(sshd, "-D", "-e", "-f", config)
	must(t, server.Start())
	t.Cleanup(func() { _, _ = server.Process.Kill(), server.Wait() })
	clitest.WaitFor(t, "sshd", waitTimeout, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})

	binary, err := os.ReadFile(clitest.Path)
	must(t, err)
	changed := write("changed/storebench", string(binary)+"another build")
	link := newSlowLink(t, address)
	var hosts strings.Builder
	for name, h := range map[string]struct{ address, programs string }{
		"near":    {address, filepath.Dir(clitest.Path)},
		"far":     {link.listener.Addr().String(), filepath.Dir(clitest.Path)},
		"empty":   {address, dir},
		"changed": {address, filepath.Dir(changed)},
	} {
		_, port, _ := net.SplitHostPort(h.address)
		fmt.Fprintf(&hosts, "Host %s\nPort %s\nSetEnv STOREBENCH_PATH=%s:/usr/bin:/bin\n", name, port, h.programs)
	}
	fmt.Fprintf(&hosts, "Host *\nHostName 127.0.0.1\nIdentityFile %s\nIdentitiesOnly yes\nSendEnv STOREBENCH_TEST\n"+
		"StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n", key)
	return sshHosts{ssh: "ssh -F " + escape.ShellJoin(write("ssh_config", hosts.String())), link: link}
}

// command returns a command of storebench, with the ssh of h.
func (h sshHosts) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := clitest.Command(t, clitest.Path, args...)
	cmd.Env = append(cmd.Env, "STOREBENCH_SSH="+h.ssh)
	return cmd
}

// check returns the command storebench check, with the ssh of h.
func (h sshHosts) check(t *testing.T, args ...string) *exec.Cmd {
	return h.command(t, append([]string{"check"}, args...)...)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// slowLink forwards TCP connections with linkDelay. Once it is cut, it drops everything without closing them, as the
// network does if a host loses its power.
type slowLink struct {
	listener net.Listener
	cut      atomic.Bool
}

func newSlowLink(t *testing.T, target string) *slowLink {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	link := &slowLink{listener: listener}
	var open []net.Conn
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				t.Error(err)
				return
			}
			open = append(open, client, server)
			go link.forward(client, server)
			go link.forward(server, client)
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		accepting.Wait()
		for _, conn := range open {
			_ = conn.Close()
		}
	})
	return link
}

func (l *slowLink) forward(from, to net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 1024)
	go func() {
		defer close(packets)
		for {
			data := make([]byte, 32<<10)
			n, err := from.Read(data)
			if err != nil {
				return
			}
			packets <- packet{data[:n], time.Now().Add(linkDelay)}
		}
	}()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		if !l.cut.Load() {
			_, _ = to.Write(p.data)
		}
	}
	if !l.cut.Load() {
		_ = to.Close()
	}
}
