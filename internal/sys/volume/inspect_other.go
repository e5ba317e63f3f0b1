//go:build !linux

package volume

import (
	"fmt"
	"runtime"

	"storebench/results/system"
)

// Inspect finds out the path and the free space of the volume that dir lies on;
// the rest is known on Linux only, and Notes says so. It writes nothing.
func Inspect(dir string) (system.Volume, error) {
	path, err := resolve(dir)
	if err != nil {
		return system.Volume{}, err
	}
	facts := system.Volume{
		Path:        path,
		Persistence: system.Persistence{State: system.PersistenceUnknown, How: "only looked at on Linux"},
		Notes: []string{fmt.Sprintf(
			"on %s the device, the mount options and persistence are not looked at; only Linux shows them", runtime.GOOS)},
	}
	if err := addSpace(&facts, path); err != nil {
		return system.Volume{}, err
	}
	return facts, nil
}

// Glance knows of no mount table here.
func Glance(dir string) (system.Volume, error) {
	return system.Volume{}, fmt.Errorf("find the mount of %s: %w", dir, ErrNotSupported)
}

// poolsBelow are not seen here.
func poolsBelow(string) []pool { return nil }
