package cmderr

import (
	"errors"
	"os"
	"regexp"
	"strings"

	"storebench/internal/text/escape"
)

// actionsCommand matches a newline in a file name that GitHub Actions would take for the start of
// a workflow command.
var actionsCommand = regexp.MustCompile(`\n(\s*::)`)

// Message formats err for the terminal, without the credentials in os.Args and without control
// characters. It is empty for nil and ErrInterrupted.
func Message(err error) string {
	if err == nil || errors.Is(err, ErrInterrupted) {
		return ""
	}
	text := actionsCommand.ReplaceAllString(redactCredentials(err.Error(), os.Args), `\n$1`)
	lines := strings.Split(text, "\n") // errors.Join puts each error on its own line
	for i := range lines {
		lines[i] = escape.Terminal(lines[i]) // may contain text from a file or a server
	}
	return strings.Join(lines, "\n")
}
