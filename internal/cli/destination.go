package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"storebench/internal/engine/outfile"
	"storebench/internal/sys/userfile"
	"storebench/internal/worker"
)

// openTimeout bounds resolving an output path, which may be on a hung volume, and opening a pipe,
// which may have no reader.
const openTimeout = worker.IdleTimeout

// destination is where an output goes; the zero value is stdout.
type destination struct {
	file string // absolute
	// open is a pipe, a device or an inherited descriptor, and nil for a regular file. This process
	// writes to it without a timeout, as to stdout; workers do not inherit descriptors.
	open *os.File
}

func (d destination) String() string {
	if d.file == "" {
		return "stdout"
	}
	return d.file
}

// writeOpen writes data to d.open and closes it. It writes at the current offset, so that the
// shell's > and >> work as usual.
func (d destination) writeOpen(data []byte) error {
	_, err := d.open.Write(data)
	return errors.Join(err, d.open.Close())
}

// findDestination resolves an output path and checks that it is writable. "" and "-" are stdout.
func findDestination(ctx context.Context, file string) (destination, error) {
	if file == "" || file == "-" {
		return destination{}, nil
	}
	if number, ok := userfile.Descriptor(file); ok {
		return inheritedDestination(number, file)
	}
	found, err := outfile.Resolve(ctx, file, openTimeout)
	if ctx.Err() != nil {
		return destination{}, codeError(exitInterrupted)
	}
	if err != nil || found.Regular {
		return destination{file: found.Path}, err
	}
	f, err := openWithTimeout(found.Path, openTimeout)
	if err != nil {
		return destination{}, usagef("%s: %w", file, err)
	}
	return destination{found.Path, f}, nil
}

// inheritedDestination returns the destination for a descriptor that the shell opened.
func inheritedDestination(number int, file string) (destination, error) {
	if number == 1 {
		return destination{}, nil
	}
	f := os.NewFile(uintptr(number), file)
	if _, err := f.Stat(); err != nil {
		return destination{}, usagef("%s cannot be written: %w", file, err)
	}
	return destination{"/dev/fd/" + strconv.Itoa(number), f}, nil
}

// openWithTimeout opens a pipe or a device. After a timeout it abandons the blocked goroutine.
func openWithTimeout(path string, timeout time.Duration) (*os.File, error) {
	type result struct {
		file *os.File
		err  error
	}
	done := make(chan result, 1)
	go func() {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		done <- result{f, err}
	}()
	select {
	case r := <-done:
		return r.file, r.err
	case <-time.After(timeout):
		return nil, fmt.Errorf("open timed out after %v; a pipe needs a reader", timeout)
	}
}
