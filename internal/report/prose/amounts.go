package prose

import (
	"math"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// DescribeRates returns a text such as "3,000 IOPS and 125 MB/s".
func DescribeRates(a capacity.Amounts) string {
	return FormatCount(a.IOPS) + " IOPS and " + FormatValue(a.Throughput, units.BytesPerSecond)
}

// QuantityUnit is the one unit in which the requirements show a quantity.
type QuantityUnit struct {
	Name string
	Size float64 // in base units
}

// QuantityUnits has the unit of each quantity.
var QuantityUnits = map[volumetype.Quantity]QuantityUnit{
	volumetype.IOPS:         {"IOPS", 1},
	volumetype.Throughput:   {"MB/s", 1e6},
	volumetype.Size:         {"GiB", 1 << 30},
	volumetype.FsyncLatency: {"ms", 1e-3},
}

// Number formats x, which is in base units, in the unit u but without its name. An x of 0 is shown as
// missing.
func (u QuantityUnit) Number(x float64) string {
	x /= u.Size
	switch {
	case x == 0:
		return Missing
	case x == math.Trunc(x):
		return units.Comma(int64(x))
	}
	return units.Number(x)
}

// Amount formats x, which is in base units, with the name of u, such as "125 MB/s".
func (u QuantityUnit) Amount(x float64) string { return u.Number(x) + " " + u.Name }

// SmallestVolume is the minimum size of any volume, in bytes. A required size of only this much gives no
// information about the store.
const SmallestVolume = 1 << 30

// VolumeName returns the title of a volume type without a suffix such as ", baseline" or ", provisioned". The
// IOPS and throughput columns already show what to provision.
func VolumeName(v capacity.Volume) string {
	name, _, _ := strings.Cut(v.Title, ",")
	return name
}

// DescribeAmounts returns a text such as "3,000 IOPS, 125 MB/s and 10 GiB".
func DescribeAmounts(a capacity.Amounts) string {
	amounts := []string{
		QuantityUnits[volumetype.IOPS].Amount(a.IOPS),
		QuantityUnits[volumetype.Throughput].Amount(a.Throughput),
	}
	if a.Size > 0 {
		amounts = append(amounts, QuantityUnits[volumetype.Size].Amount(a.Size))
	}
	if a.FsyncLatency > 0 {
		amounts = append(amounts, "a median fsync latency of at most "+QuantityUnits[volumetype.FsyncLatency].Amount(a.FsyncLatency))
	}
	return page.JoinNames(amounts)
}

// FormatKnownUtilization is FormatUtilization, but returns "" for 0.
func FormatKnownUtilization(used float64) string {
	if used == 0 {
		return ""
	}
	return FormatUtilization(used)
}

// FormatCapacity formats the IOPS or the throughput behind a utilization, with its unit.
func FormatCapacity(utilization metrics.Metric, value float64) string {
	if utilization == metrics.ThroughputUtilization {
		return FormatValue(value, units.BytesPerSecond)
	}
	return FormatCount(value) + " IOPS"
}
