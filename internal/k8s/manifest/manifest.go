// Package manifest builds the Kubernetes job that checks a new volume of a storage class.
package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// Options configures the jobs.
type Options struct {
	Classes   []string
	Nodes     []string // one job per class for each node name
	Zones     []string // one job per class for each value of the label topology.kubernetes.io/zone
	Image     string   // with storebench as its entry point
	Size      string   // of each claim, such as 20Gi
	Namespace string   // empty for that of the current context
	Profile   string   // the name of a built-in profile
	Args      []string // extra arguments of storebench check
	// Servers, if above 1, turns each job into that many, whose volumes are checked together; see Job.Server. Nodes
	// are then the nodes that their pods may use.
	Servers int
	// Wait is how long the pod of a server waits for the check to begin.
	Wait time.Duration
	// VolumeTypes has the --volume-type of each class that has one.
	VolumeTypes map[string]string
	// Memory is the bytes that the check needs. The pod gets that much, and at least minMemory.
	Memory int64
	// ProfileText is a profile in YAML that replaces Profile; it may be nil.
	ProfileText []byte
	// Overrides is a strategic merge patch for the pod, in YAML or JSON; it may be nil.
	Overrides []byte
	// User and Group are the pod's UID and its GID and fsGroup; 0 selects those of the image.
	User, Group int64
	Run         string        // the run ID for labels and names; optional
	TTL         time.Duration // ttlSecondsAfterFinished
	Deadline    time.Duration // activeDeadlineSeconds
}

// Labels of a job, its pod and its claim.
const (
	RunLabel      = "storebench/run"             // Options.Run
	InstanceLabel = "app.kubernetes.io/instance" // the name of the job
)

// Container is the name of the container that runs storebench.
const Container = "storebench"

// DataDir is where the volume under test is mounted.
const DataDir = "/data"

const (
	dataVolume = "data"
	imageUser  = 65532 // see deploy/image
)

// Job checks one volume. Its claim is ephemeral, so deleting the job deletes the claim.
type Job struct {
	Class      string
	Node, Zone string // at most one is set; commas separate the nodes that a server may use
	// Server numbers the jobs with the same title from 1, if their volumes are checked together. Their pods only
	// run HoldCommand, and the check reaches them with kubectl exec. It is 0 if the pod runs the check itself.
	Server int
	// CheckFlags are the flags of storebench check for this volume, apart from the profile and the outputs.
	CheckFlags []string
	// ClaimBytes and MemoryBytes are the size of the claim and the memory limit after the
	// overrides. MemoryBytes is 0 without a limit.
	ClaimBytes, MemoryBytes int64
	Object                  batch.Job
}

// Title returns the class, followed by the node or zone if there is one.
func (j Job) Title() string { return strings.TrimSpace(j.Class + " " + j.Node + j.Zone) }

// Jobs returns a job for each class and location. It returns an error if o or its overrides are
// invalid.
func Jobs(o Options) ([]Job, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	var jobs []Job
	for _, class := range o.Classes {
		for _, node := range o.nodeLocations() {
			jobs = append(jobs, o.forEachServer(Job{Class: class, Node: node})...)
		}
		for _, zone := range o.Zones {
			jobs = append(jobs, o.forEachServer(Job{Class: class, Zone: zone})...)
		}
		if len(o.Nodes)+len(o.Zones) == 0 {
			jobs = append(jobs, o.forEachServer(Job{Class: class})...)
		}
	}
	titles := map[string]string{}
	for i := range jobs {
		j := &jobs[i]
		if err := o.build(j); err != nil {
			return nil, err
		}
		if other, duplicate := titles[j.Object.Name]; duplicate {
			return nil, fmt.Errorf("the jobs for %q and %q have the same name: list each class, node and zone only once", other, j.Title())
		}
		titles[j.Object.Name] = j.Title()
	}
	return jobs, nil
}

// Write writes jobs as a stream of YAML documents.
func Write(w io.Writer, jobs ...Job) error {
	var documents []string
	for _, j := range jobs {
		text, err := yaml.Marshal(j.Object)
		if err != nil {
			return err
		}
		documents = append(documents, string(text))
	}
	_, err := io.WriteString(w, strings.Join(documents, "---\n"))
	return err
}

