package emulator

// This file notices during a round that the volume is about to fail, so that the round need not last its whole time. It
// decides no verdict: the caller runs the round again if the evaluation disagrees.

import "time"

const (
	// minSuspectLoad is the time after which a round has enough samples to explain a failure.
	minSuspectLoad = 8 * time.Second
	// failingPause is the block write from which a volume fails by default.
	failingPause = 2500 * time.Millisecond
	// failingOverload is the requested writes per completed one. It is clear of the default threshold of 150% of the IOPS.
	failingOverload = 1.75
	// saturatedBusy is the fraction of the time in which an overloaded device has a request. On XFS and btrfs, a device
	// that is mostly idle also completes far fewer writes than were requested.
	saturatedBusy = 0.9
)

// suspicion is what a round has seen of a failure so far.
type suspicion struct{ longestPause time.Duration }

// observe records how long a message has been waiting to be stored.
func (s *suspicion) observe(pause time.Duration) { s.longestPause = max(s.longestPause, pause) }

// holds reports whether a round with these counts is likely to fail.
func (s *suspicion) holds(total ioCounts) bool {
	if total.seconds < minSuspectLoad.Seconds() {
		return false
	}
	isSaturated := total.deviceBusySeconds >= saturatedBusy*total.seconds
	isOverloaded := isSaturated && total.stateWrites >= failingOverload*(total.deviceWrites+total.timedFsyncs)
	return isOverloaded || s.longestPause >= failingPause
}
