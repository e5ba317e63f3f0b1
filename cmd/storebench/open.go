package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"storebench/cmd/storebench/internal/worker"
	"storebench/internal/serverlog"
	"storebench/internal/volume"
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
		err := p.Await(reading, worker.Patience{Silence: wait}, func(m worker.Message[fileEvent]) {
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
	return fileTask{Name: name, Kind: kind}.open(ctx, worker.Hangs, func(fileEvent) {})
}

// ask has a worker do what ends with one answer. Errors name it as name does.
func ask[A any](ctx context.Context, name, work string, task any) (answer A, err error) {
	p, err := worker.Start[A](name, work, task)
	if err == nil {
		err = p.Await(ctx, worker.Patience{Silence: worker.Hangs}, func(m worker.Message[A]) { answer = m.Event })
		p.Stop(2 * endsWithin)
	}
	return answer, ofWorker(ctx, err)
}

// askOfFile has a worker read a file that the user names. What the shell has opened is no
// worker's to read.
func askOfFile[A any](ctx context.Context, name, work string, read func(name string) (A, error)) (A, error) {
	if _, open := descriptor(name); open {
		answer, err := read(name)
		return answer, asUsage(err)
	}
	return ask[A](ctx, name, work, name)
}

// answers is the worker's side of askOfFile.
func answers[A any](read func(name string) (A, error)) worker.Work {
	return looks(func(_ context.Context, name string, out *worker.Out) error {
		answer, err := read(name)
		out.Say(answer)
		return asUsage(err)
	})
}

// usageKind is that of a worker's usageError.
const usageKind worker.Kind = "usage"

// ofWorker is a worker's error as this program's own.
func ofWorker(ctx context.Context, err error) error {
	var told *worker.Error
	switch {
	case err != nil && errors.Is(ctx.Err(), context.Canceled):
		return codeError(exitInterrupted)
	case errors.Is(err, worker.ErrNoAnswer):
		return fmt.Errorf("%w: its volume hangs; dmesg -T may show why", err)
	case errors.As(err, &told) && told.Kind == usageKind:
		return usageError{err}
	}
	return err
}

// endsWithin is how long a worker that only looks has to end a program that it runs.
const endsWithin = 100 * time.Millisecond

// looks is the worker's side of what only looks.
func looks[T any](do func(context.Context, T, *worker.Out) error) worker.Work {
	return func(ctx context.Context, text json.RawMessage, out *worker.Out) error {
		context.AfterFunc(ctx, func() { // it has nothing to put away
			time.Sleep(endsWithin)
			os.Exit(exitTool)
		})
		var task T
		err := json.Unmarshal(text, &task)
		if err == nil {
			err = do(ctx, task, out)
		}
		if err != nil && exitCode(err) == exitUsage {
			return &worker.Error{Text: err.Error(), Kind: usageKind}
		}
		return err
	}
}

// sendFile is the worker's side of open.
func sendFile(ctx context.Context, t fileTask, out *worker.Out) error {
	f, err := t.find(func() { out.Say(fileWaits) })
	if err != nil {
		return err
	}
	defer f.Close()
	out.Say(fileOpened)
	var in io.Reader = f
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && t.Follow {
		in = serverlog.Follow(ctx, f, func() { out.Say(fileAtEnd) })
	} else if err == nil && t.Last > 0 {
		if info.Size() > t.Last {
			out.Say(fileLong)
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
		return os.NewFile(worker.Handed, t.Name), nil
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
