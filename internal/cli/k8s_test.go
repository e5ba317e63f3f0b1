package cli

import (
	"cmp"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"storebench/internal/command"
	"storebench/internal/k8s/k8scmd"
	"storebench/internal/profiles"
)

// manifests runs k8s manifests with a fixed image and returns its stdout.
func manifests(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return executeRoot(t, append([]string{"k8s", "manifests", "--image", "storebench:1.0"}, args...)...)
}

// The arguments of each generated container must be a valid command line.
func TestManifestArguments(t *testing.T) {
	tests := []struct {
		args, line string
		containers int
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
			if err != nil || cmd.Name() != test.line || !slices.Equal(cmd.Flags().Args(), []string{"/data"}) {
				t.Errorf("%q is not %s /data: %v", c.Args, test.line, err)
			}
		}
	}
}

// The error for a check that does not fit must give the smallest accepted claim and memory limit.
func TestManifestFit(t *testing.T) {
	t.Parallel()
	suggestion := regexp.MustCompile(`(?s)--size (\w+).* at least (\w+) with --overrides`)
	for _, args := range []string{"--profile quick", "--profile raft", "--profile incident-catchup", "-- --stored 100GB", "-- --min-free 50%", "-- --min-free 10GiB", "-- --min-free 0"} {
		with := func(size, memory string) error {
			overrides := `{spec: {containers: [{name: storebench, resources: {limits: {memory: ` + memory + `}}}]}}`
			_, err := manifests(t, append([]string{"--storage-class", "gp3", "--size", size, "--overrides", overrides}, strings.Fields(args)...)...)
			return err
		}
		err := with("64Mi", "64Mi")
		found := suggestion.FindStringSubmatch(command.ErrorText(err))
		if command.ExitCode(err) != command.ExitUsage || found == nil {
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

// The pod's memory follows the workload, so that none needs --overrides.
func TestManifestMemory(t *testing.T) {
	for args, want := range map[string]string{
		"": "memory: 1Gi",
		"-- --rate 5k --size 2KiB --streams 20 --consumers 100": "memory: 2240Mi",
	} {
		out, err := manifests(t, strings.Fields("--storage-class gp3 "+args)...)
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("%q: error %v, want a manifest with %q:\n%s", args, err, want, out)
		}
	}
}

func TestManifestInvalidCheckFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--stored 1GB --stream-config max_bytes=9GB": "including what max_bytes reserves",

		"--duraton 20s":             "unknown flag: --duraton",
		"--probe fsinc":             "fsinc",
		"--threshold fsync.p99":     "fsync.p99",
		"--duration 1s":             "at least 3s",
		"--stored 100GB":            "a claim of 20Gi is too small for a store of",
		"--min-free 95%":            "leaves no space",
		"--history runs":            "--history is not supported",
		"--workload-from nats:8222": "profiles show",
		"--label storage-class=x":   "is set by storebench",
		"--profile quick":           "put it before",
		"--stream-config s.json":    "KEY=VALUE",
		"/var/lib/nats":             "unexpected argument",
	} {
		_, err := manifests(t, append([]string{"--storage-class", "gp3", "--"}, strings.Fields(args)...)...)
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(command.ErrorText(err), want) {
			t.Errorf("%s: error %v, want a usage error with %q", args, err, want)
		}
	}
}

// A job gets as long as its check may take.
func TestCheckTime(t *testing.T) {
	for _, line := range []string{"", "--duration 20m", "--concurrency 8 --io-semaphore 4"} {
		f := k8scmd.JobFlags{NewCheck: newPodCheck}
		f.Profile, f.Args = profiles.Default, strings.Fields(line)
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		if err := f.ParseCheckArgs(cmd); err != nil {
			t.Fatal(err)
		}
		check := prepareCheck(t, line)
		want := check.Runner.TimeLimit + k8scmd.JobStartupMargin
		if f.CheckTime != want || want <= time.Duration(check.Run.Profile.Duration)+k8scmd.JobStartupMargin {
			t.Errorf("%q: a job lasts %v, want %v, beyond the duration %v",
				line, f.CheckTime, want, check.Run.Profile.Duration)
		}
	}
}

// However the number of servers is given, each gets a job.
func TestJobForEachServer(t *testing.T) {
	profile := tempFile(t, "mine.yaml", "name: mine\nextends: raft\nworkload: {servers: 3}")
	for line, want := range map[string]int{
		"": 1, "--servers 1 -- --replicas 1": 1, "--servers 3": 3, "-- --servers 3": 3, "--servers 3 -- --servers 3": 3,
		"--profile " + profile: 3, "--profile " + profile + " --servers 5": 5,
	} {
		f := k8scmd.CheckFlags{JobFlags: k8scmd.JobFlags{NewCheck: newPodCheck}}
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		f.AddTo(cmd)
		if err := cmd.ParseFlags(strings.Fields("--storage-class a --image x --dir runs " + line)); err != nil {
			t.Fatal(err)
		}
		f.Args = cmd.Flags().Args()
		if err := f.PrepareJobOptions(cmd); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if jobs, err := f.Jobs(); len(jobs) != want {
			t.Errorf("%q: %d jobs (%v), want %d", line, len(jobs), err, want)
		}
	}
}

