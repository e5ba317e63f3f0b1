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

// openTimeout bounds the look at where an output goes, which may lie on a dead
// volume, and the opening of a pipe, which may have no reader.
const openTimeout = worker.IdleTimeout

// destination is where an output goes; the zero value is stdout.
type destination struct {
	file string // absolute
	// open is a pipe, a device or a descriptor of the shell's. It is opened before
	// the run, because a worker, to which files are left, inherits none of the
	// shell's descriptors. A write to it takes as long as its reader does, as with
	// stdout. It is nil for a file.
	open *os.File
}

func (p destination) String() string {
	if p.file == "" {
		return "stdout"
	}
	return p.file
}

// writeOpen writes where the descriptor stands. Whether a file of the shell's begins
// anew is the shell's choice, by > or >>, as with stdout.
func (p destination) writeOpen(data []byte) error {
	_, err := p.open.Write(data)
	return errors.Join(err, p.open.Close())
}

// findDestination settles before the run whether a file can be written at its end.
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
	f, err := openWithin(found.Path, openTimeout)
	if err != nil {
		return destination{}, usagef("%s: %w", file, err)
	}
	return destination{found.Path, f}, nil
}

// inheritedDestination is the destination behind a descriptor of the shell's.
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

// openWithin opens a pipe or a device. An open that takes longer is left behind
// with its goroutine.
func openWithin(path string, wait time.Duration) (*os.File, error) {
	type answer struct {
		file *os.File
		err  error
	}
	answers := make(chan answer, 1)
	go func() {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		answers <- answer{f, err}
	}()
	select {
	case a := <-answers:
		return a.file, a.err
	case <-time.After(wait):
		return nil, fmt.Errorf("it could not be opened within %v; a pipe needs a reader", wait)
	}
}
