package render

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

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

// NewRequirements returns what w needs to pass the thresholds; see capacity.Require. notes are those on the
// origin of w.
func NewRequirements(w workload.Workload, thresholds []profiles.Threshold, notes []string) Requirements {
	r := Requirements{Workload: w, Demand: w.Demand(), Requirements: capacity.Require(w, thresholds)}
	add := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	for i, g := range w.Streams {
		name := strings.TrimPrefix(w.Subject(i)+": ", ": ")
		if _, limited := g.LimitSize(); !limited && g.Rate > 0 {
			add("%swithout max_age, max_bytes or max_msgs, the store grows by %s per day",
				name, measure.Size(g.KeptBytes(24*time.Hour)).Human())
		} else if c := g.Config; c.RemovesOnAck() && c.MaxBytes == 0 && c.MaxMsgs == 0 && c.MaxAge == 0 && g.Rate > 0 {
			add("%sthe size assumes that consumers fall no further behind; set max_bytes to leave space for a backlog", name)
		}
	}
	if by := r.Throughput.DecidedBy; by == capacity.ForCrashRecovery || by == capacity.ForStartup {
		add("if a longer %s is acceptable, less throughput will do: allow it here and in check, "+
			"as with --threshold '%s<2h'", purposeNames[by], by)
	}
	if r.Throughput.DecidedBy == capacity.ForWarmup {
		add("if clients may wait after a reboot, or the page cache is filled before the server starts, less throughput "+
			"will do: allow it here and in check, as with --threshold '%s<10m'", measure.WarmupWait)
	}
	if r.Demand.RandomReads > 0 {
		add("random reads take %s, and none with %s", formatValue(r.Demand.RandomReads, measure.BytesPerSecond),
			describeMemoryToCache(r.Memory))
		add("each stream loads one block at a time, so it may not reach the throughput of a fast volume")
	}
	if names := w.NotCovered(); names != nil {
		add("settings that the demand does not cover: %s", strings.Join(names, ", "))
	}
	if w.SerialFsyncs() > 0 {
		add("each stream waits for one fsync at a time, so more IOPS do not make up for a higher fsync latency")
	}
	r.Notes = unique(slices.Concat(r.Notes, assumptions(w), notes, []string{
		"the instance type also limits IOPS and throughput, often below the volume's limits",
		"published limits do not cover latency, of which check may still warn: run storebench check on the volume",
	}))
	return r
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
	capacity.ForSteadyLoad: "steady load", capacity.ForPublishRate: "publish rate", capacity.ForElection: "elections",
	capacity.ForFsync: "one fsync", capacity.ForThroughput: "throughput",
	capacity.ForStartup: "start-up", capacity.ForCrashRecovery: "crash recovery",
	capacity.ForBlockLoad: "cold block reads", capacity.ForStore: "store", capacity.ForReservation: "max_bytes",
	capacity.ForRandomReads: "random reads", capacity.ForWarmup: "warm-up",
}

// purposeBases explain the needs that no threshold decides.
var purposeBases = map[capacity.Purpose]string{
	capacity.ForSteadyLoad: "no backlog", capacity.ForThroughput: "256 KiB per operation",
	capacity.ForStore: "JetStream uses 75%, ext4 8%", capacity.ForReservation: "the server reserves it",
	capacity.ForRandomReads: "no backlog",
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
	columns := []string{"needed for", "#demand", "#required", "basis"}
	deciding := page.Part{Title: "What decides (model for ext4)", Columns: columns, KeepTogether: true}
	deciding.Rest = fmt.Sprintf("Demand is the steady load, or the store. Rates and latency have a margin of %.0f%%.",
		100*(capacity.Margin-1))
	others := page.Part{Title: "Lesser needs", Columns: columns, KeepTogether: true}
	var headline []string
	add := func(q volumetype.Quantity, prefix string, required capacity.Requirement) {
		u := quantityUnits[q]
		for _, n := range required.Needs {
			part := &others
			if n.Purpose == required.DecidedBy {
				part, headline = &deciding, append(headline, prefix+u.amount(n.Required))
			}
			part.Rows = append(part.Rows, []string{
				u.name + ", " + purposeNames[n.Purpose], u.number(n.Demand), u.number(n.Required),
				cmp.Or(n.Threshold, purposeBases[n.Purpose]),
			})
		}
	}
	add(volumetype.IOPS, "", r.IOPS)
	add(volumetype.Throughput, "", r.Throughput)
	add(volumetype.Size, "", r.Size)
	add(volumetype.FsyncLatency, "a median fsync latency of at most ", r.FsyncLatency)

	p := page.Page{Command: "plan"}
	p.Lines.Add("REQUIRED", "On each server: "+page.JoinNames(headline)+"."+r.describeUnknownSize())
	p.Lines.Add("Start-up", r.describeStartup())
	if warmup := describeWarmup(r.Warmup); warmup != "" {
		p.Lines.Add("Warm-up", warmup+" Requests wait for up to "+formatLongTime(measure.RoundSignificant(max(0.1, r.Warmup.MaxWait), 2))+".")
	}
	p.Lines = append(p.Lines, workloadLines(r.Workload)...)
	server := r.Workload.Server
	p.Lines.Add("Server", "sync_interval="+server.SyncInterval.String()+", cipher "+cmp.Or(server.Cipher, "none"))
	p.Lines.Add("Memory", describeMemory(r.Workload))
	p.Parts = slices.Concat([]page.Part{deciding, r.suitableTypesPart(), page.BulletList("Notes", r.Notes...)},
		folded(others, rejectedTypesPart(r.VolumeTypes)))
	return p
}

