package report

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/powercut"
	"storebench/results"
)

// TestPowercutPage checks the verdict and text for no cuts, a kept one and a lost one.
func TestPowercutPage(t *testing.T) {
	at := time.Date(2026, 12, 23, 2, 20, 56, 0, time.UTC)
	kept := powercut.Cut{Test: "a", Started: at, Seconds: 31, Status: powercut.Kept, Cache: "kept",
		Kinds: []powercut.Outcome{{Kind: "term-vote", Title: "term and vote", Checked: 1000}}}
	lost := powercut.Cut{Test: "b", Started: at.Add(time.Minute), Seconds: 9, Status: powercut.Lost,
		Kinds: []powercut.Outcome{{Kind: "term-vote", Title: "term and vote", Checked: 500, Missing: 7, First: 3, Last: 1, Error: "torn\x1b"}}}
	for status, tt := range map[results.Status]struct {
		cuts []powercut.Cut
		want []string
	}{
		results.Inconclusive: {nil, []string{"NOT TESTED no power cut"}},
		results.Pass:         {[]powercut.Cut{kept}, []string{"KEPT 1 power cut lost nothing", "evidence and no proof", "does not test its cache"}},
		results.Fail: {[]powercut.Cut{kept, lost}, []string{
			"LOST this volume lost acknowledged data in 1 of 2 power cuts", "stored by nats-server's code", "02:21:56 UTC, written for 9.00 s: lost",
			"term and vote 1,500 7 0 0", "3.00 s to 1.00 s before the end of the log: 7 of", `cannot be read: torn\x1b`, "storebench-b",
		}},
	} {
		v := Verification{&powercut.Result{Cuts: tt.cuts}, "data"}
		var out strings.Builder
		if err := v.Page().Text(&out); err != nil || v.Verdict() != status {
			t.Errorf("%s, want %s: %v", v.Verdict(), status, err)
		}
		for _, want := range tt.want {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
				t.Errorf("%q is not in\n%s", want, &out)
			}
		}
	}
}
