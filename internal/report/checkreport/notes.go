package checkreport

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// MainNotes returns the notes that are particular to this run.
func (r Builder) MainNotes() (notes []string) {
	run := r.Run
	// The runner has already warned of a thin pool whose free space is unknown.
	if pool := run.Volume.ThinPool; pool != nil && pool.FreeBytes != nil {
		notes = append(notes, "thin volume: without the discard mount option, "+
			"blocks written by this run stay allocated in the pool until fstrim")
	}
	if run.StoppedEarly {
		notes = append(notes, "the run ended at its first failure; --fail-fast=false runs all steps")
	}
	if run.ChecksCluster() {
		notes = append(notes, clusterNotes(run.Workload)...)
	} else {
		notes = append(notes, Assumptions(run.Workload)...)
	}
	if status := r.Verdict.Status; r.Verdict.AssumesSeparateBackends() && status != results.Pass && status != results.Fail {
		notes = append(notes, describeClusterNeed(run))
	}
	notes = append(notes, UnlimitedGrowthNote(run.Workload))
	return prose.Unique(append(notes, run.Notes...))
}

// otherNotes returns the notes on the volume, the model and single steps.
func (r Builder) otherNotes() []string {
	run := r.Run
	notes := slices.DeleteFunc(slices.Clone(run.Volume.Notes), func(note string) bool {
		return strings.Contains(run.Volume.Durability.Reason, note) // already shown with the volume
	})
	if !run.ChecksCluster() {
		notes = append(notes, FullStreamsNote(run.Workload), r.fullScanNote())
	}
	notes = append(notes, report.StepNotes(&run.Recording, func(step string) string { return step })...)
	hasPressure := slices.ContainsFunc(run.Rounds, func(r measure.Round) bool { return r.System.Pressure != nil })
	if !hasPressure && !run.ChecksCluster() && len(run.Rounds) > 0 {
		notes = append(notes, "pressure stall information (PSI) is unavailable, so contention is inferred from "+
			"CPU utilization; on Linux, enable it with the kernel parameter psi=1")
	}
	return prose.Unique(notes)
}

// assumed returns what the verdict rests on, and the user did not state.
func (r Builder) assumed() []string {
	assumptions := slices.Clone(r.Run.Assumptions)
	if evaluate.StandsIn(r.Run) && r.Run.Volume.SizeBytes > 0 {
		assumptions = append(assumptions, fmt.Sprintf("the real volume (%s) is empty, and as fast as this one (%s)",
			page.Size(r.Run.GivenVolumeSize), page.Size(r.Run.Volume.SizeBytes)))
	}
	if t := r.Run.KnownType(); t.MeasurementsStand && r.Verdict.Status <= results.Warn && exceedsType(r.Run) {
		assumptions = append(assumptions, fmt.Sprintf("the volume has the rates that were measured, although %s by itself has only %s",
			r.Run.DescribeVolumeType(), prose.DescribeRates(capacity.Amounts{IOPS: t.IOPS, Throughput: t.Throughput})))
	}
	switch {
	case !r.Verdict.AssumesSeparateBackends():
	case r.Verdict.Status == results.Pass:
		assumptions = append(assumptions, SeparateBackendsAssumption(r.Run))
	case r.Verdict.Status != results.Fail: // the problems take the room, so a note has the rest
		assumptions = append(assumptions, separateBackends)
	}
	memory := capacity.MemoryReliedOn(r.Run)
	if memory == 0 || r.Verdict.Status == results.Fail {
		return assumptions
	}
	text := "each server has at least " + memory.Human() + " of memory. Without a cache, gets and KV puts overload " +
		"this volume: test your own memory with --memory-limit"
	return append(assumptions, text)
}

// exceedsType reports whether a volume was clearly faster than its type, as it is with provisioned performance.
func exceedsType(run *results.Run) bool {
	t, speed := run.KnownType(), evaluate.SpeedOf(run)
	return speed.IOPS > workload.Margin*t.IOPS || speed.Throughput > workload.Margin*t.Throughput
}

const separateBackends = "the servers' volumes do not share a backend"

// SeparateBackendsAssumption gives the need of all servers, for a run that holds only if each has its own backend.
func SeparateBackendsAssumption(run *results.Run) string {
	return separateBackends + ": " + describeClusterNeed(run)
}

