package probes

import (
	"os"

	"golang.org/x/sys/unix"
)

// Settle writes out what the file system of dir still holds in memory, so that
// a round does not pay for its own preparation. Its error is also that of an earlier write
// that failed in the background, where nobody has asked since.
func Settle(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil {
		return &os.PathError{Op: "syncfs", Path: dir, Err: err}
	}
	return nil
}
