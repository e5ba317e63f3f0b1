//go:build !linux

package volume

import (
	"fmt"
	"time"

	"storebench/results/system"
)

// DirectRead is not known here.
func DirectRead(f system.Volume) (time.Duration, error) {
	return 0, fmt.Errorf("read past the page cache: %w", ErrNotSupported)
}
