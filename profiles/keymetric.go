package profiles

import (
	"encoding/json"
	"fmt"
)

// KeyMetric is a plain figure that a report gives of the volume: a statistic of a metric,
// without a bound. The first ones of a profile stand in the answer.
//
//	probe ["." metric] ["{" label "=" value, … "}"] stat
type KeyMetric struct {
	// Title is what a reader sees; it may name parameters of the step, as a limit's may.
	Title string
	// Required is the key of the workload that the figure is held against, such as
	// raft-groups; empty where the workload asks for no such thing.
	Required string
	// Of says what is taken: a limit's probe, metric, labels and statistic.
	Of Threshold
}

// ParseKeyMetric reads the text of a figure. Every error is a *ThresholdError.
func ParseKeyMetric(s string) (KeyMetric, error) {
	p := limitParser{text: s}
	if fault := p.parse(p.probe, p.metric, p.labels, p.stat, p.end); fault != nil {
		return KeyMetric{}, fault
	}
	p.limit.Text = p.limit.selection()
	return KeyMetric{Of: p.limit}, nil
}

// Value is what the workload asks for by that key; ok is false where it is none of the
// workload's numbers.
func (w Workload) Value(key string) (wanted float64, ok bool) {
	switch key {
	case "messages-per-second":
		return w.Rate, true
	case "streams":
		return float64(w.Streams), true
	case "consumers":
		return float64(w.Consumers), true
	case "raft-groups":
		return float64(w.Groups), true
	}
	return 0, false
}

// figureText is the form of a figure in a profile and in a document.
type figureText struct {
	Figure string `yaml:"figure" json:"figure"`
	Title  string `yaml:"title" json:"title"`
	Asked  string `yaml:"asked,omitempty" json:"asked,omitempty"`
}

func (f KeyMetric) text() figureText { return figureText{f.Of.selection(), f.Title, f.Required} }

func (f *KeyMetric) read(v figureText) error {
	parsed, err := ParseKeyMetric(v.Figure)
	if err != nil {
		return err
	}
	parsed.Title, parsed.Required = v.Title, v.Asked
	*f = parsed
	return nil
}

// MarshalYAML returns the form that profiles have: figure, title, asked.
func (f KeyMetric) MarshalYAML() (any, error) { return f.text(), nil }

// MarshalJSON returns the form that profiles have.
func (f KeyMetric) MarshalJSON() ([]byte, error) { return json.Marshal(f.text()) }

// UnmarshalJSON reads the form that profiles have.
func (f *KeyMetric) UnmarshalJSON(data []byte) error {
	var v figureText
	if err := json.Unmarshal(data, &v); err != nil {
		return fmt.Errorf("figure: %w", err)
	}
	if v == (figureText{}) {
		return nil
	}
	if err := f.read(v); err != nil {
		return fmt.Errorf("figure: %w", err)
	}
	return nil
}

func (v *validator) figures(p *Profile) {
	for i, f := range p.KeyMetrics {
		at := fmt.Sprintf("figures[%d]", i)
		_, known := p.Workload.Value(f.Required)
		v.require(f.Required == "" || known, at+".asked", "must be messages-per-second, streams, consumers or raft-groups, not %q", f.Required)
		v.title(at+".title", f.Title)
		if f.Of.Probe != "" {
			reason := f.Of.unmet(p.Steps)
			v.require(reason == "", at+".figure", "%s", reason)
		}
	}
}
