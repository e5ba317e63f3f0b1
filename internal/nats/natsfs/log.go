package natsfs

import (
	"fmt"
	"slices"
	"sync"

	"storebench/internal/nats/corruption"
)

const (
	maxLogLines  = 200
	maxLineBytes = 1 << 10
)

// logBuffer is a server.Logger that keeps the latest warnings and errors. Fatalf does not exit.
type logBuffer struct {
	mu     sync.Mutex
	lines  []string
	fatal  string // the first fatal error
	damage corruption.Log
}

// add appends a line and returns that line. If the buffer is full, it drops the oldest line.
func (l *logBuffer) add(level, text string) string {
	line := "[" + level + "] " + corruption.Redact(text)
	if len(line) > maxLineBytes {
		line = line[:maxLineBytes] + "…"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.Add(line)
	if len(l.lines) == maxLogLines {
		l.lines = slices.Delete(l.lines, 0, 1)
	}
	l.lines = append(l.lines, line)
	return line
}

// recentLines returns a copy of the lines, oldest first.
func (l *logBuffer) recentLines() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.lines)
}

// fatalLine returns the first fatal error, or "".
func (l *logBuffer) fatalLine() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal
}

// firstCorruption returns an error with the first line that showed wrong data, or nil.
func (l *logBuffer) firstCorruption() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.damage.Err()
}

func (l *logBuffer) Warnf(format string, v ...any)  { l.add("WRN", fmt.Sprintf(format, v...)) }
func (l *logBuffer) Errorf(format string, v ...any) { l.add("ERR", fmt.Sprintf(format, v...)) }

func (l *logBuffer) Fatalf(format string, v ...any) {
	line := l.add("FTL", fmt.Sprintf(format, v...))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fatal == "" {
		l.fatal = line
	}
}

func (l *logBuffer) Noticef(string, ...any) {}
func (l *logBuffer) Debugf(string, ...any)  {}
func (l *logBuffer) Tracef(string, ...any)  {}
