package volume

import (
	"math"
	"math/bits"
)

// Free is the room that a volume has left for us.
type Free struct {
	// Bytes leaves out what is reserved for root.
	Bytes int64 `json:"bytes"`
	// Size is that of the whole volume in bytes, as it is now: some grow while in use.
	Size int64 `json:"size_bytes"`
	// OfPool says that the bytes are those of the thin pool below the volume, which has less left than the file system.
	OfPool bool `json:"of_thin_pool,omitempty"`
	// Inodes is how many more files fit. It means nothing unless InodesKnown:
	// btrfs, for one, has no fixed number.
	Inodes      int64 `json:"inodes"`
	InodesKnown bool  `json:"inodes_known"`
}

// Available is the word that stands behind Bytes: it says where these are not what df shows.
func (f Free) Available() string {
	if f.OfPool {
		return "available in its thin pool"
	}
	return "available"
}

// times multiplies without overflow: some network file systems report more
// than 2^63 bytes.
func times(count, unit uint64) int64 {
	high, low := bits.Mul64(count, unit)
	if high != 0 || low > math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(low)
}
