package cli

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/nats/natsfs"
	"storebench/profiles"
	"storebench/results/measure"
)

// normalizer validates the text of a flag and returns its canonical form. Its error
// states the accepted values.
type normalizer func(text string) (string, error)

// normalizedValue is a flag value that is validated while the command line is parsed.
type normalizedValue struct {
	pflag.Value
	normalize normalizer
}

func (v normalizedValue) Set(text string) error {
	text, err := v.normalize(strings.TrimSpace(text))
	if err != nil {
		return err
	}
	return v.Value.Set(text)
}

// normalizeFlag passes every value of the named flag through normalize.
func normalizeFlag(cmd *cobra.Command, name string, normalize normalizer) {
	f := cmd.Flags().Lookup(name)
	f.Value = normalizedValue{f.Value, normalize}
}

// rejectFlags hides shared flags that do not apply to cmd, and makes their use a usage error.
func rejectFlags(cmd *cobra.Command, reason string, names ...string) {
	for _, name := range names {
		cmd.Flags().Lookup(name).Hidden = true
		normalizeFlag(cmd, name, func(string) (string, error) { return "", errors.New(reason) })
	}
}

// normalizeDurations makes every duration flag of cmd and its subcommands accept plain seconds.
func normalizeDurations(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			normalizeFlag(cmd, f.Name, duration)
		}
	})
	for _, sub := range cmd.Commands() {
		normalizeDurations(sub)
	}
}

