//go:build e2e && linux

package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/sys/volume"
	"storebench/internal/testutil/clitest"
	"storebench/internal/text/escape"
)

// natsUID is the owner of the stores of a bareHost.
const natsUID = 61001

// hostFiles are the accounts of a bareHost. ops may use sudo for everything, and guest only to run an installed
// storebench as nats. nats has neither a shell nor a home.
var hostFiles = map[string]string{
	"passwd": `root:*:0:0::/home/root:/bin/sh
sshd:*:61000:61000::/run/sshd:/usr/sbin/nologin
nats:*:61001:61001::/nonexistent:/usr/sbin/nologin
ops:*:61002:61002::/home/ops:/bin/bash
guest@example.com:*:61003:61003::/:/bin/sh
`,
	"sudoers": "Defaults !fqdn, !syslog, use_pty, secure_path=/usr/local/bin:/usr/bin:/bin\nops ALL=(ALL) NOPASSWD: ALL\n" +
		"#61003 ALL=(nats) NOPASSWD: /usr/local/bin/storebench\n",
	// The login of ops prints what looks like messages, a title without a newline, and more in the background.
	"bashrc": `echo '{"done":true}'; echo '{ welcome'; echo 'Permission denied (just a joke).' >&2
head -c 200000 /dev/zero; printf '\033]0;title\007'
(for i in 1 2 3 4 5 6 7 8; do sleep 0.3; printf late; done) 2>/dev/null &
`,
}

// hostSetup runs in a new mount namespace, so this machine keeps its accounts and directories. Its arguments are the
// directory of hostFiles, which becomes /srv, and the volume, which becomes /mnt.
const hostSetup = `set -e
mount --bind "$1" /srv
mount --bind "$2" /mnt
mount --bind /srv/passwd /etc/passwd
mount --bind /srv/sudoers /etc/sudoers
for dir in /tmp /var/tmp /dev/shm; do mount -t tmpfs tmpfs $dir; done
for dir in /home /run /usr/local/bin; do mount -t tmpfs -o mode=755 tmpfs $dir; done
mkdir /run/sshd /home/root
install -d -m 700 -o ops /home/ops
cp /srv/bashrc /home/ops/.bashrc
`

// bareHost is an sshd on loopback with the accounts of hostFiles, its own temporary directories, and no storebench.
// Every name that its ssh gets leads there, and a name that starts with behind- leads there through the same sshd as a
// jump host. Names that start with shared- share their connection to it.
// The configuration of that ssh is full of settings for interactive sessions.
type bareHost struct {
	sshHosts
	root    string // the host's / as this machine sees it
	port    string
	hasIPv6 bool
	log     string // the path of sshd's log
}

// startBareHost starts a host that has store at /mnt. The script setup runs on it as root before sshd does, and finds
// the storebench under test in $STOREBENCH, which is an open file.
func startBareHost(t *testing.T, store, setup string) bareHost {
	t.Helper()
	sshd, err := exec.LookPath("sshd")
	if err != nil {
		t.Fatalf("install openssh-server: %v", err)
	}
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o755))
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o444)) }
	for name, text := range hostFiles {
		write(name, text)
	}
	key := filepath.Join(dir, "key") // of the host and of the users
	must(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
	must(t, os.Chmod(key+".pub", 0o444))

	address := freeAddress(t)
	h := bareHost{log: filepath.Join(dir, "log")}
	_, h.port, _ = net.SplitHostPort(address)
	listen := "ListenAddress " + address
	if ipv6, err := net.Listen("tcp", "[::1]:"+h.port); err == nil {
		must(t, ipv6.Close())
		h.hasIPv6 = true
		listen += "\nListenAddress [::1]:" + h.port
	}
	write("sshd_config", listen+"\nHostKey /srv/key\nAuthorizedKeysFile /srv/key.pub\nStrictModes no\nPidFile none\n"+
		"PasswordAuthentication no\nKbdInteractiveAuthentication no\nSetEnv PATH=/usr/local/bin:/usr/bin:/bin\n")
	write("ssh_config", fmt.Sprintf(`Host behind-*
ProxyJump guest@example.com@jump
Host shared-*
ProxyJump guest@example.com@master
Host master
ControlMaster auto
ControlPath %[4]s
Host stranger-*
StrictHostKeyChecking yes
Host * !jump !master
RemoteCommand tmux attach
RequestTTY force
LocalForward %[1]s %[1]s
ExitOnForwardFailure yes
PermitLocalCommand yes
LocalCommand cat
Host * !::1
HostName 127.0.0.1
Port %[2]s
Host *
User ops
IdentityFile %[3]s
IdentitiesOnly yes
KexAlgorithms curve25519-sha256
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
GlobalKnownHostsFile /dev/null
`, address, h.port, key, filepath.Join(os.TempDir(), "master-"+h.port)))
	h.ssh = "ssh -F " + escape.ShellJoin(filepath.Join(dir, "ssh_config"))

	binary, err := os.Open(clitest.Path)
	must(t, err)
	defer binary.Close()
	log, err := os.Create(h.log)
	must(t, err)
	defer log.Close()
	script := hostSetup + "STOREBENCH=/dev/fd/3\n" + setup + "\nexec " + sshd + " -D -e -f /srv/sshd_config"
	server := exec.Command("unshare", "--mount", "sh", "-c", script, "sh", dir, store)
	server.ExtraFiles = []*os.File{binary}
	server.Stderr = log
	must(t, server.Start())
	t.Cleanup(func() {
		_, _ = server.Process.Kill(), server.Wait()
		if t.Failed() {
			t.Log(h.readLog(t))
		}
	})
	h.root = fmt.Sprintf("/proc/%d/root", server.Process.Pid)
	clitest.WaitFor(t, "sshd", waitTimeout, func() bool {
		return strings.Count(h.readLog(t), "Server listening") == strings.Count(listen, "ListenAddress")
	})
	return h
}