// build completes a job from its class and location. What identifies the volume is set after the
// overrides, so that a result cannot be attributed to the wrong class or node.
func (o Options) build(j *Job) error {
	pod, err := applyOverrides(o.defaultPod(), o.Overrides)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(pod.Spec.Volumes, func(v core.Volume) bool { return v.Name == dataVolume })
	if i < 0 || !isOnlyEphemeral(pod.Spec.Volumes[i].VolumeSource) {
		return fmt.Errorf("--overrides: the volume %q must remain an ephemeral claim", dataVolume)
	}
	claim := pod.Spec.Volumes[i].Ephemeral.VolumeClaimTemplate
	container := findContainer(&pod.Spec)
	if !slices.ContainsFunc(container.VolumeMounts, func(m core.VolumeMount) bool { return m.Name == dataVolume && m.MountPath == DataDir }) {
		return fmt.Errorf("--overrides: the volume %q must remain mounted at %s", dataVolume, DataDir)
	}

	requestCPU(&container.Resources)

	name := objectName("storebench", o.Run, j.Class, j.Node, j.Zone, j.serverSuffix())
	labels := map[string]string{"app.kubernetes.io/name": "storebench", "app.kubernetes.io/component": "check", InstanceLabel: name}
	if o.Run != "" {
		labels[RunLabel] = o.Run
	}
	pod.Labels = mergeMaps(pod.Labels, labels)
	claim.Labels = mergeMaps(claim.Labels, labels)
	claim.Spec.StorageClassName = new(j.Class)
	switch {
	case claim.Spec.VolumeName != "", claim.Annotations[core.BetaStorageClassAnnotation] != "":
		return errors.New("--overrides: the claim must not name a volume or a storage class; use --storage-class")
	case pod.Spec.NodeName != "":
		return errors.New("--overrides: nodeName bypasses the scheduler, so the claim may never bind; use --node")
	}

	args := []string{"--label", "storage-class=" + j.Class}
	// Unlike nodeName, these involve the scheduler, which WaitForFirstConsumer classes need.
	switch {
	case j.Node != "":
		requireNode(&pod.Spec, strings.Split(j.Node, ","))
		args = append(args, "--label", "node="+j.Node)
	case j.Zone != "":
		pod.Spec.NodeSelector = mergeMaps(pod.Spec.NodeSelector, map[string]string{core.LabelTopologyZone: j.Zone})
		args = append(args, "--label", "zone="+j.Zone)
	}
	if volumeType := o.VolumeTypes[j.Class]; volumeType != "" {
		args = append(args, "--volume-type", volumeType)
	}
	j.CheckFlags = append(args, o.Args...)
	if j.Server > 0 {
		err = o.holdVolume(&pod, *j)
	} else {
		err = o.runCheck(&pod, *j)
	}
	if err != nil {
		return err
	}

	j.ClaimBytes = claim.Spec.Resources.Requests.Storage().Value()
	j.MemoryBytes = container.Resources.Limits.Memory().Value()
	if j.MemoryBytes == 0 && pod.Spec.Resources != nil {
		j.MemoryBytes = pod.Spec.Resources.Limits.Memory().Value()
	}
	j.Object = batch.Job{
		TypeMeta:   meta.TypeMeta{APIVersion: "batch/v1", Kind: "Job"},
		ObjectMeta: meta.ObjectMeta{Name: name, Namespace: o.Namespace, Labels: labels, Annotations: map[string]string{"storebench/storage-class": j.Class}},
		Spec: batch.JobSpec{
			BackoffLimit:            new(int32(0)), // a failed check must not be retried until it passes
			TTLSecondsAfterFinished: new(int32(o.TTL / time.Second)),
			ActiveDeadlineSeconds:   new(int64(o.Deadline / time.Second)),
			Template:                pod,
		},
	}
	return nil
}

// runCheck makes a pod check its own volume.
func (o Options) runCheck(pod *core.PodTemplateSpec, j Job) (err error) {
	profile := o.Profile
	if o.ProfileText != nil {
		profile, err = mountProfile(pod, o.ProfileText)
		if err != nil {
			return err
		}
	}
	// The report and the run go to the log, and the verdict to the termination message.
	args := []string{"check", DataDir, "--profile", profile, "-o", "log", "-o", "brief=" + core.TerminationMessagePathDefault}
	findContainer(&pod.Spec).Args = append(args, j.CheckFlags...)
	return nil
}

