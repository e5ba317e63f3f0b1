package cli

// These tests hold both promises of docs/reference.md#compatibility against files that the first release wrote.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/command"
	"storebench/internal/profiles"
	"storebench/internal/results"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
)

// released returns the path of a file in internal/results/testdata/released.
func released(name string) string { return inRepository("internal/results/testdata/released/" + name) }

// releasedExitCodes has the exit code of the command that wrote each result file.
var releasedExitCodes = map[string]int{
	"check": command.ExitPass, "failed": command.ExitFail, "gated": command.ExitFail, "incomplete": command.ExitInconclusive, "cluster": command.ExitPass,
	"plan": command.ExitPass, "bench": command.ExitPass,
	"together": command.ExitPass,

	"earlier/run05": command.ExitPass, "earlier/deg-bw50": command.ExitFail, "earlier/deg-fio-burst": command.ExitPass,
	"second/own-stalls": command.ExitFail, "second/pool-fail": command.ExitFail, "second/plan": command.ExitPass, "second/bench": command.ExitPass,
}

// jsonObject is a decoded JSON object.
type jsonObject = map[string]any

func parseObject(t *testing.T, text string) (object jsonObject) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &object); err != nil {
		t.Fatal(err)
	}
	return object
}

// savedObject returns the JSON of a result file as it is stored.
func savedObject(t *testing.T, path string) jsonObject {
	t.Helper()
	return parseObject(t, string(runtest.ReadFile(t, path).Recording().Saved))
}

// saveObject writes a result file, and returns its path.
func saveObject(t *testing.T, file jsonObject) string {
	t.Helper()
	data, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, "run.json", string(data))
}

// lostValues returns the path of each value in want that got lacks, or in which it differs. got may have more keys.
func lostValues(path string, want, got any) (lost []string) {
	switch want := want.(type) {
	case jsonObject:
		fields, _ := got.(jsonObject)
		for key, value := range want {
			lost = append(lost, lostValues(path+"."+key, value, fields[key])...)
		}
	case []any:
		items, _ := got.([]any)
		if len(items) != len(want) {
			return []string{fmt.Sprintf("%s has %d elements, want %d", path, len(items), len(want))}
		}
		for i, value := range want {
			lost = append(lost, lostValues(fmt.Sprintf("%s[%d]", path, i), value, items[i])...)
		}
	case nil: // there was no value to lose
	default:
		if got != want {
			return []string{fmt.Sprintf("%s is %v, want %v", path, got, want)}
		}
	}
	return lost
}

func TestReleasedFilesKeepTheirExitCodes(t *testing.T) {
	t.Parallel()
	for name, want := range releasedExitCodes {
		summary, page := filepath.Join(t.TempDir(), "summary"), filepath.Join(t.TempDir(), "page.html")
		text, err := executeRoot(t, "report", released(name+".json.zst"), "-o", "summary="+summary, "-o", page)
		if command.ExitCode(err) != want || text == "" || fileText(t, summary) == "" || fileText(t, page) == "" {
			t.Errorf("%s: %v, want three reports and exit code %d", name, err, want)
		}
	}
}

// rejudgedValues are those of a summary that today's rules change. The changelog has an upgrade step for each.
var rejudgedValues = map[string][]string{
	// The trial of 500 msg/s was the first that did not pass. That release recommended the step below it. A max latency
	// varies between runs, so a check of that load often did not pass, and the recommendation is now two steps below.
	"plan": {".capacity.recommended.messages_per_second is 315, want 400"},
}

