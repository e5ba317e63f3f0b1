//go:build !linux && !darwin && !freebsd && !netbsd && !openbsd && !dragonfly

package volume

import (
	"fmt"
	"os"
)

// nonblock is not needed here, because open does not block.
const nonblock = 0

// tryLock returns errNoLocks.
func tryLock(f *os.File, _ lockMode) error {
	return fmt.Errorf("lock %s: %w", f.Name(), errNoLocks)
}

// syncDir does nothing, because directories cannot be synced here.
func syncDir(*os.Root) error { return nil }
