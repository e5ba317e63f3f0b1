// Package escape makes untrusted text, such as names and log lines, safe for a terminal, Markdown or a shell.
package escape

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable replaces control characters other than newline, and bidirectional controls. It is a mapping
// for bytes.Map and strings.Map.
func Printable(r rune) rune {
	if ' ' <= r && r <= '~' { // fast path for printable ASCII
		return r
	}
	if r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
		return unicode.ReplacementChar
	}
	return r
}

// Terminal escapes text for one line of a terminal. Unprintable characters and invalid UTF-8 appear as
// in a Go string, such as \x1b.
func Terminal(text string) string {
	needsCheck := func(r rune) bool { return r < ' ' || r > '~' }
	if !strings.ContainsFunc(text, needsCheck) { // fast path for printable ASCII
		return text
	}
	var out strings.Builder
	for i, r := range text {
		switch {
		case r == utf8.RuneError && !utf8.ValidString(text[i:min(len(text), i+utf8.RuneLen(r))]):
			fmt.Fprintf(&out, `\x%02x`, text[i])
		case unicode.IsPrint(r):
			out.WriteRune(r)
		default:
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return out.String()
}

// markdownEscaper escapes Markdown, table and HTML syntax. A zero-width space after @ prevents
// mentions.
var markdownEscaper = strings.NewReplacer(
	`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "<", "&lt;", ">", "&gt;", "&", "&amp;",
	"#", `\#`, "|", `\|`, "~", `\~`, "@", "@\u200b",
)

// Markdown escapes text for one line of Markdown.
func Markdown(text string) string {
	return markdownEscaper.Replace(Terminal(strings.ReplaceAll(text, "\n", " ")))
}

// shellSafe matches an argument that needs no quoting.
var shellSafe = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// ShellJoin joins args into a command line, quoted for a POSIX shell.
func ShellJoin(args ...string) string {
	words := slices.Clone(args)
	for i, arg := range args {
		if !shellSafe.MatchString(arg) {
			words[i] = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
