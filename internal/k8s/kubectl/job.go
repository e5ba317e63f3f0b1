package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/k8s/manifest"
)

// Job is the status of one job.
type Job struct {
	Name     string
	Pod      string
	Node     string
	Volume   string // the PersistentVolume of its claim
	State    State
	Since    time.Time // when its container started
	Problem  Problem   // why it is waiting, or ended without a result
	Message  string    // the termination message of its last container
	ExitCode int       // the exit code of that container
}

// State is the phase of a job.
type State int

// The states.
const (
	Waiting State = iota
	Measuring
	Ended
)

// objectList holds jobs, pods and claims. Fields that a kind lacks are empty.
type objectList struct{ Items []object }

type object struct {
	Kind     string
	Metadata struct {
		Metadata
		OwnerReferences []struct{ Name string }
	}
	Spec   struct{ NodeName, VolumeName string }
	Status struct {
		Phase, Reason, Message string
		Conditions             []condition
		InitContainerStatuses  []containerStatus
		ContainerStatuses      []containerStatus
	}
}

type condition struct{ Type, Status, Reason, Message string }

type containerStatus struct {
	State struct {
		Waiting    *struct{ Reason, Message string }
		Running    *struct{ StartedAt time.Time }
		Terminated *struct {
			ExitCode        int
			Reason, Message string
		}
	}
}

func (o object) condition(kind string) (found condition) {
	for _, c := range o.Status.Conditions {
		if c.Type == kind {
			found = c
		}
	}
	return found
}

// ownedBy returns the first object of a kind with the given owner, or nil.
func (list objectList) ownedBy(kind, owner string) *object {
	for i, o := range list.Items {
		if o.Kind == kind && len(o.Metadata.OwnerReferences) > 0 && o.Metadata.OwnerReferences[0].Name == owner {
			return &list.Items[i]
		}
	}
	return nil
}

// runSelector returns the label selector for the objects of a run.
func runSelector(run string) string {
	return "app.kubernetes.io/name=storebench," + manifest.RunLabel + "=" + run
}

// Jobs returns the jobs of a run, sorted by name.
func (k Kubectl) Jobs(ctx context.Context, run string) ([]Job, error) {
	var list objectList
	if err := k.get(ctx, &list, "jobs,pods,persistentvolumeclaims", "-l", runSelector(run)); err != nil {
		return nil, err
	}
	var jobs []Job
	for _, o := range list.Items {
		if o.Kind == "Job" {
			jobs = append(jobs, k.jobStatus(ctx, list, o))
		}
	}
	slices.SortFunc(jobs, func(a, b Job) int { return cmp.Compare(a.Name, b.Name) })
	return jobs, nil
}

// jobStatus combines the status of a job, its pod and its claim.
func (k Kubectl) jobStatus(ctx context.Context, list objectList, o object) Job {
	j := Job{Name: o.Metadata.Name}
	failed := o.condition("Failed")
	pod := list.ownedBy("Pod", j.Name)
	switch {
	case failed.Reason == "DeadlineExceeded", pod == nil && failed.Status == "True":
		j.State, j.Problem = Ended, Problem{Message: failed.Message}
		return j
	case pod == nil:
		j.Problem = k.diagnose(ctx, j.Name)
		return j
	}
	j.Pod, j.Node = pod.Metadata.Name, pod.Spec.NodeName
	claim := list.ownedBy("PersistentVolumeClaim", j.Pod)
	if claim != nil {
		j.Volume = claim.Spec.VolumeName
	}
	j.setFromPod(*pod)
	if j.State == Waiting {
		subject := j.Pod
		if claim != nil && claim.Status.Phase == "Pending" {
			subject = claim.Metadata.Name
		}
		j.Problem = k.diagnose(ctx, subject, pod.pendingMessages()...)
	}
	return j
}

