package faultfs

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// place is a directory to mount on. It is held open: others may be able to change its path, and
// nothing is mounted on what they put there.
type place struct {
	dir  *os.File
	path string // when it was opened
}

// openPlace opens an existing directory, on which nothing is mounted.
func openPlace(path string) (*place, error) {
	return hold(os.OpenFile(path, unix.O_PATH|unix.O_DIRECTORY, 0))
}

// newPlace makes a temporary directory whose name nobody can guess.
func newPlace(prefix string) (*place, error) {
	temp, err := os.OpenRoot(os.TempDir())
	if err != nil {
		return nil, err
	}
	defer temp.Close()
	name := prefix + rand.Text()
	if err := temp.Mkdir(name, 0o700); err != nil {
		return nil, err
	}
	return hold(temp.OpenFile(name, unix.O_PATH|unix.O_DIRECTORY, 0))
}

func hold(dir *os.File, err error) (*place, error) {
	if err != nil {
		return nil, fmt.Errorf("mount point: %w", err)
	}
	p := &place{dir: dir}
	p.path, err = os.Readlink(through(dir))
	var is unix.Statx_t
	if err == nil { // of the mount alone: its file system may hang
		err = unix.Statx(int(dir.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, 0, &is)
	}
	if err == nil && is.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		err = fmt.Errorf("mount point %s has something mounted already", p.path)
	}
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return p, nil
}

// mount mounts a file system there.
func (p *place) mount(source, fs, options string) error {
	if err := unix.Mount(source, through(p.dir), fs, 0, options); err != nil {
		return fmt.Errorf("mount %s with options %q on %s: %w", fs, options, p.path, err)
	}
	return nil
}

// through is a path to an open file that leads there whatever its own path has become.
func through(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }

// mountsOf returns what root has mounted from a source, the last one first. A mount is known by
// its source, as others may change its path.
func mountsOf(source string) ([]*mountinfo.Info, error) {
	mounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return m.Source != source || !byRoot(m), false
	})
	slices.Reverse(mounts)
	return mounts, err
}

// byRoot is false for a FUSE file system of another user, who may name any source.
func byRoot(m *mountinfo.Info) bool {
	return !strings.HasPrefix(m.FSType, "fuse") || slices.Contains(strings.Split(m.VFSOptions, ","), "user_id=0")
}

// openRoot opens the top directory of a mount, as a place alone.
func openRoot(m *mountinfo.Info) (*os.File, error) {
	root, err := os.OpenFile(m.Mountpoint, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	// Asked of the kernel: a file system that has given up answers nothing any more.
	info, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", root.Fd()))
	if err == nil && !strings.Contains(string(info), fmt.Sprintf("mnt_id:\t%d\n", m.ID)) {
		err = fmt.Errorf("%s is no longer where %s is mounted, or something else is mounted over it", m.Mountpoint, m.Source)
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// unused returns EBUSY while somebody uses what is mounted from a source. Who was killed has a moment
// to be gone.
func unused(source string) error {
	var err error
	waitFor(busyLimit, func() bool {
		var mounts []*mountinfo.Info
		mounts, err = mountsOf(source)
		for _, m := range mounts {
			// The first call with this flag only asks. It goes by the path, since an open file would be a use.
			if used := unix.Unmount(m.Mountpoint, unix.MNT_EXPIRE|unix.UMOUNT_NOFOLLOW); !errors.Is(used, unix.EAGAIN) {
				err = errors.Join(err, used)
			}
		}
		return !errors.Is(err, unix.EBUSY)
	})
	return err
}

// detach unmounts what is mounted from a source. Who still uses it keeps it, out of sight.
func detach(source string) error {
	var err error
	waitFor(busyLimit, func() bool { // again when a path was changed meanwhile
		var mounts []*mountinfo.Info
		mounts, err = mountsOf(source)
		for _, m := range mounts {
			err = errors.Join(err, detachOne(m))
		}
		return err == nil
	})
	return err
}

func detachOne(m *mountinfo.Info) error {
	root, err := openRoot(m)
	if err != nil {
		return err
	}
	return errors.Join(unix.Unmount(through(root), unix.MNT_DETACH), root.Close())
}
