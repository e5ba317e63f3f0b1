package serverlog

import (
	"regexp"
	"strings"
	"testing"
)

func FuzzSieve(f *testing.F) {
	f.Add("a user@host", "@")
	f.Add("PASSWORD x", "password ")
	f.Add("ab", "ab")
	f.Fuzz(func(t *testing.T, text, word string) {
		if word != "" && strings.Contains(text, word) && NewSieve("other", word).May(text)&2 == 0 {
			t.Errorf("%q is in %q", word, text)
		}
	})
}

func TestSieve(t *testing.T) {
	if got := NewSieve("token ", "closed", "@").May("a TOKEN at a@b"); got != 0b101 {
		t.Errorf("got %b", got)
	}
	for text, odd := range map[string]bool{"all is plain": false, "\tfirst": true, "last\x7f": true, "two  blanks": true, "a@b": true} {
		if got := oddities.May(text) != 0; got != odd {
			t.Errorf("%q: odd is %t", text, got)
		}
	}
}

// FuzzScanners holds them against patterns that say the same.
func FuzzScanners(f *testing.F) {
	for _, text := range []string{"", `"a\"b" c`, `"a\`, "-12x", "-", "1h2m3.5s,", "2.s", "1.5", "3ms4", "7µs", ".5s", "s"} {
		f.Add(text)
	}
	scanners := map[*regexp.Regexp]scanner{
		regexp.MustCompile(`^(?s)"(?:[^"\\]|\\.)*"`):                  scanQuoted,
		regexp.MustCompile(`^-?\d+`):                                  scanInteger,
		regexp.MustCompile(`^-?(?:\d+(?:\.\d+)?(?:h|ms|m|s|µs|ns))+`): scanTook,
	}
	f.Fuzz(func(t *testing.T, text string) {
		for pattern, scan := range scanners {
			if got, want := text[:scan(text)], pattern.FindString(text); got != want {
				t.Errorf("%s in %q: got %q, want %q", pattern, text, got, want)
			}
		}
	})
}
