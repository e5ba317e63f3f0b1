package serverlog

import (
	"strings"
	"testing"
)

func FuzzPrefilter(f *testing.F) {
	f.Add("a user@host", "@")
	f.Add("PASSWORD x", "password ")
	f.Add("ab", "ab")
	f.Fuzz(func(t *testing.T, text, word string) {
		if word != "" && strings.Contains(text, word) && newPrefilter("other", word).scan(text)&2 == 0 {
			t.Errorf("missed %q in %q", word, text)
		}
	})
}

func TestPrefilter(t *testing.T) {
	if got := newPrefilter("token ", "closed", "@").scan("a TOKEN at a@b"); got != 0b101 {
		t.Errorf("scan = %b, want 101", got)
	}
	for text, want := range map[string]bool{"all is plain": false, "\tfirst": true, "last\x7f": true, "a@b": true} {
		if got := unsafeText.scan(text) != 0; got != want {
			t.Errorf("%q: unsafe = %t, want %t", text, got, want)
		}
	}
}
