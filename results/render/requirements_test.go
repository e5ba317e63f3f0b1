package render

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"storebench/profiles"
	"storebench/profiles/workload"
)

func TestRequirementsReport(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	w := p.Workload
	w.Server.SyncInterval, w.Streams[0].Replicas, w.Streams[0].Stored = workload.SyncAlways, 1, 100e9
	thresholds := slices.DeleteFunc(p.Thresholds, func(t profiles.Threshold) bool { return !t.When.Holds(w) })
	write := func(format string) string { return output(t, NewRequirements(w, thresholds, nil), format) }
	for _, format := range []string{"text", "markdown", "html"} {
		checkContains(t, write(format), "136 GiB", "fsync latency of at most", "after a crash", "MiB/s", "instance type")
	}
	checkContains(t, write("markdown"), "MB/s, crash recovery", "hard disk: 12 ms")
	if text := write("text"); strings.Contains(text, "MB/s, crash recovery") || strings.Contains(text, "hard disk") {
		t.Errorf("the text has rows that decide nothing:\n%s", text)
	}
	checkWidth(t, write("text"))
	var decoded Requirements
	if err := json.Unmarshal([]byte(write("json")), &decoded); err != nil {
		t.Fatal(err)
	}
	for _, need := range append(decoded.IOPS.Needs, decoded.Throughput.Needs...) {
		if purposeNames[need.Purpose] == "" || need.Threshold+purposeBases[need.Purpose] == "" {
			t.Errorf("%+v has no name or no basis", need)
		}
	}
	if decoded.Size.Required != 136<<30 {
		t.Errorf("the JSON has the size %+v, want 136 GiB", decoded.Size)
	}
}
