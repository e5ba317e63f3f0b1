// Package k8s checks the storage classes of a Kubernetes cluster: it runs a job on a new volume
// of each, fetches the runs from the pods' logs, deletes the jobs and compares the results. For a
// workload with several servers, it runs a job for each server, and checks their volumes together.
package k8s

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/k8s/manifest"
	"storebench/internal/report/checkreport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
)

// JobAPI creates, polls and deletes Kubernetes jobs. See Kubectl for the methods.
type JobAPI interface {
	Create(ctx context.Context, job manifest.Job) error
	Status(ctx context.Context, job manifest.Job) (JobStatus, error)
	Log(ctx context.Context, pod string) ([]byte, error)
	Delete(ctx context.Context, job manifest.Job) error
	Command(args ...string) string
	Exec(pod string) []string
}

// Check runs storebench check on a set of storage classes. Set the exported fields, call Run, and then Compare.
type Check struct {
	Cluster JobAPI
	Jobs    []manifest.Job
	Classes []StorageClass // of the cluster; empty if the user may not list them
	Tool    results.Tool
	// Notes are shown with the ranking.
	Notes []string
	// Parallel is the maximum number of checks that run at once, at least 1.
	Parallel int
	// StartTimeout is how long a pod may be pending.
	StartTimeout time.Duration
	// CheckTogether checks the volumes of several servers, with the flags of their jobs. Calls may be concurrent.
	CheckTogether func(ctx context.Context, flags []string, volumes []runner.Location) (*results.Check, error)
	// Save saves a run in Dir, and returns the file's path.
	Dir  string
	Save func(ctx context.Context, dir string, run *results.Check) (path string, err error)
	// History, if set, has the earlier runs that each run is compared with.
	History *compare.History
	// Progress receives each change of a job's state. Calls are not concurrent.
	Progress func(message string)
	// ErrorText formats an error for a report, without credentials.
	ErrorText func(error) string

	volumes    []*jobState
	progressMu sync.Mutex
}

// jobState tracks the check of one class in one location. While that runs, only its goroutine uses these fields.
type jobState struct {
	job                manifest.Job // that of the first pod
	pods               []*podState  // one, or one for each server
	lastProgress       string
	run                *compare.SavedRun // nil until it is fetched
	repeat             bool              // the regression gate has asked for a second run
	first              *results.Check    // the run that the job is repeating, or nil
	firstVolumes       []string          // the persistent volumes of that run
	repeatFailure      string            // why the second run is missing
	failure            Problem           // why the run is missing
	saveErr, deleteErr error
}

// podState is a job and its latest status.
type podState struct {
	job    manifest.Job
	status JobStatus
}

// persistentVolumes returns the names of the volumes that the pods' claims were bound to.
func (v *jobState) persistentVolumes() (names []string) {
	for _, p := range v.pods {
		if p.status.Volume != "" {
			names = append(names, p.status.Volume)
		}
	}
	return names
}

const (
	// maxFetches limits the attempts to read a log, one per poll.
	maxFetches = 10
	// apiTimeout is how long the cluster may be unreachable, as when a laptop changes networks.
	apiTimeout = 2 * time.Minute
	// deadlineGrace is the wait beyond a job's deadline. Kubernetes cannot end a pod whose volume
	// hangs or whose node is down.
	deadlineGrace = time.Minute
)

// Run runs every job and deletes it, even if ctx is canceled. A job that fails does not affect the
// others; Compare reports it.
func (c *Check) Run(ctx context.Context) {
	for _, job := range c.Jobs {
		if job.Server <= 1 { // the jobs of further servers follow that of the first
			c.volumes = append(c.volumes, &jobState{job: job, failure: problemInterrupted})
		}
		v := c.volumes[len(c.volumes)-1]
		v.pods = append(v.pods, &podState{job: job})
	}
	c.runQueue(ctx, slices.Clone(c.volumes), c.Parallel)
	if c.Parallel > 1 && len(c.volumes) > 1 {
		// Our own jobs may have used up a quota or a node, so those that lacked capacity run again alone.
		c.runQueue(ctx, slices.DeleteFunc(slices.Clone(c.volumes), func(v *jobState) bool { return !v.failure.OutOfResources || v.deleteErr != nil }), 1)
	}
	c.runAgain(ctx)
}

// runAgain repeats the jobs whose runs regressed or were disturbed, each on a new volume. They run alone, because
// the other jobs may have been the cause.
func (c *Check) runAgain(ctx context.Context) {
	for _, v := range c.volumes {
		if !v.repeat || v.deleteErr != nil || ctx.Err() != nil {
			continue
		}
		firstRun := v.run
		v.first = firstRun.Run.Whole()
		v.firstVolumes = v.persistentVolumes()
		c.progress(v, "measuring once more: "+checkreport.RepeatReason(v.first))
		c.runJob(ctx, v)
		if noSecondRun := v.run == firstRun; noSecondRun && ctx.Err() == nil {
			v.repeatFailure = v.failure.Message // the first run stands, with its regression unconfirmed
			v.failure = Problem{}
		}
	}
}

