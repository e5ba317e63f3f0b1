package runner

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/sys/volume"
)

// A run that never ends, such as a suspended one, does not make another hang.
func TestWaitForOtherRunEnds(t *testing.T) {
	handle := filepath.Join(t.TempDir(), "3")
	if err := os.Symlink("/data/storebench-stuck", handle); err != nil {
		t.Skip(err)
	}
	synctest.Test(t, func(t *testing.T) {
		other := volume.OtherRun{Marker: volume.Marker{RunID: "stuck"}, Handle: handle}
		starts := 0
		begin := time.Now()
		_, err := Runner{MaxWait: time.Minute}.runAlone(t.Context(), func() (*Result, error) {
			starts++
			return nil, &busyError{"/data", []volume.OtherRun{other}}
		})
		if err == nil || !strings.Contains(err.Error(), "run stuck") || starts != 1 || time.Since(begin) != time.Minute {
			t.Errorf("%v after %d starts and %v; want an error that names the run after a minute", err, starts, time.Since(begin))
		}
	})
}

// Runs on different volumes share the memory directory, so each counts the space that the others have claimed.
func TestSpaceOfOtherRuns(t *testing.T) {
	r := mustOpen(t, newTestSession(Runner{MemoryDir: emptyDir(t)}, t.TempDir(), clusterStep("cluster", smallPeer)))
	memory := r.memoryTarget()
	for bytes, fits := range map[int64]bool{1: true, memory.Facts.AvailableBytes: false} {
		err := r.checkSharedSpace(memory, []volume.OtherRun{{Marker: volume.Marker{RunID: "other", Bytes: bytes}}})
		if (err == nil) != fits {
			t.Errorf("beside a run with %d bytes: %v", bytes, err)
		}
	}
}
