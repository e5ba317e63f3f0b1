package serverlog

import (
	"context"
	"errors"
	"io"
	"os"
	"time"
)

const (
	// tailPoll is how often the end of a file is looked at.
	tailPoll = 100 * time.Millisecond
	// rotationGrace is how long a file that was renamed is read on: who renames it tells
	// the server only then to write to the new one.
	rotationGrace = time.Second
)

// Follow reads a log that a server writes to, from where file stands. At its end it waits
// for more until ctx ends, and calls caughtUp each time that it looks. It goes on with the
// file that has the name when that is another one, and at the beginning when the file has
// become shorter. It closes the files that it leaves, not the last one.
func Follow(ctx context.Context, file *os.File, caughtUp func()) io.Reader {
	offset, _ := file.Seek(0, io.SeekCurrent) // a file that cannot seek is at its beginning
	return &tail{ctx: ctx, file: file, caughtUp: caughtUp, offset: offset, lineEnded: true}
}

// tail is what Follow reads.
type tail struct {
	ctx       context.Context
	file      *os.File
	caughtUp  func()
	offset    int64
	lineEnded bool      // the last byte read ended a line
	replaced  time.Time // since when the name is another file's; zero while it is not
}

func (t *tail) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for {
		n, err := t.file.Read(p)
		if n > 0 {
			t.offset += int64(n)
			t.lineEnded = p[n-1] == '\n'
			return n, nil
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		begins, err := t.rotate()
		switch {
		case err != nil:
			return 0, err
		case begins && !t.lineEnded: // the next file begins a line
			t.lineEnded = true
			p[0] = '\n'
			return 1, nil
		case begins:
			continue
		}
		t.caughtUp()
		select {
		case <-time.After(tailPoll):
		case <-t.ctx.Done():
			return 0, io.EOF
		}
	}
}

// rotate looks, at the end of the file, whether reading begins anew: in another file, or
// in this one.
func (t *tail) rotate() (begins bool, err error) {
	now, err := t.file.Stat()
	if err != nil {
		return false, err
	}
	if now.Size() < t.offset {
		t.offset = 0
		_, err := t.file.Seek(0, io.SeekStart)
		return true, err
	}
	named, err := os.Stat(t.file.Name())
	switch {
	case err != nil || os.SameFile(now, named): // it may come back
		t.replaced = time.Time{}
		return false, nil
	case t.replaced.IsZero():
		t.replaced = time.Now()
	}
	if time.Since(t.replaced) < rotationGrace {
		return false, nil
	}
	next, err := os.Open(t.file.Name())
	if err != nil {
		return false, nil // it was renamed again
	}
	err = t.file.Close()
	t.file, t.offset, t.replaced = next, 0, time.Time{}
	return true, err
}
