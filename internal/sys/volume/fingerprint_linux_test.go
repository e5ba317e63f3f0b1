package volume

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestSerials(t *testing.T) {
	sys := t.TempDir()
	for file, serial := range map[string]string{
		"vda/serial": "vol-1", "nvme0n1/device/serial": "S4X", "nvme0n1/wwid": "eui.1", "sda/device/wwid": "naa.5", "cciss!c0d0/serial": "\n",
	} {
		path := filepath.Join(sys, "block", file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(serial+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got := kernel{sys: sys}.serials(strings.Fields("vda1 vda sda nvme0n1 cciss/c0d0 loop0 vda"))
	if want := []string{"S4X", "naa.5", "vol-1"}; !slices.Equal(got, want) {
		t.Errorf("serials %q, want %q", got, want)
	}
}

func TestSameFingerprint(t *testing.T) {
	one, disk := Fingerprint{UUID: "u"}, Fingerprint{UUID: "u", Serials: []string{"a"}}
	for _, tt := range []struct {
		name        string
		a, b        Fingerprint
		same, known bool
	}{
		{"both unknown", Fingerprint{}, Fingerprint{}, false, false},
		{"UUID missing", disk, Fingerprint{Serials: []string{"a"}}, false, false},
		{"serial number missing", disk, one, true, true},
		{"identical", disk, disk, true, true},
		{"copied to another disk", disk, Fingerprint{UUID: "u", Serials: []string{"b"}}, false, true},
		{"reformatted", one, Fingerprint{UUID: "v"}, false, true},
	} {
		if same, known := tt.a.Same(tt.b); same != tt.same || known != tt.known {
			t.Errorf("%s: Same() = %v, %v; want %v, %v", tt.name, same, known, tt.same, tt.known)
		}
	}
}
