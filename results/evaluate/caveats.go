package evaluate

import (
	"fmt"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Caveats lists what a run cannot show of its volume, however well it went.
func Caveats(run *results.Run) []string {
	took := run.Ended.Sub(run.Started).Round(100 * time.Millisecond)
	longer := "--duration 10m measures"
	switch {
	case run.Profile.Steady:
		longer = "a longer --duration measures"
	case run.Bench != nil:
		longer = "more --rounds and a longer --duration measure"
	}
	unseen := []string{
		fmt.Sprintf("burst credits, throttling or neighbours that show only after more than %v (%s longer)", took, longer),
		"a cache that loses acknowledged flushes in a power cut (docs/limits.md)",
	}
	if written := bytesWritten(run); written > 0 && !run.Profile.Steady {
		unseen = append(unseen, fmt.Sprintf("what the volume does once a cache of more than %s is full: the device wrote no more while something was measured", measure.Size(written).Human()))
	}
	if run.Volume.Device.Name == "" {
		unseen = append(unseen, "the device: this volume has no block device in /proc/diskstats, so no cause below the file system can be named")
	}
	if !run.Observed(func(c measure.Context) bool { return c.Withheld != nil }) {
		unseen = append(unseen, "at which moments this process had no CPU: no slow operation could be excused by it")
	}
	if run.Raft != nil {
		return append(unseen, "the network between servers: the three servers of the Raft groups ran on this machine and shared its CPUs")
	}
	return append(unseen, "a real Raft group: this run used only nats-server's disk code")
}

// bytesWritten is how many bytes the device wrote in all rounds: the metrics of one share its start, and what ran
// beside them saw the same bytes.
func bytesWritten(run *results.Run) (all uint64) {
	rounds := map[int64]uint64{}
	for step, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if d := r.Context.Device; d != nil && !step.Beside {
				rounds[r.Start.UnixNano()] = max(rounds[r.Start.UnixNano()], d.WrittenBytes)
			}
		}
	}
	for _, bytes := range rounds {
		all += bytes
	}
	return all
}
