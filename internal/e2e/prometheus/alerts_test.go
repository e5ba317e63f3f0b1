//go:build e2e && linux

package prometheus

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/report/page"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/runtest"
)

// labels are those of an alert.
type labels map[string]string

// ruleTest is a test in the input of promtool test rules.
type ruleTest struct {
	Name     string      `json:"name"`
	Interval string      `json:"interval"`
	Series   []series    `json:"input_series"`
	Alerts   []alertTest `json:"alert_rule_test"`
}

type series struct {
	Series string `json:"series"`
	Values string `json:"values"`
}

type alertTest struct {
	Name  string  `json:"alertname"`
	Time  string  `json:"eval_time"`
	Fired []alert `json:"exp_alerts"`
}

type alert struct {
	Labels      labels `json:"exp_labels"`
	Annotations labels `json:"exp_annotations"`
}

var alertNames = []string{
	"StorebenchFailed", "StorebenchRegressed", "StorebenchWarned", "StorebenchInconclusive", "StorebenchResultIsOld",
	"StorebenchResultIsMissing",
}

// newRuleTest expects the fired alerts and no others, two hours after the series have begun.
func newRuleTest(name string, input []series, fired map[string][]alert) ruleTest {
	test := ruleTest{Name: name, Interval: "1m", Series: input}
	for _, alertName := range alertNames {
		test.Alerts = append(test.Alerts, alertTest{Name: alertName, Time: "2h", Fired: fired[alertName]})
	}
	return test
}

// seriesOf returns each sample that a run exports, as a series that is constant for two hours.
func seriesOf(t *testing.T, file results.File) (all []series) {
	t.Helper()
	var text strings.Builder
	if err := savedreport.Of(file).Write(&text, "prometheus", page.Options{}); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(text.String()) {
		if !strings.HasPrefix(line, "#") {
			end := strings.LastIndex(line, " ")
			all = append(all, series{Series: line[:end], Values: strings.TrimSpace(line[end:]) + "+0x120"})
		}
	}
	return all
}

// sample returns a saved run of the volume /data, without labels.
func sample(t *testing.T, name string) results.File {
	t.Helper()
	file := runtest.ReadFile(t, "../../../docs/samples/"+name+".json.zst")
	file.Recording().Volume.Path = "/data"
	file.Recording().Labels = nil
	return file
}

// alertOfCheck returns the only alert on the outcome of a check. verb is the part of its summary before the check.
func alertOfCheck(verb string, own labels) []alert {
	own["volume"] = "/data"
	summary := "storebench " + own["command"] + " of /data " + verb + " " + own["check"] + ". " + own["problem"]
	return []alert{{own, labels{"summary": summary}}}
}

func TestAlertsNameTheCause(t *testing.T) {
	slowFsync := sample(t, "check")
	slowFsync.Check.Volumes[0].Thresholds = append(slowFsync.Check.Volumes[0].Thresholds, runtest.Threshold(t, "fsync.max < 1us", "warn"))
	failedBench := sample(t, "bench")
	failedBench.Bench.Incidents = []results.Incident{{Kind: results.VolumeError}}
	starvedBench := sample(t, "bench")
	starvedBench.Bench.Incidents = []results.Incident{{Kind: results.OutOfMemory}}
	regressed := sample(t, "check")
	regressed.Check.Volumes[0].Gate = &results.Gate{
		Status: results.Fail, Baseline: results.Baseline{Good: 1},
		Changes: []results.Change{
			{Name: "write_throughput", Base: 400, New: 100, Outcome: results.Regressed},
			{Name: "write_iops", Base: 400, New: 300, Outcome: results.Worse},
		},
	}
	const threeDaysBefore = "-252000+0x120" // in Unix time, which is 0 at the start of a test
	old := []series{{`storebench_run_timestamp_seconds{command="check",volume="/data"}`, threeDaysBefore}}

	type fired = map[string][]alert
	tests := []ruleTest{
		newRuleTest("a pass", seriesOf(t, sample(t, "check")), nil),
		newRuleTest("a benchmark", seriesOf(t, sample(t, "bench")), nil),
		newRuleTest("a warning", seriesOf(t, slowFsync), fired{"StorebenchWarned": alertOfCheck("warned of", labels{
			"command": "check", "check": "fsync.max", "outcome": "warned", "severity": "warning",
			"problem": "This volume has slow fsyncs.",
		})}),
		newRuleTest("an I/O error", seriesOf(t, failedBench), fired{"StorebenchFailed": alertOfCheck("failed on", labels{
			"command": "bench", "check": "error", "outcome": "failed", "severity": "critical",
			"problem": "This volume returned an I/O error.",
		})}),
		newRuleTest("no memory", seriesOf(t, starvedBench), fired{"StorebenchInconclusive": alertOfCheck("is inconclusive because of", labels{
			"command": "bench", "check": "out-of-memory", "outcome": "inconclusive", "severity": "warning",
			"problem": "This machine ran out of memory during the run.",
		})}),
		newRuleTest("a regression", seriesOf(t, regressed), fired{"StorebenchRegressed": {{
			labels{"command": "check", "volume": "/data", "metric": "write_throughput", "severity": "critical"},
			labels{"summary": "/data has regressed: write_throughput is 0.25 times its baseline."},
		}}}),
		newRuleTest("an old result", old, fired{"StorebenchResultIsOld": {{
			labels{"command": "check", "volume": "/data", "severity": "warning"},
			labels{"summary": "The latest check of /data began 3d 0h 0m 0s ago."},
		}}}),
		newRuleTest("no result", nil, fired{"StorebenchResultIsMissing": {{
			labels{"severity": "warning"},
			labels{"summary": "Prometheus has no result of storebench. Check the directory of node_exporter's textfile collector."},
		}}}),
	}

	rules, err := filepath.Abs("../../../deploy/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Count(readText(t, rules), "- alert:"); got != len(alertNames) {
		t.Errorf("%d of %d alerts are tested", len(alertNames), got)
	}
	data, err := json.Marshal(map[string]any{"rule_files": []string{rules}, "tests": tests}) // JSON is also YAML
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "tests.yaml")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := clitest.Command(t, "promtool", "test", "rules", path).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
