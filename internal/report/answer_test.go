package report_test

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// limitMemory gives the servers of a check a memory limit, with a GOMEMLIMIT that suits it, and 10 GiB of streams.
func limitMemory(check *results.Check, limit units.Size) *results.Check {
	for _, run := range check.Volumes {
		run.Workload.Server.SetMemory(limit)
		run.Workload.Server.GoMemLimit = limit * 3 / 4
		run.Workload.Streams[0].Stored = 10 << 30
	}
	return check
}

// completeRun is a shortRun with the evidence for a PASS.
func completeRun(t *testing.T, iops, throughput float64) *results.Run {
	run := shortRun(t, iops, throughput)
	run.Thresholds = slices.DeleteFunc(run.Thresholds, func(t profiles.Threshold) bool { return t.Metric == metrics.FsyncSlowdown })
	run.Volume.Device.ThrottlesWriteback = true
	return complete(run)
}

// gp3Run is a check of a volume like gp3, which passes with 4 streams.
func gp3Run(t *testing.T, streams int) *results.Run {
	run := completeRun(t, 3000, 125e6)
	run.Workload.Streams[0].Count = streams
	return run
}

// checkParts asserts the marks of the lines Load and Replace.
func checkParts(t *testing.T, r report.Report, load, replace page.CheckResult) {
	t.Helper()
	if !strings.HasPrefix(valueOf(r.Answer, "Load"), load.Mark()) || !strings.HasPrefix(valueOf(r.Answer, "Replace"), replace.Mark()) {
		t.Errorf("want a load that %s and a replacement that %s:\n%s", load, replace, output(t, r, "text"))
	}
}

func TestMemoryMarksNoVolume(t *testing.T) {
	fast := runtest.Volume{Alone: ampleRates}
	r := checkreport.Of(limitMemory(runtest.Together(t, fast, fast, fast), 16<<20))
	checkVerdict(t, r)
	if r.Status != "fail" {
		t.Fatalf("the verdict is %s", r.Status)
	}
	if marks := partOf(t, r, "Volumes").Outcomes; !slices.Equal(marks, []page.CheckResult{page.Passed, page.Passed, page.Passed}) {
		t.Errorf("the volumes have the marks %v", marks)
	}
	for _, c := range r.Checks {
		if c.Outcome == page.Failed && strings.Contains(c.Name, "nats-") {
			t.Errorf("%s failed", c.Name)
		}
	}
}

func TestLoadNamesItsOwnProblem(t *testing.T) {
	run := gp3Run(t, 4)
	slowFsync, err := profiles.ParseThreshold("fsync.max<1us")
	if err != nil {
		t.Fatal(err)
	}
	slowFsync.Level = profiles.LevelWarn
	run.Thresholds = append(slices.Clone(run.Thresholds), slowFsync)

	const explanation = "but see fsync max"
	if load := checkreport.Of(run.Whole()).Answer[1].Value; strings.Contains(load, explanation) {
		t.Errorf("Load is %q, although the headline names that problem", load)
	}
	if load := checkreport.Of(limitMemory(run.Whole(), 512<<20)).Answer[1].Value; !strings.Contains(load, explanation) {
		t.Errorf("Load is %q, want %q", load, explanation)
	}
}

func TestMemoryNamesTheSettingThatItAssumes(t *testing.T) {
	check := gp3Run(t, 4).Whole()
	server := &check.Volumes[0].Workload.Server
	server.Memory = 64 << 30
	server.MemoryAssumed = false
	for goMemLimit, want := range map[units.Size]bool{0: true, 48 << 30: false} {
		server.GoMemLimit = goMemLimit
		if load := checkreport.Of(check).Answer[1].Value; strings.HasSuffix(load, "with GOMEMLIMIT") != want {
			t.Errorf("with a GOMEMLIMIT of %v, Load is %q", goMemLimit, load)
		}
	}
}

func TestAnswerHasTwoParts(t *testing.T) {
	for name, tt := range map[string]struct {
		check         *results.Check
		load, replace page.CheckResult
	}{
		"a pass":                  {gp3Run(t, 4).Whole(), page.Passed, page.Passed},
		"too few IOPS":            {completeRun(t, 150, 500e6).Whole(), page.Failed, page.Passed},
		"a slow replacement":      {gp3Run(t, 32).Whole(), page.Passed, page.Warned},
		"memory within the range": {limitMemory(gp3Run(t, 4).Whole(), 1536<<20), page.Passed, page.Warned},
		"little memory":           {limitMemory(gp3Run(t, 4).Whole(), 512<<20), page.Passed, page.Failed},
		"hardly any memory":       {limitMemory(gp3Run(t, 4).Whole(), 64<<20), page.Failed, page.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			r := checkreport.Of(tt.check)
			checkVerdict(t, r)
			checkParts(t, r, tt.load, tt.replace)
			checkParts(t, predictionFor(t, tt.check, 1, results.Growth{}), tt.load, tt.replace)
		})
	}
}