// minMemory leaves the default check as much again for the page cache, and fits a node with 2 GiB.
const minMemory = 1 << 30

// requestCPU requests one CPU, so that the pod fits a node with two beside its system pods. It
// respects what the overrides did: a request of their own, a lower limit, or no limit.
func requestCPU(r *core.ResourceRequirements) {
	limit, hasLimit := r.Limits[core.ResourceCPU]
	_, hasRequest := r.Requests[core.ResourceCPU]
	if hasRequest || !hasLimit {
		return
	}
	if r.Requests == nil {
		r.Requests = core.ResourceList{}
	}
	r.Requests[core.ResourceCPU] = *resource.NewMilliQuantity(min(limit.MilliValue(), 1000), resource.DecimalSI)
}

// requireNode restricts the required node affinity of a pod to the nodes with the given names. The label
// kubernetes.io/hostname would not do: on some clusters it differs from the name.
func requireNode(spec *core.PodSpec, names []string) {
	spec.Affinity = cmp.Or(spec.Affinity, &core.Affinity{})
	spec.Affinity.NodeAffinity = cmp.Or(spec.Affinity.NodeAffinity, &core.NodeAffinity{})
	required := cmp.Or(spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution, &core.NodeSelector{})
	if len(required.NodeSelectorTerms) == 0 {
		required.NodeSelectorTerms = []core.NodeSelectorTerm{{}}
	}
	// A node may match any term, and a requirement on a field takes only one value.
	var terms []core.NodeSelectorTerm
	for _, name := range names {
		hasName := core.NodeSelectorRequirement{Key: meta.ObjectNameField, Operator: core.NodeSelectorOpIn, Values: []string{name}}
		for _, term := range required.NodeSelectorTerms {
			term.MatchFields = append(slices.Clip(term.MatchFields), hasName)
			terms = append(terms, term)
		}
	}
	required.NodeSelectorTerms = terms
	spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = required
}

// isOnlyEphemeral reports whether v is an ephemeral claim and has no other volume source.
func isOnlyEphemeral(v core.VolumeSource) bool {
	return v.Ephemeral != nil && v.Ephemeral.VolumeClaimTemplate != nil && v == core.VolumeSource{Ephemeral: v.Ephemeral}
}

// mergeMaps returns the entries of a and b. Those of b take precedence.
func mergeMaps(a, b map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}