// describeClusterNeed says why one backend may not suffice for all servers, and how to test that.
func describeClusterNeed(run *results.Run) string {
	return fmt.Sprintf("at %s, %s, which could fail on what was measured. To find out, test their volumes together: %s",
		prose.FormatRate(run.Workload.Whole().Rate()), evaluate.ClusterNeedOf(run), evaluate.TogetherCommand(run))
}

// WithAssumptions returns notes after a note for each assumption, for a format that has no other place for those.
func WithAssumptions(assumptions, notes []string) []string {
	all := make([]string, 0, len(assumptions)+len(notes)) // [] rather than null in JSON
	for _, assumption := range assumptions {
		all = append(all, "assumes "+assumption)
	}
	return append(all, notes...)
}

// Assumptions returns what a run of w assumes that the user may not expect.
func Assumptions(w workload.Workload) []string {
	var fanout string
	if unfiltered, matters := capacity.WithoutFilters(w); matters {
		iops := prose.FormatCount(unfiltered.Demand().WriteIOPS)
		fanout = fmt.Sprintf("%s, the workload needs about %s write IOPS", FanoutAssumption(unfiltered), iops)
	}
	notes := slices.Concat([]string{fanout}, ContentAssumptions(w), ModelAssumptions(w))
	return prose.Unique(notes)
}

// ContentAssumptions returns what is assumed about the keys and the size of each group. These decide its reads and its
// space, so the requirements show them beside the required amounts.
func ContentAssumptions(w workload.Workload) []string {
	return PerGroup(w, func(i int) []string {
		return []string{keysAssumption(w, w.Streams[i]), storedAssumption(w, w.Streams[i])}
	})
}

// PerGroup returns the texts that describe returns for the index of each stream group of w. Each text appears once,
// after the names of the groups that have it. Empty ones are left out.
func PerGroup(w workload.Workload, describe func(i int) []string) []string {
	var notes []scopedText
	for i := range w.Streams {
		for _, text := range prose.Unique(describe(i)) {
			notes = append(notes, scopedText{w.Scope(i), text})
		}
	}
	return eachOnce(notes, page.JoinNames)
}

// scopedText is a text on a stream group or a volume.
type scopedText struct{ scope, text string }

// eachOnce returns each of the texts once, after the joined names of the scopes that have it.
func eachOnce(texts []scopedText, join func(scopes []string) string) (lines []string) {
	for _, same := range results.GroupBy(texts, func(t scopedText) string { return t.text }) {
		var scopes []string
		for _, t := range same {
			scopes = append(scopes, t.scope)
		}
		lines = append(lines, prose.WithScope(join(scopes), same[0].text))
	}
	return lines
}

// keysAssumption returns the number of subjects that is assumed for the max_msgs_per_subject of g, or "" if the user has
// given it or it has no effect.
func keysAssumption(w workload.Workload, g workload.StreamGroup) string {
	setting := prose.SettingName(w, "keys")
	keys := units.Comma(int64(g.EffectiveKeys()))
	reachesLimit := g.Kind() == workload.KindKV
	switch {
	case g.Keys > 0, g.Rate+g.GetRate == 0:
		return ""
	case g.Config.RemovesOnAck() && g.SizeBasis() == workload.ByKeys:
		return units.Comma(workload.DefaultKeys) + " subjects, whose max_msgs_per_subject limits the backlog; " +
			"set their number with " + setting
	case g.Config.Kind() != workload.KindKV:
		return ""
	case !reachesLimit && g.Stored > 0:
		return "no subject reaches max_msgs_per_subject within the stored size; if they do in time, set their number with " +
			setting
	case !reachesLimit:
		return fmt.Sprintf("no subject reaches max_msgs_per_subject if there are %s or more; for fewer, set %s",
			units.Comma(workload.DefaultKeys), setting)
	case g.Config.MaxMsgsPerSubject > 1:
		return keys + " subjects, which reach max_msgs_per_subject; set their number with " + setting
	case g.Stored == 0:
		return keys + " keys; set their number with " + setting
	}
	return ""
}

