package command

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/results"
	"storebench/internal/text"
	"storebench/internal/text/cmderr"
)

// holdsRun reports whether a file of a history is a run, even a damaged one, rather than other JSON such as a summary.
func holdsRun(ctx context.Context, path string) bool {
	_, err := readResultWith(ctx, text.OpenRegular, path)
	return !errors.Is(err, results.ErrNoRun)
}

// WorkerIdle is closed when a worker first stops responding.
var WorkerIdle = make(chan struct{})

// Permissions of new files, before the umask.
const (
	publicMode  fs.FileMode = 0o666
	privateMode fs.FileMode = 0o600
)

// collectorMode is the permissions of a file for node_exporter, which runs as another user. Neither the umask nor the
// file that is replaced restricts them.
const collectorMode fs.FileMode = 0o644

// saveTimeouts bound the workers that check and save a file, which may be on the volume under test.
var saveTimeouts = worker.Timeouts{Total: 2 * time.Minute, Idle: worker.StallTimeout}

// outputFile is where an output goes. The zero value is stdout.
type outputFile struct {
	Path    string // absolute, with the symlinks among its directories resolved
	Regular bool   // not a pipe, a device or a descriptor from the shell
}

func (f outputFile) isStdout() bool { return f.Path == "" }

// stdoutDescriptor is the number of the file descriptor of stdout.
const stdoutDescriptor = 1

// inputFiles are what an output must not overwrite.
type inputFiles struct {
	Paths   []string // may also have texts that name no file
	History string   // the directory of --history, or ""
}

// resolveOutput returns where an output named file goes, after checking that the file can be written and is
// none of the inputs. The names "" and "-" are stdout.
func resolveOutput(ctx context.Context, file string, inputs inputFiles) (outputFile, error) {
	if file == "" || file == "-" {
		return outputFile{}, nil
	}
	if descriptor, inherited := worker.Descriptor(file); inherited {
		if descriptor == stdoutDescriptor {
			return outputFile{}, nil
		}
		_, err := os.Stat(file)
		return outputFile{Path: "/dev/fd/" + strconv.Itoa(descriptor)}, cmderr.AsUsage(err)
	}
	resolved, err := resolveTask.Call(ctx, file, resolveInput{file, inputs}, saveTimeouts)
	switch {
	case ctx.Err() != nil:
		return outputFile{}, CodeError(ExitInterrupted)
	case resolved.Regular && errors.Is(err, worker.ErrTimeout):
		// The output is writable, and the worker hung on an input. The command reports that when it uses the
		// input.
		return resolved, nil
	case err == nil && resolved.Regular && isRedirectedInput(resolved.Path, inputs.Paths):
		err = overwriteError(file)
	}
	return resolved, cmderr.AsUsage(err)
}

func overwriteError(file string) error {
	return fmt.Errorf("%s would overwrite an input file; choose another name", file)
}

// isRedirectedInput reports whether the shell has opened the file at path as stdin, or as a descriptor among inputs.
// A worker cannot tell, because it has descriptors of its own.
func isRedirectedInput(path string, inputs []string) bool {
	if stdin, err := os.Stdin.Stat(); err == nil && isSameFile(stdin, path) {
		return true
	}
	return slices.ContainsFunc(inputs, func(input string) bool {
		if _, inherited := worker.Descriptor(input); !inherited {
			return false
		}
		opened, err := os.Stat(input)
		return err == nil && isSameFile(opened, path)
	})
}

// isSameFile reports whether file is a regular file, and is the one at path.
func isSameFile(file fs.FileInfo, path string) bool {
	if !file.Mode().IsRegular() {
		return false
	}
	other, err := os.Stat(path)
	return err == nil && os.SameFile(file, other)
}

type resolveInput struct {
	File   string
	Inputs inputFiles
}

var resolveTask = worker.Define("resolve-output", sendResolved)

// sendResolved is the worker side of resolveOutput. It sends the resolved output before it touches the
// inputs, which may be on a hung volume.
func sendResolved(ctx context.Context, in resolveInput, out worker.Out[outputFile]) error {
	resolved, err := CheckWritable(in.File)
	if err != nil {
		return err
	}
	out.Send(resolved)
	existing, _ := os.Stat(resolved.Path) // nil for a new file
	if !resolved.Regular || existing == nil {
		return nil
	}
	isReplaced := func(input string) bool { return isSameFile(existing, input) }
	if slices.ContainsFunc(in.Inputs.Paths, isReplaced) {
		return overwriteError(in.File)
	}
	if in.Inputs.History == "" {
		return nil
	}
	history, _, _ := new(ResultFinder).List(in.Inputs.History) // loading the history reports the error
	if slices.ContainsFunc(history, isReplaced) && holdsRun(ctx, resolved.Path) {
		return overwriteError(in.File)
	}
	return nil
}

