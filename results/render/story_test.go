package render

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/cause"
	"storebench/internal/measure"
	"storebench/profiles"
	"storebench/results"
)

// TestTroubles: what does not hold is told once a cause, with what goes with it, and what
// need not be looked at again is only named.
func TestTroubles(t *testing.T) {
	device := &cause.Cause{Name: cause.Device, Evidence: []string{"sda was 99 % busy"}}
	number := func(x float64) *float64 { return &x }
	limit := &profiles.Limit{Op: profiles.Less, Bound: 1, Unit: measure.Seconds}
	storm := results.Finding{Title: "storm", Limit: limit, Status: results.Fail, Step: "storm", Cause: device, Headroom: number(.5)}
	flush := results.Finding{Title: "flush", Limit: limit, Status: results.Warn, Step: "raw", Cause: device, Headroom: number(.1)}
	cut := results.Finding{Name: "the round ended by itself", Title: "cut", Status: results.Inconclusive, Step: "storm", Reasons: []string{"stopped"}}
	slots := results.Finding{Title: "few", Limit: limit, Status: results.Warn, Step: "few", Cause: &cause.Cause{Name: cause.Slots, Evidence: []string{"6 slots"}}}
	missing := results.Finding{Title: "raft", Limit: limit, Status: results.Inconclusive, NoData: true}
	open := results.Finding{Title: "rate", Limit: limit, Status: results.Inconclusive, Undecided: true, Observed: number(2)}
	gone := results.Finding{Name: "the volume answers", Title: "gone", Status: results.Fail, Step: "raw", Cause: &cause.Cause{Name: cause.Device, Evidence: []string{"no answer"}}}
	passed := results.Finding{Title: "fine", Limit: limit, Status: results.Pass}
	tests := []struct {
		name     string
		status   results.Status
		findings []results.Finding
		want     []string // heading: titles, and the advice's first word
	}{
		{"one cause", results.Fail, []results.Finding{passed, cut, flush, storm}, []string{"device: sda was 99 % busy: storm, cut, flush; take"}},
		{"two causes, the worse first", results.Fail, []results.Finding{slots, storm}, []string{"device: sda was 99 % busy: storm; take", "slots: 6 slots: few; give"}},
		{"decided without them", results.Fail, []results.Finding{storm, missing, open}, []string{
			"device: sda was 99 % busy: storm; take", "not measured or not decided; the verdict stands without: raft; rate: raft, rate;",
		}},
		{"many that change nothing", results.Fail, []results.Finding{storm, missing, open, missing}, []string{
			"device: sda was 99 % busy: storm; take", "3 limits were not measured or not decided; the verdict stands without them: raft, rate, raft;",
		}},
		{"not decided", results.Inconclusive, []results.Finding{missing, open}, []string{"these limits were not measured: raft: raft; run", "not enough data to decide: rate; run"}},
		{"a volume that is gone is not told to be quicker", results.Fail, []results.Finding{storm, gone}, []string{"device: no answer: gone, storm; find"}},
		{"nothing", results.Pass, []results.Finding{passed}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			for _, group := range troubles(results.Verdict{Status: tt.status, Findings: tt.findings}) {
				var titles []string
				for _, f := range group.findings {
					titles = append(titles, titleOf(f))
				}
				first, _, _ := strings.Cut(group.advice, " ")
				got = append(got, strings.TrimSuffix(group.heading+": "+strings.Join(titles, ", ")+"; "+first, " "))
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestMargin: how far a limit is kept or broken, as a person says it.
func TestMargin(t *testing.T) {
	less, more := &profiles.Limit{Op: profiles.Less}, &profiles.Limit{Op: profiles.Greater}
	tests := []struct {
		limit    *profiles.Limit
		headroom float64
		atLeast  bool
		want     string
	}{
		{less, 1, false, "1.00×"},
		{less, 1234, false, "1,234×"},
		{less, .25, false, "4.00× over"},
		{more, .25, false, "4.00× short"},
		{less, .004, false, "250× over"},
		{less, .25, true, "≥ 4.00× over"},
		{less, .9999, true, ""}, // just over it
		{less, 1e-12, false, "over 1,000,000×"},
	}
	for _, tt := range tests {
		f := results.Finding{Status: results.Fail, Limit: tt.limit, Headroom: &tt.headroom, AtLeast: tt.atLeast}
		if got := margin(f); got != tt.want {
			t.Errorf("headroom %g: %q, want %q", tt.headroom, got, tt.want)
		}
	}
	if got := margin(results.Finding{}); got != "" {
		t.Errorf("without headroom: %q", got)
	}
}

// TestReportsAreShort: in a terminal of 80 columns the answer of a recorded run has 12 lines, and all of its usual
// report fits two screens. The brief one fits a container's termination message.
func TestReportsAreShort(t *testing.T) {
	const twoScreens, wide, message = 90, 80, 4096 // lines, columns, bytes
	files, err := filepath.Glob("../testdata/corpus/*-raft-1.json.zst")
	if err != nil || len(files) == 0 {
		t.Fatal("no recorded runs", err)
	}
	for _, file := range files {
		in, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		run, err := results.Read(file, in)
		if err := in.Close(); err != nil {
			t.Fatal(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		report := NewReport(run)
		lines := strings.Split(textOf(t, report), "\n")
		if len(lines) > twoScreens {
			t.Errorf("%s: %d lines", filepath.Base(file), len(lines))
		}
		report.Detail = Brief
		if n := len(textOf(t, report)); n > message {
			t.Errorf("%s: the brief report has %d bytes", filepath.Base(file), n)
		}
		if n := slices.Index(lines, ""); n > mostLines {
			t.Errorf("%s: the answer has %d lines", filepath.Base(file), n)
		}
		for _, line := range lines {
			if n := utf8.RuneCountInString(line); n > wide && strings.Contains(strings.TrimSpace(line), " ") {
				t.Errorf("%s: %d columns: %s", filepath.Base(file), n, line)
			}
		}
	}
}

// TestHeadline is what people quote.
func TestHeadline(t *testing.T) {
	of := func(status results.Status, headroom float64, atLeast, changed bool) string {
		run := &results.Run{Profile: profiles.Profile{Name: "raft", Version: 1, Changed: changed}}
		f := results.Finding{Status: status, Limit: &profiles.Limit{Level: profiles.LevelFail, Op: profiles.Less}, Headroom: &headroom, AtLeast: atLeast}
		return headline(Report{Document: results.Document{Run: run, Verdict: results.Verdict{Status: status, Findings: []results.Finding{f}}}})
	}
	for got, want := range map[string]string{
		of(results.Pass, 2.9, false, false):         "PASS 2.90× on raft/1",
		of(results.Warn, 12.4, false, true):         "WARN 12.4× on raft/1 with changes",
		of(results.Fail, .25, false, false):         "FAIL 4.00× over on raft/1",
		of(results.Fail, .5, true, false):           "FAIL ≥ 2.00× over on raft/1",
		of(results.Fail, .999, true, false):         "FAIL",
		of(results.Inconclusive, 2.9, false, false): "INCONCLUSIVE",
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestQuotedLimitIsShown: limits that could only warn do not push out the one that is quoted.
func TestQuotedLimitIsShown(t *testing.T) {
	var findings []results.Finding
	for i := range 7 {
		f := results.Finding{Status: results.Pass, Title: fmt.Sprint(i), Limit: &profiles.Limit{Level: profiles.LevelWarn}, Headroom: new(float64(i + 1))}
		if i >= 5 {
			f.Limit.Level = profiles.LevelFail
		}
		findings = append(findings, f)
	}
	verdict := results.Verdict{Status: results.Pass, Findings: findings}
	limits := tell(Report{Document: results.Document{Run: &results.Run{}, Verdict: verdict}}).limits()
	if len(limits.Rows) != 2 || limits.Rows[0][0] != verdict.Edge().Title {
		t.Errorf("the limit %s is quoted, and these are shown: %+v", verdict.Edge().Title, limits.Rows)
	}
}

// TestWorstIsDrawnToTheEdge: what was cut is at least as far beyond its limit as can be drawn, and what is undecided has
// no bar that a reader could take for headroom.
func TestWorstIsDrawnToTheEdge(t *testing.T) {
	limit := &profiles.Limit{Level: profiles.LevelFail, Op: profiles.Less}
	verdict := results.Verdict{Status: results.Fail, Findings: []results.Finding{
		{Title: "met", Status: results.Pass, Limit: limit, Headroom: new(2.)},
		{Title: "open", Status: results.Inconclusive, Limit: limit, Headroom: new(195.)},
		{Title: "warned", Status: results.Warn, Limit: limit, Headroom: new(.5)},
		{Title: "cut", Status: results.Fail, Limit: limit, Headroom: new(1.), AtLeast: true},
	}}
	limits := tell(Report{Document: results.Document{Run: &results.Run{}, Verdict: verdict}}).limits()
	var got []string
	for i, row := range limits.Rows {
		got = append(got, fmt.Sprint(row[0], " ", limits.Headroom[i], " ", row[4]))
	}
	if want := "[cut 0  open NaN  warned 0.5 2.00× over met 2 2.00×]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}

// TestFileStoreAlone: where a lack of CPU left open what a Raft group does, what the file store
// did alone still counts.
func TestFileStoreAlone(t *testing.T) {
	run := &results.Run{Steps: []results.Step{{Name: "group", Raft: true}, {Name: "store"}}}
	limit := &profiles.Limit{}
	open := results.Finding{Limit: limit, Step: "group", Cause: &cause.Cause{Name: cause.CPU}}
	met, warned := results.Finding{Limit: limit, Step: "store", Status: results.Pass}, results.Finding{Limit: limit, Step: "store", Status: results.Warn}
	if met, all := fileStoreAlone(run, results.Verdict{Findings: []results.Finding{open, met, met, warned}}); met != 2 || all != 3 {
		t.Errorf("the file store alone met %d of %d limits, want 2 of 3", met, all)
	}
	if _, all := fileStoreAlone(run, results.Verdict{Findings: []results.Finding{met, met, warned}}); all != 0 {
		t.Errorf("%d limits are told where none was left open", all)
	}
}

// TestUndecidedWarning: a warning limit that may be met is open, and the volume is not called slower.
func TestUndecidedWarning(t *testing.T) {
	run := unclear(t)
	run.Incidents, run.Interrupted = nil, false
	for i := range run.Profile.Limits {
		run.Profile.Limits[i].Level = profiles.LevelWarn
	}
	r := NewReport(run)
	if answer := tell(r).blame(); r.Verdict.Status != results.Warn || answer[0].Name != "open" {
		t.Errorf("%v: %+v", r.Verdict.Status, answer)
	}
}

// A volume that ran full is not mended by what would help a limit of the same step.
func TestOwnAdviceStays(t *testing.T) {
	full := results.Judge(&results.Run{Incidents: []results.Incident{{Kind: results.Full, Step: "fsync"}}}).Findings[0]
	slow := results.Finding{Name: "slow", Step: "fsync", Status: results.Warn, Cause: &cause.Cause{Name: cause.CPU}}
	all := troubles(results.Verdict{Status: results.Inconclusive, Findings: []results.Finding{full, slow}})
	if len(all) != 2 || !strings.HasPrefix(all[0].advice, "free space") {
		t.Errorf("%+v", all)
	}
}
