package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/suggest"
)

// parsedValue is a flag that is parsed with the command line. It keeps its text, which may name a file.
type parsedValue struct {
	text string
	set  func(text string) error
}

func (v *parsedValue) String() string { return v.text }
func (v *parsedValue) Type() string   { return "value" }

func (v *parsedValue) Set(text string) error {
	v.text = strings.TrimSpace(text)
	return v.set(v.text)
}

// addFlag adds a flag that sets *value.
func addFlag[T any](cmd *cobra.Command, value *T, name string, parse parser[T], usage string) {
	cmd.Flags().Var(&parsedValue{set: func(text string) (err error) {
		*value, err = parse(text)
		return err
	}}, name, usage)
}

// addRepeatedFlag adds a flag that appends to *values each time that it is given.
func addRepeatedFlag[T any](cmd *cobra.Command, values *[]T, name string, parse parser[T], usage string) {
	addFlag(cmd, values, name, func(text string) ([]T, error) {
		value, err := parse(text)
		return append(*values, value), err
	}, usage+" (repeatable)")
}

// thousands matches an element of a list that is really the end of a number, as in 4,096.
var thousands = regexp.MustCompile(`^0\d`)

// addListFlag adds a flag of comma-separated values. Giving it again appends to them.
func addListFlag[T any](cmd *cobra.Command, values *[]T, name string, element parser[T], example, usage string) {
	addFlag(cmd, values, name, func(text string) ([]T, error) {
		all := *values
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); thousands.MatchString(item) {
				return nil, fmt.Errorf("expected a list without thousands separators, such as %s", example)
			}
			value, err := element(item)
			if err != nil {
				return nil, fmt.Errorf("%w; a list is written as %s", err, example)
			}
			all = append(all, value)
		}
		return all, nil
	}, usage)
}

// secondsValue is a duration flag that also accepts plain seconds.
type secondsValue struct{ pflag.Value }

func (v secondsValue) Set(text string) error {
	d, err := parseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}

// acceptSeconds makes every duration flag of cmd and its subcommands accept plain seconds.
func acceptSeconds(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.Value = secondsValue{f.Value}
		}
	})
	for _, sub := range cmd.Commands() {
		acceptSeconds(sub)
	}
}

// flagError turns an error of the flag parser into a one-line usage error.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name, _, hasValue := strings.Cut(unknown.GetSpecifiedName(), " ")
		if hasValue && cmd.Flags().Lookup(name) != nil { // the value may be a password, so it is not quoted
			return usagef("--%s and its value are in one argument: write --%[1]s=VALUE", name)
		}
		return usagef("%w%s (see: %s --help)", err, suggestFlag(cmd, name), cmd.CommandPath())
	}
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return usagef("%w (see: %s --help)", err, cmd.CommandPath())
	}
	flag, reason := invalid.GetFlag(), invalid.Unwrap()
	if _, ok := errors.AsType[*strconv.NumError](reason); ok {
		switch flag.Value.Type() {
		case "bool":
			reason = errors.New("expected true or false")
		case "float64":
			reason = errors.New("expected a number")
		default:
			reason = errors.New("expected a whole number")
		}
	}
	return usagef("--%s %q: %w", flag.Name, invalid.GetValue(), reason)
}

// suggestFlag returns a hint for an unknown flag: a similar one, or what replaces the nats CLI's --server.
func suggestFlag(cmd *cobra.Command, name string) string {
	if name == "s" || name == "server" {
		switch {
		case strings.Contains(cmd.Use, "nats://HOST"), cmd.Name() == "doctor":
			return fmt.Sprintf(` (did you mean "%s nats://HOST"?)`, cmd.Name())
		case cmd.Flags().Lookup("workload-from") != nil:
			return ` (did you mean "--workload-from nats://HOST"?)`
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
		return fmt.Sprintf(` (did you mean "--%s"?)`, near)
	}
	return ""
}

// failIfGiven returns a usage error if one of the named flags was given.
func failIfGiven(cmd *cobra.Command, reason string, names ...string) error {
	if i := slices.IndexFunc(names, cmd.Flags().Changed); i >= 0 {
		return usagef("--%s %s", names[i], reason)
	}
	return nil
}
