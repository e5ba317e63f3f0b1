package volume

import (
	"math"
	"math/bits"

	"storebench/results/system"
)

// A pool tells the room that it has left; known is false where it does not.
type pool func() (room system.Free, known bool)

// withinPools is the room of a file system that takes its blocks from pools.
func withinPools(f system.Free, pools []pool) (_ system.Free, allKnown bool) {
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
func FreeSpace(dir string) (system.Free, error) { return Gauge(dir)() }

// Gauge is FreeSpace for who asks again and again: what the volume stands on is looked up once. On a thin pool
// root starts a program for each answer.
func Gauge(dir string) func() (system.Free, error) {
	pools := poolsBelow(dir)
	return func() (system.Free, error) {
		free, err := ownSpace(dir)
		free, _ = withinPools(free, pools)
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
