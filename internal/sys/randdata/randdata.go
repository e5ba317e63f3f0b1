// Package randdata generates test data from which a compressing or deduplicating volume gains nothing.
package randdata

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
)

// Fill overwrites b with new pseudorandom bytes, which are not suitable for secrets. It is safe for concurrent
// use, and neither allocates nor locks.
//
// The generator is Wang Yi's wyrand, because those of the standard library are slower than a fast disk.
func Fill(b []byte) {
	const increment, mask = 0xa0761d6478bd642f, 0xe7037ed1a0b428db
	state := rand.Uint64()
	for len(b) >= 8 {
		state += increment
		high, low := bits.Mul64(state, state^mask)
		binary.LittleEndian.PutUint64(b, high^low)
		b = b[8:]
	}
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
}

// New returns size new pseudorandom bytes.
func New(size int) []byte {
	b := make([]byte, size)
	Fill(b)
	return b
}
