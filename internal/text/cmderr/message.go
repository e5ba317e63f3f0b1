package cmderr

import (
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"

	"storebench/internal/text/escape"
)

// actionsCommand matches a newline in a file name that GitHub Actions would take for the start of
// a workflow command.
var actionsCommand = regexp.MustCompile(`\n(\s*::)`)

// credentialPatterns match secrets in an argument as their second group: a user and password, a
// token, or a query. An @ after a ? may be part of either a query or a password, so the first pattern covers both.
var credentialPatterns = []*regexp.Regexp{
	regexp.MustCompile(`(?s)(://)(.*\?.*@.*)()`),
	regexp.MustCompile(`(?s)(://)(.+)(@)`), regexp.MustCompile(`(?s)^(?:--[\w-]+=)?()([^/]*:.*)(@)`),
	regexp.MustCompile(`^(?:--[\w-]+=)?()([^/]+)(@[^/]+:\d+)$`), regexp.MustCompile(`://.*?(\?)(.+)()`),
}

// fileName matches an argument that is a file name, by its drive or extension, despite colons and
// @.
var fileName = regexp.MustCompile(`^(--[\w-]+=)?[A-Za-z]:\\|\.(log|txt|jsonl?|ya?ml|conf|creds|zst|t?gz|zip)(\.\d+)?$`)

// redactCredentials removes the credentials in args from text. Errors repeat an address in full if
// it was mistaken for a file or context name.
func redactCredentials(text string, args []string) string {
	for _, arg := range args {
		if fileName.MatchString(arg) && !strings.Contains(arg, "://") {
			continue
		}
		for _, pattern := range credentialPatterns {
			if m := pattern.FindStringSubmatch(arg); m != nil {
				secret := m[1] + m[2] + m[3]
				hidden := m[1] + "…" + m[3]
				quoted := strconv.Quote(secret) // as printed by %q
				text = strings.NewReplacer(secret, hidden, quoted[1:len(quoted)-1], hidden).Replace(text)
			}
		}
	}
	return text
}

// WithoutCredentials returns an argument without the user, the password, the token or the query of an address in it.
func WithoutCredentials(arg string) string { return redactCredentials(arg, []string{arg}) }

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
