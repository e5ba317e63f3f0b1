//go:build e2e && linux

package cli

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"storebench/internal/testutil/clitest"
	"storebench/internal/text/escape"
)

// rehearsalHosts are three hosts with only sshd and sudo, and the machine of their user. Each has a network namespace, and a
// bridge in the user's connects them, so no packet reaches the network of this machine.
type rehearsalHosts struct {
	prefix string // of the namespaces
	ssh    string
	dirs   []string // the directory of each host, as this machine sees it
	sshds  []int    // their process IDs
}

const (
	userNamespace = 3
	slowLinkRate  = 10e6 // bytes per second
	slowLinkDelay = 5 * time.Millisecond
)

func (h rehearsalHosts) namespace(i int) string { return fmt.Sprint(h.prefix, i) }
func (h rehearsalHosts) address(i int) string   { return fmt.Sprint("198.18.0.", 10+i) }

// in returns a command that runs a script in a namespace.
func (h rehearsalHosts) in(i int, script string, args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=/run/netns/" + h.namespace(i), "sh", "-ec", script, "sh"}, args...)...)
}

func mustRun(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// startDaemon starts cmd, and kills it with its children when the test ends.
func startDaemon(t *testing.T, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, cmd.Start())
	stop = func() {
		if cmd.ProcessState == nil {
			_, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait()
		}
	}
	t.Cleanup(stop)
	return stop
}

// startRehearsalHosts starts a host for each of three directories.
func startRehearsalHosts(t *testing.T, dirs []string) rehearsalHosts {
	t.Helper()
	h := rehearsalHosts{prefix: fmt.Sprintf("sbr%d-", os.Getpid()), dirs: dirs}
	for i := range userNamespace + 1 {
		mustRun(t, exec.Command("ip", "netns", "add", h.namespace(i)))
		t.Cleanup(func() { mustRun(t, exec.Command("ip", "netns", "del", h.namespace(i))) })
		mustRun(t, h.in(i, "ip link set lo up"))
	}
	mustRun(t, h.in(userNamespace, `ip link add lan up type bridge; ip address add $1/24 dev lan`, h.address(userNamespace)))

	files := t.TempDir()
	must(t, os.Chmod(files, 0o755))
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(files, name), []byte(text), 0o444)) }
	for name, text := range hostFiles {
		write(name, text)
	}
	write("bashrc", "")
	key := filepath.Join(files, "key")
	mustRun(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key))
	must(t, os.Chmod(key+".pub", 0o444))
	write("sshd_config", "HostKey /srv/key\nAuthorizedKeysFile /srv/key.pub\nStrictModes no\nPidFile none\nPasswordAuthentication no\n")
	sshd, err := exec.LookPath("sshd")
	must(t, err)
	var sshConfig string
	for i, dir := range h.dirs {
		must(t, os.Chown(dir, natsUID, natsUID))
		mustRun(t, h.in(userNamespace, `ip link add host$1 up master lan type veth peer name eth0 netns $2`, strconv.Itoa(i), h.namespace(i)))
		// Every host has the address of Docker's bridge too, which leads nowhere.
		mustRun(t, h.in(i, `ip address add $1/24 dev eth0; ip link set eth0 up; ip address add 172.17.0.1/16 dev eth0`, h.address(i)))
		script := hostSetup + "exec " + sshd + " -D -f /srv/sshd_config -o ListenAddress=" + h.address(i)
		host := h.in(i, `exec unshare --mount sh -c "$@"`, script, "sh", files, dir)
		startDaemon(t, host)
		h.sshds = append(h.sshds, host.Process.Pid)
		clitest.WaitFor(t, "sshd", waitTimeout, func() bool { return len(h.listeners(t, i)) > 0 })
		sshConfig += fmt.Sprintf("Host nats-%d\nHostName %s\n", i, h.address(i))
	}
	write("ssh_config", sshConfig+"Host *\nUser ops\nIdentityFile "+key+"\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n")
	h.ssh = "ssh -F " + escape.ShellJoin(filepath.Join(files, "ssh_config"))
	return h
}

