package volumetype

import (
	"math"
	"slices"
	"sort"
)

const gibibyte = 1 << 30

// Offer is a volume that a vendor sells.
type Offer struct {
	Size int64 // bytes, in whole GiB
	// Limits are what to provision, or for other types what the size gives.
	Limits Limits
}

// Smallest returns the smallest volume that has minBytes and meets need, or else the reason why there is none.
func (t Type) Smallest(need IORates, minBytes int64) (Offer, *Shortfall) {
	short := &Shortfall{Size, float64(t.maxSize()), float64(minBytes)}
	from := max(int64(t.MinSize), minBytes+gibibyte-1) / gibibyte
	// Limits grow with the size within a tier, but may start lower in the next.
	for _, tier := range t.Tiers {
		to := int64(tier.MaxSize) / gibibyte
		if from > to {
			continue
		}
		sizeAt := func(i int) float64 { return float64((from + int64(i)) * gibibyte) }
		shortAt := func(i int) *Shortfall { return tier.limits(sizeAt(i)).Shortfall(t.provisioning(tier, need, sizeAt(i))) }
		i := sort.Search(int(to-from), func(i int) bool { return shortAt(i) == nil })
		short = shortAt(i)
		if short == nil {
			offer := Offer{Size: int64(sizeAt(i)), Limits: tier.limits(sizeAt(i))}
			if tier.Name != "" { // it is billed as a whole
				offer.Size = int64(tier.MaxSize)
			}
			if t.Provisioned != nil {
				load := t.provisioning(tier, need, sizeAt(i))
				operations := Rate{Sustained: load.Writes}
				offer.Limits = Limits{Reads: operations, Writes: operations, Throughput: Rate{Sustained: load.Bytes}}
			}
			offer.Limits.IOSize = int64(t.IOSize)
			return offer, nil
		}
		from = to + 1
	}
	return Offer{}, short
}

// provisioning returns need for a type that is not provisioned. Otherwise it returns the lowest whole IOPS and
// throughput that meet it, and that the vendor accepts together for a volume of size bytes.
func (t Type) provisioning(tier Tier, need IORates, size float64) IORates {
	if t.Provisioned == nil {
		return need
	}
	iops := math.Ceil(max(need.Reads+need.Writes, t.Included.IOPS.eval(size, 0)))
	throughput := max(need.Bytes, t.Included.Throughput.eval(size, iops))
	unit := float64(t.ThroughputUnit)
	throughput = unit * math.Ceil(throughput/unit)
	iops = max(iops, math.Ceil(throughput/float64(tier.Throughput.PerIOPS)))
	if !slices.Contains(t.Provisioned, Throughput) { // it comes with the IOPS
		throughput = max(throughput, tier.Throughput.eval(size, iops))
	}
	return IORates{Writes: iops, Bytes: throughput}
}
