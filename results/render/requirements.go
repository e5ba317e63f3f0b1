package render

import (
	"fmt"
	"io"
	"strings"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// Requirements is what a workload needs from a volume. It involves no measurement.
type Requirements struct {
	Workload    profiles.Workload     `json:"workload"`
	Demand      profiles.Demand       `json:"demand"`
	VolumeTypes []capacity.VolumeType `json:"volume_types"`
	Notes       []string              `json:"notes"`
}

// NewRequirements returns the requirements of w.
func NewRequirements(w profiles.Workload) Requirements {
	w.Groups = w.RaftGroups()
	notes := append([]string{}, w.Assumptions()...)
	encrypted := w.Cipher != "" && w.Cipher != "none"
	if w.Publishers > 0 || w.Semaphore > 0 || encrypted {
		notes = append(notes, "publishers, encryption and the I/O semaphore do not affect the demand; storebench check measures their effect")
	}
	if names := w.NotCovered(); names != nil {
		notes = append(notes, "settings that the demand does not cover: "+strings.Join(names, ", "))
	}
	if latency := w.MaxFsyncLatency(); latency > 0 {
		notes = append(notes, "an fsync must take less than "+formatValue(latency, measure.Seconds)+", because each stream waits for one at a time; more IOPS do not help")
	}
	notes = append(notes, "the instance type also limits IOPS and throughput, often below the volume's limits")
	return Requirements{w, w.Demand(), capacity.VolumeTypes(w.Demand()), notes}
}

// Write writes the requirements as text, json, html or markdown.
func (r Requirements) Write(w io.Writer, format string) error {
	return page.Write(w, format, requirementsPage(r))
}

// requirementsPage adapts Requirements to page.Document.
type requirementsPage Requirements

// Page implements page.Document.
func (r requirementsPage) Page() page.Page {
	d := r.Demand
	p := page.Page{Command: "plan"}
	needs := fmt.Sprintf("This workload needs %s and %s on each server",
		formatAmount(results.WriteIOPS, max(d.WriteIOPS, d.ElectionIOPS)), formatAmount(results.Throughput, max(d.Throughput, d.MeanThroughput)))
	if d.RecoveryReads > 0 {
		needs += fmt.Sprintf(", and reads at %s after a crash", formatValue(d.RecoveryReads/capacity.MaxCrashRecovery, measure.BytesPerSecond))
	}
	p.Lines.Add("REQUIRED", needs+".")
	p.Lines.Add("Workload", describeWorkload(r.Workload)+", sync_interval="+syncInterval(r.Workload))
	p.Parts = []page.Part{demandPart(d), volumeTypesPart(r.VolumeTypes), page.BulletList("Notes", r.Notes...)}
	return p
}

// demandPart lists a workload's demand in the terms of a data sheet.
func demandPart(d profiles.Demand) page.Part {
	p := page.Part{Title: "Demand per server (model for ext4)", Columns: []string{"resource", "#required", "basis"}, KeepTogether: true}
	add := func(name string, x float64, unit measure.Unit, reason string) {
		if x > 0 {
			p.Rows = append(p.Rows, []string{name, formatValue(x, unit), reason})
		}
	}
	var writeBasis, fsyncBasis string
	if d.StateWrites > 0 {
		writeBasis = formatCount(d.StateWrites) + " are consumer state"
	}
	if d.SyncedMessages > 0 {
		fsyncBasis = "every ack waits for one"
	}
	add("write IOPS", d.WriteIOPS, measure.Count, writeBasis)
	add("election IOPS", d.ElectionIOPS, measure.Count, "all Raft groups vote within 4 s")
	add("throughput, mean", d.MeanThroughput, measure.BytesPerSecond, "all writes")
	add("throughput, writeback", d.Throughput, measure.BytesPerSecond, "bursts of message data")
	add("fsync/s", d.Fsyncs, measure.Count, fsyncBasis)
	add("space", d.Space, measure.Bytes, "JetStream uses 75% of a volume")
	add("crash recovery reads", d.RecoveryReads, measure.Bytes, "every block")
	add("read throughput", d.RecoveryReads/capacity.MaxCrashRecovery, measure.BytesPerSecond, "crash recovery within 15 min")
	if d.Space == 0 {
		p.Rest = "Use --stored to estimate space and crash recovery time."
	}
	return p
}

// volumeTypesPart lists the cloud volume types that suffice, and names those that do not.
func volumeTypesPart(types []capacity.VolumeType) page.Part {
	p := page.Part{Title: "Suitable cloud volume types", Columns: []string{"volume type", "#min size", "#crash recovery"}, KeepTogether: true}
	var insufficient []string
	var hasRecoveryTime bool
	for _, v := range types {
		if v.MinSize == 0 {
			insufficient = append(insufficient, v.Title)
			continue
		}
		hasRecoveryTime = hasRecoveryTime || v.CrashRecovery > 0
		p.Rows = append(p.Rows, []string{v.Title, measure.Comma(v.MinSize>>30) + " GiB", "≥ " + page.Seconds(v.CrashRecovery)})
	}
	if !hasRecoveryTime {
		p.Columns = p.Columns[:2]
		for i := range p.Rows {
			p.Rows[i] = p.Rows[i][:2]
		}
	}
	if insufficient != nil {
		p.Rest = fmt.Sprintf("Insufficient at any size: %s. ", strings.Join(insufficient, "; "))
	}
	p.Rest += "Sizes include a 30% reserve. Provisioned types are shown at their maximum. Published limits do not cover fsync latency: run storebench check on the volume."
	if p.Rows == nil {
		return page.BulletList(p.Title, "None, based on published limits.")
	}
	return p
}
