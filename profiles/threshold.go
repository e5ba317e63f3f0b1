package profiles

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"storebench/results/measure"
)

// stepLabel is the label that stands for the step's name.
const stepLabel = "step"

// String returns the canonical text: labels sorted, one space between the
// parts, the bound in the unit that shows it best. ParseThreshold reads it back as
// the same limit. Level, Why and Title are not part of it.
func (l Threshold) String() string {
	return fmt.Sprintf("%s %s %s", l.selection(), l.Op, formatBound(l.Bound, l.Unit))
}

// selection is the part of the text before the comparison.
func (l Threshold) selection() string {
	var b strings.Builder
	b.WriteString(l.Probe)
	if l.Metric != "" {
		b.WriteString("." + l.Metric)
	}
	if len(l.Labels) > 0 {
		pairs := make([]string, 0, len(l.Labels))
		for _, name := range slices.Sorted(maps.Keys(l.Labels)) {
			pairs = append(pairs, name+"="+l.Labels[name])
		}
		b.WriteString("{" + strings.Join(pairs, ",") + "}")
	}
	fmt.Fprintf(&b, " %s", l.Stat)
	return b.String()
}

// Passes says whether x, in the bound's base unit, keeps the bound.
func (l Threshold) Passes(x float64) bool {
	switch l.Op {
	case Less:
		return x < l.Bound
	case LessEqual:
		return x <= l.Bound
	case Greater:
		return x > l.Bound
	}
	return x >= l.Bound
}

// Subject is a metric of a step, which limits may be about.
type Subject struct {
	Step, Probe, Metric string
	Labels              map[string]string
}

// Matches says whether the limit is about something: its probe, its metric and every
// label. A label's value may hold the wildcards of path.Match; the label "step" is the
// step's name.
func (l Threshold) Matches(s Subject) bool {
	if s.Probe != l.Probe || s.Metric != l.Metric {
		return false
	}
	for name, pattern := range l.Labels {
		value, ok := s.Labels[name]
		if name == stepLabel {
			value, ok = s.Step, true
		}
		if !ok || !matchValue(pattern, value) {
			return false
		}
	}
	return true
}

// MayMatch says whether a step, with several values of a parameter perhaps, could measure
// what the limit is about. Labels that are none of its parameters may come from its probe.
func (l Threshold) MayMatch(s Step) bool {
	if s.Probe != l.Probe {
		return false
	}
	for name, pattern := range l.Labels {
		text, fixed := s.Set[name]
		if name == stepLabel {
			text, fixed = s.Name, true
		}
		if fixed && !slices.ContainsFunc(splitValues(text), func(v string) bool { return matchValue(pattern, v) }) {
			return false
		}
	}
	return true
}

// matchValue compares a label's value with a pattern that ParseThreshold accepted.
func matchValue(pattern, value string) bool {
	if pattern == value {
		return true
	}
	ok, err := path.Match(pattern, value)
	return err == nil && ok
}

// CheckUnit says whether the bound can be compared with a metric in a unit. A bound
// without a unit is a count or a ratio, for a rate operations per second.
func (l Threshold) CheckUnit(metric measure.Unit) error {
	want := l.Stat.Unit(metric)
	if l.Unit == want || l.Unit == "" && (want == measure.Count || want == measure.PerSecond) {
		return nil
	}
	return fmt.Errorf("expected a bound with a unit, such as %s", unitExample(want))
}

func unitExample(u measure.Unit) string {
	switch u {
	case measure.Seconds:
		return "10ms"
	case measure.Bytes:
		return "64MiB"
	case measure.BytesPerSecond:
		return "50MB/s"
	case measure.PerSecond:
		return "1000/s"
	default:
		return "1000"
	}
}

// UnmarshalJSON reads a limit and checks that its text says the same as its
// parts: a document that shows one limit and judges by another is refused.
func (l *Threshold) UnmarshalJSON(data []byte) error {
	if bytes.Equal(data, []byte("null")) {
		return nil
	}
	type plain Threshold // without this method
	var v plain
	if err := json.Unmarshal(data, &v); err != nil {
		return fmt.Errorf("limit: %w", err)
	}
	if reflect.ValueOf(v).IsZero() {
		*l = Threshold{}
		return nil
	}
	parsed, err := ParseThreshold(v.Text)
	if err != nil {
		return fmt.Errorf("limit: %w", err)
	}
	parsed.Level, parsed.Why, parsed.Title, parsed.When = v.Level, v.Why, v.Title, v.When
	v.Text = parsed.Text
	if len(v.Labels) == 0 {
		v.Labels = nil
	}
	if !reflect.DeepEqual(Threshold(v), parsed) {
		return fmt.Errorf("limit %q: its parts say something else than its text; the document was changed", v.Text)
	}
	*l = parsed
	return nil
}

// limitYAML is the form of a limit in a profile.
type limitYAML struct {
	Limit string    `yaml:"limit"`
	When  Condition `yaml:"when,omitempty"`
	Title string    `yaml:"title,omitempty"`
	Level Level     `yaml:"level"`
	Why   string    `yaml:"why"`
}

// MarshalYAML returns the form that profiles have: limit, when, title, level, why.
func (l Threshold) MarshalYAML() (any, error) {
	return limitYAML{Limit: l.String(), When: l.When, Title: l.Title, Level: l.Level, Why: l.Why}, nil
}
