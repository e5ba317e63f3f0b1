package powercut

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// stateFile is the file that each "rename" operation replaces.
const stateFile = "state"

// renamer replaces a state file atomically, as nats-server does. The data is synced first, so only the
// directory entry is tested.
type renamer struct {
	dir directory
	tag tag
}

// openRename returns the writer of the "rename" operation.
func openRename(dir string, t tag) (writer, error) {
	d, err := openDirectory(dir)
	return renamer{d, t}, err
}

func (w renamer) write(n uint64) error {
	if err := w.dir.writeSynced(stateFile+".tmp", w.tag.data(n, fileSize)); err != nil {
		return err
	}
	if err := w.dir.root.Rename(stateFile+".tmp", stateFile); err != nil {
		return err
	}
	return w.dir.file.Sync()
}

func (w renamer) Close() error { return w.dir.Close() }

// readRename returns the reader of the "rename" operation.
func readRename(dir string, t tag) (reader, error) {
	return readState(filepath.Join(dir, stateFile), t.parse)
}

// stateReader verifies a file in which each operation replaces the previous one.
type stateReader struct {
	n      uint64
	intact bool
}

// readState returns a stateReader for path. parse returns the operation that wrote the data and
// whether it is intact.
func readState(path string, parse func([]byte) (uint64, bool)) (reader, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return stateReader{intact: true}, nil
	}
	if err != nil {
		return nil, err
	}
	n, ok := parse(data)
	return stateReader{n, ok}, nil
}

func (s stateReader) newest() uint64 { return s.n }

func (s stateReader) check(n uint64) opState {
	switch {
	case !s.intact:
		return opCorrupt
	case s.n < n:
		return opMissing
	}
	return opIntact
}

func (s stateReader) Close() error { return nil }
