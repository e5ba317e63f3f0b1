package rehearsal

import (
	"io"
	"slices"
	"strings"
	"sync"

	"storebench/internal/nats/serverlog"
)

// log is what a rehearsed server says.
type log struct {
	ready chan struct{} // closed when it has restored its streams

	mu    sync.Mutex
	grave []Said
	kinds []serverlog.Kind // of grave
	end   []string         // the newest lines of any level
}

// Bounds of what is kept of a log.
const (
	mostSaid = 50
	lastSaid = 3
)

var (
	// ofRehearsal are in lines that only tell how the server was started: without peers, and with passwords that
	// nobody has to guess.
	ofRehearsal = []string{"trying to connect to route", "Waiting for routing to be established", "Plaintext passwords"}
	// rewrites are in those of a start that writes a whole stream anew.
	rewrites = []string{"Encrypting stream", "Converting to"}
)

// read reads the log to its end.
func (l *log) read(from io.Reader) {
	ready := false
	_ = serverlog.Parser{Server: true}.Read(from, func(e serverlog.Event) { // the end of a log is no error
		if e.Kind == serverlog.Ready && !ready {
			ready = true
			close(l.ready)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.end = append(l.end[max(0, len(l.end)+1-lastSaid):], e.Text)
		matters := func(part string) bool { return strings.Contains(e.Text, part) }
		if e.Level >= serverlog.Warning && !slices.ContainsFunc(ofRehearsal, matters) || slices.ContainsFunc(rewrites, matters) {
			l.keep(e)
		}
	})
}

// keep counts lines that say the same of several streams as one.
func (l *log) keep(e serverlog.Event) {
	text := strings.TrimSpace(e.Text)
	for i, said := range l.grave {
		if said.Text == text || e.Kind != serverlog.Other && l.kinds[i] == e.Kind {
			l.grave[i].Count++
			return
		}
	}
	if len(l.grave) < mostSaid {
		l.grave, l.kinds = append(l.grave, Said{Level: e.Level.String(), Text: text, Grave: e.Grave(), Count: 1}), append(l.kinds, e.Kind)
	}
}

// said are the warnings and errors so far.
func (l *log) said() []Said {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.grave)
}

// last are the last words of a server that has ended.
func (l *log) last() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.end, "; ")
}
