//go:build e2e && linux

package storedir

import (
	"bytes"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// large makes a real store of 32 MiB of messages in blocks of 4 MiB, 6 of 8 in one stream.
func large(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s, js := run(t, dir, server.NoCipher)
	for _, name := range []string{"A", "B"} {
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name}, MaxMsgsPerSubject: 1 << 20}); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 512 {
		name := "A"
		if n%4 == 0 {
			name = "B"
		}
		if _, err := js.Publish(t.Context(), name, bytes.Repeat([]byte{byte(n)}, 64<<10)); err != nil {
			t.Fatal(err)
		}
	}
	s.Shutdown()
	s.WaitForShutdown()
	return dir
}

// A deep read stops when the volume becomes slow, and accounts for the blocks that it left out.
func TestStopsOnSlowVolume(t *testing.T) {
	volume := volumetest.File(t, faultfs.FileConfig{Backing: large(t), Faults: volumetest.Faults(t, "read 1ms")})
	slowDown := sync.OnceFunc(func() {
		if err := volume.SetFaults(volumetest.Faults(t, "read 200ms")...); err != nil {
			t.Error(err)
		}
	})
	d := read(t, volume.Path(), Options{Deep: true, MaxRead: 64 << 20, Progress: func(_, bytes int64) {
		if bytes > 12<<20 {
			slowDown()
		}
	}}).Deep
	if d.Stopped == nil || d.Left == 0 || d.LeftBytes == 0 || d.Records == 0 || d.Damaged != 0 {
		t.Errorf("got %+v, want a read that stopped early", d)
	}
}
