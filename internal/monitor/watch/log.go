package watch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/task"
	"storebench/internal/nats/serverlog"
	"storebench/internal/worker"
)

// Log counts the new lines of a nats-server log by serverlog.Kind until ctx ends. It calls
// count once per second while it keeps up with the log, even if there were no lines.
func Log(ctx context.Context, file string, count func(lines map[string]int64), failed func(error)) error {
	err := supervise(ctx, "log", logTask, file, count, failed)
	if errors.Is(err, worker.ErrTimeout) {
		return nil // it has nothing to clean up
	}
	return err
}

// logTask follows a log from its end, and sends the number of new lines of each kind.
var logTask = task.Define("follow-log", func(ctx context.Context, file string, out task.Out[map[string]int64]) error {
	f, err := os.Open(file)
	if err != nil {
		return cmderr.Usagef("follow the log: %w", err)
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() {
		return cmderr.Usagef("follow the log: %s is not a regular file; specify the file that nats-server writes (log_file in nats.conf)", file)
	}
	if _, err := f.Seek(0, io.SeekEnd); err != nil {
		return fmt.Errorf("seek to the end of %s: %w", file, err)
	}
	lines, sent := map[string]int64{}, time.Time{}
	atEnd := func() {
		if time.Since(sent) >= time.Second {
			out.Send(lines)
			lines, sent = map[string]int64{}, time.Now()
		}
	}
	return serverlog.Parser{Server: true}.Read(serverlog.Follow(ctx, f, atEnd), func(e serverlog.Event) { lines[string(e.Kind)]++ })
})
