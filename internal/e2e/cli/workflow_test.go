//go:build e2e && linux

package cli

import (
	"encoding/xml"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/internal/report"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/runtest"
)

// workflow runs the steps of deploy/github-actions.yaml as GitHub would, against the fake kubectl. Only the cache, the
// artifact and the cluster outlast a night.
type workflow struct {
	t       *testing.T
	env     map[string]string
	steps   []workflowStep
	bin     string // has the fake docker and gh, and the link artifact to the last workspace
	cluster string
	cache   string // the latest; "" if there is none
	hours   int    // the time of the latest run

	profileVersion int // is added to that of each run
}

// night is the outcome of a job.
type night struct {
	failed          bool
	summary, trend  string
	failures, skips []string // the classes of the JUnit cases on a regression
}

func newWorkflow(t *testing.T) *workflow {
	var file struct {
		Env  map[string]string
		Jobs struct {
			Check struct{ Steps []workflowStep }
		}
	}
	readYAML(t, filepath.Join(repositoryRoot, "deploy", "github-actions.yaml"), &file)
	w := &workflow{t: t, env: file.Env, steps: file.Jobs.Check.Steps, bin: t.TempDir(), cluster: t.TempDir()}
	w.env["STOREBENCH_IMAGE"] = testImage
	w.must(os.Mkdir(filepath.Join(w.cluster, "jobs"), 0o755))
	docker := fmt.Sprintf("#!/bin/sh\n[ $1 = create ] || cp '%s' \"$3\"\n", clitest.Path)
	w.must(os.WriteFile(filepath.Join(w.bin, "docker"), []byte(docker), 0o755))
	gh := "#!/bin/sh\nartifact=$(dirname $0)/artifact\n[ -e $artifact ] || exit 0\n" +
		"if [ $2 = list ]; then echo 1; else mkdir $7 && cp -r $artifact/history $7; fi\n"
	w.must(os.WriteFile(filepath.Join(w.bin, "gh"), []byte(gh), 0o755))
	return w
}

func (w *workflow) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// queue makes the next pods of a class return runs with these speeds; see runtest.Night.
func (w *workflow) queue(class string, speeds ...float64) {
	dir := filepath.Join(w.cluster, "recorded", class)
	w.must(os.MkdirAll(dir, 0o755))
	for _, speed := range speeds {
		w.hours++
		run := runtest.Night(w.t, repositoryRoot, class, w.hours, speed)
		run.Profile.Version += w.profileVersion
		log, err := report.FileOf(run.Whole()).EncodeLog()
		w.must(err)
		w.must(os.WriteFile(filepath.Join(dir, run.ID), log, 0o644))
	}
}

// run runs the job in a new workspace, with the input accept.
func (w *workflow) run(accept string) (n night) {
	workspace, temp := w.t.TempDir(), w.t.TempDir()
	summary := filepath.Join(temp, "summary")
	for _, step := range w.steps {
		if !w.holds(step.If, workspace, accept, n.failed) {
			continue
		}
		cached := filepath.Join(workspace, step.With["path"])
		switch action, _, _ := strings.Cut(step.Uses, "@"); action {
		case "actions/cache/restore":
			if w.cache != "" {
				w.must(os.CopyFS(cached, os.DirFS(w.cache)))
			}
		case "actions/cache/save":
			w.cache = w.t.TempDir()
			w.must(os.CopyFS(w.cache, os.DirFS(cached)))
		case "actions/upload-artifact":
			link := filepath.Join(w.bin, "artifact")
			w.must(os.RemoveAll(link))
			w.must(os.Symlink(workspace, link))
		case "":
			script := exec.Command("bash", "-e", "-c", step.Run)
			script.Dir = workspace
			script.Env = append(os.Environ(), "PATH="+w.bin+":"+os.Getenv("PATH"), "KUBECONFIG="+w.cluster,
				"RUNNER_TEMP="+temp, "GITHUB_STEP_SUMMARY="+summary, "COLUMNS="+clitest.Columns)
			for _, env := range []map[string]string{w.env, step.Env} {
				for name, value := range env {
					script.Env = append(script.Env, name+"="+strings.ReplaceAll(value, "${{ inputs.accept }}", accept))
				}
			}
			if out, err := script.CombinedOutput(); err != nil {
				w.t.Logf("%s: %v\n%s", step.Name, err, out)
				n.failed = true
			}
		}
	}
	if unused, _ := filepath.Glob(filepath.Join(w.cluster, "recorded", "*", "*")); unused != nil {
		w.t.Fatalf("no pod returned %q", unused)
	}
	n.summary = w.read(summary)
	n.trend = w.read(filepath.Join(workspace, "trend.html"))
	n.failures, n.skips = w.regressionCases(filepath.Join(workspace, "classes.xml"))
	return n
}

