package powercut

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// deviceControl writes with O_DIRECT and never flushes the device's cache.
type deviceControl struct {
	file *os.File
	tag  tag
	data []byte // page-aligned for O_DIRECT
}

// openDeviceCache returns the writer of the device cache control, or errors.ErrUnsupported if the
// file system has no O_DIRECT.
func openDeviceCache(dir string, t tag) (writer, error) {
	f, err := createControl(dir, t, os.O_WRONLY|unix.O_DIRECT)
	if errors.Is(err, unix.EINVAL) {
		return nil, errors.ErrUnsupported // by the file system
	}
	if err != nil {
		return nil, err
	}
	data, err := unix.Mmap(-1, 0, fileSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return deviceControl{f, t, data}, nil
}

func (w deviceControl) write(n uint64) error {
	w.tag.fill(w.data, n)
	_, err := w.file.WriteAt(w.data, 0)
	return err
}

func (w deviceControl) Close() error { return errors.Join(w.file.Close(), unix.Munmap(w.data)) }
