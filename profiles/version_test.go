package profiles

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A published version such as raft/3 never changes.
func TestPublishedVersions(t *testing.T) {
	for _, p := range embeddedProfiles(t) {
		name := p.Name
		switch known, ok := published[p.versioned()]; {
		case p.Version == 0:
			t.Errorf("profiles/%s.yaml has no version", name)
		case !ok:
			t.Errorf("profiles/%s.yaml: version %d is not published: add %q: %q to published in profiles/version.go", name, p.Version, p.versioned(), p.Hash)
		case known != p.Hash:
			t.Errorf("profiles/%s.yaml differs from the published %s: set its version to %d, and add \"%s/%[3]d\": %[5]q to published in profiles/version.go. Change a hash only if its version was never released.",
				name, p.versioned(), p.Version+1, name, p.Hash)
		}
	}
}

// Load accepts the ID that a report prints.
func TestLoadVersion(t *testing.T) {
	if p, err := Load("raft/3"); err != nil || p.ID() != "raft/3" {
		t.Errorf("Load(raft/3) = %v, %v, want ID raft/3", p, err)
	}
	if _, err := Load("raft/999"); err == nil || !strings.Contains(err.Error(), "which has raft/3") {
		t.Errorf("Load(raft/999) = %v, want an error that names raft/3", err)
	}
	if _, err := Load("raft/mine.yaml"); err == nil || !strings.Contains(err.Error(), "neither built in nor a file") {
		t.Errorf("Load(raft/mine.yaml) = %v, want a not-found error", err)
	}
}

// The hash covers the requirements and nothing else.
func TestHash(t *testing.T) {
	const written = `
name: mine
version: 3
description: Original.
workload: {messages-per-second: 10, message-size: 1KiB, streams: 1, consumers: 0, sync: default, cipher: none, compression: none, io-semaphore: 0}
max-duration: 1m
rounds: 2
steps:
  - {name: one, probe: fsync, set: {size: 1KiB, concurrency: 4}, duration: 1s}
  - {name: two, probe: block-write, duration: 1s}
thresholds:
  - {fail: fsync.p99 < 10ms, why: too slow}
  - {warn: block_write.p99 < 10ms, why: too slow}
`
	before := mustParseProfile(t, written)
	for _, tc := range []struct {
		name, old, new string
		same           bool
	}{
		{"a comment", "max-duration: 1m", "max-duration: 1m # enough", true},
		{"the description", "Original.", "Changed.", true},
		{"the name and the version", "name: mine\nversion: 3", "name: other", true},
		{"a rationale", "why: too slow", "why: it stalls", true},
		{"the order of keys", "size: 1KiB, concurrency: 4", "concurrency: 4, size: 1KiB", true},
		{"threshold formatting", "fsync.p99 < 10ms", "fsync.p99<0.01s", true},
		{"the workload", "streams: 1", "streams: 2", false},
		{"a parameter", "concurrency: 4", "concurrency: 5", false},
		{"the rounds", "rounds: 2", "rounds: 3", false},
		{"a step's duration", "concurrency: 4}, duration: 1s", "concurrency: 4}, duration: 2s", false},
		{"a threshold value", "fsync.p99 < 10ms", "fsync.p99 < 11ms", false},
		{"a condition", "{warn:", "{when: sync=always, warn:", false},
		{"a level", "{warn:", "{fail:", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			after := strings.Replace(written, tc.old, tc.new, 1)
			if after == written {
				t.Fatalf("%q is not in the profile", tc.old)
			}
			if got := mustParseProfile(t, after).Hash == before.Hash; got != tc.same {
				t.Errorf("hash unchanged = %v, want %v", got, tc.same)
			}
		})
	}
}

func mustParseProfile(t *testing.T, text string) *Profile {
	t.Helper()
	p, err := Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A modified copy of a built-in profile is marked as changed.
func TestCopiedProfile(t *testing.T) {
	text, err := os.ReadFile("raft.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct{ old, new, want string }{
		"unchanged":             {"", "", "raft/3"},
		"new description":       {"description: >-", "description: >-\n  Ours.", "raft/3"},
		"new workload":          {"streams: 4", "streams: 5", "raft/3 with changes"},
		"new name, unversioned": {"name: raft\nversion: 3", "name: ours", "ours"},
		"new name, versioned":   {"name: raft", "name: ours", "ours/3"},
	} {
		path := filepath.Join(t.TempDir(), "mine.yaml")
		if err := os.WriteFile(path, []byte(strings.Replace(string(text), tc.old, tc.new, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := Load(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.ID(); got != tc.want {
			t.Errorf("%s: ID() = %s, want %s", name, got, tc.want)
		}
	}
}
