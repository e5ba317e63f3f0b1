package kubectl

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Why is what keeps a job from its answer.
type Why struct {
	What string // as the cluster says it
	Do   string // what mends it; empty where nobody knows
	// Final says that to wait longer changes nothing.
	Final bool
	// Everywhere says that it is not about the storage class: others would wait for the same.
	Everywhere bool
}

// known are the usual reasons, by what the cluster says of them; what a person reads begins where it
// fits. The first that fits is the one: a pod complains of several things while one is the matter.
var known = []struct {
	says              *regexp.Regexp
	do                string
	final, everywhere bool
}{
	{regexp.MustCompile(`Back-off pulling image|InvalidImageName|ErrImageNeverPull`),
		"push the image to a registry that the nodes reach, and name it with --image; a private registry needs a pull secret in the service account of the namespace", true, true},
	{regexp.MustCompile(`ErrImagePull`), "see whether the nodes reach the registry of the image", false, true},
	{regexp.MustCompile(`exceeded quota: .*storage`), "ask for less with --size, or for a larger quota: `kubectl describe quota`", true, false},
	{regexp.MustCompile(`exceeded quota`), "ask for less with --cpu and --memory, or for a larger quota: `kubectl describe quota`", true, true},
	{regexp.MustCompile(`violates PodSecurity|is forbidden`), "name a namespace that allows this pod: --namespace", true, true},
	{regexp.MustCompile(`CreateContainerConfigError|CreateContainerError|RunContainerError`), "see whether storebench is the entry point of the image", true, true},
	{regexp.MustCompile(`\d+/\d+ nodes are available: .*Insufficient`), "ask for less with --cpu and --memory, or wait for another node with --wait", false, true},
	{regexp.MustCompile(`\d+/\d+ nodes are available: .*didn't match Pod's node affinity/selector`), "name a node or zone that is there: `kubectl get nodes -L topology.kubernetes.io/zone`", false, true},
	{regexp.MustCompile(`\d+/\d+ nodes are available: .*didn't find available persistent volumes to bind`),
		"nothing makes volumes of this class: make a PersistentVolume of this size, or take a class with a provisioner", false, false},
	{regexp.MustCompile(`Waiting for a volume to be created`), "see whether the provisioner runs: `kubectl get csidrivers,csinodes`", false, false},
	{regexp.MustCompile(`ProvisioningFailed|FailedAttachVolume|FailedMount`), "", false, false},
	{regexp.MustCompile(`\d+/\d+ nodes are available: .*untolerated taint`), "name a node that takes the pod: --node", false, true},
}

// why finds the reason in what a pod complains of, and in the events of one object.
func (k Kubectl) why(ctx context.Context, about string, complaints ...string) Why {
	said := append(complaints, k.events(ctx, about)...)
	for _, reason := range known {
		for _, text := range said {
			if at := reason.says.FindStringIndex(text); at != nil {
				return Why{sentence(text[at[0]:]), reason.do, reason.final, reason.everywhere}
			}
		}
	}
	if len(said) == 0 {
		return Why{}
	}
	return Why{What: sentence(said[0])}
}

// besides is what the scheduler and others go on to say, which helps nobody here.
var besides = regexp.MustCompile(` no new claims to deallocate.*| preemption: .*| If volume creation is delayed.*`)

func sentence(said string) string {
	return strings.TrimSuffix(besides.ReplaceAllString(strings.Join(strings.Fields(said), " "), ""), ".")
}

// events are what happened to an object, the newest first. Who may not read them gets none.
func (k Kubectl) events(ctx context.Context, name string) (said []string) {
	var list struct{ Items []event }
	if k.get(ctx, &list, "events", "--field-selector", "involvedObject.name="+name) != nil {
		return nil
	}
	slices.SortStableFunc(list.Items, func(a, b event) int { return b.at().Compare(a.at()) })
	for _, e := range list.Items {
		said = append(said, e.Reason+": "+e.Message)
	}
	return said
}

type event struct {
	Reason, Message          string
	EventTime, LastTimestamp time.Time // one of them is set
}

func (e event) at() time.Time {
	if e.EventTime.After(e.LastTimestamp) {
		return e.EventTime
	}
	return e.LastTimestamp
}
