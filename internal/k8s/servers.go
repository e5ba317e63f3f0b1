package k8s

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/k8s/manifest"
	"storebench/internal/results"
	"storebench/internal/text/units"
)

// runTogether waits until the pods of all servers run, and then checks their volumes together. If a pod does not
// start, no volume is checked, because the others would have the backend to themselves. It returns why the run is
// missing or partial, or the zero Problem.
func (c *Check) runTogether(ctx context.Context, v *jobState, created time.Time) Problem {
	for _, p := range v.pods {
		if problem := c.await(ctx, v, p, created); problem.Message != "" {
			return v.aboutPod(p, problem)
		}
	}
	var volumes []runner.Location
	nodes := v.nodes()
	for i, p := range v.pods {
		name := nodes[i]
		sharesNode := slices.Contains(nodes[:i], name) || slices.Contains(nodes[i+1:], name)
		if sharesNode {
			name = fmt.Sprintf("%s/%d", name, p.job.Server)
		}
		volumes = append(volumes, runner.Location{Name: name, Dir: manifest.DataDir, Command: c.Cluster.Exec(p.status.Pod)})
	}
	c.progress(v, "running on "+strings.Join(nodes, ", "))

	run, err := c.CheckTogether(ctx, v.job.CheckFlags, volumes)
	if err == nil {
		c.record(ctx, v, run)
	}
	hasIncidents := func(volume *results.Run) bool { return len(volume.Incidents) > 0 }
	if err == nil && !slices.ContainsFunc(run.Volumes, hasIncidents) {
		return Problem{}
	}
	// The check sees only that a connection ended. Kubernetes knows why.
	if problem, found := c.findLostPod(ctx, v); found {
		return problem
	}
	if err != nil {
		// The pods have the same image and class, so the error of the first stands for all.
		message, _, _ := strings.Cut(c.ErrorText(err), "\n")
		return withPermissionFix(message)
	}
	return Problem{}
}

// findLostPod returns why the pod of a server has ended, if any has.
func (c *Check) findLostPod(ctx context.Context, v *jobState) (_ Problem, found bool) {
	ctx, cancel := context.WithTimeout(ctx, hintTimeout)
	defer cancel()
	if waitPollInterval(ctx) != nil { // the kubelet needs a moment to report it
		return Problem{}, false
	}
	for _, p := range v.pods {
		if c.poll(ctx, p) == nil && p.status.State == Ended {
			return v.aboutPod(p, c.explainLostPod(p.status)), true
		}
	}
	return Problem{}, false
}

// explainLostPod returns why the pod of a server ended before it was deleted.
func (c *Check) explainLostPod(s JobStatus) Problem {
	if s.Problem.Message == "" && s.Message == "" {
		return Problem{Message: fmt.Sprintf("the pod ended with exit code %d", s.ExitCode)}
	}
	return c.explainMissingRun(s, errNoRun)
}

// aboutPod adds to a problem which server it concerns.
func (v *jobState) aboutPod(p *podState, problem Problem) Problem {
	problem.Message = fmt.Sprintf("server %d of %d: %s", p.job.Server, len(v.pods), problem.Message)
	return problem
}

// nodes returns the node of each pod, which is empty if the pod has none.
func (v *jobState) nodes() (names []string) {
	for _, p := range v.pods {
		names = append(names, p.status.Node)
	}
	return names
}

// sharedNodeWarning returns a warning if several servers of a run were on one node, and otherwise "".
func (v *jobState) sharedNodeWarning() string {
	distinct := slices.Compact(slices.Sorted(slices.Values(v.nodes())))
	if v.run == nil || len(distinct) == len(v.pods) {
		return ""
	}
	return fmt.Sprintf("the %d pods of %s ran on only %s, so a limit that they share may be that of a node",
		len(v.pods), v.job.Title(), units.Plural(len(distinct), "node"))
}
