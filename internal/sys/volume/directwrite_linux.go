package volume

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// OpenDirect opens a file for writes that bypass the page cache. Their buffers, offsets and sizes
// must be multiples of 4 KiB. It returns errors.ErrUnsupported if the file system cannot do that.
func OpenDirect(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT, 0)
	if errors.Is(err, unix.EINVAL) {
		return nil, errors.ErrUnsupported
	}
	return f, err
}
