//go:build e2e && linux

package measure

import (
	"os"
	"testing"
	"time"
)

// TestServersUseCPUs: what a server of the volume uses stands in the context, and keeps nobody
// from a CPU who is the machine's.
func TestServersUseCPUs(t *testing.T) {
	stop := StartJitterMonitor(Servers{Processes: []int{os.Getpid()}, Threads: []string{"no-such-device"}}, nil)
	defer stop()
	c := StartContext(nil)
	used := ownSeconds()
	for began := time.Now(); time.Since(began) < 250*time.Millisecond; { // use a CPU, as far as there is one
	}
	used = ownSeconds() - used
	got, took := c.Lap()
	volume := got.CPU.Volume * took.Seconds() * float64(c.start.cpu.processors)
	if volume < 0.8*used || volume > 1.2*used+0.01 {
		t.Errorf("the server used %.3f s, and %.3f s are told", used, volume)
	}
}
