package report_test

import (
	"strings"
	"testing"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/prose"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
)

// A report names the code that ran, the defaults that it imitated and the user's binary, and confuses none of them.
func TestReportSaysWhatRan(t *testing.T) {
	imitate := func(rec *results.Recording) {
		rec.Tool.NATSServer = "2.15.3"
		rec.Tool.NATSFork = "1a2b3c4d"
		rec.TestCluster = &results.TestCluster{Server: "2.11.9", Binary: "/opt/nats"}
	}
	check := passRun(t)
	imitate(&check.Recording)
	check.Workload.Server.Version = "2.12.4"
	plan := planRun(t)
	imitate(&plan.Check.Recording)
	plan.Check.Workload.Server.Version = "2.12.4"
	bench := matrixRun(t)
	imitate(&bench.Recording)
	bench.Workload.Server.Version = "2.12.4"

	onlyTheAnswer := map[string]bool{"brief": true, "github": true}
	for _, file := range []results.File{{Check: check.Whole()}, {Plan: plan}, {Bench: bench}} {
		r := savedreport.Of(file)
		for _, format := range formatsOf(file) {
			if onlyTheAnswer[format] {
				continue
			}
			got := output(t, r, format)
			checkContains(t, got, "2.15.3", "1a2b3c4d", "2.12.4", "2.11.9", "/opt/nats")
			if strings.Contains(got, "nats-server 2.12.4") {
				t.Errorf("%s of %s names a server that never ran", format, r.Title)
			}
		}
		checkContains(t, r.Stamp, "nats-server 2.15.3 fork 1a2b3c4d with the defaults of 2.12.4", "your nats-server 2.11.9")
		for _, format := range []string{"html", "markdown"} {
			checkContains(t, output(t, r, format), "run "+file.Recording().ID, prose.FormatMinute(file.Recording().Started))
		}
	}
}

func TestComparisonsHaveDates(t *testing.T) {
	run := passRun(t)
	for _, r := range []report.Report{
		comparereport.Of(newComparison(t, compare.Options{}, group("a", run), group("b", passRun(t)))),
		comparereport.OfTrend(trendOf(run)),
	} {
		checkContains(t, r.Stamp, prose.FormatMinute(run.Started))
	}
}

// The concurrency of a check applies only to the steps that time single operations.
func TestHeaderQualifiesConcurrency(t *testing.T) {
	run := passRun(t)
	run.Concurrency = 1
	if got := textOf(checkreport.Of(run.Whole()).Scope); strings.Contains(got, "concurrency") {
		t.Errorf("the header mentions the default concurrency:\n%s", got)
	}
	run.Concurrency = 8
	checkContains(t, textOf(checkreport.Of(run.Whole()).Scope), "single operations timed at concurrency 8")
}

func TestGateSaysThatAForkIsNoBaseline(t *testing.T) {
	fork := passRun(t)
	fork.Tool.NATSFork = "1a2b3c4d"
	c := newComparison(t, compare.Options{Reference: "base", Gated: true}, group("base", fork), group("new", passRun(t)))
	checkContains(t, strings.Join(strings.Fields(output(t, comparereport.Of(c), "text")), " "),
		"no baseline for the stock build", "fork 1a2b3c4d for base")
}
