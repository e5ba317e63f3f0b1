package render

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"

	"storebench/internal/page"
	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// Requirements is the report of what a workload needs from a volume. It involves no measurement.
type Requirements struct {
	Workload workload.Workload `json:"workload"`
	Demand   workload.Demand   `json:"demand"`
	capacity.Requirements
	Notes []string `json:"notes"`
}

// NewRequirements returns what w needs to pass the thresholds; see capacity.Require.
func NewRequirements(w workload.Workload, thresholds []profiles.Threshold, scratch float64) Requirements {
	notes := unique(assumptions(w))
	if w.Server.Encrypted() {
		notes = append(notes, "encryption does not affect the demand; storebench check measures its effect")
	}
	if names := w.NotCovered(); names != nil {
		notes = append(notes, "settings that the demand does not cover: "+strings.Join(names, ", "))
	}
	if w.SerialFsyncs() > 0 {
		notes = append(notes, "each stream waits for one fsync at a time, "+
			"so more IOPS do not make up for a higher fsync latency")
	}
	if w.Stored() == 0 {
		notes = append(notes, "use --stored to include the size of the store")
	}
	if w.KnownSize() > 0 {
		notes = append(notes, "crash recovery also needs CPU time, which more throughput does not shorten")
	}
	required := capacity.Require(w, thresholds, scratch)
	if required.Throughput.DecidedBy == capacity.ForCrashRecovery {
		notes = append(notes, "if a longer crash recovery is acceptable, "+
			"allow it here and in check, as with --threshold 'crash_recovery<1h'")
	}
	notes = append(notes,
		"the instance type also limits IOPS and throughput, often below the volume's limits",
		"published limits do not cover latency, and hard disks may miss its thresholds: "+
			"run storebench check on the volume")
	return Requirements{w, w.Demand(), required, notes}
}

// Write implements Report for text, json, html and markdown. summary is the same as json.
func (r Requirements) Write(w io.Writer, format string, o Options) error {
	if format == "json" || format == "summary" {
		return writeJSON(w, r)
	}
	return writePage(w, format, o, r.page)
}

// purposeNames are the names of the purposes in the headline and the table.
var purposeNames = map[capacity.Purpose]string{
	capacity.ForSteadyLoad: "steady load", capacity.ForPublishRate: "publish rate", capacity.ForElection: "elections",
	capacity.ForRestart: "restart", capacity.ForFsync: "fsync test", capacity.ForThroughput: "throughput",
	capacity.ForStartup: "start-up", capacity.ForCrashRecovery: "crash recovery",
	capacity.ForLastChecksum: "lastChecksum",
	capacity.ForStore:        "store", capacity.ForScratch: "check's files",
}

// purposeBases explain the needs that no threshold decides.
var purposeBases = map[capacity.Purpose]string{
	capacity.ForSteadyLoad: "no backlog", capacity.ForThroughput: "256 KiB per operation",
	capacity.ForStore: "JetStream uses 75%", capacity.ForScratch: "to run check",
}

// quantityUnit is the one unit in which the requirements show a quantity.
type quantityUnit struct {
	name string
	size float64 // in base units
}

var quantityUnits = map[volumetype.Quantity]quantityUnit{
	volumetype.IOPS: {"IOPS", 1}, volumetype.Throughput: {"MB/s", 1e6},
	volumetype.Size: {"GiB", 1 << 30}, volumetype.FsyncLatency: {"ms", 1e-3},
}

// number formats x without the unit's name. 0 means that there is no value.
func (u quantityUnit) number(x float64) string {
	x /= u.size
	switch {
	case x == 0:
		return missing
	case x == math.Trunc(x):
		return measure.Comma(int64(x))
	}
	return measure.Number(x)
}

func (u quantityUnit) amount(x float64) string { return u.number(x) + " " + u.name }

