package report_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/checkreport"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

func TestSummaryJSON(t *testing.T) {
	data := output(t, checkreport.Of(corpusRun(t, "stall-5s").Whole()), "summary")
	var got struct {
		Verdict    string
		Metrics    map[string]json.RawMessage
		Thresholds []struct {
			ID, Outcome string
			Value, Warn *float64
		}
	}
	if err := json.Unmarshal([]byte(data), &got); err != nil {
		t.Fatal(err)
	}
	if got.Verdict != "fail" {
		t.Errorf("verdict %q, want fail", got.Verdict)
	}
	for _, id := range []string{"fsync", "block_write", "last_checksum", "write_full_state"} {
		if _, ok := got.Metrics[id]; !ok {
			t.Errorf("metric %s is missing", id)
		}
	}
	var fsync measure.Percentiles
	if err := json.Unmarshal(got.Metrics["fsync"], &fsync); err != nil {
		t.Fatal(err)
	}
	if fsync.Count < 100 || fsync.Count >= 1000 || fsync.P999 != nil {
		t.Errorf("want enough fsync samples for p99, but not for p99.9: %s", data)
	}
	if *fsync.P50 <= 0 || *fsync.P50 > *fsync.P99 || *fsync.P99 > *fsync.Max {
		t.Errorf("fsync percentiles are inconsistent: %s", data)
	}
	seen := map[string]bool{}
	for _, threshold := range got.Thresholds {
		if seen[threshold.ID] {
			t.Errorf("threshold %s appears twice", threshold.ID)
		}
		seen[threshold.ID] = true
		if threshold.ID == "fsync.p99" {
			if threshold.Outcome != "passed" || *threshold.Warn != .01 || *threshold.Value != *fsync.P99 {
				t.Errorf("fsync.p99 is %s at %g s, threshold %g s; the metric has %g s",
					threshold.Outcome, *threshold.Value, *threshold.Warn, *fsync.P99)
			}
		}
	}
	for _, id := range []string{"fsync.p99", "block_write.max", "election.max", "io_stall.max"} {
		if !seen[id] {
			t.Errorf("threshold %s is missing", id)
		}
	}
}

func TestSummaryOfGroups(t *testing.T) {
	s := checkreport.Of(groupsRun(t).Whole()).Summary.(checkreport.SummaryJSON)
	checkContains(t, s.Cause, "(jobs)")
	outcomes := map[string]evaluate.Outcome{}
	for _, threshold := range s.Thresholds {
		if threshold.ID == "backlog" {
			outcomes[threshold.Scope] = threshold.Outcome
		}
	}
	want := map[string]evaluate.Outcome{"events": evaluate.Passed, "jobs": evaluate.Failed, "sessions": evaluate.Passed}
	if diff := cmp.Diff(want, outcomes); diff != "" {
		t.Errorf("outcomes of backlog (-want +got):\n%s", diff)
	}
	count := func(m checkreport.MetricsJSON) int64 { return m[metrics.BlockWrite].(measure.Percentiles).Count }
	backlog := func(m checkreport.MetricsJSON) float64 { return *m[metrics.Backlog].(*float64) }
	jobs := s.Groups["jobs"]
	if count(jobs) != 200 || count(s.Metrics) != 5300 || backlog(jobs) != .4 || backlog(s.Metrics) != .4 {
		t.Errorf("jobs has %v, and the whole run %v", jobs, s.Metrics)
	}
}