func TestReleasedFilesKeepTheirSummaries(t *testing.T) {
	t.Parallel()
	for name, wantHeadroom := range map[string]any{
		"check": "throughput_share", "gated": "throughput_share", "failed": "iops_share", "cluster": nil, "plan": nil,
	} {
		out, _ := executeRoot(t, "report", released(name+".json.zst"), "--json") // some exit 3
		got := parseObject(t, out)
		want := parseObject(t, fileText(t, released(name+".summary")))
		if diff := cmp.Diff(rejudgedValues[name], lostValues("", want, got)); diff != "" {
			t.Errorf("%s has changed values (-want +got):\n%s", name, diff)
		}
		headroom, _ := got["headroom"].(jsonObject)
		if ratio, _ := headroom["ratio"].(float64); headroom["resource"] != wantHeadroom || (ratio > 0) != (wantHeadroom != nil) {
			t.Errorf("%s: headroom %v, want that of %v", name, headroom, wantHeadroom)
		}
		for _, key := range []string{"cause", "impact", "fix"} {
			if sentence, _ := got[key].(string); (sentence == "") != (got["verdict"] == "pass") {
				t.Errorf("%s: %s is %q for the verdict %v", name, key, sentence, got["verdict"])
			}
		}
	}
}

func TestReleasedProfile(t *testing.T) {
	t.Parallel()
	const workload = `{"server": {"sync_interval": "1m", "cipher": "aes", "memory_limit": "4GiB"}, "streams": [
		{"name": "orders", "count": 2, "rate": 400, "size": "2KiB", "replicas": 3, "config": {"max_age": "1h"},
		 "consumers": [{"count": 6, "fanout": 2}]},
		{"name": "carts", "count": 1, "rate": 20, "size": "512B", "replicas": 1, "keys": 5000,
		 "config": {"max_msgs_per_subject": 1}}]}`
	out, err := executeRoot(t, "plan", "--requirements", "--profile", released("profile.yaml"), "--json")
	if err != nil {
		t.Fatal(err)
	}
	if lost := lostValues("", parseObject(t, workload), parseObject(t, out)["workload"]); lost != nil {
		t.Error(strings.Join(lost, "\n"))
	}
	p, err := profiles.Load(released("profile.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var own []string
	for _, threshold := range p.Thresholds {
		if !threshold.Inherited {
			own = append(own, fmt.Sprint(threshold.Level, ": ", threshold))
		}
	}
	if diff := cmp.Diff([]string{"warn: fsync.p99 < 20ms", "fail: write_throughput > 50MB/s"}, own); diff != "" {
		t.Errorf("thresholds (-want +got):\n%s", diff)
	}
}

func TestReleasedClusterProfile(t *testing.T) {
	t.Parallel()
	const workload = `{"server": {"cipher": "aes", "memory_limit": "16GiB"}, "streams": [
		{"name": "events", "count": 40, "rate": 5800, "size": "2KiB", "config": {"max_age": "72h"}, "consumers": [{"count": 600}]},
		{"name": "logs", "count": 20, "rate": 2000, "replicas": 1},
		{"name": "sessions", "keys": 200000, "get_rate": 500, "config": {"max_msgs_per_subject": 1}}]}`
	out, err := executeRoot(t, "plan", "--requirements", "--profile", released("cluster.yaml"), "--json")
	if err != nil {
		t.Fatal(err)
	}
	if lost := lostValues("", parseObject(t, workload), parseObject(t, out)["workload"]); lost != nil {
		t.Error(strings.Join(lost, "\n"))
	}
}

// A run that lacks one of today's thresholds stands for a run that was saved before that threshold existed.
func TestNewThresholdLeavesSavedRunComplete(t *testing.T) {
	t.Parallel()
	for i := range runtest.Read(t, released("check.json.zst")).Thresholds {
		file := savedObject(t, released("check.json.zst"))
		check := file["check"].(jsonObject)
		thresholds := check["thresholds"].([]any)
		check["thresholds"] = append(thresholds[:i], thresholds[i+1:]...)
		check["id"] = "earlier"
		path := saveObject(t, file)
		if out, err := executeRoot(t, "report", path, "-q"); err != nil {
			t.Errorf("report without threshold %d: %v\n%s", i, err, out)
		}
		if out, err := executeRoot(t, "compare", path, released("check.json.zst")); err != nil {
			t.Errorf("as a baseline without threshold %d: %v\n%s", i, err, out)
		}
	}
}

func TestChangedVerdictIsShownAndKept(t *testing.T) {
	t.Parallel()
	// One of these volumes was too slow, which the mean of all three hid.
	checkWarnsNoLonger(t, released("second/throttled-member.json.zst"))
	// The memory limit of these servers is within the range that a replacement needs, so the answer must announce a kill.
	warned, err := executeRoot(t, "report", released("second/sync-always-238.json.zst"), "--json")
	if err != nil || !strings.Contains(warned, "may be killed") {
		t.Errorf("%v, want exit code 0 and a warning of a kill:\n%s", err, warned)
	}
	if summary, _ := executeRoot(t, "report", released("check.json.zst"), "--json"); strings.Contains(summary, "recorded_verdict") {
		t.Error("a verdict that has not changed is given twice")
	}
}

// checkWarnsNoLonger tests a result file that was saved with a WARN, and that fails today.
func checkWarnsNoLonger(t *testing.T, path string) {
	t.Helper()
	rewritten, _ := executeRoot(t, "report", path, "-o", "json") // it exits 3
	want := savedObject(t, path)
	want["recorded_verdict"] = want["verdict"]
	want["verdict"] = "fail"
	canonicalThresholds(want)
	if lost := lostValues("", want, parseObject(t, rewritten)); lost != nil {
		t.Errorf("%d values are lost, such as %s", len(lost), lost[0])
	}
	for _, file := range []string{path, tempFile(t, "rewritten.json", rewritten)} {
		summary, err := executeRoot(t, "report", file, "--json")
		if got := parseObject(t, summary); command.ExitCode(err) != command.ExitFail || got["verdict"] != "fail" || got["recorded_verdict"] != "warn" {
			t.Errorf("%v, with the verdict %v and the recorded verdict %v", err, got["verdict"], got["recorded_verdict"])
		}
	}
	if text, _ := executeRoot(t, "report", path); !strings.Contains(text, "first saved with the verdict WARN") {
		t.Errorf("the report lacks the recorded verdict:\n%s", text)
	}
}

func TestEarlierNightsAreABaseline(t *testing.T) {
	t.Parallel()
	for night, regressed := range map[string]string{"deg-bw50": "write_throughput -86%", "deg-fio-burst": "block_write.p99"} {
		out, err := executeRoot(t, "compare", released("earlier/run05.json.zst"), released("earlier/"+night+".json.zst"))
		_, answer, _ := strings.Cut(strings.Join(strings.Fields(out), " "), "FAIL Regression in new")
		if command.ExitCode(err) != command.ExitFail || !strings.Contains(answer, regressed) {
			t.Errorf("%s: %v, want a regression of %s:\n%s", night, err, regressed, out)
		}
	}
}

// Every earlier night keeps its verdict, and only those on a degraded disk are a regression from the first nights.
func TestEarlierNights(t *testing.T) {
	t.Parallel()
	nights, err := filepath.Glob(released("earlier/*.json.zst"))
	if err != nil || len(nights) != 19 {
		t.Fatalf("found %d nights, %v; want 19", len(nights), err)
	}
	base, _ := filepath.Glob(released("earlier/run0[1235].json.zst")) // the pattern is valid
	for _, night := range cases.Sample(nights, 5) {
		name := filepath.Base(night)
		summary, _ := executeRoot(t, "report", night, "--json") // one exits 3
		if got, want := parseObject(t, summary)["verdict"], savedObject(t, night)["verdict"]; got != want {
			t.Errorf("%s: the verdict is %v, want %v", name, got, want)
		}
		if slices.Contains(base, night) {
			continue
		}
		want := command.ExitPass
		if strings.HasPrefix(name, "deg-") {
			want = command.ExitFail
		}
		out, err := executeRoot(t, slices.Concat([]string{"compare"}, base, []string{"--", night})...)
		if command.ExitCode(err) != want {
			t.Errorf("%s: %v, want exit code %d:\n%s", name, err, want, out)
		}
	}
}

// addUnknownFields gives each object in a tree a field that no release knows. It leaves out the objects whose
// keys are data.
func addUnknownFields(node any) {
	switch node := node.(type) {
	case jsonObject:
		for key, child := range node {
			if key != "labels" && key != "writeback" && key != "layout" {
				addUnknownFields(child)
			}
		}
		node["from_a_later_release"] = []any{0.1, "text"}
	case []any:
		for _, child := range node {
			addUnknownFields(child)
		}
	}
}

// canonicalThresholds spells each threshold in a tree as this release does, such as 15m for 900s.
func canonicalThresholds(node any) {
	switch node := node.(type) {
	case jsonObject:
		for key, child := range node {
			canonicalThresholds(child)
			if text, isText := child.(string); isText && (key == "warn" || key == "fail") {
				threshold, _ := profiles.ParseThreshold(text) // the file has been read
				node[key] = threshold.String()
			}
		}
	case []any:
		for _, child := range node {
			canonicalThresholds(child)
		}
	}
}

func TestRewriteLosesNothing(t *testing.T) {
	t.Parallel()
	for _, name := range cases.Sample(slices.Sorted(maps.Keys(releasedExitCodes)), 2) {
		want := releasedExitCodes[name]
		for _, withUnknown := range []bool{false, true} {
			original := savedObject(t, released(name+".json.zst"))
			if withUnknown {
				addUnknownFields(original)
			}
			rewritten, _ := executeRoot(t, "report", saveObject(t, original), "-o", "json") // some exit 3
			canonicalThresholds(original)
			if lost := lostValues("", original, parseObject(t, rewritten)); lost != nil {
				t.Errorf("%s, with unknown fields %v: %d values are lost, such as %s", name, withUnknown, len(lost), lost[0])
			}
			if _, err := executeRoot(t, "report", tempFile(t, "rewritten.json", rewritten), "-q"); command.ExitCode(err) != want {
				t.Errorf("%s: %v after the rewrite, want exit code %d", name, err, want)
			}
		}
	}
}

// A run keeps its fields also on the way through a container's log, and beside the user's thresholds.
func TestRewriteThroughLog(t *testing.T) {
	t.Parallel()
	path := released("earlier/deg-bw50.json.zst")
	log, _ := executeRoot(t, "report", path, "--threshold", "fsync.p50<7us", "-o", "log")
	dir := t.TempDir()
	_, _ = executeRoot(t, "k8s", "collect", "--dir", dir, tempFile(t, "pod.log", log)) // it exits 3
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 1 {
		t.Fatalf("collected %v, %v; want one run", files, err)
	}
	collected := filepath.Join(dir, files[0].Name())
	want := savedObject(t, path)["check"].(jsonObject)
	delete(want, "thresholds")
	if lost := lostValues("", want, savedObject(t, collected)["check"]); lost != nil {
		t.Errorf("%d values are lost, such as %s", len(lost), lost[0])
	}
	if saved := runtest.ReadFile(t, collected).Recording().Saved; !bytes.Contains(saved, []byte("fsync.p50 < 7us")) {
		t.Error("the user's threshold is lost")
	}
}

func TestThresholdReachesEveryTrial(t *testing.T) {
	t.Parallel()
	out, _ := executeRoot(t, "report", released("plan.json.zst"), "--threshold", "fsync.p50<7us", "-o", "json")
	file, err := results.Read("plan", strings.NewReader(out))
	if err != nil {
		t.Fatal(err)
	}
	runs := []results.Run{file.Plan.Check, file.Plan.OtherSync.Run}
	for _, trial := range file.Plan.Trials {
		runs = append(runs, trial.Run)
	}
	for _, run := range runs {
		if thresholds := fmt.Sprint(run.Thresholds); !strings.Contains(thresholds, "fsync.p50 < 7us") {
			t.Errorf("%v msg/s with sync_interval %v: %s", run.Workload.Rate(), run.Workload.Server.SyncInterval, thresholds)
		}
	}
}
