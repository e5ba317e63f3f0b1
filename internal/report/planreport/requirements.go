package planreport

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// Requirements is the report of a load that has not run: its predicted verdict, and the IOPS, throughput, size and fsync
// latency that it needs, with the cloud volume types that provide them.
type Requirements struct {
	capacity.Outlook
	checkreport.Problem
	// Server is set if the workload was read from one server of a cluster, and is its name.
	Server string `json:"server,omitempty"`
	// Read names the settings of the servers and their volumes that came from the source of the workload.
	Read string `json:"read,omitempty"`
	// Reasons explain each required amount in plain words.
	Reasons []string `json:"reasons"`
	// Warning is set if the streams of the Workload exceed max_file_store, an account's max_file or max_ha_assets.
	Warning string `json:"warning,omitempty"`
	// Assumptions are those that decide the requirements. The way to change one is in its text, or else in Notes.
	Assumptions []string `json:"assumptions"`
	Notes       []string `json:"notes"`

	request    capacity.Request
	prediction checkreport.Prediction
	// givenAssumptions are those of the Assumptions that Assume has added.
	givenAssumptions []string
	// sizeAssumptions are those of the Assumptions that state the size of a stream group.
	sizeAssumptions []string
	// inputNotes are those of the Notes that describe where the workload came from.
	inputNotes []string
}

// NewRequirements returns the report of capacity.NewOutlook, or its error. notes describe where the workload came from.
func NewRequirements(req capacity.Request, notes []string) (Requirements, error) {
	outlook, err := capacity.NewOutlook(req)
	if err != nil {
		return Requirements{}, err
	}
	r := Requirements{Outlook: outlook, request: req, prediction: checkreport.OfPrediction(outlook.Today), inputNotes: notes}
	r.Problem = r.prediction.Problem
	w := r.Workload
	r.Warning = checkreport.LimitsWarning(w)
	r.Reasons = r.explain(req.Thresholds)
	var hints []string
	r.Assumptions, hints = sizingAssumptions(outlook, r.sizedMonth())
	r.sizeAssumptions, _ = sizeAssumptions(w, r.sizedMonth())
	if s := w.Server; s.FixedSemaphore {
		r.Assume(fmt.Sprintf("an I/O semaphore of %d; nats-server %s has no max_concurrent_io, so only its CPUs decide that",
			s.Semaphore, s.Version))
	}
	r.Notes = prose.Unique(slices.Concat(hints, r.modelNotes(), checkreport.ModelAssumptions(w), notes))
	return r, nil
}

// Assume adds assumptions about the workload, before those of the model.
func (r *Requirements) Assume(assumptions ...string) {
	r.Assumptions = slices.Concat(assumptions, r.Assumptions)
	r.givenAssumptions = slices.Concat(assumptions, r.givenAssumptions)
}

// AssumeObservedLoad adds the assumption of a workload whose rates come from --workload-from.
func (r *Requirements) AssumeObservedLoad() {
	w := r.request.Workload.Whole()
	r.Assume(fmt.Sprintf("the observed load of %s is also the peak", prose.FormatRate(w.Rate())))
	r.Notes = append(r.Notes, "for another load than the observed one, set "+prose.SettingName(w, "rate"))
}

// modelNotes returns what the requirements leave out.
func (r Requirements) modelNotes() (notes []string) {
	notes = append(notes, checkreport.PlacementNotes(r.ServerLoss)...)
	if r.Demand.RandomReads > 0 {
		notes = append(notes, "each stream loads one block at a time, so it may not reach the throughput of a fast volume")
	}
	if r.Workload.SerialFsyncs() > 0 {
		notes = append(notes, "each stream waits for one fsync at a time, so more IOPS do not make up for a higher "+
			"fsync latency, but more streams do")
	}
	return notes
}

// Report returns the report of the requirements.
func (r Requirements) Report() report.Report {
	result := report.Report{Page: r.page(), Summary: r.summary(), Records: r.records()}
	if r.Checked != nil {
		result.Metrics = checkreport.VerdictMetrics("what-if", r.Today.Run.Whole().Recording(), checkreport.SummaryJSON{Verdict: r.Status})
		result.Metrics.Add(report.RequiredIOPSGauge, nil, &r.IOPS.Required)
		result.Metrics.Add(report.RequiredThroughputGauge, nil, &r.Throughput.Required)
	}
	return result
}

// sizedMonth returns the month that the requirements are for.
func (r Requirements) sizedMonth() int {
	if r.Checked != nil {
		return 0
	}
	return r.request.Growth.Months
}

