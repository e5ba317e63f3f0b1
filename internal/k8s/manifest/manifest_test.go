package manifest

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "write the golden files anew")

func options() Options {
	return Options{
		Classes: []string{"gp3"}, Image: "storebench:1.0", Size: "20Gi", CPU: "2", Memory: "4Gi", PeerMemory: "2Gi",
		Profile: "raft", Keep: 24 * time.Hour, Deadline: 15 * time.Minute,
	}
}

func optionsWith(f func(*Options)) Options {
	o := options()
	f(&o)
	return o
}

var accepted = []struct {
	name    string
	options Options
	jobs    []string
}{
	{"one", options(), []string{"storebench-gp3"}},
	{"many", optionsWith(func(o *Options) {
		o.Classes, o.Namespace = []string{"gp3", "premium", "local.path"}, "checks"
		o.Args = []string{"--server-version", "2.12.4", "--threshold", `block-write{mode=open} p99 < 5ms`}
	}), []string{"storebench-gp3", "storebench-premium", "storebench-local-path-aa9d2653"}},
	{"nodes", optionsWith(func(o *Options) { o.Nodes = []string{"worker-1", "worker-2"} }), []string{"storebench-gp3-worker-1", "storebench-gp3-worker-2"}},
	{"zones", optionsWith(func(o *Options) { o.Zones, o.Profile = []string{"eu-central-1a"}, "quick" }), []string{"storebench-gp3-eu-central-1a"}},
	{"together", optionsWith(func(o *Options) {
		o.Nodes, o.Args = []string{"worker-1", "worker-2"}, []string{"--duration", "30s"}
		o.Start, o.Turn = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), time.Minute
	}), []string{"storebench-together-gp3-worker-1", "storebench-together-gp3-worker-2"}},
	{"run", optionsWith(func(o *Options) { o.Run = "5f1c20ab" }), []string{"storebench-5f1c20ab-gp3"}},
	{"odd", optionsWith(func(o *Options) { o.Args = []string{"--label", "a=\"b\": {c}\n- #d\u2028%"} }), []string{"storebench-gp3"}},
}

// TestManifests decodes each manifest strictly into the Kubernetes types, checks its essential settings
// and compares it with a golden file.
func TestManifests(t *testing.T) {
	for _, test := range accepted {
		t.Run(test.name, func(t *testing.T) {
			var out bytes.Buffer
			if err := Write(&out, test.options); err != nil {
				t.Fatal(err)
			}
			compareGolden(t, test.name+".yaml", out.Bytes())
			jobs := decode(t, out.Bytes())
			if diff := cmp.Diff(test.jobs, names(jobs)); diff != "" {
				t.Errorf("jobs (-want +got):\n%s", diff)
			}
			for _, j := range jobs {
				checkJob(t, test.options, j)
				checkPod(t, test.options, j.Spec.Template.Spec)
			}
		})
	}
}

func compareGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v; go test -update writes it", err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

// decode rejects unknown fields.
func decode(t *testing.T, stream []byte) (jobs []batch.Job) {
	t.Helper()
	for i, document := range bytes.Split(stream, []byte("\n---\n")) {
		var job batch.Job
		if err := yaml.UnmarshalStrict(document, &job); err != nil {
			t.Fatalf("document %d: %v\n%s", i, err, document)
		}
		jobs = append(jobs, job)
	}
	return jobs
}

func names(jobs []batch.Job) []string {
	var all []string
	for _, j := range jobs {
		all = append(all, j.Name)
	}
	return all
}

func checkClaim(t *testing.T, o Options, c *core.PersistentVolumeClaimTemplate) {
	t.Helper()
	size := c.Spec.Resources.Requests[core.ResourceStorage]
	if size.String() != o.Size || c.Labels["app.kubernetes.io/name"] != "storebench" {
		t.Errorf("claim of %s with labels %v", size.String(), c.Labels)
	}
	if c.Spec.StorageClassName == nil || !slices.Contains(o.Classes, *c.Spec.StorageClassName) {
		t.Errorf("it has class %v", c.Spec.StorageClassName)
	}
}

