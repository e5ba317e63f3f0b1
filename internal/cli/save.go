package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"storebench/internal/worker"
	"storebench/results"
)

// Permissions of new files, before the umask.
const (
	publicMode  fs.FileMode = 0o666
	privateMode fs.FileMode = 0o600
)

// saveTimeouts bound the workers that check and save a file, which may be on the volume under test.
var saveTimeouts = worker.Timeouts{Total: 2 * time.Minute, Idle: worker.StallTimeout}

// outputFile is where an output goes. The zero value is stdout.
type outputFile struct {
	Path    string // absolute, with the symlinks among its directories resolved
	Regular bool   // not a pipe, a device or a descriptor from the shell
}

// resolveOutput checks that file can be written, and is none of the inputs. "" and "-" are stdout.
func resolveOutput(ctx context.Context, file string, inputs []string) (outputFile, error) {
	number, inherited := worker.Descriptor(file)
	switch {
	case file == "" || file == "-" || inherited && number == 1:
		return outputFile{}, nil
	case inherited:
		_, err := os.Stat(file)
		return outputFile{Path: "/dev/fd/" + strconv.Itoa(number)}, asUsage(err)
	}
	found, err := resolveTask.Call(ctx, file, resolveInput{file, inputs}, saveTimeouts)
	switch {
	case ctx.Err() != nil:
		return outputFile{}, codeError(exitInterrupted)
	case found.Regular && errors.Is(err, worker.ErrTimeout): // an input is hung, which the command reports
		return found, nil
	}
	return found, asUsage(err)
}

type resolveInput struct {
	File   string
	Inputs []string
}

var resolveTask = worker.Define("resolve-output", sendResolved)

// sendResolved is the worker side of resolveOutput. It sends the output before it touches the inputs.
func sendResolved(_ context.Context, in resolveInput, out worker.Out[outputFile]) error {
	found, err := checkWritable(in.File)
	if err != nil {
		return err
	}
	out.Send(found)
	existing, _ := os.Stat(found.Path) // nil for a new file
	isOutput := func(input string) bool {
		info, err := os.Stat(input)
		return err == nil && os.SameFile(existing, info)
	}
	if found.Regular && existing != nil && slices.ContainsFunc(in.Inputs, isOutput) {
		return fmt.Errorf("%s would overwrite an input file; choose another name", in.File)
	}
	return nil
}

// checkWritable resolves file. Unless that is special, it tests that a file can be created beside it.
func checkWritable(file string) (outputFile, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return outputFile{}, err
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return outputFile{}, fmt.Errorf("cannot write %s: %w", file, err)
	}
	path = filepath.Join(dir, filepath.Base(path))
	if special, err := specialFile(path); special != nil || err != nil {
		return outputFile{Path: path}, err
	}
	temp, err := createTemp(path, privateMode)
	if err != nil {
		return outputFile{}, err
	}
	return outputFile{Path: path, Regular: true}, errors.Join(temp.Close(), os.Remove(temp.Name()))
}

// save writes a file even if the run was interrupted. A second signal cancels it. A descriptor from
// the shell is written at its offset, so that > and >> work as usual.
func save(ctx context.Context, file string, data []byte, mode fs.FileMode) error {
	if number, inherited := worker.Descriptor(file); inherited {
		f := os.NewFile(uintptr(number), file)
		_, err := f.Write(data)
		return errors.Join(err, f.Close())
	}
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), shutdownSignals()...)
	defer stop()
	_, err := saveTask.Call(ctx, file, saveInput{file, data, mode}, saveTimeouts)
	if errors.Is(err, worker.ErrTimeout) || err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w; the file was not saved, and %s* may be left beside it", err, tempPrefix)
	}
	return err
}

type saveInput struct {
	Path string
	Data []byte
	Mode fs.FileMode
}

// saveTask is the worker side of save.
var saveTask = worker.Define("save", func(_ context.Context, in saveInput, _ worker.Out[worker.None]) error {
	special, err := specialFile(in.Path)
	switch {
	case err != nil:
		return err
	case special != nil:
		return writeInPlace(in.Path, special, in.Data)
	}
	return replaceFile(in.Path, in.Data, in.Mode)
})

// specialFile returns the file at path if it must be written in place: a pipe, a character device,
// or a file that a container runtime has mounted in /dev, such as the termination log. It returns
// nil if path can be replaced, and an error for a directory, block device or socket.
func specialFile(path string) (fs.FileInfo, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	mode := info.Mode()
	mounted := mode.IsRegular() && filepath.Dir(path) == "/dev"
	switch {
	case mounted || mode&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0:
		return info, nil
	case mode.IsRegular() || mode&fs.ModeSymlink != 0:
		return nil, nil
	}
	return nil, fmt.Errorf("%s is a directory, block device or socket; specify a file", path)
}

// writeInPlace writes to the file that info describes, unless path has come to name another.
func writeInPlace(path string, info fs.FileInfo, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if opened, err := f.Stat(); err != nil || !os.SameFile(opened, info) {
		return errors.Join(fmt.Errorf("%s was replaced while it was opened", path), f.Close())
	}
	_ = f.Truncate(0) // fails for pipes and devices
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// replaceFile writes a temporary file and renames it to path. A link at path is replaced, not followed.
// The new file has no permission that the old one lacked.
func replaceFile(path string, data []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if old, err := os.Stat(path); err == nil {
		mode &= old.Mode().Perm()
	}
	temp, err := createTemp(path, mode)
	if err != nil {
		return err
	}
	_, err = temp.Write(data)
	if err = cmp.Or(err, temp.Sync(), temp.Close()); err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name())
		return fmt.Errorf("cannot write %s: %w", path, errors.Unwrap(err))
	}
	return nil
}

// tempPrefix begins the name of a file that is being saved.
const tempPrefix = ".storebench-tmp-"

// createTemp creates a file beside path. Unlike os.CreateTemp, it applies the umask to mode.
func createTemp(path string, mode fs.FileMode) (*os.File, error) {
	name := filepath.Join(filepath.Dir(path), tempPrefix+rand.Text())
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return nil, fmt.Errorf("cannot write %s: %w", path, errors.Unwrap(err))
	}
	return f, nil
}

// saveRun writes a result file.
func saveRun(ctx context.Context, file string, result results.File) error {
	data, err := result.Encode()
	if err != nil {
		return err
	}
	if data, err = results.Compress(file, data); err != nil {
		return err
	}
	return save(ctx, file, data, publicMode)
}

// encodeFile returns the output of write, compressed if file ends in .zst.
func encodeFile(file string, write func(io.Writer) error) ([]byte, error) {
	var data bytes.Buffer
	if err := write(&data); err != nil {
		return nil, err
	}
	return results.Compress(file, data.Bytes())
}
