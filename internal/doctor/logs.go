package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/logs"
	"storebench/internal/input"
	"storebench/internal/nats/serverlog"
	"storebench/internal/worker"
	"storebench/results/measure"
)

// Limits for discovered logs. Any user can start a process that names any file as its log.
const (
	discoveredLogsTimeout = 30 * time.Second // for all of them
	discoveredLogTail     = 64 << 20         // bytes read from the end of each: about 500,000 lines
	discoveredLogAge      = 24 * time.Hour
)

// idleTimeoutAfterHang applies to the remaining logs after one has hung, since they may be on the same volume.
const idleTimeoutAfterHang = time.Second

// readLogs reads the named logs, or else the last day of the discovered ones.
func (c *collector) readLogs(ctx context.Context, e *Evidence) error {
	analyzer := &logs.Analyzer{Since: c.Since, Until: c.Until}
	if len(c.Logs) == 0 {
		analyzer.Since = cmp.Or(c.Since, c.now.Add(-discoveredLogAge))
		if !c.readDiscoveredLogs(ctx, e, analyzer) {
			return nil // a server that logs nothing must not make the result UNKNOWN
		}
	} else if err := c.readNamedLogs(ctx, e, analyzer); err != nil {
		return err
	}
	if recognized, _ := analyzer.Counts(); recognized > 0 {
		e.Logs = new(analyzer.Analyze())
	}
	return nil
}

// readNamedLogs returns a usage error if no file is a nats-server log. A node without any
// recognized line is a gap, but one of its rotated files may be empty.
func (c *collector) readNamedLogs(ctx context.Context, e *Evidence, analyzer *logs.Analyzer) error {
	labels, idleTimeout := logLabels(c.Logs), worker.IdleTimeout
	accounted := map[string]bool{} // by label
	for i, name := range c.Logs {
		before, _ := analyzer.Counts()
		err := input.Log{Name: name, Stdin: c.Stdin, IdleTimeout: idleTimeout}.Read(ctx, analyzer.Source(labels[i]).Add)
		after, _ := analyzer.Counts()
		accounted[labels[i]] = accounted[labels[i]] || after > before || err != nil
		if cmderr.IsUsage(err) || errors.Is(err, cmderr.ErrInterrupted) {
			return err
		}
		if err != nil {
			e.Gaps = append(e.Gaps, c.gap(diagnosis.Logs, name, err, true))
		}
		if errors.Is(err, worker.ErrTimeout) {
			idleTimeout = idleTimeoutAfterHang
		}
	}
	if recognized, total := analyzer.Counts(); recognized == 0 && len(e.Gaps) == 0 {
		return cmderr.Usagef("%s: no nats-server log line in %s; get the server's log with kubectl logs POD -c nats, docker logs NAME or journalctl -u nats-server",
			strings.Join(c.Logs, ", "), measure.Plural(total, "line"))
	}
	for i, name := range c.Logs {
		if !accounted[labels[i]] {
			e.Gaps = append(e.Gaps, c.gap(diagnosis.Logs, name, errors.New("it has no nats-server log line"), true))
		}
	}
	return nil
}

// readDiscoveredLogs gives each log an equal share of the remaining time. It reports whether any has recent lines.
func (c *collector) readDiscoveredLogs(ctx context.Context, e *Evidence, analyzer *logs.Analyzer) (anyRecent bool) {
	deadline, idleTimeout := time.Now().Add(discoveredLogsTimeout), worker.IdleTimeout
	for i, name := range c.logs {
		share := (time.Until(deadline) / time.Duration(len(c.logs)-i)).Round(time.Millisecond)
		ctx, cancel := context.WithTimeoutCause(ctx, share, fmt.Errorf("timed out after %v; pass it as an argument to read all of it", share))
		recent, err := c.readLogTail(ctx, name, idleTimeout, analyzer)
		cancel()
		anyRecent = anyRecent || recent
		if err != nil {
			e.Gaps = append(e.Gaps, c.gap(diagnosis.Logs, name, err, false))
		}
		if errors.Is(err, worker.ErrTimeout) {
			idleTimeout = idleTimeoutAfterHang
		}
	}
	return anyRecent
}

// readLogTail adds the end of a log and reports whether it has recent lines. The error describes what was not read.
func (c *collector) readLogTail(ctx context.Context, name string, idleTimeout time.Duration, analyzer *logs.Analyzer) (recent bool, _ error) {
	var truncated bool
	onEvent := func(e input.Event) { truncated = truncated || e == input.EventTruncated }
	in, err := input.File{Name: name, Kind: "log", TailBytes: discoveredLogTail}.Open(ctx, idleTimeout, onEvent)
	if err != nil {
		return false, err
	}
	defer in.Close()
	var first time.Time
	source := analyzer.Source(logLabels([]string{name})[0])
	err = serverlog.Parser{Now: c.now}.Read(in, func(e serverlog.Event) {
		first = cmp.Or(first, e.At)
		inWindow := e.At.IsZero() || !e.At.Before(analyzer.Since)
		recent = recent || !e.Foreign && inWindow
		source.Add(e)
	})
	switch {
	case err == nil && !recent:
		err = errors.New("it has no recent nats-server log line")
	case err == nil && truncated && first.After(analyzer.Since):
		err = fmt.Errorf("only its last %d MiB were read; pass it as an argument to read all of it", discoveredLogTail>>20)
	}
	return recent, err
}

// rotationSuffix matches what rotation and compression add to the name of a log.
var rotationSuffix = regexp.MustCompile(`(?:\.(?:\d{1,3}|\d{4}(?:[.-]\d+)+|\d{8,}|gz|zst|zstd|log|txt|out|old)|-\d{8,14})+$`)

// podLogPath captures the namespace and the pod in the kubelet's path of a container log:
// /var/log/pods/NAMESPACE_POD_UID/CONTAINER/0.log.
var podLogPath = regexp.MustCompile(`([^/_]+)_([^/_]+)_[0-9a-f-]+/[^/]+/\d+\.log[^/]*$`)

// logLabels returns the node name of each file. Rotated files belong to one node, and files
// with the same name in different directories to different nodes.
func logLabels(names []string) []string {
	labels := make([]string, len(names))
	dirs := map[string]map[string]bool{}
	names = slices.Clone(names)
	for i, name := range names {
		if pod := podLogPath.FindStringSubmatch(filepath.ToSlash(name)); pod != nil {
			name = filepath.Join(pod[1], pod[2])
			names[i] = name
		}
		base := filepath.Base(name)
		labels[i] = cmp.Or(rotationSuffix.ReplaceAllString(base, ""), base)
		if name == "-" {
			labels[i] = "stdin"
		}
		if dirs[labels[i]] == nil {
			dirs[labels[i]] = map[string]bool{}
		}
		dirs[labels[i]][filepath.Dir(name)] = true
	}
	for i, name := range names {
		if len(dirs[labels[i]]) > 1 {
			labels[i] = filepath.Base(filepath.Dir(name)) + "/" + labels[i]
		}
	}
	return labels
}
