package results

import (
	"storebench/internal/cause"
	"storebench/internal/measure"
)

// advice is what an operator can do about each cause.
var advice = map[cause.Name]string{
	cause.Slots:      "give the server more I/O slots: max_concurrent_io, or a nats-server from 2.12.14 or 2.14.4 on, whose default is 4,096; or put fewer Raft groups on this volume",
	cause.Device:     "take a volume whose device flushes faster (more provisioned IOPS, a local disk, a cache that survives a power cut), or put fewer streams and Raft groups on it",
	cause.Throttle:   "raise what holds the requests back: the io.max of the cgroup, the IOPS limit of the pod, the virtual machine or the storage class",
	cause.Blocked:    "find what stops writes while the device is idle: a snapshot or a backup that freezes the file system (fsfreeze, LVM, a guest agent), or a virus scanner",
	cause.CPU:        "run it again on a quiet machine, or with a higher CPU limit",
	cause.Memory:     "run it again on a machine with free memory, or with a higher memory limit",
	cause.FileSystem: "put the store directory on a file system that the kernel itself serves from a block device, such as ext4 or xfs",
	cause.Network:    "put the store directory on a local or block volume; the latency of a network file system is its network's and its server's",
	cause.Part:       "find out what the largest part is for, and ask less of it",
	cause.Unknown:    "run it again with a longer --duration, and look at the rounds with --verbose",
}

// ruleAdvice is what an operator can do about what no limit asks, whatever its cause.
var ruleAdvice = map[string]string{
	persistenceRule: "take a volume that keeps what it acknowledged, or mount it without the option that turns that off",
	doubtRule: "cut the power of the machine (not of the guest alone) during storebench powercut write, and see whether all that was acknowledged is there; " +
		"also find out which cache acknowledges the writes: the hypervisor's, a controller's without a battery, or one that a mount option allows",
	paceRule:                        "plan with the figures after the change, and check again with a --duration that is longer than the burst credits last",
	cliffRule:                       "take a volume whose lasting figures are enough, or one whose credit is larger than what your workload needs before it refills",
	incidentRules[Stalled].name:     "find out why it stopped answering before anything else: the kernel's log of this machine (dmesg), and the state of the storage behind the volume",
	incidentRules[VolumeError].name: "find out what went wrong before anything else: the kernel's log of this machine (dmesg) tells I/O errors, and whether the file system turned read-only",
	incidentRules[ToolError].name:   "remove what the reason names, and run it again",
	incidentRules[Full].name:        "free space on the volume, or take a larger one, and run it again",
	incidentRules[Hurting].name:     "run it on a volume of the same kind without live data, or in a quiet hour",
	incidentRules[Waited].name:      "run it again at once, with a longer --duration: a volume that was asleep is awake now, and one that stands still does so again",
	incidentRules[Regressed].name:   "look at all figures with storebench compare BASELINE RUN; where only this machine was busy, run it again, and where the change is meant, take this run as the new baseline",
	incidentRules[Interrupted].name: "run it again and let it end",
}

// Advice is what an operator can do about the finding. It is empty where the limit is met.
func (f Finding) Advice() string {
	rule, known := ruleAdvice[f.Name]
	switch {
	case f.Status == Pass:
		return ""
	case f.Name == incidentRules[Stalled].name && f.Cause != nil && (f.Cause.Name == cause.Throttle || f.Cause.Name == cause.Blocked): // no log tells of these
		return advice[f.Cause.Name]
	case f.Change != "":
		return f.Change
	case known:
		return rule
	case f.Cause != nil && f.Cause.Name == cause.Device && f.Unit == measure.BytesPerSecond:
		return "take a volume with more bandwidth (more provisioned MB/s, a local disk), or publish fewer bytes a second to it"
	case f.Cause != nil:
		return advice[f.Cause.Name]
	case f.Undecided:
		return "run it again with a longer --duration on a quiet machine"
	}
	return "run it again; if it stays inconclusive, remove what the reason names"
}

// OwnAdvice says whether what to do follows from the finding's rule, whatever else is wrong with its step.
func (f Finding) OwnAdvice() bool { return ruleAdvice[f.Name] != "" }

// Explains says whether this finding is the reason for another one. A volume that stopped
// answering, or gave errors, is slow as well, and then a faster volume is not the advice.
func (f Finding) Explains(other Finding) bool {
	gone := f.Name == incidentRules[Stalled].name || f.Name == incidentRules[VolumeError].name
	return gone && other.Limit != nil && f.Cause != nil && other.Cause != nil && f.Cause.Name == other.Cause.Name
}
