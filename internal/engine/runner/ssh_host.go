package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"runtime"
	"strings"

	"storebench/internal/engine/ssh"
	"storebench/internal/engine/worker"
	"storebench/internal/results/system"
	"storebench/internal/sys/reexec"
	"storebench/internal/text/escape"
)

// SSHOptions say how storebench runs on the hosts that it reaches over ssh.
type SSHOptions struct {
	// Sudo is the user as whom it runs. If that is empty, it runs as the login, and does not call sudo.
	Sudo string
	// Binaries has the paths of builds that are copied in place of this program.
	Binaries map[ssh.Platform]string
	// Server, if set, is the path of a nats-server that is copied too.
	Server string
	// OnCopy, if set, is called before each copy. The calls may be concurrent.
	OnCopy func()
}

// OverSSH returns the location of a directory that ssh.Parse has returned.
func OverSSH(address ssh.Address, dir string, options SSHOptions) Location {
	name := address.HostAndPort() + ":" + dir
	if strings.HasPrefix(dir, "~") {
		dir = "." + dir[1:] // a login starts in its home directory, and sudo stays there
	}
	return Location{Name: name, Dir: dir, ssh: &sshHost{SSHOptions: options, address: address, dir: dir}}
}

// sshHost is the connection to the host of one volume.
type sshHost struct {
	SSHOptions
	address ssh.Address
	dir     string

	shell   *ssh.Shell // nil without a connection
	used    bool       // the shell has started its worker
	program string     // the command with which the shell runs this version of storebench
	server  string     // the path of the copy of Server
}

// connect logs in, and makes sure that the shell can run this version of storebench. It returns the machine. Even
// after an error, the caller must disconnect.
func (h *sshHost) connect(ctx context.Context) (system.Host, error) {
	var err error
	h.shell, err = ssh.Login(ctx, h.address)
	if err != nil {
		return system.Host{}, err
	}
	reply, err := h.findProgram(ctx)
	if err != nil {
		return system.Host{}, err
	}
	return reply.Host, reply.problem(h.dir)
}

// findProgram sets h.program, and returns its hello. An installed storebench needs no copy, and works with a rule for
// sudo that allows nothing else. A copy of nats-server needs the shell of its user, and so does not work with such a rule.
func (h *sshHost) findProgram(ctx context.Context) (hello, error) {
	h.program = ssh.SudoPrefix(h.Sudo) + "storebench"
	installed, err := h.shell.Run(ctx, "command -v storebench && "+h.helloCommand())
	if err != nil {
		return hello{}, err
	}
	reply, answered := helloTask.FirstEvent(installed.Output)
	if answered && reply.Build == ownBuild() && h.Server == "" {
		return reply, nil
	}
	h.program = ssh.Copy
	if err := h.copyProgram(ctx); err != nil {
		return hello{}, err
	}
	return h.greetCopy(ctx)
}

// helloCommand returns the command that runs helloTask with h.program.
func (h *sshHost) helloCommand() string {
	input, _ := json.Marshal(helloInput{Dir: []byte(h.dir)}) // bytes always have an encoding
	return escape.ShellJoin("echo", string(input)) + " | " + h.program + " " + escape.ShellJoin(helloTask.Args()...)
}

// copyProgram copies storebench to the host. The copy belongs to the user who runs it, so the login cannot change what
// root runs.
func (h *sshHost) copyProgram(ctx context.Context) error {
	platform, err := h.shell.Platform(ctx)
	if err != nil {
		return err
	}
	binary, err := h.binaryFor(platform)
	if err != nil {
		return err
	}
	if h.Sudo != "" {
		if err := h.shell.Sudo(ctx, h.Sudo); err != nil {
			return err
		}
	}
	if h.OnCopy != nil {
		h.OnCopy()
	}
	if h.Server != "" {
		h.server, err = h.shell.UploadAside(ctx, h.Server)
		if err != nil {
			return fmt.Errorf("--nats-server: %w", err)
		}
	}
	return h.shell.Upload(ctx, binary)
}

// binaryFor returns the path of the build that runs on a platform.
func (o SSHOptions) binaryFor(platform ssh.Platform) (string, error) {
	own := ssh.Platform{OS: runtime.GOOS, Arch: runtime.GOARCH}
	switch {
	case platform.OS != "linux":
		return "", notLinux(platform.OS)
	case o.Binaries[platform] != "":
		return o.Binaries[platform], nil
	case platform != own:
		return "", fmt.Errorf("the host is %s, and this storebench is for %s: pass the build for %[1]s with --remote-binary",
			platform, own)
	}
	return reexec.Path()
}

// greetCopy returns the hello of the copy.
func (h *sshHost) greetCopy(ctx context.Context) (hello, error) {
	result, err := h.shell.Run(ctx, h.helloCommand())
	if err != nil {
		return hello{}, err
	}
	reply, answered := helloTask.FirstEvent(result.Output)
	switch {
	case !answered:
		// The path has a process ID, which would make the cause differ between hosts.
		reason := copyPath.ReplaceAllString(result.Reason(), "storebench")
		return reply, fmt.Errorf("the copy of storebench does not run (%s): pass a static build of this version, "+
			"such as a release, with --remote-binary", reason)
	case reply.Version != ownVersion():
		return reply, fmt.Errorf("--remote-binary is storebench %s, and this is %s: use the same version",
			reply.Build, ownBuild())
	}
	return reply, nil
}

// copyPath matches ssh.Copy after the shell has expanded it.
var copyPath = regexp.MustCompile(`/proc/\d+/fd/\d`)

// start runs storebench with args. A connection can do that once.
func (h *sshHost) start(ctx context.Context, args []string) (*worker.Child, error) {
	h.used = true
	return h.shell.Start(ctx, h.program+" "+escape.ShellJoin(args...))
}

// isReady reports whether the connection can start a worker.
func (h *sshHost) isReady() bool { return h.shell != nil && !h.used }

// disconnect ends the connection, if there is one.
func (h *sshHost) disconnect() {
	if h.shell != nil {
		h.shell.Close()
	}
	h.shell = nil
	h.used = false
}
