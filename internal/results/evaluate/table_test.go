package evaluate

import (
	"os"
	"regexp"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
)

// constantsOf returns the values of the string constants of a type, so that a new one is tested without being listed.
func constantsOf(t *testing.T, file, typeName string) (values []string) {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(` `+typeName+` += "(.*?)"`).FindAllSubmatch(source, -1) {
		values = append(values, string(match[1]))
	}
	if len(values) < 10 {
		t.Fatalf("%s has only these constants of %s: %q", file, typeName, values)
	}
	return values
}

// entryOf returns the entry of a check, without the general one to which CheckOf falls back. It asserts that the entry
// can tell a user what is wrong and what to do.
func entryOf(t *testing.T, name string) Check {
	t.Helper()
	i := indexOf(name)
	if i < 0 {
		t.Errorf("%s is not in the table", name)
		return Check{}
	}
	c := table[i]
	if c.Problem == nil {
		t.Errorf("%s has no Problem", name)
	}
	needsFix := name != string(results.Interrupted) // the user chose that
	if needsFix && c.Fix == nil && !c.NeedsFasterVolume {
		t.Errorf("%s has neither a Fix nor NeedsFasterVolume", name)
	}
	return c
}

func TestEveryBuiltinThresholdHasAnEntry(t *testing.T) {
	withGets := runtest.Workload()
	withGets.Streams[0].GetRate = 1
	thresholds := profiles.ForCluster(withGets)
	for _, name := range profiles.Names() {
		p, err := profiles.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		thresholds = append(thresholds, p.Thresholds...)
	}
	for _, threshold := range thresholds {
		if entryOf(t, string(threshold.Metric)).Impact == nil {
			t.Errorf("%s has no Impact", threshold)
		}
	}
}

func TestEveryRuleHasAnEntry(t *testing.T) {
	for _, name := range constantsOf(t, "finding.go", "Rule") {
		switch Rule(name) {
		case RuleThreshold, RuleIncident: // their findings have the entry of a metric or an incident
		case RuleGrowth: // its finding holds the problem of a later month, which has the Fix
			if CheckOf(name).Problem == nil {
				t.Errorf("%s has no Problem", name)
			}
		case RulePlatform, RuleRegression, RuleRecommended: // Run and capacity.OfPlan add their findings
			entryOf(t, name)
		default:
			if entry := entryOf(t, name); entry.rule == nil && entry.Kind != Unknown {
				t.Errorf("%s has no rule function", name)
			}
		}
	}
}

func TestEveryIncidentHasAnEntry(t *testing.T) {
	for _, kind := range constantsOf(t, "../incident.go", "IncidentKind") {
		if results.IncidentKind(kind) != results.OutOfTime { // it has no finding
			entryOf(t, kind)
		}
	}
}

func TestOnlyDerivedMetricsHaveADeriveFunction(t *testing.T) {
	for _, d := range metrics.Definitions() {
		hasFunction := CheckOf(string(d.Metric)).derive != nil
		if hasFunction != d.Metric.Is(metrics.Derived) {
			t.Errorf("%s has a derive function: %v", d.Metric, hasFunction)
		}
	}
}

// Metrics, rules and incidents share one table, in which a name finds only its first entry.
func TestNamesAndTitlesAreUnique(t *testing.T) {
	names := map[string]bool{}
	titles := map[string]bool{}
	for _, entry := range table {
		c := CheckOf(entry.Name)
		if names[c.Name] || titles[c.Title] {
			t.Errorf("the name %q or the title %q appears twice", c.Name, c.Title)
		}
		names[c.Name] = true
		titles[c.Title] = true
		isMetric := metrics.Metric(c.Name).Order() >= 0
		if isMetric != (entry.Title == "") {
			t.Errorf("%s has the Title %q, which every entry needs but that of a metric", c.Name, entry.Title)
		}
	}
}
