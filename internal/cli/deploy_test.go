package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// metricSelector matches a storebench metric and its label matchers in a PromQL expression.
var metricSelector = regexp.MustCompile(`\b(storebench_[a-z0-9_]+)(?:\{([^}]*)\})?`)

// labelMatcher matches a label of a series, or a label matcher of a selector.
var labelMatcher = regexp.MustCompile(`([a-z_]+)(=~|!=|!~|=)"([^"]*)"`)

// series maps each exported metric name to its label sets.
type series map[string][]map[string]string

// exportedSeries reads the series from the golden files of the prometheus format and of
// storebench monitor.
func exportedSeries(t *testing.T) series {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(repositoryRoot, "results", "render", "testdata", "*.prom"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no golden file: %v", err)
	}
	all := series{}
	for _, file := range append(files, filepath.Join("..", "monitor", "exporter", "testdata", "metrics.prom")) {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`(?m)^(storebench_[a-z0-9_]+)\{(.*)\} `).FindAllStringSubmatch(string(data), -1) {
			labels := map[string]string{"instance": "", "job": ""} // Prometheus adds these
			for _, l := range labelMatcher.FindAllStringSubmatch(found[2], -1) {
				labels[l[1]] = l[3]
			}
			all[found[1]] = append(all[found[1]], labels)
			if native, ok := strings.CutSuffix(found[1], "_count"); ok {
				all[native] = append(all[native], labels)
			}
		}
	}
	return all
}

// checkQuery fails the test if expression uses a metric, label or label value that is not
// exported, or if no series has one of the shown labels. It returns the number of selectors.
func (s series) checkQuery(t *testing.T, title, expression string, shown []string) int {
	t.Helper()
	selectors := metricSelector.FindAllStringSubmatch(expression, -1)
	has := func(metric, name, value string) bool {
		return slices.ContainsFunc(s[metric], func(labels map[string]string) bool {
			got, ok := labels[name]
			return ok && (value == "" || got == value)
		})
	}
	for _, found := range selectors {
		if len(s[found[1]]) == 0 {
			t.Errorf("%s: metric %s is not exported", title, found[1])
			continue
		}
		for _, l := range labelMatcher.FindAllStringSubmatch(found[2], -1) {
			for value := range strings.SplitSeq(l[3], "|") {
				if strings.HasPrefix(value, "$") { // a variable of the dashboard
					value = ""
				}
				if !has(found[1], l[1], value) {
					t.Errorf("%s: no series of %s has %s=%q", title, found[1], l[1], value)
				}
			}
		}
	}
	for _, name := range shown {
		if !slices.ContainsFunc(selectors, func(found []string) bool { return has(found[1], name, "") }) {
			t.Errorf("%s: no series has the template label %s", title, name)
		}
	}
	return len(selectors)
}

