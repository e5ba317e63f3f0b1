package volume

import (
	"slices"
	"strings"
)

// Fingerprint tells a volume from all others, under whatever name and on whatever machine it
// is mounted. What cannot be seen is empty.
type Fingerprint struct {
	// UUID is that of the file system: a new one has another.
	UUID string `json:"uuid,omitempty"`
	// Serials are the serial numbers of the disks below it.
	Serials []string `json:"serials,omitempty"`
}

// Same says whether both are known to be one file system on one disk. known is false where
// one of them has no UUID.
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
