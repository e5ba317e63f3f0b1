package command

import (
	"runtime"
	"runtime/debug"

	"storebench/internal/nats/natsfs"
	"storebench/internal/results"
)

// ToolInfo returns the name and versions of this program.
func ToolInfo() results.Tool {
	info, _ := debug.ReadBuildInfo()
	return results.Tool{
		Name:       "storebench",
		Version:    BuildVersion(info),
		NATSServer: natsfs.LinkedVersion,
		NATSFork:   natsfs.Fork(),
		Go:         runtime.Version(),
	}
}

// BuildVersion returns the version that Go derived from the git tag or commit, or else "devel".
func BuildVersion(info *debug.BuildInfo) string {
	// Go reports "(devel)" for go run, and for a build with -buildvcs=false.
	if info == nil || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "devel"
	}
	return info.Main.Version
}
