package k8s

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/k8s/manifest"
)

// JobStatus is the combined status of a job, its pod and its claim.
type JobStatus struct {
	State    JobPhase
	Pod      string
	Node     string
	Volume   string  // the PersistentVolume of the claim
	Problem  Problem // why the job is pending, or ended abnormally
	Message  string  // the termination message of the check
	ExitCode int     // the exit code of the check
}

// JobPhase is the phase of a job.
type JobPhase int

// The values of JobPhase.
const (
	Pending JobPhase = iota
	Running
	Ended
)

// objectList holds jobs, pods and claims. Fields that a kind lacks are empty.
type objectList struct{ Items []object }

// object holds the fields of a Job, Pod or PersistentVolumeClaim that this package reads.
type object struct {
	Kind     string
	Metadata struct {
		Metadata
		DeletionTimestamp string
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
	Name  string
	State struct {
		Waiting    *struct{ Reason, Message string }
		Running    *struct{}
		Terminated *struct {
			ExitCode        int
			Reason, Message string
		}
	}
}

// condition returns the status condition with the given type and status.
func (o *object) condition(kind, status string) (c condition, found bool) {
	i := slices.IndexFunc(o.Status.Conditions, func(c condition) bool { return c.Type == kind && c.Status == status })
	if i < 0 {
		return c, false
	}
	return o.Status.Conditions[i], true
}

// find returns the first object of a kind, or nil.
func (list objectList) find(kind string) *object {
	if i := slices.IndexFunc(list.Items, func(o object) bool { return o.Kind == kind }); i >= 0 {
		return &list.Items[i]
	}
	return nil
}

// selector returns the label selector for a job, its pod and its claim.
func selector(job manifest.Job) string {
	return manifest.RunLabel + "=" + job.Object.Labels[manifest.RunLabel] + "," + manifest.InstanceLabel + "=" + job.Object.Name
}

// objects fetches a job, its pod and its claim.
func (k Kubectl) objects(ctx context.Context, job manifest.Job) (list objectList, err error) {
	err = k.get(ctx, &list, "jobs,pods,persistentvolumeclaims", "-l", selector(job))
	return list, err
}

// Status returns the status of a job. A job that no longer exists has ended with a problem.
func (k Kubectl) Status(ctx context.Context, job manifest.Job) (JobStatus, error) {
	list, err := k.objects(ctx, job)
	if err != nil {
		return JobStatus{}, err
	}
	object, pod, claim := list.find("Job"), list.find("Pod"), list.find("PersistentVolumeClaim")
	if object == nil {
		return JobStatus{State: Ended, Problem: Problem{Message: "the job was deleted"}}, nil
	}
	var s JobStatus
	if pod != nil {
		s = podStatus(pod)
	}
	if claim != nil {
		s.Volume = claim.Spec.VolumeName
	}
	failure, failed := jobFailure(object)
	podGone := pod == nil && failed
	podDeleted := pod != nil && pod.Metadata.DeletionTimestamp != "" && s.State == Ended
	switch {
	case podGone, podDeleted:
		s.State = Ended
		s.Problem = cmp.Or(s.Problem, deletionProblem(failure))
	case pod == nil:
		s.Problem = diagnose(k.events(ctx, object))
	case s.State == Pending && claim != nil && claim.Status.Phase == "Pending":
		s.Problem = diagnose(append(pendingMessages(pod), k.events(ctx, claim)...))
	case s.State == Pending:
		s.Problem = diagnose(append(pendingMessages(pod), k.events(ctx, pod)...))
	}
	return s, nil
}

// jobFailure returns the condition of a job that has failed, or will once its pod has terminated.
func jobFailure(job *object) (failure condition, failed bool) {
	failure, failed = job.condition("Failed", "True")
	if failed {
		return failure, true
	}
	return job.condition("FailureTarget", "True")
}

// deletionProblem explains a deleted pod. The job controller deletes one only at the deadline, and
// reports any other deletion as reaching the backoff limit.
func deletionProblem(failure condition) Problem {
	if failure.Reason == "DeadlineExceeded" {
		return Problem{Message: failure.Message}
	}
	return Problem{Message: "the pod was deleted or evicted", Fix: "check this class again"}
}

// podStatus returns the status of the container that runs storebench. It ignores other
// containers, because an injected sidecar may never exit.
func podStatus(pod *object) JobStatus {
	s := JobStatus{Pod: pod.Metadata.Name, Node: pod.Spec.NodeName}
	for _, c := range pod.Status.ContainerStatuses {
		ended := c.State.Terminated
		if c.Name != manifest.Container || c.State.Running == nil && ended == nil {
			continue
		}
		s.State = Running
		if ended == nil {
			continue
		}
		s.State, s.Message, s.ExitCode = Ended, strings.TrimSpace(ended.Message), ended.ExitCode
		if ended.Reason == "OOMKilled" {
			s.Problem = Problem{Message: "the container exceeded its memory limit (OOMKilled)", Fix: "raise resources.limits.memory with --overrides"}
		}
	}
	if phase := pod.Status.Phase; phase == "Succeeded" || phase == "Failed" {
		s.State = Ended
		if pod.Status.Message != "" { // evicted, or rejected by the kubelet
			s.Problem = Problem{Message: pod.Status.Reason + ": " + pod.Status.Message}
		}
	}
	return s
}

// pendingMessages returns the messages in a pod's status that explain why it is not running.
func pendingMessages(pod *object) (messages []string) {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil && w.Message != "" {
			messages = append(messages, w.Reason+": "+w.Message)
		}
	}
	if c, unscheduled := pod.condition("PodScheduled", "False"); unscheduled {
		messages = append(messages, c.Message)
	}
	return messages
}

