package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"storebench/internal/nats/serverlog"
	"storebench/internal/sys/volume"
	"storebench/probes"
	"storebench/results/system"
)

// watchTask keeps a canary on a volume until stdin ends.
type watchTask struct {
	Canary
}

// followTask counts the lines that are written to a log until stdin ends.
type followTask struct {
	File string `json:"file"`
}

// watch writes at each turn, and removes its scratch directory at the end. That holds when
// storebench was killed, and when the volume answers only long after.
func (w *worker) watch(ctx context.Context, t watchTask) (err error) {
	signal.Ignore(syscall.SIGPIPE) // nobody may be left to tell, and the directory must go all the same
	facts, err := w.settle(ctx, t.Dir)
	if err != nil {
		return err
	}
	id, err := volume.Identify(facts.Path)
	if err != nil {
		return err
	}
	dir := volume.Place{Path: facts.Path, ID: id}
	w.send(event{Beat: &Beat{Volume: &facts}})
	var scratch *volume.Scratch
	defer func() {
		if scratch != nil {
			err = errors.Join(err, tidy(scratch))
		}
	}()
	tick := time.NewTicker(t.Every)
	defer tick.Stop()
	room := volume.Gauge(facts.Path)
	for {
		free, err := room()
		if err != nil {
			return err
		}
		beat := Beat{Free: &free}
		if free.Bytes >= t.Reserve+t.Size && (free.Inodes > spareInodes || !free.InodesKnown) {
			if scratch == nil {
				if scratch, err = volume.CreateSharedScratch(ctx, dir, t.marker()); err != nil {
					return err
				}
				if err := scratch.Enter(); err != nil {
					return err
				}
			}
			whole, flush, err := probes.WriteDurably(canaryFile, t.Size)
			if err != nil {
				return err
			}
			beat.Wrote = &Write{whole.Seconds(), flush.Seconds()}
		}
		w.send(event{Beat: &beat})
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// spareInodes are left to others: the canary takes three.
const spareInodes = 16

// settle looks at the directory and removes what dead runs left there. One that cannot be
// removed keeps the canary away: it would leave another one each time that it begins.
func (w *worker) settle(ctx context.Context, dir string) (system.Volume, error) {
	if err := volume.CheckTarget(dir); err != nil && !full(err) {
		return system.Volume{}, err
	}
	facts, err := volume.Inspect(dir)
	if err != nil {
		return facts, err
	}
	found, err := leftoversIn(ctx, facts.Path)
	if err != nil {
		return facts, err
	}
	for _, old := range found {
		if !old.Removable() {
			continue
		}
		if err := volume.Clear(ctx, old.Path, volume.Asked{}); err != nil {
			return facts, fmt.Errorf("the leftover %s cannot be removed: %w", old.Path, err)
		}
		w.send(event{Beat: &Beat{Removed: removal(old)}})
	}
	return facts, nil
}

func (t watchTask) marker() volume.Marker {
	now := time.Now().UTC()
	return volume.Marker{Version: t.Version, Started: now, Canary: true, RunID: volume.NewRunID("watch-", now)}
}

// follow sends what it counted each second in which it reaches the end of the log.
func (w *worker) follow(ctx context.Context, t followTask) error {
	f, err := os.Open(t.File)
	if err != nil {
		return usagef("follow the log: %w", err)
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() {
		return usagef("follow the log: %s is no file; name the one that nats-server writes (log_file in nats.conf)", t.File)
	}
	if _, err := f.Seek(0, 2); err != nil {
		return fmt.Errorf("go to the end of %s: %w", t.File, err)
	}
	lines, told := map[string]int64{}, time.Time{}
	tell := func() {
		if time.Since(told) < time.Second {
			return
		}
		w.send(event{Lines: lines})
		lines, told = map[string]int64{}, time.Now()
	}
	return serverlog.Parser{Server: true}.Read(serverlog.Follow(ctx, f, tell), func(e serverlog.Event) { lines[string(e.Kind)]++ })
}
