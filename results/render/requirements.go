package render

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results/capacity"
	"storebench/results/evaluate"
)

// Requirements is the report of what a workload needs from a volume. It is calculated, not measured. Its
// Order is what to order from a vendor: the IOPS, throughput, size and fsync latency, and the volume types
// that provide them.
type Requirements struct {
	Workload workload.Workload `json:"workload"`
	Demand   workload.Demand   `json:"demand"`
	capacity.Order
	// Warning is set if the streams outgrow max_file_store or an account's max_file.
	Warning string `json:"warning,omitempty"`
	// Incomplete is set if the order may be too small, and names the reason and the fix; see evaluate.Missing.
	Incomplete string `json:"incomplete,omitempty"`
	// Assumptions are those that decide the order, each with the way to change it.
	Assumptions []string `json:"assumptions"`
	Notes       []string `json:"notes"`
}

// NewRequirements returns the report of capacity.NewOrder, or its error. notes describe where the workload
// came from, and are added to the report.
func NewRequirements(w workload.Workload, thresholds []profiles.Threshold, notes []string) (Requirements, error) {
	order, err := capacity.NewOrder(w, thresholds)
	if err != nil {
		return Requirements{}, err
	}
	r := Requirements{Workload: w, Demand: w.Demand(), Order: order}
	r.Warning = StorageWarning(w)
	if m := evaluate.MissingFor(w, thresholds); m.Any() {
		e := explainMissing(m, w)
		r.Incomplete = "This order may be too small. " + e.Cause + " " + e.Fix
	}
	r.Assumptions = orderAssumptions(w, thresholds)
	r.Notes = unique(slices.Concat(r.modelNotes(), modelAssumptions(w), notes, []string{
		"the instance type also limits IOPS and throughput, and may not support every volume type",
		"published limits do not cover latency, of which check may still warn: run storebench check on the volume",
	}))
	return r, nil
}

// Assume adds assumptions about the workload, before those of the model.
func (r *Requirements) Assume(assumptions ...string) {
	r.Assumptions = slices.Concat(assumptions, r.Assumptions)
}

// AssumeObservedLoad adds the assumption of a workload whose rates come from --workload-from.
func (r *Requirements) AssumeObservedLoad() {
	w := r.Workload
	text := fmt.Sprintf("the observed load of %s is also the peak; the notes say how it was derived. "+
		"For another load, set %s", formatRate(w.Rate()), settingName(w, "rate"))
	r.Assume(text)
}

// modelNotes returns what the requirements leave out.
func (r Requirements) modelNotes() (notes []string) {
	for _, t := range r.Unmodeled {
		notes = append(notes, fmt.Sprintf("the order does not cover your threshold %s, which only check can evaluate", t))
	}
	if r.ForSyncWarning > 0 {
		notes = append(notes, "check may warn that the periodic sync can block the busiest stream for seconds, which is rare; "+
			"more streams, a shorter sync_interval or "+formatValue(r.ForSyncWarning, units.BytesPerSecond)+" avoid that")
	}
	if r.Demand.RandomReads > 0 {
		notes = append(notes, "each stream loads one block at a time, so it may not reach the throughput of a fast volume")
	}
	if r.Workload.SerialFsyncs() > 0 {
		notes = append(notes, "each stream waits for one fsync at a time, so more IOPS do not make up for a higher "+
			"fsync latency, but more streams do")
	}
	return notes
}

// Write implements Report for text, json, html and markdown. summary is the same as json.
func (r Requirements) Write(w io.Writer, format string, o Options) error {
	if format == "json" || format == "summary" {
		return writeJSON(w, r)
	}
	return writePage(w, format, o, r.page)
}

// purposeNames are the names of the purposes in the tables.
var purposeNames = map[capacity.Purpose]string{
	capacity.ForSteadyLoad:    "steady load",
	capacity.ForPublishRate:   "publish rate",
	capacity.ForElection:      "elections",
	capacity.ForFsync:         "one fsync",
	capacity.ForThroughput:    "throughput",
	capacity.ForStartup:       "start-up",
	capacity.ForCrashRecovery: "crash recovery",
	capacity.ForBlockLoad:     "cold block reads",
	capacity.ForStore:         "store",
	capacity.ForReservation:   "max_bytes",
	capacity.ForRandomReads:   "random reads",
	capacity.ForWriteback:     "writeback burst",
	capacity.ForPeriodicSync:  "periodic sync",
	capacity.ForWarmup:        "warm-up",
	capacity.ForSerialFsyncs:  "serial fsyncs",
	capacity.ForBacklog:       "queue backlog",
	capacity.ForThreshold:     "threshold",
}

