package profiles_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/profiles"
)

func TestNames(t *testing.T) {
	want := []string{"incident-catchup", "incident-slow-storage", "quick", "raft", "soak"}
	if diff := cmp.Diff(want, profiles.Names()); diff != "" {
		t.Error(diff)
	}
}

func TestBuiltinProfiles(t *testing.T) {
	for _, name := range profiles.Names() {
		t.Run(name, func(t *testing.T) {
			p, err := profiles.Load(name)
			if err != nil {
				t.Fatal(err)
			}
			if p.Name != name || p.Description == "" || len(p.Thresholds) == 0 {
				t.Errorf("name %q, description %q, %d thresholds", p.Name, p.Description, len(p.Thresholds))
			}
			// The remaining time is for starting workers and preparing stores.
			limit := time.Duration(p.MaxDuration) * 3 / 4
			if p.Soak {
				limit = time.Duration(p.MaxDuration) * 19 / 20
			}
			if got := p.MeasuringTime(); got > limit {
				t.Errorf("MeasuringTime() = %v of %s, want at most %v", got, p.MaxDuration, limit)
			}
			if err := p.Validate(); err != nil {
				t.Error(err)
			}
		})
	}
}

// A profile that is shown can be saved, changed and used.
func TestProfileRoundTrip(t *testing.T) {
	full := `
name: full
description: Every field is set.
workload: {messages-per-second: 12.5, message-size: 3KiB, streams: 2, consumers: 0, sync: always, cipher: aes, compression: s2, io-semaphore: 16}
max-duration: 2m
soak: true
rounds: 2
steps:
  - {name: one, probe: fsync, set: {size: "1KiB,2300B", concurrency: 4, checked: true}, duration: 1s, warmup: 10ms, rounds: 3, informative: true}
thresholds:
  - {warn: 'fsync.p99 < 10ms', why: "needs: quotes # in YAML"}
`
	tests := map[string]*profiles.Profile{"every field": parse(t, full)}
	for _, name := range profiles.Names() {
		p, err := profiles.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		tests[name] = p
	}
	for name, p := range tests {
		t.Run(name, func(t *testing.T) {
			data, err := p.YAML()
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(p, parse(t, string(data))); diff != "" {
				t.Errorf("yaml: %s", diff)
			}
			data, err = json.Marshal(p)
			if err != nil {
				t.Fatal(err)
			}
			back := &profiles.Profile{}
			if err := json.Unmarshal(data, back); err != nil {
				t.Fatal(err)
			}
			p.Extends = "" // a result file has the merged profile
			for i := range p.Thresholds {
				p.Thresholds[i].Inherited = false
			}
			if diff := cmp.Diff(p, back); diff != "" {
				t.Errorf("json: %s", diff)
			}
		})
	}
}

func parse(t *testing.T, data string) *profiles.Profile {
	t.Helper()
	p, err := profiles.Parse("test.yaml", []byte(data))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestLoadFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "mine.yaml")
	if err := os.WriteFile(path, []byte(validProfile), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := profiles.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(parse(t, validProfile), p); diff != "" {
		t.Error(diff)
	}
}

