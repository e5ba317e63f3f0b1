package powercut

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

// TestPersistence checks that a result applies only to the volume that it was made on.
func TestPersistence(t *testing.T) {
	on := volume.Fingerprint{UUID: "one", Serials: []string{"disk"}}
	cut := func(s Status, day int) Cut {
		return Cut{Status: s, Started: time.Date(2026, 12, day, 10, 0, 0, 0, time.UTC)}
	}
	for _, tt := range []struct {
		name  string
		here  volume.Fingerprint
		cuts  []Cut
		state system.DurabilityState
		says  string
	}{
		{"kept", on, []Cut{cut(Kept, 3), cut(Kept, 22), cut(Untested, 23)}, system.DurabilityTested, "2 power cuts lost nothing, last on 2026-12-22"},
		{"one", on, []Cut{cut(Kept, 3)}, system.DurabilityTested, "1 power cut lost nothing, last on 2026-12-03"},
		{"a reset", on, []Cut{cut(Kept, 3), {Status: Kept, Cache: "kept"}}, system.DurabilityTested, "last on 2026-12-03; 1 did not test the device's cache"},
		{"no date", on, []Cut{{Status: Kept}}, system.DurabilityTested, "1 power cut lost nothing"},
		{"lost", on, []Cut{cut(Kept, 22), cut(Lost, 3)}, system.NotDurable, "1 of 2 power cuts lost acknowledged data, last on 2026-12-22"},
		{"untested", on, []Cut{cut(Untested, 3)}, "", "none of them tested anything"},
		{"another file system", volume.Fingerprint{UUID: "two"}, []Cut{cut(Lost, 3)}, "", "on another file system or disk"},
		{"another disk", volume.Fingerprint{UUID: "one", Serials: []string{"copy"}}, []Cut{cut(Kept, 3)}, "", "on another file system or disk"},
		{"no UUID", volume.Fingerprint{}, []Cut{cut(Kept, 3)}, "", "its file system shows no UUID"},
	} {
		got, err := (&Result{Volume: on, Cuts: tt.cuts}).Durability(tt.here)
		if err != nil {
			got.Reason = err.Error()
		}
		if got.State != tt.state || !strings.HasSuffix(got.Reason, tt.says) {
			t.Errorf("%s: %+v, want %s: %s", tt.name, got, tt.state, tt.says)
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
	text, err := json.Marshal(Result{Format: formatVersion, Cuts: []Cut{{Status: Kept}}})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := ReadResult(write(string(text))); err != nil || len(r.Cuts) != 1 {
		t.Errorf("%+v, %v", r, err)
	}
	for _, other := range []string{"", "{}", `{"powercut":2}`, `{"schema":2,"tool":{"name":"storebench"}}`, "eb400587 {}", string(text[:20])} {
		if _, err := ReadResult(write(other)); err == nil || !strings.Contains(err.Error(), "no result of storebench powercut verify") {
			t.Errorf("%q: %v", other, err)
		}
	}
}