// describeUnknownSize returns a sentence on the streams that the size leaves out, or "".
func (r Requirements) describeUnknownSize() string {
	switch unknown := unknownSizes(r.Workload); {
	case unknown == nil:
		return ""
	case len(r.Workload.Streams) == 1:
		return " The size is unknown: give the streams' limits with --stream-config, or use --stored."
	default:
		return " The size leaves out " + page.JoinNames(unknown) + ": set their limits or stored in the profile."
	}
}

// describeStartup states the start-up times on a volume that just meets the requirements.
func (r Requirements) describeStartup() string {
	about := func(seconds float64) string { return formatLongTime(measure.RoundSignificant(max(1, seconds), 2)) }
	text, longest := "On a volume with no more than that: about "+about(r.Startup.Seconds), r.CrashRecovery
	if longest.Seconds > 0 {
		text += ", and " + about(longest.Seconds) + " after a crash."
	} else if text, longest = text+".", r.Startup; unknownSizes(r.Workload) != nil {
		text += " After a crash, it depends on the size."
	}
	if longest.Exceeds > 0 {
		work := "CPU time"
		if r.Workload.Server.Encrypted() {
			work = "decryption"
		}
		text += fmt.Sprintf(" On two CPUs, %s of that is %s, which a faster volume does not shorten. "+
			"Over %s, check warns and the Helm chart's startup probe kills the server: raise its failureThreshold.",
			about(longest.CPUSeconds), work, formatLongTime(longest.Exceeds))
	}
	return text
}

// suitableTypesPart lists the volume to order of each type that suffices, in the units of its vendor.
func (r Requirements) suitableTypesPart() page.Part {
	p := page.Part{
		Title: "Cloud volumes to order", Columns: []string{"volume type", "order", "comes with"}, KeepTogether: true,
	}
	for _, v := range r.VolumeTypes {
		if v.Rejected != nil {
			continue
		}
		order, included := []string{withDetail(fmt.Sprint(v.Size>>30, " GiB"), v.Tier)}, []string{}
		add := func(ordered bool, u quantityUnit, sustained, burst float64) {
			switch {
			case ordered:
				order = append(order, fmt.Sprintf("%.0f %s", sustained/u.size, u.name))
			case burst > 0:
				included = append(included, fmt.Sprintf("%s (%s*)", u.amount(sustained), u.number(burst)))
				p.Rest = "* A burst that the volume relies on. "
			default:
				included = append(included, u.amount(sustained))
			}
		}
		add(v.OrderIOPS, quantityUnits[volumetype.IOPS], math.Floor(v.IOPS), math.Floor(v.BurstIOPS))
		add(v.OrderThroughput, throughputUnit(v), v.Throughput, v.BurstThroughput)
		title, _, _ := strings.Cut(v.Title, ",") // the order shows what is provisioned
		p.Rows = append(p.Rows, []string{title, strings.Join(order, ", "), strings.Join(included, ", ")})
	}
	if p.Rows == nil {
		return page.BulletList(p.Title, "None, based on published limits.")
	}
	if r.FsyncLatency.Required > 0 {
		p.Rest += "Vendors publish no fsync latency, so any of these may miss that requirement. "
	}
	if unknownSizes(r.Workload) != nil {
		p.Rest += "These sizes do not cover streams of unknown size."
	}
	p.Rest = strings.TrimSpace(p.Rest)
	return p
}

// throughputUnit returns the unit in which the vendor of v states throughput.
func throughputUnit(v capacity.VolumeType) quantityUnit {
	return quantityUnit{strings.TrimPrefix(v.ThroughputUnit.String(), "1") + "/s", float64(v.ThroughputUnit)}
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
		if quantity == volumetype.Throughput {
			u = throughputUnit(v)
		}
		offered := "at most " + u.amount(short.Offered)
		if quantity == volumetype.FsyncLatency {
			offered = "hard disk: " + u.amount(short.Offered) + " per fsync"
		}
		p.Rows = append(p.Rows, []string{v.Title, offered + ", needs " + u.number(short.Required)})
	}
	return p
}
