//go:build !linux

package volume

import (
	"fmt"
	"time"

	"storebench/results/system"
)

// DirectRead returns ErrNotSupported.
func DirectRead(v system.Volume) (time.Duration, error) {
	return 0, fmt.Errorf("direct read: %w", ErrNotSupported)
}
