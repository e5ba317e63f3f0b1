package workload

// ReadCapacity is the bytes per second at which a server can load cold blocks.
type ReadCapacity struct {
	// Volume is for all streams together.
	Volume float64
	// Stream is for one stream of each group, which loads one block at a time. If it is nil, only Volume applies.
	Stream []float64
}

// Warmup is how a server fills an empty page cache under its workload, as after a reboot.
type Warmup struct {
	// Bytes is the size of the blocks that end up cached.
	Bytes float64 `json:"bytes"`
	// Seconds is the time until warmShare of them are cached.
	Seconds float64 `json:"seconds"`
	// MaxWait is the most seconds for which a request waits meanwhile.
	MaxWait float64 `json:"max_wait_seconds"`
}

// warmShare is the share of its final content at which a cache counts as warm.
const warmShare = 0.9

// ackDelayFactor is the wait for an ack over the time in the queue. A stream stores all queued messages before it
// sends any ack, and may then store the next batch first (internalLoop in stream.go). Four cold starts of real
// servers gave 1.6 to 3.
const ackDelayFactor = 3

// Warmup returns the warm-up of w, which must have random reads. Requests queue for as long as they ask for new
// blocks faster than those can be loaded. It assumes that clients keep their rates and do not retry.
func (w Workload) Warmup(capacity ReadCapacity) Warmup {
	groups := w.RandomReads()
	// load returns the bytes that the requests of a period bring into the cache, and the time to read them.
	load := func(period float64) (bytes, seconds float64) {
		for i, r := range groups {
			groupBytes := r.WorkingSet * min(r.touched(period), 1-r.MissRatio)
			bytes += groupBytes
			if capacity.Stream != nil && groupBytes > 0 {
				seconds = max(seconds, groupBytes/float64(w.Streams[i].Count)/capacity.Stream[i])
			}
		}
		return bytes, max(seconds, bytes/capacity.Volume)
	}

	var warmup Warmup
	var readTime float64
	warmup.Bytes, readTime = load(longestTime)
	requestTime := Bisect(shortestTime, longestTime, func(period float64) bool {
		bytes, _ := load(period)
		return bytes >= warmShare*warmup.Bytes
	})

	const firstPeriod, step = 1e-3, 1.05
	var queueDelay, drained float64 // the longest time in the queue, and when that is empty again
	for period := firstPeriod; period < min(readTime, longestTime); period *= step {
		_, seconds := load(period)
		if seconds > period {
			queueDelay = max(queueDelay, seconds-period)
			drained = seconds
		}
	}
	warmup.MaxWait = min(ackDelayFactor*queueDelay, drained)
	for _, r := range groups { // without a queue, a request still waits for its own block
		warmup.MaxWait = max(warmup.MaxWait, r.BlockBytes/capacity.Volume)
	}
	warmup.Seconds = max(requestTime, warmShare*readTime, warmup.MaxWait)
	return warmup
}
