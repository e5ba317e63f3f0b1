package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"storebench/internal/sys/volume"
	processes "storebench/internal/worker"
)

// Cleaned is a leftover that Clean found.
type Cleaned struct {
	Path, RunID string
	Err         error // why it is still there; nil when it was removed
}

// Clean removes the scratch directories in dir that no process holds, or dir itself where it
// is one. Root removes those of other users, too: about, which may be nil, is told of each before. Clean's error joins
// those of the leftovers that stayed, but for those that are to be kept, and for what belongs to
// somebody else.
func Clean(ctx context.Context, dir string, about func(volume.Leftover)) ([]Cleaned, error) {
	found, err := lookForLeftovers(ctx, dir)
	if err != nil {
		return nil, err
	}
	asked := volume.Asked{Others: os.Geteuid() == 0, Kept: found.Named}
	var all []Cleaned
	var failed error
	for _, old := range found.Found {
		c := Cleaned{Path: old.Path, RunID: old.Marker.RunID}
		others := old.Foreign && !asked.Others || old.Marker.RunID == ""
		if others || old.Locked && !old.Dead || old.Marker.Keep && !asked.Kept || old.Lockless && !old.Dead {
			c.Err = errors.New(held(old))
		} else {
			if about != nil {
				about(old)
			}
			c.Err = clear(ctx, old, asked, silence)
		}
		if c.Err != nil && !others && !old.Marker.Keep {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", c.Path, c.Err))
		}
		all = append(all, c)
	}
	return all, failed
}

func lookForLeftovers(ctx context.Context, dir string) (found leftovers, err error) {
	err = ask(ctx, "the volume of "+dir, task{Leftovers: &leftoversTask{Dir: dir}}, processes.Timeouts{Idle: silence}, func(ev event) {
		if ev.Leftovers != nil {
			found = *ev.Leftovers
		}
	})
	if errors.Is(err, errNoAnswer) {
		return found, fmt.Errorf("look for leftovers: %w: it hangs; dmesg -T may show why", err)
	}
	return found, asUserError(err)
}

// leftovers lists the scratch directories in a directory, or that directory where it is one.
func (w *worker) leftovers(ctx context.Context, t leftoversTask) error {
	if err := volume.CheckTarget(t.Dir); err != nil && !full(err) {
		return err // to remove them takes no room
	}
	path, err := filepath.Abs(t.Dir)
	if err != nil {
		return err
	}
	if volume.NamedAsScratch(path) {
		above, _ := leftoversIn(ctx, filepath.Dir(path)) // who may not look there names nothing of his
		for _, l := range above {
			if filepath.Base(l.Path) == filepath.Base(path) {
				w.send(event{Leftovers: &leftovers{Found: []volume.Leftover{l}, Named: true}})
				return nil
			}
		}
	}
	found, err := leftoversIn(ctx, path)
	w.send(event{Leftovers: &leftovers{Found: found}})
	return err
}
