package cli

import (
	"bytes"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestManifestArguments hands the arguments of a manifest to the check command:
// what the pod is told to run must be what the program understands.
func TestManifestArguments(t *testing.T) {
	for name, test := range map[string]struct {
		args   []string
		checks int
	}{
		"a check":              {[]string{"--node", "a", "--", "--server-version", "2.12.4"}, 1},
		"alone, then together": {[]string{"--node", "a,b", "--together", "--", "--duration", "20s"}, 2},
	} {
		root := newRoot()
		var out bytes.Buffer
		root.SetOut(&out)
		root.SetArgs(append([]string{"k8s", "manifests", "--storage-class", "gp3", "--image", "storebench:1.0"}, test.args...))
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
		var job struct {
			Spec struct {
				Template struct {
					Spec struct {
						InitContainers []struct{ Args []string } `yaml:"initContainers"`
						Containers     []struct{ Args []string }
					}
				}
			}
		}
		if err := yaml.Unmarshal([]byte(strings.Split(out.String(), "\n---\n")[0]), &job); err != nil {
			t.Fatal(err)
		}
		pod := job.Spec.Template.Spec
		containers := append(pod.InitContainers, pod.Containers...)
		if len(containers) != test.checks {
			t.Errorf("%s: %d containers, want %d", name, len(containers), test.checks)
		}
		for _, c := range containers {
			checkUnderstands(t, c.Args)
		}
	}
}

func checkUnderstands(t *testing.T, args []string) {
	t.Helper()
	check, rest, err := newRoot().Find(args)
	if err != nil || check.Name() != "check" {
		t.Fatalf("%q is %v, %v", args, check, err)
	}
	if err := check.ParseFlags(rest); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	if got := check.Flags().Args(); len(got) != 1 || got[0] != "/data" {
		t.Errorf("%q: it would check %q", args, got)
	}
	outputs := check.Flags().Lookup("output").Value.String()
	if !strings.Contains(outputs, "log") || !strings.Contains(outputs, "brief=") {
		t.Errorf("outputs %s", outputs)
	}
}

// TestSidecarArguments does the same with those of the sidecar that keeps watch.
func TestSidecarArguments(t *testing.T) {
	root := newRoot()
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetArgs([]string{"k8s", "manifests", "--watch", "--image", "storebench:1.0", "--", "--every", "5s"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	var servers struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []struct{ Args []string } }
			}
		}
	}
	if err := yaml.Unmarshal(out.Bytes(), &servers); err != nil {
		t.Fatal(err)
	}
	args := servers.Spec.Template.Spec.Containers[0].Args
	watch, rest, err := newRoot().Find(args)
	if err != nil || watch.Name() != "monitor" {
		t.Fatalf("%q is %v, %v", args, watch.Name(), err)
	}
	if err := watch.ParseFlags(rest); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	if got := watch.Flags().Args(); len(got) != 1 || watch.Flags().Lookup("every").Value.String() != "5s" {
		t.Errorf("%q: it would watch %q", args, got)
	}
}
