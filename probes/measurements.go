package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// grace is how long operations may continue after their round. It is long enough to measure a 5 s
// stall in full, and shorter than the 10 s after which a Raft leader loses its quorum.
const grace = 6 * time.Second

// mergeOutcomes combines the outcomes of concurrent loads.
func mergeOutcomes(outcomes []load.Outcome) load.Outcome {
	all := load.Outcome{Response: &measure.Distribution{}, Service: &measure.Distribution{}, SchedDelay: &measure.Distribution{}}
	for _, o := range outcomes {
		all.Done, all.Failed, all.Missed, all.Unfinished = all.Done+o.Done, all.Failed+o.Failed, all.Missed+o.Missed, all.Unfinished+o.Unfinished
		all.Elapsed = max(all.Elapsed, o.Elapsed)
		if all.FirstError == nil {
			all.FirstError = o.FirstError
		}
		all.Response.Merge(o.Response)
		all.Service.Merge(o.Service)
		all.SchedDelay.Merge(o.SchedDelay)
	}
	return all
}

// outcomeError returns the first error of an operation, or ErrAborted if some are still in flight.
func outcomeError(o load.Outcome) error {
	switch {
	case o.FirstError != nil:
		return fmt.Errorf("%d operations failed; first error: %w", max(1, o.Failed), o.FirstError)
	case o.Unfinished > 0:
		return ErrAborted
	}
	return nil
}

// joinErrors is like errors.Join, but keeps ErrAborted only if there is no other error, so that it
// cannot hide a failure of the volume.
func joinErrors(errs ...error) error {
	aborted := false
	var rest []error
	for _, err := range errs {
		if errors.Is(err, ErrAborted) {
			aborted = true
		} else {
			rest = append(rest, err)
		}
	}
	if err := errors.Join(rest...); err != nil || !aborted {
		return err
	}
	return ErrAborted
}

// latencyMetric returns a measurement with one round of latencies.
func latencyMetric(metric string, start time.Time, elapsed time.Duration, stats measure.Context, d *measure.Distribution) measure.Measurement {
	return measure.Measurement{Metric: metric, Unit: measure.Seconds, Rounds: []measure.Round{{
		Start: start, Elapsed: elapsed.Seconds(), Context: stats, Distribution: d,
	}}}
}

// valueMetric returns a measurement with one round of a single value.
func valueMetric(metric string, unit measure.Unit, start time.Time, elapsed time.Duration, stats measure.Context, value float64) measure.Measurement {
	return measure.Measurement{Metric: metric, Unit: unit, Rounds: []measure.Round{{
		Start: start, Elapsed: elapsed.Seconds(), Context: stats, Value: &value,
	}}}
}

// withVolumeError recovers the errno behind an error from nats-server's log or API, which carry
// only text. It writes and syncs a small file in dir and, if that fails too, wraps both errors. It
// skips the check once ctx is done: that explains err, and a hung volume would block another
// thread.
func withVolumeError(ctx context.Context, dir string, err error) error {
	if ctx.Err() != nil {
		return err
	}
	if volumeErr := writeAndSync(filepath.Join(dir, "cause")); volumeErr != nil {
		return fmt.Errorf("%w; a test write also failed: %w", err, volumeErr)
	}
	return err
}

// writeAndSync creates, syncs and removes a small file.
func writeAndSync(name string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, 4096))
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(name))
}

// maxServerWarnings limits the nats-server log lines in a measurement's warnings.
const maxServerWarnings = 5

// serverWarnings returns the server's warnings after the first skip, with dir elided from paths.
func serverWarnings(server *natsfs.Server, skip int, dir string) []string {
	lines := slices.Clone(server.Warnings())
	lines = lines[min(skip, len(lines)):]
	for i := range lines {
		lines[i] = "nats-server: " + strings.ReplaceAll(lines[i], dir+string(filepath.Separator), "…"+string(filepath.Separator))
	}
	return lines
}

// addWarning appends line unless it is a duplicate or the list is full.
func addWarning(warnings []string, line string) []string {
	if len(warnings) >= maxServerWarnings || slices.Contains(warnings, line) {
		return warnings
	}
	return append(warnings, line)
}

// sleep waits for d. It returns the cause of ctx if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
