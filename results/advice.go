package results

import "storebench/results/cause"

// FixFor returns the usual fix for a cause.
func FixFor(name cause.Name) string { return fixes[name] }

var fixes = map[cause.Name]string{
	cause.Semaphore:  "raise max_concurrent_io (nats-server 2.12.14, 2.14.4 and later default to 4096), or put fewer Raft groups on this volume",
	cause.Device:     "use a volume with lower fsync latency (more provisioned IOPS, or a local SSD), or put fewer streams and consumers on it",
	cause.Throttle:   "raise the I/O limit: the cgroup's io.max, or the IOPS limit of the pod, virtual machine or storage class",
	cause.Blocked:    "find what blocks writes while the device is idle: a snapshot or backup that freezes the file system, or a virus scanner",
	cause.CPU:        "rerun on an idle machine, or with a higher CPU limit",
	cause.Memory:     "rerun on a machine with free memory, or with a higher memory limit",
	cause.FileSystem: "put the store directory on a block device with an in-kernel file system, such as ext4 or XFS",
	cause.Network:    "put the store directory on a local or block volume, not on a network file system",
	cause.ThinPool:   "check the pool's data and metadata usage with lvs, and extend it or run fstrim; if it has free space, check the kernel log (dmesg)",
	cause.Part:       "investigate and reduce the largest component",
	cause.Unknown:    "rerun with a longer --duration, and see every measurement with --verbose",
}

// Advice returns what an operator can do about the finding, or "" if it passed.
func (f Finding) Advice() string {
	switch {
	case f.Status == Pass:
		return ""
	case f.Fix != "":
		return f.Fix
	case f.Cause != nil:
		return fixes[f.Cause.Name]
	case f.Undecided:
		return "rerun with a longer --duration on an idle machine"
	}
	return "rerun; if it stays inconclusive, see the reasons with --verbose"
}
