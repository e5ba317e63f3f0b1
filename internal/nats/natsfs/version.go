package natsfs

import (
	"fmt"
	"runtime/debug"

	"github.com/nats-io/nats-server/v2/server"
)

// TestedVersion is the only nats-server version that this package supports. Its symbols and fields
// are checked against that version's source.
const TestedVersion = "2.15.3"

const (
	serverModule = "github.com/nats-io/nats-server/v2"
	// testedSum is the module's checksum in go.sum.
	testedSum = "h1:IgHIKL4DYN9mEfwtPcdM39muvXG8v9FBADQn0f4Whs0="
)

// CheckVersion returns an error if the linked nats-server is not TestedVersion, is replaced or
// modified, or lacks a required field. It does no I/O. Open, OpenStore and NewSemaphore call it;
// programs can call it at startup to fail early.
func CheckVersion() error {
	if err := checkVersion(server.VERSION); err != nil {
		return err
	}
	// A test binary has no module list, so only the check above applies to it.
	if info, ok := debug.ReadBuildInfo(); ok {
		if err := checkBuild(info); err != nil {
			return err
		}
	}
	_, err := loadLayout()
	return err
}

// checkVersion returns an error unless version is TestedVersion.
func checkVersion(version string) error {
	if version != TestedVersion {
		return fmt.Errorf("built with nats-server %s: storebench links to its internals and supports only %s; "+
			"rebuild with that version, or see \"Upgrading nats-server\" in CONTRIBUTING.md", version, TestedVersion)
	}
	return nil
}

// checkBuild returns an error if the nats-server module is replaced, modified or another version.
func checkBuild(info *debug.BuildInfo) error {
	for _, m := range info.Deps {
		if m.Path != serverModule {
			continue
		}
		if m.Replace != nil {
			return fmt.Errorf("built with %s replaced by %s: storebench links to its internals and supports only v%s; "+
				"remove the replace directive", serverModule, m.Replace.Path, TestedVersion)
		}
		if m.Version != "v"+TestedVersion {
			return fmt.Errorf("built with %s %s: storebench links to its internals and supports only v%s; "+
				"rebuild with that version", serverModule, m.Version, TestedVersion)
		}
		if m.Sum != "" && m.Sum != testedSum {
			return fmt.Errorf("built with a modified %s %s: checksum mismatch; rebuild with the released module",
				serverModule, m.Version)
		}
	}
	return nil
}
