package faultfs

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// Random writes, commits and rollbacks must match a model of two byte slices.
func TestDiskMatchesModel(t *testing.T) {
	const length = 80 * blockSize
	rng := rand.New(rand.NewPCG(1, 2))
	live, durable := make([]byte, length), make([]byte, length)
	d, err := newDisk(length, true)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]byte, length)
	for step := range 800 {
		switch action := rng.IntN(20); {
		case action == 0:
			d.rollback()
			copy(live, durable)
		case action < 4:
			d.commit()
			copy(durable, live)
		default:
			// Loop devices write whole sectors.
			off := rng.Int64N(length/512) * 512
			p := make([]byte, min(length-off, 512*(1+rng.Int64N(200))))
			if action < 18 { // else zeros
				for i := range p {
					p[i] = byte(rng.Uint32())
				}
			}
			d.writeAt(p, off)
			copy(live[off:], p)
		}
		d.readAt(got, 0)
		if !bytes.Equal(got, live) {
			t.Fatalf("step %d: disk contents differ from the model", step)
		}
	}
}
