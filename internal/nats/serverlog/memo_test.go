package serverlog

import (
	"strconv"
	"testing"
)

func TestMemo(t *testing.T) {
	m, worked := Memo[string]{}, 0
	work := func(text string) string { worked++; return text }
	for _, level := range []Level{Warning, Warning, Error, Info, Info} {
		if got := m.Of(level, "a", work); got != "a" {
			t.Errorf("%s: got %q", level, got)
		}
	}
	if worked != 4 {
		t.Errorf("worked %d times, want all but for the second warning", worked)
	}
	for i := range 3 * memoTexts {
		if m.Of(Warning, strconv.Itoa(i), work); len(m) > memoTexts {
			t.Fatalf("it holds %d texts", len(m))
		}
	}
}
