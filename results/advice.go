package results

import (
	"storebench/results/cause"
	"storebench/results/measure"
)

// FixFor returns the usual fix for a cause.
func FixFor(name cause.Name) string { return advice[name] }

var advice = map[cause.Name]string{
	cause.Slots:      "raise max_concurrent_io (nats-server 2.12.14, 2.14.4 and later default to 4096), or put fewer Raft groups on this volume",
	cause.Device:     "use a volume with lower fsync latency (more provisioned IOPS, or a local SSD), or put fewer streams and consumers on it",
	cause.Throttle:   "raise the I/O limit: the cgroup's io.max, or the IOPS limit of the pod, virtual machine or storage class",
	cause.Blocked:    "find what blocks writes while the device is idle: a snapshot or backup that freezes the file system, or a virus scanner",
	cause.CPU:        "run it again on an idle machine, or with a higher CPU limit",
	cause.Memory:     "run it again on a machine with free memory, or with a higher memory limit",
	cause.FileSystem: "put the store directory on a block device with an in-kernel file system, such as ext4 or XFS",
	cause.Network:    "put the store directory on a local or block volume, not on a network file system",
	cause.Part:       "find out what the largest part is used for, and reduce it",
	cause.Unknown:    "run it again with a longer --duration, and inspect the rounds with --verbose",
}

// ruleAdvice is the fix for each rule about the run, whatever the cause.
var ruleAdvice = map[string]string{
	RulePersistence: "use a persistent volume, or remove the mount option that disables durability",
	RuleFakeSync:    "test the volume with storebench powercut, and find out which cache acknowledges writes: the hypervisor's, a controller's, or one that a mount option enables",
	RulePace:        "plan with the results after the slowdown, and run again with a --duration longer than the burst credits last",
	RuleCliff:       "use a volume whose baseline performance is sufficient without burst credits",
	RuleHang:        "find out why I/O hung: check the kernel log (dmesg) and the storage behind the volume",
	RuleIOError:     "check the kernel log (dmesg) for I/O errors, and whether the file system was remounted read-only",
	RuleToolError:   "fix the error and run it again",
	RuleFreeSpace:   "free space on the volume, or use a larger one, and run it again",
	RuleLiveImpact:  "run it on a volume of the same type without live data, or at off-peak hours",
	RuleStall:       "run it again now with a longer --duration: a volume that was idle is awake, and one that stalls will stall again",
	RuleBaseline:    "see all metrics with storebench compare BASELINE RUN; if the change is expected, use this run as the new baseline",
	RuleInterrupted: "run it again and let it finish",
}

// Advice is what an operator can do about the finding. It is empty where the limit is met.
func (f Finding) Advice() string {
	rule, known := ruleAdvice[f.Name]
	switch {
	case f.Status == Pass:
		return ""
	case f.Name == RuleHang && f.Cause != nil && (f.Cause.Name == cause.Throttle || f.Cause.Name == cause.Blocked): // no log tells of these
		return advice[f.Cause.Name]
	case f.Change != "":
		return f.Change
	case known:
		return rule
	case f.Cause != nil && f.Cause.Name == cause.Device && f.Unit == measure.BytesPerSecond:
		return "use a volume with more throughput (more provisioned MB/s, or a local SSD), or lower the message rate or size"
	case f.Cause != nil:
		return advice[f.Cause.Name]
	case f.Undecided:
		return "run it again with a longer --duration on an idle machine"
	}
	return "run it again; if it stays inconclusive, see the reasons with --verbose"
}

// OwnAdvice says whether what to do follows from the finding's rule, whatever else is wrong with its step.
func (f Finding) OwnAdvice() bool { return ruleAdvice[f.Name] != "" }
