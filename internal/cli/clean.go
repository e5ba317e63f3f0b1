package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"storebench/internal/engine/leftover"
	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/internal/sys/volume"
)

func newClean() *cobra.Command {
	return &cobra.Command{
		Use:   "clean DIR",
		Short: "Remove what a killed run left behind in DIR",
		Long: `Remove the scratch directories that killed runs left behind in DIR.

A run with a Raft group also writes to /dev/shm (or --memory-dir) and to each --target:
clean each of them, too, such as with storebench clean /dev/shm.

Only a directory that is named storebench-RUN and has the marker of that run is removed,
and only when no process of the run is left. Root removes those of other users as well.
DIR can also be such a directory itself.

A volume of storebench simulate whose processes were all killed is taken down, wherever
it is mounted.`,
		Example: `  storebench clean /var/lib/nats
  storebench clean /var/lib/nats/storebench-20261222T101500Z-1a2b`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			out := cmd.OutOrStdout()
			unmounted, err := removeAbandoned(out)
			if err != nil {
				return err
			}
			cleaned, err := leftover.Clean(cmd.Context(), args[0], func(old volume.Leftover) {
				if old.Foreign {
					fmt.Fprintf(out, "removing %s, which belongs to user %d\n", html.Visible(old.Path), old.Owner)
				}
			})
			for _, c := range cleaned {
				of := page.If(c.RunID != "", " of run %s", html.Visible(c.RunID))
				if c.Err != nil {
					fmt.Fprintf(out, "kept     %s%s: %s\n", html.Visible(c.Path), of, errorText(c.Err))
					continue
				}
				fmt.Fprintf(out, "removed  %s%s\n", html.Visible(c.Path), of)
			}
			if err == nil && len(cleaned) == 0 && !unmounted {
				fmt.Fprintf(out, "nothing was left behind in %s\n", html.Visible(args[0]))
			}
			if err != nil && cmd.Context().Err() != nil {
				return codeError(exitInterrupted)
			}
			return err
		},
	}
}
