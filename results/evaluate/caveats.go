package evaluate

import (
	"fmt"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Caveats lists what a run cannot show, whatever its verdict.
func Caveats(run *results.Run) []string {
	took := run.Ended.Sub(run.Started).Round(100 * time.Millisecond)
	longer := "--duration 10m measures"
	switch {
	case run.Profile.Soak:
		longer = "a longer --duration measures"
	case run.Bench != nil:
		longer = "more --rounds and a longer --duration measure"
	}
	caveats := []string{
		fmt.Sprintf("burst credits, throttling or neighbours that show only after more than %v (%s longer)", took, longer),
		"a cache that loses acknowledged writes on power loss (docs/limits.md)",
	}
	if written := bytesWritten(run); written > 0 && !run.Profile.Soak {
		caveats = append(caveats, fmt.Sprintf("performance once a cache of more than %s is full: the measurements wrote no more than that", measure.Size(written).Human()))
	}
	if run.Volume.Device.Name == "" {
		caveats = append(caveats, "the device: this volume has no block device in /proc/diskstats, so no cause below the file system can be named")
	}
	if !run.Observed(func(c measure.Context) bool { return c.CPUWait != nil }) {
		caveats = append(caveats, "when this process waited for a CPU, so no slow operation could be attributed to that")
	}
	if run.Raft != nil {
		return append(caveats, "the network between servers: the three servers of the Raft groups ran on this machine and shared its CPUs")
	}
	return append(caveats, "a real Raft group: this run used only nats-server's disk code")
}

// bytesWritten returns the bytes that the device wrote during all rounds. It counts each round
// once: its metrics share a start time, and the canary saw the same bytes.
func bytesWritten(run *results.Run) (all uint64) {
	rounds := map[int64]uint64{}
	for step, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if d := r.Context.Device; d != nil && !step.Background {
				rounds[r.Start.UnixNano()] = max(rounds[r.Start.UnixNano()], d.WrittenBytes)
			}
		}
	}
	for _, bytes := range rounds {
		all += bytes
	}
	return all
}
