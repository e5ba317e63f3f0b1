package powercut

import (
	"os"
	"path/filepath"
)

// controlFile has a number that is written and never flushed. A power cut brings back an older
// one.
const controlFile = "control"

// pageControl writes to the page cache, which the kernel writes out after half a minute or when
// the machine is shut down.
type pageControl struct {
	file *os.File
	tag  tag
}

func openPageCache(dir string, t tag) (writer, error) {
	f, err := makeControl(dir, t, os.O_WRONLY)
	return pageControl{f, t}, err
}

// makeControl makes the file with number 0, and opens it. To write to it again changes only data.
func makeControl(dir string, t tag, flags int) (*os.File, error) {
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

func readControl(dir string, t tag) (reader, error) {
	return readState(filepath.Join(dir, controlFile), t.number)
}
