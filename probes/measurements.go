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

// grace is how long operations may go on after their round: long enough to
// measure a stall of 5 s whole, shorter than the 10 s after which a Raft leader
// counts its quorum as lost.
const grace = 6 * time.Second

// merge adds up the outcomes of loads that ran side by side.
func merge(outcomes []load.Outcome) (load.Outcome, error) {
	all := load.Outcome{Response: &measure.Distribution{}, Service: &measure.Distribution{}, Late: &measure.Distribution{}}
	for _, o := range outcomes {
		all.Done, all.Failed, all.Missed, all.Unfinished = all.Done+o.Done, all.Failed+o.Failed, all.Missed+o.Missed, all.Unfinished+o.Unfinished
		all.Elapsed = max(all.Elapsed, o.Elapsed)
		if all.FirstError == nil {
			all.FirstError = o.FirstError
		}
		for all, one := range map[*measure.Distribution]*measure.Distribution{all.Response: o.Response, all.Service: o.Service, all.Late: o.Late} {
			if one == nil {
				continue // closed loop
			}
			if err := all.Merge(one); err != nil {
				return load.Outcome{}, err
			}
		}
	}
	return all, nil
}

// ending is the error that a round with this outcome returns: the first one of
// an operation, or that some are still in flight.
func ending(o load.Outcome) error {
	switch {
	case o.FirstError != nil:
		return fmt.Errorf("%d operations failed, the first with: %w", max(1, o.Failed), o.FirstError)
	case o.Unfinished > 0:
		return ErrAborted
	}
	return nil
}

// cutOr joins errors so that a round with writes in flight is known as cut,
// but an error of the volume is not hidden by it.
func cutOr(errs ...error) error {
	cut := false
	var rest []error
	for _, err := range errs {
		if errors.Is(err, ErrAborted) {
			cut = true
		} else {
			rest = append(rest, err)
		}
	}
	if err := errors.Join(rest...); err != nil || !cut {
		return err
	}
	return ErrAborted
}

// timed is a round of latencies.
func timed(metric string, start time.Time, elapsed time.Duration, context measure.Context, d *measure.Distribution) measure.Measurement {
	return measure.Measurement{Metric: metric, Unit: measure.Seconds, Rounds: []measure.Round{{
		Start: start, Elapsed: elapsed.Seconds(), Context: context, Distribution: d,
	}}}
}

// single is a round of one value.
func single(metric string, unit measure.Unit, start time.Time, elapsed time.Duration, context measure.Context, value float64) measure.Measurement {
	return measure.Measurement{Metric: metric, Unit: unit, Rounds: []measure.Round{{
		Start: start, Elapsed: elapsed.Seconds(), Context: context, Value: &value,
	}}}
}

// withCause asks the volume itself about an error that went through the log or
// the API of nats-server, which carry only its text: a small file is written and
// synced in dir, and if that fails, its error, with the operating system's
// number, is wrapped beside err. An ended ctx has caused err by itself, and a
// volume that hangs would only take another thread.
func withCause(ctx context.Context, dir string, err error) error {
	if ctx.Err() != nil {
		return err
	}
	if own := writeAndSync(filepath.Join(dir, "cause")); own != nil {
		return fmt.Errorf("%w; a plain file there fails as well: %w", err, own)
	}
	return err
}

// writeAndSync makes a small file durable and removes it.
func writeAndSync(name string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, 4096))
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(name))
}

// maxServerWarnings is how many of nats-server's own lines a round tells.
const maxServerWarnings = 5

// serverWarnings are the lines that a server logged, without so many first ones.
// They name files; the round's directory is left out of them.
func serverWarnings(server *natsfs.Server, skip int, dir string) []string {
	lines := slices.Clone(server.Warnings())
	lines = lines[min(skip, len(lines)):]
	for i := range lines {
		lines[i] = "nats-server: " + strings.ReplaceAll(lines[i], dir+string(filepath.Separator), "…"+string(filepath.Separator))
	}
	return lines
}

// addWarning adds each line once, and no more than a reader takes in.
func addWarning(warnings []string, line string) []string {
	if len(warnings) >= maxServerWarnings || slices.Contains(warnings, line) {
		return warnings
	}
	return append(warnings, line)
}

// wait waits for a time. Its error is the cause of a ctx that ends before.
func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