// defaultPod returns the pod before the overrides. It meets the restricted Pod Security level.
func (o Options) defaultPod() core.PodTemplateSpec {
	group := cmp.Or(o.Group, imageUser)
	// A Job has no retry, so an autoscaler must not evict its pod to save a node.
	staysOnItsNode := meta.ObjectMeta{Annotations: map[string]string{
		"karpenter.sh/do-not-disrupt":                    "true",
		"cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
	}}
	return core.PodTemplateSpec{ObjectMeta: staysOnItsNode, Spec: core.PodSpec{
		RestartPolicy:                core.RestartPolicyNever,
		AutomountServiceAccountToken: new(false),
		EnableServiceLinks:           new(false),
		SecurityContext: &core.PodSecurityContext{
			RunAsNonRoot:        new(true),
			RunAsUser:           new(cmp.Or(o.User, imageUser)),
			RunAsGroup:          new(group),
			FSGroup:             new(group), // makes a new volume writable without root
			FSGroupChangePolicy: new(core.FSGroupChangeOnRootMismatch),
			SeccompProfile:      &core.SeccompProfile{Type: core.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []core.Container{{
			Name:                     Container,
			Image:                    o.Image,
			Env:                      []core.EnvVar{{Name: "TMPDIR", Value: "/tmp"}},
			TerminationMessagePolicy: core.TerminationMessageFallbackToLogsOnError,
			// Requests default to the limits, so the node reserves all memory that the check may use.
			// requestCPU sets that of the CPU.
			Resources: core.ResourceRequirements{Limits: core.ResourceList{
				core.ResourceCPU:              resource.MustParse("2"),
				core.ResourceMemory:           *resource.NewQuantity(max(o.Memory, minMemory), resource.BinarySI),
				core.ResourceEphemeralStorage: resource.MustParse("256Mi"),
			}},
			SecurityContext: &core.SecurityContext{
				AllowPrivilegeEscalation: new(false),
				ReadOnlyRootFilesystem:   new(true),
				Capabilities:             &core.Capabilities{Drop: []core.Capability{"ALL"}},
			},
			VolumeMounts: []core.VolumeMount{
				{Name: dataVolume, MountPath: DataDir}, {Name: "memory", MountPath: "/dev/shm"}, {Name: "tmp", MountPath: "/tmp"},
			},
		}},
		Volumes: []core.Volume{
			{Name: dataVolume, VolumeSource: core.VolumeSource{Ephemeral: &core.EphemeralVolumeSource{
				VolumeClaimTemplate: &core.PersistentVolumeClaimTemplate{Spec: core.PersistentVolumeClaimSpec{
					AccessModes: []core.PersistentVolumeAccessMode{core.ReadWriteOnce},
					Resources:   core.VolumeResourceRequirements{Requests: core.ResourceList{core.ResourceStorage: resource.MustParse(o.Size)}},
				}},
			}}},
			// For the Raft peers that are not on the volume. The kubelet sizes it to the memory limit.
			{Name: "memory", VolumeSource: core.VolumeSource{EmptyDir: &core.EmptyDirVolumeSource{Medium: core.StorageMediumMemory}}},
			{Name: "tmp", VolumeSource: core.VolumeSource{EmptyDir: &core.EmptyDirVolumeSource{SizeLimit: new(resource.MustParse("128Mi"))}}},
		},
	}}
}

// maxName is the maximum length of a job name, which becomes a label of its pod.
const maxName = 63

// objectName joins parts into a valid name. If it must be changed or truncated, a hash keeps it unique.
func objectName(parts ...string) string {
	full := strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "-")
	name := notInName.ReplaceAllString(strings.ToLower(full), "-")
	if name == full && len(name) <= maxName {
		return name
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(full)) // cannot fail
	hash := fmt.Sprintf("-%08x", h.Sum32())
	return strings.TrimRight(name[:min(len(name), maxName-len(hash))], "-") + hash
}

var (
	subdomain  = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)
	labelValue = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)
	notInName  = regexp.MustCompile(`[^a-z0-9-]`)
	quantity   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?(k|M|G|T|P|Ki|Mi|Gi|Ti|Pi)?$`)
	imageName  = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9._/:@]*$`)
	// urlCredentials matches a URL with a user, password or token.
	urlCredentials = regexp.MustCompile(`://[^/\s]*@`)
)

// validate rejects values that Kubernetes would reject, and credentials in arguments.
func (o Options) validate() error {
	if len(o.Classes) == 0 {
		return errors.New("name at least one storage class, such as --storage-class gp3; kubectl get storageclass lists them")
	}
	if o.Deadline < time.Second {
		return fmt.Errorf("invalid deadline %v: expected at least 1s", o.Deadline)
	}
	if slices.ContainsFunc(o.Args, urlCredentials.MatchString) {
		return errors.New("a flag after -- contains a password or token, which would be visible in the job")
	}
	return validateFields([]field{
		{"storage class", o.Classes, subdomain, "gp3"},
		{"node", o.Nodes, subdomain, "worker-1"},
		{"zone", o.Zones, labelValue, "eu-central-1a"},
		{"namespace", []string{cmp.Or(o.Namespace, "default")}, subdomain, "storage-checks"},
		{"image", []string{o.Image}, imageName, "storebench:1.0"},
		{"size", []string{o.Size}, quantity, "20Gi"},
	})
}

// field is an option with the pattern that its values must match.
type field struct {
	name    string
	values  []string
	valid   *regexp.Regexp
	example string
}

func validateFields(fields []field) error {
	for _, f := range fields {
		for _, value := range f.values {
			if !f.valid.MatchString(value) {
				return fmt.Errorf("invalid %s %q: expected a value such as %s", f.name, value, f.example)
			}
		}
	}
	return nil
}