// purposeBases fill the "basis" column for the needs that do not come from a threshold.
var purposeBases = map[capacity.Purpose]string{
	capacity.ForSteadyLoad:   "no backlog",
	capacity.ForThroughput:   "256 KiB each, and small writes",
	capacity.ForStore:        "JetStream uses 75%, ext4 8%",
	capacity.ForReservation:  "the server reserves it",
	capacity.ForRandomReads:  "no backlog",
	capacity.ForSerialFsyncs: "no backlog",
	capacity.ForBacklog:      "consumers fall behind",
}

// quantityUnit is the one unit in which the requirements show a quantity.
type quantityUnit struct {
	name string
	size float64 // in base units
}

var quantityUnits = map[volumetype.Quantity]quantityUnit{
	volumetype.IOPS:         {"IOPS", 1},
	volumetype.Throughput:   {"MB/s", 1e6},
	volumetype.Size:         {"GiB", 1 << 30},
	volumetype.FsyncLatency: {"ms", 1e-3},
}

// number formats x, which is in base units, in the unit u but without its name. An x of 0 is shown as
// missing.
func (u quantityUnit) number(x float64) string {
	x /= u.size
	switch {
	case x == 0:
		return missing
	case x == math.Trunc(x):
		return units.Comma(int64(x))
	}
	return units.Number(x)
}

// amount formats x, which is in base units, with the name of u, such as "125 MB/s".
func (u quantityUnit) amount(x float64) string { return u.number(x) + " " + u.name }

func (r Requirements) page(*chartSet) page.Page {
	p := page.Page{Command: "plan"}
	p.Answer.Add("REQUIRED", r.headline())
	p.Answer.Add("INCOMPLETE", r.Incomplete)
	p.Answer.Add("Warning", r.Warning)
	p.Answer = append(p.Answer, assumptionLines(r.Assumptions)...)
	p.Answer.Add("Recovery", r.describeRecovery())
	p.Answer.Add("Warm-up", r.describeSlowWarmup())
	p.Scope = workloadLines(r.Workload)
	server := r.Workload.Server
	p.Scope.Add("Server", "sync_interval="+server.SyncInterval.String()+", cipher "+cmp.Or(server.Cipher, "none"))

	deciding, lesser := r.needsParts()
	p.Parts = []page.Part{r.recommendedPart(), r.restartPart(), deciding, page.BulletList("Notes", r.Notes...)}
	alternatives := r.With(capacity.Alternative)
	p.Parts = append(p.Parts, folded(
		r.volumesTable("Other volumes that suffice", alternatives),
		r.restartTable("Restart on the other volumes", alternatives),
		r.unsuitablePart(),
		lesser,
	)...)
	return p
}

// smallestVolume is the minimum size of any order, in bytes. A required size of only this much gives no
// information about the store.
const smallestVolume = 1 << 30

// coversStore reports whether the required size and the crash recovery time are worth showing: either the
// size of every stream is known, or the streams of known size need more than the smallest volume.
func (r Requirements) coversStore() bool { return r.SizeKnown || r.Size.Required > smallestVolume }

// headline returns the required amounts as a sentence.
func (r Requirements) headline() string {
	amounts := []string{
		quantityUnits[volumetype.IOPS].amount(r.IOPS.Required),
		quantityUnits[volumetype.Throughput].amount(r.Throughput.Required),
	}
	if r.SizeKnown {
		amounts = append(amounts, quantityUnits[volumetype.Size].amount(r.Size.Required))
	}
	if latency := r.FsyncLatency.Required; latency > 0 {
		millis := quantityUnits[volumetype.FsyncLatency]
		amounts = append(amounts, "a median fsync latency of at most "+millis.amount(latency))
	}
	text := "On each server: " + page.JoinNames(amounts) + "."
	switch {
	case r.SizeKnown:
		return text
	case r.coversStore():
		size := quantityUnits[volumetype.Size].amount(r.Size.Required)
		return text + " The size is " + size + ", plus the streams of unknown size."
	}
	return text + " The size is unknown."
}

// needsParts returns two tables. A quantity such as IOPS is needed for several purposes: deciding has the
// need that sets its requirement, and lesser has the others.
func (r Requirements) needsParts() (deciding, lesser page.Part) {
	columns := []string{"needed for", "#demand", "#required", "basis"}
	deciding = page.Part{Title: "What decides (model for ext4)", Columns: columns, KeepTogether: true}
	deciding.Footnote = fmt.Sprintf("Demand is the steady load, or the store. Rates and latency have a margin of %.0f%%.",
		100*(capacity.Margin-1))
	lesser = page.Part{Title: "Lesser needs", Columns: columns, KeepTogether: true}
	add := func(q volumetype.Quantity, required capacity.Requirement) {
		u := quantityUnits[q]
		for _, n := range required.Needs {
			part := &lesser
			if n.Purpose == required.DecidedBy {
				part = &deciding
			}
			part.Rows = append(part.Rows, []string{
				u.name + ", " + purposeNames[n.Purpose], u.number(n.Demand), u.number(n.Required),
				cmp.Or(n.Threshold, purposeBases[n.Purpose]),
			})
		}
	}
	add(volumetype.IOPS, r.IOPS)
	add(volumetype.Throughput, r.Throughput)
	if r.coversStore() {
		add(volumetype.Size, r.Size)
	}
	add(volumetype.FsyncLatency, r.FsyncLatency)
	return deciding, lesser
}

