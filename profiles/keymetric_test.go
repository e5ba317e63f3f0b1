package profiles

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseKeyMetric(t *testing.T) {
	for text, want := range map[string]string{
		"fsync.fdatasync{step=fsync}   p99": "fsync.fdatasync{step=fsync} p99",
		"block-write rate":                  "block-write rate",
		"fsync p99 < 10ms":                  "unexpected text after the statistic",
		"fsync":                             "missing statistic",
	} {
		f, err := ParseKeyMetric(text)
		got := f.Selector.Text
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("ParseKeyMetric(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestKeyMetricJSON(t *testing.T) {
	for _, f := range builtinProfile(t, Default).KeyMetrics {
		data, err := json.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		var back KeyMetric
		if err := json.Unmarshal(data, &back); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(f, back); diff != "" {
			t.Errorf("%s (-want +got):\n%s", data, diff)
		}
	}
	if err := new(KeyMetric).UnmarshalJSON([]byte(`{"metric":"fsync p99 < 1s","title":"x"}`)); err == nil {
		t.Error("a key metric with a comparison was accepted")
	}
}

// Errors in key metrics and titles have a line number.
func TestKeyMetricErrors(t *testing.T) {
	const head = `name: p
max-duration: 1s
rounds: 1
workload: {messages-per-second: 1, message-size: 1B, streams: 1, consumers: 0, raft-groups: 1, sync: default, cipher: none, compression: none}
steps: [{name: a, probe: fsync, duration: 1s}]
`
	for body, want := range map[string]string{
		"key-metrics: [{metric: fsync p99}]":                                                                  "p.yaml:6: key-metrics[0].title: is missing",
		"key-metrics: [{metric: fsync, title: x}]":                                                            "p.yaml:6: key-metrics[0].metric: missing statistic",
		"key-metrics: [{metric: fsync p99, title: x, required: groups}]":                                      "must be messages-per-second, streams, consumers or raft-groups",
		"key-metrics: [{metric: dir-sync p99, title: x}]":                                                     `no step runs the probe "dir-sync"`,
		"thresholds: [{threshold: fsync p99 < 1s, title: \"a {B\", level: fail, rationale: y}]":               "thresholds[0].title: braces must enclose",
		"key-metrics: [{metric: fsync p99, title: \"of {size}\"}]":                                            "",
		"thresholds: [{threshold: fsync p99 < 1s, title: \"{groups} groups\", level: fail, rationale: some}]": "",
	} {
		_, err := Parse("p.yaml", []byte(head+body))
		switch {
		case want == "" && err != nil:
			t.Errorf("%s: %v", body, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: error = %v, want it to contain %q", body, err, want)
		}
	}
}

// Every built-in profile has key metrics.
func TestBuiltinKeyMetrics(t *testing.T) {
	for _, name := range Names() {
		p := builtinProfile(t, name)
		if len(p.KeyMetrics) == 0 {
			t.Errorf("%s has no key metrics", name)
		}
	}
}

func builtinProfile(t *testing.T, name string) *Profile {
	t.Helper()
	p, err := Load(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestExpandTitleSingular(t *testing.T) {
	for title, want := range map[string]string{
		"election, {n} Raft groups": "election, 1 Raft group", "{n} consumers each": "1 consumer each", "{n} ms": "1 ms", "{n} process": "1 process",
	} {
		if got := ExpandTitle(title, func(string) (string, bool) { return "1", true }); got != want {
			t.Errorf("ExpandTitle(%q) = %q, want %q", title, got, want)
		}
	}
}

func TestExpandTitle(t *testing.T) {
	value := func(name string) (string, bool) { return "2,000", name == "groups" }
	if got, want := ExpandTitle("{groups} groups of {what}", value), "2,000 groups of {what}"; got != want {
		t.Errorf("ExpandTitle() = %q, want %q", got, want)
	}
}
