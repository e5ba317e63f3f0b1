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
	// directReadSize is at least any disk's block size, and more than any file system inlines in an
	// inode.
	directReadSize = 64 << 10
	// maxSearchEntries limits the search for a file to read.
	maxSearchEntries = 5000
)

// DirectRead returns the latency of one O_DIRECT read from the volume. Unlike metadata calls, it
// cannot be served from memory when the disk is dead. It tries a file under Path, any file on the
// volume, and then the device. It returns ErrNotSupported if none is usable; other errors are the
// volume's.
func DirectRead(v system.Volume) (time.Duration, error) {
	buffer, err := unix.Mmap(-1, 0, directReadSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return 0, fmt.Errorf("allocate a read buffer: %w", err)
	}
	defer func() { _ = unix.Munmap(buffer) }()
	process, inner := splitProcRoot(v.Path)
	root, mounts := strings.TrimSuffix(v.Path, inner), map[string]bool{}
	table, err := readMounts(process)
	if err != nil {
		return 0, err
	}
	for _, m := range table {
		mounts[root+m.Mountpoint] = true
	}
	for _, dir := range []string{inner, v.MountPoint} {
		var st unix.Stat_t
		if dir == "" || unix.Stat(root+dir, &st) != nil {
			continue
		}
		s := blockSearch{buffer: buffer, device: st.Dev, mounts: mounts}
		if latency, err := s.search(root + dir); !errors.Is(err, ErrNotSupported) {
			return latency, err
		}
	}
	if v.Device.Name == "" {
		return 0, fmt.Errorf("find a file for a direct read: %w", ErrNotSupported)
	}
	return readBlock(filepath.Join("/dev", v.Device.Name), buffer, func(s unix.Stat_t) bool {
		return s.Mode&unix.S_IFMT == unix.S_IFBLK && deviceNumber{unix.Major(s.Rdev), unix.Minor(s.Rdev)}.String() == v.Device.Number
	})
}

// blockSearch looks for a file that can be read with O_DIRECT.
type blockSearch struct {
	buffer  []byte
	device  uint64          // of the volume
	mounts  map[string]bool // mount points, which are skipped because they may hang
	visited int
}

// search returns the latency of a direct read of the first usable file below dir, or ErrNotSupported.
func (s *blockSearch) search(dir string) (time.Duration, error) {
	d, err := os.OpenFile(dir, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return 0, ErrNotSupported
	}
	entries, _ := d.ReadDir(maxSearchEntries) // use the entries read before an error
	_ = d.Close()
	for _, files := range []bool{true, false} {
		for _, e := range entries {
			if s.visited++; s.visited > maxSearchEntries {
				return 0, ErrNotSupported
			}
			latency, err, path := time.Duration(0), error(ErrNotSupported), filepath.Join(dir, e.Name())
			switch {
			case files && e.Type().IsRegular():
				latency, err = readBlock(path, s.buffer, s.usable)
			case !files && e.IsDir() && !s.mounts[path]:
				latency, err = s.search(path)
			}
			if !errors.Is(err, ErrNotSupported) {
				return latency, err
			}
		}
	}
	return 0, ErrNotSupported
}

// usable reports whether a file has at least one allocated block on the volume.
func (s *blockSearch) usable(st unix.Stat_t) bool {
	hasBlock := st.Size >= 4096 && st.Blocks >= 4096/512
	return st.Mode&unix.S_IFMT == unix.S_IFREG && st.Dev == s.device && hasBlock
}

// readBlock times a direct read of the start of path. It returns ErrNotSupported if the file is not
// usable or the error is not the volume's fault.
func readBlock(path string, buffer []byte, usable func(unix.Stat_t) bool) (latency time.Duration, err error) {
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil || !usable(st) {
		return 0, ErrNotSupported
	}
	const flags = unix.O_DIRECT | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_CLOEXEC
	fd, err := unix.Open(path, flags|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // O_NOATIME requires ownership
		fd, err = unix.Open(path, flags, 0)
	}
	if err != nil {
		return 0, ErrNotSupported
	}
	defer func() { _ = unix.Close(fd) }()
	if err := unix.Fstat(fd, &st); err != nil || !usable(st) {
		return 0, ErrNotSupported
	}
	start := time.Now()
	n, err := unix.Pread(fd, buffer, 0)
	for errors.Is(err, unix.EINTR) {
		n, err = unix.Pread(fd, buffer, 0)
	}
	switch {
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EOPNOTSUPP), err == nil && n == 0:
		return 0, ErrNotSupported
	case err != nil:
		return 0, fmt.Errorf("direct read of %s: %w", path, err)
	}
	return time.Since(start), nil
}