// templateLabels returns the labels in a template: $labels.path in an alert, {{path}} in a dashboard.
func templateLabels(text string) (all []string) {
	for _, m := range regexp.MustCompile(`(?:\$labels\.|\{\{)([a-z_]+)`).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// TestAlerts checks the alert rules against the exported series. An alert on an unknown
// metric or label would never fire.
func TestAlerts(t *testing.T) {
	var rules struct {
		Groups []struct {
			Name  string
			Rules []struct {
				Alert, Expr         string
				For                 string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(fileText(t, filepath.Join(repositoryRoot, "deploy", "alerts.yaml"))), &rules); err != nil {
		t.Fatal(err)
	}
	all := exportedSeries(t)
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			metrics := all.checkQuery(t, rule.Alert, rule.Expr, templateLabels(rule.Annotations["summary"]))
			if rule.Alert == "" || metrics == 0 {
				t.Errorf("alert %q lacks a name or metric", rule.Alert)
			}
			if rule.Annotations["summary"] == "" || rule.Labels["severity"] == "" {
				t.Errorf("alert %q lacks a summary or severity", rule.Alert)
			}
		}
	}
	if len(rules.Groups) != 2 {
		t.Errorf("%d groups of alerts, want 2 (check and monitor)", len(rules.Groups))
	}
}

// TestDashboard checks the dashboard's queries against the exported series.
func TestDashboard(t *testing.T) {
	var dashboard struct {
		UID, Title string
		Templating struct {
			List []struct{ Name, Definition string }
		}
		Panels []struct {
			ID                 int
			Title, Description string
			Targets            []struct{ RefID, Expr, LegendFormat string }
		}
	}
	data, err := os.ReadFile(filepath.Join(repositoryRoot, "deploy", "dashboard.json"))
	if err == nil {
		err = json.Unmarshal(data, &dashboard)
	}
	if err != nil {
		t.Fatal(err)
	}
	all := exportedSeries(t)
	for _, variable := range dashboard.Templating.List {
		all.checkQuery(t, variable.Name, variable.Definition, nil)
	}
	ids := map[int]bool{}
	for _, panel := range dashboard.Panels {
		if panel.Title == "" || panel.Description == "" {
			t.Errorf("panel %d %q lacks a title or description", panel.ID, panel.Title)
		}
		if len(panel.Targets) == 0 || ids[panel.ID] {
			t.Errorf("panel %d %q lacks a query or unique ID", panel.ID, panel.Title)
		}
		ids[panel.ID] = true
		for _, target := range panel.Targets {
			if all.checkQuery(t, panel.Title, target.Expr, templateLabels(target.LegendFormat)) == 0 {
				t.Errorf("%s: a query has no metric", panel.Title)
			}
		}
	}
	if len(dashboard.Panels) < 5 {
		t.Errorf("only %d panels", len(dashboard.Panels))
	}
}

// TestHelmValues checks that the init container's arguments are valid, and that it exits 0 on a
// volume where a server has started.
func TestHelmValues(t *testing.T) {
	var values struct {
		PodTemplate struct{ Patch []struct{ Value yaml.Node } } `yaml:"podTemplate"`
	}
	if err := yaml.Unmarshal([]byte(fileText(t, filepath.Join(repositoryRoot, "deploy", "nats-values.yaml"))), &values); err != nil {
		t.Fatal(err)
	}
	var containers []struct{ Args []string }
	if err := values.PodTemplate.Patch[0].Value.Decode(&containers); err != nil {
		t.Fatal(err)
	}
	volume := t.TempDir()
	if err := os.Mkdir(filepath.Join(volume, "jetstream"), 0o700); err != nil {
		t.Fatal(err)
	}
	var args []string
	for _, arg := range containers[0].Args {
		args = append(args, strings.Replace(arg, "/data", volume, 1))
	}
	if out, err := executeRoot(t, args...); err != nil || strings.Contains(out, "LATENCY") {
		t.Errorf("storebench %q: %v\n%s", args, err, out)
	}
}

// registryHost matches an image reference that starts with a registry host.
var registryHost = regexp.MustCompile(`(?m)(?:image: *"?|IMAGE: )([a-z0-9-]+(\.[a-z0-9-]+)+(:[0-9]+)?|localhost(:[0-9]+)?)/`)

// TestNoRegistry checks that no deployment file or manifest hard-codes a registry.
func TestNoRegistry(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(repositoryRoot, "deploy", "*"))
	if err != nil || len(files) < 3 {
		t.Fatalf("files %q, %v", files, err)
	}
	manifests, err := filepath.Glob(filepath.Join("..", "k8s", "manifest", "testdata", "*.yaml"))
	if err != nil || len(manifests) == 0 {
		t.Fatalf("manifests %q, %v", manifests, err)
	}
	for _, file := range append(files, manifests...) {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if found := registryHost.FindString(string(data)); found != "" {
			t.Errorf("%s names a registry: %s", file, found)
		}
	}
	for _, sample := range []string{"image: \"host.invalid/x\"", "image: localhost:5000/x", "  IMAGE: a.b/c"} {
		if !registryHost.MatchString(sample) {
			t.Errorf("registryHost does not match %q", sample)
		}
	}
}
