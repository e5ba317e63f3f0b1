//go:build !linux

package volume

import (
	"fmt"
	"time"
)

// Ask is not known here.
func (f Facts) Ask() (time.Duration, error) {
	return 0, fmt.Errorf("read past the page cache: %w", ErrNotSupported)
}
