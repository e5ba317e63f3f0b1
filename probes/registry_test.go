package probes

import "testing"

func TestResolve(t *testing.T) {
	for name, want := range map[string]string{
		"StoreMsg": "block-write", "LASTCHECKSUM": "last-checksum", "write_full_state": "full-state", "fsync-parallel": "fsync-parallel", "Raft*": "Raft*",
	} {
		if got := Resolve(name); got != want {
			t.Errorf("Resolve(%q) = %q, want %q", name, got, want)
		}
	}
	for name, probe := range functionProbes {
		if _, err := New(probe); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