// setFromPod sets the state from a pod, whose containers run in sequence.
func (j *Job) setFromPod(pod object) {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		switch {
		case c.State.Running != nil:
			j.State, j.Since = Measuring, c.State.Running.StartedAt
		case c.State.Terminated != nil:
			ended := c.State.Terminated // another may follow, and the pod's phase lags behind
			j.State = Measuring
			j.Message, j.ExitCode = strings.TrimSpace(ended.Message), ended.ExitCode
			if ended.Reason == "OOMKilled" {
				j.Problem = Problem{Message: "it took more memory than its limit", Fix: "give it more: --memory"}
			}
		}
	}
	if phase := pod.Status.Phase; phase == "Succeeded" || phase == "Failed" {
		j.State = Ended
		if pod.Status.Message != "" { // evicted, or the node is gone
			j.Problem = Problem{Message: pod.Status.Reason + ": " + pod.Status.Message}
		}
	}
}

// pendingMessages returns the messages in a pod's status that explain why it is not running.
func (o object) pendingMessages() (messages []string) {
	for _, c := range slices.Concat(o.Status.InitContainerStatuses, o.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil && w.Message != "" {
			messages = append(messages, w.Reason+": "+w.Message)
		}
	}
	if c := o.condition("PodScheduled"); c.Status == "False" {
		messages = append(messages, c.Message)
	}
	return messages
}

// Create creates the objects in manifests. It never modifies existing ones.
func (k Kubectl) Create(ctx context.Context, manifests []byte) error {
	_, err := k.run(ctx, manifests, "create", requestTimeoutFlag, "-f", "-")
	return err
}

// Log returns the complete log of a container.
func (k Kubectl) Log(ctx context.Context, pod, container string) ([]byte, error) {
	return k.run(ctx, nil, "logs", "--tail=-1", "-c", container, pod)
}

const (
	pollInterval = 2 * time.Second
	// removeTimeout includes a pod's grace period of 30 s.
	removeTimeout = 90 * time.Second
	// maxRemoveFailures allows consecutive failures, because a second Ctrl-C also kills kubectl.
	maxRemoveFailures = 3
)

// ListRuns returns the IDs of the runs that have jobs in the namespace, whether active or abandoned.
func (k Kubectl) ListRuns(ctx context.Context) (runs []string) {
	var list objectList
	if k.get(ctx, &list, "jobs", "-l", manifest.RunLabel) != nil {
		return nil
	}
	for _, o := range list.Items {
		if run := o.Metadata.Labels[manifest.RunLabel]; !slices.Contains(runs, run) {
			runs = append(runs, run)
		}
	}
	return runs
}

// RemoveCommand returns the kubectl command that is equivalent to Remove.
func (k Kubectl) RemoveCommand(run string) string {
	return k.Command("delete", "job", "--cascade=foreground", "-l", manifest.RunLabel+"="+run)
}

// Remove deletes a run's jobs with their pods, claims and volumes, and waits until they are gone. Its
// error includes the command to finish the cleanup.
func (k Kubectl) Remove(ctx context.Context, run string) error {
	if err := k.remove(ctx, run); err != nil {
		return fmt.Errorf("what was made may still be in the cluster (%w); this removes it: `%s`", err, k.RemoveCommand(run))
	}
	return nil
}

func (k Kubectl) remove(ctx context.Context, run string) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	for failures := 0; ; {
		gone, err := k.deleteOnce(ctx, run)
		switch {
		case gone:
			return nil
		case err == nil:
			failures = 0
		default:
			if failures++; failures == maxRemoveFailures || isForbidden(err) {
				return err
			}
		}
		if err := Pause(ctx); err != nil {
			return err
		}
	}
}

// deleteOnce requests the deletion and reports whether nothing is left.
func (k Kubectl) deleteOnce(ctx context.Context, run string) (bool, error) {
	if _, err := k.run(ctx, nil, "delete", "jobs", "--cascade=foreground", "--wait=false", requestTimeoutFlag, "-l", runSelector(run)); err != nil {
		return false, err
	}
	var list objectList
	err := k.get(ctx, &list, "jobs,pods,persistentvolumeclaims", "-l", runSelector(run))
	return err == nil && len(list.Items) == 0, err
}

// Pause waits for the polling interval or until ctx ends.
func Pause(ctx context.Context) error {
	timer := time.NewTimer(pollInterval)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
