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

// mountPoint is a directory to mount on. It is held open so that another user cannot redirect the
// mount by replacing its path.
type mountPoint struct {
	dir  *os.File
	path string // at the time it was opened
}

// openMountPoint opens an existing directory on which nothing is mounted.
func openMountPoint(path string) (*mountPoint, error) {
	return newMountPoint(os.OpenFile(path, unix.O_PATH|unix.O_DIRECTORY, 0))
}

// tempMountPoint creates and opens a temporary directory with an unguessable name.
func tempMountPoint(prefix string) (*mountPoint, error) {
	temp, err := os.OpenRoot(os.TempDir())
	if err != nil {
		return nil, err
	}
	defer temp.Close()
	name := prefix + rand.Text()
	if err := temp.Mkdir(name, 0o700); err != nil {
		return nil, err
	}
	return newMountPoint(temp.OpenFile(name, unix.O_PATH|unix.O_DIRECTORY, 0))
}

// newMountPoint wraps the result of opening a directory. It fails if something is already mounted
// there.
func newMountPoint(dir *os.File, err error) (*mountPoint, error) {
	if err != nil {
		return nil, fmt.Errorf("mount point: %w", err)
	}
	p := &mountPoint{dir: dir}
	p.path, err = os.Readlink(procPath(dir))
	var stat unix.Statx_t
	if err == nil { // request no attributes: the file system may be hung
		err = unix.Statx(int(dir.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, 0, &stat)
	}
	if err == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		err = fmt.Errorf("%s is already a mount point", p.path)
	}
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return p, nil
}

// mount mounts a file system of type fs on the directory.
func (p *mountPoint) mount(source, fs, options string) error {
	if err := unix.Mount(source, procPath(p.dir), fs, 0, options); err != nil {
		return fmt.Errorf("mount %s with options %q on %s: %w", fs, options, p.path, err)
	}
	return nil
}

// procPath returns the /proc path of an open file, which stays valid if the file is renamed.
func procPath(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }

// mountsOf returns root's mounts of source, newest first. Mounts are identified by source because
// other users may be able to change their paths.
func mountsOf(source string) ([]*mountinfo.Info, error) {
	mounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return m.Source != source || !mountedByRoot(m), false
	})
	slices.Reverse(mounts)
	return mounts, err
}

// mountedByRoot reports whether m is not another user's FUSE mount, whose source can be forged.
func mountedByRoot(m *mountinfo.Info) bool {
	return !strings.HasPrefix(m.FSType, "fuse") || slices.Contains(strings.Split(m.VFSOptions, ","), "user_id=0")
}

// openRoot opens the root directory of a mount with O_PATH, and verifies that it belongs to that
// mount.
func openRoot(m *mountinfo.Info) (*os.File, error) {
	root, err := os.OpenFile(m.Mountpoint, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	// Use fdinfo, because stat fails on a file system that has shut down.
	info, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", root.Fd()))
	if err == nil && !strings.Contains(string(info), fmt.Sprintf("mnt_id:\t%d\n", m.ID)) {
		err = fmt.Errorf("%s is no longer the mount point of %s, or is hidden by another mount", m.Mountpoint, m.Source)
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// checkNotBusy returns EBUSY if a mount of source is in use. It retries briefly so that killed
// processes can exit.
func checkNotBusy(source string) error {
	var err error
	waitFor(busyTimeout, func() bool {
		var mounts []*mountinfo.Info
		mounts, err = mountsOf(source)
		for _, m := range mounts {
			// The first MNT_EXPIRE only marks an idle mount. It needs the path, since an open descriptor
			// would make the mount busy.
			if used := unix.Unmount(m.Mountpoint, unix.MNT_EXPIRE|unix.UMOUNT_NOFOLLOW); !errors.Is(used, unix.EAGAIN) {
				err = errors.Join(err, used)
			}
		}
		return !errors.Is(err, unix.EBUSY)
	})
	return err
}

// detach lazily unmounts all mounts of source (MNT_DETACH).
func detach(source string) error {
	var err error
	waitFor(busyTimeout, func() bool { // retry if a path changed concurrently
		var mounts []*mountinfo.Info
		mounts, err = mountsOf(source)
		for _, m := range mounts {
			err = errors.Join(err, detachOne(m))
		}
		return err == nil
	})
	return err
}

// detachOne lazily unmounts m through a descriptor, so that a changed path cannot redirect the
// unmount.
func detachOne(m *mountinfo.Info) error {
	root, err := openRoot(m)
	if err != nil {
		return err
	}
	return errors.Join(unix.Unmount(procPath(root), unix.MNT_DETACH), root.Close())
}
