package volumetype

import (
	"fmt"
	"math"

	"storebench/results/measure"
)

// Limits are what a volume of one size may do.
type Limits struct {
	Name          string // the vendor's for this size, such as P10, or ""
	Reads, Writes Rate   // in operations a second; where they are equal it is one limit for both
	Bytes         Rate   // read and written, in bytes a second
	OperationSize int64  // a larger request counts as several of this size; 0: not published
}

// Rate is a limit for a second. A volume with a credit does Burst a second as long as there is any;
// what goes beyond Sustained is taken from the credit, and what stays below refills it.
type Rate struct {
	Sustained float64
	Burst     float64 // 0 without a credit
	Credit    float64 // operations or bytes in a full bucket
}

// minute returns how much a second the volume does for a minute, with a full credit.
func (r Rate) minute() float64 {
	return math.Max(r.Sustained, math.Min(r.Burst, r.Sustained+r.Credit/60))
}

// Load is what a workload does in a second, as the device sees it.
type Load struct {
	Reads, Writes float64 // operations
	Bytes         float64 // read and written
}

// Need is what a workload needs of a volume.
type Need struct {
	Sustained   Load // all the time, such as the median
	WorstMinute Load // for which a volume may use its credit
}

// Short is a limit that is too low for a workload.
type Short struct {
	Bytes       bool    // bytes a second; else operations
	WorstMinute bool    // the need is that of the worst minute
	Has, Needed float64 // a second
}

// String says it in the words of a report: 100 IOPS of 420 needed.
func (s Short) String() string {
	has, needed := fmt.Sprintf("%.0f IOPS", math.Floor(s.Has)), fmt.Sprintf("%.0f", math.Ceil(s.Needed))
	if s.Bytes {
		has, needed = measure.Size(s.Has).Human()+"/s", measure.Size(s.Needed).Human()+"/s"
	}
	text := has + " of " + needed + " needed"
	if s.WorstMinute {
		text += " in the worst minute"
	}
	return text
}

// Carries returns the limits that are too low for a need; none when the volume is enough by what is
// published. The sustained need has to do without the credit; the worst minute may begin with a full one.
//
// Where reads and writes have limits of their own, they are taken to share the volume: a read uses
// its part of the limit for reads, a write its part of that for writes. What the volume then has is
// the number of operations in the proportion that is needed.
func (l Limits) Carries(need Need) []Short {
	var short []Short
	add := func(s Short) {
		if s.Needed > s.Has {
			short = append(short, s)
		}
	}
	sustained, worst := need.Sustained, need.WorstMinute
	add(Short{Has: mixed(sustained, l.Reads.Sustained, l.Writes.Sustained), Needed: sustained.Reads + sustained.Writes})
	add(Short{Has: l.Bytes.Sustained, Needed: sustained.Bytes, Bytes: true})
	add(Short{Has: mixed(worst, l.Reads.minute(), l.Writes.minute()), Needed: worst.Reads + worst.Writes, WorstMinute: true})
	add(Short{Has: l.Bytes.minute(), Needed: worst.Bytes, Bytes: true, WorstMinute: true})
	return short
}

// mixed returns how many operations a second of a load's proportion fit, given the limits of
// reads and of writes.
func mixed(load Load, reads, writes float64) float64 {
	if reads == writes || load.Reads+load.Writes == 0 {
		return writes
	}
	return (load.Reads + load.Writes) / (load.Reads/reads + load.Writes/writes)
}
