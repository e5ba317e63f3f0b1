//go:build !linux && !darwin && !windows

package volume

import (
	"fmt"
	"runtime"
)

// ownSpace is not known on this operating system.
func ownSpace(dir string) (Free, error) {
	return Free{}, fmt.Errorf("ask %s for its free space on %s: %w", dir, runtime.GOOS, ErrNotSupported)
}

func addSpace(*Facts, string) error {
	f.Notes = append(f.Notes, "free space is not looked at on "+runtime.GOOS)
	return nil
}
