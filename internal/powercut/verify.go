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

// Verify checks the operations in log against the volume of dir. It writes only a temporary copy of
// each stream.
func Verify(ctx context.Context, dir string, log Log) (*Result, error) {
	info, err := os.Stat(dir) // before anything here can change it
	if err != nil {
		return nil, err
	}
	id, err := volume.Identify(dir)
	if err != nil {
		return nil, err
	}
	v := verifier{dir: dir, inode: id.File, changed: info.ModTime(), boot: volume.BootID(), now: time.Now()}
	v.volume, err = volume.FingerprintOf(dir)
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, err
	}
	r := &Result{Format: formatVersion, Verified: v.now.UTC(), Volume: v.volume, Broken: log.Broken}
	for _, t := range log.Tests {
		cut, err := v.verify(ctx, t)
		if err != nil {
			return nil, err
		}
		r.Cuts = append(r.Cuts, cut)
	}
	return r, nil
}

// verifier describes the directory and machine after the power cut.
type verifier struct {
	dir     string
	inode   uint64
	changed time.Time // modification time of dir
	boot    string
	now     time.Time
	volume  volume.Fingerprint
}

// verify checks one test. Data loss is reported in the Cut; an error means that it could not be
// checked.
func (v verifier) verify(ctx context.Context, t *Test) (Cut, error) {
	c := Cut{Test: t.ID, Seconds: t.Last, End: t.End}
	if t.Begin != nil {
		c.Started = t.Begin.Started
		if same, known := t.Begin.Volume.Same(v.volume); known && !same {
			return c.untested("%s is on another volume than the test was (%v, and now %v): it was made anew, or another one is mounted there. If the old one cannot be mounted any more, it has lost what it acknowledged",
				v.dir, t.Begin.Volume, v.volume), nil
		}
	}
	if len(t.Durable) == 0 {
		return c.untested("the log has no acknowledged operation of it"), nil
	}
	scratch, err := volume.Reopen(filepath.Join(v.dir, volume.ScratchName(t.ID)))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return v.missingScratch(c, t), nil
	case errors.Is(err, volume.ErrLocked):
		return c.untested("its writer is still running: cut the power first"), nil
	case errors.Is(err, volume.ErrUnmarked):
		return c.lost("the marker of its directory was synced before all else, and is gone"), nil
	case errors.Is(err, volume.ErrNotScratch), isLocalError(err):
		return c, err
	case err != nil:
		return c.lost("its directory cannot be opened: %v", err), nil
	}
	defer scratch.Release()
	seen := evidence{sameBoot: v.boot != "" && v.boot == scratch.Marker.BootID}
	for _, k := range kinds {
		if err := ctx.Err(); err != nil {
			return c, err
		}
		if err := k.verify(scratch.StablePath(k.name), t, &c, &seen); err != nil {
			return c, err
		}
	}
	return c.evaluate(seen, t), nil
}

// missingScratch classifies a test whose scratch directory does not exist.
func (v verifier) missingScratch(c Cut, t *Test) Cut {
	switch {
	case t.Begin == nil:
		return c.untested("its directory is not in %s, and the beginning of the log is missing: name the directory that the test was made in", v.dir)
	case v.inode != t.Begin.Inode:
		return c.untested("it was made in %s, and not in %s: name that directory", t.Begin.Dir, v.dir)
	case v.changed.After(t.Begin.Changed):
		return c.untested("its directory is not in %s, which was changed since (%s): somebody removed it, or the volume lost it; make the test again, and verify before anything else is started",
			v.dir, v.changed.UTC().Format(time.DateTime))
	case v.now.Before(t.Begin.Changed):
		return c.untested("its directory is not in %s, and the clock says that the test is still to come: set the clock, and make the test again", v.dir)
	}
	return c.lost("its directory is gone, which was synced before all else; nobody has changed %s since", v.dir)
}

// verify adds the outcome of the kind to c, or for a control to seen.
func (k kind) verify(dir string, t *Test, c *Cut, seen *evidence) error {
	durable, written := t.Durable[k.name], t.Written[k.name]
	if len(durable) == 0 && len(written) == 0 {
		return nil
	}
	r, err := k.read(dir, newTag(t.ID))
	if isLocalError(err) {
		return err
	}
	if err != nil {
		r = unreadable{errors.Is(err, fs.ErrNotExist)}
	}
	defer r.Close()
	if k.isControl() {
		seen.addControl(k.name, r.check(written.newest().N) == opIntact, t)
		return nil
	}
	o := Outcome{Kind: k.name, Title: k.title, Acknowledged: durable.newest().N}
	if err != nil {
		o.Error = err.Error()
	}
	from := k.oldestRetained(r, durable, written)
	o.checkDurable(r, from, durable, t.Last)
	o.checkUnsynced(r, max(from, o.Acknowledged+1), written, t.Last)
	c.Kinds = append(c.Kinds, o)
	return nil
}

// oldestRetained returns the first operation that has not been overwritten.
func (k kind) oldestRetained(r reader, durable, written History) uint64 {
	newest := max(r.newest(), durable.newest().N, written.newest().N)
	return max(newest, k.retained) - k.retained + 1
}

// isLocalError reports whether err is caused by this process or machine rather than by data loss.
func isLocalError(err error) bool {
	return slices.ContainsFunc([]error{fs.ErrPermission, errNoCopy, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}, func(other error) bool { return errors.Is(err, other) })
}

// checkDurable counts the acknowledged operations, starting at from, that are not intact.
func (o *Outcome) checkDurable(r reader, from uint64, durable History, end float64) {
	var first, last uint64
	for n := from; n <= o.Acknowledged; n++ {
		o.Checked++
		switch r.check(n) {
		case opIntact:
			continue
		case opDamaged:
			o.Damaged++
		case opMissing:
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
		o.First, o.Last = end-durable.timeOf(first), end-durable.timeOf(last)
	}
}

// checkUnsynced counts the operations after the last sync, which may be lost legitimately.
func (o *Outcome) checkUnsynced(r reader, from uint64, written History, end float64) {
	if len(written) == 0 {
		return
	}
	o.Unsynced = &Unsynced{}
	for n := from; n <= written.newest().N; n++ {
		o.Unsynced.Written++
		if r.check(n) == opIntact {
			continue
		}
		if o.Unsynced.Lost == 0 {
			o.Unsynced.Seconds = end - written.timeOf(n)
		}
		o.Unsynced.Lost++
	}
}

// unreadable is the reader of a kind whose files cannot be opened.
type unreadable struct{ missing bool }

func (unreadable) newest() uint64 { return 0 }

func (r unreadable) check(uint64) opState {
	if r.missing {
		return opMissing
	}
	return opDamaged
}

func (unreadable) Close() error { return nil }

// evidence indicates whether the power was really cut.
type evidence struct {
	sameBoot bool
	page     controlState
	device   controlState
}

// controlState is the state of data that was never synced.
type controlState string

const (
	controlUnknown controlState = ""
	controlLost    controlState = "lost"
	controlKept    controlState = "kept"
)

func (e *evidence) addControl(name string, kept bool, t *Test) {
	state := controlLost
	if kept {
		state = controlKept
	}
	if name == pageCache {
		e.page = state
		return
	}
	// A later flush would have made the control durable.
	written := t.Written[name].newest().At
	for _, h := range t.Durable {
		if h.newest().At > written {
			return
		}
	}
	e.device = state
}

// evaluate sets the status of the cut.
func (c Cut) evaluate(seen evidence, t *Test) Cut {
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