func (h bareHost) readLog(t *testing.T) string {
	text, err := os.ReadFile(h.log)
	must(t, err)
	return string(text)
}

// run runs storebench with the words of args.
func (h bareHost) run(t *testing.T, args string) clitest.Execution {
	t.Helper()
	return clitest.Finish(t, h.command(t, strings.Fields(args)...))
}

// requireNoCopy waits until the temporary directories have neither a file nor the blocks of one without a name.
func (h bareHost) requireNoCopy(t *testing.T) {
	t.Helper()
	for _, dir := range []string{"/tmp", "/var/tmp", "/dev/shm"} {
		clitest.RequireEmpty(t, h.root+dir)
		clitest.WaitFor(t, "the space in "+dir, waitTimeout, func() bool {
			var fs syscall.Statfs_t
			must(t, syscall.Statfs(h.root+dir, &fs))
			return fs.Bfree == fs.Blocks
		})
	}
}

// requireFailure fails the test unless the exit code is as given, and stderr has each text exactly once.
func requireFailure(t *testing.T, o clitest.Execution, code int, texts ...string) {
	t.Helper()
	clitest.RequireCode(t, o, code)
	for _, text := range texts {
		if strings.Count(o.Stderr, text) != 1 {
			t.Errorf("want %q once in:\n%s", text, o.Stderr)
		}
	}
}

