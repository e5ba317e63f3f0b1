package planreport

// This file has the parts of the requirements that look beyond one server today: its cluster, its growth, and a volume
// that the user has chosen.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// givenVolumeName returns a text such as "gp2 volume of 4,096 GiB".
func (r Requirements) givenVolumeName() string {
	return strings.TrimSpace(r.given.Type.Name + " volume of " + prose.QuantityUnits[volumetype.Size].Amount(float64(r.given.Size)))
}

// forecastVolume names the volume that the forecast is about, without an article.
func (r Requirements) forecastVolume() string {
	switch first := r.First(); {
	case r.instanceRunsOut():
		return r.Instance.Name + " instance"
	case r.given.Size > 0:
		return r.givenVolumeName()
	case first.Name != "":
		return "recommended " + prose.VolumeName(first)
	}
	return "required volume"
}

// recoveryVolume names the volume that Recovery is about.
func (r Requirements) recoveryVolume() string {
	if r.given.HasFixedRates() {
		return "this " + r.givenVolumeName()
	}
	return prose.VolumeName(r.restartVolumes()[0])
}

// describeVerdict returns the label and the text of the answer on the given volume, or on a limit that runs out within
// the period. The text is empty if there is neither.
func (r Requirements) describeVerdict() (label, text string) {
	f := r.Forecast
	runsOut := f.Status() != results.Pass
	if r.LacksMemory && f.Status() != results.Fail {
		return "RUNS OUT", "The servers run out of memory at today's load."
	}
	if r.given.Size == 0 && !runsOut {
		return "", ""
	}
	if r.given.Size == 0 {
		return "RUNS OUT", describeRunOut(f, "The "+r.forecastVolume())
	}

	name := "This " + r.forecastVolume()
	lifetime := describeRunOut(f, name)
	switch {
	case r.Unjudged && r.Status != results.Fail:
		return "INCOMPLETE", prose.Sentences(r.describeUnknown(), "Apart from that, "+prose.Uncapitalize(lifetime), r.describeGivenType())
	case runsOut:
		return "RUNS OUT", prose.Sentences(lifetime, r.describeGivenType())
	case f.RunsOut != nil:
		lifetime = prose.Sentences(name+" lasts for "+units.Plural(f.Months, "month"), describeRunOut(f, "It"))
	}
	if r.Missing.Any() {
		return "INCOMPLETE", prose.Sentences("As far as the model covers the workload, "+prose.Uncapitalize(lifetime), r.describeGivenType())
	}
	return "SUFFICES", prose.Sentences(lifetime, r.describeGivenType())
}

// describeUnknown returns why the given volume cannot be judged.
func (r Requirements) describeUnknown() string {
	texts := map[capacity.Resource]string{
		capacity.Space:        "Streams of unknown size may fill the volume at any time: give their size or their limits",
		capacity.FsyncLatency: "No fsync latency is published for " + cmp.Or(r.given.Type.Name, "this volume") + ", so only a check can measure it",
	}
	var reasons []string
	for _, resource := range r.Forecast.Unknown {
		reasons = append(reasons, texts[resource])
	}
	if r.ServerLoss.HasUnreadServers() {
		reasons = append(reasons, "A server that was not read may need more: read all of them with --workload-from")
	}
	return prose.Sentences(append(reasons, r.describeUnmodeled())...)
}

// describeUnmodeled names the user's thresholds that the requirements do not cover, or returns "".
func (r Requirements) describeUnmodeled() string {
	var texts []string
	for _, t := range r.Unmodeled {
		texts = append(texts, fmt.Sprintf("These figures do not cover your threshold %s, which only check can evaluate.", t))
	}
	return prose.Sentences(texts...)
}

// describeGivenType returns what the verdict assumes about the type of the given volume, or "".
func (r Requirements) describeGivenType() string {
	provisioned, err := volumetype.Find(r.given.Type.Name + "-provisioned")
	switch {
	case r.given.Type.Name == "" && r.Instance != nil:
		return "Only the size and the instance were judged; --volume-type adds the limits of the volume"
	case r.given.Type.Name == "":
		return "Only its size was judged; --volume-type adds the IOPS and the throughput"
	case r.instanceRunsOut():
		return ""
	case r.given.Type.Provisioned != nil && !r.runsOutOfRates():
		return "That assumes that you provision the required performance"
	case err == nil && r.runsOutOfRates():
		return "To allow for provisioned IOPS and throughput, use --volume-type " + provisioned.Name
	}
	return ""
}

// runsOutOfRates reports whether the IOPS or the throughput end the life of the volume.
func (r Requirements) runsOutOfRates() bool {
	out := r.Forecast.RunsOut
	return out != nil && (out.Resource == capacity.IOPS || out.Resource == capacity.Throughput)
}

// describeLifetime says how long the first recommended volume lasts. It returns "" if the load is constant, or if the
// verdict says what lasts how long.
func (r Requirements) describeLifetime() string {
	f := r.Forecast
	if r.growth.PerMonth == 0 || r.given.Size > 0 || f.Status() != results.Pass || !r.SizeKnown {
		return ""
	}
	return describeRunOut(f, "The "+r.forecastVolume())
}

