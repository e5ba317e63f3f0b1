package logs

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
)

// maxSubjects is how many names of streams, groups or connections a tally keeps.
const maxSubjects = 12

// tally is what lines of one kind tell together, whatever their order.
type tally struct {
	count       int64
	first, last time.Time // zero where no line had a time
	began       time.Time // of the first, before the time that it took
	took        time.Duration
	n, bytes    int64 // the largest
	example     string
	at          time.Time // of the example
	loud        int       // of the example: lines for debuggers, and notes of a closed connection, repeat a warning without its names
	subjects    []string  // the first ones by name, in order
	more        bool
}

// newTally is of one line.
func newTally(e serverlog.Event) tally {
	t := tally{count: 1, first: e.At, last: e.At, began: began(e), took: e.Took, n: e.Count, bytes: e.Bytes, example: brief(e.Text), at: e.At}
	switch e.Level {
	case serverlog.Trace, serverlog.Debug:
		t.loud = -2
	case serverlog.Info:
		t.loud = -1
	}
	if e.Subject != "" {
		t.subjects = []string{brief(e.Subject)}
	}
	return t
}

// began is when that began of which a line tells the end.
func began(e serverlog.Event) time.Time {
	if e.At.IsZero() || e.Kind == serverlog.ProducerStalled || e.Took < 0 {
		return e.At
	}
	return e.At.Add(-e.Took)
}

// maxExample bounds a line that is kept.
const maxExample = 240

func brief(text string) string {
	if len(text) > maxExample && strings.Contains(text, " SHA-256: ") { // a certificate stands behind why it is refused
		text, _, _ = strings.Cut(text, " (CN=")
	}
	return finding.Shorten(strings.TrimLeft(text, " "), maxExample)
}

// add adds what another tally tells.
func (t *tally) add(o tally) {
	switch {
	case t.count == 0: // no slice is ever changed in place
		*t = o
		return
	case o.count == 0:
		return
	case graver(&o, t):
		t.example, t.at, t.loud = o.example, o.at, o.loud
	}
	t.count += o.count
	t.first, t.last = earliest(t.first, o.first), latest(t.last, o.last)
	t.began = earliest(t.began, o.began)
	t.took, t.n, t.bytes = max(t.took, o.took), max(t.n, o.n), max(t.bytes, o.bytes)
	t.more = t.more || o.more
	for _, s := range o.subjects {
		i, known := slices.BinarySearch(t.subjects, s)
		if known {
			continue
		}
		t.more = t.more || len(t.subjects) == maxSubjects
		if i < maxSubjects {
			t.subjects = slices.Insert(slices.Clone(t.subjects), i, s)
			t.subjects = t.subjects[:min(len(t.subjects), maxSubjects)]
		}
	}
}

// tallies are such sums by their sign; one that has no line has the zero tally.
type tallies map[sign]tally

func (ts tallies) add(s sign, t tally) {
	sum := ts[s]
	sum.add(t)
	ts[s] = sum
}

// sum is what the lines with some signs tell together.
func (ts tallies) sum(signs ...sign) (all tally) {
	for _, s := range signs {
		all.add(ts[s])
	}
	return all
}

// cells are tallies by sign and time. They are changed in place, as nearly every warning changes one.
type cells map[cellKey]*tally

// cellKey is a sign in a step of time; lines without a time stand at the zero one.
type cellKey struct {
	at   time.Time
	sign sign
}

func (c cells) add(key cellKey, t tally) {
	if sum := c[key]; sum != nil {
		sum.add(t)
	} else {
		c[key] = new(t)
	}
}

// graver says whose example is worth more: of equals the first one's, as it was there
// before what came of it, then the longer one's, as lines may be cut. So the order in which lines are read tells nothing.
func graver(a, b *tally) bool {
	by := cmp.Or(cmp.Compare(a.loud, b.loud), cmp.Compare(a.took, b.took), cmp.Compare(a.n, b.n), b.at.Compare(a.at), cmp.Compare(len(a.example), len(b.example)))
	return by > 0 || by == 0 && a.example < b.example
}

func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// chosen are those that fit.
func chosen[T any](list []T, fits func(T) bool) (some []T) {
	for _, one := range list {
		if fits(one) {
			some = append(some, one)
		}
	}
	return some
}

func without(all, some []string) []string {
	return chosen(all, func(s string) bool { return !slices.Contains(some, s) })
}

func unique(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
