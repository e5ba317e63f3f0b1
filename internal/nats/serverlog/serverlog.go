// Package serverlog reads the lines that a nats-server logs as typed events:
// what happened, to what, how long it took, how much it was. Each warning and error of
// nats-server v2.2 to v2.15.4 has a meaning, if only that it is harmless or tells nothing of storage, and
// so have the lines of a server's start and end. A meaning is a line of the tables in rules.go and
// rules_server.go, written as the format string that nats-server itself prints with. It also knows what
// systemd, the kernel and Go's runtime say of a server's end. Every other line is kept as Other with its text:
// a warning among them is one that nobody understood.
//
// A log is what somebody else wrote: lines may be of any length and hold any
// byte. What an Event holds is bounded, valid UTF-8 and safe to print.
package serverlog

import (
	"slices"
	"time"
)

const (
	// MaxLine is how many bytes of a line are looked at; the rest is dropped. It is
	// this much for the JSON around a line.
	MaxLine = 1 << 20
	// maxInner is how many bytes are looked at of what nats-server itself wrote.
	maxInner = 64 << 10
	// MaxText bounds Event.Text in bytes; what was cut ends with an ellipsis.
	MaxText = 4 << 10
	// maxName bounds Event.Subject and Event.Source the same way. The longest
	// stream name has 255 bytes, and a consumer is named by three names.
	maxName = 1 << 10
)

// Event is one line of a nats-server's log. Which of Subject, Took, Count and
// Bytes are set, and what they mean, is said at each Kind. A number that is too
// large for its field is the field's largest.
type Event struct {
	// At is when the server wrote the line, in UTC; see Parser.Location. Where
	// the server writes no times it is the time that a collector put before the
	// line in the form of RFC 3339, and zero where there is neither.
	At time.Time
	// Source is what a collector put before the line: "pod/nats-0/nats" of
	// kubectl logs --prefix, the container of compose, the host of syslog.
	Source string
	// Process is the number of the server's process, 0 where the line has none.
	Process int
	// Foreign reports that nothing shows the line to be nats-server's or about one: it has no
	// level of a nats-server, no rule knows it, and no syslog names nats-server. A crash
	// is foreign until another line shows that its program is nats-server.
	Foreign bool
	// Quoted reports that another program, or a person, repeats what nats-server said.
	Quoted bool
	// Guessed reports that syslog kept no level, and that no rule knows the line: it is taken for a notice, and may be a new warning.
	Guessed bool
	Level   Level
	Kind    Kind
	Subject string        // what the line is about
	Took    time.Duration // 0 where the line tells no duration
	Count   int64         // entries, chunks, requests, messages; 0 where the line tells none
	Bytes   int64         // 0 where the line tells none; nats-server prints sizes rounded to 3 or more digits
	// Until is the newest version that writes such a line, "v2.9.25", as far as they are known; empty where v2.15.4
	// does.
	Until string
	// Text is the line behind its level. Control characters, and those that
	// change the direction of writing, are replaced. An ellipsis stands for what lets
	// somebody log in, and for what clients sent (see secrets). The rest is unchanged
	// and may name clients, users and accounts. Of a Foreign line nobody knows what it
	// holds: it is not for others to read.
	Text string
}

// Level is how grave a line is, for nats-server. Graver levels compare greater.
type Level int

// The levels of a log. What nats-server's code calls a notice it prints as info.
const (
	Unknown Level = iota // no level was found in the line
	Trace
	Debug
	Info
	Warning
	Error
	Fatal // the server ends behind this line
)

var levelNames = [...]string{"unknown", "trace", "debug", "info", "warning", "error", "fatal"}

// String is the level as a word: "warning".
func (l Level) String() string {
	if l < Unknown || l > Fatal {
		return levelNames[Unknown]
	}
	return levelNames[l]
}

// Storage reports whether the line speaks of storage, or of what slow storage
// does to a server. The latter have other causes as well, a busy processor and a
// slow network above all: they are signs, not proof.
func (e Event) Storage() bool {
	if e.Kind == SlowConsumer {
		// A client that does not read is its own trouble. A server that does not
		// read may wait for its disk.
		return routePattern.MatchString(e.Subject)
	}
	_, storage := storageKinds[e.Kind]
	return storage
}

// Grave reports whether the line is one of storage that tells by itself that a server
// failed at something, or falls behind. Of the others that tell of trouble it is Took
// that says how much.
func (e Event) Grave() bool { return storageKinds[e.Kind] }

// Kinds are all that an Event may have, in no order that means anything.
func Kinds() []Kind {
	kinds := []Kind{Other, APISilent, Died, AddressInUse, PutOff, ReplicaNew, SnapshotMissing, Stack, UnitFailed, UnitRestarted}
	for _, r := range allRules() {
		if !slices.Contains(kinds, r.kind) {
			kinds = append(kinds, r.kind)
		}
	}
	return kinds
}
