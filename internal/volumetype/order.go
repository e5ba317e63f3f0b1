package volumetype

import (
	"math"
	"sort"
)

const (
	gibibyte = 1 << 30
	// hardDiskLatency is a seek and half a rotation at 7,200 rpm, in seconds.
	hardDiskLatency = 0.012
)

// Order is a volume that can be ordered.
type Order struct {
	Size int64 // bytes, in whole GiB
	// Limits are what to provision, or for other types what the size gives.
	Limits Limits
}

// Order returns the smallest volume that has minBytes and meets need, or else the reason why there is none.
func (t Type) Order(need Need, minBytes int64) (Order, *Shortfall) {
	if t.HardDisk && need.FsyncLatency > 0 && need.FsyncLatency < hardDiskLatency {
		return Order{}, &Shortfall{FsyncLatency, hardDiskLatency, need.FsyncLatency}
	}
	short := &Shortfall{Size, float64(t.Tiers[len(t.Tiers)-1].MaxSize), float64(minBytes)}
	from := max(int64(t.MinSize), minBytes+gibibyte-1) / gibibyte
	// Limits grow with the size within a tier, but a larger tier may have no burst credit.
	for _, tier := range t.Tiers {
		to := int64(tier.MaxSize) / gibibyte
		if from > to {
			continue
		}
		limitsAt := func(i int) Limits { return tier.limits(float64((from + int64(i)) * gibibyte)) }
		i := sort.Search(int(to-from), func(i int) bool { return limitsAt(i).shortfall(need) == nil })
		if short = limitsAt(i).shortfall(need); short == nil {
			order := Order{Size: (from + int64(i)) * gibibyte, Limits: limitsAt(i)}
			if t.Provisioned {
				order.Limits = t.provision(tier, need)
			}
			order.Limits.IOSize = int64(t.IOSize)
			return order, nil
		}
		from = to + 1
	}
	return Order{}, short
}

// provision returns the lowest limits that meet need and that the vendor accepts together.
func (t Type) provision(tier Tier, need Need) Limits {
	sustained, worst := need.Sustained, need.WorstMinute
	throughput := max(sustained.Bytes, worst.Bytes, float64(t.Included.Throughput))
	iops := max(sustained.Reads+sustained.Writes, worst.Reads+worst.Writes, float64(t.Included.IOPS))
	if perIOPS := float64(tier.Throughput.PerIOPS); perIOPS > 0 {
		iops = max(iops, throughput/perIOPS)
	}
	operations := Rate{Sustained: math.Ceil(iops)}
	return Limits{Reads: operations, Writes: operations, Throughput: Rate{Sustained: throughput}}
}
