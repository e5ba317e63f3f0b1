package render

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/metrics"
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

// notTested lists the risks that the run did not cover, such as power loss.
func (r Check) notTested() string {
	run := r.Run
	if run.Cluster != nil {
		return strings.Join(append(clusterNotTested(run), quietGroups(run)...), ", ") + "."
	}
	items := quietGroups(run)
	if !r.ranWorkload() {
		items = append(items, "the workload")
	}
	if !r.Verdict.NoopSyncTested && !run.Volume.InMemory() {
		item := "no-op fsync"
		if run.Volume.Device.Name == "" {
			item += " (no device or FUSE daemon is visible)"
		}
		items = append(items, item)
	}
	if r.ranWorkload() && !hasOldReaders(run.Workload) {
		items = append(items, "lagging or replaying consumers")
	}
	lacksGets := func(g workload.StreamGroup) bool { return g.Config.Kind() == workload.KindKV && g.GetRate == 0 }
	if r.ranWorkload() && slices.ContainsFunc(run.Workload.Streams, lacksGets) {
		items = append(items, "KV gets (use --get-rate)")
	}
	items = append(items, startupNotTested(run)...)
	if r.Verdict.Durability == system.DurabilityAssumed {
		items = append(items, "power loss (so durability is only assumed)")
	} else {
		items = append(items, "power loss")
	}
	if !run.Profile.Soak {
		items = append(items, "burst credits")
	}
	if run.TestCluster == nil {
		items = append(items, "a cluster")
	} else {
		items = append(items, "network")
	}
	return strings.Join(append(items, run.Workload.NotCovered()...), ", ") + "."
}

// startupNotTested lists the start-up times that a run lacks.
func startupNotTested(run *results.Run) []string {
	const afterCrash = "start-up after a crash and full scans"
	switch unknown := unknownSizes(run.Workload); {
	case run.StepOf(metrics.Startup).Name == "":
		return []string{"start-up"}
	case len(run.Workload.Streams) == 1 && unknown != nil:
		return []string{afterCrash + " (use --stored)"}
	case unknown != nil:
		return []string{afterCrash + " of " + strings.Join(unknown, " and ") + " (set stored)"}
	}
	return nil
}

// unknownSizes returns the names of the groups of w whose size is unknown.
func unknownSizes(w workload.Workload) (names []string) {
	for _, g := range w.Streams {
		if _, known := g.FullSize(); !known {
			names = append(names, g.Name)
		}
	}
	return names
}

// hasOldReaders reports whether any consumer of w reads cold blocks.
func hasOldReaders(w workload.Workload) bool {
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool {
		return slices.ContainsFunc(g.Consumers, func(c workload.ConsumerGroup) bool { return g.ColdRate(c) > 0 })
	})
}

// quietGroups names the operations that were measured for some stream groups, but not for one whose rate is
// too low for a message to be due.
func quietGroups(run *results.Run) (items []string) {
	for _, m := range []metrics.Metric{metrics.BlockWrite, metrics.PublishAck} {
		readings := run.Rounds.Readings(m)
		byGroup := len(readings) > 0 && len(readings.Of("")) == 0 // a cluster that did not start has one reading for all
		for _, g := range run.Workload.Streams {
			if byGroup && g.Rate > 0 && len(readings.Of(g.Name)) == 0 {
				items = append(items, withDetail(m.Title()+" of "+g.Name, "no message was due"))
			}
		}
	}
	return items
}

// caveats explains what the check of a volume cannot show, whatever its verdict.
func caveats(run *results.Run) []string {
	if run.Cluster != nil {
		return nil // the summary lists them all
	}
	longer := "--profile soak"
	if run.Profile.Soak {
		longer = "a longer --duration"
	}
	took := formatWholeSeconds(run.Since(run.Ended))
	all := []string{
		fmt.Sprintf("burst credits, throttling or noisy neighbors that appear only after %v (use %s)", took, longer),
		"a cache that loses acknowledged writes on power loss (use storebench powercut)",
	}
	var written units.Size
	canary := run.StepOf(metrics.IOStall).Name // it saw the same bytes
	for _, r := range run.Rounds {
		if d := r.System.Device; d != nil && r.Step != canary {
			written += units.Size(d.WrittenBytes)
		}
	}
	if written > 0 && !run.Profile.Soak {
		all = append(all,
			"performance after a cache larger than "+written.Human()+" fills: the run wrote only that much")
	}
	if run.Volume.Device.Name == "" {
		all = append(all, "causes below the file system: this volume has no block device in /proc/diskstats")
	}
	if run.TestCluster != nil {
		return append(all,
			"the network between servers: the 3-node test cluster ran on this machine and shared its CPUs")
	}
	return append(all, "Raft replication: this run used only nats-server's filestore code, without a test cluster")
}

// unique returns the first occurrence of each element, in order, without zero values. It is never nil.
func unique[T comparable](all []T) []T {
	var zero T
	seen := map[T]bool{zero: true}
	return slices.DeleteFunc(append([]T{}, all...), func(x T) bool {
		duplicate := seen[x]
		seen[x] = true
		return duplicate
	})
}
