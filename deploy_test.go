package storebench_test

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// selector is a metric of storebench in an expression, with what is asked of its labels.
var selector = regexp.MustCompile(`\b(storebench_[a-z0-9_]+)(?:\{([^}]*)\})?`)

// label is one of a series, or what a selector asks of it.
var label = regexp.MustCompile(`([a-z_]+)(=~|!=|!~|=)"([^"]*)"`)

// series are the label sets of each metric that storebench exports.
type series map[string][]map[string]string

// exported reads the golden files of the prometheus format and of storebench monitor, which
// their own tests hold against what is written and served.
func exported(t *testing.T) series {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("results", "render", "testdata", "*.prom"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no golden file: %v", err)
	}
	all := series{}
	for _, file := range append(files, filepath.Join("cmd", "storebench", "internal", "watch", "testdata", "metrics.prom")) {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`(?m)^(storebench_[a-z0-9_]+)\{(.*)\} `).FindAllStringSubmatch(string(data), -1) {
			labels := map[string]string{"instance": "", "job": ""} // Prometheus adds these
			for _, l := range label.FindAllStringSubmatch(found[2], -1) {
				labels[l[1]] = l[3]
			}
			all[found[1]] = append(all[found[1]], labels)
			if native, is := strings.CutSuffix(found[1], "_count"); is {
				all[native] = append(all[native], labels)
			}
		}
	}
	return all
}

// check finds what would never have data in an expression and in the text beside it: a
// metric, a label or a value that nobody exports. It returns how many metrics there are.
func (s series) check(t *testing.T, title, expression string, shown []string) int {
	t.Helper()
	selectors := selector.FindAllStringSubmatch(expression, -1)
	has := func(metric, name, value string) bool {
		return slices.ContainsFunc(s[metric], func(labels map[string]string) bool {
			got, is := labels[name]
			return is && (value == "" || got == value)
		})
	}
	for _, found := range selectors {
		if len(s[found[1]]) == 0 {
			t.Errorf("%s: nobody exports %s", title, found[1])
			continue
		}
		for _, l := range label.FindAllStringSubmatch(found[2], -1) {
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
			t.Errorf("%s: it shows the label %s, which no series has", title, name)
		}
	}
	return len(selectors)
}

// namesIn are the labels that a text shows: $labels.path in an alert, {{path}} in a dashboard.
func namesIn(text string) (all []string) {
	for _, m := range regexp.MustCompile(`(?:\$labels\.|\{\{)([a-z_]+)`).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// TestAlerts holds the alert rules against what storebench exports: an alert on a metric or
// a label that nobody exports never fires.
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
	readYAML(t, filepath.Join("deploy", "alerts.yaml"), &rules)
	all := exported(t)
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			metrics := all.check(t, rule.Alert, rule.Expr, namesIn(rule.Annotations["summary"]))
			if rule.Alert == "" || metrics == 0 || rule.Annotations["summary"] == "" || rule.Labels["severity"] == "" {
				t.Errorf("alert %q lacks a part", rule.Alert)
			}
		}
	}
	if len(rules.Groups) != 2 {
		t.Errorf("%d groups of alerts, want those of check and of watch", len(rules.Groups))
	}
}

