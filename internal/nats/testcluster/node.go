package testcluster

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/corruption"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/sys/reexec"
)

// Node is one server of a cluster. Its process is this program run with Command, which either is
// the embedded nats-server or supervises an external one. It exits when its stdin closes.
type Node struct {
	cluster *Cluster
	// Name is the server name. It is also a server tag, for stream placement.
	Name      string
	store     *os.Root
	dir       *os.File  // the store, as passed to child processes
	logWriter io.Writer // may be nil
	ports     atomic.Pointer[ports]

	mu       sync.Mutex
	proc     *process // the current or most recent process
	log      []logEntry
	lines    []string // last log lines of proc
	warnings []string // likewise, but only warnings and errors
}

// logEntry is a log event and the time it was read.
type logEntry struct {
	serverlog.Event
	at time.Time
}

// process is one run of a server.
type process struct {
	cmd        *exec.Cmd
	stdin      io.WriteCloser
	replies    chan []byte // lines of stdout; closed at EOF
	supervised bool        // nats-server is a child of cmd
	state      string      // the child's exit status, valid once exited is closed
	pid        int         // of nats-server; guarded by Node.mu
	killed     atomic.Bool // by Node.kill
	stderrDone chan struct{}
	stdoutDone chan struct{}
	exited     chan struct{}
	commandMu  sync.Mutex // serializes commands
	pending    int        // unread replies; guarded by commandMu
}

const (
	// startTimeout limits the wait for a process to report its PID, and requestTimeout any request
	// to a server.
	startTimeout   = 10 * time.Second
	requestTimeout = 5 * time.Second
	// maxEvents and maxLines limit the retained log events and raw lines.
	maxEvents = 1000
	maxLines  = 40
)

// errPortTaken means that another process bound a port between freePorts and the server's start.
var errPortTaken = errors.New("port taken by another process")

// start starts the server and waits for its PID.
func (n *Node) start() error {
	p, stderr, err := n.spawn()
	if err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	n.mu.Lock()
	n.proc = p
	n.lines = nil
	n.warnings = nil
	n.mu.Unlock()
	go n.readLog(p, stderr)
	go p.wait()
	select {
	case line, ok := <-p.replies:
		pid, err := strconv.Atoi(string(bytes.TrimSpace(line)))
		if !ok || err != nil {
			return n.exitError(p)
		}
		n.mu.Lock()
		p.pid = pid
		n.mu.Unlock()
	case <-time.After(startTimeout):
		return fmt.Errorf("%s did not start within %v", n.Name, startTimeout)
	}
	return nil
}

// spawn starts the process in its own process group, so that Ctrl-C reaches only the parent.
func (n *Node) spawn() (*process, io.Reader, error) {
	path, err := reexec.Path()
	if err != nil {
		return nil, nil, err
	}
	c := n.cluster
	cmd := exec.Command(path, Command)
	cmd.SysProcAttr = reexec.NewProcessGroup()
	inherited := slices.Concat(c.opts.Inherit, c.opts.Member.files())
	cmd.ExtraFiles = append(slices.Clone(inherited), n.dir)
	cmd.Env = append(os.Environ(), c.opts.Environment...)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return nil, nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, nil, err
	}
	p := &process{
		cmd: cmd, stdin: stdin, replies: make(chan []byte, 1), supervised: c.opts.Program != "",
		stderrDone: make(chan struct{}), stdoutDone: make(chan struct{}), exited: make(chan struct{}),
	}
	go p.readReplies(stdout)
	t := serverSpec{
		Config: n.config(), SlowLogThreshold: c.opts.SlowLogThreshold,
		Program: c.opts.Program, Inherited: len(inherited),
	}
	go func() { _ = json.NewEncoder(stdin).Encode(t) }() // start detects a process that does not read it
	return p, stderr, nil
}

// readReplies forwards lines of stdout to p.replies. A supervisor writes two lines: its child's PID
// and exit status. If the second is missing, the supervisor was killed, and the child's process
// group is killed here so that nothing started by a wrapper script survives.
func (p *process) readReplies(stdout io.Reader) {
	defer close(p.stdoutDone)
	defer close(p.replies)
	in := bufio.NewReader(stdout)
	for child := 0; ; {
		line, err := in.ReadBytes('\n')
		switch {
		case err != nil && child > 0 && p.state == "":
			killGroup(child)
			return
		case err != nil:
			return
		case child > 0:
			p.state = string(bytes.TrimSpace(line))
			continue
		case p.supervised:
			child, _ = strconv.Atoi(string(bytes.TrimSpace(line))) // start reports a malformed PID
		}
		p.replies <- line
	}
}

// wait reaps the process. It first waits for the pipes to be drained, because cmd.Wait closes them.
// The stdout of an embedded server is not waited for, since nobody may be reading it.
func (p *process) wait() {
	<-p.stderrDone
	if p.supervised {
		<-p.stdoutDone
	}
	_ = p.cmd.Wait() // exitError uses ProcessState
	close(p.exited)
}

// readLog parses the server's log until EOF and redacts credentials.
func (n *Node) readLog(p *process, stderr io.Reader) {
	defer close(p.stderrDone)
	c := n.cluster
	secrets := []string{c.password, "…"}
	if c.key != "" {
		secrets = append(secrets, c.key, "…")
	}
	redact := strings.NewReplacer(secrets...)
	if n.logWriter != nil {
		stderr = io.TeeReader(stderr, n.logWriter)
	}
	// A read error means that the server exited.
	_ = serverlog.Parser{}.Read(stderr, func(e serverlog.Event) {
		n.mu.Lock()
		defer n.mu.Unlock()
		e.Text = corruption.Redact(redact.Replace(e.Text))
		if e.Storage() {
			n.log = appendEvent(n.log, logEntry{e, time.Now()})
		}
		n.lines = appendLine(n.lines, FormatEvent(e))
		if e.Level >= serverlog.Warning || isCrash(e.Text) {
			n.warnings = appendLine(n.warnings, FormatEvent(e))
		}
	})
}

