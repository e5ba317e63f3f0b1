package serverlog

import "strings"

// Memo keeps what was made of the texts of warnings, as a server in trouble repeats a few of them. It forgets all when it
// is full. A nil one keeps nothing.
type Memo[V any] map[memoKey]V

type memoKey struct {
	level Level
	text  string
}

// These bound its memory to some 2 MB.
const (
	memoTexts = 1 << 10
	memoText  = 1 << 9
)

// Of is what work makes of a line. It must depend on the level and the text alone.
func (m Memo[V]) Of(level Level, text string, work func(text string) V) V {
	if m == nil || level < Warning || len(text) > memoText {
		return work(text)
	}
	v, known := m[memoKey{level, text}]
	if !known {
		if len(m) >= memoTexts {
			clear(m)
		}
		text = strings.Clone(text) // it may be a small part of a long line
		v = work(text)
		m[memoKey{level, text}] = v
	}
	return v
}
