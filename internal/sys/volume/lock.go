package volume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

const lockRetryInterval = 20 * time.Millisecond

// errNoLocks means that the file system cannot lock directories.
var errNoLocks = errors.New("the file system does not support directory locks")

// lockMode is shared or exclusive.
type lockMode bool

const (
	shared    lockMode = false
	exclusive lockMode = true
)

// waitLock locks an open directory, retrying until ctx ends, in which case it returns ErrLocked. It
// tries at least once. The lock is released when f and all its duplicates are closed.
func waitLock(ctx context.Context, f *os.File, mode lockMode) error {
	for {
		err := tryLock(f, mode)
		if !errors.Is(err, ErrLocked) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (stopped waiting: %w)", err, ctx.Err())
		case <-time.After(lockRetryInterval):
		}
	}
}
