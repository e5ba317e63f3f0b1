package render

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// mainNotes returns the caveats that the summary of a run shows.
func (r Check) mainNotes() (notes []string) {
	run := r.Run
	if pool := run.Volume.ThinPool; pool != nil && pool.FreeBytes != nil { // otherwise the runner has warned
		notes = append(notes, "thin volume: without the discard mount option, "+
			"blocks written by this run stay allocated in the pool until fstrim")
	}
	if d := run.Volume.Durability; d.State == system.DurabilityUnknown && d.Reason != "" {
		notes = append(notes, "durability is unknown: "+d.Reason)
	}
	if run.StoppedEarly {
		notes = append(notes, "stopped early because failure was certain; use --fail-fast=false to run to the end")
	}
	if run.Cluster == nil {
		notes = append(notes, assumptions(run.Workload)...)
	} else {
		notes = append(notes, clusterNotes(run.Workload)...)
	}
	return unique(append(notes, run.Notes...))
}

// allNotes adds the caveats of the volume and of single steps to mainNotes.
func (r Check) allNotes() []string {
	run := r.Run
	notes := slices.DeleteFunc(slices.Concat(r.mainNotes(), run.Volume.Notes), func(note string) bool {
		return strings.Contains(run.Volume.Durability.Reason, note) // already shown with the volume
	})
	notes = append(notes, stepNotes(&run.Recording, func(step string) string { return step })...)
	hasPressure := slices.ContainsFunc(run.Rounds, func(r measure.Round) bool { return r.System.Pressure != nil })
	if !hasPressure && run.Cluster == nil && len(run.Rounds) > 0 {
		notes = append(notes, "pressure stall information (PSI) is unavailable, so contention is inferred from "+
			"CPU utilization; on Linux, enable it with the kernel parameter psi=1")
	}
	return unique(notes)
}

// stepNotes returns the warnings of the rounds and what the time limit cut short, each text once with the
// names of its steps.
func stepNotes(rec *results.Recording, name func(step string) string) (lines []string) {
	type note struct{ step, text string }
	var all []note
	for _, r := range rec.Rounds {
		for _, warning := range r.Warnings {
			all = append(all, note{name(r.Step), warning})
		}
	}
	for _, in := range rec.Incidents {
		if in.Kind == results.OutOfTime {
			all = append(all, note{name(in.Step), in.Detail})
		}
	}
	for _, same := range results.GroupBy(unique(all), func(n note) string { return n.text }) {
		var steps []string
		for _, n := range same {
			steps = append(steps, n.step)
		}
		lines = append(lines, strings.Join(steps, ", ")+": "+same[0].text)
	}
	return lines
}

// assumptions returns what a run of w assumes that the user may not expect.
func assumptions(w workload.Workload) []string {
	var fanout string
	if unfiltered, assumption := withoutFilters(w); assumption != "" {
		fanout = fmt.Sprintf("%s, the workload needs about %s write IOPS", assumption, formatCount(unfiltered.Demand().WriteIOPS))
	}
	return unique(slices.Concat([]string{fanout}, modelAssumptions(w), []string{unlimitedGrowthNote(w)}))
}

// modelAssumptions returns the assumptions that are only notes in an order too.
func modelAssumptions(w workload.Workload) (notes []string) {
	var unlimited []string
	for i, g := range w.Streams {
		add := func(format string, args ...any) {
			notes = append(notes, strings.TrimPrefix(w.Subject(i)+": ", ": ")+fmt.Sprintf(format, args...))
		}
		for _, c := range g.Consumers {
			perStream := float64(c.Count) / float64(g.Count)
			if most := math.Ceil(perStream); c.Fanout > most {
				add("fan-out %g exceeds the %s of one stream: a run delivers each message to at most that many",
					c.Fanout, units.Plural(int(most), "consumer"))
			}
		}
		if _, known := g.FullSize(); !known && g.DeletesOldest() {
			unlimited = append(unlimited, w.Subject(i))
		}
		switch atLimits, _ := g.LimitSize(); {
		case g.Stored > 0 && g.Stored < g.Reserved():
			add("the stored size, %s, is below the %s of max_bytes, which a server reserves when it creates the streams",
				g.Stored.Human(), g.Reserved().Human())
		case g.Stored > 0 && g.Stored < atLimits/2:
			add("the stored size, %s, is far below the %s that the limits allow", g.Stored.Human(), atLimits.Human())
		}
		if g.Config.Compression == workload.CompressionS2 {
			add("messages are assumed to be incompressible, so compression saves no I/O or space")
		}
		// FsyncPerMessage marks the versions before 2.15.
		if w.Server.FsyncPerMessage && slices.Contains(g.NotCovered, "stream sources") {
			add("nats-server %s may read all of a stream with sources at every start, which then takes as long as after "+
				"a crash", w.Server.Version)
		}
		if g.Replicas > workload.DefaultReplicas || g.Replicas == 2 {
			add("%d replicas are modeled and tested as 3: this server stores one of each stream", g.Replicas)
		}
	}
	if unlimited != nil {
		streams := withDetail("streams without limits", strings.Join(unlimited, ", "))
		notes = append(notes, streams+" are tested as full, so they read old blocks from the disk")
	}
	return append(notes, randomReadNotes(w)...)
}

// withoutFilters returns w with every message delivered to all consumers of its stream, where the user gave no fan-out.
// assumption begins a sentence on that. It is empty if this needs few more IOPS.
func withoutFilters(w workload.Workload) (unfiltered workload.Workload, assumption string) {
	unfiltered = w.Clone()
	var fanout float64
	for i, g := range w.Streams {
		for j, c := range g.Consumers {
			if c.Fanout == 0 && g.Config.Retention != workload.RetentionWorkQueue {
				perStream := float64(c.Count) / float64(g.Count)
				fanout = max(1, math.Floor(perStream))
				unfiltered.Streams[i].Consumers[j].Fanout = fanout
			}
		}
	}
	if unfiltered.Demand().WriteIOPS <= 1.2*w.Demand().WriteIOPS {
		return unfiltered, ""
	}
	assumption = "fan-out 1 is assumed; if consumers are unfiltered"
	if len(w.Streams) == 1 && len(w.Streams[0].Consumers) == 1 {
		assumption += fmt.Sprintf(" (--fanout %.0f)", fanout)
	}
	return unfiltered, assumption
}
