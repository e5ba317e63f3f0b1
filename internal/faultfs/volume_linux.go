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

// callTimeout bounds each request to the server. Faults do not delay requests, but preallocating a
// disk can be slow on a busy machine.
const callTimeout = time.Minute

// volume implements the methods that Block and File share. It is safe for concurrent use.
type volume struct {
	kind   kind
	target *mountPoint
	seed   uint64

	mu         sync.Mutex
	supervisor *supervisorClient
	cmd        *exec.Cmd
	stderr     *tailBuffer
	conn       net.Conn
	in         *json.Decoder
	out        *json.Encoder

	closeOnce sync.Once
	closeErr  error
	closed    bool
}

// start starts the supervisor and opens the mount point. It cleans up on error.
func (v *volume) start(dir string) (err error) {
	if err := v.kind.checkPrerequisites(); err != nil {
		return err
	}
	v.supervisor, v.target, err = superviseMountPoint(dir)
	return err
}

// startServer starts the FUSE server process and passes it the directory to mount on.
func (v *volume) startServer(target *mountPoint) error {
	ours, theirs, err := socketPair()
	if err != nil {
		return err
	}
	defer theirs.Close()
	v.conn = ours
	v.in = json.NewDecoder(ours)
	v.out = json.NewEncoder(ours)
	cmd, err := helperCommand(roleServer, serverName)
	if err != nil {
		return err
	}
	v.stderr = &tailBuffer{}
	cmd.ExtraFiles = []*os.File{theirs, target.dir}
	cmd.Stderr = v.stderr
	cmd.WaitDelay = time.Second
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start FUSE server: %w", err)
	}
	v.cmd = cmd
	if err := v.supervisor.update(func(p *teardownPlan) { p.Server = cmd.Process.Pid }); err != nil {
		return err
	}
	_, err = v.call(request{Name: callHello})
	return err
}

// socketPair returns the parent's and the child's end of a control socket.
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

// mountFUSE starts the server and makes it mount its file system on target.
func (v *volume) mountFUSE(target *mountPoint, m mountRequest) error {
	if err := v.startServer(target); err != nil {
		return err
	}
	m.Source = v.supervisor.plan.Source
	if _, err := v.call(request{Name: callMount, Mount: &m}); err != nil {
		return err
	}
	found, err := mountsOf(m.Source)
	if err != nil || len(found) == 0 {
		return errors.Join(fmt.Errorf("FUSE is not mounted at %s", target.path), err)
	}
	return v.supervisor.update(func(p *teardownPlan) { p.Minor = found[0].Minor })
}

// call sends a request to the server and waits for the response. The caller holds mu or has
// exclusive access to v.
func (v *volume) call(c request) (response, error) {
	var a response
	switch {
	case v.closed:
		return a, fmt.Errorf("%s: volume %s is closed", c.Name, v.target.path)
	case v.supervisor.plan.Stopped:
		return a, fmt.Errorf("%s: volume %s is stopped, call Continue first", c.Name, v.target.path)
	}
	err := v.conn.SetDeadline(time.Now().Add(callTimeout))
	if err == nil {
		err = v.out.Encode(c)
	}
	if err == nil {
		err = v.in.Decode(&a)
	}
	if err != nil {
		return a, fmt.Errorf("%s: no response from the FUSE server of %s: %w%s", c.Name, v.target.path, err, v.stderr.errorSuffix())
	}
	if a.Error != "" {
		return a, fmt.Errorf("%s: %s", c.Name, a.Error)
	}
	return a, nil
}

// Path returns the mount point.
func (v *volume) Path() string { return v.target.path }

// ServerPID returns the PID of the volume's FUSE server.
func (v *volume) ServerPID() int { return v.cmd.Process.Pid }

// SetFaults replaces the faults and restarts their clocks and counters. Operations that the old
// faults delayed resume immediately.
func (v *volume) SetFaults(faults ...Fault) error {
	list, err := encodeFaults(faults, v.kind)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	_, err = v.call(request{Name: callFaults, Faults: list, Seed: v.seed})
	return err
}

