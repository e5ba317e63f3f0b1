package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os/signal"

	"storebench/internal/engine/outfile"
	"storebench/results"
)

// The modes of new files, less the umask.
const (
	forAll   fs.FileMode = 0o666
	forOwner fs.FileMode = 0o600
)

// save writes a file, also when the user has ended the run; once more ends that, too.
func save(ctx context.Context, file string, data []byte, mode fs.FileMode) error {
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), shutdownSignals()...)
	defer stop()
	return outfile.Save(ctx, file, data, mode)
}

// saveRun saves a run's document.
func saveRun(ctx context.Context, file string, d results.Document) error {
	data, err := d.Encode()
	if err != nil {
		return err
	}
	if data, err = results.Compress(file, data); err != nil {
		return err
	}
	return save(ctx, file, data, forAll)
}

// encodeFile is what write writes, compressed where the file's name says so.
func encodeFile(file string, write func(io.Writer) error) ([]byte, error) {
	var data bytes.Buffer
	to, err := results.Compressor(file, &data)
	if err == nil {
		err = errors.Join(write(to), to.Close())
	}
	return data.Bytes(), err
}
