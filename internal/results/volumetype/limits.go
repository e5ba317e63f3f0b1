package volumetype

import (
	"math"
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

// Bursts reports whether the volume exceeds its sustained limits while it has credit.
func (l Limits) Bursts() bool { return l.Writes.Burst > 0 || l.Throughput.Burst > 0 }

// peak returns the rate while there is credit.
func (r Rate) peak() float64 { return max(r.Sustained, r.Burst) }

// OneMinuteRate returns the rate that a full credit sustains for one minute.
func (r Rate) OneMinuteRate() float64 {
	return math.Max(r.Sustained, math.Min(r.Burst, r.Sustained+r.Credit/60))
}

// IORates is a workload's I/O per second at the device.
type IORates struct {
	Reads, Writes float64 // operations
	Bytes         float64 // read and written
}

// Quantity is a property of a volume.
type Quantity string

// The quantities. Throughput is in bytes per second, Size in bytes and FsyncLatency in seconds.
const (
	IOPS         Quantity = "iops"
	Throughput   Quantity = "throughput"
	Size         Quantity = "size"
	FsyncLatency Quantity = "fsync_latency"
)

// Shortfall is a quantity in which a volume does not meet a need.
type Shortfall struct {
	Quantity Quantity `json:"quantity"`
	Offered  float64  `json:"offered"`
	Required float64  `json:"required"`
}

// Shortfall returns the first sustained limit that is too low for need, or nil. Burst credits do not count, as in a check.
// Separate read and write limits are assumed to share the volume, in the proportion of the load.
func (l Limits) Shortfall(need IORates) *Shortfall {
	if offered := mixedIOPS(need, l.Reads.Sustained, l.Writes.Sustained); need.Reads+need.Writes > offered {
		return &Shortfall{IOPS, offered, need.Reads + need.Writes}
	}
	if need.Bytes > l.Throughput.Sustained {
		return &Shortfall{Throughput, l.Throughput.Sustained, need.Bytes}
	}
	return nil
}

// mixedIOPS returns the total IOPS at the read/write ratio of load, given the two limits.
func mixedIOPS(load IORates, reads, writes float64) float64 {
	if reads == writes || load.Reads+load.Writes == 0 {
		return writes
	}
	return (load.Reads + load.Writes) / (load.Reads/reads + load.Writes/writes)
}