// flagError turns an error of the flag parser into a one-line usage error.
func flagError(cmd *cobra.Command, err error) error {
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

// quantity matches a number, with optional thousands separators, and its suffix.
var quantity = regexp.MustCompile(`^([1-9]\d{0,2}(?:[,_]\d{3})+(?:\.\d+)?|\d*\.?\d+) *(\D*)$`)

// splitQuantity returns the digits of text without separators, and its suffix.
func splitQuantity(text string) (digits, suffix string, ok bool) {
	m := quantity.FindStringSubmatch(text)
	if m == nil {
		return "", "", false
	}
	return strings.NewReplacer(",", "", "_", "").Replace(m[1]), m[2], true
}

// parseNumber parses 5000, 5k, 1.5M, 10,000 or 10_000. It rejects 5m, which could mean milli or
// per minute.
func parseNumber(text string) (float64, bool) {
	digits, suffix, ok := splitQuantity(text)
	exponent, known := map[string]string{"": "", "k": "e3", "K": "e3", "M": "e6"}[suffix]
	x, err := strconv.ParseFloat(digits+exponent, 64)
	wellFormed := ok && known && err == nil
	return x, wellFormed && x <= math.MaxInt32
}

// bitUnit matches Gb and Gib, but not gb, whose case says nothing.
var bitUnit = regexp.MustCompile(`^[A-Z]i?b$`)

// parseSize parses a positive size: 512, 1kb, 1K, 2KiB, "1 MiB", 9GB or 24Gi. Units with an i
// are powers of 1024 and the others powers of 1000. It rejects units of bits, such as Gb.
func parseSize(text string) (size measure.Size, ok bool) {
	digits, unit, ok := splitQuantity(text)
	if bitUnit.MatchString(unit) {
		return 0, false
	}
	unit = strings.TrimSuffix(strings.ToUpper(unit), "B") + "B"
	err := size.UnmarshalText([]byte(digits + unit))
	return size, ok && err == nil && size > 0
}

// byteSize is the normalizer of a positive size, such as 2KiB.
func byteSize(text string) (string, error) {
	size, ok := parseSize(text)
	if !ok {
		return "", errors.New("expected a size in bytes above zero, such as 512, 2KiB, 1MB or 24Gi")
	}
	return size.String(), nil
}

// messageSize is byteSize, up to the largest max_payload of nats-server.
func messageSize(text string) (string, error) {
	if size, ok := parseSize(text); ok && size > profiles.MaxMessageSize {
		return "", fmt.Errorf("expected at most %v, the largest max_payload of nats-server", profiles.MaxMessageSize)
	}
	return byteSize(text)
}

// perSecond matches the optional unit of a message rate.
var perSecond = regexp.MustCompile(` *(msgs?)?/s(ec)?$`)

// messageRate is the normalizer of a rate in msg/s: "5k msg/s" becomes "5000".
func messageRate(text string) (string, error) {
	x, ok := parseNumber(perSecond.ReplaceAllString(text, ""))
	if !ok || x == 0 {
		return "", errors.New("expected msg/s above zero, such as 5000, 5k or 1.5M")
	}
	return strconv.FormatFloat(x, 'f', -1, 64), nil
}

// positiveNumber is the normalizer of a number above zero, which may be fractional.
func positiveNumber(text string) (string, error) {
	x, ok := parseNumber(text)
	if !ok || x == 0 {
		return "", errors.New("expected a number above zero, such as 1 or 2.5")
	}
	return strconv.FormatFloat(x, 'f', -1, 64), nil
}

// syncMode accepts a value of sync_interval, or default. As in nats.conf, a bare number is seconds.
func syncMode(text string) (string, error) {
	if normalized, err := duration(text); err == nil {
		if interval, _ := time.ParseDuration(normalized); interval > 0 {
			return normalized, nil
		}
	}
	mode, err := oneOf("default", "always")(text)
	if err != nil {
		return "", errors.New("expected default, always, or a duration above zero, such as 10s")
	}
	return mode, nil
}

// cipherName accepts none, or a value of cipher in nats.conf.
func cipherName(text string) (string, error) {
	if strings.EqualFold(text, "chachapoly") {
		return "chacha", nil
	}
	return oneOf("none", "chacha", "aes")(text)
}

// inlineSettings matches the start of KEY=VALUE,...
var inlineSettings = regexp.MustCompile(`^[\w-]+ *=`)

// isSettingsFile reports whether a value of --stream-config or --consumer-config is a path.
func isSettingsFile(text string) bool { return text != "" && !inlineSettings.MatchString(text) }

// settingsOrFile returns a normalizer that accepts the settings of a schema, or a path.
func settingsOrFile(schema profiles.Schema) normalizer {
	return func(text string) (string, error) {
		if text == "" {
			return "", errors.New("expected KEY=VALUE or a JSON file")
		}
		if isSettingsFile(text) {
			return text, nil
		}
		settings, err := profiles.ParseSettings(text)
		if err != nil {
			return "", err
		}
		return settings.String(), schema.Apply(&profiles.Workload{}, settings)
	}
}

// duration is the normalizer of a duration, such as "5 min". A bare number is seconds.
func duration(text string) (string, error) {
	text = strings.NewReplacer(" ", "", "min", "m", "sec", "s").Replace(text)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	if _, err := time.ParseDuration(text); err != nil {
		return "", errors.New("expected seconds or a duration with a unit, such as 90, 90s, 5m or 1h")
	}
	return text, nil
}

// count returns a normalizer that accepts a whole number from minValue to maxValue.
func count(minValue, maxValue int) normalizer {
	return func(text string) (string, error) {
		x, ok := parseNumber(text)
		outOfRange := x < float64(minValue) || x > float64(maxValue)
		if !ok || x != math.Trunc(x) || outOfRange {
			if maxValue == math.MaxInt32 {
				return "", fmt.Errorf("expected a whole number, %d or more", minValue)
			}
			return "", fmt.Errorf("expected a whole number from %d to %d", minValue, maxValue)
		}
		return strconv.Itoa(int(x)), nil
	}
}

// oneOf returns a normalizer that accepts one of the choices, ignoring case.
func oneOf(choices ...string) normalizer {
	return func(text string) (string, error) {
		if text = strings.ToLower(text); slices.Contains(choices, text) {
			return text, nil
		}
		last := len(choices) - 1
		return "", fmt.Errorf("expected %s or %s", strings.Join(choices[:last], ", "), choices[last])
	}
}

// listOf returns a normalizer of comma-separated values. It rejects a leading zero, so that
// 4,096 is not parsed as 4 and 96.
func listOf(element normalizer, example string) normalizer {
	return func(text string) (string, error) {
		values := strings.Split(text, ",")
		for i, value := range values {
			value = strings.TrimSpace(value)
			if len(value) > 1 && value[0] == '0' {
				return "", fmt.Errorf("expected a list without thousands separators, such as %s", example)
			}
			var err error
			if values[i], err = element(value); err != nil {
				return "", fmt.Errorf("%w, or a list such as %s", err, example)
			}
		}
		return strings.Join(values, ","), nil
	}
}

// serverVersion is the normalizer of a supported nats-server version.
func serverVersion(text string) (string, error) {
	if natsfs.ValidateVersion(text) != nil || natsfs.TooOld(text) {
		return "", errors.New("expected a nats-server version, 2.10 or newer, such as 2.12 or 2.12.14")
	}
	return text, nil
}

// semaphoreSize accepts a value of max_concurrent_io, or a server version for its default.
func semaphoreSize(text string) (string, error) {
	if _, _, err := natsfs.DefaultSemaphoreSize(text, 1); err == nil {
		return text, nil
	}
	return count(natsfs.MinConcurrentIO, natsfs.MaxConcurrentIO)(text)
}

// rejectEmpty rejects flags with an empty value, as from an unset shell variable.
func rejectEmpty(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		given := []string{flag.Value.String()}
		if list, ok := flag.Value.(interface{ GetSlice() []string }); ok {
			given = list.GetSlice()
		}
		for _, value := range given {
			if flag.Changed && strings.TrimSpace(value) == "" {
				return usagef("--%s %q: empty value; set it or omit the flag", name, value)
			}
		}
	}
	return nil
}