func TestLoadErrors(t *testing.T) {
	dir := t.TempDir()
	file := func(name, data string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, tc := range []struct{ name, path, want string }{
		{"mistyped name", "quik", `profile "quik" is neither built in nor a file (did you mean quick? built-in profiles: incident-catchup, incident-slow-storage, quick, raft, soak)`},
		{"unknown name", "gold", `(built-in profiles: incident-catchup, incident-slow-storage, quick, raft, soak)`},
		{"no name", "", `profile "" is neither built in nor a file`},
		{"no such file", filepath.Join(dir, "none.yaml"), "neither built in nor a file"},
		{"directory", dir, "is a directory; specify a file"},
		{"empty", file("empty.yaml", ""), "empty.yaml: the profile is empty"},
		{"only a comment", file("comment.yaml", "# later\n"), "comment.yaml: the profile is empty"},
		{"only a document marker", file("mark.yaml", "---\n"), "mark.yaml: the profile is empty"},
		{"binary", file("binary.yaml", "\x7fELF\x02\x01\x01\x00"), "binary.yaml: invalid YAML: control characters"},
		{"not YAML", file("bad.yaml", "name: x\nsteps: [a\nrounds: 1\n"), "bad.yaml:"},
		{"text", file("text.yaml", "hello\n"), "text.yaml:1: expected a mapping with keys such as description"},
		{"list", file("list.yaml", "- name: x\n"), "list.yaml:1: expected a mapping with keys"},
		{"secret as an alias", file("star.yaml", "password: *s3cr3t\n"), "star.yaml: invalid YAML: unknown anchor … referenced"},
		{"secret as a key", file("env.yaml", "s3cr3t: 1\n"), "env.yaml:1: unknown key (expected one of description,"},
		{"secret as a duplicate key", file("twice.yaml", "s3cr3t: 1\ns3cr3t: 1\n"), "twice.yaml:2: duplicate key, first defined on line 1"},
		{"secret as a value", file("value.yaml", "rounds: s3cr3t\n"), "value.yaml:1: expected an integer"},
		{"secret with a tag", file("tag.yaml", "rounds: !!int s3cr3t\n"), "tag.yaml: invalid YAML"},
		{"two documents", file("two.yaml", validProfile+"---\nname: y\n"), "multiple YAML documents"},
		{"huge", file("huge.yaml", strings.Repeat("#", 2<<20)), "is it the right file?"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := profiles.Load(tc.path)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error = %v, want it to contain %q", err, tc.want)
			}
			if strings.Contains(fmt.Sprint(err), "s3cr3t") {
				t.Errorf("the error quotes a file that is not a profile: %v", err)
			}
		})
	}
	if _, err := profiles.Load("gold"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Load(gold) = %v, want fs.ErrNotExist", err)
	}
}

// validProfile has no errors. The tests below depend on its line numbers.
const validProfile = `name: mine
description: A test.
workload:
  messages-per-second: 100
  message-size: 1KiB
  streams: 1
  consumers: 0
  replicas: 3
  sync: default
  cipher: none
  compression: none
  io-semaphore: 0
max-duration: 10s
rounds: 2
steps:
  - name: write
    probe: block-write
    set: {mode: open}
    duration: 1s
  - name: storm
    probe: failover
    duration: 500ms
thresholds:
  - fail: block_write.p99 < 10ms
    why: it breaks
`