// Only PodFlags get into a job. The error for any other flag of check does not have its value.
func TestPodFlags(t *testing.T) {
	t.Setenv("PATH", t.TempDir()) // without kubectl
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	check := newCheck().Flags()
	for _, name := range k8scmd.PodFlags {
		if check.Lookup(name) == nil || slices.Contains(command.LoginFlagNames(), name) {
			t.Errorf("podFlags has --%s, which is a connection flag or no flag of check", name)
		}
	}
	for _, name := range groupFlagNames() {
		if !slices.Contains(k8scmd.PodFlags, name) {
			t.Errorf("podFlags lacks --%s, which describes the workload", name)
		}
	}
	values := map[string]string{"fail-on": "warn", "fail-on-regression": "20%", "max-footprint": "1GiB"}
	alsoAccepted := map[string][]string{"check": {"rehearse"}, "manifests": {"fail-on", "precondition"}}
	for _, line := range []string{"check", "manifests"} {
		reject := func(want string, args ...string) {
			t.Helper()
			line := append([]string{"k8s", line, "--storage-class", "a", "--image", "x", "--"}, args...)
			out, err := executeRoot(t, line...)
			text := command.ErrorText(err)
			if command.ExitCode(err) != command.ExitUsage || out != "" || !strings.Contains(text, want) ||
				strings.Contains(text, canary) {
				t.Errorf("%q: got %v and %q, want a usage error with %q and without the value", line, err, out, want)
			}
			parent, _, _ := newRoot().Find(line[:2])
			if strings.Contains(text, "put it before") &&
				parent.Flags().Lookup(strings.TrimPrefix(args[0], "--")) == nil {
				t.Errorf("%q: %q, but the command has no such flag", line, text)
			}
		}
		check.VisitAll(func(f *pflag.Flag) {
			flag := "--" + f.Name
			switch {
			case slices.Contains(k8scmd.PodFlags, f.Name), slices.Contains(alsoAccepted[line], f.Name):
			case f.Name == helpAllFlag:
				reject(flag, flag)
			case f.NoOptDefVal != "":
				reject(flag+" is not supported", flag)
			default:
				reject(flag+" is not supported", flag, cmp.Or(values[f.Name], canary))
			}
		})
		for _, flag := range []string{"--password", "--token", "--user", "--nkey"} {
			reject(flag+" is not supported", "--rate", "5k", flag+"="+canary)
		}
		reject("unexpected argument", "nats://app:"+canary+"@nats:4222")
	}
}

// manifestPods returns the pod of each job that k8s manifests prints.
func manifestPods(t *testing.T, args ...string) (pods []core.PodTemplateSpec) {
	t.Helper()
	out, err := manifests(t, args...)
	if err != nil {
		t.Fatal(err)
	}
	for document := range strings.SplitSeq(out, "\n---\n") {
		var job batch.Job
		if err := yaml.UnmarshalStrict([]byte(document), &job); err != nil {
			t.Fatal(err)
		}
		pods = append(pods, job.Spec.Template)
	}
	return pods
}

// podCheckFlags parses the arguments of a pod's check.
func podCheckFlags(t *testing.T, pod core.PodTemplateSpec) *checkFlags {
	t.Helper()
	var flags checkFlags
	if err := flags.command().ParseFlags(pod.Spec.Containers[0].Args); err != nil {
		t.Fatal(err)
	}
	return &flags
}

// annotationFiles returns the text of the files that the kubelet creates from a pod's annotations, by path.
func annotationFiles(pod core.PodTemplateSpec) map[string]string {
	files := map[string]string{}
	for _, mount := range pod.Spec.Containers[0].VolumeMounts {
		for _, volume := range pod.Spec.Volumes {
			if volume.Name != mount.Name || volume.DownwardAPI == nil {
				continue
			}
			for _, item := range volume.DownwardAPI.Items {
				key := strings.Split(item.FieldRef.FieldPath, "'")[1]
				files[path.Join(mount.MountPath, item.Path)] = pod.Annotations[key]
			}
		}
	}
	return files
}

// The pod reads the same profile as a local check, without the file's comments.
func TestManifestProfileFile(t *testing.T) {
	t.Parallel()
	const own = `
name: mine # ` + canary + `
workload:
  server: {cipher: none, sync_interval: default}
  streams:
    - {name: events, count: 1, rate: 300, size: 1KiB, consumers: [{count: 2}]}
    - {name: idle, count: 4, rate: 0, size: 512B, config: {max_age: 1h}}
thresholds: [{fail: fsync.p99 < 20ms}]
steps: [fsync, workload]
duration: 30s
`
	for _, base := range append(profiles.Names(), "") {
		file := tempFile(t, "mine.yaml", own+"extends: "+base)
		want, err := profiles.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		pod := manifestPods(t, "--storage-class", "gp3", "--profile", file)[0]
		text := annotationFiles(pod)[podCheckFlags(t, pod).profile]
		got, err := profiles.Parse("pod", []byte(text))
		if err != nil || !reflect.DeepEqual(got, want) || strings.Contains(text, canary) {
			t.Errorf("extends %q: error %v, and the pod reads:\n%s", base, err, text)
		}
	}
}

func TestManifestInvalidProfileFile(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]string{
		"password or token": "description: from nats://app:" + canary + "@nats",
		"unknown key":       "workload: {server: {key: " + canary + "}}",
		"too large":         "description: " + strings.Repeat("x", 200<<10),
		"a claim of 20Gi":   "workload: {streams: [{name: a, rate: 10, size: 1KiB, stored: 100GB}]}",
		"fsinc":             "steps: [fsinc]",
	} {
		file := tempFile(t, "mine.yaml", "name: mine\nextends: raft\n"+text)
		_, err := manifests(t, "--storage-class", "gp3", "--profile", file)
		message := command.ErrorText(err)
		misleading := strings.Contains(message, "after --")
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(message, want) || strings.Contains(message, canary) || misleading {
			t.Errorf("error %v, want a usage error about the profile with %q and no secret", err, want)
		}
	}
}
