package config

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/natsfs"
)

// scalar converts an item as nats-server's parser does.
func scalar(it natsfs.Token) (value any, ok bool) {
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
		value, err = integer(it.Value)
	case natsfs.ItemFloat:
		value, err = strconv.ParseFloat(it.Value, 64)
	case natsfs.ItemDatetime:
		value, err = time.Parse("2006-01-02T15:04:05Z", it.Value)
	default:
		return nil, false
	}
	return value, err == nil
}

// suffixes multiply a whole number; with a b or an i they are powers of 1024.
const suffixes = "kmgtpe"

// unknownUnit finds what nats-server's lexer takes for a suffix, and its parser does not: any b's and i's but b, i and ib.
var unknownUnit = regexp.MustCompile(`(?i)(?:b[bi]|ii)`)

// integer reads a whole number with its suffix. One that is too large wraps around, as for
// nats-server.
func integer(text string) (int64, error) {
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
	power := strings.IndexByte(suffixes, suffix[0]) + 1
	if power == 0 { // digits of other scripts, which nats-server does not read either
		return 0, strconv.ErrSyntax
	}
	for range power {
		n *= base
	}
	return n, nil
}