var problemInterrupted = Problem{Message: "interrupted"}

// runQueue runs at most limit jobs at a time, in order. Jobs that name the same node never overlap,
// because they would share its CPUs and its storage bandwidth.
func (c *Check) runQueue(ctx context.Context, queue []*jobState, limit int) {
	done := make(chan *jobState)
	busyNodes := map[string]bool{}
	for active := 0; ; {
		next := slices.IndexFunc(queue, func(v *jobState) bool { return !busyNodes[v.job.Node] })
		switch {
		case next >= 0 && active < limit && ctx.Err() == nil:
			v := queue[next]
			queue = slices.Delete(queue, next, next+1)
			busyNodes[v.job.Node] = v.job.Node != ""
			active++
			go func() {
				c.runJob(ctx, v)
				done <- v
			}()
		case active == 0:
			return
		default:
			delete(busyNodes, (<-done).job.Node)
			active--
		}
	}
}

// HasResults reports whether any volume has a run.
func (c *Check) HasResults() bool {
	return slices.ContainsFunc(c.volumes, func(v *jobState) bool { return v.run != nil })
}

// CleanupErr returns an error if Run may have left jobs in the cluster.
func (c *Check) CleanupErr() (err error) {
	for _, v := range c.volumes {
		err = errors.Join(err, v.deleteErr)
	}
	return err
}

// SaveErr returns an error if a run could not be saved.
func (c *Check) SaveErr() (err error) {
	for _, v := range c.volumes {
		err = errors.Join(err, v.saveErr)
	}
	return err
}

// runJob creates the jobs of a check, gets its result and deletes them. It also deletes after a failed
// create, which may have reached the API server.
func (c *Check) runJob(ctx context.Context, v *jobState) {
	created := time.Now()
	switch err := c.create(ctx, v); {
	case err != nil:
		v.failure = Problem{Message: "cannot create the job: " + c.ErrorText(err), OutOfResources: strings.Contains(err.Error(), "exceeded quota")}
	case len(v.pods) > 1:
		v.failure = c.runTogether(ctx, v, created)
	default:
		v.failure = c.await(ctx, v, v.pods[0], created)
	}
	if ctx.Err() != nil && v.failure.Message != "" {
		v.failure = problemInterrupted
	}
	if v.failure.Message != "" {
		c.progress(v, "no result: "+v.failure.Message)
	} else {
		c.progress(v, "done")
	}

	errs := make([]error, len(v.pods))
	var wg sync.WaitGroup
	for i, p := range v.pods {
		wg.Go(func() { errs[i] = c.delete(context.WithoutCancel(ctx), p) })
	}
	wg.Wait()
	v.deleteErr = errors.Join(errs...)
}

// create creates the jobs of a check, and stops at the first error.
func (c *Check) create(ctx context.Context, v *jobState) error {
	for _, p := range v.pods {
		p.status = JobStatus{}
	}
	for _, p := range v.pods {
		if err := c.Cluster.Create(ctx, p.job); err != nil {
			return err
		}
	}
	return nil
}

// hintTimeout limits a poll whose answer only improves the report.
const hintTimeout = 10 * time.Second

// delete deletes a job with its pod and its claim.
func (c *Check) delete(ctx context.Context, p *podState) error {
	if p.status.Volume == "" { // one that was bound since the last poll may be retained
		ctx, cancel := context.WithTimeout(ctx, hintTimeout)
		_ = c.poll(ctx, p) // the volume's name is only for a hint
		cancel()
	}
	return c.Cluster.Delete(ctx, p.job)
}

