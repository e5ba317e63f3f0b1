// Package randdata generates test data from which a compressing or deduplicating volume gains nothing.
package randdata

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
)

// Fill overwrites b with new pseudorandom bytes, which are not suitable for secrets. It is safe for concurrent
// use, and neither allocates nor locks. It returns the seed with which Matches recognizes the bytes.
func Fill(b []byte) (seed uint64) {
	seed = rand.Uint64()
	state := seed
	for len(b) >= 8 {
		state += increment
		binary.LittleEndian.PutUint64(b, mix(state))
		b = b[8:]
	}
	for i := range b {
		state += increment
		b[i] = byte(mix(state))
	}
	return seed
}

// Matches reports whether b holds the bytes of the Fill that returned seed.
func Matches(b []byte, seed uint64) bool {
	state := seed
	for len(b) >= 8 {
		state += increment
		if binary.LittleEndian.Uint64(b) != mix(state) {
			return false
		}
		b = b[8:]
	}
	for i := range b {
		state += increment
		if b[i] != byte(mix(state)) {
			return false
		}
	}
	return true
}

// The generator is Wang Yi's wyrand, because those of the standard library are slower than a fast disk.
const increment, mask = 0xa0761d6478bd642f, 0xe7037ed1a0b428db

// mix returns the generator's output in a state.
func mix(state uint64) uint64 {
	high, low := bits.Mul64(state, state^mask)
	return high ^ low
}

// New returns size new pseudorandom bytes.
func New(size int) []byte {
	b := make([]byte, size)
	Fill(b)
	return b
}
