package command

import (
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// CommandLine returns the command with some arguments for a result file or a report, without any secret.
func CommandLine(args []string) string {
	return cmderr.WithoutSecrets("storebench " + escape.ShellJoin(args...))
}
