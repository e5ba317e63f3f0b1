package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"storebench/internal/engine/remote"
	"storebench/internal/engine/runner"
	"storebench/internal/escape"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/volume"
)

func newClean() *cobra.Command {
	var login loginFlags
	cmd := &cobra.Command{
		Use:   "clean DIR | nats://HOST",
		Short: "Remove the scratch directories or streams of killed runs",
		Long: `Remove the scratch directories that killed runs left in DIR. DIR may also be a
scratch directory itself.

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
  storebench clean nats://nats:4222
  storebench clean /var/lib/nats/storebench-20261222T101500Z-1a2b`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch ofCluster, err := login.selectsCluster(cmd, args); {
			case err != nil:
				return err
			case ofCluster:
				return cleanCluster(cmd, login.Login)
			case len(args) == 0:
				return usagef("missing DIR: pass a directory, nats://HOST or --context")
			}
			out := cmd.OutOrStdout()
			unmounted, err := removeAbandoned(out)
			if err != nil {
				return err
			}
			cleaned, err := runner.Clean(cmd.Context(), args[0], func(old volume.Leftover) {
				if old.Foreign {
					fmt.Fprintf(out, "removing %s, owned by user %d\n", escape.Terminal(old.Path), old.Owner)
				}
			})
			for _, c := range cleaned {
				var ofRun string
				if c.RunID != "" {
					ofRun = " of run " + escape.Terminal(c.RunID)
				}
				if c.Err != nil {
					fmt.Fprintf(out, "kept     %s%s: %s\n", escape.Terminal(c.Path), ofRun, errorText(c.Err))
					continue
				}
				fmt.Fprintf(out, "removed  %s%s\n", escape.Terminal(c.Path), ofRun)
			}
			if err == nil && len(cleaned) == 0 && !unmounted {
				fmt.Fprintf(out, "nothing to clean in %s\n", escape.Terminal(args[0]))
			}
			if err != nil && cmd.Context().Err() != nil {
				return codeError(exitInterrupted)
			}
			return err
		},
	}
	login.addTo(cmd)
	return cmd
}

// cleanCluster is clean for a running cluster.
func cleanCluster(cmd *cobra.Command, login monitor.Login) error {
	removed, active, err := remote.Clean(cmd.Context(), login)
	if cmd.Context().Err() != nil && err != nil {
		return codeError(exitInterrupted)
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
