package runner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"storebench/internal/sys/volume"
)

const (
	// otherRunPollInterval is how often a waiting run looks whether the others have ended.
	otherRunPollInterval = 200 * time.Millisecond
	// maxRestartDelay bounds the random delay before a waiting run starts again. Two runs that start together
	// both yield, and the delay lets one of them go first.
	maxRestartDelay = 2 * time.Second
)

// busyError means that other runs are using the file system under test.
type busyError struct {
	path   string
	others []volume.OtherRun // at least one
}

func (e *busyError) Error() string {
	return fmt.Sprintf("another run of storebench is using the volume of %s (%s)", e.path, e.others[0].Marker)
}

// runAlone calls start until it finds no other run on the file system, since each would slow the other and blame the
// volume. It waits for the others in between, for at most r.MaxWait in total.
func (r Runner) runAlone(
	ctx context.Context, start func() (*Result, error),
) (*Result, error) {
	waiting, cancel := context.WithTimeout(ctx, r.MaxWait)
	defer cancel()
	for {
		recording, err := start()
		busy, isBusy := errors.AsType[*busyError](err)
		if !isBusy {
			return recording, err
		}
		if r.Observe != nil {
			r.Observe(Progress{Note: fmt.Sprintf("%v: waiting for it to end", busy)})
		}
		if !awaitEnd(waiting, busy.others) {
			return nil, fmt.Errorf("%w, and has not ended within %v: stop it, or try again later", busy, r.MaxWait)
		}
	}
}

// awaitEnd waits until the runs have ended, and then for a random delay. It reports false if ctx ends first.
func awaitEnd(ctx context.Context, runs []volume.OtherRun) bool {
	sleep := func(d time.Duration) bool {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(d):
			return true
		}
	}
	for slices.ContainsFunc(runs, volume.OtherRun.Active) {
		if !sleep(otherRunPollInterval) {
			return false
		}
	}
	return sleep(rand.N(maxRestartDelay))
}
