package powercut

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/sys/volume"
)

// A test alternates between two phases. In the busy phase all kinds write concurrently; a power
// loss there detects caches that ignore flushes. In the quiet phase one kind performs a single
// operation and nothing is flushed afterwards. Only a power loss there detects what a later flush
// would hide: an ignored FUA write, or a directory that was not synced. The quiet phase is
// therefore longer.
const (
	minBusy, maxBusy   = 300 * time.Millisecond, 600 * time.Millisecond
	minQuiet, maxQuiet = 700 * time.Millisecond, 1300 * time.Millisecond
	// meanPause is the mean time between two operations of a writer.
	meanPause = 2 * time.Millisecond
	// controlInterval is the time between two writes of the page cache control, and
	// minReportInterval the minimum between two lines of the log.
	controlInterval   = 50 * time.Millisecond
	minReportInterval = 5 * time.Millisecond
)

// quietKinds are chosen at random for the quiet phase. Only a rename detects an unsynced directory, so
// most of them rename.
var quietKinds = []string{"rename", "term-vote", "rename", "term-vote", "rename", "term-vote", "append", "overwrite"}

// Task configures a test.
type Task struct {
	Dir     string `json:"dir"`
	Version string `json:"version"` // of storebench
	// SyncInterval is the sync_interval of the streams that do not use "always".
	SyncInterval time.Duration `json:"sync_interval"`
}

// Write writes to a new scratch directory until ctx ends or the volume returns an error, and leaves the
// directory for Verify. It calls emit only with acknowledged operations.
func Write(ctx context.Context, t Task, emit func(Line)) error {
	unsearched, err := preflight(ctx, t.Dir)
	if err != nil {
		return err
	}
	began := time.Now()
	id := volume.NewRunID("powercut-", began)
	scratch, err := volume.CreateScratch(ctx, volume.DirRef{Path: t.Dir}, volume.Marker{Version: t.Version, RunID: id, Started: began, Bytes: MaxBytes, Keep: true})
	if err != nil {
		return err
	}
	defer scratch.Release()
	w := &session{id: id, start: began, emit: emit, pending: make(chan struct{}, 1), syncInterval: t.SyncInterval}
	defer w.close()
	begin, err := w.prepare(t, scratch)
	if err != nil {
		return errors.Join(err, scratch.Remove(ctx))
	}
	begin.Unsearched = unsearched
	emit(Line{Test: id, Begin: begin})
	return w.run(ctx)
}

// session is a running test.
type session struct {
	id           string
	start        time.Time
	emit         func(Line)
	syncInterval time.Duration
	workers      []*kindWorker

	mu               sync.Mutex
	durable, written map[string]uint64 // not yet reported
	pending          chan struct{}     // signals that durable or written has changed
}

// kindWorker performs the operations of one kind in sequence.
type kindWorker struct {
	kind
	writer
	n      uint64    // the last operation
	synced time.Time // for a lazyWriter
}

// prepare opens a writer for each supported kind and syncs their files.
func (w *session) prepare(t Task, scratch *volume.Scratch) (*Begin, error) {
	for _, k := range kinds {
		if err := scratch.Root().Mkdir(k.name, 0o700); err != nil {
			return nil, err
		}
		opened, err := k.open(scratch.StablePath(k.name), newTag(w.id))
		if errors.Is(err, errors.ErrUnsupported) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("prepare %s: %w", k.name, err)
		}
		w.workers = append(w.workers, &kindWorker{kind: k, writer: opened, synced: time.Now()})
	}
	if err := syncTree(scratch.Root()); err != nil {
		return nil, err
	}
	return newBegin(t, scratch)
}

// syncTree fsyncs a directory tree.
func syncTree(root *os.Root) error {
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := root.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

// close closes the writers. Their errors do not matter to the test.
func (w *session) close() {
	for _, worker := range w.workers {
		_ = worker.Close()
	}
}

// run alternates between the busy and quiet phases until ctx ends or a write fails.
func (w *session) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return w.report(ctx) })
	g.Go(func() error { return w.writeControl(ctx) })
	g.Go(func() error {
		for {
			if err := w.busyPhase(ctx); err != nil {
				return err
			}
			if err := w.quietPhase(ctx); err != nil {
				return err
			}
		}
	})
	return g.Wait()
}

// busyPhase runs all kinds concurrently.
func (w *session) busyPhase(ctx context.Context) error {
	until := time.Now().Add(randomDuration(minBusy, maxBusy))
	var g errgroup.Group
	for _, worker := range w.workers {
		if worker.isControl() {
			continue
		}
		g.Go(func() error {
			for time.Now().Before(until) {
				if err := w.step(worker); err != nil {
					return err
				}
				if err := sleep(ctx, randomDuration(0, 2*meanPause)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// quietPhase performs a single operation. The device cache control follows it, because the operation's
// flush would make the control durable.
func (w *session) quietPhase(ctx context.Context) error {
	for _, name := range []string{quietKinds[rand.N(len(quietKinds))], deviceCache} {
		if worker := w.worker(name); worker != nil {
			if err := w.step(worker); err != nil {
				return err
			}
		}
	}
	return sleep(ctx, randomDuration(minQuiet, maxQuiet))
}

// writeControl keeps writing the page cache control.
func (w *session) writeControl(ctx context.Context) error {
	for {
		if err := w.step(w.worker(pageCache)); err != nil {
			return err
		}
		if err := sleep(ctx, controlInterval); err != nil {
			return err
		}
	}
}

// worker returns the worker of a kind, or nil if it is not supported here.
func (w *session) worker(name string) *kindWorker {
	i := slices.IndexFunc(w.workers, func(worker *kindWorker) bool { return worker.name == name })
	if i < 0 {
		return nil
	}
	return w.workers[i]
}

// step performs the next operation of a worker and records its acknowledgement.
func (w *session) step(worker *kindWorker) error {
	if err := worker.write(worker.n + 1); err != nil {
		return fmt.Errorf("%s: %w", worker.name, err)
	}
	worker.n++
	lazy, isLazy := worker.writer.(lazyWriter)
	if !isLazy {
		w.record(worker.name, worker.n, !worker.isControl())
		return nil
	}
	w.record(worker.name, worker.n, false)
	if time.Since(worker.synced) < w.syncInterval {
		return nil
	}
	worker.synced = time.Now()
	if err := lazy.sync(); err != nil {
		return fmt.Errorf("%s: %w", worker.name, err)
	}
	w.record(worker.name, worker.n, true)
	return nil
}

// record queues operation n of a kind for the next line of the log.
func (w *session) record(kind string, n uint64, durable bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	to := &w.written
	if durable {
		to = &w.durable
	}
	if *to == nil {
		*to = map[string]uint64{}
	}
	(*to)[kind] = n
	select {
	case w.pending <- struct{}{}:
	default:
	}
}

// report emits the recorded operations. If emit is slow, they are coalesced.
func (w *session) report(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-w.pending:
		}
		w.mu.Lock()
		line := Line{Test: w.id, At: float64(time.Since(w.start).Milliseconds()) / 1000, Durable: w.durable, Written: w.written}
		w.durable, w.written = nil, nil
		w.mu.Unlock()
		w.emit(line)
		if err := sleep(ctx, minReportInterval); err != nil {
			return err
		}
	}
}

func randomDuration(low, high time.Duration) time.Duration { return low + rand.N(high-low) }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
