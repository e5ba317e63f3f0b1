package profiles

import (
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"storebench/results/measure"
)

// ThresholdError is a syntax error in a threshold.
type ThresholdError struct {
	Text   string // the whole text
	Offset int    // in bytes
	Reason string // what is wrong there
	Hint   string // what to write instead; may be empty
}

// Error returns three lines: the reason, the text, and a caret at the offset.
func (e *ThresholdError) Error() string {
	message := e.Reason
	if e.Hint != "" {
		message += " (" + e.Hint + ")"
	}
	// A tab or a line break in the text would move the caret away.
	shown := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, e.Text)
	column := utf8.RuneCountInString(e.Text[:min(max(e.Offset, 0), len(e.Text))])
	return fmt.Sprintf("%s\n  %s\n  %s^", message, shown, strings.Repeat(" ", column))
}

// thresholdExample is the hint when there is no more specific one.
const thresholdExample = "expected a threshold such as block-write.store{mode=open} p99 < 10ms"

// ParseThreshold parses:
//
//	probe ["." metric] ["{" label "=" value, … "}"] stat op bound
//
// stat is min, mean, max, rate, value or a quantile such as p99.9, op one of
// < <= > >=, and bound a number that is not negative: a duration (ns, us, ms, s,
// m, h), a size (B to TiB), a rate (/s, also of a size), a percentage, a multiple of
// the workload's demand (2x), or plain.
// The result has level fail and a canonical Text. It does not check that the probe,
// metric and labels exist. Every error is a *ThresholdError.
func ParseThreshold(s string) (Threshold, error) {
	p := thresholdParser{text: s}
	if err := p.parse(p.probe, p.metric, p.labels, p.stat, p.op, p.bound); err != nil {
		return Threshold{}, err
	}
	p.threshold.Level = LevelFail
	p.threshold.Text = p.threshold.String()
	return p.threshold, nil
}

// thresholdParser is a single-pass parser. Each method parses one part, starting at pos.
type thresholdParser struct {
	text      string
	pos       int
	threshold Threshold
}

// parse calls parts in order and returns the first error.
func (p *thresholdParser) parse(parts ...func() *ThresholdError) *ThresholdError {
	if at := invalidUTF8(p.text); at >= 0 {
		return p.errorAt(at, "invalid UTF-8", thresholdExample)
	}
	for _, part := range parts {
		if err := part(); err != nil {
			return err
		}
	}
	return nil
}

// invalidUTF8 returns the offset of the first invalid byte, or -1.
func invalidUTF8(text string) int {
	for at, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[at:], string(utf8.RuneError)) {
			return at
		}
	}
	return -1
}

// errorAt returns a syntax error at the given byte offset.
func (p *thresholdParser) errorAt(at int, reason, hint string) *ThresholdError {
	return &ThresholdError{Text: p.text, Offset: at, Reason: reason, Hint: hint}
}

// probe parses the probe name.
func (p *thresholdParser) probe() *ThresholdError {
	p.skipSpace()
	if p.threshold.Probe = p.name("-"); p.threshold.Probe == "" {
		return p.errorAt(p.pos, "missing probe name", thresholdExample)
	}
	if !p.endsName(".{") {
		return p.errorAt(p.pos, fmt.Sprintf("%q in probe name", p.peek()),
			"probe names are lower case with dashes, such as block-write")
	}
	return nil
}

// metric parses the optional dot and metric name.
func (p *thresholdParser) metric() *ThresholdError {
	if !p.accept('.') {
		return nil
	}
	if p.threshold.Metric = p.name("_"); p.threshold.Metric == "" {
		return p.errorAt(p.pos, "missing metric name after the dot", "omit the dot for the probe's first metric")
	}
	if !p.endsName("{") {
		return p.errorAt(p.pos, fmt.Sprintf("%q in metric name", p.peek()),
			"metric names are lower case with underscores, such as store_outside_sync")
	}
	return nil
}

// endsName reports whether the next character is a space, the end of the text, or in follow.
func (p *thresholdParser) endsName(follow string) bool {
	r := p.peek()
	return r == utf8.RuneError || isSpace(r) || strings.ContainsRune(follow, r)
}