// overviewPart lists the needs of a server today and later, and those of the whole cluster. It is empty if the headline
// has all of them.
func (r Requirements) overviewPart() page.Part {
	p := page.Part{Title: "Needs", Columns: []string{"Needs", "#IOPS", "#MB/s", "#GiB"}, KeepTogether: true}
	add := func(name string, a capacity.Amounts) {
		size := prose.QuantityUnits[volumetype.Size].Number(a.Size)
		if a.Size == 0 {
			size = "unknown"
		}
		p.Rows = append(p.Rows, []string{
			name, prose.QuantityUnits[volumetype.IOPS].Number(a.IOPS), prose.QuantityUnits[volumetype.Throughput].Number(a.Throughput), size,
		})
	}
	var when string
	if r.growth.PerMonth > 0 {
		when = fmt.Sprint(", month ", r.growth.Months)
		add("each server, today", r.Forecast.ByMonth[0].Amounts)
	}
	add("each server"+when, r.Amounts())
	if c := r.ServerLoss; c != nil {
		if checkreport.NeedsMoreAfterRemoval(c) {
			add("  with one server removed", c.OneRemoved.Amounts)
		}
		if c.Basis == workload.ByLayout && c.GainsFromMoving() {
			add("  with the streams spread evenly", c.Rebalanced.Amounts)
		}
		if c.Total != nil {
			add(fmt.Sprintf("all %d on one backend%s", c.Servers, when), *c.Total)
		}
	}
	if r.given.HasFixedRates() {
		add("this "+r.given.Type.Name+" volume has"+r.onInstance(), r.Forecast.Volume)
	}
	if len(p.Rows) == 1 {
		return page.Part{}
	}
	return p
}

// describeLostRedundancy states that a second failure stops streams which survive the first, or returns "".
func (r Requirements) describeLostRedundancy() string {
	// A stream needs a majority of its replicas, so one with three or four survives exactly one failure.
	survivesOnlyOne := func(g workload.StreamGroup) bool { return g.Replicas == 3 || g.Replicas == 4 }
	streams := r.Workload.Whole().Streams
	i := slices.IndexFunc(streams, survivesOnlyOne)
	if r.ServerLoss == nil || i < 0 {
		return ""
	}
	return fmt.Sprintf("While a server is missing, its R%d streams have no redundancy", streams[i].Replicas)
}

// describeRemovedRedundancy states that too few servers remain to restore the replicas of a removed one, or returns "".
func (r Requirements) describeRemovedRedundancy() string {
	onEveryServer := func(g workload.StreamGroup) bool { return g.Replicas >= r.ServerLoss.Servers }
	if r.ServerLoss == nil || !slices.ContainsFunc(r.Workload.Whole().Streams, onEveryServer) {
		return ""
	}
	return fmt.Sprintf("With one server down or removed, the R%d streams have lost redundancy, because no server is left "+
		"to take a replica", r.ServerLoss.Servers)
}

// describeLowMemory warns of a memory limit that a server may exceed, or returns "".
func (r Requirements) describeLowMemory() string {
	server := r.Workload.Server
	need := r.Recovery.Memory.Catchup
	goMemLimit := units.Size(workload.GoMemLimitFor(float64(server.Memory)))
	verb := "is"
	switch server.MemoryRisk(r.Recovery.Memory) {
	case workload.MemorySuffices:
		return ""
	case workload.MemoryNeedsGoMemLimit:
		return fmt.Sprintf("A server needs %s of memory without a suitable GOMEMLIMIT, and has %s. Set GOMEMLIMIT=%v, and add --gomemlimit.",
			prose.FormatBytes(int64(need.WithoutGoMemLimit)), server.Memory.Human(), goMemLimit)
	case workload.GoMemLimitTooLow:
		return fmt.Sprintf("A GOMEMLIMIT of %s may be too low for the workload. Set GOMEMLIMIT=%v.",
			server.GoMemLimit.Human(), goMemLimit)
	case workload.MemoryMayBeTooLow:
		verb = "may be"
	case workload.MemoryTooLow:
	}
	return fmt.Sprintf("A server's %s of memory %s too little, which no volume makes up for. Give it %s and GOMEMLIMIT=%v.",
		server.Memory.Human(), verb, prose.FormatBytes(int64(r.Recovery.Pod.MemoryLimit)), units.Size(r.Recovery.Pod.GoMemLimit))
}

// describeElections returns how to do without the latency that elections need behind a small I/O semaphore, or "".
func (r Requirements) describeElections() string {
	latency := r.FsyncLatency.Of(capacity.ForElection)
	if latency == 0 {
		return ""
	}
	server := r.Workload.Server
	groups := workload.Most(r.Workload, workload.Workload.RaftGroups)
	remedy := fmt.Sprintf("set max_concurrent_io to %d or more", groups)
	switch {
	case server.FixedSemaphore:
		remedy = "upgrade to " + prose.SemaphoreVersions
	case groups > workload.MaxSemaphore:
		remedy = fmt.Sprintf("set max_concurrent_io to %d, and use fewer consumers or more servers", workload.MaxSemaphore)
	}
	return fmt.Sprintf("With an I/O semaphore of %d, they need a median fsync of at most %s. To relax that, %s.",
		server.Semaphore, prose.QuantityUnits[volumetype.FsyncLatency].Amount(latency), remedy)
}
