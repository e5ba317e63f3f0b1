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

// A test takes turns: all kinds write at once, and then one of them does a single operation, after
// which nothing is flushed any more. A cut in the first finds caches that ignore flushes. Only one in
// the second finds what a later flush would have mended: a write that was to go past the cache
// (FUA) and did not, and a directory that was not synced. Most of the time is for the second.
const (
	busyLeast, busyMost   = 300 * time.Millisecond, 600 * time.Millisecond
	quietLeast, quietMost = 700 * time.Millisecond, 1300 * time.Millisecond
	// pause is how long a writer waits between two operations, on average.
	pause = 2 * time.Millisecond
	// controlEvery is how often the page cache gets another number, and tellEvery how often a line
	// is told at most.
	controlEvery = 50 * time.Millisecond
	tellEvery    = 5 * time.Millisecond
)

// lastOnes are the kinds that do the single operations. Only a rename shows a directory that was not
// synced, so most of them are renames.
var lastOnes = []string{"rename", "term-vote", "rename", "term-vote", "rename", "term-vote", "append", "overwrite"}

// Task says what test to make.
type Task struct {
	Dir     string `json:"dir"`
	Version string `json:"version"` // storebench's
	// SyncInterval is how often streams in default mode are synced, as sync_interval in nats.conf.
	SyncInterval time.Duration `json:"sync_interval"`
}

// Write makes a scratch directory, which stays, and writes in it until ctx ends or the volume gives
// an error. It tells only what was acknowledged.
func Write(ctx context.Context, t Task, tell func(Line)) error {
	unseen, err := preflight(ctx, t.Dir)
	if err != nil {
		return err
	}
	began := time.Now()
	id := volume.NewRunID("powercut-", began)
	scratch, err := volume.CreateScratch(ctx, volume.Place{Path: t.Dir}, volume.Marker{Version: t.Version, RunID: id, Started: began, Bytes: Need, Keep: true})
	if err != nil {
		return err
	}
	defer scratch.Release()
	w := &writing{id: id, began: began, tell: tell, news: make(chan struct{}, 1), interval: t.SyncInterval}
	defer w.close()
	begin, err := w.prepare(t, scratch)
	if err != nil {
		return errors.Join(err, scratch.Remove(ctx))
	}
	begin.Unseen = unseen
	tell(Line{Test: id, Begin: begin})
	return w.run(ctx)
}

// writing is a test under way.
type writing struct {
	id       string
	began    time.Time
	tell     func(Line)
	interval time.Duration
	hands    []*hand

	mu               sync.Mutex
	durable, written map[string]uint64 // not told yet
	news             chan struct{}     // has one where there is something to tell
}

// hand does the operations of a kind, one after the other.
type hand struct {
	kind
	writer
	n      uint64    // the last one
	synced time.Time // for a lazyWriter
}

// prepare opens all kinds and makes durable what they need.
func (w *writing) prepare(t Task, scratch *volume.Scratch) (*Begin, error) {
	for _, k := range kinds {
		if err := scratch.Root().Mkdir(k.name, 0o700); err != nil {
			return nil, err
		}
		opened, err := k.open(scratch.Reach(k.name), tagOf(w.id))
		if errors.Is(err, errors.ErrUnsupported) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("prepare %s: %w", k.name, err)
		}
		w.hands = append(w.hands, &hand{kind: k, writer: opened, synced: time.Now()})
	}
	if err := syncTree(scratch.Root()); err != nil {
		return nil, err
	}
	return beginOf(t, scratch)
}

// syncTree syncs a directory and all below it.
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

// close closes what is open. How that ends is not part of the test.
func (w *writing) close() {
	for _, h := range w.hands {
		_ = h.Close()
	}
}

func (w *writing) run(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return w.report(ctx) })
	all.Go(func() error { return w.control(ctx) })
	all.Go(func() error {
		for {
			if err := w.busy(ctx); err != nil {
				return err
			}
			if err := w.quiet(ctx); err != nil {
				return err
			}
		}
	})
	return all.Wait()
}

// busy lets all kinds write at once.
func (w *writing) busy(ctx context.Context) error {
	until := time.Now().Add(between(busyLeast, busyMost))
	var all errgroup.Group
	for _, h := range w.hands {
		if h.control() {
			continue
		}
		all.Go(func() error {
			for time.Now().Before(until) {
				if err := w.do(h); err != nil {
					return err
				}
				if err := sleep(ctx, between(0, 2*pause)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// quiet has one kind do a single operation. The device's control comes after it, since any flush
// would take that along.
func (w *writing) quiet(ctx context.Context) error {
	for _, name := range []string{lastOnes[rand.N(len(lastOnes))], deviceCache} {
		if h := w.hand(name); h != nil {
			if err := w.do(h); err != nil {
				return err
			}
		}
	}
	return sleep(ctx, between(quietLeast, quietMost))
}

// control writes to the page cache all the time.
func (w *writing) control(ctx context.Context) error {
	for {
		if err := w.do(w.hand(pageCache)); err != nil {
			return err
		}
		if err := sleep(ctx, controlEvery); err != nil {
			return err
		}
	}
}

// hand is that of a kind; nil where this machine does not have it.
func (w *writing) hand(name string) *hand {
	i := slices.IndexFunc(w.hands, func(h *hand) bool { return h.name == name })
	if i < 0 {
		return nil
	}
	return w.hands[i]
}

// do does the next operation of a kind, and notes what was acknowledged.
func (w *writing) do(h *hand) error {
	if err := h.write(h.n + 1); err != nil {
		return fmt.Errorf("%s: %w", h.name, err)
	}
	h.n++
	lazy, isLazy := h.writer.(lazyWriter)
	if !isLazy {
		w.note(h.name, h.n, !h.control())
		return nil
	}
	w.note(h.name, h.n, false)
	if time.Since(h.synced) < w.interval {
		return nil
	}
	h.synced = time.Now()
	if err := lazy.sync(); err != nil {
		return fmt.Errorf("%s: %w", h.name, err)
	}
	w.note(h.name, h.n, true)
	return nil
}

func (w *writing) note(kind string, n uint64, durable bool) {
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
	case w.news <- struct{}{}:
	default:
	}
}

// report tells what was noted. Where that takes long, the next line has more.
func (w *writing) report(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-w.news:
		}
		w.mu.Lock()
		line := Line{Test: w.id, At: float64(time.Since(w.began).Milliseconds()) / 1000, Durable: w.durable, Written: w.written}
		w.durable, w.written = nil, nil
		w.mu.Unlock()
		w.tell(line)
		if err := sleep(ctx, tellEvery); err != nil {
			return err
		}
	}
}

func between(least, most time.Duration) time.Duration { return least + rand.N(most-least) }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
