// Package k8s checks the storage classes of a Kubernetes cluster: it runs a job on a new volume
// of each, fetches the runs from the pods' logs, removes the jobs and compares the results.
package k8s

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"storebench/internal/k8s/kubectl"
	"storebench/internal/k8s/manifest"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/compare"
)

// Check is one check of storage classes. Set the exported fields, call Run, and then Compare.
type Check struct {
	Kubectl kubectl.Kubectl
	Pods    manifest.Options
	Classes []kubectl.Class // of the cluster; empty if the user may not list them
	Tool    results.Tool
	// Together checks each volume alone and then all of them concurrently.
	Together bool
	// RunTime is the maximum duration of one run, and StartTimeout how long a pod may be pending.
	RunTime, StartTimeout time.Duration
	// Save saves a run in Dir or a subdirectory of it, and returns the file's path.
	Dir  string
	Save func(ctx context.Context, dir string, run *results.Run) (path string, err error)
	// Status receives what is going on at each poll, and Log each change of a volume's state.
	Status, Log func(message string)
	// ErrorText formats an error for a report, without credentials.
	ErrorText func(error) string

	volumes    []*volume
	warnings   []string
	cleanupErr error // set if jobs may be left in the cluster
}

// volume is the volume of one class, on one node or in one zone if any were named.
type volume struct {
	name       string
	class      string
	job        kubectl.Job
	done       bool
	lastLogged string
	fetches    int                       // attempts to read the pod's log
	runs       map[string]compare.Source // by container
	failure    kubectl.Problem           // why a run is missing
}

// A pod has either the first container, or the other two, which run one after the other.
const (
	singleContainer   = "storebench"
	aloneContainer    = "alone"
	togetherContainer = "together"
)

const (
	// maxFetches limits the attempts to read a log, one per poll.
	maxFetches = 10
	// apiTimeout is how long the cluster may be unreachable, as when a laptop changes networks.
	apiTimeout = 2 * time.Minute
)

// Run checks the volumes and removes the jobs, even if ctx is canceled. Unless Together is set it
// checks one volume at a time, stops at a failure that would affect all of them, and returns an
// error only if there is no result at all.
func (c *Check) Run(ctx context.Context) error {
	jobs := c.Pods.Each()
	for _, o := range jobs {
		c.volumes = append(c.volumes, &volume{name: o.Volume(), class: o.Classes[0], job: kubectl.Job{Name: o.JobName()}, runs: map[string]compare.Source{}})
	}
	if c.Together {
		return c.runJobs(ctx, c.Pods, c.volumes)
	}
	for i, v := range c.volumes {
		if err := c.runJobs(ctx, jobs[i], c.volumes[i:i+1]); err != nil {
			if !c.HasResults() {
				return err
			}
			v.failure = kubectl.Problem{Message: c.ErrorText(err), Final: true, AllClasses: true}
		}
		if v.failure.Final && v.failure.AllClasses || ctx.Err() != nil || c.cleanupErr != nil {
			for _, rest := range c.volumes[i+1:] {
				rest.failure = kubectl.Problem{Message: "not checked: stopped after " + v.name}
			}
			return nil
		}
	}
	return nil
}

// HasResults reports whether any volume has a run.
func (c *Check) HasResults() bool {
	return slices.ContainsFunc(c.volumes, func(v *volume) bool { return len(v.runs) > 0 })
}

// CleanupErr returns an error if Run may have left jobs in the cluster.
func (c *Check) CleanupErr() error { return c.cleanupErr }

// runJobs creates the jobs of some volumes, waits until each has finished or cannot start, and
// always removes them.
func (c *Check) runJobs(ctx context.Context, o manifest.Options, volumes []*volume) error {
	var manifests bytes.Buffer
	if err := manifest.Write(&manifests, o); err != nil {
		return err
	}
	defer func() {
		c.Status("removing the volume from the cluster")
		ctx := context.WithoutCancel(ctx)
		if jobs, err := c.Kubectl.Jobs(ctx, o.Run); err == nil {
			updateJobs(volumes, jobs) // a volume provisioned since the last poll may be a retained one
		}
		c.cleanupErr = c.Kubectl.Remove(ctx, o.Run)
	}()
	if err := c.Kubectl.Create(ctx, manifests.Bytes()); err != nil {
		if ctx.Err() != nil {
			markInterrupted(volumes)
			return nil
		}
		return err
	}
	created, lastResponse := time.Now(), time.Now()
	for {
		jobs, err := c.Kubectl.Jobs(ctx, o.Run)
		switch {
		case ctx.Err() != nil:
			markInterrupted(volumes)
			return nil
		case err == nil:
			lastResponse = time.Now()
			c.advance(ctx, volumes, jobs, time.Since(created))
		case time.Since(lastResponse) > apiTimeout:
			return fmt.Errorf("the cluster stopped responding: %w", err)
		}
		if !slices.ContainsFunc(volumes, func(v *volume) bool { return !v.done }) {
			return nil
		}
		_ = kubectl.Pause(ctx) // the next poll notices a canceled ctx
	}
}

func markInterrupted(volumes []*volume) {
	for _, v := range volumes {
		if !v.done {
			v.done, v.failure = true, kubectl.Problem{Message: "interrupted"}
		}
	}
}

// updateJobs stores each job in its volume and returns the names of the jobs that exist. It keeps
// the last known node and persistent volume, because a pod disappears before its job.
func updateJobs(volumes []*volume, jobs []kubectl.Job) (exists map[string]bool) {
	exists = map[string]bool{}
	for _, job := range jobs {
		exists[job.Name] = true
		for _, v := range volumes {
			if v.job.Name == job.Name {
				job.Node, job.Volume = cmp.Or(job.Node, v.job.Node), cmp.Or(job.Volume, v.job.Volume)
				v.job = job
			}
		}
	}
	return exists
}