// inSizedMonth returns a suffix such as ", month 12", or "" if the requirements are for today.
func (r Requirements) inSizedMonth() string {
	if r.sizedMonth() == 0 {
		return ""
	}
	return fmt.Sprint(", month ", r.sizedMonth())
}

// summary returns r for JSON. If the size of a stream is unknown, it omits the figures that follow from the size,
// because only a sentence can say that they are lower bounds.
func (r Requirements) summary() Requirements {
	if r.SizeKnown {
		return r
	}
	if r.Recovery != nil && r.Checked == nil {
		recovery := *r.Recovery
		recovery.AfterCrash = 0
		recovery.Pod.FailureThreshold = 0
		r.Recovery = &recovery
	}
	r.Demand.Space = 0
	r.Demand.RecoveryReads = 0
	return r
}

// explain returns a sentence on why each amount is required. Throughput is first, because the IOPS may follow from it.
func (r Requirements) explain(thresholds []profiles.Threshold) (reasons []string) {
	add := func(name string, quantity volumetype.Quantity, required capacity.Requirement) {
		if required.Required > 0 {
			reasons = append(reasons, explainRequirement(name, quantity, required, r.Workload, thresholds))
		}
	}
	add("Throughput", volumetype.Throughput, r.Throughput)
	add("IOPS", volumetype.IOPS, r.IOPS)
	if r.coversStore() {
		add("Size", volumetype.Size, r.knownSize())
	}
	add("Latency", volumetype.FsyncLatency, r.FsyncLatency)
	if r.Checked != nil {
		return reasons
	}
	if r.Workload.Replicated() {
		return append(reasons, "Memory: a new server buffers the data that it copies, so a faster volume needs more memory. The figure includes a margin.")
	}
	return append(reasons, "Memory: a server buffers its newest messages, and some blocks of each stream.")
}

// explainRequirement returns the reason for a required amount of w, after the name of its quantity.
func explainRequirement(
	name string, quantity volumetype.Quantity, required capacity.Requirement, w workload.Workload, thresholds []profiles.Threshold,
) string {
	i := slices.IndexFunc(required.Needs, func(n capacity.Need) bool { return n.Required == required.Required })
	need := capacity.DecidingNeed{Need: required.Needs[i], Quantity: quantity, Workload: w, FormatAmount: prose.QuantityUnits[quantity].Amount}
	for _, server := range w.EachServer() {
		if server.Member == need.Server {
			need.Workload = server
			break
		}
	}
	for _, t := range thresholds {
		if t.String() == need.Threshold {
			need.From = t
		}
	}
	reason := need.Reason()
	if need.From.Custom {
		reason += " (your threshold " + need.Threshold + ")"
	}
	return name + prose.WithPrefix(" of ", need.Server) + ": " + reason + "."
}

// caveat returns what every reader of the requirements must know about their basis.
func (r Requirements) caveat() string {
	var growth string
	if r.request.Growth.PerMonth == 0 {
		growth = "They are for a constant load; --growth plans for a rising one"
	}
	return prose.Sentences(
		"These figures come from a model",
		fmt.Sprintf("All but the size include a %.0f%% margin, which usually covers its error", 100*(workload.Margin-1)), growth,
		"--instance-type adds the disk limits of your machines. No cloud volume was tested, so run a check on yours, with the same workload")
}

// page lays out the report. What decides the verdict is always on the screen, and the assumptions fill the rest.
func (r Requirements) page() page.Page {
	p := page.Page{Status: r.Status.String(), Checks: r.checks()}
	if r.ServerLoss == nil {
		p.MaxLines = checkreport.VerboseHeight
	}
	p.Answer, p.Brief = r.answer()
	if r.Checked != nil {
		r.layOutSaved(&p)
		return p
	}
	p.Title = "Volume requirements"
	p.Scope = r.scope()
	p.Decision = r.decision()
	p.Parts = r.parts()
	r.addRequirements(&p)
	r.addAssumptions(&p)
	r.fitScreen(&p)
	return p
}

// scope returns the workload. The details have it in full.
func (r Requirements) scope() (lines page.Lines) {
	const maxGroups = 3
	switch c := r.request.Workload.Cluster; {
	case c != nil:
		lines.Add("Cluster", page.JoinNonEmpty(units.Plural(c.ClusterSize(), "server"),
			units.Plural(c.StreamCount(), "stream"), units.Plural(c.ConsumerCount(), "consumer"), prose.FormatRate(c.Rate())))
	case len(r.request.Workload.Streams) > maxGroups:
		lines = prose.WorkloadSummary(r.request.Workload)
	default:
		lines = prose.WorkloadLines(r.request.Workload)
	}
	if f := r.Forecast; r.request.Growth.PerMonth > 0 {
		lines.Add("Growth", fmt.Sprintf("the load rises by %s, to %s in month %d",
			describeGrowthRate(r.request.Growth), prose.FormatRate(f.ByMonth[f.Months].Rate), f.Months))
	}
	if r.ServerLoss == nil || r.Workload.Server.Version != "" {
		lines.Add("Server", r.describeSettings())
	}
	lines.Add("Read", r.Read)
	return lines
}

