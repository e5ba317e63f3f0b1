package command

import (
	"slices"
	"strings"

	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// secretFlags are the flags whose value may hold a secret. A user without a password is a token, and inline
// overrides may set the environment of a pod.
var secretFlags = []string{"--user", "--password", "--token", "--overrides"}

// CommandLine returns the command with some arguments for a result file or a report, without any secret.
func CommandLine(args []string) string {
	const hidden = "…"
	words := []string{"storebench"}
	for i, arg := range args {
		name, _, hasValue := strings.Cut(arg, "=")
		switch {
		case i > 0 && slices.Contains(secretFlags, args[i-1]):
			arg = hidden
		case hasValue && slices.Contains(secretFlags, name):
			arg = name + "=" + hidden
		}
		words = append(words, cmderr.WithoutCredentials(arg))
	}
	return escape.ShellJoin(words...)
}
