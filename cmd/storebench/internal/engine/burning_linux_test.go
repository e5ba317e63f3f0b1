package engine_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/internal/volume"
)

// TestVolumeThatNeedsTheCPUs: the CPU time that a volume's server uses is told of each round, and not
// as somebody else's. That it excuses nothing is a rule of internal/measure.
func TestVolumeThatNeedsTheCPUs(t *testing.T) {
	t.Parallel()
	const burnt = 25 * time.Millisecond // of each flush
	volume := slowtest.File(t, slowvolume.FileConfig{Dir: t.TempDir(), Faults: slowtest.Faults(t, "fsync burn "+burnt.String())})
	doc := filepath.Join(t.TempDir(), "run.json")
	programtest.Run(t, "check", volume.Path(), "--profile", "quick", "--probe", "fsync", "--skip", "fsync-sequential", "--duration", "30s", "-o", "json="+doc)
	run, rounds := programtest.Document(t, doc), 0
	for _, m := range run.Measurements() {
		for _, r := range m.Rounds {
			rounds++
			// The last flush may end after the round.
			least := float64(r.Distribution.Count()-1) * burnt.Seconds() / r.Elapsed / float64(runtime.NumCPU())
			if c := r.Context.CPU; c.Volume < 0.8*least {
				t.Errorf("the volume's server used %.1f %% of the CPUs, want %.1f %% at least", 100*c.Volume, 100*least)
			}
		}
	}
	if rounds == 0 {
		t.Error("no round")
	}
}

// TestServersOfAVolume: of a file system on a loop device, whose file a process serves, both the
// process and the device's kernel threads do the volume's work.
func TestServersOfAVolume(t *testing.T) {
	facts, err := volume.Inspect(slowtest.Block(t, slowvolume.BlockConfig{}).Path())
	if err != nil {
		t.Fatal(err)
	}
	processes, threads := facts.Servers()
	if !slices.Contains(threads, facts.Device.Name) {
		t.Errorf("kernel threads of %v, want those of %s", threads, facts.Device.Name)
	}
	for _, pid := range processes {
		if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); err != nil || !strings.HasPrefix(string(name), "slowvolume-server") {
			t.Errorf("process %d serves the volume: %q, %v", pid, name, err)
		}
	}
	if len(processes) != 1 {
		t.Errorf("processes %v serve the volume, want one", processes)
	}
}
