package volume

import (
	"errors"
	"fmt"
	"os"
)

// ErrNotRegular is returned by OpenRegular for anything but a regular file.
var ErrNotRegular = errors.New("not a regular file")

// requireRegular returns ErrNotRegular unless f is a regular file.
func requireRegular(f *os.File) error {
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s: %w", f.Name(), ErrNotRegular)
	}
	return err
}