func TestParseErrors(t *testing.T) {
	for _, tc := range []struct{ name, old, new, want string }{
		{"unknown key", "    duration: 1s", "    dureation: 1s", `m.yaml:19: unknown key "dureation" (did you mean "duration"?)`},
		{"unknown key without a suggestion", "rounds: 2", "rounds: 2\nzzzzzz: 1", `m.yaml:15: unknown key (expected one of description, expected-duration, extends, max-duration, name, rounds, soak, steps, thresholds, version, workload)`},
		{"unknown key of the workload", "streams: 1", "streamss: 1", `m.yaml:6: unknown key "streamss" (did you mean "streams"?)`},
		{"duplicate key", "rounds: 2", "rounds: 2\nmax-duration: 11s", `m.yaml:15: duplicate key, first defined on line 13`},
		{"duplicate parameter", "{mode: open}", "{mode: open, mode: closed}", `m.yaml:18: duplicate key`},
		{"key that is a list", "rounds: 2", "rounds: 2\n[a]: 1", `m.yaml:15: expected a single value`},
		{"word for a number", "rounds: 2", "rounds: many", `m.yaml:14: expected an integer`},
		{"fractional rounds", "rounds: 2", "rounds: 2.5", `m.yaml:14: expected an integer`},
		{"fractional streams", "streams: 1", "streams: 1.5", `m.yaml:6: expected an integer`},
		{"fraction in a step", "    duration: 1s", "    duration: 1s\n    rounds: 1.5", `m.yaml:20: expected an integer`},
		{"number too large", "rounds: 2", "rounds: 99999999999999999999", `m.yaml:14: expected an integer`},
		{"null for a string", "name: mine", "name:", `m.yaml:1: name: must be lower-case words`},
		{"list for a string", "name: mine", "name: [a]", `m.yaml:1: expected a single value`},
		{"duration without a unit", "max-duration: 10s", "max-duration: 10", `m.yaml:13: duration "10" has no unit; use "10s" for seconds`},
		{"negative size", "message-size: 1KiB", "message-size: -1KiB", `m.yaml:5: size "-1KiB": is negative`},
		{"workload is a list", "workload:\n", "workload: []\nworkloda:\n", `m.yaml:3: expected a mapping with keys such as atomic-batch`},
		{"steps is not a list", "steps:\n  - name: write\n    probe: block-write\n    set: {mode: open}\n    duration: 1s\n  - name", "steps:\n    name", `m.yaml:16: expected a list`},
		{"list for a parameter", "{mode: open}", "{mode: [open, closed]}", `m.yaml:18: expected a single value`},
		{"invalid boolean", "    duration: 1s", "    duration: 1s\n    informative: maybe", `m.yaml:20: expected true or false`},

		{"name with a space", "name: mine", "name: my own", `m.yaml:1: name: must be lower-case words with dashes, such as block-write, not "my own"`},
		{"no name", "name: mine\n", "", `m.yaml:1: name: must be lower-case words`},
		{"no max-duration", "max-duration: 10s\n", "", `m.yaml:1: max-duration: must be positive, such as 55s`},
		{"max-duration too short", "max-duration: 10s", "max-duration: 2s", `m.yaml:13: max-duration: is 2s, but the steps take 3s`},
		{"no rounds", "rounds: 2", "rounds: 0", `m.yaml:14: rounds: must be 1 or more`},
		{"no rate", "messages-per-second: 100", "messages-per-second: 0", `m.yaml:4: workload.messages-per-second: must be positive`},
		{"NaN rate", "messages-per-second: 100", "messages-per-second: .nan", `m.yaml:4: workload.messages-per-second: must be positive`},
		{"infinite rate", "messages-per-second: 100", "messages-per-second: .inf", `m.yaml:4: workload.messages-per-second: must be positive`},
		{"zero message size", "message-size: 1KiB", "message-size: 0", `m.yaml:5: workload.message-size: must be positive and at most 64MiB`},
		{"message too large", "message-size: 1KiB", "message-size: 1GiB", `m.yaml:5: workload.message-size: must be positive and at most 64MiB`},
		{"no streams", "streams: 1", "streams: 0", `m.yaml:6: workload.streams: must be 1 or more`},
		{"negative consumers", "consumers: 0", "consumers: -1", `m.yaml:7: workload.consumers: must be 0 or more`},
		{"unknown sync mode", "sync: default", "sync: allways", `m.yaml:9: workload.sync: must be default or always, not "allways" (did you mean always?)`},
		{"unknown cipher", "cipher: none", "cipher: rot13", `m.yaml:10: workload.cipher: must be none or chacha or aes, not "rot13"`},
		{"unknown compression", "compression: none", "compression: zstd", `m.yaml:11: workload.compression: must be none or s2, not "zstd"`},
		{"semaphore too small", "io-semaphore: 0", "io-semaphore: 3", `m.yaml:12: workload.io-semaphore: must be 0 (the server's default), 4 to 8192, or a server's version such as 2.12.12, not "3"`},
		{"semaphore too large", "io-semaphore: 0", "io-semaphore: 9000", `m.yaml:12: workload.io-semaphore: must be 0 (the server's default), 4 to 8192`},
		{"semaphore of a step", "{mode: open}", `{io-semaphore: "16,3"}`, `m.yaml:18: steps[0].set.io-semaphore: must be 0 (the server's default), 4 to 8192, or a server's version such as 2.12.12, not "3"`},
		{"no concurrency", "{mode: open}", "{concurrency: 0}", `m.yaml:18: steps[0].set.concurrency: must be a positive integer, not "0"`},
		{"no size", "{mode: open}", "{size: 0B}", `m.yaml:18: steps[0].set.size: must be positive`},
		{"empty value", "{mode: open}", `{mode: "open,,closed"}`, `m.yaml:18: steps[0].set.mode: has an empty value`},
		{"duplicate value", "{mode: open}", `{mode: "open, open"}`, `m.yaml:18: steps[0].set.mode: has a duplicate value`},
		{"too many variants", "{mode: open}", `{a: "1,2,3,4,5,6,7,8,9", b: "1,2,3,4,5,6,7,8,9"}`, `m.yaml:18: steps[0].set: expands to 81 variants; the maximum is 64`},
		{"parameter with an underscore", "{mode: open}", `{message_size: 1KiB}`, `m.yaml:18: steps[0].set.message_size: must be lower-case words with dashes`},
		{"duplicate step name", "name: storm", "name: write", `m.yaml:20: steps[1].name: "write" is already the name of steps[0]`},
		{"duplicate step name under overlapping conditions", "name: storm", "name: write\n    when: sync=always", `m.yaml:20: steps[1].name: "write" is already the name of steps[0]`},
		{"unknown condition of a step", "name: storm", "name: storm\n    when: sync=never", `m.yaml:21: steps[1].when: must be sync=default or sync=always`},
		{"no duration", "    duration: 1s", "    duration: 0s", `m.yaml:19: steps[0].duration: must be positive, such as 1.5s`},
		{"negative warmup", "    duration: 1s", "    duration: 1s\n    warmup: -1s", `m.yaml:20: steps[0].warmup: must be 0 or more`},
		{"negative rounds", "    duration: 1s", "    duration: 1s\n    rounds: -1", `m.yaml:20: steps[0].rounds: must be 0 (the profile's) or more`},
		{"unknown key of a threshold", "why: it breaks", "why: it breaks\n    whn: sync=always", `m.yaml:26: unknown key "whn" (did you mean`},
		{"unknown condition of a threshold", "why:", "when: always\n    why:", `m.yaml:25: thresholds[0].when: must be sync=default or`},
		{"threshold with a typo", "< 10ms", "< 10mz", `m.yaml:24: thresholds[0].fail: unknown unit "mz"; did you mean ms?`},
		{"threshold without a reason", "    why: it breaks\n", "", `m.yaml:24: thresholds[0].why: is missing`},
		{"no level", "fail: block_write.p99 < 10ms\n    why", "why", `m.yaml:24: thresholds[0]: needs either fail or warn`},
		{"two levels", "why:", "warn: fsync.p99 < 1s\n    why:", `m.yaml:24: thresholds[0]: needs either fail or warn`},
		{"duplicate threshold", "it breaks\n", "it breaks\n  - {fail: block_write.p99<1s, why: again}\n", `m.yaml:26: thresholds[1].fail: block_write.p99 duplicates thresholds[0]`},
		{"unknown base", "rounds: 2", "rounds: 2\nextends: rafd", `m.yaml:15: extends: "rafd" is not a built-in profile (did you mean raft?`},
		{"no steps", validProfile[strings.Index(validProfile, "steps:"):], "", `m.yaml:1: steps: must have at least one step`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if !strings.Contains(validProfile, tc.old) {
				t.Fatalf("%q is not in the profile", tc.old)
			}
			_, err := profiles.Parse("m.yaml", []byte(strings.Replace(validProfile, tc.old, tc.new, 1)))
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error =\n%v\nwant it to contain\n%s", err, tc.want)
			}
		})
	}
}

