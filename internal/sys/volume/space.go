package volume

import (
	"math"
	"math/bits"

	"storebench/results/system"
)

// A pool returns the free space of storage beneath a file system. known is false if it is
// unavailable.
type pool func() (free system.Free, known bool)

// limitByPools limits a file system's free space to that of its pools.
func limitByPools(f system.Free, pools []pool) (_ system.Free, allKnown bool) {
	allKnown = true
	for _, p := range pools {
		free, known := p()
		if known && free.Bytes < f.Bytes {
			f.Bytes, f.Size, f.Pool = free.Bytes, min(f.Size, free.Size), free.Pool
		}
		allKnown = allKnown && known
	}
	return f, allKnown
}

// FreeSpace returns the free space of the volume of dir, or of an underlying pool if that has less.
func FreeSpace(dir string) (system.Free, error) { return FreeSpaceFunc(dir)() }

// FreeSpaceFunc returns a function like FreeSpace that looks up the pools only once. As root on a thin
// pool, each call runs dmsetup.
func FreeSpaceFunc(dir string) func() (system.Free, error) {
	pools := poolsBelow(dir)
	return func() (system.Free, error) {
		free, err := fileSystemSpace(dir)
		free, _ = limitByPools(free, pools)
		return free, err
	}
}

// saturatingMul multiplies without overflow. Some network file systems report more than 2^63 bytes.
func saturatingMul(count, unit uint64) int64 {
	high, low := bits.Mul64(count, unit)
	if high != 0 || low > math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(low)
}
