package rehearsal

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// programFile is the descriptor of the first program that the first process of a view is handed.
const programFile = 3

// inside is what the first process of a view knows.
type inside struct {
	task
	out      *json.Encoder
	programs []*os.File
}

// Serve is the first process of a view: it reads its task from stdin, makes the view, and starts the
// servers. Its end is theirs, and that of the view. It returns when all is done or stdin ends,
// which it does with whoever started it, and its process has to end then.
func Serve(stdin io.Reader, stdout io.Writer) error {
	in := bufio.NewReader(stdin)
	line, err := in.ReadBytes('\n')
	v := inside{out: json.NewEncoder(stdout)}
	if err == nil {
		err = json.Unmarshal(line, &v.task)
	}
	if err != nil {
		return fmt.Errorf("read the task (this command is for storebench itself): %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, in)
		cancel()
	}()
	for i := range 2 {
		v.programs = append(v.programs, os.NewFile(uintptr(programFile+i), "nats-server"))
	}
	done := make(chan error, 1)
	go func() { done <- v.work(ctx) }()
	select {
	case err = <-done:
	case <-ctx.Done(): // a thread that waits for the volume does not matter
		return nil
	}
	if err != nil {
		return v.out.Encode(event{Error: strings.TrimPrefix(err.Error(), ErrNeeds.Error()+": "), Needs: errors.Is(err, ErrNeeds)})
	}
	return nil
}

func (v inside) work(ctx context.Context) error {
	runtime.LockOSThread() // what it starts has its priority
	if err := v.yield(); err != nil {
		return err
	}
	if err := v.mount(); err != nil {
		return fmt.Errorf("%w: %w", ErrNeeds, err)
	}
	if err := loopback(); err != nil {
		return fmt.Errorf("switch on the loopback interface: %w", err)
	}
	if err := v.hide(); err != nil {
		return fmt.Errorf("hide streams in the view: %w", err)
	}
	for i, s := range v.Steps {
		if err := v.prepare(s); err != nil {
			return fmt.Errorf("prepare the view: %w", err)
		}
		start, err := v.start(ctx, s, i < len(v.Steps)-1)
		if err != nil {
			return err
		}
		if err := v.out.Encode(event{Start: start, Progress: "started"}); err != nil {
			return err
		}
		if start.Failed != "" {
			break // the next start would be on something else
		}
	}
	return nil
}

// yield has this process and its children stand back behind others, a live server above all: for
// the CPU, the disk, and when memory runs out. The limit is for a server that takes much between two looks at it; what a
// program has mapped is more than what it uses.
func (v inside) yield() error {
	var limit unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_DATA, &limit)
	if err == nil {
		limit.Max = min(limit.Max, 2*uint64(v.Memory)+512<<20)
		err = unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit.Max, Max: limit.Max})
	}
	if err != nil {
		return fmt.Errorf("limit the memory: %w", err)
	}
	if err := unix.Setpriority(unix.PRIO_PROCESS, 0, 10); err != nil {
		return fmt.Errorf("lower the priority: %w", err)
	}
	const thread, idle = 1, 3 << 13 // ioprio_set(2)
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, thread, 0, idle)
	return os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
}

// upper and lower names within the memory that a view is made of.
const (
	viewDir  = "jetstream" // which a nats-server looks for in its store_dir
	upperDir = "upper"
	workDir  = "work"
)

// mount makes the view and its parent the working directory. The memory for what is written is mounted over the
// store's own directory, so that no directory has to be made; nobody else sees it there.
func (v inside) mount() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("mounts cannot be kept apart: %w", err)
	}
	if err := v.release(); err != nil {
		return err
	}
	// Links in the store may lead out of the view.
	if err := unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
		return fmt.Errorf("the volumes cannot be made read-only for it: %w (this takes Linux 5.12)", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	store, err := os.Open(v.Path) // the kernel takes none of another mount namespace
	if err != nil {
		return err
	}
	defer store.Close()
	if err := unix.Mount("tmpfs", v.Path, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, fmt.Sprintf("size=%d,mode=755", v.Memory)); err != nil {
		return fmt.Errorf("mount memory for the view: %w", err)
	}
	if err := os.Chdir(v.Path); err != nil {
		return err
	}
	for _, name := range []string{viewDir, upperDir, workDir} {
		if err := os.Mkdir(name, 0o700); err != nil {
			return err
		}
	}
	if err := os.Chown(upperDir, int(v.User), int(v.Group)); err != nil { // the view's root is as this one
		return err
	}
	if err := v.overlay(store); err != nil {
		return err
	}
	return foreign()
}

