package cli

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"storebench/internal/command"
)

// versionText returns the output of --version.
func versionText() string {
	t := command.ToolInfo()
	return fmt.Sprintf("storebench %s (nats-server %s, %s)\n", t.Version, t.NATSCode(), t.Go)
}

// versionFlags are the flags of version.
type versionFlags struct{ json bool }

func newVersion() *cobra.Command {
	f := &versionFlags{}
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the versions of storebench and its nats-server code",
		Args:  cobra.NoArgs,
		RunE:  f.run,
	}
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

func (f *versionFlags) run(cmd *cobra.Command, _ []string) error {
	if f.json {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(command.ToolInfo())
	}
	_, err := fmt.Fprint(cmd.OutOrStdout(), versionText())
	return err
}