// holds evaluates the conditions that the workflow uses.
func (w *workflow) holds(condition, workspace, accept string, failed bool) bool {
	condition, always := strings.CutPrefix(condition, "always()")
	condition = strings.TrimPrefix(condition, " && ")
	pattern, hashes := strings.CutPrefix(condition, "hashFiles('")
	switch {
	case failed && !always:
		return false
	case condition == "":
		return true
	case condition == "inputs.accept != ''":
		return accept != ""
	case hashes:
		pattern, comparison, _ := strings.Cut(pattern, "') ")
		matches, _ := fs.Glob(os.DirFS(workspace), pattern)
		return (matches != nil) == (comparison == "!= ''")
	}
	w.t.Fatalf("unknown condition %q", condition)
	return false
}

func (w *workflow) read(path string) string {
	data, err := os.ReadFile(path)
	w.must(err)
	return string(data)
}

// regressionCases returns the suites of a JUnit report in which the case of the gate failed, or was skipped.
func (w *workflow) regressionCases(path string) (failures, skips []string) {
	var report junit.Testsuites
	w.must(xml.Unmarshal([]byte(w.read(path)), &report))
	for _, suite := range report.Suites {
		for _, c := range suite.Testcases {
			switch {
			case !strings.HasSuffix(c.Name, "no regression"):
			case c.Failure != nil && strings.HasPrefix(c.Failure.Message, suite.Name+": Regression"):
				failures = append(failures, suite.Name)
			case c.Skipped != nil:
				skips = append(skips, suite.Name)
			}
		}
	}
	slices.Sort(failures)
	slices.Sort(skips)
	return failures, skips
}

func TestWorkflow(t *testing.T) {
	t.Parallel()
	w := newWorkflow(t)
	both := []string{"gp3", "premium"}
	expect := func(name string, n night, failures, skips []string, phrases ...string) {
		t.Helper()
		if n.failed != (failures != nil) || !slices.Equal(n.failures, failures) || !slices.Equal(n.skips, skips) {
			t.Errorf("%s: failed = %v, and JUnit fails %q and skips %q", name, n.failed, n.failures, n.skips)
		}
		for _, phrase := range phrases {
			if !strings.Contains(n.summary, phrase) {
				t.Errorf("%s: the summary lacks %q:\n%s", name, phrase, n.summary)
			}
		}
	}

	w.queue("gp3", 0.5)
	w.queue("premium", 1)
	expect("first night", w.run(""), nil, both, "No baseline yet for premium, gp3")

	w.queue("gp3", 0.48)
	w.queue("premium", 0.5, 1) // only the first run regresses
	expect("quiet night", w.run(""), nil, nil, "gp3: No regression", "premium: No regression", "Measured twice")

	w.queue("gp3", 0.2, 0.2)
	w.queue("premium", 0.5, 0.5) // as fast as gp3 on the earlier nights
	w.cache = ""                 // the artifact replaces it
	regressed := w.run("")
	expect("two regressed classes", regressed, both, nil, `Regression in premium (write\_throughput -`, `, gp3 (write\_throughput -`)
	namesBoth := strings.Contains(regressed.trend, "Regression in gp3 since 2027-01-01, premium since")
	if !namesBoth || !strings.Contains(regressed.trend, "9 runs of 2 volumes") {
		t.Errorf("the trend lacks runs, or their regressions")
	}

	w.queue("gp3", 0.2)
	w.queue("premium", 0.5, 0.5)
	expect("gp3 is accepted", w.run("gp3"), []string{"premium"}, []string{"gp3"})

	w.profileVersion++
	old := `{"schema": 1, "tool": {"name": "storebench", "version": "0.9"}}`
	w.must(os.WriteFile(filepath.Join(w.cache, "old.json"), []byte(old), 0o644))
	w.queue("gp3", 0.2)
	w.queue("premium", 0.5, 0.5)
	upgraded := w.run("")
	expect("upgrade", upgraded, []string{"premium"}, nil, "gp3: No regression", "profile version is", "old.json")
	if !strings.Contains(upgraded.trend, "15 runs of 2 volumes") {
		t.Errorf("the trend lacks runs")
	}
}
