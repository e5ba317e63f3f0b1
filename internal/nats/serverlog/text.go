package serverlog

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const ellipsis = "…"

var (
	// colorPattern matches ANSI color codes, including those whose ESC was replaced or dropped in copying.
	colorPattern = regexp.MustCompile(`(?:\x1b|←|␛|\^\[|\\u001[bB]|\\x1[bB]|\\033|\\e)?\[[0-9;]*m`)
	// jsonUnescaper reverses the HTML escaping of encoding/json in lines copied out of a record.
	jsonUnescaper = strings.NewReplacer(`\\u003e`, ">", `\\u003c`, "<", `\\u0026`, "&", `\u003e`, ">", `\u003c`, "<", `\u0026`, "&")
	// bulletPattern matches Markdown quote and list markers.
	bulletPattern = regexp.MustCompile("^\\s*(?:>\\s*|[-*+]\\s+)+(`|[\\[{A-Za-z0-9])")
	// codeSpanPattern matches the content of a Markdown code span, which may contain a `word` of nats-server's.
	codeSpanPattern = regexp.MustCompile("^(?:[^`]|\\B`[\\w.]+`)*")
)

// chomp removes trailing line terminators. It is several times faster than strings.TrimRight.
func chomp(line string) string {
	for strings.HasSuffix(line, "\n") || strings.HasSuffix(line, "\r") {
		line = line[:len(line)-1]
	}
	return line
}

// stripEscapes removes color codes, JSON remnants and an echoed Ctrl-C.
func stripEscapes(line string) string {
	if strings.Contains(line, `\u00`) {
		line = strings.TrimRight(jsonUnescaper.Replace(line), `"} `)
	}
	line = strings.TrimPrefix(line, "^C")
	if strings.IndexByte(line, 0x1b) < 0 && !strings.Contains(line, "[0m") {
		return line
	}
	return colorPattern.ReplaceAllString(line, "")
}

// stripMarkup removes the Markdown markers, quotes and table borders around a pasted line.
func stripMarkup(line string) string {
	if line != "" && strings.IndexByte(" >-*+", line[0]) >= 0 {
		line = bulletPattern.ReplaceAllString(line, "$1")
	}
	if len(line) > 1 && line[0] == '"' && strings.Count(line, `"`) == 2 {
		line = strings.TrimSuffix(line[1:], `"`)
	}
	if strings.IndexByte(line, '`') >= 0 {
		line = stripCodeSpan(line)
	}
	const borders = " │┃|"
	inner := strings.TrimLeft(line, " ")
	framed := strings.HasPrefix(inner, "│") || strings.HasPrefix(inner, "┃") || strings.HasPrefix(inner, "| ")
	if framed {
		line = strings.TrimLeft(line, borders)
	}
	end := strings.TrimRight(line, " ")
	endsInBorder := strings.HasSuffix(end, "│") || strings.HasSuffix(end, "┃") || strings.HasSuffix(end, " |")
	if framed || endsInBorder {
		line = strings.TrimRight(end, borders)
	}
	return line
}

// stripCodeSpan removes Markdown backticks and any sentence around them.
func stripCodeSpan(line string) string {
	header, level, _ := cutLevel(line)
	if level == Unknown {
		header = line[:strings.Index(line, "`nats-server: ")+1]
	}
	if strings.Count(header, "`")%2 == 1 {
		return codeSpanPattern.FindString(line[strings.LastIndexByte(header, '`')+1:])
	}
	if line[0] == '`' || strings.Count(line, "`")%2 == 1 {
		return strings.TrimSuffix(strings.TrimPrefix(line, "`"), "`")
	}
	return line
}

// isBinary reports whether line is binary data without a level label. Parsing such data is slow and finds nothing.
func isBinary(line string) bool {
	if utf8.ValidString(line) || !strings.ContainsFunc(line, func(r rune) bool { return r < '\a' }) {
		return false
	}
	_, level, _ := cutLevel(line)
	return level == Unknown
}

// printable returns text that is safe to print on a terminal and at most limit bytes long.
func printable(text string, limit int) string {
	if slices.ContainsFunc([]byte(text), notPrintableASCII) {
		text = strings.Map(func(r rune) rune {
			switch {
			case r == '\t':
				return ' '
			case unicode.IsGraphic(r):
				return r
			}
			return utf8.RuneError
		}, text)
	}
	return truncate(text, limit)
}

// notPrintableASCII reports whether c is outside printable ASCII.
func notPrintableASCII(c byte) bool { return c < ' ' || c > '~' }

// truncate truncates valid UTF-8 to at most limit bytes, including a trailing ellipsis.
func truncate(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := limit - len(ellipsis)
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + ellipsis
}

func containsAny(text string, substrings ...string) bool {
	return slices.ContainsFunc(substrings, func(s string) bool { return strings.Contains(text, s) })
}