// labels parses the optional list of labels in braces.
func (p *thresholdParser) labels() *ThresholdError {
	p.skipSpace()
	if !p.accept('{') {
		return nil
	}
	p.threshold.Labels = map[string]string{}
	for {
		if err := p.label(); err != nil {
			return err
		}
		if p.accept('}') {
			return nil
		}
		if !p.accept(',') {
			return p.errorAt(p.pos, "unterminated labels", "close them with }")
		}
	}
}

// label parses one name=value pair.
func (p *thresholdParser) label() *ThresholdError {
	p.skipSpace()
	at := p.pos
	name := p.name("-_")
	if name == "" {
		return p.errorAt(at, "missing label name", "write labels as {mode=open,step=block-write}")
	}
	if _, twice := p.threshold.Labels[name]; twice {
		return p.errorAt(at, fmt.Sprintf("duplicate label %q", name), "keep one")
	}
	p.skipSpace()
	if !p.accept('=') {
		return p.errorAt(p.pos, fmt.Sprintf("label %q needs = and a value", name), "write "+name+"=value")
	}
	return p.labelValue(name)
}

// labelValue parses up to the next comma or brace. A pattern can match those with "?".
func (p *thresholdParser) labelValue(name string) *ThresholdError {
	p.skipSpace()
	at := p.pos
	value := strings.TrimSpace(p.readUntil(",{}"))
	_, badPattern := path.Match(value, "")
	switch {
	case value == "":
		return p.errorAt(at, fmt.Sprintf("label %q has no value", name), "write "+name+"=value, or "+name+"=* for any")
	case strings.ContainsAny(value, `"'`):
		return p.errorAt(at, "quoted label value", "remove the quotes")
	case strings.ContainsFunc(value, unicode.IsControl):
		return p.errorAt(at, "control character in label value", "write the value on one line")
	case badPattern != nil:
		return p.errorAt(at, "unterminated pattern", "close the [ or write \\[")
	}
	p.threshold.Labels[name] = value
	return nil
}

// opCharacters are the characters of valid and commonly mistyped operators.
const opCharacters = "<>=!≤≥~"

// opSynonyms are the suggestions for mistyped operators.
var opSynonyms = map[string]Op{
	"=<": LessEqual, "≤": LessEqual, "=>": GreaterEqual, "≥": GreaterEqual,
	"<<": Less, ">>": Greater,
}

// stat parses the statistic, such as max or p99.
func (p *thresholdParser) stat() *ThresholdError {
	p.skipSpace()
	at := p.pos
	text := p.readUntil(opCharacters + " \t\r\n")
	if text == "" {
		return p.errorAt(at, "missing statistic", "expected min, mean, max, rate, value or a percentile such as p99")
	}
	s, reason, hint := parseStat(text)
	if reason != "" {
		return p.errorAt(at, reason, hint)
	}
	p.threshold.Stat = s
	return nil
}

// op parses the comparison operator.
func (p *thresholdParser) op() *ThresholdError {
	p.skipSpace()
	at := p.pos
	for p.pos < len(p.text) && strings.ContainsRune(opCharacters, p.peek()) {
		p.next()
	}
	switch op := Op(p.text[at:p.pos]); op {
	case Less, LessEqual, Greater, GreaterEqual:
		p.threshold.Op = op
		return p.checkDirection(at)
	case "":
		return p.errorAt(at, "missing operator", "expected <, <=, > or >=")
	default:
		hint := "expected <, <=, > or >="
		if suggestion, ok := opSynonyms[string(op)]; ok {
			hint = "did you mean " + string(suggestion) + "?"
		}
		return p.errorAt(at, fmt.Sprintf("unknown operator %q", string(op)), hint)
	}
}

// checkDirection rejects a lower bound on a latency and an upper bound on a rate.
func (p *thresholdParser) checkDirection(at int) *ThresholdError {
	switch upward := p.threshold.Op.HigherIsBetter(); {
	case p.threshold.Stat.Name == StatValue:
	case p.threshold.Stat.Name == StatRate && !upward:
		return p.errorAt(at, "a rate threshold must be a minimum", "use > or >=")
	case p.threshold.Stat.Name != StatRate && upward:
		return p.errorAt(at, "a latency threshold must be a maximum", "use < or <=")
	}
	return nil
}

