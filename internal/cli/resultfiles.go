package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"storebench/internal/input"
	"storebench/internal/sys/userfile"
	"storebench/internal/worker"
	"storebench/results"
	"storebench/results/measure"
)

// Result files are read in batches, because starting a worker takes longer than reading a file.

// readFilesTask requests the content of several files, in order.
type readFilesTask struct {
	Names []string `json:"names"`
}

// fileEvent marks the start or the end of a file; its content is sent in between.
type fileEvent struct {
	End    bool   `json:"end,omitempty"`
	Failed string `json:"failed,omitempty"` // the read error, if any
}

// readResultFiles names the worker handler sendResultFiles.
const readResultFiles = "read-result-files"

// sendResultFiles runs in a worker and streams each file.
func sendResultFiles(_ context.Context, t readFilesTask, out *worker.Encoder) error {
	for _, name := range t.Names {
		out.Send(fileEvent{})
		f, err := input.File{Name: name, Kind: "result file"}.OpenDirect(func() { out.Send(nil) })
		if err == nil {
			_, err = io.Copy(out, f)
			err = errors.Join(err, f.Close())
		}
		end := fileEvent{End: true}
		if err != nil {
			end.Failed = err.Error()
		}
		out.Send(end)
	}
	return nil
}

// readRuns reads result files. For each path it returns either a run or an error.
func readRuns(ctx context.Context, paths []string) ([]*results.Run, []error) {
	statusLine.begin(os.Stderr, "reading and evaluating "+measure.Plural(len(paths), "run"))
	read := resultReader{paths, make([]*results.Run, len(paths)), make([]error, len(paths))}
	batches := make([][]int, min(len(paths), runtime.GOMAXPROCS(0)))
	for i, path := range paths {
		if _, open := userfile.Descriptor(path); !open {
			batches[i%len(batches)] = append(batches[i%len(batches)], i)
			continue
		}
		f, err := input.Open(ctx, path, "result file")
		if read.errs[i] = err; err == nil {
			read.decode(i, f)
			_ = f.Close()
		}
	}
	var all sync.WaitGroup
	for _, batch := range batches {
		if batch != nil {
			all.Go(func() { read.readBatch(ctx, batch) })
		}
	}
	all.Wait()
	return read.runs, read.errs
}

// resultReader holds the outcome of reading several result files: runs[i] or errs[i] for paths[i].
type resultReader struct {
	paths []string
	runs  []*results.Run
	errs  []error
}

// decode parses the content of paths[i] into runs[i] or errs[i].
func (r resultReader) decode(i int, in io.Reader) {
	var err error
	if r.runs[i], err = results.Read(r.paths[i], in); err != nil {
		r.errs[i] = asUsage(err)
	}
}

// readBatch reads the files with the given indexes through one worker.
func (r resultReader) readBatch(ctx context.Context, batch []int) {
	var names []string
	for _, i := range batch {
		names = append(names, r.paths[i])
	}
	var data *io.PipeWriter // content of batch[0] while it is being read
	read := make(chan struct{})
	begin := func() {
		var in *io.PipeReader
		in, data = io.Pipe()
		i := batch[0]
		go func() {
			r.decode(i, in)
			_ = in.Close() // the decoder may stop before the end
			read <- struct{}{}
		}()
	}
	end := func(err error) {
		if data != nil {
			_ = data.CloseWithError(err) // nil becomes io.EOF
			<-read
		}
		if err != nil {
			r.runs[batch[0]], r.errs[batch[0]] = nil, err
		}
		data, batch = nil, batch[1:]
	}
	p, err := worker.Start[*fileEvent](filepath.Dir(names[0]), readResultFiles, readFilesTask{names})
	if err == nil {
		err = p.Await(ctx, worker.Timeouts{Idle: worker.IdleTimeout}, func(m worker.Message[*fileEvent]) {
			switch {
			case m.Data != nil:
				_, _ = data.Write(m.Data)
			case m.Event == nil: // heartbeat while the worker waits for a pipe
			case !m.Event.End:
				begin()
			case m.Event.Failed != "":
				end(usagef("%s", m.Event.Failed))
			default:
				end(nil)
			}
		})
		p.Stop(0)
		err = worker.CommandError(ctx, err)
	}
	for err != nil && len(batch) > 0 {
		end(fmt.Errorf("%s: %w", r.paths[batch[0]], err))
	}
}

// readRun reads one result file.
func readRun(ctx context.Context, path string) (*results.Run, error) {
	runs, errs := readRuns(ctx, []string{path})
	return runs[0], errs[0]
}

// findResultFiles names the worker handler sendResultPaths.
const findResultFiles = "find-result-files"

// sendResultPaths runs in a worker and sends the result of expandResultPaths.
func sendResultPaths(_ context.Context, args []string, out *worker.Encoder) error {
	paths, err := expandResultPaths(args)
	out.Send(paths)
	return err
}

// findRuns expands files, directories and globs to the paths of result files. It uses a worker,
// so that a hung volume cannot block it.
func findRuns(ctx context.Context, args []string) (paths []string, err error) {
	var open, named []string
	for _, arg := range args {
		if _, ok := userfile.Descriptor(arg); ok {
			open = append(open, arg) // a worker does not inherit descriptors
		} else {
			named = append(named, arg)
		}
	}
	if named == nil {
		return open, nil
	}
	paths, err = worker.Call[[]string](ctx, named[0], findResultFiles, named)
	return append(open, paths...), err
}

// resultExtensions are the file extensions of result files.
var resultExtensions = []string{".json", ".json.zst"}

// expandResultPaths expands arguments to files: a directory to the result files below it, and a
// glob to its matches. The paths are sorted and unique.
func expandResultPaths(args []string) (paths []string, _ error) {
	for _, arg := range args {
		found, err := expandResultPath(arg)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, usagef("%s: no result file found; expected names ending in %s", arg, strings.Join(resultExtensions, " or "))
		}
		paths = append(paths, found...)
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// expandResultPath is expandResultPaths for one argument.
func expandResultPath(arg string) ([]string, error) {
	info, err := os.Stat(arg)
	switch {
	case err == nil && !info.IsDir():
		return []string{arg}, nil
	case err != nil:
		found, globErr := filepath.Glob(arg)
		if globErr != nil || len(found) == 0 {
			return nil, usagef("%w", err)
		}
		return found, nil
	}
	var found []string
	err = filepath.WalkDir(arg, func(path string, entry fs.DirEntry, err error) error {
		hasExtension := func(ext string) bool { return strings.HasSuffix(path, ext) }
		if err == nil && !entry.IsDir() && slices.ContainsFunc(resultExtensions, hasExtension) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		return nil, usagef("find result files: %w", err)
	}
	return found, nil
}
