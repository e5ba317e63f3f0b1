//go:build e2e && linux

package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// workflowStep is a step in action.yml or in a workflow.
type workflowStep struct {
	Name, Uses, Run, If string
	Env, With           map[string]string
}

// TestAction runs the steps of the GitHub action without a release, and with a fake binary that prints
// its arguments.
func TestAction(t *testing.T) {
	t.Parallel()
	var action struct {
		Runs struct{ Steps []workflowStep }
	}
	readYAML(t, filepath.Join(repositoryRoot, "action.yml"), &action)
	dir := t.TempDir()
	run := func(name string, env ...string) (string, error) {
		at := slices.IndexFunc(action.Runs.Steps, func(s workflowStep) bool { return s.Name == name })
		if at < 0 {
			t.Fatalf("no step is named %s", name)
		}
		step := exec.Command("bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", action.Runs.Steps[at].Run)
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
		t.Errorf("outputs without a release = %q, %v, want source=true", output, err)
	}
	write("storebench/storebench", "#!/bin/sh\nfor a; do echo \"<$a>\"; case $a in *=*/*) touch \"${a#*=}\";; esac; done\n[ $1 = compare ] || exit 3\n")
	out, err := run("check the volume", "DIRECTORY=/mnt/my data", "PROFILE=quick", "FAIL_ON=warn", "HISTORY=runs", "FAIL_ON_REGRESSION=20%", "ARGS=--label=class=gp3\n\n--duration=20s")
	var code *exec.ExitError
	if !errors.As(err, &code) || code.ExitCode() != 3 {
		t.Errorf("step error = %v, want exit code 3", err)
	}
	want := "<check>\n<--profile>\n<quick>\n<--fail-on>\n<warn>\n<--history>\n<runs>\n<--fail-on-regression>\n<20%>\n<--label=class=gp3>\n<--duration=20s>\n"
	if !strings.HasPrefix(out, want) {
		t.Errorf("arguments:\n%s\nwant prefix:\n%s", out, want)
	}
	if !strings.HasSuffix(out, "<-->\n</mnt/my data>\n") {
		t.Errorf("arguments:\n%s\nwant the directory last, after --", out)
	}
	if output, err := os.ReadFile(filepath.Join(dir, "output")); err != nil || !strings.Contains(string(output), "run.json.zst\njunit=") || !strings.HasSuffix(string(output), "trend.html\n") {
		t.Errorf("outputs = %q, %v, want run, junit and trend", output, err)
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
