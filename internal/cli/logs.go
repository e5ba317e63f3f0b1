package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/spf13/cobra"

	"storebench/internal/doctor/logs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/internal/worker"
	"storebench/results/measure"
)

func newLogs() *cobra.Command {
	out := outputs{private: true, doing: "reading the logs"}
	var since, until, node string
	var follow bool
	cmd := &cobra.Command{
		Use:   "logs FILE... | -",
		Short: "Turn nats-server logs into a diagnosis",
		Long: `Read the logs of nats-server 2.10 and later and say what happened, since when, on
which nodes, how certain that is, and what to do. It changes nothing and needs no
server. Files may be rotated, in any order, of several nodes, compressed (gzip,
zstd), and as collectors write them: Docker, containerd, kubectl, stern, syslog,
journald, Loki, Fluent Bit; or as zerolog, zap, logrus and slog print what a nats-server
within another program logs. The node is known from the collector, from the server's
start lines, or from the name of the file.

--follow keeps reading the files, also after they are rotated, or the pipe. It shows the
diagnosis again when its findings, their nodes or their certainty change.
It ends with Ctrl-C, or with the pipe. Files of -o are written anew each time.
A file that gives no answer for 8 s is a finding.

Exit codes follow the first word: 0 CLEAR or WARNING, 3 FAILING, whether or not storage is
to blame (with --fail-on warn also WARNING), 4 UNKNOWN: these logs do not show the cause, or
hold a warning that nobody knows; 1 the tool failed, 2 usage, or no line is nats-server's,
130 Ctrl-C before there was a diagnosis.`,
		Example: `  storebench logs /var/log/nats/*.log*
  kubectl logs -l app.kubernetes.io/name=nats --prefix --tail=-1 | storebench logs -
  journalctl -u nats-server -o short-iso | storebench logs - --since 2h
  kubectl logs -f -l app.kubernetes.io/name=nats --prefix --max-log-requests 10 | storebench logs --follow -
  storebench logs n0.log n1.log n2.log.gz --node n1 -o markdown=incident.md -o json=incident.json`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			lines, err := boundLogs(since, until, node, time.Now())
			if err != nil {
				return err
			}
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			if follow {
				return followLogs(cmd, lines, args, &out)
			}
			if err := readLogs(cmd.Context(), lines, args, cmd.InOrStdin()); err != nil {
				return err
			}
			d := lines.Diagnose()
			return out.diagnose(cmd, d, d.Verdict)
		},
	}
	out.addTo(cmd, pageFormats)
	flags := cmd.Flags()
	flags.StringVar(&since, "since", "", "leave out what came before: a time (2026-11-22T06:30:00Z, \"2026-11-22 06:30\" in UTC), or how long ago (2h)")
	flags.StringVar(&until, "until", "", "leave out what came after")
	flags.StringVar(&node, "node", "", "only nodes whose names fit, such as nats-1 or 'nats-*'")
	flags.BoolVarP(&follow, "follow", "f", false, "keep reading, and show the diagnosis again when it changes")
	out.addFailOn(cmd)
	return cmd
}

// boundLogs makes the logs of a time and of nodes.
func boundLogs(since, until, node string, now time.Time) (*logs.Lines, error) {
	lines := &logs.Lines{}
	for _, bound := range []struct {
		flag, text string
		at         *time.Time
	}{{"--since", since, &lines.Since}, {"--until", until, &lines.Until}} {
		at, err := parseMoment(bound.text, now)
		if err != nil {
			return nil, usagef("%s %q: it takes a time such as 2026-11-22T06:30:00Z or \"2026-11-22 06:30\" (UTC), or how long ago, such as 2h", bound.flag, bound.text)
		}
		*bound.at = at
	}
	if !lines.Since.IsZero() && !lines.Until.IsZero() && lines.Until.Before(lines.Since) {
		return nil, usagef("--until lies before --since")
	}
	if node == "" {
		return lines, nil
	}
	if _, err := path.Match(node, ""); err != nil {
		return nil, usagef("--node %q: %w", node, err)
	}
	lines.Node = func(name string) bool {
		fits, _ := path.Match(node, name)
		return fits
	}
	return lines, nil
}

// parseMoment reads a time, or a duration before now.
func parseMoment(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if ago, err := time.ParseDuration(text); err == nil && ago >= 0 {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, nil
		}
	}
	return time.Time{}, errors.New("no time")
}

// readLogs reads every file until the user ends it. One that hangs is a finding.
func readLogs(ctx context.Context, lines *logs.Lines, names []string, stdin io.Reader) error {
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
	return interruptible(ctx, func() error {
		told := map[string]bool{} // by node: the newest of its files may be empty
		for i, name := range l.names {
			of := logFile{name: name, stdin: l.stdin, wait: wait}
			before, _ := lines.Recognised()
			err := of.read(ctx, lines.Source(labels[i]).Add)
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
		return usagef("%s: no line in it; name the log that nats-server writes", strings.Join(names, ", "))
	case ours == 0 && !lines.Answered():
		return usagef("%s: %s read, and none is nats-server's%s; how the server is, and why a client meets an error, stands in the server's log, "+
			"with lines such as \"[7] 2026/11/22 06:31:08.123456 [INF] Server is ready\": kubectl logs POD -c nats, docker logs NAME, or journalctl -u nats-server", strings.Join(names, ", "), measure.Counted(all, "line"), page.If(lines.Strangers() != "", ": %s", lines.Strangers()))
	}
	return nil
}

// logFile is a log as the user names it.
type logFile struct {
	name  string
	stdin io.Reader
	wait  time.Duration // for a sign of life
}

func (l logFile) read(ctx context.Context, add func(serverlog.Event)) error {
	in, err := l.open(ctx, false, func() {})
	if err != nil {
		return err
	}
	defer in.Close()
	return parseLog(l.name, in, add)
}

// open has a file read by a worker, stdin as well where it is one, and reads a pipe of the
// shell's itself. A file that is followed calls atEnd at its end.
func (l logFile) open(ctx context.Context, follow bool, atEnd func()) (io.ReadCloser, error) {
	t := fileTask{Name: l.name, Kind: "log", Follow: follow}
	tell := func(e fileEvent) {
		if e == fileAtEnd {
			atEnd()
		}
	}
	number, open := descriptor(l.name)
	if l.name != "-" && !open {
		return t.open(ctx, l.wait, tell)
	}
	f, isFile := l.stdin.(*os.File)
	if number == 0 && isFile && isRegular(f) && runtime.GOOS != "windows" {
		t.Name, t.Handed = "stdin", f
		return t.open(ctx, l.wait, tell)
	}
	atEnd()
	if l.name == "-" {
		return io.NopCloser(l.stdin), nil
	}
	return os.Open(l.name)
}

func isRegular(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

func parseLog(name string, in io.Reader, add func(serverlog.Event)) error {
	in, err := unpack(in)
	if err == nil {
		err = serverlog.Parser{Now: time.Now()}.Read(in, add)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%s is packed, and its end is missing: copy it again, or unpack what there is (gzip -dc, zstd -dc) and name that", name)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// unpack reads what gzip or zstd packed, told by its first bytes.
func unpack(in io.Reader) (io.Reader, error) {
	const maxWindow = 64 << 20 // the memory that a file may ask for
	buffered := bufio.NewReader(in)
	magic, err := buffered.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	switch {
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		return gzip.NewReader(buffered)
	case bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		unpacked, err := zstd.NewReader(buffered, zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return unpacked.IOReadCloser(), nil
	}
	return buffered, nil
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
