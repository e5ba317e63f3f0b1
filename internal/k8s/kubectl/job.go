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

// Job is what the cluster knows of one job.
type Job struct {
	Name    string
	Pod     string
	Node    string // that the pod runs on
	Volume  string // behind its claim
	State   State
	Since   time.Time // when it began to measure
	Why     Why       // it waits, or ended without a run
	Message string    // that its last container left
	Code    int       // with which that ended
}

// State is how far a job is.
type State int

// The states.
const (
	Waiting State = iota
	Measuring
	Ended
)

// objects are of several kinds: a field that a kind does not have is empty.
type objects struct{ Items []object }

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
		InitContainerStatuses  []container
		ContainerStatuses      []container
	}
}

type condition struct{ Type, Status, Reason, Message string }

type container struct {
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

// of are the objects of a kind that belong to another.
func (all objects) of(kind, owner string) *object {
	for i, o := range all.Items {
		if o.Kind == kind && len(o.Metadata.OwnerReferences) > 0 && o.Metadata.OwnerReferences[0].Name == owner {
			return &all.Items[i]
		}
	}
	return nil
}

// ours selects what a run has in the cluster.
func ours(run string) string {
	return "app.kubernetes.io/name=storebench," + manifest.RunLabel + "=" + run
}

// Jobs are those of a run, in the order of their names.
func (k Kubectl) Jobs(ctx context.Context, run string) ([]Job, error) {
	var all objects
	if err := k.get(ctx, &all, "jobs,pods,persistentvolumeclaims", "-l", ours(run)); err != nil {
		return nil, err
	}
	var jobs []Job
	for _, o := range all.Items {
		if o.Kind == "Job" {
			jobs = append(jobs, k.job(ctx, all, o))
		}
	}
	slices.SortFunc(jobs, func(a, b Job) int { return cmp.Compare(a.Name, b.Name) })
	return jobs, nil
}

// job puts together what there is of a job.
func (k Kubectl) job(ctx context.Context, all objects, o object) Job {
	j := Job{Name: o.Metadata.Name}
	failed := o.condition("Failed")
	pod := all.of("Pod", j.Name)
	switch {
	case failed.Reason == "DeadlineExceeded", pod == nil && failed.Status == "True":
		j.State, j.Why = Ended, Why{What: failed.Message}
		return j
	case pod == nil:
		j.Why = k.why(ctx, j.Name)
		return j
	}
	j.Pod, j.Node = pod.Metadata.Name, pod.Spec.NodeName
	claim := all.of("PersistentVolumeClaim", j.Pod)
	if claim != nil {
		j.Volume = claim.Spec.VolumeName
	}
	j.read(*pod)
	if j.State == Waiting {
		about := j.Pod
		if claim != nil && claim.Status.Phase == "Pending" {
			about = claim.Metadata.Name
		}
		j.Why = k.why(ctx, about, pod.complaints()...)
	}
	return j
}

// read takes the state from a pod, whose containers run one after the other.
func (j *Job) read(pod object) {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		switch {
		case c.State.Running != nil:
			j.State, j.Since = Measuring, c.State.Running.StartedAt
		case c.State.Terminated != nil:
			ended := c.State.Terminated // another may follow, and the pod's phase lags behind
			j.State = Measuring
			j.Message, j.Code = strings.TrimSpace(ended.Message), ended.ExitCode
			if ended.Reason == "OOMKilled" {
				j.Why = Why{What: "it took more memory than its limit", Do: "give it more: --memory"}
			}
		}
	}
	if phase := pod.Status.Phase; phase == "Succeeded" || phase == "Failed" {
		j.State = Ended
		if pod.Status.Message != "" { // of an eviction, or of a node that is gone
			j.Why = Why{What: pod.Status.Reason + ": " + pod.Status.Message}
		}
	}
}

// complaints are what a pod itself says of why it does not run.
func (o object) complaints() (all []string) {
	for _, c := range slices.Concat(o.Status.InitContainerStatuses, o.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil && w.Message != "" {
			all = append(all, w.Reason+": "+w.Message)
		}
	}
	if c := o.condition("PodScheduled"); c.Status == "False" {
		all = append(all, c.Message)
	}
	return all
}

// Create makes what the manifests say. It changes nothing that is there.
func (k Kubectl) Create(ctx context.Context, manifests []byte) error {
	_, err := k.run(ctx, manifests, "create", requestWait, "-f", "-")
	return err
}

// Log is the whole log of a container.
func (k Kubectl) Log(ctx context.Context, pod, container string) ([]byte, error) {
	return k.run(ctx, nil, "logs", "--tail=-1", "-c", container, pod)
}

const (
	// look is how often a run's objects are looked at.
	look = 2 * time.Second
	// removal is how long they may take to go: a pod has 30 s to end.
	removal = 90 * time.Second
	// removalTries is how often in a row kubectl may fail meanwhile: a second Ctrl-C ends it, too.
	removalTries = 3
)

// Others are the runs that have jobs in the namespace, each once: of somebody who waits for them, or
// of a storebench that was killed.
func (k Kubectl) Others(ctx context.Context) (runs []string) {
	var all objects
	if k.get(ctx, &all, "jobs", "-l", manifest.RunLabel) != nil {
		return nil
	}
	for _, o := range all.Items {
		if run := o.Metadata.Labels[manifest.RunLabel]; !slices.Contains(runs, run) {
			runs = append(runs, run)
		}
	}
	return runs
}

// Removal is the command that does what Remove does.
func (k Kubectl) Removal(run string) string {
	return k.Command("delete", "job", "--cascade=foreground", "-l", manifest.RunLabel+"="+run)
}

// Remove removes a run's jobs, with their pods, claims and volumes, and returns when they are gone. Its
// error has the command for what may be left.
func (k Kubectl) Remove(ctx context.Context, run string) error {
	if err := k.remove(ctx, run); err != nil {
		return fmt.Errorf("what was made may still be in the cluster (%w); this removes it: `%s`", err, k.Removal(run))
	}
	return nil
}

func (k Kubectl) remove(ctx context.Context, run string) error {
	ctx, cancel := context.WithTimeout(ctx, removal)
	defer cancel()
	for failures := 0; ; {
		gone, err := k.removed(ctx, run)
		switch {
		case gone:
			return nil
		case err == nil:
			failures = 0
		default:
			if failures++; failures == removalTries || forbidden(err) {
				return err
			}
		}
		if err := Pause(ctx); err != nil {
			return err
		}
	}
}

// removed asks for the removal, and says whether nothing is left.
func (k Kubectl) removed(ctx context.Context, run string) (bool, error) {
	if _, err := k.run(ctx, nil, "delete", "jobs", "--cascade=foreground", "--wait=false", requestWait, "-l", ours(run)); err != nil {
		return false, err
	}
	var all objects
	err := k.get(ctx, &all, "jobs,pods,persistentvolumeclaims", "-l", ours(run))
	return err == nil && len(all.Items) == 0, err
}

// Pause is the time between two looks.
func Pause(ctx context.Context) error {
	next := time.NewTimer(look)
	defer next.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-next.C:
		return nil
	}
}
