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

// Many run documents are read by a few workers: to start one takes longer than to read one.

// documentsTask asks for what is in files, one after another.
type documentsTask struct {
	Names []string `json:"names"`
}

// documentEvent begins or ends a file; what is in it comes between the two.
type documentEvent struct {
	End    bool   `json:"end,omitempty"`
	Failed string `json:"failed,omitempty"` // why it could not be read, or not to its end
}

// readDocuments is the name of the work.
const readDocuments = "read-documents"

// sendDocuments is the worker's side.
func sendDocuments(_ context.Context, t documentsTask, out *worker.Encoder) error {
	for _, name := range t.Names {
		out.Send(documentEvent{})
		f, err := input.File{Name: name, Kind: "run document"}.OpenDirect(func() { out.Send(nil) })
		if err == nil {
			_, err = io.Copy(out, io.LimitReader(f, results.MaxDocument+1)) // one that is larger is refused
			err = errors.Join(err, f.Close())
		}
		end := documentEvent{End: true}
		if err != nil {
			end.Failed = err.Error()
		}
		out.Send(end)
	}
	return nil
}

// readRuns reads documents, and says of each why it cannot be read.
func readRuns(ctx context.Context, paths []string) ([]*results.Run, []error) {
	statusLine.begin(os.Stderr, "reading and judging "+measure.Counted(len(paths), "run"))
	read := documents{paths, make([]*results.Run, len(paths)), make([]error, len(paths))}
	shares := make([][]int, min(len(paths), runtime.GOMAXPROCS(0)))
	for i, path := range paths {
		if _, open := userfile.Descriptor(path); !open {
			shares[i%len(shares)] = append(shares[i%len(shares)], i)
			continue
		}
		f, err := input.Open(ctx, path, "run document")
		if read.errs[i] = err; err == nil {
			read.take(i, f)
			_ = f.Close()
		}
	}
	var all sync.WaitGroup
	for _, share := range shares {
		if share != nil {
			all.Go(func() { read.share(ctx, share) })
		}
	}
	all.Wait()
	return read.runs, read.errs
}

// documents are read at the same time, each into its place.
type documents struct {
	paths []string
	runs  []*results.Run
	errs  []error
}

func (d documents) take(i int, in io.Reader) {
	var err error
	if d.runs[i], err = results.Read(d.paths[i], in); err != nil {
		d.errs[i] = asUsage(err)
	}
}

// share has one worker read some of them.
func (d documents) share(ctx context.Context, share []int) {
	var names []string
	for _, i := range share {
		names = append(names, d.paths[i])
	}
	var data *io.PipeWriter // of the first one of the share, while it is read
	read := make(chan struct{})
	begin := func() {
		var in *io.PipeReader
		in, data = io.Pipe()
		i := share[0]
		go func() {
			d.take(i, in)
			_ = in.Close() // it may have had enough
			read <- struct{}{}
		}()
	}
	end := func(err error) {
		if data != nil {
			_ = data.CloseWithError(err) // io.EOF for none
			<-read
		}
		if err != nil {
			d.runs[share[0]], d.errs[share[0]] = nil, err
		}
		data, share = nil, share[1:]
	}
	p, err := worker.Start[*documentEvent](filepath.Dir(names[0]), readDocuments, documentsTask{names})
	if err == nil {
		err = p.Await(ctx, worker.Timeouts{Idle: worker.IdleTimeout}, func(m worker.Message[*documentEvent]) {
			switch {
			case m.Data != nil:
				_, _ = data.Write(m.Data)
			case m.Event == nil: // it waits for a pipe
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
	for err != nil && len(share) > 0 {
		end(fmt.Errorf("%s: %w", d.paths[share[0]], err))
	}
}

// readRun reads one document.
func readRun(ctx context.Context, path string) (*results.Run, error) {
	runs, errs := readRuns(ctx, []string{path})
	return runs[0], errs[0]
}

// findDocuments is the name of the work that looks for run documents.
const findDocuments = "find-documents"

// sendFiles is the worker's side of findRuns.
func sendFiles(_ context.Context, args []string, out *worker.Encoder) error {
	paths, err := runFiles(args)
	out.Send(paths)
	return err
}

// findRuns has a worker look for the files that arguments name, as runFiles does.
func findRuns(ctx context.Context, args []string) (paths []string, err error) {
	var open, named []string
	for _, arg := range args {
		if _, ok := userfile.Descriptor(arg); ok {
			open = append(open, arg) // the worker has none of them
		} else {
			named = append(named, arg)
		}
	}
	if named == nil {
		return open, nil
	}
	paths, err = worker.Call[[]string](ctx, named[0], findDocuments, named)
	return append(open, paths...), err
}

// resultExtensions are the file extensions of result files.
var resultExtensions = []string{".json", ".json.zst"}

// runFiles expands arguments to files: a file stands for itself, a directory for the result
// files below it, and a pattern for its matches.
func runFiles(args []string) (paths []string, _ error) {
	for _, arg := range args {
		found, err := filesOf(arg)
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

func filesOf(arg string) ([]string, error) {
	info, err := os.Stat(arg)
	switch {
	case err == nil && !info.IsDir():
		return []string{arg}, nil
	case err != nil:
		found, bad := filepath.Glob(arg)
		if bad != nil || len(found) == 0 {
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
