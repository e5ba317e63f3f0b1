package results

import (
	"fmt"
	"time"

	"storebench/internal/measure"
)

// Unseen lists what a run cannot show of its volume, however well it went.
func Unseen(run *Run) []string {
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
	if written := run.written(); written > 0 && !run.Profile.Steady {
		unseen = append(unseen, fmt.Sprintf("what the volume does once a cache of more than %s is full: the device wrote no more while something was measured", measure.Size(written).Human()))
	}
	if run.Volume.Device.Name == "" {
		unseen = append(unseen, "the device: this volume has no block device in /proc/diskstats, so no cause below the file system can be named")
	}
	if !run.observed(func(c measure.Context) bool { return c.Withheld != nil }) {
		unseen = append(unseen, "at which moments this process had no CPU: no slow operation could be excused by it")
	}
	if run.Raft != nil {
		return append(unseen, "the network between servers: the three servers of the Raft groups ran on this machine and shared its CPUs")
	}
	return append(unseen, "a real Raft group: this run used only nats-server's disk code")
}

// written is how many bytes the device wrote in all rounds: the metrics of one share its start, and what ran
// beside them saw the same bytes.
func (run *Run) written() (all uint64) {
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

// HasPressure says whether the kernel told how long tasks waited for CPUs, memory and I/O (PSI).
func (run *Run) HasPressure() bool {
	return run.observed(func(c measure.Context) bool { return c.Pressure != nil })
}

// observed says whether something is known of the machine in every round with latencies.
func (run *Run) observed(is func(measure.Context) bool) bool {
	for _, m := range run.Measurements() {
		for _, r := range m.Rounds {
			if r.Distribution != nil && !is(r.Context) {
				return false
			}
		}
	}
	return true
}
