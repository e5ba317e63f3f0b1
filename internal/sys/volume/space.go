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
	// Pool is what the bytes are of, where that has less left than the file system: ThinPool, LoopPool or QuotaPool.
	Pool string `json:"pool,omitempty"`
	// Inodes is how many more files fit. It means nothing unless InodesKnown:
	// btrfs, for one, has no fixed number.
	Inodes      int64 `json:"inodes"`
	InodesKnown bool  `json:"inodes_known"`
}

// The kinds of pool. A volume takes its blocks from one as it writes, and can promise more than that has.
const (
	// ThinPool is LVM's. When it is full the writes of all its volumes wait, and then fail.
	ThinPool = "thin pool"
	// LoopPool is the file system that holds the sparse file of a loop device.
	LoopPool = "loop file's volume"
	// QuotaPool is the limit of a btrfs subvolume.
	QuotaPool = "quota group"
)

// Available is the word that stands behind Bytes: it says where these are not what df shows.
func (f Free) Available() string {
	if f.Pool != "" {
		return "available in its " + f.Pool
	}
	return "available"
}

// A pool tells the room that it has left; known is false where it does not.
type pool func() (room Free, known bool)

// within is the room of a file system that takes its blocks from pools.
func (f Free) within(pools []pool) (_ Free, allKnown bool) {
	allKnown = true
	for _, ask := range pools {
		room, known := ask()
		if known && room.Bytes < f.Bytes {
			f.Bytes, f.Size, f.Pool = room.Bytes, min(f.Size, room.Size), room.Pool
		}
		allKnown = allKnown && known
	}
	return f, allKnown
}

// FreeSpace asks how much room the volume of dir has left. That of a pool below it counts where it is less.
func FreeSpace(dir string) (Free, error) { return Gauge(dir)() }

// Gauge is FreeSpace for who asks again and again: what the volume stands on is looked up once. On a thin pool
// root starts a program for each answer.
func Gauge(dir string) func() (Free, error) {
	pools := poolsBelow(dir)
	return func() (Free, error) {
		free, err := ownSpace(dir)
		free, _ = free.within(pools)
		return free, err
	}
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