func (r Requirements) page(*chartSet) page.Page {
	needs := page.Part{
		Title:        "Requirements per server (model for ext4)",
		Columns:      []string{"needed for", "#demand", "#required", "#limit", "basis"},
		KeepTogether: true,
	}
	needs.Rest = fmt.Sprintf("Required is what check needs to pass without a warning, "+
		"with a margin of %.0f%% on rates and latency. At the limit, check starts to fail.",
		100*(capacity.Margin-1))
	var headline []string
	add := func(q volumetype.Quantity, prefix string, required capacity.Requirement) {
		if required.Required == 0 {
			return
		}
		u := quantityUnits[q]
		headline = append(headline,
			fmt.Sprintf("%s%s (for %s)", prefix, u.amount(required.Required), purposeNames[required.DecidedBy]))
		for _, n := range required.Needs {
			needs.Rows = append(needs.Rows, []string{
				u.name + ", " + purposeNames[n.Purpose], u.number(n.Demand), u.number(n.Required), u.number(n.Limit),
				cmp.Or(n.Threshold, purposeBases[n.Purpose]),
			})
		}
	}
	add(volumetype.IOPS, "", r.IOPS)
	add(volumetype.Throughput, "", r.Throughput)
	add(volumetype.Size, "", r.Size)
	add(volumetype.FsyncLatency, "a median fsync latency of at most ", r.FsyncLatency)

	p := page.Page{Command: "plan"}
	p.Lines.Add("REQUIRED", "On each server: "+strings.Join(headline, ", ")+".")
	p.Lines = append(p.Lines, workloadLines(r.Workload)...)
	p.Lines.Add("Server", "sync_interval="+r.Workload.Server.SyncInterval.String())
	p.Parts = []page.Part{needs, suitableTypesPart(r.VolumeTypes)}
	if rejected := rejectedTypesPart(r.VolumeTypes); rejected.Rows != nil {
		p.Parts = append(p.Parts, rejected)
	}
	p.Parts = append(p.Parts, page.BulletList("Notes", r.Notes...))
	return p
}

// suitableTypesPart lists the volume to order of each type that suffices.
func suitableTypesPart(types []capacity.VolumeType) page.Part {
	p := page.Part{
		Title: "Cloud volumes to order", Columns: []string{"volume type", "#GiB", "#IOPS", "#MB/s"}, KeepTogether: true,
	}
	p.Rest = "Order the IOPS and MB/s of a provisioned type; those of other types come with the size. " +
		"A rate in parentheses is a burst that the volume relies on."
	rate := func(q volumetype.Quantity, sustained, burst float64) string {
		u := quantityUnits[q]
		if burst == 0 {
			return u.number(sustained)
		}
		return fmt.Sprintf("%s (%s)", u.number(sustained), u.number(burst))
	}
	for _, v := range types {
		if v.Rejected == nil {
			p.Rows = append(p.Rows, []string{
				v.Title, quantityUnits[volumetype.Size].number(float64(v.Size)),
				rate(volumetype.IOPS, math.Floor(v.IOPS), math.Floor(v.BurstIOPS)),
				rate(volumetype.Throughput, v.Throughput, v.BurstThroughput),
			})
		}
	}
	if p.Rows == nil {
		return page.BulletList(p.Title, "None, based on published limits.")
	}
	return p
}

// rejectedTypesPart lists the types that suffice at no size, each with the reason.
func rejectedTypesPart(types []capacity.VolumeType) page.Part {
	p := page.Part{Title: "Insufficient at any size", Columns: []string{"volume type", "reason"}, KeepTogether: true}
	for _, v := range types {
		short := v.Rejected
		if short == nil {
			continue
		}
		quantity := volumetype.Quantity(short.Quantity)
		u := quantityUnits[quantity]
		offered := "at most " + u.amount(short.Offered)
		if quantity == volumetype.FsyncLatency {
			offered = "hard disk: " + u.amount(short.Offered) + " per fsync"
		}
		p.Rows = append(p.Rows, []string{v.Title, offered + ", needs " + u.number(short.Required)})
	}
	return p
}
