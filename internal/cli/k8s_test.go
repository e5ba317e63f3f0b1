package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/profiles"

	batch "k8s.io/api/batch/v1"
	"sigs.k8s.io/yaml"
)

// manifests runs k8s manifests with a fixed image and returns its stdout.
func manifests(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return executeRoot(t, append([]string{"k8s", "manifests", "--image", "storebench:1.0"}, args...)...)
}

// The arguments of each generated container must be a valid command line.
func TestManifestArguments(t *testing.T) {
	tests := []struct {
		args, command string
		containers    int
	}{
		{"--storage-class gp3 --node a -- --server-version 2.12.4", "check", 1},
	}
	for _, test := range tests {
		out, err := manifests(t, strings.Fields(test.args)...)
		if err != nil {
			t.Fatal(err)
		}
		var job batch.Job
		if err := yaml.Unmarshal([]byte(strings.Split(out, "\n---\n")[0]), &job); err != nil {
			t.Fatal(err)
		}
		containers := slices.Concat(job.Spec.Template.Spec.InitContainers, job.Spec.Template.Spec.Containers)
		if len(containers) != test.containers {
			t.Errorf("%s: %d containers, want %d", test.args, len(containers), test.containers)
		}
		for _, c := range containers {
			cmd, rest, err := newRoot().Find(c.Args)
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err != nil || cmd.Name() != test.command || !slices.Equal(cmd.Flags().Args(), []string{"/data"}) {
				t.Errorf("%q is not %s /data: %v", c.Args, test.command, err)
			}
		}
	}
}

// The error for a check that does not fit must give the smallest accepted claim and memory limit.
func TestManifestFit(t *testing.T) {
	suggestion := regexp.MustCompile(`(?s)--size (\w+).* at least (\w+) with --overrides`)
	for _, args := range []string{"--profile quick", "--profile raft", "--profile incident-catchup", "-- --stored 100GB", "-- --min-free 50%", "-- --min-free 10GiB"} {
		with := func(size, memory string) error {
			overrides := `{spec: {containers: [{name: storebench, resources: {limits: {memory: ` + memory + `}}}]}}`
			_, err := manifests(t, append([]string{"--storage-class", "gp3", "--size", size, "--overrides", overrides}, strings.Fields(args)...)...)
			return err
		}
		err := with("64Mi", "64Mi")
		found := suggestion.FindStringSubmatch(errorText(err))
		if exitCode(err) != exitUsage || found == nil {
			t.Fatalf("%s: error %v, want a usage error with both sizes", args, err)
		}
		size, memory := found[1], found[2]
		if err := with(size, memory); err != nil {
			t.Errorf("%s: the suggested sizes are refused: %v", args, err)
		}
		if decimal := strings.TrimSuffix; with(decimal(size, "i"), memory) == nil || with(size, decimal(memory, "i")) == nil {
			t.Errorf("%s: less than %s or %s is accepted", args, size, memory)
		}
	}
}

func TestManifestInvalidCheckFlags(t *testing.T) {
	for args, want := range map[string]string{
		"--duraton 20s":             "unknown flag: --duraton",
		"--probe fsinc":             "fsinc",
		"--threshold fsync.p99":     "fsync.p99",
		"--set fsync.nothing=1":     "nothing",
		"--duration 1s":             "at least 3s",
		"--stored 100GB":            "a claim of 20Gi is too small for a store of",
		"--min-free 95%":            "leaves no space",
		"--baseline run.json":       "--baseline is not supported",
		"--workload-from nats:8222": "plan --requirements",
		"--label storage-class=x":   "is set by storebench",
		"--profile quick":           "put it before",
		"/var/lib/nats":             "unexpected argument",
	} {
		_, err := manifests(t, append([]string{"--storage-class", "gp3", "--"}, strings.Fields(args)...)...)
		if exitCode(err) != exitUsage || !strings.Contains(errorText(err), want) {
			t.Errorf("%s: error %v, want a usage error with %q", args, err, want)
		}
	}
}

// A job gets as long as its check may take, and variants add to that.
func TestCheckTimeCoversVariants(t *testing.T) {
	checkTime := func(args ...string) time.Duration {
		f := jobFlags{}
		f.Profile, f.Args = profiles.Default, args
		if err := f.parseCheckArgs(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		return f.checkTime
	}
	if one, three := checkTime(), checkTime("--io-semaphore", "4,16,4096"); three < 2*one {
		t.Errorf("a job with three semaphore sizes lasts %v, and %v with one", three, one)
	}
	if got, want := checkTime("--duration", "2m"), 2*time.Minute+jobStartupMargin; got != want {
		t.Errorf("a job with --duration 2m lasts %v, want %v", got, want)
	}
}