// appendEvent adds e to log. If log is full, a severe event evicts the newest event that is not
// severe, and any other event is dropped.
func appendEvent(log []logEntry, e logEntry) []logEntry {
	if len(log) < maxEvents {
		return append(log, e)
	}
	for i := len(log) - 1; i >= 0 && e.Severe(); i-- {
		if !log[i].Severe() {
			return append(slices.Delete(log, i, i+1), e)
		}
	}
	return log
}

// isCrash reports whether line is the first line of a Go panic or fatal error.
func isCrash(line string) bool {
	return strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
}

// appendLine adds a line, keeping the last maxLines.
func appendLine(lines []string, line string) []string {
	if len(lines) == maxLines {
		lines = lines[1:]
	}
	return append(lines, line)
}

// FormatEvent formats a log event as "[level] text", for result files and errors.
func FormatEvent(e serverlog.Event) string { return fmt.Sprintf("[%s] %s", e.Level, e.Text) }

// Log returns the storage-related events since the given time, across restarts.
func (n *Node) Log(since time.Time) []serverlog.Event {
	n.mu.Lock()
	defer n.mu.Unlock()
	var events []serverlog.Event
	for _, l := range n.log {
		if !l.at.Before(since) {
			events = append(events, l.Event)
		}
	}
	return events
}

// lastLines returns the latest warnings and errors, or the latest lines if there are none.
func (n *Node) lastLines() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	lines := n.warnings
	if len(lines) == 0 {
		lines = n.lines
	}
	return strings.Join(lines[max(0, len(lines)-maxErrorLines):], "; ")
}

// Err returns an ExitError if the server exited without being killed by Kill or Close.
func (n *Node) Err() error {
	p := n.currentProcess()
	if p == nil || p.killed.Load() {
		return nil
	}
	select {
	case <-p.exited:
		return n.exitError(p)
	default:
		return nil
	}
}

// currentProcess returns the running or most recent process, or nil before the first start.
func (n *Node) currentProcess() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proc
}

// ErrExternal is returned by Do for an external nats-server.
var ErrExternal = errors.New("only the embedded nats-server accepts commands")

// Do sends a command to the embedded server and decodes the reply into result. If ctx ends first,
// the command still runs.
func (n *Node) Do(ctx context.Context, command, result any) error {
	if n.cluster.opts.Program != "" {
		return ErrExternal
	}
	line, err := json.Marshal(command)
	if err != nil {
		return fmt.Errorf("encode a command for %s: %w", n.Name, err)
	}
	p := n.currentProcess()
	p.commandMu.Lock()
	defer p.commandMu.Unlock()
	if _, err := p.stdin.Write(append(line, '\n')); err != nil {
		return fmt.Errorf("send a command to %s: %w", n.Name, err)
	}
	for p.pending++; ; {
		select {
		case reply, ok := <-p.replies:
			if !ok {
				return n.exitError(p)
			}
			p.pending--
			if p.pending == 0 {
				return json.Unmarshal(reply, result)
			}
		case <-ctx.Done():
			return fmt.Errorf("send a command to %s: %w", n.Name, context.Cause(ctx))
		}
	}
}

// Kill sends SIGKILL and waits until the server exits or ctx ends.
func (n *Node) Kill(ctx context.Context) error {
	n.kill()
	return n.waitExit(ctx)
}

// Shutdown stops the server cleanly, which writes the snapshots from which a new server is caught up. If ctx ends first,
// it kills the server.
func (n *Node) Shutdown(ctx context.Context) error {
	p := n.currentProcess()
	if n.Err() != nil || p.killed.Load() {
		return n.Kill(ctx)
	}
	if !p.supervised {
		err := n.Do(ctx, natsfs.NodeCommand{Op: natsfs.CommandShutdown}, new(natsfs.NodeReply))
		return errors.Join(err, n.Kill(ctx))
	}
	p.killed.Store(true)
	if server, err := os.FindProcess(n.PID()); err == nil && server.Signal(os.Interrupt) == nil {
		_ = n.waitExit(ctx) // Kill reports the same
	}
	return n.Kill(ctx)
}

// Restart starts a killed server with the same ports and store.
func (n *Node) Restart() error { return n.start() }

// Rejoin restarts a killed server like Restart, but picks new ports if an old one is in use.
// Existing clients cannot reconnect in that case.
func (n *Node) Rejoin() error {
	if !n.ports.Load().free() {
		fresh, err := freePorts(portsPerServer)
		if err != nil {
			return err
		}
		n.ports.Store(newPorts(fresh))
	}
	return n.start()
}

// PID returns the process ID of nats-server, or 0 if it has not started.
func (n *Node) PID() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc == nil {
		return 0
	}
	return n.proc.pid
}

// kill terminates the process. A supervisor kills its child when stdin closes and then exits.
func (n *Node) kill() {
	p := n.currentProcess()
	if p == nil {
		return
	}
	p.killed.Store(true)
	_ = p.stdin.Close()
	if n.cluster.opts.Program == "" {
		_ = p.cmd.Process.Kill()
	}
}

// waitExit waits until the process exits or ctx ends.
func (n *Node) waitExit(ctx context.Context) error {
	p := n.currentProcess()
	if p == nil {
		return nil
	}
	go func() {
		for range p.replies { // unblock readReplies
		}
	}()
	select {
	case <-p.exited:
	case <-ctx.Done():
	}
	select { // prefer the exit if ctx ended while waiting for another server
	case <-p.exited:
		return nil
	default:
		return ErrStillRunning
	}
}
