package worker

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// startTimeout bounds the start of a process, which reads the executable.
const startTimeout = 10 * time.Second

// killTimeout is how long a killed process may take to exit.
const killTimeout = 300 * time.Millisecond

// Child is a process with pipes for its standard streams. It is a worker, or a connection on which one will start.
// It inherits neither stdout nor stderr, so a pipe after this program closes when this program exits.
type Child struct {
	Stdin  io.WriteCloser
	Stdout *bufio.Reader
	Exited <-chan struct{} // closed when the process has exited
	// OutlivesTask marks a connection that its owner ends. Process.Stop then leaves it open once the task has ended.
	OutlivesTask bool

	cmd    *exec.Cmd
	pipe   *os.File // of Stdout
	stderr *prefixBuffer
}

// Spawn starts cmd.
func Spawn(cmd *exec.Cmd) (*Child, error) {
	exited := make(chan struct{})
	c := &Child{Exited: exited, cmd: cmd, stderr: &prefixBuffer{limit: 16 << 10}}
	cmd.Stderr = c.stderr
	cmd.WaitDelay = killTimeout // ssh may leave a process behind that keeps stderr open, to share its connection
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	// With StdoutPipe, Wait would close the pipe while messages are still unread.
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.Stdout = write
	err = startWithTimeout(cmd, startTimeout)
	_ = write.Close() // the child has its own copy
	if err != nil {
		_ = read.Close()
		return nil, err
	}
	c.Stdin = stdin
	c.pipe = read
	c.Stdout = bufio.NewReaderSize(read, 64<<10)
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	return c, nil
}

// startWithTimeout starts cmd, or returns ErrTimeout after wait. execve reads the executable, which may
// be on a hung volume.
func startWithTimeout(cmd *exec.Cmd, wait time.Duration) error {
	started := make(chan error)
	abandoned := make(chan struct{})
	go func() {
		err := cmd.Start()
		select {
		case started <- err:
		case <-abandoned:
			if err == nil { // the caller has timed out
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
		return fmt.Errorf("%w after %v", ErrTimeout, wait)
	}
}

// PID returns the process ID.
func (c *Child) PID() int { return c.cmd.Process.Pid }

// waitExit reports whether the process exits within wait.
func (c *Child) waitExit(wait time.Duration) bool {
	if wait <= 0 {
		wait = time.Millisecond
	}
	select {
	case <-c.Exited:
		return true
	case <-time.After(wait):
		return false
	}
}

// Release closes the process's stdin, which cancels the handler of a worker.
func (c *Child) Release() { _ = c.Stdin.Close() }

// Stderr returns the first lines that the process has written to its stderr, as one line.
func (c *Child) Stderr() string {
	const maxLines = 3
	lines := strings.Split(strings.TrimSpace(c.stderr.String()), "\n")
	return strings.Join(lines[:min(maxLines, len(lines))], "; ")
}

// TakeStderr returns what the process has written to its stderr so far, and leaves that out of later errors.
func (c *Child) TakeStderr() string {
	defer c.stderr.reset()
	return c.stderr.String()
}

// prefixBuffer keeps the first bytes written to it, where the reason for a panic is.
type prefixBuffer struct {
	mu    sync.Mutex
	limit int
	buf   bytes.Buffer
}

func (t *prefixBuffer) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if free := t.limit - t.buf.Len(); free > 0 {
		t.buf.Write(b[:min(free, len(b))])
	}
	return len(b), nil
}

func (t *prefixBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.buf.String()
}

func (t *prefixBuffer) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf.Reset()
}