// describeSettings returns the server settings for which the requirements hold.
func (r Requirements) describeSettings() string {
	s := r.Workload.Server
	return page.JoinNonEmpty(prose.WithPrefix("defaults of ", s.Version), fmt.Sprintf("sync_interval %s, cipher %s, I/O semaphore %d",
		s.SyncInterval, cmp.Or(s.Cipher, "none"), cmp.Or(s.Semaphore, upstream.DefaultConcurrentIO)))
}

// parts returns the needs and the volumes that meet them, and then the reasons and the details.
func (r Requirements) parts() []page.Part {
	recommended := r.recommendedPart()
	if r.request.Volume.Size > 0 { // the user has chosen
		recommended.Visibility = page.Verbose
	}
	why := page.BulletList("Why"+r.inSizedMonth(), r.Reasons...)
	why.Footnote = r.caveat()
	why.Visibility = page.Folded
	serverLoss := checkreport.ServerLossPart(r.ServerLoss, r.request.Growth)
	serverLoss.Footnote = prose.Sentences(serverLoss.Footnote, r.describeRemovedRedundancy())
	serverLoss.Lines.Add("Placement", checkreport.DescribePlacement(r.ServerLoss))
	serverLoss.Lines.Add("Lost server", prose.Sentences(checkreport.DescribeServerLoss(r.ServerLoss), r.describeLostRedundancy()))
	serverLoss.Visibility = page.Folded
	input := page.Part{Title: "Workload and settings", Lines: prose.WorkloadLines(r.request.Workload)}
	input.Lines.Add("Server", r.describeSettings())
	return slices.Concat(
		[]page.Part{r.overviewPart(), recommended, r.usablePart(), r.retentionPart()}, growthParts(r.Forecast, r.volumeName()), []page.Part{why, serverLoss},
		page.Fold(
			r.prediction.AllChecks,
			page.BulletList("All assumptions", r.Assumptions...),
			page.BulletList("Notes", r.Notes...),
			checkreport.RecoveryPart(r.Recovery, "the "+r.volumeName()+r.inSizedMonth()),
			r.prediction.Situations,
			r.volumesTable("Other volumes that suffice", r.With(capacity.Alternative)),
			r.unsuitablePart(),
			input,
		))
}

// addRequirements adds to the answer what to buy, and then what could make that wrong.
func (r Requirements) addRequirements(p *page.Page) {
	// The figures need the room more than the general effects of a problem do, and they say what a better volume takes.
	p.Answer = withoutLines(p.Answer, "Impact", "Or")
	var lines page.Lines
	p.Answer.Add("Usable", r.describeUsable())
	lines.Add("Required", r.headline())
	lines.Add("Retention", r.describeRetention())
	lines.Add("Warning", prose.Sentences(prose.Capitalize(checkreport.UnlimitedGrowthNote(r.Workload))))
	lines.Add("Warning", r.describeThresholds())
	lines.Add("Instance", r.describeInstance())
	lines.Add("Cloud", r.describeNoVolume())
	lines.Add("Elections", r.describeElections())
	p.Brief = slices.Concat(p.Brief, lines, r.prediction.Caveats, prose.SentenceLines("Assumes", r.mainAssumptions()))

	lines.Add("Layout", checkreport.SummarizePlacement(r.ServerLoss))
	lines.Add("Risks", checkreport.SummarizeServerLoss(r.ServerLoss))
	p.Answer = slices.Concat(p.Answer, lines, r.prediction.Caveats)
}

func withoutLines(lines page.Lines, names ...string) page.Lines {
	return slices.DeleteFunc(lines, func(l page.Line) bool { return slices.Contains(names, l.Name) })
}

