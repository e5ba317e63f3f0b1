package cli

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"storebench/internal/nats/natsfs"
	"storebench/results"
)

// version is set by the linker where the sources come without their git history, as in deploy/Containerfile.
var version string

// tool says which program this is.
func tool() results.Tool {
	info, _ := debug.ReadBuildInfo()
	return results.Tool{Name: "storebench", Version: release(version, info), NATSServer: natsfs.TestedVersion, Go: runtime.Version()}
}

// release is the tag that a program was built from. Go knows it from git and from go install …@v1.2.3; without a
// tag it makes a version of the commit's time and hash, and puts +dirty behind that of changed files.
func release(linked string, info *debug.BuildInfo) string {
	switch {
	case linked != "":
		return linked
	case info == nil || info.Main.Version == "" || info.Main.Version == "(devel)": // by go run, or with -buildvcs=false
		return "devel"
	}
	return info.Main.Version
}

// versions is what a person reads of tool.
func versions() string {
	t := tool()
	return fmt.Sprintf("storebench %s (nats-server %s, %s)\n", t.Version, t.NATSServer, t.Go)
}

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Show the versions of storebench and of the nats-server code in it",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(tool())
			}
			_, err := fmt.Fprint(cmd.OutOrStdout(), versions())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "as JSON")
	return cmd
}
