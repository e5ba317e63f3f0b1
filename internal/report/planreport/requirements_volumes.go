package planreport

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
)

// describeInstance returns what the user's instance type sustains, and what it lacks. It returns "" without one.
func (r Requirements) describeInstance() string {
	instance := r.Instance
	if instance == nil {
		return ""
	}
	sustains := fmt.Sprintf("%s sustains %s and %s on all its disks together", instance.Name,
		prose.QuantityUnits[volumetype.IOPS].Amount(instance.IOPS), prose.QuantityUnits[volumetype.Throughput].Amount(instance.Throughput))
	short := instance.Shortfall
	if short == nil {
		return sustains + ", which suffices."
	}
	text := fmt.Sprintf("%s, so no volume reaches the required %s on it.", sustains, prose.QuantityUnits[short.Quantity].Amount(short.Required))
	if r.Status == results.Pass {
		text += " The load passes, but without the full margin."
	}
	return text
}

// onInstance returns a suffix such as " on t3.medium", or "" without an instance type.
func (r Requirements) onInstance() string {
	if r.Instance == nil {
		return ""
	}
	return " on " + r.Instance.Name
}

// describeNoVolume returns why no cloud volume meets the requirements. It returns "" if one does, or would on a larger
// instance.
func (r Requirements) describeNoVolume() string {
	isRecommendable := func(t volumetype.Type) bool { return t.Preference > 0 && t.AttachesTo(r.Instance.Instance) }
	if r.Instance != nil && !slices.ContainsFunc(volumetype.All(), isRecommendable) {
		return r.Instance.Name + " has no premium storage, so it cannot attach a volume that we recommend. Use a size with an s in its name."
	}
	limitedByInstance := slices.ContainsFunc(r.Volumes, func(v capacity.Volume) bool { return v.LimitedByInstance })
	if len(r.With(capacity.Recommended)) > 0 || limitedByInstance {
		return ""
	}
	lacking := func(quantities ...volumetype.Quantity) []capacity.Volume {
		return slices.DeleteFunc(r.With(capacity.Insufficient), func(v capacity.Volume) bool {
			return !slices.Contains(quantities, v.Shortfall.Quantity)
		})
	}
	// A type that is too small has that shortfall, whatever its rates are.
	reason := "of this size is fast enough"
	candidates := lacking(volumetype.IOPS, volumetype.Throughput)
	if len(candidates) == 0 {
		reason = "is large enough"
		candidates = lacking(volumetype.Size)
	}
	if len(candidates) == 0 {
		return "No listed cloud volume has a low enough fsync latency."
	}
	closest := slices.MaxFunc(candidates, func(a, b capacity.Volume) int {
		return cmp.Compare(a.Shortfall.Offered/a.Shortfall.Required, b.Shortfall.Offered/b.Shortfall.Required)
	})
	return fmt.Sprintf("No listed cloud volume %s: %s has at most %s. Split the workload over more servers.",
		reason, prose.VolumeName(closest), shortfallUnit(closest).Amount(closest.Shortfall.Offered))
}

// recommendedPart lists the recommended volumes, with the price of the least that works beside their own.
func (r Requirements) recommendedPart() page.Part {
	p := r.volumesTable("Cloud volumes (untested)", r.With(capacity.Recommended))
	if r.usablePart().Empty() || !r.SizeKnown {
		return p
	}
	p.Columns = append(p.Columns, "#usable")
	var otherTypes []string
	recommended := r.With(capacity.Recommended)
	for i, v := range r.UsableVolumes {
		price := priceCell(v)
		if prose.VolumeName(v) != prose.VolumeName(recommended[i]) {
			price = "**" + price
			otherTypes = append(otherTypes, v.Name)
		}
		p.Rows[i] = append(p.Rows[i], price)
	}
	if otherTypes != nil {
		p.Footnote += " ** For " + page.JoinNames(otherTypes) + "."
	}
	return p
}

// usablePart lists the least volumes with which nothing fails. It is empty if those are the recommended ones.
func (r Requirements) usablePart() page.Part {
	hasSamePrice := func(a, b capacity.Volume) bool { return priceCell(a) == priceCell(b) }
	if slices.EqualFunc(r.UsableVolumes, r.With(capacity.Recommended), hasSamePrice) {
		return page.Part{}
	}
	p := r.volumesTable("The least that works", r.UsableVolumes)
	p.Footnote = "These are the usable volumes: nothing fails on them, but they may get more warnings than the recommended ones."
	p.Visibility = page.Verbose
	return p
}

func priceCell(v capacity.Volume) string {
	if v.Price == nil {
		return prose.Missing
	}
	return strings.TrimPrefix(formatDollars(v.Price.Monthly), "$")
}

