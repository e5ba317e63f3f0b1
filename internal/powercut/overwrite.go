package powercut

import (
	"os"
	"path/filepath"

	"storebench/internal/sys/volume"
)

// overwritten is how many blocks are written in turn.
const overwritten = 1024

func overwriteRing(t tag) ring { return ring{t, 4 << 10, overwritten, []string{"blocks"}} }

// overwriter writes blocks of a file that has them all: the file system's journal has no part in
// it, so that the device is all that makes them durable.
type overwriter struct {
	ring
	file *os.File
}

func openOverwrite(dir string, t tag) (writer, error) {
	r := overwriteRing(t)
	path := filepath.Join(dir, r.names[0])
	if err := os.WriteFile(path, make([]byte, r.record*overwritten), 0o600); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	return &overwriter{r, f}, err
}

func readOverwrite(dir string, t tag) (reader, error) { return overwriteRing(t).open(dir) }

func (w *overwriter) write(n uint64) error {
	record := make([]byte, w.record)
	w.tag.fill(record, n)
	_, offset := w.place(n)
	if _, err := w.file.WriteAt(record, offset); err != nil {
		return err
	}
	return volume.SyncData(w.file)
}

func (w *overwriter) Close() error { return w.file.Close() }
