package html

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names, log lines and markers are what somebody else wrote. These are the ways to show them.

// Printable replaces what could steer a terminal in a page that is written already: control
// characters, but for the end of a line, and those that change the direction of writing. It is
// for bytes.Map and strings.Map.
func Printable(r rune) rune {
	if r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
		return unicode.ReplacementChar
	}
	return r
}

// Visible writes text for a terminal, on one line: what is not printable, or no UTF-8, stands
// there as in a Go string, such as \x1b.
func Visible(text string) string {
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

// markdownMarks are the characters that mean something in Markdown, in a table
// and in HTML, each with what stands for it. The at sign would call a person.
var markdownMarks = strings.NewReplacer(
	`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "<", "&lt;", ">", "&gt;", "&", "&amp;",
	"#", `\#`, "|", `\|`, "~", `\~`, "@", "@\u200b",
)

// Markdown writes text so that nothing in it is Markdown, on one line.
func Markdown(text string) string {
	return markdownMarks.Replace(Visible(strings.ReplaceAll(text, "\n", " ")))
}

// plainWord is an argument that a shell takes as it stands.
var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Command writes a command so that a shell takes each argument as one, whatever stands in it.
func Command(args ...string) string {
	words := slices.Clone(args)
	for i, arg := range args {
		if !plainWord.MatchString(arg) {
			words[i] = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
