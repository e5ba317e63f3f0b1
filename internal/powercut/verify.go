package powercut

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"storebench/internal/sys/volume"
)

// Verify looks for what a log has on the volume of dir. It changes nothing there but for a copy of
// each stream, which it removes.
func Verify(ctx context.Context, dir string, log Log) (*Result, error) {
	above, err := os.Stat(dir) // before anything here can change it
	if err != nil {
		return nil, err
	}
	id, err := volume.Identify(dir)
	if err != nil {
		return nil, err
	}
	here := ground{dir: dir, inode: id.File, changed: above.ModTime(), boot: volume.BootID(), now: time.Now()}
	here.volume, err = volume.FingerprintOf(dir)
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, err
	}
	r := &Result{Format: format, Verified: here.now.UTC(), Volume: here.volume, Broken: log.Broken}
	for _, t := range log.Tests {
		cut, err := here.verify(ctx, t)
		if err != nil {
			return nil, err
		}
		r.Cuts = append(r.Cuts, cut)
	}
	return r, nil
}

// ground is where a test is looked for.
type ground struct {
	dir     string
	inode   uint64
	changed time.Time // when dir last got or lost a file
	boot    string
	now     time.Time
	volume  volume.Fingerprint
}

// verify looks for one test. An error is one of this program or its user: what the volume did is in
// the Cut.
func (g ground) verify(ctx context.Context, t *Test) (Cut, error) {
	c := Cut{Test: t.ID, Seconds: t.Last, End: t.End}
	if t.Begin != nil {
		c.Started = t.Begin.Started
		if same, known := t.Begin.Volume.Same(g.volume); known && !same {
			return c.untested("%s is on another volume than the test was (%v, and now %v): it was made anew, or another one is mounted there. If the old one cannot be mounted any more, it has lost what it acknowledged",
				g.dir, t.Begin.Volume, g.volume), nil
		}
	}
	if len(t.Durable) == 0 {
		return c.untested("the log has no acknowledged operation of it"), nil
	}
	scratch, err := volume.Reopen(filepath.Join(g.dir, volume.ScratchName(t.ID)))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return g.missing(c, t), nil
	case errors.Is(err, volume.ErrLocked):
		return c.untested("its writer is still running: cut the power first"), nil
	case errors.Is(err, volume.ErrUnmarked):
		return c.lost("the marker of its directory was synced before all else, and is gone"), nil
	case errors.Is(err, volume.ErrNotScratch), ofMachine(err):
		return c, err
	case err != nil:
		return c.lost("its directory cannot be opened: %v", err), nil
	}
	defer scratch.Release()
	seen := evidence{sameBoot: g.boot != "" && g.boot == scratch.Marker.BootID}
	for _, k := range kinds {
		if err := ctx.Err(); err != nil {
			return c, err
		}
		if err := k.verify(scratch.Reach(k.name), t, &c, &seen); err != nil {
			return c, err
		}
	}
	return c.judge(seen, t), nil
}

// missing judges a test whose whole directory is not there.
func (g ground) missing(c Cut, t *Test) Cut {
	switch {
	case t.Begin == nil:
		return c.untested("its directory is not in %s, and the beginning of the log is missing: name the directory that the test was made in", g.dir)
	case g.inode != t.Begin.Inode:
		return c.untested("it was made in %s, and not in %s: name that directory", t.Begin.Dir, g.dir)
	case g.changed.After(t.Begin.Changed):
		return c.untested("its directory is not in %s, which was changed since (%s): somebody removed it, or the volume lost it; make the test again, and verify before anything else is started",
			g.dir, g.changed.UTC().Format(time.DateTime))
	case g.now.Before(t.Begin.Changed):
		return c.untested("its directory is not in %s, and the clock says that the test is still to come: set the clock, and make the test again", g.dir)
	}
	return c.lost("its directory is gone, which was synced before all else; nobody has changed %s since", g.dir)
}

// verify looks for the operations of a kind.
func (k kind) verify(dir string, t *Test, c *Cut, seen *evidence) error {
	durable, written := t.Durable[k.name], t.Written[k.name]
	if len(durable) == 0 && len(written) == 0 {
		return nil
	}
	r, err := k.read(dir, tagOf(t.ID))
	if ofMachine(err) {
		return err
	}
	if err != nil {
		r = nothing{errors.Is(err, fs.ErrNotExist)}
	}
	defer r.Close()
	if k.control() {
		seen.control(k.name, r.look(written.newest().N) == there, t)
		return nil
	}
	o := Outcome{Kind: k.name, Title: k.title, Acknowledged: durable.newest().N}
	if err != nil {
		o.Error = err.Error()
	}
	from := k.window(r, durable, written)
	o.look(r, from, durable, t.Last)
	o.unsynced(r, max(from, o.Acknowledged+1), written, t.Last)
	c.Kinds = append(c.Kinds, o)
	return nil
}

