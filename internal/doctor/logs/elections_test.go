package logs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/serverlog"
)

// electionsEvery returns a log with elections at a fixed interval, of some groups in turn. format has a verb for the group.
func electionsEvery(seconds, count, groups int, format string) string {
	var log strings.Builder
	for i := range count {
		log.WriteString(logAt(600+i*seconds, fmt.Sprintf(format, i%groups)))
	}
	return log.String()
}

func TestElections(t *testing.T) {
	const (
		stream   = "[INF] JetStream cluster new stream leader for 'APP > S%d'"
		consumer = "[INF] JetStream cluster new consumer leader for 'APP > S > c%d'"
		meta     = "[INF] JetStream cluster new metadata leader: n%d/c"
	)
	var restarts, waves string
	for i := range 4 {
		var all []string
		for group := range 100 {
			all = append(all, fmt.Sprintf(stream, group))
		}
		restarts += stop(700*i+690) + start(700*i+700) + logAt(700*i+705, all...)
		waves += logAt(700*i+705, all...)
	}
	flapping := electionsEvery(4, 897, 23, stream)
	fewMeta := electionsEvery(300, 5, 3, meta)
	for _, tt := range []struct {
		name     string
		files    []string
		evidence string // empty for CLEAR
	}{
		{"streams", []string{flapping}, "897 leader changes of 23 Raft groups"},
		{"the same log twice", []string{flapping, flapping}, "897 leader changes"},
		{"consumers", []string{electionsEvery(4, 897, 23, consumer)}, "creates them again"},
		{"the meta group", []string{electionsEvery(240, 15, 3, meta)}, "the meta group changed 15 times"},
		{"all groups at once", []string{waves}, "400 leader changes of 100 Raft groups"},
		{"short-lived consumers", []string{electionsEvery(4, 897, 897, consumer)}, ""},
		{"each leader is moved once", []string{electionsEvery(4, 800, 400, stream)}, ""},
		{"restarts", []string{restarts}, ""},
		{"a few, which every server logs", []string{fewMeta, fewMeta, fewMeta}, ""},
		{"one a day", []string{electionsEvery(86_400, 100, 1, stream)}, ""},
	} {
		r := diagnose(t, append(tt.files, start(0))...)
		want := "unknown unknown leaders-unstable"
		if tt.evidence == "" {
			want = "clear none "
		}
		if got := verdict(r) + " " + findingIDs(r); got != want || !strings.Contains(fmt.Sprint(r.Evidence), tt.evidence) {
			t.Errorf("%s: got %s, want %s and %q\n%s", tt.name, got, want, tt.evidence, render(t, r))
		}
	}
}

func TestElectionsAfterManyConsumers(t *testing.T) {
	var a Analyzer
	source := a.Source("n0")
	elect := func(seconds int, group string) {
		at := epoch.Add(time.Duration(seconds) * time.Second)
		source.Add(serverlog.Event{At: at, Level: serverlog.Info, Kind: serverlog.GroupLeader, Subject: group})
	}
	for i := range maxElections + 100 {
		elect(0, fmt.Sprint("APP > S > ", i))
	}
	for i := range 20 {
		elect(60*i, "APP > S")
	}
	if ids := findingIDs(report(t, &a)); ids != "leaders-unstable" || len(a.elections.byGroup) > maxElections {
		t.Errorf("got %q with %d groups in memory", ids, len(a.elections.byGroup))
	}
}
