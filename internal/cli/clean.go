package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine/runner"
	"storebench/internal/engine/running"
	"storebench/internal/faultfs/simulatecmd"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// cleanFlags are the flags of clean.
type cleanFlags struct {
	login command.LoginFlags
	ssh   sshFlags
}

func newClean() *cobra.Command {
	f := &cleanFlags{}
	cmd := &cobra.Command{
		Use:   "clean DIR... | nats://HOST",
		Short: "Remove the scratch directories or streams of killed runs",
		Long: `Remove the scratch directories that killed runs left in DIR. DIR may also be a
scratch directory itself, and may be on another host: HOST:/DIR or
ssh://HOST/DIR, as for check. $STOREBENCH_SSH replaces the command ssh.

A directory is removed only if it is named storebench-RUN, contains the marker
file of that run, and no process of the run is alive. As root, this includes
the directories of other users.

Runs with a test cluster also write to /dev/shm (or --memory-dir); clean that
separately. Volumes left mounted by a killed storebench simulate are always
unmounted, wherever they are.

With nats://HOST or --context, remove the streams that killed checks left in
that account. They are recognized by their name, subject and metadata.`,
		Example: `  storebench clean /var/lib/nats
  storebench clean /dev/shm
  storebench clean --sudo=nats nats-0:/data nats-0:/dev/shm
  storebench clean nats://nats:4222
  storebench clean /var/lib/nats/storebench-20261222T101500Z-1a2b`,
		RunE: f.run,
	}
	f.ssh.addTo(cmd)
	f.login.AddTo(cmd)
	return cmd
}

func (f *cleanFlags) run(cmd *cobra.Command, args []string) error {
	if !namesVolumes(cmd.Context(), args) {
		forCluster, err := f.login.SelectsCluster(cmd, args)
		switch {
		case err != nil:
			return err
		case forCluster:
			return f.cleanCluster(cmd)
		case len(args) == 0:
			return cmderr.Usagef("missing DIR: pass a directory, HOST:/DIR, nats://HOST or --context")
		}
	}
	const quiet = false
	volumes, err := f.ssh.parseVolumes(cmd, args, quiet)
	if err != nil {
		return err
	}
	if err := command.RejectLoginFlags(cmd); err != nil {
		return err
	}
	return cleanVolumes(cmd, volumes)
}

// cleanVolumes removes the scratch directories that killed runs left in volumes. If one of those is on this machine,
// it first unmounts the abandoned simulated volumes.
func cleanVolumes(cmd *cobra.Command, volumes []runner.Location) (err error) {
	out := cmd.OutOrStdout()
	unmounted := false
	isLocal := func(l runner.Location) bool { return !l.IsRemote() }
	if slices.ContainsFunc(volumes, isLocal) {
		unmounted, err = simulatecmd.UnmountAbandoned(out)
		if err != nil {
			return err
		}
	}
	err = runner.CleanVolumes(cmd.Context(), volumes, runner.CleanObserver{
		Removing: func(leftover volume.Leftover) {
			if leftover.Foreign {
				fmt.Fprintf(out, "removing %s, owned by user %d\n", escape.Terminal(leftover.Path), leftover.Owner)
			}
		},
		Cleaned: func(l runner.Location, found []runner.CleanResult, err error) {
			for _, result := range found {
				printCleanResult(out, result)
			}
			if err == nil && len(found) == 0 && !unmounted {
				fmt.Fprintf(out, "nothing to clean in %s\n", escape.Terminal(cmp.Or(l.Name, l.Dir)))
			}
		},
	})
	if err != nil && cmd.Context().Err() != nil {
		return command.CodeError(command.ExitInterrupted)
	}
	return err
}

// printCleanResult prints that a scratch directory was removed, or why it was kept.
func printCleanResult(out io.Writer, result runner.CleanResult) {
	name := escape.Terminal(result.Path)
	if result.RunID != "" {
		name += " of run " + escape.Terminal(result.RunID)
	}
	if result.Err != nil {
		fmt.Fprintf(out, "kept     %s: %s\n", name, command.ErrorText(result.Err))
		return
	}
	fmt.Fprintf(out, "removed  %s\n", name)
}

// cleanCluster removes the streams that killed checks left in the account of the login.
func (f *cleanFlags) cleanCluster(cmd *cobra.Command) error {
	if err := rejectSSHFlags(cmd); err != nil {
		return err
	}
	removed, active, err := running.Clean(cmd.Context(), f.login.Login)
	if cmd.Context().Err() != nil && err != nil {
		return command.CodeError(command.ExitInterrupted)
	}
	out := cmd.OutOrStdout()
	for _, name := range removed {
		fmt.Fprintf(out, "removed  stream %s\n", escape.Terminal(name))
	}
	for _, name := range active {
		fmt.Fprintf(out, "kept     stream %s: its check is still running\n", escape.Terminal(name))
	}
	if err == nil && len(removed)+len(active) == 0 {
		fmt.Fprintln(out, "nothing to clean in this account")
	}
	return err
}
