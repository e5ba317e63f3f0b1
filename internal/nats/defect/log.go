package defect

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"storebench/internal/nats/serverlog"
)

// Log keeps of a server's log what Find needs, the first lines of each sort by their time. Its zero value is ready.
type Log struct {
	kept map[Line][]serverlog.Event
	last time.Time // of the line before: those of a crash have no time
}

const (
	// mostOfLine is how many events are kept that show the same: a log may hold millions.
	mostOfLine = 8
	// mostOfStarts is the same of each sort that tells how the server was started.
	mostOfStarts = 400
)

// startKinds tell what server it is.
var startKinds = map[serverlog.Kind]bool{
	serverlog.Version: true, serverlog.StoreDirectory: true, serverlog.Encryption: true,
	serverlog.Bootstrapping: true, serverlog.Recovering: true, serverlog.Ready: true,
}

// byKind are the lines of all defects.
var byKind = sync.OnceValue(func() map[serverlog.Kind][]Line {
	lines := map[serverlog.Kind][]Line{}
	for _, d := range All() {
		for _, l := range d.Lines {
			if !slices.Contains(lines[l.Kind], l) {
				lines[l.Kind] = append(lines[l.Kind], l)
			}
		}
	}
	return lines
})

// Add takes a line.
func (l *Log) Add(e serverlog.Event) {
	if e.At.IsZero() {
		e.At = l.last
	}
	l.last = e.At
	if e.Kind == serverlog.Other { // most lines are
		return
	}
	if startKinds[e.Kind] {
		l.keep(Line{Kind: e.Kind}, mostOfStarts, e)
		return
	}
	for _, line := range byKind()[e.Kind] {
		if line.fits(e) {
			l.keep(line, mostOfLine, e)
		}
	}
}

func (l *Log) keep(of Line, most int, e serverlog.Event) {
	if l.kept == nil {
		l.kept = map[Line][]serverlog.Event{}
	}
	list := l.kept[of]
	if len(list) == most && order(e, list[most-1]) >= 0 {
		return
	}
	i, _ := slices.BinarySearchFunc(list, e, order)
	list = slices.Insert(list, i, e)
	l.kept[of] = list[:min(len(list), most)]
}

// order is by time, and of the same time by text: that in which files are read must not matter.
func order(a, b serverlog.Event) int {
	return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Text, b.Text))
}

// Merge takes over what another log of the same server told.
func (l *Log) Merge(o *Log) {
	for of, list := range o.kept {
		for _, e := range list {
			l.keep(of, mostOfStarts, e)
		}
	}
}

// Events are what was kept, in order.
func (l *Log) Events() (all []serverlog.Event) {
	for _, list := range l.kept {
		all = append(all, list...)
	}
	slices.SortFunc(all, order)
	return slices.Compact(all)
}
