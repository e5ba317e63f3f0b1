package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// CommandLine returns the command with some arguments for a result file or a report, without any secret.
func CommandLine(args []string) string {
	return cmderr.WithoutSecrets("storebench " + escape.ShellJoin(args...))
}

// outputFlags change how a verdict is presented, but not the verdict.
var outputFlags = []string{"output", "json", "quiet", "verbose", "histogram", "fail-on"}

// RecordEvaluation adds cmd as another line to the command of a saved run, if it has flags other than outputFlags.
// A ticket thus shows all that decided its verdict, even if the run is saved again and reported later.
func RecordEvaluation(cmd *cobra.Command, rec *results.Recording) {
	var args []string
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if slices.Contains(outputFlags, flag.Name) {
			return
		}
		parsed, isParsed := flag.Value.(*ParsedValue)
		if !isParsed {
			args = append(args, "--"+flag.Name+"="+flag.Value.String())
			return
		}
		for _, text := range parsed.all {
			args = append(args, "--"+flag.Name, text)
		}
	})
	if args != nil {
		line := CommandLine(slices.Insert(args, 0, cmd.Name()))
		rec.Command = strings.TrimSpace(rec.Command + "\n" + line)
	}
}
