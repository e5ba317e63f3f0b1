package kubectl

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Problem explains why a job has no result.
type Problem struct {
	Message string // the cluster's message
	Fix     string // the fix, if known
	// Final is set if waiting longer cannot help.
	Final bool
	// AllClasses is set if the problem affects every storage class.
	AllClasses bool
}

// knownReasons lists the common messages in order of priority, because a pod may report several for one
// cause. A message is shown from the start of the match.
var knownReasons = []struct {
	pattern           *regexp.Regexp
	fix               string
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

// diagnose finds the reason in a pod's messages and the events of the named object.
func (k Kubectl) diagnose(ctx context.Context, object string, podMessages ...string) Problem {
	messages := append(podMessages, k.events(ctx, object)...)
	for _, reason := range knownReasons {
		for _, text := range messages {
			if at := reason.pattern.FindStringIndex(text); at != nil {
				return Problem{trimMessage(text[at[0]:]), reason.fix, reason.final, reason.everywhere}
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

func trimMessage(message string) string {
	return strings.TrimSuffix(boilerplate.ReplaceAllString(strings.Join(strings.Fields(message), " "), ""), ".")
}

// events returns the events of an object, newest first, or nil if they cannot be read.
func (k Kubectl) events(ctx context.Context, name string) (messages []string) {
	var list struct{ Items []event }
	if k.get(ctx, &list, "events", "--field-selector", "involvedObject.name="+name) != nil {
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

func (e event) at() time.Time {
	if e.EventTime.After(e.LastTimestamp) {
		return e.EventTime
	}
	return e.LastTimestamp
}
