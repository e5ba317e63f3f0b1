package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/logs"
	"storebench/internal/input"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/internal/worker"
	"storebench/results/measure"
)

// Logs are found by processes that anybody can start, so that they may be any files.
const (
	foundWait = 30 * time.Second // for all of them
	foundLast = 64 << 20         // bytes that are read of each, from its end: some 500,000 lines
)

// readFound reads the logs that were found, each within its share of the time that is left.
func (l *collector) readFound(ctx context.Context, lines *logs.Lines) {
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
func (l *collector) readEnd(ctx context.Context, name string, wait time.Duration, lines *logs.Lines) error {
	long := false
	in, err := input.File{Name: name, Kind: "log", Last: foundLast}.Open(ctx, wait, func(e input.Event) { long = long || e == input.EventTruncated })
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

// ReadLogs reads every file until the user ends it. One that hangs is a finding.
func ReadLogs(ctx context.Context, lines *logs.Lines, names []string, stdin io.Reader) error {
	files := logFiles{names: names, stdin: stdin, hung: func(err error) { lines.Hung(err.Error()) }}
	if err := files.read(ctx, lines); err != nil {
		return err
	}
	return recognised(lines, names)
}

// logFiles are logs to be read one after another.
type logFiles struct {
	names []string
	stdin io.Reader
	// hung is told of each whose volume gives no answer.
	hung func(error)
}

// read reads every file. After one that hangs the others, which may lie beside it, have to
// answer soon.
func (l logFiles) read(ctx context.Context, lines *logs.Lines) error {
	labels, wait := logLabels(l.names), worker.IdleTimeout
	return cmderr.Interruptible(ctx, func() error {
		told := map[string]bool{} // by node: the newest of its files may be empty
		for i, name := range l.names {
			of := input.Log{Name: name, Stdin: l.stdin, IdleTimeout: wait}
			before, _ := lines.Recognised()
			err := of.Read(ctx, lines.Source(labels[i]).Add)
			ours, _ := lines.Recognised()
			told[labels[i]] = told[labels[i]] || ours > before || err != nil
			if errors.Is(err, worker.ErrTimeout) {
				l.hung(err)
				wait = time.Second
			} else if err != nil {
				return err
			}
		}
		for i, name := range l.names {
			if !told[labels[i]] {
				lines.Unread = append(lines.Unread, name)
			}
		}
		return nil
	})
}

// recognised is the user's mistake when none of the lines is nats-server's.
func recognised(lines *logs.Lines, names []string) error {
	ours, all := lines.Recognised()
	switch {
	case all == 0 && lines.Hangs() > 0:
		return nil
	case all == 0:
		return cmderr.Usagef("%s: no line in it; name the log that nats-server writes", strings.Join(names, ", "))
	case ours == 0 && !lines.Answered():
		return cmderr.Usagef("%s: %s read, and none is nats-server's%s; how the server is, and why a client meets an error, stands in the server's log, "+
			"with lines such as \"[7] 2026/11/22 06:31:08.123456 [INF] Server is ready\": kubectl logs POD -c nats, docker logs NAME, or journalctl -u nats-server", strings.Join(names, ", "), measure.Plural(all, "line"), page.If(lines.Strangers() != "", ": %s", lines.Strangers()))
	}
	return nil
}

// rotation is what rotating and packing add to the name of a log.
var rotation = regexp.MustCompile(`(?:\.(?:\d{1,3}|\d{4}(?:[.-]\d+)+|\d{8,}|gz|zst|zstd|log|txt|out|old)|-\d{8,14})+$`)

// ofPod finds the namespace and the pod in the path of a container's log, as kubelet makes it:
// /var/log/pods/NAMESPACE_POD_UID/CONTAINER/0.log.
var ofPod = regexp.MustCompile(`([^/_]+)_([^/_]+)_[0-9a-f-]+/[^/]+/\d+\.log[^/]*$`)

// logLabels name the nodes of the files: rotated files are one node's, and files of
// the same name in several directories are those of several.
func logLabels(names []string) []string {
	labels := make([]string, len(names))
	dirs := map[string]map[string]bool{}
	names = slices.Clone(names)
	for i, name := range names {
		if pod := ofPod.FindStringSubmatch(filepath.ToSlash(name)); pod != nil {
			name = filepath.Join(pod[1], pod[2])
			names[i] = name
		}
		base := filepath.Base(name)
		labels[i] = cmp.Or(rotation.ReplaceAllString(base, ""), base)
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