// Counts returns the I/O counters since the volume was created.
func (v *volume) Counts() (Counts, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	a, err := v.call(request{Name: callCounts})
	if err != nil {
		return Counts{}, err
	}
	if a.Counts == nil {
		return Counts{}, errors.New("counts: empty response")
	}
	return *a.Counts, nil
}

// Stop suspends the server with SIGSTOP, so that I/O to the volume hangs uninterruptibly. The
// server resumes on Continue, on Close, when this process exits, or after HangTimeout.
func (v *volume) Stop() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return fmt.Errorf("stop: volume %s is closed", v.target.path)
	}
	if err := v.supervisor.update(func(p *teardownPlan) { p.Stopped = true }); err != nil {
		return err
	}
	if err := v.supervisor.plan.signal(unix.SIGSTOP); err != nil {
		return fmt.Errorf("stop FUSE server: %w", err)
	}
	pid := v.cmd.Process.Pid
	if !waitFor(callTimeout, func() bool { return isStopped(pid) }) {
		return fmt.Errorf("FUSE server (pid %d) did not stop", pid)
	}
	return nil
}

// Continue resumes a stopped server. It does nothing if the server is running.
func (v *volume) Continue() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.resume()
}

// resume implements Continue. The caller holds mu.
func (v *volume) resume() error {
	if v.closed || !v.supervisor.plan.Stopped {
		return nil
	}
	if err := v.supervisor.plan.signal(unix.SIGCONT); err != nil {
		return fmt.Errorf("continue FUSE server: %w", err)
	}
	return v.supervisor.update(func(p *teardownPlan) { p.Stopped = false })
}

// Close clears the faults, unmounts the volume, detaches the loop device and stops the server. It
// returns within two minutes even if the volume is hung or the server is dead. The error reports
// what was still in use. Close is idempotent.
func (v *volume) Close() error {
	v.closeOnce.Do(func() { v.closeErr = v.close() })
	return v.closeErr
}

func (v *volume) close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	_ = v.resume() // the supervisor also does this
	v.closed = true
	_ = v.target.dir.Close()
	if v.conn != nil {
		_ = v.conn.Close() // makes the server clear its faults
	}
	reaped := make(chan struct{})
	if v.cmd != nil {
		go func() { _ = v.cmd.Wait(); close(reaped) }()
	} else {
		close(reaped)
	}
	err := v.supervisor.close()
	select {
	case <-reaped:
	case <-time.After(busyTimeout): // unkillable; the supervisor has reported it
	}
	return err
}

// tailBuffer keeps the last tailBytes of a server's stderr.
type tailBuffer struct {
	mu  sync.Mutex
	end []byte
}

const tailBytes = 4 << 10

// Write implements io.Writer.
func (t *tailBuffer) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = append(t.end, p...)
	if extra := len(t.end) - tailBytes; extra > 0 {
		t.end = slices.Delete(t.end, 0, extra)
	}
	return len(p), nil
}

// errorSuffix formats the output for appending to an error message, or returns "" if there is none.
func (t *tailBuffer) errorSuffix() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.end) == 0 {
		return ""
	}
	return "; stderr: " + strings.TrimSpace(string(t.end))
}

// checkPrerequisites returns an error if volumes of this kind cannot be created here.
func (k kind) checkPrerequisites() error {
	if os.Geteuid() != 0 {
		return errors.New("mounting a volume requires root")
	}
	devices := []string{"/dev/fuse"}
	if k == blockKind {
		devices = append(devices, loopControl)
	}
	for _, path := range devices {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("open device for a %s volume: %w", k, err)
		}
		_ = f.Close()
	}
	return nil
}

// CanBlock returns an error if block volumes with file system fs (see BlockConfig.FS) cannot be
// created here.
func CanBlock(fs string) error {
	if err := blockKind.checkPrerequisites(); err != nil {
		return err
	}
	if _, err := exec.LookPath("mkfs." + cmp.Or(fs, defaultFS)); err != nil {
		return fmt.Errorf("%w (install e2fsprogs, xfsprogs or btrfs-progs)", err)
	}
	return nil
}

// isStopped reports whether a process is stopped by a signal.
func isStopped(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State == "T"
}
