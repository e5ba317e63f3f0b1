package serverlog

import (
	"context"
	"errors"
	"io"
	"os"
	"time"
)

const (
	pollInterval = 100 * time.Millisecond
	// rotationGrace is how long a renamed file is still read, because the server is signaled to
	// reopen its log only after the rename.
	rotationGrace = time.Second
)

// Follow reads a growing file from its current offset until ctx is done, like tail -F. It calls
// caughtUp at every poll that finds no new data, and handles rotation and truncation. It closes
// the files that were rotated away, but not the last one.
func Follow(ctx context.Context, file *os.File, caughtUp func()) io.Reader {
	offset, _ := file.Seek(0, io.SeekCurrent) // 0 if the file is not seekable
	return &follower{ctx: ctx, file: file, caughtUp: caughtUp, offset: offset, lineEnded: true}
}

// follower is the io.Reader that Follow returns.
type follower struct {
	ctx       context.Context
	file      *os.File
	caughtUp  func()
	offset    int64
	lineEnded bool      // the last byte read was a newline
	replaced  time.Time // when the path was first seen to refer to another file
}

func (f *follower) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for {
		n, err := f.file.Read(p)
		if n > 0 {
			f.offset += int64(n)
			f.lineEnded = p[n-1] == '\n'
			return n, nil
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		restarted, err := f.rotate()
		switch {
		case err != nil:
			return 0, err
		case restarted && !f.lineEnded: // terminate the old file's last line
			f.lineEnded = true
			p[0] = '\n'
			return 1, nil
		case restarted:
			continue
		}
		f.caughtUp()
		select {
		case <-time.After(pollInterval):
		case <-f.ctx.Done():
			return 0, io.EOF
		}
	}
}

// rotate is called at EOF and reports whether reading restarts, in a new or a truncated file.
func (f *follower) rotate() (restarted bool, err error) {
	current, err := f.file.Stat()
	if err != nil {
		return false, err
	}
	if current.Size() < f.offset {
		f.offset = 0
		_, err := f.file.Seek(0, io.SeekStart)
		return true, err
	}
	named, err := os.Stat(f.file.Name())
	switch {
	case err != nil || os.SameFile(current, named):
		f.replaced = time.Time{}
		return false, nil
	case f.replaced.IsZero():
		f.replaced = time.Now()
	}
	if time.Since(f.replaced) < rotationGrace {
		return false, nil
	}
	next, err := os.Open(f.file.Name())
	if err != nil {
		return false, nil // renamed again; retry at the next poll
	}
	err = f.file.Close()
	f.file, f.offset, f.replaced = next, 0, time.Time{}
	return true, err
}
