package report_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
)

// The situations are gp3 with 32 streams, in which only a replacement is slow.
func TestSituationsExplainAReplacement(t *testing.T) {
	run := shortRun(t, 3000, 125e6)
	run.Workload.Streams[0].Count = 32
	run.Volume.Device.ThrottlesWriteback = true
	r := checkreport.NewBuilder(run)
	rows := map[capacity.SituationKind]capacity.Situation{}
	for _, s := range r.Situations.Rows {
		rows[s.Kind] = s
	}
	if steady := rows[capacity.SteadyThroughput]; steady.Needs != 62e6 || steady.Has != 125e6 {
		t.Errorf("the steady load needs %v of %v bytes/s, want what iostat would show", steady.Needs, steady.Has)
	}
	replacement := rows[capacity.Replacement]
	if want := 62e6 + run.Workload.CatchupWaits(0).Turns.Work/2; replacement.Needs < 0.999*want || replacement.Needs > 1.001*want {
		t.Errorf("a replacement needs %v bytes/s, want %v for a wait of 2 s", replacement.Needs, want)
	}
	checkContains(t, output(t, checkreport.Of(run.Whole()), "text"), "! a server is replaced read "+checkreport.FormatAmount(capacity.Replacement, replacement.Needs)+" 125")
}

// checkBlameIsMarked asserts that the problem of the headline has a row with its mark.
func checkBlameIsMarked(t *testing.T, r checkreport.Builder, rendered report.Report) {
	t.Helper()
	f := r.LeadingFinding()
	name := prose.FindingTitle(f)
	switch row := r.Situations.Of(f); {
	case row != nil:
		name = checkreport.SituationNames[row.Kind]
	case f.Metric().Is(metrics.Operation) && !r.Run.Together():
		name = prose.WithDetail(f.Metric().Title(), f.Scope)
	}
	if got := marksOf(rendered)[name]; got != r.OutcomeOf(f) {
		t.Errorf("the headline blames %s, whose row is %q:\n%s", f.ID(), got, output(t, rendered, "text"))
	}
}

var (
	throughputInFix = regexp.MustCompile(`([\d,.]+) MB/s`)
	iopsInFix       = regexp.MustCompile(`([\d,.]+) IOPS`)
	// amountsInCause matches what a cause says that the volumes need or have.
	amountsInCause = regexp.MustCompile(`(?:needs?|has|have|sustains) ([\d,]+(?:\.\d+)?)(?: MB/s| IOPS|\.|$)`)
)

// checkAnswerRestsOnRow asserts that the Fix covers the need of the row that the headline blames, and that the Cause has no
// other amounts than that row. It reports whether there is such a row.
func checkAnswerRestsOnRow(t *testing.T, r checkreport.Builder, rendered report.Report) bool {
	t.Helper()
	f := r.LeadingFinding()
	row := r.Situations.Of(f)
	if row == nil || row.Has == 0 || !f.IsFault() || row.Kind == capacity.ServerMemory {
		return false
	}
	text := output(t, rendered, "text")
	if !row.Kind.IsSteady() && row.Used() < 1 {
		t.Errorf("the blamed row has room to spare:\n%s", text)
	}
	inFix, unit := iopsInFix, 1.0
	if row.Kind.Utilization() == metrics.ThroughputUtilization {
		inFix, unit = throughputInFix, 1e6
	}
	fix := valueOf(rendered.Answer, "Fix")
	shortensBursts := strings.Contains(fix, "wbt_lat_usec")
	if figure := inFix.FindStringSubmatch(fix); figure != nil && !shortensBursts && unit*parseNumber(t, figure[1]) < row.Needs {
		t.Errorf("the Fix is below the need of its row:\n%s", text)
	}
	needs, has := checkreport.FormatSituation(*row)
	cells := strings.Fields(needs + " " + has)
	for _, amount := range amountsInCause.FindAllStringSubmatch(valueOf(rendered.Answer, "Cause"), -1) {
		if !slices.Contains(cells, amount[1]) {
			t.Errorf("the Cause has %s, which its row lacks:\n%s", amount[1], text)
		}
	}
	return true
}

// checkOneValuePerQuantity asserts that the rows on the IOPS agree on them, and that no row contradicts its mark.
func checkOneValuePerQuantity(t *testing.T, r checkreport.Builder, rendered report.Report) {
	t.Helper()
	var iops []string
	for _, s := range r.Situations.Rows {
		if s.Kind.Utilization() == metrics.IOPSUtilization && s.Has > 0 {
			iops = append(iops, prose.FormatCount(s.Has))
		}
		if s.Finding != nil && s.Finding.Outcome == evaluate.Passed && !s.Kind.IsSteady() && s.Used() > 1 {
			t.Errorf("a row passed although it needs more than it has:\n%s", output(t, rendered, "text"))
		}
	}
	for _, f := range r.Verdict.With(evaluate.Warned) {
		if row := r.Situations.Of(f); row != nil && r.Verdict.Status == results.Fail && !row.Finding.IsFault() {
			t.Errorf("the answer says that %s is exceeded, but its row does not:\n%s", f.ID(), output(t, rendered, "text"))
		}
	}
	if len(prose.Unique(iops)) > 1 {
		t.Errorf("the volume has %v IOPS:\n%s", iops, output(t, rendered, "text"))
	}
}

