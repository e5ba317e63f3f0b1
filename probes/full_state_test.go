package probes

import (
	"testing"

	"storebench/results/measure"
)

// The state grows with the subjects. Without them it is about as small as in the outage, where it had 71 to
// 73 bytes.
func TestFullStateSize(t *testing.T) {
	stores := Stores{Server: OneGroup().Server, Streams: 1, Size: 1 << 10}
	size := func(p Probe) float64 { return runBriefly(t, p).Readings(measure.StateSize).Median() }
	minimal := size(&WriteFullStateStall{stores})
	if minimal < 50 || minimal > 80 {
		t.Errorf("one block, no subject: %v bytes, want 50 to 80", minimal)
	}
	if got := size(&WriteFullState{stores}); got < minimal+stateSubjects {
		t.Errorf("%d subjects: %v bytes, want at least a byte for each more than %v", stateSubjects, got, minimal)
	}
}

// The space for streams of large messages is bounded by their max_bytes.
func TestFullStateFootprint(t *testing.T) {
	stores := Stores{Streams: 64, Size: 1 << 20}
	if got, most := (&WriteFullState{stores}).Info().Footprint.Bytes, int64(64*20<<20); got > most {
		t.Errorf("footprint = %d bytes, want at most %d", got, most)
	}
}
