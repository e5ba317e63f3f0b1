package config

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/natsfs"
)

// parseScalar converts a token as nats-server's parser does.
func parseScalar(it natsfs.Token) (value any, ok bool) {
	var err error
	switch it.Type {
	case natsfs.ItemString:
		value = it.Value
	case natsfs.ItemBool:
		switch strings.ToLower(it.Value) {
		case "true", "yes", "on":
			value = true
		default:
			value = false
		}
	case natsfs.ItemInteger:
		value, err = parseInteger(it.Value)
	case natsfs.ItemFloat:
		value, err = strconv.ParseFloat(it.Value, 64)
	case natsfs.ItemDatetime:
		value, err = time.Parse("2006-01-02T15:04:05Z", it.Value)
	default:
		return nil, false
	}
	return value, err == nil
}

// unitPrefixes are the unit prefixes of integers: powers of 1000, or of 1024 if b or i follows.
const unitPrefixes = "kmgtpe"

// unknownUnit matches suffixes that nats-server's lexer accepts but its parser does not: any run of
// b and i other than b, i and ib.
var unknownUnit = regexp.MustCompile(`(?i)(?:b[bi]|ii)`)

// parseInteger parses an integer with an optional unit. As in nats-server, it wraps on overflow.
func parseInteger(text string) (int64, error) {
	digits := strings.TrimRightFunc(text, func(r rune) bool { return r < '0' || r > '9' })
	n, err := strconv.ParseInt(digits, 10, 64)
	suffix := strings.ToLower(strings.TrimSpace(text[len(digits):]))
	if err != nil || suffix == "" {
		return n, err
	}
	base := int64(1000)
	if len(suffix) > 1 {
		base = 1024
	}
	power := strings.IndexByte(unitPrefixes, suffix[0]) + 1
	if power == 0 { // non-ASCII digits, which nats-server also rejects
		return 0, strconv.ErrSyntax
	}
	for range power {
		n *= base
	}
	return n, nil
}
