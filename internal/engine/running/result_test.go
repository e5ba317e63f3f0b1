package running

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/engine"
	"storebench/internal/profiles"
)

// A threshold of the user's profile is evaluated, or named in a note.
func TestThresholdsOfProfile(t *testing.T) {
	p, err := profiles.Parse("mine.yaml", []byte(`name: mine
extends: raft
thresholds: [{warn: publish_ack.max < 1s}, {fail: server_silence < 9s}, {fail: fsync.p99 < 20ms}]`))
	if err != nil {
		t.Fatal(err)
	}
	run, err := newRun(engine.Request{Profile: p}, MinDuration)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, threshold := range run.Thresholds {
		got = append(got, fmt.Sprint(threshold.Level, " ", threshold))
	}
	for _, want := range []string{"warn publish_ack.max < 1s", "fail publish_ack.max < 2s", "fail server_silence < 9s"} {
		if !slices.Contains(got, want) {
			t.Errorf("thresholds = %q, want %q among them", got, want)
		}
	}
	if len(run.Notes) != 1 || !strings.HasSuffix(run.Notes[0], ": fsync.p99") {
		t.Errorf("notes = %q, want one about fsync.p99", run.Notes)
	}
}
