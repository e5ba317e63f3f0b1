package powercut

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/sys/volume"
)

// searchWait is how long JetStream data is looked for. That it ended early is told.
const searchWait = 5 * time.Second

// preflight refuses a volume that holds somebody's streams, or too little room. unseen is where no streams
// could be looked for.
func preflight(ctx context.Context, dir string) (unseen []string, err error) {
	if err := volume.CheckTarget(dir); err != nil {
		return nil, err
	}
	if on, err := volume.Inspect(dir); err == nil && on.InMemory() {
		return nil, fmt.Errorf("%w: %s is in memory, which no power cut leaves: name a directory on a disk", volume.ErrUnusable, dir)
	}
	ctx, stop := context.WithTimeout(ctx, searchWait)
	defer stop()
	guard, err := volume.LiveStores(ctx, dir)
	if err != nil {
		return nil, err
	}
	if len(guard.Stores) > 0 {
		s := guard.Stores[0]
		return nil, fmt.Errorf("JetStream data lies on this volume (%s: %s), and a power cut can damage it: use a volume without streams", s.Path, s.Why)
	}
	free, err := volume.FreeSpace(dir)
	if err == nil && free.Bytes < Need {
		err = fmt.Errorf("the test takes up to %d MiB, and %s has %d MiB: free some space, or use another volume", Need>>20, dir, free.Bytes>>20)
	}
	return guard.Blind, err
}

// beginOf is what is known of a test whose directory is durable.
func beginOf(t Task, scratch *volume.Scratch) (*Begin, error) {
	dir := filepath.Dir(scratch.Path)
	above, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	id, err := volume.Identify(dir)
	if err != nil {
		return nil, err
	}
	on, err := volume.FingerprintOf(scratch.Path)
	if errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return &Begin{
		Version: t.Version, Started: scratch.Marker.Started, Boot: scratch.Marker.BootID, Volume: on,
		Dir: dir, Inode: id.File, Changed: above.ModTime().UTC(),
	}, err
}
