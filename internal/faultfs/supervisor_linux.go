package faultfs

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// teardownTimeout bounds a whole teardown, even if every step times out.
const teardownTimeout = 90 * time.Second

const (
	unmountTimeout = 10 * time.Second // for one unmount
	busyTimeout    = 3 * time.Second  // for a busy mount, cgroup or server to be released
	pollInterval   = 5 * time.Millisecond
)

// teardownPlan lists the resources of a volume that must be released. The parent sends the
// supervisor a new one whenever it changes.
type teardownPlan struct {
	Server  int      `json:"server,omitempty"`  // PID of the FUSE server
	Stopped bool     `json:"stopped,omitempty"` // the server was sent SIGSTOP
	Loop    string   `json:"loop,omitempty"`    // the device of the volume, such as loop3
	Disk    string   `json:"disk,omitempty"`    // the loop device's backing file and its directory
	Source  string   `json:"source,omitempty"`  // mount source of the FUSE file system or plain volume
	Minor   int      `json:"minor,omitempty"`   // its minor device number, which names the FUSE connection
	Cgroups []string `json:"cgroups,omitempty"`
	Remove  []string `json:"remove,omitempty"` // empty directories, in this order
}

// supervise is the main function of the supervisor. It reads teardown plans from in, executes the
// last one at EOF, and writes any error to out.
func supervise(in io.Reader, out io.Writer) error {
	if _, err := fmt.Fprintln(out, callHello); err != nil {
		return err
	}
	k := &supervisor{plans: make(chan teardownPlan)}
	go k.read(in)
	if err := k.watch().teardown(); err != nil {
		fmt.Fprintln(out, strings.ReplaceAll(err.Error(), "\n", "; "))
		return err
	}
	return nil
}

// supervisor is the state of the process that tears a volume down when its parent exits.
type supervisor struct{ plans chan teardownPlan }

// read decodes plans from in and closes k.plans at EOF.
func (k *supervisor) read(in io.Reader) {
	defer close(k.plans)
	for plans := json.NewDecoder(in); ; {
		var p teardownPlan
		if plans.Decode(&p) != nil {
			return
		}
		k.plans <- p
	}
}

// watch returns the last plan once the parent disconnects. Until then it resumes a server that has
// been stopped for HangTimeout.
func (k *supervisor) watch() teardownPlan {
	var last teardownPlan
	alarm := time.NewTimer(HangTimeout)
	defer alarm.Stop()
	for {
		select {
		case p, ok := <-k.plans:
			if !ok {
				return last
			}
			if p.Stopped && !last.Stopped {
				alarm.Reset(HangTimeout)
			}
			last = p
		case <-alarm.C:
			if last.Stopped {
				_ = last.signal(unix.SIGCONT)
			}
		}
	}
}

// teardown releases everything in the plan, from the top of the stack down. It continues after
// errors and ignores resources that are already gone.
func (p teardownPlan) teardown() error {
	_ = p.signal(unix.SIGCONT)
	var errs []error
	if p.Loop != "" && isBackedBy(p.Loop, p.Disk) { // otherwise the device was reused
		errs = append(errs, p.unmount("/dev/"+p.Loop))
		// If the volume is still in use, fail its I/O. The device detaches when its last user exits.
		if err := waitDetached(p.Loop, p.Disk); err != nil {
			errs = append(errs, err, p.abort())
		}
	}
	if p.Source != "" {
		errs = append(errs, p.unmount(p.Source))
	}
	if p.Server != 0 {
		errs = append(errs, p.awaitServerExit())
	}
	for _, dir := range p.Cgroups {
		errs = append(errs, removeCgroup(dir))
	}
	for _, dir := range p.Remove {
		if err := unix.Rmdir(dir); err != nil && !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, fmt.Errorf("remove %s: %w", dir, err))
		}
	}
	return errors.Join(errs...)
}

// unmount unmounts source. If that fails or times out, it aborts the FUSE connection.
func (p teardownPlan) unmount(source string) error {
	err := withTimeout(unmountTimeout, func() error { return detach(source) })
	if err != nil {
		return errors.Join(fmt.Errorf("unmount %s: %w", source, err), p.abort())
	}
	return nil
}

var errTimeout = errors.New("timed out")

// withTimeout runs f and abandons it after d, because a thread that is blocked on a hung volume
// cannot be interrupted.
func withTimeout(d time.Duration, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-time.After(d):
		return fmt.Errorf("%w after %v", errTimeout, d)
	}
}

// abort aborts the FUSE connection, which fails all pending and future requests.
func (p teardownPlan) abort() error {
	if p.Minor == 0 {
		return nil
	}
	const connections = "/sys/fs/fuse/connections"
	name := filepath.Join(strconv.Itoa(p.Minor), "abort")
	if err := os.WriteFile(filepath.Join(connections, name), []byte("1"), 0); err == nil {
		return nil
	}
	fusectl, err := openFusectl()
	if err != nil {
		return fmt.Errorf("mount fusectl: %w", err)
	}
	defer fusectl.Close()
	err = os.WriteFile(filepath.Join(procPath(fusectl), name), []byte("1"), 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the connection has ended
	}
	return err
}

// openFusectl opens a detached mount of fusectl, the file system that controls FUSE connections.
func openFusectl() (*os.File, error) {
	fs, err := unix.Fsopen("fusectl", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fs)
	if err := unix.FsconfigCreate(fs); err != nil {
		return nil, err
	}
	root, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(root), "fusectl"), nil
}

// awaitServerExit waits for the server to exit after the unmount, and kills it on timeout.
func (p teardownPlan) awaitServerExit() error {
	if waitFor(busyTimeout, p.serverExited) {
		return nil
	}
	_ = p.signal(unix.SIGKILL)
	if waitFor(busyTimeout, p.serverExited) {
		return errors.New("killed the FUSE server because the volume was still in use: close its files and leave its directory")
	}
	return fmt.Errorf("FUSE server (pid %d) did not exit", p.Server)
}

// serverExited reports whether the server is gone or a zombie, which has no command line.
func (p teardownPlan) serverExited() bool { return !hasProcessName(p.Server, serverName) }

// signal sends s to the server unless it has exited, since its PID may have been reused.
func (p teardownPlan) signal(s syscall.Signal) error {
	if p.Server == 0 || p.serverExited() {
		return nil
	}
	return unix.Kill(p.Server, s)
}

// The argv[0] of the helper processes.
const (
	serverName     = "faultfs-server"
	supervisorName = "faultfs-supervisor"
)

// hasProcessName reports whether process pid exists and has name as its argv[0].
func hasProcessName(pid int, name string) bool {
	cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return err == nil && strings.HasPrefix(string(cmdline), name+"\x00")
}

// waitFor polls ok until it returns true or the timeout expires, and returns its last result.
func waitFor(timeout time.Duration, ok func() bool) bool {
	for end := time.Now().Add(timeout); !ok(); sleepUntil(time.Now().Add(pollInterval)) {
		if time.Now().After(end) {
			return ok()
		}
	}
	return true
}
