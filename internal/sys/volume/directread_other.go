//go:build !linux

package volume

import (
	"fmt"
	"time"

	"storebench/results/system"
)

// DirectRead returns ErrNotSupported.
func DirectRead(f system.Volume) (time.Duration, error) {
	return 0, fmt.Errorf("read past the page cache: %w", ErrNotSupported)
}
