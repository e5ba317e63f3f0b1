package probes_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/measure"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/probes"
)

// A stall is seen whole whether it begins while nothing is measured, or while a step measures and
// leaves the volume idle. Behind what others write a durable write takes long, and is no stall.
func TestCanarySeesStalls(t *testing.T) {
	slowtest.Long(t)
	v := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Dir: t.TempDir()})
	device := []string{filepath.Base(v.Device())}
	for _, test := range []struct {
		name      string
		fault     string
		measuring bool
		least     float64 // seconds that the longest write took
		most      float64
	}{
		{"stall", "stall 1s every 2s", false, .85, 1.5},
		{"stall while a step leaves the volume idle", "stall 1s every 2s", true, .65, 1.5},
		{"the same, and no device is seen", "stall 1500ms every 2s", true, 1, 2},
		{"slow flushes", "flush 60ms", false, .058, .25},
		{"bulk", "bandwidth 30MB/s", false, .002, .5},
	} {
		t.Run(test.name, func(t *testing.T) {
			canary := probes.Canary{Size: probes.CanaryBytes, Every: 50 * time.Millisecond}
			var seen []measure.Round
			device := device
			if strings.Contains(test.name, "no device") {
				device = nil
			}
			env := &probes.Env{Devices: device, Probe: probes.Info{Watchable: true}, Canary: canary.Watch(filepath.Join(v.Path(), "canary"), device, func(r measure.Round) { seen = append(seen, r) })}
			if err := v.SetFaults(slowtest.Faults(t, test.fault)...); err != nil {
				t.Fatal(err)
			}
			if test.measuring {
				defer env.Measure().Stop()
			}
			if test.name == "bulk" {
				if err := os.WriteFile(filepath.Join(v.Path(), "bulk"), make([]byte, 40<<20), 0o600); err != nil {
					t.Fatal(err)
				}
				unix.Sync()
			}
			time.Sleep(2200 * time.Millisecond)
			if err := errors.Join(env.Canary.End(false), v.SetFaults()); err != nil {
				t.Fatal(err)
			}
			all := measure.MergedRounds(seen)
			if longest := all.Max(); longest < test.least || longest > test.most {
				t.Errorf("the longest write took %.3f s, want %v to %v", longest, test.least, test.most)
			}
			if looked := measure.Elapsed(seen); test.name == "stall" && looked < 1.9 {
				t.Errorf("it looked for %.2f s, want all of 2.2", looked)
			}
		})
	}
}