func TestLackOfMemoryIsStatedOnce(t *testing.T) {
	r := checkreport.Of(limitMemory(gp3Run(t, 4).Whole(), 512<<20))
	checkContains(t, valueOf(r.Answer, "Replace"), "has 512 MiB")
	if text := output(t, r, "text"); strings.Count(strings.Join(strings.Fields(text), " "), "512 MiB") != 1 {
		t.Errorf("the limit is repeated:\n%s", text)
	}
	checkContains(t, r.Summary.(checkreport.SummaryJSON).Cause, "512 MiB")
}

func TestFixNamesOnlyWhatMustChange(t *testing.T) {
	onSmallInstance := gp3Run(t, 4)
	onSmallInstance.VolumeType = &results.VolumeType{
		Name: results.OtherVolumeType, Instance: &results.InstanceBaseline{Name: "small", IOPS: 3000, Throughput: 70e6},
	}
	for _, m := range []metrics.Metric{metrics.WriteThroughput, metrics.ReadThroughput} {
		onSmallInstance = scaled(onSmallInstance, m, 4)
	}
	words := []string{"se a volume", "instance", "of memory", "IOPS", "MB/s"}
	for name, tt := range map[string]struct {
		check *results.Check
		want  []string
	}{
		"memory":     {limitMemory(gp3Run(t, 4).Whole(), 512<<20), []string{"of memory"}},
		"instance":   {onSmallInstance.Whole(), []string{"instance", "MB/s"}},
		"throughput": {completeRun(t, 3000, 70e6).Whole(), []string{"se a volume", "MB/s"}},
		"IOPS":       {completeRun(t, 150, 500e6).Whole(), []string{"se a volume", "IOPS"}},
	} {
		fix := checkreport.Of(tt.check).Summary.(checkreport.SummaryJSON).Remedy
		for _, word := range words {
			if strings.Contains(fix, word) != slices.Contains(tt.want, word) {
				t.Errorf("%s: the fix is %q, want only %q", name, fix, tt.want)
			}
		}
	}
}

func TestFixForPassFollowsTheLeastFix(t *testing.T) {
	run := completeRun(t, 3000, 70e6)
	answer := checkreport.Of(run.Whole()).Answer
	i := slices.IndexFunc(answer, func(l page.Line) bool { return l.Name == "Fix" })
	if answer[i+1].Name != "Or" || !strings.HasPrefix(answer[i+1].Value, "For a PASS") {
		t.Fatalf("the answer is %v", answer)
	}
	for fix, want := range map[string]results.Status{answer[i].Value: results.Warn, answer[i+1].Value: results.Pass} {
		improved, _ := volumeOfFix(t, run, fix)
		if got := evaluate.Run(improved).Status; got != want {
			t.Errorf("after %q, the verdict is %s, want %s", fix, got, want)
		}
	}
	if or := valueOf(checkreport.Of(complete(warnRun(t)).Whole()).Answer, "Or"); or != "" {
		t.Errorf("the only fix for a warning is repeated as %q", or)
	}
}

func TestWaivedEarlyFailureAsksForAllSteps(t *testing.T) {
	run := complete(passRun(t))
	setRounds(run, "fsync", rounds(metrics.Fsync, ms, 3000*ms, 1000)...)
	setRounds(run, "failover")
	run.StoppedEarly = true
	if got := evaluate.Run(run).Status; got != results.Fail {
		t.Fatalf("the verdict is %s", got)
	}
	for _, waiver := range []string{"fsync.max < 10s", "fsync.p99 < 10s"} {
		if err := run.Override(runtest.Threshold(t, waiver, profiles.LevelFail)); err != nil {
			t.Fatal(err)
		}
	}
	r := checkreport.Of(run.Whole())
	fix := valueOf(r.Answer, "Fix")
	if r.Answer[0].Name != "INCONCLUSIVE" || !strings.Contains(fix, "--fail-fast=false") || strings.Contains(fix, "--verbose") {
		t.Errorf("the answer is %v", r.Answer)
	}
}
