package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"storebench/internal/nats/serverlog"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
)

// Files that may lie on a dead volume are read by workers.

// fileTask asks for what is in a file.
type fileTask struct {
	Name   string `json:"name"`
	Kind   string `json:"kind"`             // what it should be, such as log
	Open   bool   `json:"open,omitempty"`   // the worker is handed it
	Last   int64  `json:"last,omitempty"`   // of a file that nobody named: only a regular one is read, and of it so many bytes
	Follow bool   `json:"follow,omitempty"` // read on at its end

	Handed *os.File `json:"-"` // it is open already
}

// fileEvent is what a worker says of a file besides what is in it.
type fileEvent string

const (
	fileOpened fileEvent = "opened"
	fileAtEnd  fileEvent = "at its end" // of one that is followed
	fileWaits  fileEvent = "waits"      // of a pipe, whose writer may take its time
	fileLong   fileEvent = "long"       // its beginning is left out
)

// readFile is the name of the work.
const readFile = "read-file"

// open opens a file that another process reads, and hands on what that says of it. What it reads
// ends with ctx.
func (t fileTask) open(ctx context.Context, wait time.Duration, tell func(fileEvent)) (io.ReadCloser, error) {
	var handed []*os.File
	if t.Handed != nil {
		t.Open, handed = true, []*os.File{t.Handed}
	}
	p, err := worker.Start[fileEvent](t.Name, readFile, t, handed...)
	if err != nil {
		return nil, err
	}
	reading, cancel := context.WithCancel(ctx)
	in, out := io.Pipe()
	began := make(chan error, 1) // gets nil, or why it could not be opened
	go func() {
		err := p.Await(reading, worker.Timeouts{Idle: wait}, func(m worker.Message[fileEvent]) {
			switch {
			case m.Event == fileOpened:
				began <- nil
			case len(m.Data) > 0:
				if _, err := out.Write(m.Data); err != nil {
					cancel() // nobody reads it any more
				}
			default:
				tell(m.Event)
			}
		})
		err = ofWorker(ctx, err)
		select {
		case began <- err:
		default:
		}
		out.CloseWithError(err) // io.EOF for none
		p.Stop(0)
	}()
	if err := <-began; err != nil {
		cancel()
		return nil, err
	}
	return opened{in, cancel}, nil
}

type opened struct {
	*io.PipeReader
	cancel func()
}

func (o opened) Close() error {
	o.cancel()
	return o.PipeReader.Close()
}

// openFile opens a file that the user names. What the shell has opened is no worker's to read.
func openFile(ctx context.Context, name, kind string) (io.ReadCloser, error) {
	if _, open := descriptor(name); open {
		f, err := os.Open(name)
		if err != nil {
			return nil, usagef("open the %s: %w", kind, err)
		}
		context.AfterFunc(ctx, func() { _ = f.Close() }) // whoever writes to it may never end
		return f, nil
	}
	return fileTask{Name: name, Kind: kind}.open(ctx, worker.IdleTimeout, func(fileEvent) {})
}

// sendFile is the worker's side of open.
func sendFile(ctx context.Context, t fileTask, out *worker.Encoder) error {
	f, err := t.find(func() { out.Send(fileWaits) })
	if err != nil {
		return err
	}
	defer f.Close()
	out.Send(fileOpened)
	var in io.Reader = f
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && t.Follow {
		in = serverlog.Follow(ctx, f, func() { out.Send(fileAtEnd) })
	} else if err == nil && t.Last > 0 {
		if info.Size() > t.Last {
			out.Send(fileLong)
		}
		if in, err = lastLines(f, info.Size(), t.Last); err != nil {
			return err
		}
	}
	_, err = io.Copy(out, in)
	return err
}

// lastLines reads what a file of this size has in its last bytes, from the beginning of a line.
func lastLines(f *os.File, size, last int64) (io.Reader, error) {
	in := bufio.NewReader(io.LimitReader(f, last)) // it may grow as fast as it is read
	if size <= last {
		return in, nil
	}
	_, err := f.Seek(size-last, io.SeekStart)
	for err == nil {
		if _, err = in.ReadSlice('\n'); err == nil || errors.Is(err, io.EOF) {
			return in, nil
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			err = nil
		}
	}
	return nil, err
}

// find opens the file. A pipe's writer may take its time, so that it counts as alive.
func (t fileTask) find(waits func()) (*os.File, error) {
	if t.Open {
		return os.NewFile(worker.InheritedFD, t.Name), nil
	}
	if t.Last > 0 {
		f, err := volume.OpenRegular(t.Name)
		if err != nil {
			return nil, fmt.Errorf("open the %s: %w", t.Kind, err)
		}
		return f, nil
	}
	switch info, err := os.Stat(t.Name); {
	case err != nil: // as to open it
	case info.IsDir():
		return nil, usagef("%s is a directory; name a %s in it", t.Name, t.Kind)
	case !info.Mode().IsRegular():
		go func() {
			for range time.Tick(time.Second) {
				waits()
			}
		}()
	}
	f, err := os.Open(t.Name)
	if err != nil {
		err = fmt.Errorf("open the %s: %w", t.Kind, err)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, asUsage(err)
	}
	return f, err
}
