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

// version is set by the linker in builds without git history, as in deploy/Containerfile.
var version string

// tool returns the name and versions of this program.
func tool() results.Tool {
	info, _ := debug.ReadBuildInfo()
	return results.Tool{Name: "storebench", Version: release(version, info), NATSServer: natsfs.TestedVersion, Go: runtime.Version()}
}

// release returns the version of the build. Go derives it from the git tag or the module version,
// or else makes a pseudo-version from the commit.
func release(linkerVersion string, info *debug.BuildInfo) string {
	switch {
	case linkerVersion != "":
		return linkerVersion
	case info == nil || info.Main.Version == "" || info.Main.Version == "(devel)": // by go run, or with -buildvcs=false
		return "devel"
	}
	return info.Main.Version
}

// versionText returns the output of --version.
func versionText() string {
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
			_, err := fmt.Fprint(cmd.OutOrStdout(), versionText())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "as JSON")
	return cmd
}
