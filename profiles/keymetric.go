package profiles

import (
	"encoding/json"
	"fmt"
)

// KeyMetric is a statistic that reports show without a threshold. A profile's first ones appear
// in the summary. Its syntax is:
//
//	probe ["." metric] ["{" label "=" value, … "}"] stat
type KeyMetric struct {
	// Title is the label in reports. {name} expands to that parameter of the step.
	Title string
	// Required is the workload key to compare the value with, such as raft-groups, or empty.
	Required string
	// Selector selects the probe, metric, labels and statistic.
	Selector Threshold
}

// ParseKeyMetric parses the text form of a key metric. Every error is a *ThresholdError.
func ParseKeyMetric(s string) (KeyMetric, error) {
	p := thresholdParser{text: s}
	if err := p.parse(p.probe, p.metric, p.labels, p.stat, p.end); err != nil {
		return KeyMetric{}, err
	}
	p.threshold.Text = p.threshold.selection()
	return KeyMetric{Selector: p.threshold}, nil
}

// Value returns the number with the given YAML key, and reports whether key metrics may refer to it.
func (w Workload) Value(key string) (value float64, ok bool) {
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

// keyMetricText is the form of a key metric in profiles and result files.
type keyMetricText struct {
	Selector string `yaml:"metric" json:"metric"`
	Title    string `yaml:"title" json:"title"`
	Required string `yaml:"required,omitempty" json:"required,omitempty"`
}

// text returns the serialized form of m.
func (m KeyMetric) text() keyMetricText {
	return keyMetricText{m.Selector.selection(), m.Title, m.Required}
}

// read sets m from its serialized form.
func (m *KeyMetric) read(v keyMetricText) error {
	parsed, err := ParseKeyMetric(v.Selector)
	if err != nil {
		return err
	}
	parsed.Title, parsed.Required = v.Title, v.Required
	*m = parsed
	return nil
}

// MarshalYAML implements yaml.Marshaler.
func (m KeyMetric) MarshalYAML() (any, error) { return m.text(), nil }

// MarshalJSON implements json.Marshaler.
func (m KeyMetric) MarshalJSON() ([]byte, error) { return json.Marshal(m.text()) }

// UnmarshalJSON implements json.Unmarshaler.
func (m *KeyMetric) UnmarshalJSON(data []byte) error {
	var v keyMetricText
	if err := json.Unmarshal(data, &v); err != nil {
		return fmt.Errorf("key metric: %w", err)
	}
	if v == (keyMetricText{}) {
		return nil
	}
	if err := m.read(v); err != nil {
		return fmt.Errorf("key metric: %w", err)
	}
	return nil
}

// keyMetrics checks the title and workload key of each key metric, and that it matches a step.
func (v *validator) keyMetrics(p *Profile) {
	for i, m := range p.KeyMetrics {
		at := fmt.Sprintf("key-metrics[%d]", i)
		_, known := p.Workload.Value(m.Required)
		v.require(m.Required == "" || known, at+".required", "must be messages-per-second, streams, consumers or raft-groups, not %q", m.Required)
		v.title(at+".title", m.Title)
		if m.Selector.Probe != "" {
			reason := m.Selector.checkMatchesStep(p.Steps)
			v.require(reason == "", at+".metric", "%s", reason)
		}
	}
}
