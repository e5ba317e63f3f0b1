package powerloss

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"storebench/internal/sys/volume"
	"storebench/results/system"
)

// TestDurability checks that a result applies only to the volume that was tested.
func TestDurability(t *testing.T) {
	on := volume.Fingerprint{UUID: "one", Serials: []string{"disk"}}
	cut := func(s Status, day int) TestResult {
		return TestResult{Status: s, Started: time.Date(2026, 12, day, 10, 0, 0, 0, time.UTC)}
	}
	for _, tt := range []struct {
		name        string
		fingerprint volume.Fingerprint
		cuts        []TestResult
		state       system.DurabilityState
		reason      string
	}{
		{"passed", on, []TestResult{cut(Intact, 3), cut(Intact, 22), cut(Inconclusive, 23)}, system.DurabilityTested, "2 power loss tests passed, last on 2026-12-22"},
		{"single test", on, []TestResult{cut(Intact, 3)}, system.DurabilityTested, "1 power loss test passed, last on 2026-12-03"},
		{"reset", on, []TestResult{cut(Intact, 3), {Status: Intact, Cache: "retained"}}, system.DurabilityTested, "last on 2026-12-03; 1 did not test the device cache"},
		{"no date", on, []TestResult{{Status: Intact}}, system.DurabilityTested, "1 power loss test passed"},
		{"lost", on, []TestResult{cut(Intact, 22), cut(Lost, 3)}, system.NotDurable, "1 of 2 power loss tests lost acknowledged data, last on 2026-12-22"},
		{"inconclusive", on, []TestResult{cut(Inconclusive, 3)}, "", "all tests were inconclusive"},
		{"another file system", volume.Fingerprint{UUID: "two"}, []TestResult{cut(Lost, 3)}, "", "on another file system or disk"},
		{"another disk", volume.Fingerprint{UUID: "one", Serials: []string{"copy"}}, []TestResult{cut(Intact, 3)}, "", "on another file system or disk"},
		{"no UUID", volume.Fingerprint{}, []TestResult{cut(Intact, 3)}, "", "its file system reports no UUID"},
	} {
		got, err := (&Result{Volume: on, Tests: tt.cuts}).Durability(tt.fingerprint)
		if err != nil {
			got.Reason = err.Error()
		}
		if got.State != tt.state || !strings.HasSuffix(got.Reason, tt.reason) {
			t.Errorf("%s: Durability() = %+v, want %s: %s", tt.name, got, tt.state, tt.reason)
		}
	}
}

func TestReadResult(t *testing.T) {
	write := func(text string) string {
		path := filepath.Join(t.TempDir(), "result")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	text, err := json.Marshal(Result{Format: FormatVersion, Tests: []TestResult{{Status: Intact}}})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := ReadResult(write(string(text))); err != nil || len(r.Tests) != 1 {
		t.Errorf("ReadResult() = %+v, %v; want 1 test", r, err)
	}
	for _, other := range []string{"", "{}", `{"powercut":2}`, `{"schema":2,"tool":{"name":"storebench"}}`, "eb400587 {}", string(text[:20])} {
		if _, err := ReadResult(write(other)); err == nil || !strings.Contains(err.Error(), "not a result of storebench powercut verify") {
			t.Errorf("ReadResult(%q) = %v, want a format error", other, err)
		}
	}
}
