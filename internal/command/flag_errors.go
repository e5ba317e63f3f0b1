package command

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/text/cmderr"
	"storebench/internal/text/suggest"
)

// leadingZero matches a list item such as the 096 of 4,096, whose comma was meant as a thousands separator.
var leadingZero = regexp.MustCompile(`^0\d`)

// AddListFlag adds a flag of comma-separated items, which are appended to *values each time that it is given.
// example is a valid list, for error messages.
func AddListFlag[T any](cmd *cobra.Command, values *[]T, name string, parseItem Parser[T], example, usage string) {
	parseAndAppend := func(text string) ([]T, error) {
		list := *values
		for item := range strings.SplitSeq(text, ",") {
			item = strings.TrimSpace(item)
			if leadingZero.MatchString(item) {
				return nil, fmt.Errorf("expected a list without thousands separators, such as %s", example)
			}
			value, err := parseItem(item)
			if err != nil {
				return nil, fmt.Errorf("%w; a list is written as %s", err, example)
			}
			list = append(list, value)
		}
		return list, nil
	}
	AddFlag(cmd, values, name, parseAndAppend, usage)
}

// FlagError turns an error of the flag parser into a one-line usage error.
func FlagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name, _, hasValue := strings.Cut(unknown.GetSpecifiedName(), " ")
		if hasValue && cmd.Flags().Lookup(name) != nil {
			// The message omits the value, which may be a password.
			return cmderr.Usagef("--%s and its value are in one argument: write --%[1]s=VALUE", name)
		}
		hint := suggestFlag(cmd, name)
		// With one dash, as in -rate, a long name is read as a group of shorthands.
		if group, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "="); len(group) > 1 {
			hint = cmp.Or(suggestFlag(cmd, group), hint)
		}
		return cmderr.Usagef("%w%s (see: %s --help)", err, hint, cmd.CommandPath())
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return cmderr.Usagef("--%s %q: %w", invalid.GetFlag().Name, invalid.GetValue(), invalidValueReason(invalid))
	}
	return cmderr.Usagef("%w (see: %s --help)", err, cmd.CommandPath())
}

// invalidValueReason returns why a flag's value was rejected. It replaces the error of strconv for a Boolean flag.
func invalidValueReason(invalid *pflag.InvalidValueError) error {
	if invalid.GetFlag().Value.Type() == "bool" {
		return errors.New("expected true or false")
	}
	return invalid.Unwrap()
}

// FlagHints has our flag and a sample value for the flags that users know from other tools, or are likely to guess.
var FlagHints = map[string]struct{ Flag, Value string }{
	// The flags of nats stream add, nats consumer add and nats kv add that change a workload.
	"retention":            {"kind", "workqueue"},
	"max-age":              {"stream-config", "max_age=7d"},
	"ttl":                  {"stream-config", "max_age=7d"},
	"max-bytes":            {"stream-config", "max_bytes=10GiB"},
	"max-bucket-size":      {"stream-config", "max_bytes=10GiB"},
	"max-msgs":             {"stream-config", "max_msgs=1000000"},
	"max-msgs-per-subject": {"stream-config", "max_msgs_per_subject=10"},
	"dupe-window":          {"stream-config", "duplicate_window=2m"},
	"persist-mode":         {"stream-config", "persist_mode=async"},
	"max-msg-size":         {"size", "2KiB"},
	"max-value-size":       {"size", "2KiB"},
	"ack":                  {"consumer-config", "ack_policy=all"},

	// The flags of fio.
	"numjobs": {"concurrency", "8"},
	"iodepth": {"concurrency", "8"},
	"runtime": {"duration", "5m"},

	// Likely guesses.
	"encrypt": {"cipher", "chacha"},
	"quick":   {"profile", "quick"},
}

// suggestFlag returns a hint for an unknown flag, or "". For one of FlagHints, the hint shows how cmd takes
// that setting. For any other flag, it names a similar one.
func suggestFlag(cmd *cobra.Command, name string) string {
	ours, found := FlagHints[name]
	if found && cmd.Flags().Lookup(ours.Flag) != nil {
		return fmt.Sprintf("; write it like --%s %s", ours.Flag, ours.Value)
	}
	if name == "storage-class" {
		return DidYouMean("storebench k8s check --storage-class CLASS")
	}
	if name == "s" || name == "server" {
		switch {
		case strings.Contains(cmd.Use, "nats://HOST"), cmd.Name() == "doctor":
			return DidYouMean(cmd.Name() + " nats://HOST")
		case cmd.Flags().Lookup("workload-from") != nil:
			return DidYouMean("--workload-from nats://HOST")
		}
		return ""
	}
	var names []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	if near := suggest.Nearest(name, names); near != "" {
		return DidYouMean("--" + near)
	}
	return ""
}

// GivenFlags returns the names of the flags on the command line, sorted.
func GivenFlags(cmd *cobra.Command) []string {
	var names []string
	cmd.Flags().Visit(func(flag *pflag.Flag) { names = append(names, flag.Name) })
	return names
}
