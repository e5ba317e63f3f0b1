package worker

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/sys/linux"
	"storebench/internal/sys/reexec"
)

// Process is a worker as it is seen by who started it. Nothing here waits on a volume: its
// exit is awaited by a goroutine of its own, which may never end.
type Process[E any] struct {
	Messages <-chan Message[E] // closed at its last one
	Exited   <-chan struct{}   // closed when the process is gone

	name   string
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	stderr *tail
	last   atomic.Pointer[Message[E]] // the newest one that ended a task
}

// startWait bounds the start of a process, which reads the program's file.
const startWait = 10 * time.Second

// killWait is how long a killed process may take to be gone.
const killWait = 300 * time.Millisecond

// Handed is the descriptor of the first open file that a worker is handed.
const Handed = 3

// Start runs the work of that name with its task. Errors name the process as name does. It
// inherits neither stdout nor stderr nor the process group of the shell, so that a pipe
// behind this program ends with it and Ctrl-C reaches this program alone; of open files it
// has those that it is handed (not on Windows).
func Start[E any](name, work string, task any, handed ...*os.File) (*Process[E], error) {
	path, err := reexec.Path()
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(task)
	if err != nil {
		return nil, fmt.Errorf("encode the task of %s: %w", name, err)
	}
	p := &Process[E]{name: name, stderr: &tail{limit: 16 << 10}}
	p.cmd = exec.Command(path, Command, work)
	p.cmd.SysProcAttr, p.cmd.ExtraFiles = reexec.OwnGroup(), handed
	read, write, err := p.pipes()
	if err == nil {
		err = startWithin(p.cmd, startWait)
		_ = write.Close() // the worker holds its own
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	messages, exited := make(chan Message[E], 64), make(chan struct{})
	p.Messages, p.Exited = messages, exited
	go p.read(read, messages)
	go func() { _ = p.cmd.Wait(); close(exited) }()
	go func() { _, _ = p.stdin.Write(append(text, '\n')) }()
	return p, nil
}

// PID is the number of the process.
func (p *Process[E]) PID() int { return p.cmd.Process.Pid }

// pipes connects the worker. The pipe of its messages is our own and not
// os/exec's, whose Wait would close it with some still unread.
func (p *Process[E]) pipes() (read, write *os.File, err error) {
	p.stdin, err = p.cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	p.cmd.Stderr = p.stderr
	read, write, err = os.Pipe()
	p.cmd.Stdout = write
	return read, write, err
}

// startWithin starts cmd without waiting longer than that: execve reads the
// program's file, which may lie on the volume.
func startWithin(cmd *exec.Cmd, wait time.Duration) error {
	started := make(chan error)
	abandoned := make(chan struct{})
	go func() {
		err := cmd.Start()
		select {
		case started <- err:
		case <-abandoned:
			if err == nil { // nobody waits for it any more
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			}
		}
	}()
	select {
	case err := <-started:
		return err
	case <-time.After(wait):
		close(abandoned)
		return fmt.Errorf("%w within %v", ErrNoAnswer, wait)
	}
}

// read turns what the worker writes into messages until the pipe ends.
func (p *Process[E]) read(pipe io.ReadCloser, to chan<- Message[E]) {
	defer close(to)
	defer pipe.Close()
	in := bufio.NewReaderSize(pipe, 64<<10)
	for {
		text, err := in.ReadBytes('\n')
		if err != nil {
			return
		}
		var l line
		m := Message[E]{}
		if err = json.Unmarshal(text, &l); err == nil && l.Event != nil {
			err = json.Unmarshal(l.Event, &m.Event)
		}
		if m.Err, m.Done = l.Err, l.Done; err != nil {
			m.Err = &Error{Text: fmt.Sprintf("%s sent a line that is no message: %v", p.name, err)}
		}
		if l.Data > 0 {
			m.Data = make([]byte, l.Data)
			if _, err := io.ReadFull(in, m.Data); err != nil {
				return
			}
		}
		if m.Done || m.Err != nil {
			p.last.Store(&m)
		}
		to <- m
	}
}

// Patience is how long a worker is waited for. What is 0 has no bound.
type Patience struct {
	Whole   time.Duration // for the end of the task
	Silence time.Duration // for the next sign of life: a message, a wait for the volume that ended, or work
}

// Waiting is told once of each worker whose silence is bounded and has begun, so that a
// person hears of it before the bound. It is set before the first worker starts.
var Waiting = func(string) {}

// computing is which part of the time a worker must use a CPU to count as one that works. Beside a hung
// volume it uses 3 % at most, to watch the machine.
const computing = 20

// waitingAfter is when a worker's silence is told.
const waitingAfter = 2 * time.Second

// Await hands each message to each until the last one, the end of the patience, or that of
// ctx. A message that ends the task leaves the process to end by itself.
func (p *Process[E]) Await(ctx context.Context, wait Patience, each func(Message[E])) error {
	const parts = 20
	part, partsLeft := time.Tick(wait.Whole/parts), parts // nil for 0
	look := timer(wait.Silence / 10)
	defer look.Stop()
	// Counted in parts and looks, and not by the clock: while this process itself is stopped, as by Ctrl-Z,
	// it hears nothing.
	silent, told := time.Duration(0), false
	var before []string
	worked := time.Duration(math.MaxInt64) // its start is no sign of life
	for {
		select {
		case m, ok := <-p.Messages:
			if !ok {
				return p.Crashed()
			}
			if m.Err != nil {
				return m.Err
			}
			if m.Done {
				return nil
			}
			each(m)
			silent = 0
		case <-look.C:
			silent += wait.Silence / 10
			now, computed := waits(p.PID()), cpuTime(p.PID())
			answered := slices.ContainsFunc(before, func(wait string) bool { return !slices.Contains(now, wait) })
			if answered || computed-worked >= wait.Silence/10/computing {
				silent = 0 // it is slow, or has much to do, and does not hang
			}
			before, worked = now, computed
			if silent >= wait.Silence {
				return p.noAnswer(wait.Silence, len(now) > 0)
			} else if silent >= waitingAfter && !told {
				told = true
				Waiting(p.name)
			}
			look.Reset(wait.Silence / 10)
		case <-part:
			if partsLeft--; partsLeft == 0 {
				return p.noAnswer(wait.Whole, silent >= wait.Silence/2 && len(before) > 0)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// timer is one that never fires for 0.
func timer(after time.Duration) *time.Timer {
	if after <= 0 {
		after = math.MaxInt64
	}
	return time.NewTimer(after)
}

func (p *Process[E]) noAnswer(within time.Duration, blocked bool) error {
	if wasStopped(p.PID()) && len(waits(p.PID())) == 0 { // its silence says nothing of a volume
		return &Error{Text: fmt.Sprintf("%s: a signal stopped process %d of storebench, so that it did not end in time", p.name, p.PID())}
	}
	t := &timeout{text: fmt.Sprintf("%s: %v within %v", p.name, ErrNoAnswer, within.Round(time.Millisecond))}
	if why := p.Blocked(); why == ErrFrozen {
		t.text, t.blocked = fmt.Sprintf("%s, %v", t.text, why), why
	} else if blocked {
		t.blocked = why
	}
	return t
}

// Blocked is the error of a worker that waits in the kernel: ErrFrozen where that is so, else ErrBlocked.
func (p *Process[E]) Blocked() error {
	if linux.Running.Frozen(p.PID()) {
		return ErrFrozen
	}
	return ErrBlocked
}

// Crashed says why a worker's messages ended before its task did.
func (p *Process[E]) Crashed() error {
	select {
	case <-p.Exited:
	case <-time.After(time.Second):
		return &Error{Text: p.name + " closed its pipe and did not exit"}
	}
	text := fmt.Sprintf("%s ended before its task did (%s)", p.name, p.cmd.ProcessState)
	if said := p.stderr.firstLines(3); said != "" {
		text += ": " + said
	}
	return &Error{Text: text}
}

// Release tells the worker that nobody waits for it any more: its stdin ends.
func (p *Process[E]) Release() { _ = p.stdin.Close() }

// Stop releases the worker, kills it after grace, and says whether it is gone then. A
// process that is not is blocked in the kernel; it keeps its locks until the volume lets go.
func (p *Process[E]) Stop(grace time.Duration) (gone bool) {
	p.Release()
	go p.Drain()
	if p.gone(grace) {
		return true
	}
	_ = p.cmd.Process.Kill()
	return p.gone(killWait)
}

// Finish releases the worker and returns how its task ended. One that takes longer than wait
// is left to itself, to finish what it does at its end.
func (p *Process[E]) Finish(wait time.Duration) error {
	p.Release()
	read := make(chan struct{})
	go func() { p.Drain(); close(read) }()
	if !p.gone(wait) {
		return p.noAnswer(wait, false)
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

func (p *Process[E]) gone(wait time.Duration) bool {
	if wait <= 0 {
		wait = time.Millisecond
	}
	select {
	case <-p.Exited:
		return true
	case <-time.After(wait):
		return false
	}
}

// Drain lets a worker that still speaks get rid of its words.
func (p *Process[E]) Drain() {
	for range p.Messages {
	}
}

// tail keeps the first bytes written to it: a panic's reason stands first.
type tail struct {
	mu    sync.Mutex
	limit int
	buf   bytes.Buffer
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if room := t.limit - t.buf.Len(); room > 0 {
		t.buf.Write(b[:min(room, len(b))])
	}
	return len(b), nil
}

func (t *tail) firstLines(n int) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	lines := bytes.SplitN(bytes.TrimSpace(t.buf.Bytes()), []byte("\n"), n+1)
	return string(bytes.Join(lines[:min(n, len(lines))], []byte("; ")))
}
