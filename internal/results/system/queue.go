package system

import (
	"cmp"
	"slices"
)

// queueLength says how much writeback a read can wait behind in a device's queue.
type queueLength int

// The lengths, from the best to the worst.
const (
	shortQueue queueLength = iota // or one in which the kernel throttles writeback
	unknownQueue
	longQueue
)

// queuedKinds are the prefixes of the kinds of devices that are known to have a request queue. Before Linux 6.5, all
// others show a default size for a queue that they do not have.
var queuedKinds = slices.Concat(virtualKinds, localKinds, scsiKinds, []string{
	"iSCSI disk", "Fibre Channel disk", "Ceph RBD", "network block device", "ublk device", "SD card or eMMC", multipath,
})

// LimitsWriteback reports whether every disk of the volume is known to keep reads from waiting behind a whole burst of
// writeback.
func (v Volume) LimitsWriteback() bool { return v.WorstQueue().queueLength() == shortQueue }

// QueueKnown reports whether the volume is known either to limit writeback, or to have a long queue.
func (v Volume) QueueKnown() bool { return v.WorstQueue().queueLength() != unknownQueue }

// WorstQueue returns the device in whose queue a read can wait longest, or the zero Device if none is visible. A request
// waits in the first queue on its way to a disk, so the devices behind that queue do not count.
func (v Volume) WorstQueue() Device {
	var queues []Device
	behindQueue := map[string]bool{} // by Layer.Via
	for _, l := range append([]Layer{{Details: &v.Device}}, v.Below...) {
		if l.Details == nil {
			continue
		}
		d := *l.Details
		if !behindQueue[l.Via] && d.passesRequestsOn() {
			continue
		}
		if !behindQueue[l.Via] {
			queues = append(queues, d)
		}
		behindQueue[MemberOf(d.Disk)] = true
		behindQueue[BackingFileOf(d.Disk)] = true
	}
	if queues == nil {
		return Device{}
	}
	return slices.MaxFunc(queues, func(a, b Device) int { return cmp.Compare(a.queueLength(), b.queueLength()) })
}

// passesRequestsOn reports whether d has no queue, and hands each request to its members at once. The kernel can throttle
// writeback only in a queue.
func (d Device) passesRequestsOn() bool {
	return d.hasKind(stackedKinds) && !d.hasKind(queuedKinds) && !d.ThrottlesWriteback
}

func (d Device) queueLength() queueLength {
	// Behind a burst on 125 MB/s, a block load took at most 1.1 s with this queue, and up to 4.5 s with 160 MiB.
	const shortQueueBytes = 32 << 20
	bytes := d.QueueDepth * d.MaxRequest
	switch {
	case d.ThrottlesWriteback:
		return shortQueue
	case bytes > shortQueueBytes:
		return longQueue
	case bytes > 0 && d.hasKind(queuedKinds):
		return shortQueue
	}
	return unknownQueue
}
