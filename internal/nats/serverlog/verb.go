package serverlog

import (
	"regexp"
	"strings"
)

// What the verbs of formats print.
var (
	scanInteger = signed(scanDigits)
	scanTook    = signed(scanDuration)
	scanFloat   = scanning(`^-?\d+\.\d+`)
	scanSize    = scanning(`^-?\d+(?:\.\d+)? ?[KMGTPE]?B`)
	scanCount   = scanning(`^-?[\d,]+`)
)

// printed is what a verb prints; nil for any words.
func printed(verb, field string) scanner {
	switch kind := verb[len(verb)-1]; {
	case kind == 'q':
		return scanQuoted
	case kind == 'd':
		return scanInteger
	case kind == 'f':
		return scanFloat
	case field == "took":
		return scanTook
	case field == "bytes":
		return scanSize
	case field == "count":
		return scanCount
	default:
		return nil
	}
}

// scanner says how much a verb has printed at the beginning of a text; 0 where it has not.
type scanner func(text string) int

// scanQuoted is of %q.
func scanQuoted(text string) int {
	for i := 1; i < len(text) && text[0] == '"'; i++ {
		switch text[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
	}
	return 0
}

// signed takes a minus before what another scanner takes.
func signed(scan scanner) scanner {
	return func(text string) int {
		rest := strings.TrimPrefix(text, "-")
		if n := scan(rest); n > 0 {
			return n + len(text) - len(rest)
		}
		return 0
	}
}

func scanDigits(text string) (n int) {
	for n < len(text) && text[n] >= '0' && text[n] <= '9' {
		n++
	}
	return n
}

// scanDuration is of a time.Duration: numbers, each with a unit.
func scanDuration(text string) (n int) {
	for {
		end := n + scanDigits(text[n:])
		if rest, ok := strings.CutPrefix(text[end:], "."); ok && end > n && scanDigits(rest) > 0 {
			end += 1 + scanDigits(rest)
		}
		unit := ""
		for _, u := range [...]string{"h", "ms", "m", "s", "µs", "ns"} {
			if unit == "" && strings.HasPrefix(text[end:], u) {
				unit = u
			}
		}
		if end == n || unit == "" {
			return n
		}
		n = end + len(unit)
	}
}

// scanning makes a scanner of a pattern, for verbs that few lines have.
func scanning(pattern string) scanner {
	p := regexp.MustCompile(pattern)
	return func(text string) int { return len(p.FindString(text)) }
}