// window is the first operation that can still be found again, if the volume lost nothing.
func (k kind) window(r reader, durable, written History) uint64 {
	newest := max(r.newest(), durable.newest().N, written.newest().N)
	return max(newest, k.keeps) - k.keeps + 1
}

// ofMachine says whether an error says nothing of the volume.
func ofMachine(err error) bool {
	return slices.ContainsFunc([]error{fs.ErrPermission, errNoCopy, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}, func(other error) bool { return errors.Is(err, other) })
}

// look looks for what was acknowledged to be durable.
func (o *Outcome) look(r reader, from uint64, durable History, end float64) {
	var first, last uint64
	for n := from; n <= o.Acknowledged; n++ {
		o.Checked++
		switch r.look(n) {
		case there:
			continue
		case damaged:
			o.Damaged++
		case gone:
			if n < r.newest() {
				o.Disordered++
			} else {
				o.Missing++
			}
		}
		if first == 0 {
			first = n
		}
		last = n
	}
	if first > 0 {
		o.First, o.Last = end-durable.when(first), end-durable.when(last)
	}
}

// unsynced looks for what was written after the last sync: nothing was promised of it.
func (o *Outcome) unsynced(r reader, from uint64, written History, end float64) {
	if len(written) == 0 {
		return
	}
	o.Unsynced = &Unsynced{}
	for n := from; n <= written.newest().N; n++ {
		o.Unsynced.Written++
		if r.look(n) == there {
			continue
		}
		if o.Unsynced.Lost == 0 {
			o.Unsynced.Seconds = end - written.when(n)
		}
		o.Unsynced.Lost++
	}
}

// nothing is what is found where a kind's files cannot be read.
type nothing struct{ gone bool }

func (nothing) newest() uint64 { return 0 }

func (r nothing) look(uint64) fate {
	if r.gone {
		return gone
	}
	return damaged
}

func (nothing) Close() error { return nil }

// evidence is what shows whether the power was cut.
type evidence struct {
	sameBoot bool
	page     control
	device   control
}

// control is what became of what was never flushed.
type control string

const (
	controlUnknown control = ""
	controlLost    control = "lost"
	controlKept    control = "kept"
)

func (e *evidence) control(name string, kept bool, t *Test) {
	found := controlLost
	if kept {
		found = controlKept
	}
	if name == pageCache {
		e.page = found
		return
	}
	// Any flush after it would have made it durable.
	written := t.Written[name].newest().At
	for _, h := range t.Durable {
		if h.newest().At > written {
			return
		}
	}
	e.device = found
}

// judge says what a cut shows.
func (c Cut) judge(seen evidence, t *Test) Cut {
	c.Cache = string(seen.device)
	var lost, checked uint64
	for _, o := range c.Kinds {
		lost += o.Lost()
		checked += o.Checked
	}
	cut := seen.page == controlLost
	switch {
	case lost > 0 && (cut || !seen.sameBoot):
		return c.lost("")
	case lost > 0:
		return c.untested("files of the test are gone or changed, and yet the power was not cut: what had never been synced is there, and the machine has not restarted. Somebody else changed them")
	case !cut && seen.sameBoot:
		return c.untested("the machine has not restarted since, and what had never been synced is there: the power was not cut")
	case !cut && t.End != "":
		return c.untested("the writer had ended before the power did (%s), and the kernel has written out the rest since", t.End)
	case !cut:
		return c.untested("what had never been synced is there: the machine was shut down and its power not cut, or the log ends half a minute or more before the cut")
	case checked == 0:
		return c.untested("the log ends so long before the cut that nothing of it can be found again")
	}
	c.Status = Kept
	return c
}

func (c Cut) untested(format string, args ...any) Cut {
	c.Status, c.Why = Untested, fmt.Sprintf(format, args...)
	return c
}

func (c Cut) lost(format string, args ...any) Cut {
	c.Status, c.Why = Lost, fmt.Sprintf(format, args...)
	return c
}
