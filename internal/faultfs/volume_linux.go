package faultfs

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// callLimit bounds every call to the server. None of them waits for a fault, but a busy machine may
// take long to find the memory of a whole disk.
const callLimit = time.Minute

// volume is what block and file volumes have in common. Its methods may run
// concurrently.
type volume struct {
	kind kind
	on   *place // the mount point
	seed uint64

	mu     sync.Mutex
	keeper *supervisorClient
	cmd    *exec.Cmd
	stderr *tail
	conn   net.Conn
	in     *json.Decoder
	out    *json.Encoder

	closeOnce sync.Once
	closeErr  error
	closed    bool
}

// start starts the keeper and opens the mount point. On an error nothing is left.
func (v *volume) start(dir string) (err error) {
	if err := v.kind.possible(); err != nil {
		return err
	}
	v.keeper, v.on, err = keepPlace(dir)
	return err
}

// startServer starts the server, which is to mount its file system on that directory.
func (v *volume) startServer(on *place) error {
	ours, theirs, err := socketPair()
	if err != nil {
		return err
	}
	defer theirs.Close()
	v.conn, v.in, v.out = ours, json.NewDecoder(ours), json.NewEncoder(ours)
	cmd, err := self(roleServer, serverName)
	if err != nil {
		return err
	}
	v.stderr = &tail{}
	cmd.ExtraFiles, cmd.Stderr = []*os.File{theirs, on.dir}, v.stderr
	cmd.WaitDelay = time.Second
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start FUSE server: %w", err)
	}
	v.cmd = cmd
	if err := v.keeper.tell(func(p *plan) { p.Server = cmd.Process.Pid }); err != nil {
		return err
	}
	_, err = v.call(call{Name: callHello})
	return err
}

func socketPair() (net.Conn, *os.File, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("control socket: %w", err)
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "control"), os.NewFile(uintptr(fds[1]), "control")
	conn, err := net.FileConn(ours)
	_ = ours.Close() // conn has its own descriptor
	if err != nil {
		_ = theirs.Close()
		return nil, nil, fmt.Errorf("control socket: %w", err)
	}
	return conn, theirs, nil
}

// mountFUSE starts the server and has it mount its file system.
func (v *volume) mountFUSE(on *place, m mountCall) error {
	if err := v.startServer(on); err != nil {
		return err
	}
	m.Source = v.keeper.plan.Source
	if _, err := v.call(call{Name: callMount, Mount: &m}); err != nil {
		return err
	}
	found, err := mountsOf(m.Source)
	if err != nil || len(found) == 0 {
		return errors.Join(fmt.Errorf("FUSE is not mounted at %s", on.path), err)
	}
	return v.keeper.tell(func(p *plan) { p.Minor = found[0].Minor })
}

// call asks the server and waits for its answer. The caller holds mu, or is
// the only one that knows the volume.
func (v *volume) call(c call) (answer, error) {
	var a answer
	switch {
	case v.closed:
		return a, fmt.Errorf("%s: volume %s is closed", c.Name, v.on.path)
	case v.keeper.plan.Stopped:
		return a, fmt.Errorf("%s: volume %s is stopped, call Continue first", c.Name, v.on.path)
	}
	err := v.conn.SetDeadline(time.Now().Add(callLimit))
	if err == nil {
		err = v.out.Encode(c)
	}
	if err == nil {
		err = v.in.Decode(&a)
	}
	if err != nil {
		return a, fmt.Errorf("%s: FUSE server of %s does not answer: %w%s", c.Name, v.on.path, err, v.stderr.quote())
	}
	if a.Error != "" {
		return a, fmt.Errorf("%s: %s", c.Name, a.Error)
	}
	return a, nil
}

// Path returns where the volume was mounted.
func (v *volume) Path() string { return v.on.path }

// ServerPID returns the process that serves the volume.
func (v *volume) ServerPID() int { return v.cmd.Process.Pid }

// SetFaults replaces the faults, whose times and counts begin now. Operations
// that wait for an old fault go on at once.
func (v *volume) SetFaults(faults ...Fault) error {
	list, err := texts(faults, v.kind)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	_, err = v.call(call{Name: callFaults, Faults: list, Seed: v.seed})
	return err
}