// checkSituations asserts the properties of the table. It reports whether the headline blames a row with amounts.
func checkSituations(t *testing.T, check *results.Check) bool {
	t.Helper()
	r := checkreport.NewVolumesBuilder(check).Worst
	rendered := checkreport.Of(check)
	checkOneValuePerQuantity(t, r, rendered)
	if r.LeadingFinding().Rule == "" {
		return false
	}
	checkBlameIsMarked(t, r, rendered)
	return checkAnswerRestsOnRow(t, r, rendered)
}

func TestTableExplainsTheVerdict(t *testing.T) {
	t.Parallel()
	runsPerRecording := cases.Count(4, 15)
	random := rand.New(rand.NewPCG(2, 1))
	var blamed int
	for _, path := range []string{corpusPath("healthy"), corpusPath("random-reads"), corpusPath("cells/long-queue"), samplePath("check")} {
		for range runsPerRecording {
			run, name := randomRun(t, sharedFile(t, path).Check.Volumes[0], random)
			t.Run(name, func(t *testing.T) {
				if checkSituations(t, run.Whole()) {
					blamed++
				}
			})
		}
	}
	for range runsPerRecording {
		rates := runtest.Rates{IOPS: 300 + 2000*random.Float64(), Throughput: 20e6 + 200e6*random.Float64()}
		fast := runtest.Volume{Alone: ampleRates}
		for _, check := range []*results.Check{runtest.Pool(t, rates), runtest.Together(t, fast, runtest.Volume{Alone: rates})} {
			if checkSituations(t, check) {
				blamed++
			}
		}
	}
	if blamed < runsPerRecording {
		t.Errorf("only %d headlines blamed a situation", blamed)
	}
}

func TestWarningIsADecision(t *testing.T) {
	checkContains(t, checkreport.Of(complete(warnRun(t)).Whole()).Answer[0].Value, "You can use this volume, but it ")
	if r := sharedReport(t, corpusPath("noop-fsync")); strings.Contains(r.Answer[0].Value, "can use") {
		t.Errorf("a volume that may lose data gets the headline %q", r.Answer[0].Value)
	}
}

func TestStallLeadsItsBacklog(t *testing.T) {
	run := complete(passRun(t))
	runtest.AddScalar(run, metrics.Backlog, 5)
	runtest.AddStep(run, "stalls", stallingRound(metrics.IOStall, started.Add(100*time.Second), 1, 1))
	failUnless(t, run, "backlog < 250ms", "")
	failUnless(t, run, "io_stall.max < 1s", "")
	r := checkreport.Of(run.Whole())
	checkContains(t, r.Answer[0].Value, "stalled")
	if also := valueOf(r.Answer, "Also"); !strings.Contains(also, "backlog") || strings.Contains(also, "Use a volume") {
		t.Errorf("the other problem is %q, want the backlog without advice", also)
	}
}

func TestMarkdownIsTheTicket(t *testing.T) {
	check := poolRun(t)
	check.Recording().Command = "storebench check nats-0:/data nats-1:/data nats-2:/data"
	r := checkreport.Of(check)
	ticket := output(t, r, "markdown")
	checkContains(t, ticket, r.Answer[0].Value, "steady load", check.Recording().Command, " UTC")
	if lines := strings.Count(ticket, "\n"); lines > 60 || strings.Contains(ticket, "<details>") {
		t.Errorf("the ticket has %d lines, want at most 60 and no details:\n%s", lines, ticket)
	}
	checkContains(t, outputWith(t, r, "markdown", page.Options{Detail: page.Full}), "All checks", "Alone and together")
	checkContains(t, output(t, r, "html"), check.Recording().Command)
}

// The threshold that a Fix offers must also hold at the low end of the volume's rates.
func TestOfferedThresholdAcceptsTheWait(t *testing.T) {
	run := shortRun(t, 3000, 125e6)
	run.Workload.Streams[0].Count = 32
	run.Volume.Device.ThrottlesWriteback = true
	for _, m := range []metrics.Metric{metrics.WriteThroughput, metrics.ReadThroughput} {
		uneven := runtest.Saturated(m, 125e6, 80e6, 125e6, 125e6)
		uneven.Step = run.StepOf(m).Name
		run.Rounds = append(run.Rounds, uneven)
	}
	isWait := func(f evaluate.Finding) bool { return f.Metric() == metrics.ReplacementWait }
	problems := evaluate.Run(run).Problems()
	fix := evaluate.FixOf(run, problems[slices.IndexFunc(problems, isWait)])
	offered := regexp.MustCompile(`replacement_wait<\d+s`).FindString(fix)
	if err := run.Override(runtest.Threshold(t, offered, profiles.LevelFail)); err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(evaluate.Run(run).Problems(), isWait) {
		t.Errorf("the wait is still a problem after the fix %q", fix)
	}
}

func TestSlowVolumeGetsAFixBesideTheMemory(t *testing.T) {
	check := unevenRun(t)
	for _, run := range check.Volumes {
		run.Workload.Server.Memory = 64 << 20
		run.Workload.Server.MemoryAssumed = false
	}
	if answer := valueOf(checkreport.Of(check).Answer, "Fix"); strings.Count(answer, "se a volume with") != 1 || strings.Count(answer, "GOMEMLIMIT=") != 1 {
		t.Errorf("want one fix for the volume and one for the memory:\n%s", answer)
	}
}