// storedAssumption returns how the stored size of g disagrees with its limits or its load, or "".
func storedAssumption(w workload.Workload, g workload.StreamGroup) string {
	sizeAtLimits, limited := g.LimitSize()
	stored := "the stored size, " + g.Stored.Human() + ", is "
	advice := "; if the streams will grow, change or remove " + prose.SettingName(w, "stored")
	switch {
	case g.Stored == 0:
		return ""
	case g.Stored < g.Reserved():
		return stored + "below the " + g.Reserved().Human() +
			" of max_bytes, which a server reserves when it creates the streams"
	case g.Stored < sizeAtLimits/2:
		return stored + "far below the " + sizeAtLimits.Human() + " that the limits allow" + advice
	case !limited && float64(g.Stored) < g.KeptBytes(workload.WritebackAge):
		return stored + "so small for the load that messages may never reach the volume" + advice
	}
	return ""
}

// ModelAssumptions returns the notes on how w is modeled, which both a check and the requirements show.
func ModelAssumptions(w workload.Workload) []string {
	notes := PerGroup(w, func(i int) []string { return GroupAssumptions(w.Streams[i], w.Server) })
	return append(notes, randomReadNotes(w)...)
}

// FullStreamsNote states that the streams of unknown size are run as full ones. It returns "" if w has none.
func FullStreamsNote(w workload.Workload) string {
	var unlimited []string
	for i, g := range w.Streams {
		if _, known := g.FullSize(); !known && g.DeletesOldest() {
			unlimited = append(unlimited, w.Scope(i))
		}
	}
	if unlimited == nil {
		return ""
	}
	streams := prose.WithDetail("streams without limits", strings.Join(unlimited, ", "))
	return streams + " are tested as full, so they read old blocks from the disk"
}

// fullScanNote states the duration of a full scan, or returns "" if none was measured.
func (r Builder) fullScanNote() string {
	seconds := r.Run.Rounds.Readings(metrics.FullScan).Median()
	measured := seconds > 0
	if !measured {
		return ""
	}
	stream := "the largest stream"
	if !r.Run.Workload.SizeKnown() {
		stream += " of known size"
	}
	return fmt.Sprintf("a full scan of %s takes %s, for which a new filtered consumer or source can block its publishes",
		stream, units.FormatElapsed(seconds))
}

// GroupAssumptions returns the notes on how one stream group is modeled.
func GroupAssumptions(g workload.StreamGroup, server workload.Server) (notes []string) {
	add := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	for _, c := range g.Consumers {
		perStream := float64(c.Count) / float64(g.Count)
		if maxFanout := math.Ceil(perStream); c.Fanout > maxFanout {
			add("fan-out %g exceeds the %s of one stream: a run delivers each message to at most that many",
				c.Fanout, units.Plural(int(maxFanout), "consumer"))
		}
	}
	if g.Config.Compression == workload.CompressionS2 {
		add("messages are assumed to be incompressible, so compression saves no I/O or space")
	}
	if server.OverwritingEraseRate(g) > 0 {
		add("each erase follows its publish; erasing an older message rewrites a full block of %s",
			prose.FormatBytes(server.BlockSize(g)))
	}
	newer := server
	newer.SyncsNewFiles = true
	if server.Version == "" && newer.SerialFsyncs(g) > server.SerialFsyncs(g) {
		add("from nats-server 2.14.11 and 2.15.4, each stream waits for %s fsyncs/s instead of %s; for those releases, "+
			"use --server-version", units.Number(newer.SerialFsyncs(g)), units.Number(server.SerialFsyncs(g)))
	}
	if g.Replicas > workload.DefaultReplicas || g.Replicas == 2 {
		add("%d replicas are modeled and tested as 3: this server stores one of each stream", g.Replicas)
	}
	return notes
}

// FanoutAssumption returns the start of a sentence on a workload from capacity.WithoutFilters, for the caller to finish
// with its cost.
func FanoutAssumption(unfiltered workload.Workload) string {
	text := "fan-out 1 is assumed; if consumers are unfiltered"
	if len(unfiltered.Streams) == 1 && len(unfiltered.Streams[0].Consumers) == 1 {
		text += fmt.Sprintf(" (--fanout %.0f)", unfiltered.Streams[0].Consumers[0].Fanout)
	}
	return text
}