// advance updates the volumes from one poll of the jobs, and fetches the runs of finished ones.
func (c *Check) advance(ctx context.Context, volumes []*volume, jobs []kubectl.Job, elapsed time.Duration) {
	exists := updateJobs(volumes, jobs)
	for _, v := range volumes {
		if v.done {
			continue
		}
		switch {
		case !exists[v.job.Name]:
			v.done, v.failure = true, kubectl.Problem{Message: "the job was deleted"}
		case v.job.State == kubectl.Ended:
			v.fetches++
			v.done = c.fetchRuns(ctx, v) || v.fetches == maxFetches
		case v.job.State == kubectl.Waiting && (v.job.Problem.Final || elapsed > c.StartTimeout):
			v.done, v.failure = true, v.job.Problem
			v.failure.Message = cmp.Or(v.failure.Message, fmt.Sprintf("the pod did not start within %v", c.StartTimeout))
		}
		c.reportProgress(v)
	}
}

func (c *Check) reportProgress(v *volume) {
	state := map[kubectl.State]string{kubectl.Waiting: "waiting for the pod", kubectl.Measuring: "measuring on " + v.job.Node, kubectl.Ended: "done"}[v.job.State]
	switch {
	case v.done && len(v.runs) == 0:
		state = "no result: " + v.failure.Message
	case v.job.State == kubectl.Waiting && v.job.Problem.Fix != "":
		state += ": " + v.job.Problem.Message
	}
	if state != v.lastLogged {
		v.lastLogged = state
		c.Log(v.name + ": " + state + page.If(v.job.State == kubectl.Measuring, ", at most %v left", c.timeLeft()))
	}
	c.Status(v.name + ": " + state)
}

// timeLeft returns an upper bound for the remaining time, not counting pending pods.
func (c *Check) timeLeft() (left time.Duration) {
	if c.Together {
		left = time.Until(c.Pods.Start.Add(c.RunTime * time.Duration(len(c.volumes)+1)))
	} else {
		for _, v := range c.volumes {
			switch {
			case v.done:
			case v.job.State == kubectl.Measuring:
				left += max(0, c.RunTime-time.Since(v.job.Since))
			default:
				left += c.RunTime
			}
		}
	}
	return max(left, time.Second).Round(time.Second)
}

// fetchRuns extracts and saves the runs in the logs of a finished pod. It returns false if a log
// could not be read, so that another attempt may succeed.
func (c *Check) fetchRuns(ctx context.Context, v *volume) (done bool) {
	containers := []string{singleContainer}
	if c.Together {
		containers = []string{aloneContainer, togetherContainer}
	}
	v.failure = v.job.Problem
	if v.job.Pod == "" {
		return true
	}
	for _, container := range containers {
		run, err := c.lastRun(ctx, v.job.Pod, container)
		if err != nil {
			v.failure = c.explainMissingRun(v.job, err)
			return !errors.Is(err, errLogUnreadable)
		}
		path, err := c.Save(ctx, filepath.Join(c.Dir, strings.TrimPrefix(container, singleContainer)), run)
		if err != nil {
			path, c.warnings = "", append(c.warnings, "the run of "+v.name+" was not saved: "+c.ErrorText(err))
		}
		v.runs[container] = compare.NewSource(run, path)
	}
	return true
}

var (
	errNoRun         = errors.New("the pod's log contains no run")
	errLogUnreadable = errors.New("the pod's log cannot be read")
)

// lastRun returns the last run in the log of a container.
func (c *Check) lastRun(ctx context.Context, pod, container string) (*results.Run, error) {
	log, err := c.Kubectl.Log(ctx, pod, container)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errLogUnreadable, err)
	}
	found, err := results.FromLog("the log", bytes.NewReader(log))
	if err != nil || len(found) == 0 {
		return nil, cmp.Or(err, errNoRun)
	}
	last := found[len(found)-1]
	return last.Run, last.Err
}

// The exit codes of storebench check in a pod.
const (
	exitPass         = 0
	exitUsage        = 2
	exitFail         = 3
	exitInconclusive = 4
)

// explainMissingRun returns why a finished pod left no run. err is the error of lastRun.
func (c *Check) explainMissingRun(job kubectl.Job, err error) kubectl.Problem {
	message := summarizeTermination(job.Message)
	hadVerdict := job.ExitCode == exitPass || job.ExitCode == exitFail || job.ExitCode == exitInconclusive
	switch {
	case job.Problem.Message != "":
		return job.Problem
	case hadVerdict && (errors.Is(err, errNoRun) || errors.Is(err, results.ErrTruncated)):
		return kubectl.Problem{Message: "the pod's log was truncated (termination message: " + message + ")",
			Fix: "check this class again; if it recurs, raise the kubelet's containerLogMaxSize"}
	case errors.Is(err, errNoRun) && job.ExitCode == exitUsage:
		return kubectl.Problem{Message: message, Fix: "if the image has another version of storebench, use " + c.Tool.Version,
			Final: true, AllClasses: true}
	case errors.Is(err, errNoRun) && message != "":
		return kubectl.Problem{Message: message}
	}
	return kubectl.Problem{Message: c.ErrorText(err) + page.If(message != "", " (termination message: %s)", message)}
}

// summarizeTermination returns the last error in a termination message, or else its first line,
// which is the verdict.
func summarizeTermination(message string) string {
	lines := strings.Split(message, "\n")
	for _, line := range slices.Backward(lines) {
		if problem, ok := strings.CutPrefix(line, "storebench: "); ok {
			return problem
		}
	}
	return lines[0]
}
