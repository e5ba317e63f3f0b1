package page

import (
	"io"
	"os"

	"github.com/jedib0t/go-pretty/v6/text"
)

// statusColors maps a status to its SGR escape sequence.
var statusColors = map[string]string{
	"pass": "\x1b[1;32m", "warn": "\x1b[1;33m", "fail": "\x1b[1;31m", "inconclusive": "\x1b[1;35m", "incomplete": "\x1b[1;35m",
}

// colorize colors word by the name of a results.Status. Other names leave it unchanged.
func colorize(status, word string) string {
	if statusColors[status] == "" {
		return word
	}
	return statusColors[status] + word + "\x1b[0m"
}

// Colorizer returns a function that colors a word by its status if w is a terminal.
func Colorizer(w io.Writer) func(status, word string) string {
	if useColor(w) {
		return colorize
	}
	return func(_, word string) string { return word }
}

// useColor reports whether w is a terminal and NO_COLOR (https://no-color.org) is unset.
func useColor(w io.Writer) bool {
	f, isFile := w.(*os.File)
	return isFile && os.Getenv("NO_COLOR") == "" && IsTerminal(f)
}

// IsTerminal reports whether f is a terminal that supports escape sequences. It is also true for
// /dev/null, which is harmless.
func IsTerminal(f *os.File) bool {
	info, err := f.Stat()
	isTerminal := err == nil && info.Mode()&os.ModeCharDevice != 0
	return isTerminal && os.Getenv("TERM") != "dumb" && text.ANSICodesSupported
}