// volumesTable lists what to order of each volume, in the units of its vendor.
func (r Requirements) volumesTable(title string, volumes []capacity.Volume) page.Part {
	p := page.Part{Title: title, Columns: []string{title, "size", "IOPS", "throughput"}, KeepTogether: true}
	if r.SizeKnown { // most of a price is for the size
		p.Columns = append(p.Columns, "#$/month")
	}
	var legend, dates, regions []string
	for _, v := range volumes {
		unit := prose.QuantityUnits[volumetype.IOPS]
		iops, iopsLegend := volumeRateCell(v.ProvisionIOPS, unit.Number(math.Floor(v.IOPS)))
		throughput, throughputLegend := volumeRateCell(v.ProvisionThroughput, throughputUnit(v).Amount(v.Throughput))
		row := []string{prose.VolumeName(v), r.describeSize(v), iops, throughput, priceCell(v)}
		p.Rows = append(p.Rows, row[:len(p.Columns)])
		legend = append(legend, iopsLegend, throughputLegend)
		if v.Price != nil && r.SizeKnown {
			dates = append(dates, v.Price.Date)
			regions = append(regions, v.Price.Region)
		}
	}
	legend = prose.Unique(legend)
	if slices.ContainsFunc(volumes, r.looksTooSlow) {
		legend = append(legend, "1 MiB/s is 1.05 MB/s.")
	}
	if dates != nil {
		where := prose.WithPrefix(" in ", page.JoinNames(prose.Unique(regions)))
		legend = append(legend, "List prices per volume, of "+page.JoinNames(prose.Unique(dates))+where+".")
	}
	if r.FsyncLatency.Required > 0 {
		legend = append(legend, "Vendors publish no fsync latency. The plan relies on reports of users, so these may be too slow.")
	}
	p.Footnote = strings.Join(legend, " ")
	return p
}

// looksTooSlow reports whether the throughput of v is a lower number than the required one only because of its unit.
func (r Requirements) looksTooSlow(v capacity.Volume) bool {
	required := r.Throughput.Required
	inVendorUnit := v.Throughput / throughputUnit(v).Size
	return v.Throughput >= required && inVendorUnit < required/prose.QuantityUnits[volumetype.Throughput].Size
}

// volumeRateCell formats the IOPS or the throughput of a volume. legend explains the cell's mark, and is
// empty if the cell has none.
func volumeRateCell(mustProvision bool, rate string) (cell, legend string) {
	if mustProvision {
		return rate + "*", "* Provision this value, at extra cost."
	}
	return rate, ""
}

// describeSize returns the size of a recommended volume. If the store's size is unknown, it returns the minimum size at
// which the volume is fast enough.
func (r Requirements) describeSize(v capacity.Volume) string {
	size := prose.WithDetail(prose.QuantityUnits[volumetype.Size].Amount(float64(v.MinSize)), v.Tier)
	switch {
	case r.SizeKnown:
		return size
	case v.MinSize > prose.SmallestVolume:
		return "your size, ≥ " + size
	}
	return "your size"
}

// throughputUnit returns the unit in which the vendor of v states throughput.
func throughputUnit(v capacity.Volume) prose.QuantityUnit {
	return prose.QuantityUnit{Name: strings.TrimPrefix(v.ThroughputUnit.String(), "1") + "/s", Size: float64(v.ThroughputUnit)}
}

// unsuitablePart lists the types that are not worth buying, each with the reason.
func (r Requirements) unsuitablePart() page.Part {
	p := page.Part{Title: "Unsuitable volumes", Columns: []string{"volume type", "reason"}, KeepTogether: true}
	for _, v := range r.With(capacity.Oversized, capacity.Insufficient) {
		p.Rows = append(p.Rows, []string{v.Title, describeUnsuitable(v)})
	}
	return p
}

// shortfallUnit returns the unit of the quantity that v lacks.
func shortfallUnit(v capacity.Volume) prose.QuantityUnit {
	quantity := v.Shortfall.Quantity
	if quantity == volumetype.Throughput {
		return throughputUnit(v)
	}
	return prose.QuantityUnits[quantity]
}

// describeUnsuitable returns what a volume type lacks, or the excessive size that it would need.
func describeUnsuitable(v capacity.Volume) string {
	short := v.Shortfall
	onlyOversized := short == nil
	if onlyOversized {
		return "fast enough only at " + prose.QuantityUnits[volumetype.Size].Amount(float64(v.MinSize)) + " or more"
	}
	u := shortfallUnit(v)
	offered := "at most " + u.Amount(short.Offered)
	if v.LimitedByInstance {
		offered += " on this instance"
	}
	if volumetype.Quantity(short.Quantity) == volumetype.FsyncLatency {
		offered = u.Amount(short.Offered) + " per fsync"
	}
	return offered + ", needs " + u.Number(short.Required)
}