// release lets go of volumes that no server needs, so that whoever unmounts one meanwhile is rid of it. In a user
// namespace it cannot, and ends well.
func (v inside) release() error {
	needed := []string{v.Path, "/bin/", "/etc/", "/lib/", "/lib64/", "/usr/"}
	others, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		volume := strings.Contains(m.Source, "/") || strings.HasPrefix(m.FSType, "fuse")
		below := func(path string) bool {
			return strings.HasPrefix(path+"/", strings.TrimSuffix(m.Mountpoint, "/")+"/")
		}
		return !volume || slices.ContainsFunc(needed, below), false
	})
	for _, m := range slices.Backward(others) {
		_ = unix.Unmount(m.Mountpoint, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW)
	}
	return err
}

// foreign refuses a store of which a part lies elsewhere: a server would start on the real one there, where it may not
// write. One that opens a pipe waits for good, as if the volume hung.
func foreign() error {
	return filepath.WalkDir(viewDir, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // a live server removes files meanwhile; what cannot be read is the server's to tell
			return nil
		case entry.Type()&fs.ModeSymlink != 0:
			return fmt.Errorf("%s is a link out of the store: copy the store with all that it links to (cp -aL), and rehearse on the copy", name)
		case !entry.IsDir() && !entry.Type().IsRegular():
			return fmt.Errorf("%s is neither a file nor a directory, and a nats-server may wait for it for good: remove it", name)
		}
		return nil
	})
}

// overlay mounts the view. With volatile no flush reaches the store's disk. Renaming directories takes redirect_dir,
// which only real root has.
func (v inside) overlay(store *os.File) error {
	options := "redirect_dir=on"
	if v.Mapped {
		options = "userxattr"
	}
	options += fmt.Sprintf(",volatile,lowerdir=/proc/self/fd/%d,upperdir=%s,workdir=%s", store.Fd(), upperDir, workDir)
	if err := unix.Mount("overlay", viewDir, "overlay", 0, options); err != nil {
		return fmt.Errorf("the kernel makes no copy-on-write view (overlayfs) of the store's file system: %w: copy the store to a local ext4 or xfs, and rehearse on the copy", err)
	}
	if v.Meta == "" {
		return nil
	}
	return v.meta(filepath.Join(viewDir, v.Meta))
}

// meta has the directory of the meta group as the servers need it. Without redirect_dir it is a copy, since nats-server
// renames the directory of its log.
func (v inside) meta(dir string) error {
	if !v.Mapped && v.Named {
		return nil
	}
	if !v.Mapped {
		return os.RemoveAll(dir)
	}
	const instead = "meta"
	err := os.Mkdir(instead, 0o700)
	if err == nil && v.Named {
		err = os.CopyFS(instead, os.DirFS(dir))
	}
	if err != nil {
		return err
	}
	return unix.Mount(instead, dir, "", unix.MS_BIND, "")
}

// loopback switches on the only network interface there is.
func loopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}

// streams are the directories of all streams in the view.
func streams() ([]string, error) {
	all, err := fs.Glob(os.DirFS(viewDir), "*/streams/*")
	slices.Sort(all)
	return all, err
}

// hide removes the streams from the view that were not asked for.
func (v inside) hide() error {
	if v.Shown == nil {
		return nil
	}
	all, err := streams()
	for _, name := range all {
		if !slices.Contains(v.Shown, name) {
			v.tell("the view leaves out " + name)
			err = errors.Join(err, os.RemoveAll(filepath.Join(viewDir, name)))
		}
	}
	return err
}

// tell is a sign of life. Without anybody to hear it the process ends soon.
func (v inside) tell(progress string) { _ = v.out.Encode(event{Progress: progress}) }

// prepare changes what a start is to find.
func (v inside) prepare(s step) error {
	for _, p := range s.Plain {
		v.tell("the view prepares " + p.Name)
		if err := p.open(viewDir); err != nil {
			return err
		}
	}
	if s.Kind != Crashed {
		return nil
	}
	all, err := streams()
	for _, name := range all {
		v.tell("the view prepares " + name)
		if e := os.Remove(filepath.Join(viewDir, name, "msgs", "index.db")); !errors.Is(e, fs.ErrNotExist) {
			err = errors.Join(err, e)
		}
	}
	return err
}