// fitScreen shortens a text that is too long even with one assumption. The line Required summarizes the table of needs, the
// headline and the line Load summarize the cause of an exceeded threshold, and -v has a table of the usable volumes.
func (r Requirements) fitScreen(p *page.Page) {
	isTooLong := func() bool { return p.Height() > checkreport.ScreenHeight }
	if !isTooLong() {
		return
	}
	whole, shorter := p.Answer, slices.Clone(p.Answer)
	if problems := r.Today.Verdict.Problems(); len(problems) > 0 && problems[0].IsThreshold() && !r.Today.Verdict.Missing.Any() {
		shorter = withoutLines(shorter, "Cause")
	}
	if !r.usablePart().Empty() {
		shorter = withoutLines(shorter, "Usable")
	}
	p.Answer = shorter
	if !isTooLong() {
		return
	}
	p.Parts[0].Visibility = page.Verbose
	p.Answer = whole
	if isTooLong() {
		p.Answer = shorter
	}
}

// addAssumptions adds the main assumptions and then the notes, as far as they fit on the screen. It adds
// at least one besides that on the volume, and says how many it has left out.
func (r Requirements) addAssumptions(p *page.Page) {
	answer := slices.Concat(p.Answer, prose.SentenceLines("Assumes", r.volumeAssumptions()))
	notes := r.inputNotes
	if r.ServerLoss == nil { // a single server leaves room for the notes on the model
		notes = slices.Concat(notes, r.Notes)
	}
	all := prose.SentenceLines("Assumes", r.mainAssumptions())
	all.Add("Note", prose.Unique(notes)...)
	for shown := min(len(all), checkreport.ScreenHeight); ; shown-- {
		p.Answer = slices.Concat(answer, all[:shown])
		p.More = "For the reasons, all assumptions and other volumes, add -v."
		if omitted := len(all) - shown; omitted > 0 {
			p.More = fmt.Sprintf("For the reasons, and %d more of the assumptions and notes, add -v.", omitted)
		}
		if shown <= 1 || p.Height() <= checkreport.ScreenHeight {
			return
		}
	}
}

// coversStore reports whether the required size and the crash recovery time are worth showing: either the
// size of every stream is known, or the streams of known size need more than the smallest volume.
func (r Requirements) coversStore() bool {
	return r.SizeKnown || r.MinSize.Required > prose.SmallestVolume
}

// knownSize returns the requirement of the streams whose size is known.
func (r Requirements) knownSize() capacity.Requirement {
	if r.SizeKnown {
		return r.Size
	}
	return r.MinSize
}

// headline returns the required amounts, and the server that they are for.
func (r Requirements) headline() string {
	text := "A volume with " + prose.DescribeAmounts(r.Amounts()) + ", on " + r.describeServers() + "."
	if r.request.Growth.PerMonth > 0 {
		text = fmt.Sprintf("For month %d, %s", r.request.Growth.Months, prose.Uncapitalize(text))
	}
	switch {
	case r.SizeKnown:
	case r.coversStore():
		size := prose.QuantityUnits[volumetype.Size].Amount(r.MinSize.Required)
		text += " The size is " + size + ", plus the streams of unknown size."
	default:
		text += " The size is unknown."
	}
	if memory := r.Recommended.MemoryLimit; memory > r.Usable.MemoryLimit {
		text += " That takes " + prose.FormatBytes(int64(memory)) + " of memory."
	}
	maySpread := r.hasR1Streams() && r.Workload.StreamCount() > 1 && r.Server == "" && r.ServerLoss == nil && r.Workload.Servers == 0
	if maySpread {
		text += " If the streams are spread over a cluster, give its size with --servers."
	}
	return text
}

func (r Requirements) hasR1Streams() bool {
	return slices.ContainsFunc(r.Workload.Streams, func(g workload.StreamGroup) bool { return !g.Replicated() })
}

// describeServers returns the servers that each need a volume, and the streams that they hold.
func (r Requirements) describeServers() string {
	replicas := r.Workload.Streams[0].Replicas
	differs := func(g workload.StreamGroup) bool { return g.Replicas != replicas }
	switch {
	case r.ServerLoss.HasUnreadServers():
		return "each server that was read"
	case r.ServerLoss != nil:
		return fmt.Sprintf("each of the %d servers", r.ServerLoss.Servers)
	case r.Server != "" || !r.Workload.Replicated():
		return "a server that holds " + r.describeStreams()
	case slices.ContainsFunc(r.Workload.Streams, differs):
		return "each server that holds " + r.describeStreams()
	}
	return fmt.Sprintf("each of %d servers that hold %s", replicas, r.describeStreams())
}

// describeStreams returns the streams that a server is assumed to hold, such as "all 12 streams".
func (r Requirements) describeStreams() string {
	count := r.Workload.StreamCount()
	switch {
	case count == 1:
		return "the stream"
	case r.Server != "":
		return "the " + units.Plural(count, "stream") + " of " + r.Server
	case count == 2:
		return "both streams"
	}
	return "all " + units.Plural(count, "stream")
}
