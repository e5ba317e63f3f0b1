package render

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/units"
	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results/capacity"
)

func TestRequirementsReport(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	w := p.Workload
	w.Server.SyncInterval, w.Streams[0].Replicas, w.Streams[0].Stored = workload.SyncAlways, 1, 100e9
	thresholds := slices.DeleteFunc(p.Thresholds, func(t profiles.Threshold) bool { return !t.When.Holds(w) })
	report, err := NewRequirements(w, thresholds, nil)
	if err != nil {
		t.Fatal(err)
	}
	write := func(format string) string { return output(t, report, format) }
	for _, format := range []string{"text", "markdown", "html"} {
		checkContains(t, write(format), "136 GiB", "fsync latency of at most", "After a crash", "MiB/s",
			"No cloud volume was tested", "must allow them")
	}
	checkContains(t, write("markdown"), "MB/s, one fsync", "hard disk: 12 ms")
	if text := write("text"); strings.Contains(text, "MB/s, one fsync") || strings.Contains(text, "hard disk") {
		t.Errorf("the text has rows that decide nothing:\n%s", text)
	}
	checkWidth(t, write("text"))
	for _, format := range []string{"markdown", "html"} {
		if text := write(format); strings.Index(text, "Cloud volumes to order") > strings.Index(text, "Notes") {
			t.Errorf("in %s, the cloud volumes are not next to the answer", format)
		}
	}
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

func TestEveryPurposeHasItsOwnReason(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	report := Requirements{Workload: p.Workload, Demand: p.Workload.Demand()}
	seen := map[string]capacity.Purpose{}
	for purpose := range purposeNames {
		need := decidingNeed{Need: capacity.Need{Purpose: purpose, Demand: 1e6}, quantity: volumetype.Throughput}
		reason := report.describeNeed(need)
		if other, ok := seen[reason]; ok {
			t.Errorf("%s and %s have the same reason: %s", purpose, other, reason)
		}
		seen[reason] = purpose
	}
}

func TestAssumptionsAreBesideTheVerdict(t *testing.T) {
	run := complete(workloadRun(t))
	run.Assumptions = []string{"no consumers on A", "no gets from B"}
	checkContains(t, outputWith(t, NewCheck(run), "text", Options{Detail: Brief}),
		"Assumes No consumers on A. No gets from B.")
	checkContains(t, output(t, NewCheck(run), "summary"), `"assumes no consumers on A"`)
	html := output(t, NewCheck(run), "html")
	if top, _, _ := strings.Cut(html, "Latency (ms)"); !strings.Contains(top, "No gets from B.") {
		t.Error("the top of the page lacks the assumption")
	}
}

func TestCheckWarnsOfFileStoreLimit(t *testing.T) {
	run := complete(workloadRun(t))
	run.Workload.Server.MaxFileStore = 1 << 30
	text := func() string { return strings.Join(strings.Fields(output(t, NewCheck(run), "text")), " ") }
	checkContains(t, text(), "PASS", "without limits, the streams reach max_file_store (1.0 GiB) after about 16 min")

	run.Workload.Streams[0].Config.MaxAge = units.Duration(time.Hour)
	checkContains(t, text(), "WARN This volume keeps up with the workload, but the streams outgrow max_file_store.",
		"rejects publishes after about 16 min", "max_file_store to at least 4GiB")

	run.Workload.Accounts = []workload.Account{{Name: "APP", MaxFile: 8 << 30}}
	checkContains(t, text(), "outgrow max_file_store and max_file of account APP.",
		"! max_file_store 1.0 GiB", "! max_file of account APP 8.0 GiB", "2 warned")
	run.Workload.Server.MaxFileStore = 0
	checkContains(t, text(), "WARN", "hold up to 10.9 GiB, counting every replica", "APP to at least 11GiB")
	run.Workload.Accounts = nil
	run.Workload.Streams[0].Stored = 1 << 30
	checkContains(t, text(), "PASS")
	run.Workload.Streams[0].Config.MaxBytes = 3 << 40
	checkContains(t, text(), "FAIL", "a server reserves max_bytes", "a volume with 16.0 TiB free, or lower max_bytes")
}
