//go:build e2e && linux

package storedir

import (
	"bytes"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/simulate/faultfs"
	"storebench/internal/testutil/volumetest"
)

// largeStore returns a store with two streams, each with 16 MiB in blocks of 4 MiB.
func largeStore(t *testing.T) string {
	t.Helper()
	dir, js, stop := startStandalone(t, server.NoCipher)
	defer stop()
	for _, name := range []string{"A", "B"} {
		_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, MaxMsgsPerSubject: 1 << 20})
		must(t, err)
		for n := range 256 {
			_, err := js.Publish(t.Context(), name, bytes.Repeat([]byte{byte(n)}, 64<<10))
			must(t, err)
		}
	}
	return dir
}

func TestDeepReadStopsOnSlowVolume(t *testing.T) {
	volume := volumetest.File(t, faultfs.FileConfig{Backing: largeStore(t), Faults: volumetest.Faults(t, "read 1ms")})
	slowDown := sync.OnceFunc(func() { must(t, volume.SetFaults(volumetest.Faults(t, "read 200ms")...)) })
	store := mustRead(t, volume.Path(), Options{Deep: true, MaxRead: 64 << 20, Progress: func(_, bytes int64) {
		if bytes > 20<<20 { // the second stream is being listed
			slowDown()
		}
	}})
	wantNoProblems(t, store)
	if d := store.Deep; d.Slowdown == nil || d.SkippedBlocks == 0 || d.Records == 0 {
		t.Errorf("got %+v, want a read that stopped early", d)
	}
}
