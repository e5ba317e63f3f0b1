package render

import (
	"testing"

	"storebench/profiles"
	"storebench/results"
)

// TestChoice: the first line names the volume to take, and says of each other why not. Only a volume
// that is known to carry what was asked is taken.
func TestChoice(t *testing.T) {
	candidate := func(name string, run *results.Run) Candidate {
		if run == nil {
			return Candidate{Name: name}
		}
		report := NewReport(run)
		return Candidate{name, &report}
	}
	less, slow, own := healthy(t), sick(t), sick(t)
	less.Profile.Limits[2] = limit(t, "fsync.fdatasync rate > 800/s", profiles.LevelFail, "")
	slow.Profile.Limits[2].Title = "fsync rate"
	for name, test := range map[string]struct {
		all    []Candidate
		status results.Status
		want   string
	}{
		"one to take": {[]Candidate{candidate("slow", slow), candidate("gone", nil), candidate("gp3", healthy(t))}, results.Pass,
			"TAKE gp3: 2.00× on raft/1. Not slow: fsync rate: 400/s (threshold > 500/s). No answer from gone."},
		"two alike":                  {[]Candidate{candidate("a", healthy(t)), candidate("b", healthy(t))}, results.Pass, "TAKE a: 2.00× on raft/1. b works as well."},
		"none":                       {[]Candidate{candidate("slow", slow)}, results.Fail, "NONE none carries raft/1. Not slow: fsync rate: 400/s (threshold > 500/s)."},
		"no answer beside a failure": {[]Candidate{candidate("slow", slow), candidate("gone", nil)}, results.Inconclusive, "NONE none is known to carry raft/1. Not slow: fsync rate: 400/s (threshold > 500/s). No answer from gone."},
		"no answers":                 {[]Candidate{candidate("a", nil), candidate("b", nil)}, results.Inconclusive, "NONE none is known to carry raft/1. No answer from a and b."},
		"a limit of one's own":       {[]Candidate{candidate("slow", own)}, results.Fail, "NONE none carries raft/1. Not slow: fsync: 400/s (threshold > 500/s)."},
		"judged in part":             {[]Candidate{candidate("a", partial(t))}, results.Inconclusive, "NONE none is known to carry raft/1. a is undecided: not all thresholds were evaluated."},
		"undecided beside one":       {[]Candidate{candidate("a", unclear(t)), candidate("b", healthy(t))}, results.Pass, "TAKE b: 2.00× on raft/1. a is undecided: the run was interrupted."},
		"less room":                  {[]Candidate{candidate("a", less), candidate("b", healthy(t))}, results.Pass, "TAKE b: 2.00× on raft/1. a works with less room (1.25×)."},
	} {
		c := Choose(test.all)
		word, text := c.Answer("raft/1")
		if got := word + " " + text; c.Status != test.status || got != test.want {
			t.Errorf("%s: %v, %s\nwant %v, %s", name, c.Status, got, test.status, test.want)
		}
	}
}
