package serverlog

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// weekday matches an abbreviated English day name and a space.
const weekday = `(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) `

// datePattern matches the timestamps of log collectors and viewers: RFC 3339 and its variants,
// TAI64N, Unix seconds, ANSI C, and dates with a month name and an optional year.
var datePattern = regexp.MustCompile(
	`(?:` + weekday + `)?\d{4}-\d\d-\d\d[T _]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?: ?(?:Z|[+-]\d\d:?\d\d)| (?:UTC|[A-Z]{2,3}T)\b)?` +
		`|@4[0-9a-f]{23}|\b1\d{9}\.\d{3,9}\b|` + weekday + `[A-Z][a-z]{2} +\d{1,2} \d\d:\d\d:\d\d \d{4}` +
		`|(?:\p{L}{3,5}\.? +\d{1,2}|\d{1,2}\.? \p{L}{3,5}\.?)(?:,? \d{4},?)? +\d\d:\d\d:\d\d(?:[.,]\d{1,9})?`)

// monthPrefixes covers English, German, French, Spanish, Italian, Portuguese and Dutch journals.
var monthPrefixes = [][]string{
	{"jan", "ene", "gen"}, {"feb", "fév", "fev"}, {"mar", "mär", "mrz", "maa", "mrt"}, {"apr", "avr", "abr"},
	{"may", "mai", "mag", "mei"}, {"jun", "juin", "giu"}, {"jul", "juil", "lug"}, {"aug", "aoû", "ago"},
	{"sep", "set"}, {"oct", "okt", "ott", "out"}, {"nov"}, {"dec", "dez", "déc", "dic"},
}

// zone returns the time zone of timestamps that have none.
func (p Parser) zone() *time.Location { return cmp.Or(p.Location, time.UTC) }

// cutDate removes one timestamp from a prefix. RFC 3339 and syslog timestamps bypass datePattern, which is slow.
func (p Parser) cutDate(prefix string) (at time.Time, rest string) {
	if strings.IndexByte(prefix, ':') < 0 && strings.IndexByte(prefix, '.') < 0 && strings.IndexByte(prefix, '@') < 0 {
		return time.Time{}, prefix
	}
	start := 0
	for field := range strings.SplitSeq(prefix, " ") {
		if len(field) >= len("2006-01-02T15:04:05Z") && field[10] == 'T' {
			if at, err := time.Parse(time.RFC3339Nano, field); err == nil {
				return at.UTC(), prefix[:start] + prefix[start+len(field):]
			}
		}
		start += len(field) + 1
	}
	if n := len(time.Stamp); len(prefix) > n && prefix[3] == ' ' && prefix[n] == ' ' {
		if t, err := time.Parse(time.Stamp, prefix[:n]); err == nil {
			return p.date(0, t.Month(), t.Day(), t), prefix[n:]
		}
	}
	span := datePattern.FindStringIndex(prefix)
	if span == nil {
		return time.Time{}, prefix
	}
	return p.parseDate(prefix[span[0]:span[1]]), prefix[:span[0]] + prefix[span[1]:]
}

// parseDate parses a match of datePattern. It returns the zero time for an invalid date.
func (p Parser) parseDate(text string) time.Time {
	if text[0] == '@' { // TAI64N: seconds are offset by 2^62 + 10
		seconds, _ := strconv.ParseInt(text[9:17], 16, 64)
		nanos, _ := strconv.ParseInt(text[17:], 16, 64)
		return time.Unix(seconds-10, nanos).UTC()
	}
	if text[3] == ' ' && scanDigits(text[4:]) == len("2006") { // weekday before an ISO date
		text = text[4:]
	} else if text[3] == ' ' && text[len(text)-5] == ' ' {
		at, _ := time.ParseInLocation(time.ANSIC, text, p.zone())
		return at.UTC()
	}
	if n := scanDigits(text); n > len("2006") {
		return parseUnixTime(text)
	} else if n < len("2006") {
		return p.parseNamedDate(text)
	}
	clock := strings.Fields(strings.Replace(text[len("2006-01-02 "):], ",", ".", 1))
	if len(clock) > 1 && len(clock[1]) > 1 && clock[1][0] >= 'A' { // a zone abbreviation: assume the server's zone
		clock = clock[:1]
	}
	text = text[:len("2006-01-02")] + " " + strings.Join(clock, "")
	for _, layout := range []string{"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05Z0700", time.DateTime} {
		if at, err := time.ParseInLocation(layout, text, p.zone()); err == nil {
			return at.UTC()
		}
	}
	return time.Time{}
}

// parseNamedDate parses dates such as "Nov 22 06:31:08" and "22 Nov 2026 06:31:08".
func (p Parser) parseNamedDate(text string) time.Time {
	var day, year, month int
	split := strings.LastIndexByte(text, ' ')
	for field := range strings.FieldsSeq(strings.ReplaceAll(text[:split], ",", " ")) {
		switch n, err := strconv.Atoi(strings.TrimSuffix(field, ".")); {
		case err != nil:
			month = parseMonth(field)
		case len(field) == 4:
			year = n
		default:
			day = n
		}
	}
	clock, err := time.Parse(time.TimeOnly, text[split+1:])
	if err != nil || month == 0 {
		return time.Time{}
	}
	return p.date(year, time.Month(month), day, clock)
}

// date combines a day and a time of day. Year 0 selects the latest occurrence that is at most a
// day after p.Now, which allows for clock skew and time zones.
func (p Parser) date(year int, month time.Month, day int, clock time.Time) time.Time {
	inYear := func(year int) time.Time {
		return time.Date(year, month, day, clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), p.zone())
	}
	at := inYear(cmp.Or(year, p.Now.Year()))
	if year == 0 && at.After(p.Now.Add(24*time.Hour)) {
		at = inYear(p.Now.Year() - 1)
	}
	yearUnknown := year == 0 && p.Now.IsZero()
	if at.Day() != day || yearUnknown {
		return time.Time{}
	}
	return at.UTC()
}

// parseMonth returns 1 to 12, or 0 for an unknown name.
func parseMonth(name string) int {
	name = strings.ToLower(name)
	return 1 + slices.IndexFunc(monthPrefixes, func(prefixes []string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// parseFraction parses an optional fraction of a second, such as ".123456".
func parseFraction(text string) (d time.Duration, ok bool) {
	validLength := len(text) >= 2 && len(text) <= 10
	valid := validLength && text[0] == '.' && scanDigits(text[1:]) == len(text)-1
	if text != "" && !valid {
		return 0, false
	}
	for i := 1; i <= 9; i++ {
		d *= 10
		if i < len(text) {
			d += time.Duration(text[i] - '0')
		}
	}
	return d, true
}

// parseUnixTime parses Unix time in s, ms, µs or ns, inferring the unit from the magnitude.
func parseUnixTime(text string) time.Time {
	whole, digits, _ := strings.Cut(text, ".")
	switch n, err := strconv.ParseInt(whole, 10, 64); {
	case err != nil || n <= 0:
		return time.Time{}
	case n < 1e11:
		fraction, _ := parseFraction("." + digits[:min(len(digits), 9)])
		return time.Unix(n, int64(fraction)).UTC()
	case n < 1e14:
		return time.UnixMilli(n).UTC()
	case n < 1e17:
		return time.UnixMicro(n).UTC()
	default:
		return time.Unix(0, n).UTC()
	}
}