// Counts returns what the server has answered since the volume was made.
func (v *volume) Counts() (Counts, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	a, err := v.call(call{Name: callCounts})
	if err != nil {
		return Counts{}, err
	}
	if a.Counts == nil {
		return Counts{}, errors.New("counts: the answer holds none")
	}
	return *a.Counts, nil
}

// Stop stops the server: the volume hangs, and whoever uses it hangs with it,
// not to be killed. It goes on with Continue or Close, when the program ends,
// and at the latest after HangLimit.
func (v *volume) Stop() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return fmt.Errorf("stop: volume %s is closed", v.on.path)
	}
	if err := v.keeper.tell(func(p *plan) { p.Stopped = true }); err != nil {
		return err
	}
	if err := v.keeper.plan.signal(unix.SIGSTOP); err != nil {
		return fmt.Errorf("stop FUSE server: %w", err)
	}
	pid := v.cmd.Process.Pid
	if !waitFor(callLimit, func() bool { return stopped(pid) }) {
		return fmt.Errorf("FUSE server, process %d, does not stop", pid)
	}
	return nil
}

// Continue lets a stopped server go on. On one that runs it does nothing.
func (v *volume) Continue() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.goOn()
}

func (v *volume) goOn() error {
	if v.closed || !v.keeper.plan.Stopped {
		return nil
	}
	if err := v.keeper.plan.signal(unix.SIGCONT); err != nil {
		return fmt.Errorf("continue FUSE server: %w", err)
	}
	return v.keeper.tell(func(p *plan) { p.Stopped = false })
}

// Close takes the volume down: faults off, unmount, loop device, FUSE, server.
// It does so also when the volume hangs or its server is dead, and then in
// less than two minutes. An error tells what was still in use. Calling it
// again returns the same.
func (v *volume) Close() error {
	v.closeOnce.Do(func() { v.closeErr = v.close() })
	return v.closeErr
}

func (v *volume) close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	_ = v.goOn() // the keeper does it too
	v.closed = true
	_ = v.on.dir.Close()
	if v.conn != nil {
		_ = v.conn.Close() // the server turns its faults off
	}
	reaped := make(chan struct{})
	if v.cmd != nil {
		go func() { _ = v.cmd.Wait(); close(reaped) }()
	} else {
		close(reaped)
	}
	err := v.keeper.close()
	select {
	case <-reaped:
	case <-time.After(busyLimit): // a process that cannot be killed: the keeper said so
	}
	return err
}

// tail keeps the end of what a server writes to its stderr.
type tail struct {
	mu  sync.Mutex
	end []byte
}

const tailBytes = 4 << 10

// Write adds p.
func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = append(t.end, p...)
	if extra := len(t.end) - tailBytes; extra > 0 {
		t.end = slices.Delete(t.end, 0, extra)
	}
	return len(p), nil
}

func (t *tail) quote() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.end) == 0 {
		return ""
	}
	return "; it wrote: " + strings.TrimSpace(string(t.end))
}

// possible says why volumes of this kind cannot be made here.
func (k kind) possible() error {
	if os.Geteuid() != 0 {
		return errors.New("mounting a volume needs root")
	}
	devices := []string{"/dev/fuse"}
	if k == blockKind {
		devices = append(devices, loopControl)
	}
	for _, path := range devices {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("device that a %s volume needs: %w", k, err)
		}
		_ = f.Close()
	}
	return nil
}

// CanBlock says why block volumes with a file system (BlockConfig.FS) cannot be made here;
// nil when they can.
func CanBlock(fs string) error {
	if err := blockKind.possible(); err != nil {
		return err
	}
	if _, err := exec.LookPath("mkfs." + cmp.Or(fs, defaultFS)); err != nil {
		return fmt.Errorf("%w (install e2fsprogs, xfsprogs or btrfs-progs)", err)
	}
	return nil
}

// CanFile says why file volumes cannot be made here; nil when they can.
func CanFile() error { return fileKind.possible() }

// stopped says whether a signal has stopped a process.
func stopped(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State == "T"
}
