package powercut

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// stateFile is what each rename replaces.
const stateFile = "state"

// renamer replaces a state file, as a server does with what must never be half written. Here the
// name alone is at stake: the file's data were synced before.
type renamer struct {
	dir directory
	tag tag
}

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

func readRename(dir string, t tag) (reader, error) {
	return readState(filepath.Join(dir, stateFile), t.number)
}

// state is what a file holds in which each operation takes the place of the one before.
type state struct {
	n     uint64
	whole bool
}

// readState reads such a file. number is the operation that wrote it, and whether it is whole.
func readState(path string, number func([]byte) (uint64, bool)) (reader, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return state{whole: true}, nil
	}
	if err != nil {
		return nil, err
	}
	n, whole := number(data)
	return state{n, whole}, nil
}

func (s state) newest() uint64 { return s.n }

func (s state) look(n uint64) fate {
	switch {
	case !s.whole:
		return damaged
	case s.n < n:
		return gone
	}
	return there
}

func (s state) Close() error { return nil }