// recommendedPart lists the volume to order from each vendor.
func (r Requirements) recommendedPart() page.Part {
	const title = "Cloud volumes to order"
	recommended := r.With(capacity.Recommended)
	if len(recommended) == 0 {
		return page.BulletList(title, "None, based on published limits: spread the streams over more servers.")
	}
	p := r.volumesTable(title, recommended)
	p.Footnote = strings.TrimSpace(p.Footnote + " One type per vendor that has one; -v lists the others.")
	return p
}

// volumesTable lists what to order of each volume, in the units of its vendor.
func (r Requirements) volumesTable(title string, volumes []capacity.Volume) page.Part {
	p := page.Part{Title: title, Columns: []string{"volume type", "size", "IOPS", "throughput"}, KeepTogether: true}
	var legend []string
	for _, v := range volumes {
		unit := quantityUnits[volumetype.IOPS]
		iops, iopsLegend := orderedRateCell(
			v.OrderIOPS, unit.number(math.Floor(v.IOPS)), unit.number(math.Floor(v.BurstIOPS)))
		unit = throughputUnit(v)
		throughput, throughputLegend := orderedRateCell(
			v.OrderThroughput, unit.amount(v.Throughput), unit.number(v.BurstThroughput))
		p.Rows = append(p.Rows, []string{volumeName(v), r.describeSize(v), iops, throughput})
		legend = append(legend, iopsLegend, throughputLegend)
	}
	legend = unique(legend)
	if len(legend) == 0 {
		legend = []string{"These IOPS and this throughput come with the volume, so order no extra."}
	}
	if r.FsyncLatency.Required > 0 {
		legend = append(legend, "Vendors publish no fsync latency, so any of these may miss that requirement.")
	}
	p.Footnote = strings.Join(legend, " ")
	return p
}

// orderedRateCell formats the IOPS or the throughput of a volume. legend explains the cell's mark, and is
// empty if the cell has none.
func orderedRateCell(mustProvision bool, sustained, burst string) (cell, legend string) {
	reliesOnBurst := burst != missing
	switch {
	case mustProvision:
		return sustained + "*", "* Provision this."
	case reliesOnBurst:
		return withDetail(sustained, burst), "In parentheses: a burst that the volume relies on."
	}
	return sustained, ""
}

// volumeName returns the title of a volume type without a suffix such as ", baseline" or ", provisioned". The
// IOPS and throughput columns already show what to provision.
func volumeName(v capacity.Volume) string {
	name, _, _ := strings.Cut(v.Title, ",")
	return name
}

// describeSize returns the size to order. If the store's size is unknown, it returns the minimum size at
// which the volume is fast enough.
func (r Requirements) describeSize(v capacity.Volume) string {
	size := withDetail(quantityUnits[volumetype.Size].amount(float64(v.MinSize)), v.Tier)
	switch {
	case r.SizeKnown:
		return size
	case v.MinSize > smallestVolume:
		return "your size, ≥ " + size
	}
	return "your size"
}

// throughputUnit returns the unit in which the vendor of v states throughput.
func throughputUnit(v capacity.Volume) quantityUnit {
	return quantityUnit{strings.TrimPrefix(v.ThroughputUnit.String(), "1") + "/s", float64(v.ThroughputUnit)}
}

// unsuitablePart lists the types that are not worth ordering, each with the reason.
func (r Requirements) unsuitablePart() page.Part {
	p := page.Part{Title: "Unsuitable volumes", Columns: []string{"volume type", "reason"}, KeepTogether: true}
	for _, v := range r.With(capacity.Oversized, capacity.Insufficient) {
		p.Rows = append(p.Rows, []string{v.Title, describeUnsuitable(v)})
	}
	return p
}

// describeUnsuitable returns what a volume type lacks, or the excessive size that it would need.
func describeUnsuitable(v capacity.Volume) string {
	short := v.Shortfall
	onlyOversized := short == nil
	if onlyOversized {
		return "oversized: suffices only from " + quantityUnits[volumetype.Size].amount(float64(v.MinSize))
	}
	quantity := volumetype.Quantity(short.Quantity)
	u := quantityUnits[quantity]
	if quantity == volumetype.Throughput {
		u = throughputUnit(v)
	}
	offered := "at most " + u.amount(short.Offered)
	if quantity == volumetype.FsyncLatency {
		offered = "hard disk: " + u.amount(short.Offered) + " per fsync"
	}
	return offered + ", needs " + u.number(short.Required)
}