// end requires the end of the text.
func (p *thresholdParser) end() *ThresholdError {
	p.skipSpace()
	if p.pos < len(p.text) {
		return p.errorAt(p.pos, "unexpected text after the statistic", "expected a key metric such as fsync.fdatasync p99")
	}
	return nil
}

// bound parses the number and unit that end the threshold.
func (p *thresholdParser) bound() *ThresholdError {
	p.skipSpace()
	at := p.pos
	number, err := p.number()
	if err != nil {
		return err
	}
	p.skipSpace()
	unitAt := p.pos
	unit := p.readUntil(" \t\r\n")
	p.skipSpace()
	if p.pos < len(p.text) {
		return p.errorAt(p.pos, "unexpected text after the value", "use one threshold per entry")
	}
	value, base, invalid := parseBound(number, unit)
	if invalid != nil {
		if strings.HasPrefix(invalid.reason, "unknown unit") {
			at = unitAt
		}
		return p.errorAt(at, invalid.reason, invalid.hint)
	}
	validForRate := unit == "" || base == measure.PerSecond || base == demandUnit
	if p.threshold.Stat.Name == StatRate && !validForRate {
		return p.errorAt(unitAt, "invalid unit for a rate", "expected operations per second, such as 1000/s")
	}
	p.threshold.Value, p.threshold.Unit = value, base
	return nil
}

// number reads digits with at most one dot between them.
func (p *thresholdParser) number() (string, *ThresholdError) {
	at := p.pos
	for p.pos < len(p.text) && strings.IndexByte("0123456789.", p.text[p.pos]) >= 0 {
		p.pos++
	}
	number := p.text[at:p.pos]
	if isDecimal(number) {
		return number, nil
	}
	rest := strings.ToLower(p.text[at:])
	const hint = "expected a number with a unit, such as 10ms, 64MiB, 1000/s or 1%"
	switch {
	case rest == "":
		return "", p.errorAt(at, "missing value", hint)
	case rest[0] == '-':
		return "", p.errorAt(at, "negative value", "must be 0 or more")
	case strings.HasPrefix(rest, "nan"), strings.HasPrefix(strings.TrimPrefix(rest, "+"), "inf"):
		return "", p.errorAt(at, "value is not finite", hint)
	default:
		return "", p.errorAt(at, "invalid number", hint)
	}
}

// name reads a lower-case letter followed by letters, digits and joiners, or returns "".
func (p *thresholdParser) name(joiners string) string {
	at := p.pos
	for ; p.pos < len(p.text); p.pos++ {
		c := p.text[p.pos]
		letter := c >= 'a' && c <= 'z'
		inside := c >= '0' && c <= '9' || strings.IndexByte(joiners, c) >= 0
		if !letter && (p.pos == at || !inside) {
			break
		}
	}
	return p.text[at:p.pos]
}

// readUntil reads up to a character in stops, or to the end.
func (p *thresholdParser) readUntil(stops string) string {
	rest := p.text[p.pos:]
	end := strings.IndexAny(rest, stops)
	if end < 0 {
		end = len(rest)
	}
	p.pos += end
	return rest[:end]
}

func (p *thresholdParser) skipSpace() {
	for p.pos < len(p.text) && isSpace(rune(p.text[p.pos])) {
		p.pos++
	}
}

// accept consumes c if it is next, and reports whether it was.
func (p *thresholdParser) accept(c byte) bool {
	if p.pos < len(p.text) && p.text[p.pos] == c {
		p.pos++
		return true
	}
	return false
}

// peek returns the next character, or utf8.RuneError at the end.
func (p *thresholdParser) peek() rune {
	r, _ := utf8.DecodeRuneInString(p.text[p.pos:])
	return r
}

// next advances past one character.
func (p *thresholdParser) next() {
	_, size := utf8.DecodeRuneInString(p.text[p.pos:])
	p.pos += size
}

func isSpace(r rune) bool { return strings.ContainsRune(" \t\n\r", r) }
