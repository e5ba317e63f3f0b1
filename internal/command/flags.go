// Package command has what all commands share: the parsers of flags, the outputs, the result files and the exit codes.
package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/text/cmderr"
)

// ParsedValue is a pflag.Value that passes the text of its flag to Parse. It keeps the last text, which may
// name an input file; see Outputs.possibleInputs.
type ParsedValue struct {
	text  string
	all   []string // each text of a repeated flag
	Parse func(text string) error
}

func (v *ParsedValue) String() string { return v.text }
func (v *ParsedValue) Type() string   { return "value" }

func (v *ParsedValue) Set(text string) error {
	v.text = strings.TrimSpace(text)
	v.all = append(v.all, v.text)
	return v.Parse(v.text)
}

// AddFlag adds a flag whose parsed text is stored in *value. See flagRow in package cli for the notation of usage.
func AddFlag[T any](cmd *cobra.Command, value *T, name string, parse Parser[T], usage string) {
	set := func(text string) (err error) {
		*value, err = parse(text)
		return err
	}
	cmd.Flags().Var(&ParsedValue{Parse: set}, name, usage)
}

// AddFlagWithDefault is AddFlag for a flag that has a value even if it is not given. The help shows that value.
func AddFlagWithDefault[T any](cmd *cobra.Command, value *T, name string, byDefault T, parse Parser[T], usage string) {
	*value = byDefault
	AddFlag(cmd, value, name, parse, fmt.Sprintf("%s (default %v)", usage, byDefault))
}

// AddRepeatedFlag adds a flag that appends to *values each time that it is given.
func AddRepeatedFlag[T any](cmd *cobra.Command, values *[]T, name string, parse Parser[T], usage string) {
	parseAndAppend := func(text string) ([]T, error) {
		value, err := parse(text)
		return append(*values, value), err
	}
	AddFlag(cmd, values, name, parseAndAppend, usage+" (repeatable)")
}

// FailIfGiven returns the usage error "--NAME reason" for the first of the named flags that was given, or
// nil.
func FailIfGiven(cmd *cobra.Command, reason string, names ...string) error {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			return cmderr.Usagef("--%s %s", name, reason)
		}
	}
	return nil
}

// ShowHelp is the run function of a command that only has subcommands.
func ShowHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// NewParent returns a command that only has subcommands.
func NewParent(name, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  cobra.NoArgs,
		RunE:  ShowHelp,
	}
	cmd.AddCommand(commands...)
	return cmd
}

// DidYouMean returns a hint to append to an error message, or "" if there is no suggestion.
func DidYouMean(suggestion string) string {
	if suggestion == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", suggestion)
}
