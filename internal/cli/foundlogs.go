package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"storebench/internal/doctor/logs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/worker"
)

// Logs are found by processes that anybody can start, so that they may be any files.
const (
	foundWait = 30 * time.Second // for all of them
	foundLast = 64 << 20         // bytes that are read of each, from its end: some 500,000 lines
)

// readFound reads the logs that were found, each within its share of the time that is left.
func (l *looking) readFound(ctx context.Context, lines *logs.Lines) {
	end, wait := time.Now().Add(foundWait), worker.IdleTimeout
	for i, name := range l.found {
		share := (time.Until(end) / time.Duration(len(l.found)-i)).Round(time.Millisecond)
		within, stop := context.WithTimeoutCause(ctx, share, fmt.Errorf("not all of it was read within %v; storebench logs takes its time", share))
		err := l.readEnd(within, name, wait, lines)
		stop()
		if err != nil {
			l.miss("the log "+name, err, false)
		}
		if errors.Is(err, worker.ErrTimeout) {
			wait = time.Second // the others may lie beside it
		}
	}
}

// readEnd reads the last day of a log, as far as that is in its last bytes.
func (l *looking) readEnd(ctx context.Context, name string, wait time.Duration, lines *logs.Lines) error {
	long := false
	in, err := fileTask{Name: name, Kind: "log", Last: foundLast}.open(ctx, wait, func(e fileEvent) { long = long || e == fileLong })
	if err != nil {
		return err
	}
	defer in.Close()
	var first time.Time
	before, _ := lines.Recognised()
	source := lines.Source(logLabels([]string{name})[0])
	err = serverlog.Parser{Now: l.seen.At}.Read(in, func(e serverlog.Event) {
		if first.IsZero() {
			first = e.At
		}
		source.Add(e)
	})
	ours, _ := lines.Recognised()
	switch {
	case err != nil:
		return err
	case ours == before:
		return errors.New("no line of the last day is nats-server's")
	case long && first.After(lines.Since):
		l.miss(fmt.Sprintf("the log %s before its last %d MB", name, foundLast>>20), errors.New("it is that long; storebench logs reads all of it"), false)
	}
	return nil
}