// TestDashboard does the same with the queries of the dashboard, and looks for panels that
// Grafana would lay over each other.
func TestDashboard(t *testing.T) {
	var dashboard struct {
		UID, Title string
		Templating struct {
			List []struct{ Name, Definition string }
		}
		Panels []struct {
			ID                 int
			Title, Description string
			GridPos            struct{ X, Y, W, H int }
			Targets            []struct{ RefID, Expr, LegendFormat string }
		}
	}
	data, err := os.ReadFile(filepath.Join("deploy", "dashboard.json"))
	if err == nil {
		err = json.Unmarshal(data, &dashboard)
	}
	if err != nil {
		t.Fatal(err)
	}
	all := exported(t)
	for _, variable := range dashboard.Templating.List {
		all.check(t, variable.Name, variable.Definition, nil)
	}
	ids, taken := map[int]bool{}, map[[2]int]string{}
	for _, panel := range dashboard.Panels {
		if panel.Title == "" || panel.Description == "" || len(panel.Targets) == 0 || ids[panel.ID] {
			t.Errorf("panel %d %q lacks a part, or a number of its own", panel.ID, panel.Title)
		}
		ids[panel.ID] = true
		for _, target := range panel.Targets {
			if all.check(t, panel.Title, target.Expr, namesIn(target.LegendFormat)) == 0 {
				t.Errorf("%s: a query has no metric", panel.Title)
			}
		}
		at := panel.GridPos
		for cell := range at.W * at.H {
			x, y := at.X+cell%at.W, at.Y+cell/at.W
			if other := taken[[2]int{x, y}]; other != "" || x >= 24 {
				t.Fatalf("%s lies over %q, or beside the 24 columns", panel.Title, other)
			}
			taken[[2]int{x, y}] = panel.Title
		}
	}
	if len(dashboard.Panels) < 5 {
		t.Errorf("only %d panels", len(dashboard.Panels))
	}
}

// workflowStep is a part of the workflow's job.
type workflowStep struct{ Name, Uses, Run, If string }

func workflowSteps(t *testing.T) (steps []workflowStep) {
	t.Helper()
	var workflow struct {
		Name string
		On   map[string]any
		Env  map[string]string
		Jobs map[string]struct {
			RunsOn string `yaml:"runs-on"`
			Steps  []workflowStep
		}
	}
	readYAML(t, filepath.Join("deploy", "github-actions.yaml"), &workflow)
	for _, job := range workflow.Jobs {
		steps = append(steps, job.Steps...)
	}
	return steps
}

// TestWorkflow reads the example of a workflow and looks for the commands that it
// runs in this program.
func TestWorkflow(t *testing.T) {
	var commands []string
	for _, step := range workflowSteps(t) {
		for _, m := range regexp.MustCompile(`/storebench" ([a-z0-9]+)`).FindAllStringSubmatch(step.Run, -1) {
			commands = append(commands, m[1])
		}
	}
	slices.Sort(commands)
	if want := []string{"compare", "k8s", "report"}; !slices.Equal(commands, want) {
		t.Errorf("it runs %q, want %q", commands, want)
	}
}

// TestAction runs the action's steps as GitHub does, with a release that is there or not, and a program that says what it
// was asked.
func TestAction(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}
	var action struct {
		Runs struct{ Steps []workflowStep }
	}
	readYAML(t, "action.yml", &action)
	dir := t.TempDir()
	run := func(name string, env ...string) (string, error) {
		at := slices.IndexFunc(action.Runs.Steps, func(s workflowStep) bool { return s.Name == name })
		if at < 0 {
			t.Fatalf("no step is named %s", name)
		}
		step := exec.Command(bash, "--noprofile", "--norc", "-eo", "pipefail", "-c", action.Runs.Steps[at].Run)
		step.Env = append(os.Environ(), append(env, "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"), "RUNNER_TEMP="+dir, "RUNNER_OS=Linux", "RUNNER_ARCH=X64",
			"GITHUB_OUTPUT="+filepath.Join(dir, "output"), "GITHUB_STEP_SUMMARY="+filepath.Join(dir, "summary"))...)
		out, err := step.CombinedOutput()
		return string(out), err
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write("gh", "#!/bin/sh\nexit 1\n")
	if out, err := run("get storebench", "REF=v1.2.3", "REPOSITORY=owner/storebench", "IMAGE="); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if output, err := os.ReadFile(filepath.Join(dir, "output")); err != nil || string(output) != "source=true\n" {
		t.Errorf("without a release the outputs are %q, %v", output, err)
	}
	write("storebench/storebench", "#!/bin/sh\nfor a; do echo \"<$a>\"; case $a in *=*/*) touch \"${a#*=}\";; esac; done\nexit 3\n")
	out, err := run("check the volume", "DIRECTORY=/mnt/my data", "PROFILE=quick", "FAIL_ON=warn", "BASELINE=old.json", "FAIL_ON_REGRESSION=20%", "ARGS=--label=class=gp3\n\n--duration=20s")
	var code *exec.ExitError
	if !errors.As(err, &code) || code.ExitCode() != 3 {
		t.Errorf("the step ends with %v, want exit code 3", err)
	}
	want := "<check>\n<--profile>\n<quick>\n<--fail-on>\n<warn>\n<--baseline>\n<old.json>\n<--fail-on-regression>\n<20%>\n<--label=class=gp3>\n<--duration=20s>\n"
	if !strings.HasPrefix(out, want) {
		t.Errorf("it runs\n%s\nwant\n%s", out, want)
	}
	if !strings.HasSuffix(out, "<-->\n</mnt/my data>\n") {
		t.Errorf("it runs\n%s\nwhere the directory may be taken for a flag", out)
	}
	if output, err := os.ReadFile(filepath.Join(dir, "output")); err != nil || !strings.Contains(string(output), "run.json.zst\njunit=") {
		t.Errorf("the outputs are %q, %v", output, err)
	}
}