// await polls a job until it has ended or timed out, and fetches its run. For the job of a server, it polls only until
// the pod runs. It returns what went wrong, or the zero Problem.
func (c *Check) await(ctx context.Context, v *jobState, p *podState, created time.Time) Problem {
	lastResponse := time.Now()
	deadline := time.Duration(*p.job.Object.Spec.ActiveDeadlineSeconds) * time.Second
	for fetches := 0; ; {
		err := c.poll(ctx, p)
		if err == nil {
			lastResponse = time.Now()
		}
		switch s := p.status; {
		case err != nil && time.Since(lastResponse) > apiTimeout:
			return Problem{Message: "the cluster stopped responding: " + c.ErrorText(err)}
		case err != nil:
		case s.State == Running && p.job.Server > 0:
			return Problem{}
		case s.State == Ended && p.job.Server > 0:
			return c.explainLostPod(s)
		case s.State == Ended:
			fetches++
			if problem, retry := c.fetchRun(ctx, v, s); !retry || fetches == maxFetches {
				return problem
			}
		case s.State == Pending && s.Problem.Permanent:
			return s.Problem
		case s.State == Pending && time.Since(created) > c.StartTimeout:
			message := fmt.Sprintf("the pod did not start within %v", c.StartTimeout)
			if s.Problem.Message != "" {
				message += ": " + s.Problem.Message
			}
			s.Problem.Message = message
			return s.Problem
		case s.State == Pending && s.Problem.Fix != "":
			c.progress(v, "pending: "+s.Problem.Message)
		case s.State == Pending:
			c.progress(v, "pending")
		case time.Since(created) > deadline+deadlineGrace:
			return Problem{Message: fmt.Sprintf("the pod did not finish within %v", deadline), Fix: "check whether the volume hangs or node " + s.Node + " is down"}
		default:
			c.progress(v, "running on "+s.Node)
		}
		if waitPollInterval(ctx) != nil {
			return problemInterrupted
		}
	}
}

// poll updates p.status. It keeps the last known node and persistent volume, because a pod
// disappears before its job.
func (c *Check) poll(ctx context.Context, p *podState) error {
	s, err := c.Cluster.Status(ctx, p.job)
	if err == nil {
		s.Node = cmp.Or(s.Node, p.status.Node)
		s.Volume = cmp.Or(s.Volume, p.status.Volume)
		p.status = s
	}
	return err
}

// progress reports the state of a job if it has changed.
func (c *Check) progress(v *jobState, state string) {
	if state == v.lastProgress {
		return
	}
	v.lastProgress = state
	c.progressMu.Lock()
	defer c.progressMu.Unlock()
	c.Progress(v.job.Title() + ": " + state)
}

// fetchRun extracts and saves the run in the log of a finished pod. retry is set if the log could
// not be read.
func (c *Check) fetchRun(ctx context.Context, v *jobState, s JobStatus) (problem Problem, retry bool) {
	if s.Pod == "" {
		return s.Problem, false
	}
	run, err := c.lastRun(ctx, s.Pod)
	if err != nil {
		return c.explainMissingRun(s, err), errors.Is(err, errLogUnreadable)
	}
	c.record(ctx, v, run)
	if s.ExitCode == exitInterrupted { // the run is partial
		return s.Problem, false
	}
	return Problem{}, false
}

// record compares a run with the history, and saves it.
func (c *Check) record(ctx context.Context, v *jobState, run *results.Check) {
	if c.History != nil {
		v.repeat = c.History.Apply(run, v.first)
	}
	path, err := c.Save(ctx, c.Dir, run)
	if err != nil {
		path = ""
		v.saveErr = err
	}
	v.run = new(compare.NewSavedRun(run, path))
}

var (
	errNoRun         = errors.New("the pod's log contains no run")
	errLogUnreadable = errors.New("the pod's log cannot be read")
)

// lastRun returns the last run in the log of a pod.
func (c *Check) lastRun(ctx context.Context, pod string) (*results.Check, error) {
	log, err := c.Cluster.Log(ctx, pod)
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
	exitInterrupted  = 130
)

// explainMissingRun returns why a finished pod left no run. err is the error of lastRun.
func (c *Check) explainMissingRun(s JobStatus, err error) Problem {
	message := summarizeTermination(s.Message)
	verdictExit := s.ExitCode == exitPass || s.ExitCode == exitFail || s.ExitCode == exitInconclusive
	hadVerdict := verdictExit && message != ""
	switch {
	case s.Problem.Message != "":
		return s.Problem
	case hadVerdict && (errors.Is(err, errNoRun) || errors.Is(err, results.ErrTruncated)):
		return Problem{Message: "the pod's log was truncated (termination message: " + message + ")",
			Fix: "check this class again; if it recurs, raise the kubelet's containerLogMaxSize"}
	case message == "":
		return Problem{Message: c.ErrorText(err)}
	case !errors.Is(err, errNoRun):
		return Problem{Message: c.ErrorText(err) + " (termination message: " + message + ")"}
	}
	problem := withPermissionFix(message)
	if s.ExitCode == exitUsage {
		problem.Fix = cmp.Or(problem.Fix, "if the image has a different version of storebench, use "+c.Tool.Version)
	}
	return problem
}

// withPermissionFix returns the problem for an error of storebench in a pod. It has a fix if the volume is not writable.
func withPermissionFix(message string) Problem {
	if strings.Contains(message, "permission denied") {
		return Problem{Message: message, Fix: "this class may ignore fsGroup: set spec.securityContext.runAsUser to the volume's owner with --overrides"}
	}
	return Problem{Message: message}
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
