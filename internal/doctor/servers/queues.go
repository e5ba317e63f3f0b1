package servers

import (
	"strings"

	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results/measure"
)

// Signs of work that waits inside a server.

// queue finds the longest of the queues whose names end with a word, and names its stream.
func queue(l *monitor.Look, kind string) (stream string, most int) {
	for name, q := range l.Queues {
		of, isStream := strings.CutSuffix(name, "' "+kind)
		if _, of, found := strings.Cut(of, "stream '"); isStream && found && q.Pending > most {
			stream, most = of, q.Pending
		}
	}
	return stream, most
}

// overloadedStream: a stream is sent more than it stores.
func overloadedStream(s *server) string {
	_, before := queue(s.Before, "messages")
	stream, now := queue(s.After, "messages")
	return page.If(min(before, now) >= longQueue, "%s messages wait to be stored in the stream %s", measure.Comma(int64(now)), stream)
}

// catchingUp: it fetches what it missed.
func catchingUp(s *server) string {
	n := 0
	for _, g := range s.After.Groups {
		if g.CatchingUp || g.Paused {
			n++
		}
	}
	stream, most := queue(s.After, "snapshot")
	if n == 0 && most < catchUpQueue {
		return ""
	}
	return measure.Plural(n, "Raft group") + " catch up" +
		page.If(most > 0, "; %s messages of the stream %s are fetched and not stored yet", measure.Comma(int64(most)), stream)
}

// leaderlessMeta: nobody leads the meta group, or requests queue before it.
func leaderlessMeta(s *server) string {
	j := s.After.Jsz
	if j == nil || j.Meta == nil {
		return ""
	}
	if a := s.Before.Jsz; j.Meta.Leader == "" && a != nil && a.Meta != nil && a.Meta.Leader == "" {
		return "it knows no leader of the meta group"
	}
	if r := j.Meta.Requests; r != nil && *r >= manyPending {
		return measure.Plural(*r, "request") + " wait for the meta group"
	}
	return ""
}
