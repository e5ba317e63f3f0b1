package volume

import (
	"slices"
	"strings"
)

// Fingerprint identifies a volume regardless of where it is mounted. Unknown fields are empty.
type Fingerprint struct {
	// UUID is the file system's UUID.
	UUID string `json:"uuid,omitempty"`
	// Serials are the serial numbers of the underlying disks.
	Serials []string `json:"serials,omitempty"`
}

// Same reports whether both describe the same file system on the same disks. known is false if
// either has no UUID.
func (p Fingerprint) Same(other Fingerprint) (same, known bool) {
	if p.UUID == "" || other.UUID == "" {
		return false, false
	}
	seen := len(p.Serials) > 0 && len(other.Serials) > 0
	return p.UUID == other.UUID && (!seen || slices.Equal(p.Serials, other.Serials)), true
}

func (p Fingerprint) String() string {
	text := "file system " + p.UUID
	if len(p.Serials) > 0 {
		text += " on disk " + strings.Join(p.Serials, ", ")
	}
	return text
}