func checkJob(t *testing.T, o Options, j batch.Job) {
	t.Helper()
	if j.Kind != "Job" || j.APIVersion != "batch/v1" || j.Namespace != o.Namespace {
		t.Errorf("%s %s %s/%s", j.APIVersion, j.Kind, j.Namespace, j.Name)
	}
	if j.Spec.BackoffLimit == nil || *j.Spec.BackoffLimit != 0 {
		t.Errorf("the job is tried again: backoffLimit %v", j.Spec.BackoffLimit)
	}
	if j.Spec.TTLSecondsAfterFinished == nil || time.Duration(*j.Spec.TTLSecondsAfterFinished)*time.Second != o.Keep {
		t.Errorf("it is kept for %v s", j.Spec.TTLSecondsAfterFinished)
	}
	deadline := o.Deadline + time.Duration(len(o.Nodes)+1)*o.Turn
	if j.Spec.ActiveDeadlineSeconds == nil || time.Duration(*j.Spec.ActiveDeadlineSeconds)*time.Second != deadline {
		t.Errorf("its deadline is %v s", j.Spec.ActiveDeadlineSeconds)
	}
	for _, labels := range []map[string]string{j.Labels, j.Spec.Template.Labels} {
		if labels["app.kubernetes.io/name"] != "storebench" || labels["app.kubernetes.io/instance"] != j.Name || labels[RunLabel] != o.Run {
			t.Errorf("labels for the cleanup: %v", labels)
		}
	}
}

func checkPod(t *testing.T, o Options, p core.PodSpec) {
	t.Helper()
	if p.RestartPolicy != core.RestartPolicyNever || p.AutomountServiceAccountToken == nil || *p.AutomountServiceAccountToken || p.NodeName != "" {
		t.Errorf("restart %s, token %v, node %q", p.RestartPolicy, p.AutomountServiceAccountToken, p.NodeName)
	}
	s := p.SecurityContext
	if s == nil || !*s.RunAsNonRoot || *s.RunAsUser == 0 || *s.FSGroup == 0 || s.SeccompProfile.Type != core.SeccompProfileTypeRuntimeDefault {
		t.Errorf("security of the pod: %v", s)
	}
	c := p.Containers[0]
	if c.Image != o.Image || len(p.Containers) != 1 {
		t.Errorf("%d containers, the first with image %s", len(p.Containers), c.Image)
	}
	k := c.SecurityContext
	if k == nil || !*k.ReadOnlyRootFilesystem || *k.AllowPrivilegeEscalation || !slices.Equal(k.Capabilities.Drop, []core.Capability{"ALL"}) {
		t.Errorf("security of the container: %v", k)
	}
	if diff := cmp.Diff(c.Resources.Requests, c.Resources.Limits); diff != "" || c.Resources.Limits.Cpu().IsZero() || c.Resources.Limits.Memory().IsZero() {
		t.Errorf("requests and limits (-requests +limits):\n%s", diff)
	}
	if !slices.Contains(c.Args, "brief="+c.TerminationMessagePath) {
		t.Errorf("nothing writes the termination message %s: %q", c.TerminationMessagePath, c.Args)
	}
	if tail := c.Args[len(c.Args)-len(o.Args):]; !slices.Equal(tail, o.Args) {
		t.Errorf("further arguments %q, want %q", tail, o.Args)
	}
	checkVolumes(t, o, p)
}

// checkVolumes checks that the claim, shared memory and /tmp are mounted.
func checkVolumes(t *testing.T, o Options, p core.PodSpec) {
	t.Helper()
	at := map[string]string{}
	for _, m := range p.Containers[0].VolumeMounts {
		at[m.Name] = m.MountPath
	}
	found := map[string]bool{}
	for _, v := range p.Volumes {
		switch {
		case v.Ephemeral != nil:
			checkClaim(t, o, v.Ephemeral.VolumeClaimTemplate)
			found["claim"] = at[v.Name] == p.Containers[0].Args[1]
		case v.EmptyDir != nil && v.EmptyDir.Medium == core.StorageMediumMemory:
			found["memory"] = at[v.Name] == "/dev/shm" && v.EmptyDir.SizeLimit.String() == o.PeerMemory
		case v.EmptyDir != nil:
			found["tmp"] = at[v.Name] == "/tmp"
		}
	}
	if !found["claim"] || !found["memory"] || !found["tmp"] {
		t.Errorf("volumes %v mounted at %v: %v", p.Volumes, at, found)
	}
}

