package volume

import (
	"errors"
	"fmt"
	"os"
)

// Identity identifies a directory independently of its path. The zero value means unknown and
// matches nothing.
type Identity struct {
	Device uint64 `json:"device"` // of the file system
	File   uint64 `json:"file"`   // inode number
	Owner  uint32 `json:"owner"`  // UID
}

// Same reports whether both are known to be the same directory.
func (id Identity) Same(other Identity) bool { return id != Identity{} && id == other }

// SameFileSystem reports whether both are known to be on the same file system. It returns false for
// different btrfs subvolumes, which have their own device numbers.
func (id Identity) SameFileSystem(other Identity) bool {
	return id != Identity{} && id.Device == other.Device
}

// DirRef refers to a directory across processes. The path alone is not enough, because the owner of
// a parent directory can replace it.
type DirRef struct {
	Path string   `json:"path"`
	ID   Identity `json:"id"` // the zero value is not compared
}

// ErrReplaced means that a directory was renamed or replaced.
var ErrReplaced = errors.New("renamed or replaced while in use")

// Identify returns the identity of a directory.
func Identify(dir string) (Identity, error) {
	f, err := os.Open(dir)
	if err != nil {
		return Identity{}, fmt.Errorf("identify %s: %w", dir, err)
	}
	id, err := identityOf(f)
	return id, errors.Join(err, f.Close())
}

// check returns ErrReplaced if f is not the directory that p refers to.
func (p DirRef) check(f *os.File) error {
	if p.ID == (Identity{}) {
		return nil
	}
	switch id, err := identityOf(f); {
	case err != nil:
		return err
	case id != p.ID:
		return fmt.Errorf("%s: %w", p.Path, ErrReplaced)
	}
	return nil
}
