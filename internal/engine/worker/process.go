package worker

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"sync/atomic"
	"time"
)

// Process is the parent's handle on a worker. No method blocks on a volume: a separate goroutine,
// which may never return, waits for the exit.
type Process[E any] struct {
	*Child
	Messages <-chan Message[E] // closed after the last message

	name   string
	outbox chan []byte                // the lines that are yet to be written to stdin
	last   atomic.Pointer[Message[E]] // the latest message with Done or Err
}

// InheritedFD is the descriptor of the first open file passed to a worker.
const InheritedFD = 3

// queueLength is the number of messages, in each direction, that may wait for their reader.
const queueLength = 64

// attach gives its input to a child that runs a worker. Errors refer to the process as name.
func attach[E any](child *Child, name string, input []byte) *Process[E] {
	messages := make(chan Message[E], queueLength)
	p := &Process[E]{Child: child, Messages: messages, name: name, outbox: make(chan []byte, queueLength)}
	go p.read(messages)
	p.outbox <- input
	go p.write()
	return p
}

// Send sends a request, which the task gets from Requests. It never blocks: the request is dropped if the worker has
// stopped reading. It must be possible to encode the request as JSON.
func (p *Process[E]) Send(request any) {
	text, _ := json.Marshal(request)
	select {
	case p.outbox <- text:
	default:
	}
}

// write writes the task and the requests to the worker, until that has exited.
func (p *Process[E]) write() {
	for {
		select {
		case text := <-p.outbox:
			_, _ = p.Stdin.Write(append(text, '\n')) // an error shows as the end of the worker's messages
		case <-p.Exited:
			return
		}
	}
}

// read passes on the worker's messages until EOF.
func (p *Process[E]) read(to chan<- Message[E]) {
	defer close(to)
	defer p.pipe.Close()
	for {
		m, err := readMessage[E](p.Stdout, p.name)
		if err != nil {
			return
		}
		if m.Done || m.Err != nil {
			p.last.Store(&m)
		}
		to <- m
	}
}

// frameStart tells a frame from the output of a program that a login script has left running.
var frameStart = regexp.MustCompile(`^\{"(event|data|error|done)":`)

// readMessage decodes the next message of the worker with the given name. It returns an error at the end of the input.
func readMessage[E any](in *bufio.Reader, name string) (m Message[E], err error) {
	var text []byte
	for !frameStart.Match(text) {
		text, err = in.ReadBytes('\n')
		if err != nil {
			return m, err
		}
	}
	var f frame
	err = json.Unmarshal(text, &f)
	if err == nil && f.Event != nil {
		err = json.Unmarshal(f.Event, &m.Event)
	}
	m.Err = f.Err
	m.Done = f.Done
	if err != nil {
		m.Err = &Error{Text: fmt.Sprintf("%s sent a malformed message: %v", name, err)}
	}
	if f.Data > 0 {
		m.Data = make([]byte, f.Data)
		_, err = io.ReadFull(in, m.Data)
		return m, err
	}
	return m, nil
}

// Crashed returns the error of a worker that closed its pipe before finishing its task.
func (p *Process[E]) Crashed() error {
	select {
	case <-p.Exited:
	case <-time.After(time.Second):
		return &Error{Text: p.name + ": worker closed its pipe but did not exit"}
	}
	text := fmt.Sprintf("%s: worker exited unexpectedly (%s)", p.name, p.cmd.ProcessState)
	if stderr := p.Stderr(); stderr != "" {
		text += ": " + stderr
	}
	return &Error{Text: text}
}

// Stop releases the worker, kills it after grace, and reports whether it exited. One that did not
// is blocked in the kernel and keeps its locks until the volume responds.
func (p *Process[E]) Stop(grace time.Duration) (exited bool) {
	go p.Drain()
	if p.OutlivesTask && p.last.Load() != nil {
		return true
	}
	p.Release()
	if p.waitExit(grace) {
		return true
	}
	_ = p.cmd.Process.Kill()
	return p.waitExit(killTimeout)
}

// Finish releases the worker and returns the outcome of its task. A worker that takes longer than
// wait is left running to finish its cleanup.
func (p *Process[E]) Finish(wait time.Duration) error {
	p.Release()
	read := make(chan struct{})
	go func() {
		p.Drain()
		close(read)
	}()
	if !p.waitExit(wait) {
		return p.timedOut(wait, false)
	}
	<-read
	switch m := p.last.Load(); {
	case m == nil:
		return p.Crashed()
	case m.Err != nil:
		return m.Err
	}
	return nil
}

// Drain discards the remaining messages, so that the worker does not block on its pipe.
func (p *Process[E]) Drain() {
	for range p.Messages {
	}
}
