package volume

import (
	"fmt"

	"golang.org/x/sys/unix"

	"storebench/results/system"
)

// fileSystemSpace returns the free space reported by the file system of dir.
func fileSystemSpace(dir string) (system.Free, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return system.Free{}, fmt.Errorf("ask %s for its free space: %w", dir, err)
	}
	return system.Free{
		Bytes:       saturatingMul(st.Bavail, uint64(st.Bsize)),
		Size:        saturatingMul(st.Blocks, uint64(st.Bsize)),
		Inodes:      saturatingMul(st.Ffree, 1),
		InodesKnown: st.Files > 0,
	}, nil
}

func addSpace(f *system.Volume, path string) error {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return fmt.Errorf("ask %s for its free space: %w", path, err)
	}
	f.MountPoint = unix.ByteSliceToString(st.Mntonname[:])
	f.FileSystem = unix.ByteSliceToString(st.Fstypename[:])
	f.SizeBytes = saturatingMul(st.Blocks, uint64(st.Bsize))
	f.FreeBytes = saturatingMul(st.Bfree, uint64(st.Bsize))
	f.AvailableBytes = saturatingMul(st.Bavail, uint64(st.Bsize))
	f.BlockSizeBytes = int64(st.Bsize)
	f.Inodes = saturatingMul(st.Files, 1)
	f.InodesFree = saturatingMul(st.Ffree, 1)
	f.ReadOnly = st.Flags&unix.MNT_RDONLY != 0
	return nil
}
