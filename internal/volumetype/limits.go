package volumetype

import (
	"fmt"
	"math"

	"storebench/results/measure"
)

// Limits are the published limits of a volume of one size.
type Limits struct {
	Name          string // the vendor's tier, such as P10, if any
	Reads, Writes Rate   // IOPS; if equal, they are one shared limit
	Throughput    Rate   // throughput of reads and writes, in bytes per second
	IOSize        int64  // a larger request counts as several operations; 0 if not published
}

// Rate is a token bucket. The volume delivers Burst per second while it has credit. Use above Sustained
// drains the credit, and use below refills it.
type Rate struct {
	Sustained float64
	Burst     float64 // 0 without a credit
	Credit    float64 // operations or bytes in a full bucket
}

// oneMinuteRate returns the rate that a full credit sustains for one minute.
func (r Rate) oneMinuteRate() float64 {
	return math.Max(r.Sustained, math.Min(r.Burst, r.Sustained+r.Credit/60))
}

// Load is a workload's I/O per second at the device.
type Load struct {
	Reads, Writes float64 // operations
	Bytes         float64 // read and written
}

// Need is the I/O that a workload requires of a volume, sustained and in its busiest minute.
type Need struct {
	Sustained   Load
	WorstMinute Load // may be served from burst credit
}

// shortfall is a limit that is too low for a workload.
type shortfall struct {
	Bytes         bool    // throughput rather than IOPS
	WorstMinute   bool    // the need is that of the worst minute
	Limit, Needed float64 // per second
}

// String returns a text such as "100 IOPS of 420 needed".
func (s shortfall) String() string {
	limit, needed := fmt.Sprintf("%.0f IOPS", math.Floor(s.Limit)), fmt.Sprintf("%.0f", math.Ceil(s.Needed))
	if s.Bytes {
		limit, needed = measure.Size(s.Limit).Human()+"/s", measure.Size(s.Needed).Human()+"/s"
	}
	text := limit + " of " + needed + " needed"
	if s.WorstMinute {
		text += " in the worst minute"
	}
	return text
}

// shortfalls returns the limits that are too low for need. The sustained load may not use burst credit;
// the worst minute starts with a full one. Separate read and write limits are assumed to share the
// volume, in the proportion of the load.
func (l Limits) shortfalls(need Need) []shortfall {
	var short []shortfall
	add := func(s shortfall) {
		if s.Needed > s.Limit {
			short = append(short, s)
		}
	}
	sustained, worst := need.Sustained, need.WorstMinute
	add(shortfall{Limit: mixedIOPS(sustained, l.Reads.Sustained, l.Writes.Sustained), Needed: sustained.Reads + sustained.Writes})
	add(shortfall{Limit: l.Throughput.Sustained, Needed: sustained.Bytes, Bytes: true})
	add(shortfall{Limit: mixedIOPS(worst, l.Reads.oneMinuteRate(), l.Writes.oneMinuteRate()), Needed: worst.Reads + worst.Writes, WorstMinute: true})
	add(shortfall{Limit: l.Throughput.oneMinuteRate(), Needed: worst.Bytes, Bytes: true, WorstMinute: true})
	return short
}

// mixedIOPS returns the total IOPS at the read/write ratio of load, given the two limits.
func mixedIOPS(load Load, reads, writes float64) float64 {
	if reads == writes || load.Reads+load.Writes == 0 {
		return writes
	}
	return (load.Reads + load.Writes) / (load.Reads/reads + load.Writes/writes)
}