// Create creates a job. It never modifies an existing one.
func (k Kubectl) Create(ctx context.Context, job manifest.Job) error {
	var text bytes.Buffer
	if err := manifest.Write(&text, job); err != nil {
		return err
	}
	_, err := k.run(ctx, text.Bytes(), "create", "-f", "-")
	return err
}

// Log returns the complete log of storebench in a pod.
func (k Kubectl) Log(ctx context.Context, pod string) ([]byte, error) {
	return k.run(ctx, nil, "logs", "--tail=-1", "-c", manifest.Container, pod)
}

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

// DeleteCommand returns the kubectl command that deletes all jobs of a run.
func (k Kubectl) DeleteCommand(run string) string {
	return k.Command("delete", "job", "--cascade=foreground", "-l", manifest.RunLabel+"="+run)
}

const (
	pollInterval = 2 * time.Second
	// deleteTimeout includes a pod's grace period of 30 s.
	deleteTimeout = 90 * time.Second
	// maxDeleteFailures allows consecutive failures, because a second Ctrl-C also kills kubectl.
	maxDeleteFailures = 3
)

// Delete deletes a job and waits until it, its pod and its claim are gone. Its error includes the
// command to finish the cleanup.
func (k Kubectl) Delete(ctx context.Context, job manifest.Job) error {
	if err := k.deleteAndWait(ctx, job); err != nil {
		return fmt.Errorf("job %s may still be in the cluster (%w); to delete it: `%s`", job.Object.Name, err, k.DeleteCommand(job.Object.Labels[manifest.RunLabel]))
	}
	return nil
}

func (k Kubectl) deleteAndWait(ctx context.Context, job manifest.Job) error {
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	for failures := 0; ; {
		gone, err := k.deleteOnce(ctx, job)
		switch {
		case gone:
			return nil
		case err == nil:
			failures = 0
		default:
			if failures++; failures == maxDeleteFailures || isForbidden(err) {
				return err
			}
		}
		if err := waitPollInterval(ctx); err != nil {
			return fmt.Errorf("not deleted after %v", deleteTimeout)
		}
	}
}

// deleteOnce requests the deletion and reports whether nothing is left.
func (k Kubectl) deleteOnce(ctx context.Context, job manifest.Job) (bool, error) {
	if _, err := k.run(ctx, nil, "delete", "jobs", "--cascade=foreground", "--wait=false", "-l", selector(job)); err != nil {
		return false, err
	}
	list, err := k.objects(ctx, job)
	return err == nil && len(list.Items) == 0, err
}

// waitPollInterval sleeps for one polling interval. It returns ctx.Err() if ctx is done first.
func waitPollInterval(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(pollInterval):
		return nil
	}
}
