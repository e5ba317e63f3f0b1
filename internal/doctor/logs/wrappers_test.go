package logs

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// wrapper is a way in which logs are collected.
type wrapper struct {
	name string
	wrap func([]file) []file
}

var wrappers = []wrapper{
	{"kubectl logs --prefix --timestamps", inOne(func(l logLine) string {
		return fmt.Sprintf("[pod/%s/nats] %s %s", l.node, l.at.Format("2006-01-02T15:04:05.000000000Z"), l.text)
	})},
	{"stern", inOne(func(l logLine) string { return l.node + " nats " + l.text })},
	{"stern -A", inOne(func(l logLine) string { return "prod " + l.node + " nats " + l.text })},
	{"journalctl -o short-iso", inOne(func(l logLine) string {
		return fmt.Sprintf("%s %s nats-server[%s]: %s", l.at.Format("2006-01-02T15:04:05+0000"), l.node, l.process, l.text)
	})},
	{"docker json-file", each(func(l logLine) string {
		return object(map[string]any{"log": l.text + "\n", "stream": "stderr", "time": l.at.Format(time.RFC3339Nano)})
	})},
	{"containerd", each(func(l logLine) string {
		return l.at.Format("2006-01-02T15:04:05.000000000Z") + " stderr F " + l.text
	})},
	{"loki, newest first", func(files []file) []file {
		one := inOne(func(l logLine) string {
			return object(map[string]any{"line": l.text, "timestamp": l.at.Format(time.RFC3339Nano), "labels": map[string]any{"pod": l.node, "container": "nats"}})
		})(files)
		lines := strings.Split(one[0].text, "\n")
		slices.Reverse(lines)
		return []file{{one[0].name, strings.Join(lines, "\n")}}
	}},
	{"syslog", inOne(func(l logLine) string {
		return fmt.Sprintf("<134>1 %s %s nats-server %s - - %s", l.at.Format("2006-01-02T15:04:05.000000Z"), l.node, l.process, l.text)
	})},
	{"compose", inOne(func(l logLine) string { return fmt.Sprintf("%-8s | %s", l.node, l.text) })},
}

// logLine is one of a server's, and what a collector knows of it.
type logLine struct {
	node, process, text string
	at                  time.Time
}

// linesOf splits a log. A line that has no time of its own, as of a crash, has that of
// the line before it.
func linesOf(f file) (lines []logLine) {
	l := logLine{node: f.name}
	for text := range strings.Lines(f.text) {
		l.text = strings.TrimRight(text, "\n")
		if process, rest, ok := strings.Cut(strings.TrimPrefix(l.text, "["), "] "); ok && len(rest) > 26 {
			if at, err := time.Parse("2006/01/02 15:04:05.000000", rest[:26]); err == nil {
				l.process, l.at = process, at
			}
		}
		lines = append(lines, l)
	}
	return lines
}

// each wraps the lines of each file on its own. The file's name tells nothing then.
func each(wrap func(logLine) string) func([]file) []file {
	return func(files []file) (wrapped []file) {
		for i, f := range files {
			wrapped = append(wrapped, joined(fmt.Sprintf("%d-json", i), linesOf(f), wrap))
		}
		return wrapped
	}
}

// inOne puts the lines of all servers into one file, in the order of their times.
func inOne(wrap func(logLine) string) func([]file) []file {
	return func(files []file) []file {
		var all []logLine
		for _, f := range files {
			all = append(all, linesOf(f)...)
		}
		slices.SortStableFunc(all, func(a, b logLine) int { return a.at.Compare(b.at) })
		return []file{joined("stdin", all, wrap)}
	}
}

func joined(name string, lines []logLine, wrap func(logLine) string) file {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(wrap(l) + "\n")
	}
	return file{name, b.String()}
}

func object(fields map[string]any) string {
	text, _ := json.Marshal(fields) // of strings
	return string(text)
}
