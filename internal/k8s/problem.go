package k8s

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/k8s/manifest"
)

// Problem explains why a job has no result.
type Problem struct {
	Message string // the cluster's message
	Fix     string // empty if unknown
	// Permanent is set if waiting longer is unlikely to help.
	Permanent bool
	// OutOfResources is set if the job may succeed once other jobs have released their resources.
	OutOfResources bool
}

// knownProblems lists the common messages in order of priority, because a pod may report several
// for one cause. A message is shown from the start of the match.
var knownProblems = []struct {
	pattern *regexp.Regexp
	Problem
}{
	{regexp.MustCompile(`InvalidImageName|ErrImageNeverPull`), Problem{Fix: imageFix, Permanent: true}},
	{regexp.MustCompile(`exceeded quota: .*storage`), Problem{Fix: "reduce --size, or raise the quota: `kubectl describe quota`", Permanent: true, OutOfResources: true}},
	{regexp.MustCompile(`exceeded quota`), Problem{Fix: quotaFix, Permanent: true, OutOfResources: true}},
	{regexp.MustCompile(`unable to validate against any security context constraint`),
		Problem{Fix: "set runAsUser and fsGroup in spec.securityContext to null with --overrides, so that OpenShift assigns them", Permanent: true}},
	{regexp.MustCompile(`(pods|persistentvolumeclaims) "[^"]*" is (forbidden|invalid)|admission webhook .* denied`),
		Problem{Fix: "adapt the pod with --overrides, or use another --namespace", Permanent: true}},
	{regexp.MustCompile(`CreateContainerConfigError|CreateContainerError|RunContainerError`),
		Problem{Fix: "verify --overrides, and that storebench is the entry point of the image", Permanent: true}},
	{regexp.MustCompile(`storageclass\S* "[^"]*" not found`), Problem{Fix: "verify the spelling of --storage-class", Permanent: true}},
	// The kubelet retries a pull. Its back-off message may lack the cause, so that comes last.
	{regexp.MustCompile(`ErrImagePull: |Failed to pull image`), Problem{Fix: imageFix}},
	{regexp.MustCompile(`Back-off pulling image`), Problem{Fix: imageFix}},
	{regexp.MustCompile(noNodes + `Insufficient`), Problem{Fix: fullNodeFix, OutOfResources: true}},
	{regexp.MustCompile(noNodes + `didn't find available persistent volumes to bind`),
		Problem{Fix: "create a PersistentVolume of this class and size, or use a class with a provisioner"}},
	{regexp.MustCompile(`(?i)waiting for a volume to be created`), Problem{Fix: "check that the provisioner is running: `kubectl get csidrivers,csinodes`"}},
	{regexp.MustCompile(`ProvisioningFailed|FailedAttachVolume|FailedMount`), Problem{}},
	{regexp.MustCompile(noNodes + `(untolerated taint|didn't match Pod's node affinity/selector)`),
		Problem{Fix: "add tolerations with --overrides, or verify --node, --zone and the nodeSelector"}},
}

const (
	noNodes   = `\d+/\d+ nodes are available: .*`
	imageFix  = "verify --image; for a private registry, add imagePullSecrets with --overrides"
	memoryFix = "; if memory is short, check a smaller workload"
)

var (
	quotaFix = "raise the quota (`kubectl describe quota`), or lower the limits: `" +
		manifest.ResourcesFlag("limits: {cpu: 1}") + "`" + memoryFix
	fullNodeFix = "raise --wait, or request less: `" +
		manifest.ResourcesFlag("requests: {cpu: 500m}") + "`" + memoryFix
)

// diagnose returns the known problem with the highest priority, or else the first message.
func diagnose(messages []string) Problem {
	for _, known := range knownProblems {
		for _, text := range messages {
			if at := known.pattern.FindStringIndex(text); at != nil {
				known.Message = trimMessage(text[at[0]:])
				return known.Problem
			}
		}
	}
	if len(messages) == 0 {
		return Problem{}
	}
	return Problem{Message: trimMessage(messages[0])}
}

// boilerplate matches unhelpful suffixes of messages.
var boilerplate = regexp.MustCompile(` no new claims to deallocate.*| preemption: .*| If volume creation is delayed.*`)

// trimMessage reduces a Kubernetes message to one line without boilerplate.
func trimMessage(message string) string {
	return strings.TrimSuffix(boilerplate.ReplaceAllString(strings.Join(strings.Fields(message), " "), ""), ".")
}

// events returns the events of an object, newest first, or nil if they cannot be read. It selects
// by UID, because a job that is created again has the name of its predecessor.
func (k Kubectl) events(ctx context.Context, o *object) (messages []string) {
	var list struct{ Items []event }
	if k.get(ctx, &list, "events", "--field-selector", "involvedObject.uid="+o.Metadata.UID) != nil {
		return nil
	}
	slices.SortStableFunc(list.Items, func(a, b event) int { return b.at().Compare(a.at()) })
	for _, e := range list.Items {
		messages = append(messages, e.Reason+": "+e.Message)
	}
	return messages
}

type event struct {
	Reason, Message          string
	EventTime, LastTimestamp time.Time // one of them is set
}

// at returns the event's timestamp, from whichever field is set.
func (e event) at() time.Time {
	if e.EventTime.After(e.LastTimestamp) {
		return e.EventTime
	}
	return e.LastTimestamp
}
