package workload

// minSpare is the part of a saturated volume that a Task still gets.
const minSpare = 0.1

// Task is I/O for which publishes or votes wait, while the volume also serves a steady load. Work is in operations or
// bytes, and Load in the same per second. Every modeled wait is a Task, so that the wait on a volume and the volume for a
// wait cannot disagree.
type Task struct {
	Load, Work float64
	// Ahead is the seconds that the task may take before anything waits for it.
	Ahead float64
}

// Seconds returns the wait for the task on a volume with some operations or bytes per second.
func (t Task) Seconds(rate float64) float64 {
	if t.Work == 0 {
		return 0
	}
	return max(0, t.Work/max(minSpare*rate, rate-t.Load)-t.Ahead)
}

// RateFor returns the operations or bytes per second with which the wait ends within some seconds, and the load goes on.
func (t Task) RateFor(seconds float64) float64 {
	if t.Work == 0 {
		return 0
	}
	return t.Load + t.Work/(seconds+t.Ahead)
}
