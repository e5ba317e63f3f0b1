package evaluate

import (
	"fmt"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// Caveats lists what a run cannot show, whatever its verdict.
func Caveats(run *results.Run) []string {
	if run.Cluster != nil {
		return nil // the summary lists them all
	}
	took := run.Ended.Sub(run.Started).Round(100 * time.Millisecond)
	longer := "--duration 10m"
	switch {
	case run.Profile.Soak:
		longer = "a longer --duration"
	case run.Bench != nil:
		longer = "more --rounds and a longer --duration"
	}
	caveats := []string{
		fmt.Sprintf("burst credits, throttling or noisy neighbors that appear only after %v (use %s)", took, longer),
		"a cache that loses acknowledged writes on power loss (use storebench powercut)",
	}
	if written := bytesWritten(run); written > 0 && !run.Profile.Soak {
		caveats = append(caveats, fmt.Sprintf("performance after a cache larger than %s fills: the run wrote only that much", measure.Size(written).Human()))
	}
	if run.Volume.Device.Name == "" {
		caveats = append(caveats, "causes below the file system: this volume has no block device in /proc/diskstats")
	}
	if run.Raft != nil {
		return append(caveats, "the network between servers: the 3-node test cluster ran on this machine and shared its CPUs")
	}
	return append(caveats, "Raft replication: this run used only nats-server's filestore code, without a test cluster")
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