// refusingPort returns a port of loopback that this test holds, but does not listen on.
func refusingPort(t *testing.T) string {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	must(t, err)
	t.Cleanup(func() { _ = syscall.Close(socket) })
	must(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	address, err := syscall.Getsockname(socket)
	must(t, err)
	return fmt.Sprint(address.(*syscall.SockaddrInet4).Port)
}

// TestBareHosts is not parallel, because a new mount namespace would keep the volumes of other tests mounted.
func TestBareHosts(t *testing.T) {
	store := clitest.NewVolume(t)
	must(t, os.Chmod(store, 0o755))
	dirs := subdirs(t, store, "0", "1", "2", "crashed")
	for _, dir := range dirs {
		must(t, os.Chown(dir, natsUID, natsUID))
		must(t, os.Chmod(dir, 0o700))
	}
	const install = `install "$STOREBENCH" /usr/local/bin/storebench`

	t.Run("a check as the owner, with a noexec /tmp", func(t *testing.T) {
		h := startBareHost(t, store, "mount -o remount,noexec /tmp")
		last := "nats-2:/mnt/2"
		if h.hasIPv6 {
			last = "ssh://[::1]:" + h.port + "/mnt/2"
		}
		path := filepath.Join(t.TempDir(), "run.json")
		o := h.run(t, "check shared-0:/mnt/0 shared-1:/mnt/1 "+last+" --sudo=nats --profile "+shortProfile+" -o "+path)
		requireFailure(t, o, exitInconclusive, "copying storebench") // so short a profile cannot pass
		volumes := clitest.ReadResult(t, path).File.Check.Volumes
		if len(volumes) != 3 {
			t.Errorf("%d volumes", len(volumes))
		}
		for _, v := range volumes {
			if len(v.Rounds.Readings(metrics.Fsync)) == 0 || v.HasIncident(results.HostLost, results.ToolError) {
				t.Errorf("%s has %d rounds, and the incidents %+v", v.Name, len(v.Rounds), v.Incidents)
			}
		}
		if logins := strings.Count(h.readLog(t), "Accepted publickey for ops"); logins != 3 {
			t.Errorf("%d logins for 3 volumes", logins)
		}
		h.requireNoCopy(t)
		for _, dir := range dirs {
			clitest.RequireEmpty(t, dir)
		}
	})

	t.Run("clean after a crash, with noexec everywhere", func(t *testing.T) {
		h := startBareHost(t, store, `for dir in /tmp /var/tmp /dev/shm; do mount -o remount,noexec $dir; done
			touch -d '1 hour ago' /tmp/storebench-copy.AbC123`)
		scratch, err := volume.CreateScratch(t.Context(), volume.DirRef{Path: dirs[3]}, volume.Marker{Version: "test", RunID: "dead"})
		must(t, err)
		must(t, scratch.Release())
		requireFailure(t, h.run(t, "clean nats-0:/mnt/crashed --sudo=nats"), exitTool,
			"/tmp is mounted noexec, /var/tmp is mounted noexec, /dev/shm is mounted noexec, /nonexistent is missing")

		// Root has a home directory. A host that fails does not keep the other from being cleaned.
		o := h.run(t, "clean unknown@nats-1:/mnt/1 nats-0:/mnt/crashed --sudo")
		requireFailure(t, o, exitTool, "nats-1:/mnt/1: the login was refused")
		if want := "removed  nats-0:/mnt/crashed/storebench-dead of run dead\n"; !strings.HasSuffix(o.Stdout, want) {
			t.Errorf("got %q, want %q", o.Stdout, want)
		}
		clitest.RequireEmpty(t, dirs[3])
		clitest.RequireEmpty(t, h.root+"/home/root")
		h.requireNoCopy(t)
	})

	t.Run("another platform", func(t *testing.T) {
		h := startBareHost(t, store, `printf '#!/bin/sh\necho Linux s390x\n' >/usr/local/bin/uname; chmod 755 /usr/local/bin/uname`)
		requireFailure(t, h.run(t, "check a:/mnt/0 b:/mnt/1 c:/mnt/2"), exitTool,
			"a:/mnt/0, b:/mnt/1, c:/mnt/2: the host is linux/s390x", "--remote-binary")

		// Building for a second platform takes minutes, so this build only claims to be for one.
		binary, err := os.ReadFile(clitest.Path)
		must(t, err)
		named := tempFile(t, "storebench", strings.ReplaceAll(string(binary), "GOARCH="+runtime.GOARCH, "GOARCH=s390x"))
		o := h.run(t, "clean a:~ --remote-binary "+named)
		clitest.RequireCode(t, o, exitPass)
		if o.Stdout != "nothing to clean in a:~\n" {
			t.Errorf("got %q", o.Stdout)
		}
	})

	t.Run("30 hosts behind a jump host", func(t *testing.T) {
		h := startBareHost(t, store, install)
		args := "clean"
		for i := range 30 {
			args += fmt.Sprintf(" guest@example.com@behind-%d:/tmp", i)
		}
		o := h.run(t, args)
		clitest.RequireCode(t, o, exitPass)
		if strings.Count(o.Stdout, "nothing to clean") != 30 || o.Stderr != "" || strings.Contains(h.readLog(t), "MaxStartups") {
			t.Errorf("want 30 hosts, no copy and no dropped connection:\n%s%s", o.Stdout, o.Stderr)
		}

		// The connection that is done first must not take the others with it.
		clitest.RequireCode(t, h.run(t, "clean shared-0:/tmp shared-1:/tmp shared-2:/tmp shared-3:/tmp"), exitPass)
	})

	t.Run("causes", func(t *testing.T) {
		h := startBareHost(t, store, install)
		closed := refusingPort(t)
		for address, cause := range map[string]string{
			"unknown@plain-%d":           "the login was refused",
			"unknown@behind-%d":          "the login was refused",
			"stranger-%d":                "the host key is not known",
			"plain-%d:" + closed:         "the connection was refused",
			"behind-%d:" + closed:        "the connection was refused",
			"nats@plain-%d":              "ssh did not start sh: This account is currently not available.",
			"guest@example.com@plain-%d": "sudo asks for a password",
		} {
			o := h.run(t, fmt.Sprintf("check --sudo --replicas 1 "+address+":/mnt/0 "+address+":/mnt/1", 0, 1))
			requireFailure(t, o, exitTool, ":/mnt/0, ", ":/mnt/1: "+cause)
		}
		requireFailure(t, h.run(t, "clean a:/mnt/0 b:/mnt/0"), exitUsage,
			"a:/mnt/0, b:/mnt/0: permission denied for /mnt/0: run as its owner, with --sudo=nats")
		requireFailure(t, h.run(t, "check a:/absent b:/absent c:/absent --sudo=nats"), exitUsage,
			"a:/absent, b:/absent, c:/absent: /absent does not exist")
		requireFailure(t, h.run(t, "check a:/mnt/0 --sudo=absent"), exitTool, "sudo cannot run commands as absent")

		clitest.RequireCode(t, h.run(t, "clean guest@example.com@a:/mnt/0 --sudo=nats"), exitPass)

		h.ssh += " -J unknown@jump"
		requireFailure(t, h.run(t, "check a:/mnt/0"), exitTool, "at the jump host or proxy, the login was refused")
	})
}
