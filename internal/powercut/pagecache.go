package powercut

import (
	"os"
	"path/filepath"
)

// controlFile holds a number that is written but never synced, so a power loss reverts it.
const controlFile = "control"

// pageControl writes to the page cache, which the kernel writes back after about 30 s or at shutdown.
type pageControl struct {
	file *os.File
	tag  tag
}

// openPageCache returns the writer of the page cache control.
func openPageCache(dir string, t tag) (writer, error) {
	f, err := createControl(dir, t, os.O_WRONLY)
	return pageControl{f, t}, err
}

// createControl creates the control file with operation 0 and opens it. Later writes change no
// metadata.
func createControl(dir string, t tag, flags int) (*os.File, error) {
	path := filepath.Join(dir, controlFile)
	if err := os.WriteFile(path, t.data(0, fileSize), 0o600); err != nil {
		return nil, err
	}
	return os.OpenFile(path, flags, 0)
}

func (w pageControl) write(n uint64) error {
	_, err := w.file.WriteAt(w.tag.data(n, fileSize), 0)
	return err
}

func (w pageControl) Close() error { return w.file.Close() }

// readControl returns the reader of either control.
func readControl(dir string, t tag) (reader, error) {
	return readState(filepath.Join(dir, controlFile), t.parse)
}
