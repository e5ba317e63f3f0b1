package evaluate

import (
	"fmt"

	"storebench/results"
	"storebench/results/measure"
)

// explainCPUQuota says of a limit that a lack of CPU left open how many CPUs its step needs, where a quota
// held that back: three servers and their clients in a container of one CPU run into its quota.
// That is not the volume's fault, and who runs it can change it.
func explainCPUQuota(f *results.Finding, run *results.Run, rounds []measure.Round) {
	needed := cpusNeeded(run, rounds)
	if needed == 0 {
		return
	}
	addReason(f, "a CPU quota held this step back, which needs at least %.1f CPUs", needed)
	f.Change = fmt.Sprintf("give this run at least %.1f CPUs", cpusNeeded(run, run.Rounds()))
	if granted := run.Host.Limits; granted != nil && granted.CPUs > 0 {
		f.Change += fmt.Sprintf("; its quota grants %.3g", granted.CPUs)
	}
}

// cpusNeeded is how many CPUs rounds need at least that a quota held back: those that they used,
// and the time for which their threads were kept from running. It is 0 where no quota did so.
func cpusNeeded(run *results.Run, rounds []measure.Round) (most float64) {
	for _, r := range rounds {
		if c := r.Context.CPU; c != nil && c.Throttled >= measure.CPULittle {
			most = max(most, c.Own*float64(run.Host.CPUs)+c.Throttled)
		}
	}
	return most
}

// nearLimit is the share of a cgroup's limit that a device must do for the limit to hold requests back:
// a round also has moments without any. Of a limit below the device it must do atLimit: nothing else tells
// that from a disk which can do no more.
const (
	nearLimit = 0.5
	atLimit   = 0.9
)

// ioLimit is the limit of a cgroup that some rounds came near to, in words; empty where there is none. It is
// on the device that they watched, or on one below that: systemd sets it on the disk below a logical volume.
func ioLimit(run *results.Run, rounds []measure.Round) (words string, below bool) {
	for _, r := range rounds {
		d := r.Context.Device
		if d == nil {
			continue
		}
		names := []string{d.Name}
		if d.Name == run.Volume.Device.Name {
			names = run.Volume.Devices()
		}
		for _, name := range names {
			share := nearLimit
			if name != d.Name {
				share = atLimit
			}
			near := func(done uint64, most int64) bool { return most > 0 && float64(done) >= share*float64(most)*r.Elapsed }
			if l := run.Host.Limits.On(name); l != nil &&
				(near(d.Reads, l.Reads) || near(d.Writes, l.Writes) || near(d.ReadBytes, l.ReadBytes) || near(d.WrittenBytes, l.WriteBytes)) {
				return fmt.Sprintf("a cgroup lets this run do no more on %s than %s", l.Name, results.FormatIOLimit(*l)), name != d.Name
			}
		}
	}
	return "", false
}
