package volume

import (
	"errors"
	"fmt"
	"os"
)

// Identity tells directories and file systems apart as the operating system does,
// under whatever paths they are reached. The zero value is unknown, and the same
// as nothing.
type Identity struct {
	Device uint64 `json:"device"` // of the file system
	File   uint64 `json:"file"`   // of the directory within it
	Owner  uint32 `json:"owner"`  // the user's number
}

// Same reports whether both are known to be one directory.
func (id Identity) Same(other Identity) bool { return id != Identity{} && id == other }

// SameFileSystem reports whether both are known to lie on one file system. Of
// parts of one that count as devices of their own (btrfs subvolumes) nothing is
// known.
func (id Identity) SameFileSystem(other Identity) bool {
	return id != Identity{} && id.Device == other.Device
}

// Place is a directory as one process tells another of it. A path alone may lead
// somewhere else by then: whoever owns a directory above can rename what is in it.
type Place struct {
	Path string   `json:"path"`
	ID   Identity `json:"id"` // the zero value is not compared
}

// ErrReplaced: somebody renamed a directory, or put something else in its place.
var ErrReplaced = errors.New("renamed or replaced meanwhile")

// Identify asks for the identity of a directory.
func Identify(dir string) (Identity, error) {
	f, err := os.Open(dir)
	if err != nil {
		return Identity{}, fmt.Errorf("identify %s: %w", dir, err)
	}
	id, err := identityOf(f)
	return id, errors.Join(err, f.Close())
}

// check returns ErrReplaced when an opened directory is not the one that was meant.
func (p Place) check(f *os.File) error {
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