// slowDownLink limits and delays the link of a host until the test ends. Not every kernel has netem, so VDE adds the delay.
// The link to the user stays fast, because it carries copies of storebench.
func (h rehearsalHosts) slowDownLink(t *testing.T, host int) {
	t.Helper()
	mustRun(t, h.in(userNamespace, `ip tuntap add near mode tap; ip tuntap add far mode tap; ip link add slow up type bridge
		ip link set host$4 master slow; ip link set near up master slow; ip link set far up master lan
		ip link add name direct up master slow type veth peer name user; ip address add $1/32 dev user; ip link set user up
		ip route add $2/32 dev user src $1; sysctl -q net.ipv4.conf.all.arp_ignore=1
		for tap in near far; do tc qdisc add dev $tap root tbf rate ${3}bps burst 32kb latency 20ms; done`,
		h.address(userNamespace+1), h.address(host), fmt.Sprint(int(slowLinkRate)), strconv.Itoa(host)))
	t.Cleanup(func() {
		mustRun(t, h.in(userNamespace, `ip link set host$1 master lan; ip link del direct`, strconv.Itoa(host)))
	})
	socket, err := os.MkdirTemp("", "vde") // the path of t.TempDir is too long for a socket
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(socket)) })
	startDaemon(t, h.in(userNamespace, `sleep infinity | vde_switch --hub --tap near --sock "$1"`, socket))
	clitest.WaitFor(t, "vde_switch", waitTimeout, func() bool {
		_, err := os.Stat(filepath.Join(socket, "ctl"))
		return err == nil
	})
	// wirefilter counts whole milliseconds, so it may release a packet up to one of them early.
	delay := fmt.Sprint(slowLinkDelay.Milliseconds() + 1)
	startDaemon(t, h.in(userNamespace, `sleep infinity | wirefilter -v "$1:tap://far" -d $2`, socket, delay))
}

// listeners returns the addresses on which a host listens beyond loopback.
func (h rehearsalHosts) listeners(t *testing.T, host int) (addresses []string) {
	for line := range strings.Lines(mustRun(t, h.in(host, "ss --listening --tcp --udp --numeric --no-header"))) {
		if address := strings.Fields(line)[4]; !strings.HasPrefix(address, "127.0.0.1:") {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// lightLoad is small, so that a busy machine keeps up with it.
var lightLoad = strings.Fields("--duration 4s --streams 3 --consumers 3 --rate 30 --size 32KiB --stored 75MB")

// rehearse returns the command of a rehearsal on all hosts, which saves its result to path.
func (h rehearsalHosts) rehearse(t *testing.T, path string, args ...string) *exec.Cmd {
	words := []string{"--net=/run/netns/" + h.namespace(userNamespace), clitest.Path, "check", "--rehearse", "-o", path}
	cmd := clitest.Command(t, "nsenter", slices.Concat(words, []string{"nats-0:/mnt", "nats-1:/mnt", "nats-2:/mnt"}, args)...)
	cmd.Env = append(cmd.Env, "STOREBENCH_SSH="+h.ssh)
	return cmd
}

// awaitStreams waits until the server of a rehearsal has the files of its streams on each host.
func (h rehearsalHosts) awaitStreams(t *testing.T) {
	t.Helper()
	for _, dir := range h.dirs {
		clitest.WaitFor(t, "the streams in "+dir, 2*waitTimeout, func() bool {
			found, _ := filepath.Glob(filepath.Join(dir, "storebench-*/round-1/jetstream/*/streams/rehearsal-0/obs/*"))
			return len(found) > 0
		})
	}
}

// requireNothingLeft waits until the hosts have only their sshd, and checks that nothing else remains.
func (h rehearsalHosts) requireNothingLeft(t *testing.T) {
	t.Helper()
	for i, dir := range h.dirs {
		clitest.WaitFor(t, "the processes of "+h.namespace(i), waitTimeout, func() bool {
			return len(strings.Fields(mustRun(t, exec.Command("ip", "netns", "pids", h.namespace(i))))) == 1
		})
		clitest.RequireEmpty(t, dir)
	}
	if left := rehearsalCgroups(); left != nil {
		t.Errorf("cgroups were left behind: %v", left)
	}
}

// rehearsalCgroups returns the cgroups that are named like a scratch directory.
func rehearsalCgroups() (paths []string) {
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, _ fs.DirEntry, _ error) error {
		if matches, _ := filepath.Match("storebench-2*Z-*", filepath.Base(path)); matches {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}
