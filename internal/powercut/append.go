package powercut

import (
	"errors"
	"os"
	"path/filepath"

	"storebench/internal/sys/volume"
)

// appended is how many records a file takes. Then the older of two is emptied for the next ones.
const appended = 8192

func appendRing(t tag) ring { return ring{t, 1 << 10, appended, []string{"0.log", "1.log"}} }

// appender makes files longer, as nats-server does with its blocks.
type appender struct {
	ring
	files []*os.File
}

func openAppend(dir string, t tag) (writer, error) {
	w := &appender{ring: appendRing(t)}
	for _, name := range w.names {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return nil, errors.Join(err, w.Close())
		}
		w.files = append(w.files, f)
	}
	return w, nil
}

func readAppend(dir string, t tag) (reader, error) { return appendRing(t).open(dir) }

func (w *appender) write(n uint64) error {
	file, offset := w.place(n)
	f := w.files[file]
	if offset == 0 {
		if err := f.Truncate(0); err != nil {
			return err
		}
	}
	record := make([]byte, w.record)
	w.tag.fill(record, n)
	if _, err := f.WriteAt(record, offset); err != nil {
		return err
	}
	return volume.SyncData(f)
}

func (w *appender) Close() error {
	var errs []error
	for _, f := range w.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
