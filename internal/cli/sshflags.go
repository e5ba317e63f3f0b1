package cli

// This file has the addresses of volumes, and the flags for their hosts, which check and clean share.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine/runner"
	"storebench/internal/engine/ssh"
	"storebench/internal/engine/worker"
	"storebench/internal/text/cmderr"
)

// sshFlags say how storebench runs on other hosts.
type sshFlags struct {
	sudo     string
	binaries []string
	server   string // a nats-server that is copied too
}

// defaultSudoUser is the value of --sudo without a user.
const defaultSudoUser = "root"

func (f *sshFlags) addTo(cmd *cobra.Command) {
	command.AddFlag(cmd, &f.sudo, "sudo", userName,
		"on other hosts, run as root, or as USER with --sudo=USER\n. sudo must not ask for a password")
	cmd.Flags().Lookup("sudo").NoOptDefVal = defaultSudoUser
	command.AddRepeatedFlag(cmd, &f.binaries, "remote-binary", command.NonEmpty,
		"copy the storebench at `PATH` to the hosts of its platform, instead of this program")
}

func userName(text string) (string, error) {
	if !ssh.IsUser(text) {
		return "", errors.New("expected the name of a user, such as nats")
	}
	return text, nil
}

// parseVolumes parses directories, HOST:/DIR and ssh://HOST/DIR. Its errors quote no address, which may have a password.
func (f *sshFlags) parseVolumes(cmd *cobra.Command, args []string, quiet bool) (volumes []runner.Location, _ error) {
	options, err := f.options(cmd, quiet)
	if err != nil {
		return nil, err
	}
	for i, arg := range args {
		switch {
		case isOnOtherHost(cmd.Context(), arg):
			address, dir, err := ssh.Parse(arg)
			if err != nil {
				return nil, cmderr.Usagef("volume %d: %w", i+1, err)
			}
			volumes = append(volumes, runner.OverSSH(address, dir, options))
		case arg == "", strings.Contains(arg, "://"):
			return nil, cmderr.Usagef("volume %d: expected a directory or HOST:/DIR; a running cluster must be the only argument", i+1)
		case f.sudo == defaultSudoUser && ssh.IsUser(arg) && !mayExist(cmd.Context(), arg):
			return nil, cmderr.Usagef("volume %d does not exist; if it is the user of --sudo, write --sudo=USER", i+1)
		default:
			volumes = append(volumes, runner.Location{Dir: arg})
		}
	}
	if !slices.ContainsFunc(volumes, runner.Location.IsRemote) {
		return volumes, rejectSSHFlags(cmd)
	}
	return volumes, nil
}

// rejectSSHFlags returns a usage error if a flag for other hosts was given.
func rejectSSHFlags(cmd *cobra.Command) error {
	return command.FailIfGiven(cmd, "applies only to a directory on another host, such as HOST:/DIR", "sudo", "remote-binary")
}

// namesVolumes reports whether args are several volumes, or one on another host.
func namesVolumes(ctx context.Context, args []string) bool {
	return len(args) > 1 || len(args) == 1 && isOnOtherHost(ctx, args[0])
}

// isOnOtherHost reports whether arg is an address for ssh. A local path of the same name takes precedence.
func isOnOtherHost(ctx context.Context, arg string) bool {
	hasDriveLetter := filepath.VolumeName(arg) != ""
	return ssh.IsURL(arg) || ssh.IsSCP(arg) && !hasDriveLetter && !mayExist(ctx, arg)
}

// mayExist reports whether a local path exists, or is on a volume that does not answer.
func mayExist(ctx context.Context, path string) bool {
	_, err := lookUpTask.Call(ctx, "the working directory", path, worker.Timeouts{Idle: worker.IdleTimeout})
	return !errors.As(err, new(*worker.Error))
}

// lookUpTask fails unless this user can see a path.
var lookUpTask = worker.Define("look-up", func(ctx context.Context, path string, _ worker.Out[worker.None]) error {
	worker.ExitOnCancel(ctx)
	_, err := os.Lstat(path)
	return err
})

// options returns the options that the flags select. Unless quiet is set, they announce the first copy.
func (f *sshFlags) options(cmd *cobra.Command, quiet bool) (runner.SSHOptions, error) {
	options := runner.SSHOptions{Sudo: f.sudo, Server: f.server, Binaries: map[ssh.Platform]string{}}
	for _, path := range f.binaries {
		platform, err := platformTask.Call(cmd.Context(), path, path, worker.Timeouts{Idle: worker.IdleTimeout})
		switch {
		case err != nil:
			return options, worker.CommandError(cmd.Context(), err)
		case platform.OS != "linux":
			return options, cmderr.Usagef("--remote-binary %s is for %s, and the hosts must run Linux", path, platform)
		case options.Binaries[platform] != "":
			return options, cmderr.Usagef("--remote-binary names two builds for %s", platform)
		}
		options.Binaries[platform] = path
	}
	if !quiet {
		options.OnCopy = sync.OnceFunc(func() {
			fmt.Fprintln(cmd.ErrOrStderr(), "copying storebench to the hosts that lack this version; it does not stay there")
		})
	}
	return options, nil
}

// platformTask reads the platform of a --remote-binary.
var platformTask = worker.Define("read-platform", func(ctx context.Context, path string, out worker.Out[ssh.Platform]) error {
	worker.ExitOnCancel(ctx)
	platform, err := ssh.PlatformOf(path)
	if err != nil {
		return cmderr.Usagef("--remote-binary must be an unpacked storebench: %w", err)
	}
	out.Send(platform)
	return nil
})
