// Package worker does what may hang in a process of its own.
//
// A thread that waits for a dead disk ends with no signal, and the process that has it
// cannot end either. So whatever touches a volume is done by a worker: this program itself,
// started with a hidden command, its task on stdin and its messages on a pipe. Who started it
// waits as long as it likes, and can leave it behind.
package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Command is the hidden command of this program that runs a worker. Its argument is the
// name of the Work.
const Command = "worker"

// ErrNoAnswer is in the error of a worker that was not waited for any longer.
var ErrNoAnswer = errors.New("no answer")

// ErrBlocked is besides in the error of one that waited in the kernel all the time: for a disk, or
// for who serves a volume. It lacked no CPU.
var ErrBlocked = errors.New("blocked in the kernel")

// ErrFrozen is ErrBlocked where the kernel tells why.
var ErrFrozen = fmt.Errorf("%w by a frozen file system", ErrBlocked)

// timeout is the error of a worker that gave no answer.
type timeout struct {
	text    string
	blocked error // ErrBlocked, ErrFrozen or nil
}

func (e *timeout) Error() string { return e.text }

// Is says that it is ErrNoAnswer, and what has blocked the worker.
func (e *timeout) Is(target error) bool {
	return target == ErrNoAnswer || errors.Is(e.blocked, target)
}

// Hangs is how long a worker that looks at a volume is silent before the volume counts as one
// that hangs. On a slow one each wait for the disk that ends is a sign of life.
const Hangs = 8 * time.Second

// Message is what a worker says at a time. Each one is a sign of life.
type Message[E any] struct {
	Event E
	Data  []byte // in the place of an event
	// Err or Done end the task.
	Err  *Error
	Done bool
}

// line is a message on the pipe: JSON in one line, and the data after it.
type line struct {
	Event json.RawMessage `json:"event,omitempty"`
	Data  int             `json:"data,omitempty"` // how many bytes follow
	Err   *Error          `json:"error,omitempty"`
	Done  bool            `json:"done,omitempty"`
}

// Error is an error that crossed the pipe.
type Error struct {
	Text string `json:"text"`
	// Kind says who is to blame, in the words of the work; empty for the tool.
	Kind Kind `json:"kind,omitempty"`
}

func (e *Error) Error() string { return e.Text }

// Kind is a kind of error.
type Kind string