// CheckWritable resolves the path of file, and tests that a temporary file can be created beside it. A
// special file needs no such test, because it is written in place.
func CheckWritable(file string) (outputFile, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return outputFile{}, err
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) {
		return outputFile{}, fmt.Errorf("cannot write %s: its directory does not exist", file)
	}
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
	closeErr := temp.Close()
	removeErr := os.Remove(temp.Name())
	return outputFile{Path: path, Regular: true}, errors.Join(closeErr, removeErr)
}

// save writes data to file, in a worker. It ignores the cancellation of ctx, so that an interrupted run is
// still saved; only a further signal cancels it. A descriptor inherited from the shell is written directly at
// its current offset, so that > and >> work as usual.
func save(ctx context.Context, file string, data []byte, mode fs.FileMode) error {
	if descriptor, inherited := worker.Descriptor(file); inherited {
		f := os.NewFile(uintptr(descriptor), file)
		_, err := f.Write(data)
		return errors.Join(err, f.Close())
	}
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), ShutdownSignals()...)
	defer stop()
	_, err := saveTask.Call(ctx, file, saveInput{file, data, mode}, saveTimeouts)
	interrupted := err != nil && ctx.Err() != nil
	if interrupted || errors.Is(err, worker.ErrTimeout) {
		return fmt.Errorf("%w; the file was not saved, and %s* may be left beside it", err, TempPrefix)
	}
	return err
}

type saveInput struct {
	Path string
	Data []byte
	Mode fs.FileMode
}

var saveTask = worker.Define("save", writeFile)

// writeFile is the worker side of save.
func writeFile(_ context.Context, in saveInput, _ worker.Out[worker.None]) error {
	special, err := specialFile(in.Path)
	switch {
	case err != nil:
		return err
	case special != nil:
		return writeInPlace(in.Path, special, in.Data)
	}
	return replaceFile(in.Path, in.Data, in.Mode)
}

// specialFile returns the file at path if it must be written in place: a pipe, a character device,
// or a file that a container runtime has mounted in /dev, such as the termination log. It returns
// nil if path can be replaced, and an error for a directory, block device or socket.
func specialFile(path string) (fs.FileInfo, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	mode := info.Mode()
	mountedInDev := mode.IsRegular() && filepath.Dir(path) == "/dev"
	isPipeOrCharDevice := mode&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0
	switch {
	case mountedInDev || isPipeOrCharDevice:
		return info, nil
	case mode.IsRegular() || mode&fs.ModeSymlink != 0:
		return nil, nil
	}
	return nil, fmt.Errorf("%s is a directory, block device or socket; specify a file", path)
}

// writeInPlace writes data to the special file at path, which info describes. It fails if path has been
// replaced since info was read.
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
// The new file has no permission that the old one lacked, unless mode is collectorMode.
func replaceFile(path string, data []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	forCollector := mode == collectorMode
	if old, err := os.Stat(path); err == nil {
		mode &= old.Mode().Perm()
	}
	temp, err := createTemp(path, mode)
	if err != nil {
		return err
	}
	if forCollector {
		_ = temp.Chmod(collectorMode) // fails on file systems without permissions
	}
	_, writeErr := temp.Write(data)
	syncErr := temp.Sync()
	closeErr := temp.Close()
	err = cmp.Or(writeErr, syncErr, closeErr)
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name())
		return tempFileError(path, err)
	}
	return nil
}

// tempFileError rewrites the error of an operation on a temporary file so that it names path, the file that
// the user asked for. err must be an *fs.PathError or an *os.LinkError, whose cause is kept.
func tempFileError(path string, err error) error {
	return fmt.Errorf("cannot write %s: %w", path, errors.Unwrap(err))
}

// TempPrefix begins the name of a file that is being saved.
const TempPrefix = ".storebench-tmp-"

// createTemp creates a file beside path. Unlike os.CreateTemp, it applies the umask to mode.
func createTemp(path string, mode fs.FileMode) (*os.File, error) {
	name := filepath.Join(filepath.Dir(path), TempPrefix+rand.Text())
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return nil, tempFileError(path, err)
	}
	return f, nil
}

// SaveRun writes a result file, compressed if its name ends in .zst.
func SaveRun(ctx context.Context, file string, result results.File) error {
	data, err := result.Encode()
	if err != nil {
		return err
	}
	if strings.HasSuffix(file, ".zst") { // without the indentation, a history loads much faster
		var compact bytes.Buffer
		_ = json.Compact(&compact, data) // Encode returns valid JSON
		data = compact.Bytes()
	}
	data, err = results.Compress(file, data)
	if err != nil {
		return err
	}
	return save(ctx, file, data, publicMode)
}
