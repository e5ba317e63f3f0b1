package page

import (
	"io"
	"os"

	"github.com/jedib0t/go-pretty/v6/text"
)

// colours are the codes (SGR) of statuses on a terminal, all bold.
var colours = map[string]string{
	"pass": "\x1b[1;32m", "warn": "\x1b[1;33m", "fail": "\x1b[1;31m", "inconclusive": "\x1b[1;35m", "incomplete": "\x1b[1;35m",
}

// paint writes a word in the colour of a status, by the name that results.Status has; any other has none.
func paint(status, word string) string {
	if colours[status] == "" {
		return word
	}
	return colours[status] + word + "\x1b[0m"
}

// Painter returns a function that colors a word by its status if w is a terminal.
func Painter(w io.Writer) func(status, word string) string {
	if coloured(w) {
		return paint
	}
	return func(_, word string) string { return word }
}

// coloured says whether somebody looks at a terminal that shows colours and wants them
// (https://no-color.org).
func coloured(w io.Writer) bool {
	f, isFile := w.(*os.File)
	return isFile && os.Getenv("NO_COLOR") == "" && IsScreen(f)
}

// IsScreen says whether a file is a terminal that does more than print one line after the
// other. /dev/null is taken for one, too, which does no harm.
func IsScreen(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && os.Getenv("TERM") != "dumb" && text.ANSICodesSupported
}