func TestParseJoinsErrors(t *testing.T) {
	data := strings.NewReplacer("rounds: 2", "rounds: two", "    duration: 1s", "    dureation: 1s", "fail:", "fial:").Replace(validProfile)
	_, err := profiles.Parse("m.yaml", []byte(data))
	want := `m.yaml:14: expected an integer
m.yaml:19: unknown key "dureation" (did you mean "duration"?)
m.yaml:24: unknown key "fial" (did you mean "fail"?)`
	if err == nil || err.Error() != want {
		t.Errorf("error is\n%v\nwant\n%s", err, want)
	}
}

func TestValidateNamesFields(t *testing.T) {
	p := parse(t, validProfile)
	p.Workload.Semaphore, p.Steps[1].Duration = 9000, 0
	err := p.Validate()
	var fieldErr *profiles.FieldError
	if !errors.As(err, &fieldErr) || fieldErr.Field != "workload.io-semaphore" {
		t.Errorf("first FieldError = %v, want workload.io-semaphore", fieldErr)
	}
	if err == nil || !strings.Contains(err.Error(), "steps[1].duration: must be positive") {
		t.Errorf("Validate() = %v, want an error for steps[1].duration", err)
	}
}

func TestStepVariants(t *testing.T) {
	type set = map[string]string
	for _, tc := range []struct {
		name string
		set  set
		want []set
	}{
		{"no parameters", nil, []set{{}}},
		{"one value each", set{"mode": "open", "rate": "5"}, []set{{"mode": "open", "rate": "5"}}},
		{"one list", set{"mode": "open", "io-semaphore": "6, 16"}, []set{{"mode": "open", "io-semaphore": "6"}, {"mode": "open", "io-semaphore": "16"}}},
		{"two lists", set{"a": "1,2", "b": "3,4"}, []set{{"a": "1", "b": "3"}, {"a": "1", "b": "4"}, {"a": "2", "b": "3"}, {"a": "2", "b": "4"}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, profiles.Step{Set: tc.set}.Variants()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestMeasuringTime(t *testing.T) {
	p := parse(t, validProfile)
	p.Steps[0].Set["io-semaphore"] = "4,6,16"
	p.Steps[0].Warmup = profiles.Duration(100 * time.Millisecond)
	p.Steps[1].Rounds = 4
	if got, want := p.MeasuringTime(), 3*2*1100*time.Millisecond+4*500*time.Millisecond; got != want {
		t.Errorf("MeasuringTime() = %v, want %v", got, want)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(validProfile))
	f.Add([]byte("a: &a [*a]\n"))
	f.Add([]byte("steps: &s [{name: a, set: *s}]\n"))
	f.Add([]byte("--- !!binary x"))
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := profiles.Parse("fuzz.yaml", data)
		if err != nil {
			return
		}
		out, err := p.YAML()
		if err != nil {
			t.Fatal(err)
		}
		back, err := profiles.Parse("back.yaml", out)
		if err != nil {
			t.Fatalf("%s\ndoes not parse: %v", out, err)
		}
		if diff := cmp.Diff(p, back); diff != "" {
			t.Fatal(diff)
		}
	})
}

// The number of Raft groups is derived from the workload.
func TestRaftGroups(t *testing.T) {
	for text, want := range map[string]int{
		"streams: 4\n  consumers: 43": 48,
		"streams: 20\n  consumers: 0": 21,
	} {
		p, err := profiles.Parse("m.yaml", []byte(strings.Replace(validProfile, "streams: 1\n  consumers: 0", text, 1)))
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Workload.RaftGroups(); got != want {
			t.Errorf("%q: RaftGroups() = %d, want %d", text, got, want)
		}
	}
}

// Load accepts the ID that a report prints.
func TestLoadVersion(t *testing.T) {
	if p, err := profiles.Load("raft/4"); err != nil || p.ID() != "raft/4" {
		t.Errorf("Load(raft/4) = %v, %v, want ID raft/4", p, err)
	}
	if _, err := profiles.Load("raft/999"); err == nil || !strings.Contains(err.Error(), "which has raft/4") {
		t.Errorf("Load(raft/999) = %v, want an error that names raft/4", err)
	}
	if _, err := profiles.Load("raft/mine.yaml"); err == nil || !strings.Contains(err.Error(), "neither built in nor a file") {
		t.Errorf("Load(raft/mine.yaml) = %v, want a not-found error", err)
	}
}
