//go:build !linux && !darwin && !windows

package volume

import (
	"fmt"
	"runtime"

	"storebench/results/system"
)

// fileSystemSpace returns ErrNotSupported.
func fileSystemSpace(dir string) (system.Free, error) {
	return system.Free{}, fmt.Errorf("ask %s for its free space on %s: %w", dir, runtime.GOOS, ErrNotSupported)
}

func addSpace(f *system.Volume, _ string) error {
	f.Notes = append(f.Notes, "free space is not looked at on "+runtime.GOOS)
	return nil
}
