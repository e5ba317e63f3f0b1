package profiles

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const parentProfile = `name: parent
version: 3
description: The parent.
workload: {messages-per-second: 100, message-size: 1KiB, streams: 1, consumers: 5, sync: default, cipher: none, compression: none}
max-duration: 1m
rounds: 2
steps:
  - {name: a, probe: fsync, set: {size: 1KiB, concurrency: 1}, duration: 1s, warmup: 1s}
  - {name: b, probe: fsync, duration: 1s}
  - {name: b-more, probe: fsync, duration: 1s}
thresholds:
  - {threshold: fsync p99 < 10ms, level: warn, rationale: slow}
  - {threshold: fsync p99 < 1s, level: fail, rationale: broken}
`

// extend resolves a profile that extends parentProfile and has the given additional keys.
func extend(t *testing.T, keys string) *Profile {
	t.Helper()
	read := func(string) (Source, error) { return Source{"parent.yaml", []byte(parentProfile)}, nil }
	f, _, err := resolve(Source{"child.yaml", []byte("name: child\nextends: parent\n" + keys)}, read, nil)
	if err != nil {
		t.Fatal(err)
	}
	p, fieldErrors := f.profile()
	if len(fieldErrors) > 0 {
		t.Fatal(fieldErrors[0])
	}
	return p
}

func TestExtendsOverridesValues(t *testing.T) {
	got := extend(t, `workload: {consumers: 0}
steps: [{name: a, set: {size: 2KiB}, warmup: null}]
thresholds: [{threshold: fsync p99<5ms, level: warn}]`)
	want, err := Parse("want.yaml", []byte(strings.NewReplacer(
		"name: parent\nversion: 3\ndescription: The parent.", "name: child", "consumers: 5", "consumers: 0",
		"{size: 1KiB", "{size: 2KiB", ", warmup: 1s", "", "10ms", "5ms").Replace(parentProfile)))
	if err != nil {
		t.Fatal(err)
	}
	got.identify()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestExtendsOrdersAndRemovesEntries(t *testing.T) {
	for keys, want := range map[string]string{
		"":                                           "a b b-more warn fail",
		"steps: [{name: x}, {name: y}]":              "a b b-more x y warn fail",
		"steps: [{name: a}, {name: x}]":              "a x b b-more warn fail",
		"steps: [{name: a}, {name: b-more}]":         "a b b-more warn fail",
		"steps: [{name: b}, {name: a}]":              "b a b-more warn fail",
		"steps: [{name: b, when: sync=always}]":      "a b b-more b warn fail",
		"remove: {steps: [b]}":                       "a b-more warn fail",
		"remove: {steps: ['b*']}":                    "a warn fail",
		"remove: {thresholds: [fsync p99 warn]}":     "a b b-more fail",
		"remove: {thresholds: [fsync p99]}":          "a b b-more",
		"remove: {steps: ['*']}\nsteps: [{name: b}]": "b warn fail",
	} {
		p := extend(t, keys)
		var got []string
		for _, s := range p.Steps {
			got = append(got, s.Name)
		}
		for _, l := range p.Thresholds {
			got = append(got, string(l.Level))
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestExtendsErrors(t *testing.T) {
	for keys, want := range map[string]string{
		"extends: quik":                                           `m.yaml:2: extends: "quik" is not a built-in profile (did you mean quick?`,
		"extends: ./other.yaml":                                   `m.yaml:2: extends: "./other.yaml" is not a built-in profile`,
		"remove: {steps: [fsync]}":                                "m.yaml:2: remove: requires extends",
		"extends: quick\nremove: {step: [fsync]}":                 `m.yaml:3: unknown key "step" (did you mean "steps"?)`,
		"extends: quick\nremove: {steps: [fsnyc]}":                `m.yaml:3: remove.steps[0]: "fsnyc" matches none of the steps of quick`,
		"extends: quick\nremove: {steps: [canary]}":               `no step runs the probe "canary"`,
		"extends: quick\nsteps:\n  - {name: fsync, duration: 0s}": "m.yaml:4: steps[1].duration: must be positive",
		"extends: quick\nsteps: [{name: canary}, {name: canary}]": `"canary" is already the name of steps[0]`,
	} {
		if _, err := Parse("m.yaml", []byte("name: mine\n"+keys)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestExtendsCycle(t *testing.T) {
	read := func(name string) (Source, error) {
		return Source{name + ".yaml", []byte("extends: " + map[string]string{"a": "b", "b": "a"}[name])}, nil
	}
	_, _, err := resolve(Source{"m.yaml", []byte("extends: a")}, read, nil)
	if want := "b.yaml:1: extends: profiles extend each other in a cycle: a, b, a"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestStandaloneLoadsAsTheSameProfile(t *testing.T) {
	for _, name := range Names() {
		source, err := Read(name)
		if err != nil {
			t.Fatal(err)
		}
		want, err := source.Parse()
		if err != nil {
			t.Fatal(err)
		}
		text, err := source.Standalone()
		if err != nil || strings.Contains(string(text), "extends:") {
			t.Fatalf("%s: error %v, text:\n%s", name, err, text)
		}
		got, err := Parse("saved.yaml", text)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: error %v (-want +got):\n%s", name, err, diff)
		}
	}
}
