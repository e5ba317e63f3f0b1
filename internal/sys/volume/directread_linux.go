package volume

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"storebench/results/system"
)

const (
	// directRead is how much is read past the page cache: no disk has larger blocks, and no
	// file system keeps so much in the inode.
	directRead = 64 << 10
	// mostLooked bounds the entries in which a file for that is looked for.
	mostLooked = 5000
)

// DirectRead reads a block of the volume past the page cache, writes nothing, and says how long that
// took. Everything else that is known of a volume may come out of memory while its disk is
// dead. It reads a file below Path, or one elsewhere on the volume, or, if it may, the device.
// An error is the volume's; ErrNotSupported says that there is no such way.
func DirectRead(f system.Volume) (time.Duration, error) {
	buffer, err := unix.Mmap(-1, 0, directRead, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return 0, fmt.Errorf("make room for a block: %w", err)
	}
	defer func() { _ = unix.Munmap(buffer) }()
	process, inner := seenBy(f.Path)
	root, mounts := strings.TrimSuffix(f.Path, inner), map[string]bool{}
	table, err := readMounts(process)
	if err != nil {
		return 0, err
	}
	for _, m := range table {
		mounts[root+m.Mountpoint] = true
	}
	for _, dir := range []string{inner, f.MountPoint} {
		var on unix.Stat_t
		if dir == "" || unix.Stat(root+dir, &on) != nil {
			continue
		}
		s := blockSearch{buffer: buffer, device: on.Dev, mounts: mounts}
		if took, err := s.below(root + dir); !errors.Is(err, ErrNotSupported) {
			return took, err
		}
	}
	if f.Device.Name == "" {
		return 0, fmt.Errorf("find something to read past the page cache: %w", ErrNotSupported)
	}
	return read(filepath.Join("/dev", f.Device.Name), buffer, func(s unix.Stat_t) bool {
		return s.Mode&unix.S_IFMT == unix.S_IFBLK && deviceNumber{unix.Major(s.Rdev), unix.Minor(s.Rdev)}.String() == f.Device.Number
	})
}

// blockSearch looks for a file that can be read past the page cache.
type blockSearch struct {
	buffer []byte
	device uint64          // of the volume
	mounts map[string]bool // what must not be touched: another volume may hang
	looked int
}

func (s *blockSearch) below(dir string) (time.Duration, error) {
	d, err := os.OpenFile(dir, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return 0, ErrNotSupported
	}
	entries, _ := d.ReadDir(mostLooked) // what was read until an error
	_ = d.Close()
	for _, files := range []bool{true, false} {
		for _, e := range entries {
			if s.looked++; s.looked > mostLooked {
				return 0, ErrNotSupported
			}
			took, err, path := time.Duration(0), error(ErrNotSupported), filepath.Join(dir, e.Name())
			switch {
			case files && e.Type().IsRegular():
				took, err = read(path, s.buffer, s.fits)
			case !files && e.IsDir() && !s.mounts[path]:
				took, err = s.below(path)
			}
			if !errors.Is(err, ErrNotSupported) {
				return took, err
			}
		}
	}
	return 0, ErrNotSupported
}

// fits says whether a file has a block of its own on the volume.
func (s *blockSearch) fits(of unix.Stat_t) bool {
	return of.Mode&unix.S_IFMT == unix.S_IFREG && of.Dev == s.device && of.Size >= 4096 && of.Blocks >= 4096/512
}

// read reads the first block of what fits, and takes an error that is not the volume's for a
// file that cannot be used.
func read(path string, buffer []byte, fits func(unix.Stat_t) bool) (took time.Duration, err error) {
	var seen unix.Stat_t
	if err := unix.Lstat(path, &seen); err != nil || !fits(seen) {
		return 0, ErrNotSupported
	}
	const flags = unix.O_DIRECT | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_CLOEXEC
	fd, err := unix.Open(path, flags|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // it is another user's
		fd, err = unix.Open(path, flags, 0)
	}
	if err != nil {
		return 0, ErrNotSupported
	}
	defer func() { _ = unix.Close(fd) }()
	if err := unix.Fstat(fd, &seen); err != nil || !fits(seen) {
		return 0, ErrNotSupported
	}
	began := time.Now()
	n, err := unix.Pread(fd, buffer, 0)
	for errors.Is(err, unix.EINTR) {
		n, err = unix.Pread(fd, buffer, 0)
	}
	switch {
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EOPNOTSUPP), err == nil && n == 0:
		return 0, ErrNotSupported
	case err != nil:
		return 0, fmt.Errorf("read a block of %s past the page cache: %w", path, err)
	}
	return time.Since(began), nil
}
