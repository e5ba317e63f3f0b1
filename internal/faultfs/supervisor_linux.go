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

// teardownLimit is how long taking a volume down may last, everything stuck.
const teardownLimit = 90 * time.Second

const (
	unmountLimit = 10 * time.Second // for one unmount that does not return
	busyLimit    = 3 * time.Second  // for somebody who still uses the volume
	pollInterval = 5 * time.Millisecond
)

// plan is all that has to be taken down of a volume. The program sends it to
// the keeper anew before each step that makes something.
type plan struct {
	Server  int      `json:"server,omitempty"`  // process id of the FUSE server
	Stopped bool     `json:"stopped,omitempty"` // it was sent a SIGSTOP
	Loop    string   `json:"loop,omitempty"`    // the device of the volume, such as loop3
	Disk    string   `json:"disk,omitempty"`    // the file below that device, with the directory it lies in
	Source  string   `json:"source,omitempty"`  // what the server's file system, or a plain volume, is mounted from
	Minor   int      `json:"minor,omitempty"`   // its device number, the name of the FUSE connection
	Cgroups []string `json:"cgroups,omitempty"`
	Remove  []string `json:"remove,omitempty"` // empty directories, in this order
}

// keep holds the newest plan until the program hangs up, carries it out, and
// says on out what went wrong.
func keep(in io.Reader, out io.Writer) error {
	if _, err := fmt.Fprintln(out, callHello); err != nil {
		return err
	}
	k := &supervisor{plans: make(chan plan)}
	go k.read(in)
	if err := k.watch().teardown(); err != nil {
		fmt.Fprintln(out, strings.ReplaceAll(err.Error(), "\n", "; "))
		return err
	}
	return nil
}

type supervisor struct{ plans chan plan }

func (k *supervisor) read(in io.Reader) {
	defer close(k.plans)
	for plans := json.NewDecoder(in); ; {
		var p plan
		if plans.Decode(&p) != nil {
			return
		}
		k.plans <- p
	}
}

// watch returns the last plan. Meanwhile it wakes a server that was stopped
// for too long.
func (k *supervisor) watch() plan {
	var last plan
	alarm := time.NewTimer(HangLimit)
	defer alarm.Stop()
	for {
		select {
		case p, ok := <-k.plans:
			if !ok {
				return last
			}
			if p.Stopped && !last.Stopped {
				alarm.Reset(HangLimit)
			}
			last = p
		case <-alarm.C:
			if last.Stopped {
				_ = last.signal(unix.SIGCONT)
			}
		}
	}
}

// teardown takes everything of the plan down, from the top to the bottom. It
// goes on after an error. What is not there any more is no error.
func (p plan) teardown() error {
	_ = p.signal(unix.SIGCONT)
	var errs []error
	if p.Loop != "" && liesOver(p.Loop, p.Disk) { // else it is somebody else's by now
		errs = append(errs, p.unmount("/dev/"+p.Loop))
		// Who still uses the volume gets errors from now on, and the last of them ends it.
		if err := waitDetached(p.Loop, p.Disk); err != nil {
			errs = append(errs, err, p.abort())
		}
	}
	if p.Source != "" {
		errs = append(errs, p.unmount(p.Source))
	}
	if p.Server != 0 {
		errs = append(errs, p.endServer())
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

// unmount unmounts what is mounted from source. A call that does not come back is waiting for the
// FUSE server, and the connection to that is aborted.
func (p plan) unmount(source string) error {
	err := within(unmountLimit, func() error { return detach(source) })
	if err != nil {
		return errors.Join(fmt.Errorf("unmount %s: %w", source, err), p.abort())
	}
	return nil
}

var errLate = errors.New("no end within its time")

// within runs f and leaves it behind when it takes longer than d: a thread in
// a call on a hung volume cannot be ended.
func within(d time.Duration, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-time.After(d):
		return fmt.Errorf("%w (%v)", errLate, d)
	}
}

// abort ends the connection between the kernel and the FUSE server: every
// request on it fails from now on.
func (p plan) abort() error {
	if p.Minor == 0 {
		return nil
	}
	const usual = "/sys/fs/fuse/connections"
	name := filepath.Join(strconv.Itoa(p.Minor), "abort")
	if err := os.WriteFile(filepath.Join(usual, name), []byte("1"), 0); err == nil {
		return nil
	}
	fusectl, err := openFusectl()
	if err != nil {
		return fmt.Errorf("mount fusectl: %w", err)
	}
	defer fusectl.Close()
	err = os.WriteFile(filepath.Join(through(fusectl), name), []byte("1"), 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the connection has ended
	}
	return err
}

// openFusectl opens the file system of FUSE connections without mounting it anywhere.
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

// endServer waits until the server has ended, as it does when its file system
// is unmounted, and kills it when it does not.
func (p plan) endServer() error {
	if waitFor(busyLimit, p.serverGone) {
		return nil
	}
	_ = p.signal(unix.SIGKILL)
	if waitFor(busyLimit, p.serverGone) {
		return errors.New("the volume was still in use (close the files on it and leave the directory); its server was killed")
	}
	return fmt.Errorf("FUSE server, process %d, does not end", p.Server)
}

// serverGone looks for a process that is no longer there, or only waits for
// its parent to take note: such a one has no command line.
func (p plan) serverGone() bool { return !runsAs(p.Server, serverName) }

// signal sends to the server, as long as that process is the one that we
// started: its number may be somebody else's after its end.
func (p plan) signal(s syscall.Signal) error {
	if p.Server == 0 || p.serverGone() {
		return nil
	}
	return unix.Kill(p.Server, s)
}

// The names of our processes in the list of all.
const (
	serverName = "faultfs-server"
	keeperName = "faultfs-keeper"
)

func runsAs(pid int, name string) bool {
	cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return err == nil && strings.HasPrefix(string(cmdline), name+"\x00")
}

// waitFor polls until ok or until the time is over, and returns the last
// answer.
func waitFor(limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); !ok(); sleepUntil(time.Now().Add(pollInterval)) {
		if time.Now().After(end) {
			return ok()
		}
	}
	return true
}