// TestWorkflowCode runs the workflow's check of several classes: one that fails decides, also beside
// one without an answer, which is no pass either.
func TestWorkflowCode(t *testing.T) {
	bash, err := exec.LookPath("bash") // which GitHub runs a step with
	if err != nil {
		t.Skip(err)
	}
	steps := workflowSteps(t)
	at := slices.IndexFunc(steps, func(s workflowStep) bool { return s.Name == "check each class" })
	if at < 0 {
		t.Fatal("no step checks the classes")
	}
	for _, test := range []struct {
		classes string // each is its exit code, and whether it has a run and became slower
		want    int
	}{
		{"0-run,0-run", 0},
		{"4,3-run", 3},
		{"3-run,4", 3},
		{"0-run,4", 4},
		{"130,3-run", 3},
		{"4,1", 1},
		{"0-run,130", 130},
		{"0-run-slower,4", 3},
	} {
		dir := t.TempDir()
		write := func(name, text string) {
			if err := errors.Join(os.MkdirAll(filepath.Join(dir, "baselines"), 0o755), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755)); err != nil {
				t.Fatal(err)
			}
		}
		write("baselines/0-run-slower.json.zst", "")
		write("storebench", `#!/bin/sh
case $1 in
k8s) case $4 in *run*) touch "runs/$4/x.json.zst" ;; esac; exit "${4%%-*}" ;;
compare) exit 3 ;;
esac
`)
		step := exec.Command(bash, "-e", "-c", steps[at].Run)
		step.Dir, step.Env = dir, append(os.Environ(), "CLASSES="+test.classes, "IMAGE=storebench:1.0", "RUNNER_TEMP="+dir, "GITHUB_STEP_SUMMARY="+filepath.Join(dir, "summary"))
		out, err := step.CombinedOutput()
		if got := step.ProcessState.ExitCode(); got != test.want {
			t.Errorf("classes %s: exit code %d, want %d: %v\n%s", test.classes, got, test.want, err, out)
		}
	}
}

func readYAML(t *testing.T, path string, into any) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(data, into); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
}

// registryHost is a host name before an image's path: a name with a dot, or with
// a port, before the first slash.
var registryHost = regexp.MustCompile(`(?m)(?:image: *"?|^FROM |^ARG [A-Z_]+=|IMAGE: )([a-z0-9-]+(\.[a-z0-9-]+)+(:[0-9]+)?|localhost(:[0-9]+)?)/`)

// TestNoRegistry keeps the files that name an image free of a registry's host:
// which one it comes from is the user's.
func TestNoRegistry(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("deploy", "*"))
	if err != nil || len(files) < 3 {
		t.Fatalf("files %q, %v", files, err)
	}
	manifests, err := filepath.Glob(filepath.Join("cmd", "storebench", "internal", "manifest", "testdata", "*.yaml"))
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
	for _, planted := range []string{"image: \"host.invalid/x\"", "FROM host.invalid:5000/go AS build", "ARG GO_IMAGE=localhost:5000/go", "  IMAGE: a.b/c"} {
		if !registryHost.MatchString(planted) {
			t.Errorf("%s is not found", planted)
		}
	}
}
