package volume

import (
	"fmt"

	"golang.org/x/sys/unix"

	"storebench/results/system"
)

// ownSpace is the room that the file system of dir tells.
func ownSpace(dir string) (system.Free, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return system.Free{}, fmt.Errorf("ask %s for its free space: %w", dir, err)
	}
	return system.Free{
		Bytes:       times(st.Bavail, fragment(&st)),
		Size:        times(st.Blocks, fragment(&st)),
		Inodes:      times(st.Ffree, 1),
		InodesKnown: inodes(&st) > 0,
	}, nil
}

// inodes is how many a file system has; 0 where it has no fixed number, or does not tell how many are free, as some
// FUSE servers. Where one of them is really full, no file can be made, and that is told.
func inodes(st *unix.Statfs_t) int64 {
	if st.Ffree == 0 && st.Type == unix.FUSE_SUPER_MAGIC {
		return 0
	}
	return times(st.Files, 1)
}

// fragment is the unit in bytes that statfs counts in; old kernels and some
// FUSE servers give only the block size.
func fragment(st *unix.Statfs_t) uint64 {
	if st.Frsize > 0 {
		return uint64(st.Frsize)
	}
	return uint64(max(st.Bsize, 0))
}
