//go:build e2e && linux

package sampling

import (
	"os"
	"testing"
	"time"
)

// The CPU time of a volume's server appears in CPU.Volume.
func TestVolumeServerCPU(t *testing.T) {
	stop := StartMonitor(VolumeServers{Processes: []int{os.Getpid()}, Threads: []string{"no-such-device"}})
	defer stop()
	c := StartSampler("")
	used := ownCPUSeconds()
	for began := time.Now(); time.Since(began) < 250*time.Millisecond; { // spin
	}
	used = ownCPUSeconds() - used
	got, took := c.Lap()
	volume := got.CPU.Volume * took.Seconds() * float64(c.start.cpu.processors)
	if volume < 0.8*used || volume > 1.2*used+0.01 {
		t.Errorf("the server used %.3f s, and %.3f s were reported", used, volume)
	}
}
