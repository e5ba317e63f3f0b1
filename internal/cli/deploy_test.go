package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"storebench/internal/command"
)

// TestHelmValues checks that the init container's arguments are valid, and that it exits 0 on a
// volume where a server has started, even if its profile is missing.
func TestHelmValues(t *testing.T) {
	var values struct {
		PodTemplate struct{ Patch []struct{ Value yaml.Node } } `yaml:"podTemplate"`
	}
	text := fileText(t, filepath.Join(repositoryRoot, "deploy", "nats-values.yaml"))
	text = strings.Replace(text, "# - --profile", "- --profile", 1)
	if err := yaml.Unmarshal([]byte(text), &values); err != nil {
		t.Fatal(err)
	}
	type mount struct {
		MountPath string `yaml:"mountPath"`
	}
	var containers []struct {
		Spread    string `yaml:"$tplYamlSpread"`
		Args      []string
		Mounts    []mount `yaml:"volumeMounts"`
		Resources map[string]string
	}
	if err := values.PodTemplate.Patch[0].Value.Decode(&containers); err != nil {
		t.Fatal(err)
	}
	users, check := containers[0], containers[1]
	if !strings.Contains(users.Spread, ".Values.podTemplate.merge") {
		t.Errorf("the patch starts with %+v, and would remove the user's init containers", users)
	}
	if template := check.Resources["$tplYaml"]; !strings.Contains(template, "mergeOverwrite") {
		t.Errorf("the resources are %q, but the chart merges container.merge.resources into container.resources", template)
	}
	hasProfile := func(m mount) bool {
		return slices.Contains(check.Args, "--profile="+m.MountPath+"/profile.yaml")
	}
	if !slices.ContainsFunc(check.Mounts, hasProfile) {
		t.Errorf("the arguments %q name no profile in the mounts %q", check.Args, check.Mounts)
	}
	volume := t.TempDir()
	if err := os.Mkdir(filepath.Join(volume, "jetstream"), 0o700); err != nil {
		t.Fatal(err)
	}
	var args []string
	for _, arg := range check.Args {
		args = append(args, strings.Replace(arg, "/data", volume, 1))
	}
	if out, err := executeRoot(t, args...); err != nil || strings.Contains(out, "LATENCY") {
		t.Errorf("storebench %q: %v\n%s", args, err, out)
	}
}

// The action passes each line of args as one argument, so "--rate 5k" is a likely mistake.
func TestFlagAndValueInOneArgument(t *testing.T) {
	for _, flag := range []string{"--rate", "--password"} {
		_, err := executeRoot(t, "check", flag+" "+canary, t.TempDir())
		text := command.ErrorText(err)
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(text, flag+"=VALUE") || strings.Contains(text, canary) {
			t.Errorf("error %v, want a usage error that suggests %s=VALUE and omits the value", err, flag)
		}
	}
}

// The Helm values and the guide state the memory that the commands require for a default check.
func TestDocumentedMemory(t *testing.T) {
	const tooLittle = `{spec: {containers: [{name: storebench, resources: {limits: {memory: 64Mi}}}]}}`
	_, err := manifests(t, "--storage-class", "gp3", "--overrides", tooLittle)
	need := regexp.MustCompile(`at least (\d+)Mi`).FindStringSubmatch(command.ErrorText(err))
	if need == nil {
		t.Fatalf("error %v, want the memory that is needed", err)
	}
	for file, unit := range map[string]string{"deploy/nats-values.yaml": "Mi", "docs/reference.md": " MiB"} {
		want := "check needs " + need[1] + unit
		if !strings.Contains(fileText(t, filepath.Join(repositoryRoot, file)), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

// registryHost matches an image reference that starts with a registry host.
var registryHost = regexp.MustCompile(`(?m)(?:image: *"?|IMAGE: )([a-z0-9-]+(\.[a-z0-9-]+)+(:[0-9]+)?|localhost(:[0-9]+)?)/`)

// TestNoRegistry checks that no deployment file or manifest hard-codes a registry.
func TestNoRegistry(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(repositoryRoot, "deploy", "*.yaml"))
	if err != nil || len(files) < 2 {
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
