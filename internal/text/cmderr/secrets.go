package cmderr

// This file knows where the arguments of a command can hold a secret.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/text/escape"
)

// hidden takes the place of a secret.
const hidden = "…"

var (
	// secretFlags are the flags whose whole value may be a secret. A user without a password is a token, and inline
	// overrides may set the environment of a pod.
	secretFlags = []string{"--user", "--password", "--token", "--overrides"}
	// addressFlags are the flags that accept an address in any form, even a bare host name.
	addressFlags = []string{"--workload-from"}
)

var (
	// localPath matches a value that can only be a path, whatever flag it follows.
	localPath = regexp.MustCompile(`^(([/~]|\.\.?/)[^:]*$|[A-Za-z]:\\)`)
	// otherPath matches a volume on another host, whose user name is no secret, and the name of a file.
	otherPath = regexp.MustCompile(`^(ssh://[\w.@-]*(\[[^]]+\])?(:\d+)?/|([\w.@-]*\[[^]]+\]|[\w.@-]+):(~|/[^/]))[^:]*$|` +
		`^[^/?=]*\.(log|txt|jsonl?|ya?ml|conf|creds|zst|t?gz|zip)(\.\d+)?$`)
	// addressSign matches what gives an address away: a scheme, a password, a port after a user or before a query, or a
	// query with a value.
	addressSign = regexp.MustCompile(`(?s)://|^[^/]*:.*@|@[^/]+:\d+([/,]|$)|:\d+(/.*)?[?#]|[?#].*=`)
	// addressParts splits an address into its scheme, everything up to the last @, the rest up to a query or a fragment,
	// and those. It does not parse a URL, because the address may be invalid, or a list.
	addressParts = regexp.MustCompile(`(?s)^(\w+://)?(.*@)?([^?#]*)(.*)$`)
	// shellWord matches an argument as escape.ShellJoin quotes it.
	shellWord = regexp.MustCompile(`(?:'[^']*'|\\'|[^\s'])+`)
	unquoter  = strings.NewReplacer(`'\''`, "'", "'", "")
)

// splitFlag returns the value in an argument, and the name of the flag that it belongs to. That is the previous
// argument, unless arg has the form --flag=value.
func splitFlag(previous, arg string) (flag, value string) {
	flag, value, hasValue := strings.Cut(arg, "=")
	if hasValue && strings.HasPrefix(flag, "--") && !slices.Contains(secretFlags, previous) {
		return flag, value
	}
	return previous, arg
}

// isAddress reports whether the value of a flag may be an address. Outside addressFlags, only its form can tell: the
// arguments of check, clean and doctor may be paths, and any flag may get an address by mistake.
func isAddress(flag, value string) bool {
	if localPath.MatchString(value) {
		return false
	}
	return slices.Contains(addressFlags, flag) || addressSign.MatchString(value) && !otherPath.MatchString(value)
}

// addressRedactor returns a replacer that hides the user, password, token, query and fragment of an address. It
// replaces each part on its own, because an error may repeat the address as a cleaned path, or quoted.
func addressRedactor(address string) *strings.Replacer {
	var pairs []string
	hide := func(secret, replacement string) {
		quoted := strconv.Quote(secret)
		pairs = append(pairs, secret, replacement, quoted[1:len(quoted)-1], replacement)
	}
	parts := addressParts.FindStringSubmatch(strings.TrimSpace(address))
	user, host, query := parts[2], parts[3], parts[4]
	if strings.ContainsAny(user, "?#") { // the @ may end a password, or be part of a query
		hide(user+host+query, hidden)
	}
	if len(user) > 1 {
		hide(user, hidden+"@")
	}
	if len(query) > 1 {
		hide(query, query[:1]+hidden)
	}
	return strings.NewReplacer(pairs...)
}

// WithoutCredentials returns an address without its user, password, token, query and fragment.
func WithoutCredentials(address string) string { return addressRedactor(address).Replace(address) }

// WithoutSecrets returns command lines from escape.ShellJoin without the secrets in their arguments.
func WithoutSecrets(commands string) string {
	var previous string
	return shellWord.ReplaceAllStringFunc(commands, func(word string) string {
		arg := unquoter.Replace(word)
		flag, value := splitFlag(previous, arg)
		previous = arg
		prefix := strings.TrimSuffix(arg, value)
		switch {
		case slices.Contains(secretFlags, flag):
			return escape.ShellJoin(prefix + hidden)
		case isAddress(flag, value):
			return escape.ShellJoin(prefix + WithoutCredentials(value))
		}
		return word
	})
}

// redactCredentials removes the credentials of the addresses in args from text. Errors repeat an address in full if
// it was mistaken for a file or context name.
func redactCredentials(text string, args []string) string {
	var previous string
	for _, arg := range args {
		if flag, value := splitFlag(previous, arg); isAddress(flag, value) {
			text = addressRedactor(value).Replace(text)
		}
		previous = arg
	}
	return text
}