// TestEach checks that a job is the same whether it is written alone or with others.
func TestEach(t *testing.T) {
	o := optionsWith(func(o *Options) {
		o.Classes, o.Nodes, o.Zones = []string{"gp3", "local"}, []string{"a", "b"}, []string{"z"}
	})
	var all, each bytes.Buffer
	if err := Write(&all, o); err != nil {
		t.Fatal(err)
	}
	var names []string
	for i, one := range o.Each() {
		if i > 0 {
			each.WriteString("---\n")
		}
		if err := Write(&each, one); err != nil {
			t.Fatal(err)
		}
		names = append(names, one.Volume())
	}
	if diff := cmp.Diff(all.String(), each.String()); diff != "" {
		t.Errorf("(-all +each):\n%s", diff)
	}
	if want := []string{"gp3 a", "gp3 b", "gp3 z", "local a", "local b", "local z"}; !slices.Equal(names, want) {
		t.Errorf("volumes %q, want %q", names, want)
	}
}

// TestInterference checks that each volume is checked once alone and once with all others.
func TestInterference(t *testing.T) {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	var out bytes.Buffer
	err := Write(&out, optionsWith(func(o *Options) { o.Classes, o.Start, o.Turn = []string{"gp3", "premium", "local"}, start, time.Minute }))
	if err != nil {
		t.Fatal(err)
	}
	jobs := decode(t, out.Bytes())
	for i, j := range jobs {
		alone, together := j.Spec.Template.Spec.InitContainers[0], j.Spec.Template.Spec.Containers[0]
		if got, want := startOf(t, alone), start.Add(time.Duration(i)*time.Minute); !got.Equal(want) {
			t.Errorf("%s is checked alone at %v, want %v", j.Name, got, want)
		}
		if got, want := startOf(t, together), start.Add(3*time.Minute); !got.Equal(want) {
			t.Errorf("%s is checked with the others at %v, want %v", j.Name, got, want)
		}
		alone.Name, alone.Args = together.Name, together.Args
		if diff := cmp.Diff(together, alone); diff != "" {
			t.Errorf("%s: the two containers differ (-together +alone):\n%s", j.Name, diff)
		}
	}
}

// startOf returns the --start-at time of a container.
func startOf(t *testing.T, c core.Container) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, c.Args[slices.Index(c.Args, "--start-at")+1])
	if err != nil {
		t.Fatalf("%q: %v", c.Args, err)
	}
	return at
}

func TestValidate(t *testing.T) {
	tests := []struct {
		name    string
		options Options
		want    string
	}{
		{"no class", optionsWith(func(o *Options) { o.Classes = nil }), "name at least one storage class"},
		{"an odd class", optionsWith(func(o *Options) { o.Classes = []string{"gp3\nkind: Secret"} }), "storage class"},
		{"an empty class", optionsWith(func(o *Options) { o.Classes = []string{"gp3", ""} }), "storage class"},
		{"a class twice", optionsWith(func(o *Options) { o.Classes = []string{"gp3", "gp3"} }), "once"},
		{"an odd node", optionsWith(func(o *Options) { o.Nodes = []string{"a b"} }), "node"},
		{"no image", optionsWith(func(o *Options) { o.Image = "" }), "image"},
		{"an image with a blank", optionsWith(func(o *Options) { o.Image = "a b" }), "image"},
		{"no size", optionsWith(func(o *Options) { o.Size = "" }), "size"},
		{"a size of ours", optionsWith(func(o *Options) { o.Size = "20GiB" }), "20Gi"},
		{"a negative size", optionsWith(func(o *Options) { o.Size = "-1Gi" }), "size"},
		{"odd memory", optionsWith(func(o *Options) { o.Memory = "much" }), "memory"},
		{"an odd namespace", optionsWith(func(o *Options) { o.Namespace = "A/B" }), "namespace"},
		{"one volume in turns", optionsWith(func(o *Options) { o.Start = time.Now() }), "at least two"},
		{"a password", optionsWith(func(o *Options) { o.Args = []string{"--workload-from=nats://me:s3cr3t@nats"} }), "has a password or token"},
		{"no time", optionsWith(func(o *Options) { o.Deadline = 0 }), "at least 0s and 1s"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			err := Write(&bytes.Buffer{}, test.options)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want one with %q", err, test.want)
			}
		})
	}
}

// TestObjectName checks that names are short, valid and distinct.
func TestObjectName(t *testing.T) {
	long := strings.Repeat("a", 70)
	names := map[string]bool{}
	for _, class := range []string{"gp3", "a.b", "a-b", "A-B", long, long + "b"} {
		name := objectName("storebench", class, "")
		if len(name) > maxName || !subdomain.MatchString(name) || strings.Contains(name, ".") || names[name] {
			t.Errorf("class %s: name %s", class, name)
		}
		names[name] = true
	}
}
