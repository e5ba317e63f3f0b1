package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine/runner"
	"storebench/internal/k8s/kubectl"
	"storebench/internal/k8s/manifest"
	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/results"
	"storebench/results/compare"
)

// classCheck is a check of storage classes under way.
type classCheck struct {
	*k8sCheckFlags
	kubectl kubectl.Kubectl
	classes []kubectl.Class
	turn    time.Duration // that a check takes at most
	show    *progressView
	volumes []*classVolume
	left    error // why something of this run may still be in the cluster
}

// classVolume is the volume of a class, in one place where the user named some.
type classVolume struct {
	name    string
	class   string
	job     kubectl.Job
	told    string // of the job, last
	ended   bool
	fetched int                       // how often its log was asked for
	runs    map[string]compare.Source // by the container that made them
	why     kubectl.Why               // there is no run
}

// The containers of a job: one alone, or two that run one after the other.
const (
	onlyCheck     = "storebench"
	aloneCheck    = "alone"
	togetherCheck = "together"
)

// maxFetches is how often a log that cannot be read is asked for, at each look once.
const maxFetches = 10

// silence is how long the cluster may give no answer, as while a laptop changes its network.
const silence = 2 * time.Minute

func (c *classCheck) run(cmd *cobra.Command) error {
	c.show = newProgress(os.Stderr, c.out.quiet, "starting the first job")
	err := c.measureAll(cmd.Context())
	c.show.end()
	if err != nil {
		c.tellKept()
		return errors.Join(err, c.left)
	}
	if cmd.Context().Err() != nil && !c.anyRun() {
		c.tellKept()
		return ending(c.left, codeError(exitInterrupted))
	}
	comparison, err := c.compare()
	if err != nil {
		c.tellKept()
		return errors.Join(err, c.left)
	}
	unwritten := c.out.write(cmd.Context(), cmd.OutOrStdout(), c.out.comparison(comparison))
	if cmd.Context().Err() != nil {
		return ending(unwritten, codeError(exitInterrupted))
	}
	return ending(unwritten, diagnosisCode(*comparison.Status, false))
}

// tellKept names the volumes that stay in the cluster where there is no answer that does.
func (c *classCheck) tellKept() {
	for _, hint := range c.retained() {
		fmt.Fprintf(os.Stderr, "storebench: %s: %s\n", html.Visible(hint.Purpose), html.Visible(hint.Command))
	}
}

// anyRun says whether any volume has a run.
func (c *classCheck) anyRun() bool {
	return slices.ContainsFunc(c.volumes, func(v *classVolume) bool { return len(v.runs) > 0 })
}

// measureAll checks one volume after the other, or leaves the turns to the jobs. What is wrong
// everywhere is not tried again for the next class. An error leaves the answers that there are.
func (c *classCheck) measureAll(ctx context.Context) error {
	each := c.pods.Each()
	for _, o := range each {
		c.volumes = append(c.volumes, &classVolume{name: o.Volume(), class: o.Classes[0], job: kubectl.Job{Name: o.JobName()}, runs: map[string]compare.Source{}})
	}
	if c.together {
		return c.measure(ctx, c.pods, c.volumes)
	}
	for i, v := range c.volumes {
		if err := c.measure(ctx, each[i], c.volumes[i:i+1]); err != nil {
			if !c.anyRun() {
				return err
			}
			v.why = kubectl.Why{What: errorText(err), Final: true, Everywhere: true}
		}
		if v.why.Final && v.why.Everywhere || ctx.Err() != nil || c.left != nil {
			for _, rest := range c.volumes[i+1:] {
				rest.why = kubectl.Why{What: "not checked, after what happened with " + v.name}
			}
			return nil
		}
	}
	return nil
}

// measure starts the jobs of some volumes, waits until each has ended or will not begin, and removes
// them, whatever happens meanwhile.
func (c *classCheck) measure(ctx context.Context, o manifest.Options, volumes []*classVolume) error {
	var manifests bytes.Buffer
	if err := manifest.Write(&manifests, o); err != nil {
		return err
	}
	defer func() {
		c.show.observe(runner.Progress{Step: "removing the volume from the cluster"})
		ctx := context.WithoutCancel(ctx)
		if jobs, err := c.kubectl.Jobs(ctx, o.Run); err == nil {
			see(volumes, jobs) // a volume that was made since the last look may be one that stays
		}
		c.left = c.kubectl.Remove(ctx, o.Run)
	}()
	if err := c.kubectl.Create(ctx, manifests.Bytes()); err != nil {
		if ctx.Err() != nil {
			interrupted(volumes)
			return nil
		}
		return err
	}
	began, heard := time.Now(), time.Now()
	for {
		jobs, err := c.kubectl.Jobs(ctx, o.Run)
		switch {
		case ctx.Err() != nil:
			interrupted(volumes)
			return nil
		case err == nil:
			heard = time.Now()
			c.follow(ctx, volumes, jobs, time.Since(began))
		case time.Since(heard) > silence:
			return fmt.Errorf("the cluster gives no answer any more: %w", err)
		}
		if !slices.ContainsFunc(volumes, func(v *classVolume) bool { return !v.ended }) {
			return nil
		}
		_ = kubectl.Pause(ctx) // the next look sees that ctx has ended
	}
}

// interrupted says of volumes why they have no run.
func interrupted(volumes []*classVolume) {
	for _, v := range volumes {
		if !v.ended {
			v.ended, v.why = true, kubectl.Why{What: "interrupted"}
		}
	}
}

// see takes the jobs into their volumes, and says which jobs there are. What a job had once is known
// for good: its pod goes before it does.
func see(volumes []*classVolume, jobs []kubectl.Job) (there map[string]bool) {
	there = map[string]bool{}
	for _, job := range jobs {
		there[job.Name] = true
		for _, v := range volumes {
			if v.job.Name == job.Name {
				job.Node, job.Volume = cmp.Or(job.Node, v.job.Node), cmp.Or(job.Volume, v.job.Volume)
				v.job = job
			}
		}
	}
	return there
}

// follow takes what the cluster says of the jobs into the volumes.
func (c *classCheck) follow(ctx context.Context, volumes []*classVolume, jobs []kubectl.Job, waited time.Duration) {
	there := see(volumes, jobs)
	for _, v := range volumes {
		if v.ended {
			continue
		}
		switch {
		case !there[v.job.Name]:
			v.ended, v.why = true, kubectl.Why{What: "its job is gone: somebody removed it"}
		case v.job.State == kubectl.Ended:
			v.fetched++
			v.ended = c.fetch(ctx, v) || v.fetched == maxFetches
		case v.job.State == kubectl.Waiting && (v.job.Why.Final || waited > c.wait):
			v.ended, v.why = true, v.job.Why
			v.why.What = cmp.Or(v.why.What, fmt.Sprintf("its pod did not begin within %v", c.wait))
		}
		c.tell(v)
	}
}

// tell shows what is under way, and each change once.
func (c *classCheck) tell(v *classVolume) {
	now := map[kubectl.State]string{kubectl.Waiting: "waiting for its pod", kubectl.Measuring: "measuring on " + v.job.Node, kubectl.Ended: "done"}[v.job.State]
	switch {
	case v.ended && len(v.runs) == 0:
		now = "no answer: " + v.why.What
	case v.job.State == kubectl.Waiting && v.job.Why.Do != "":
		now += ": " + v.job.Why.What
	}
	left := c.timeLeft()
	if now != v.told && !c.out.quiet {
		v.told = now
		c.show.observe(runner.Progress{Note: v.name + ": " + now + page.If(v.job.State == kubectl.Measuring, ", at most %v left", left)})
	}
	c.show.observe(runner.Progress{Step: v.name + ": " + now})
}

// timeLeft is how long the checks take at most once their pods run.
func (c *classCheck) timeLeft() (left time.Duration) {
	whole := c.turn * time.Duration(len(c.volumes))
	if c.together {
		whole += c.turn
		left = time.Until(c.pods.Start.Add(whole))
	} else {
		for _, v := range c.volumes {
			switch {
			case v.ended:
			case v.job.State == kubectl.Measuring:
				left += max(0, c.turn-time.Since(v.job.Since))
			default:
				left += c.turn
			}
		}
	}
	return max(left, time.Second).Round(time.Second)
}

// fetch takes the runs out of the log of a pod that has ended, and saves them. It is worth another try
// where the log could not be read.
func (c *classCheck) fetch(ctx context.Context, v *classVolume) (done bool) {
	containers := []string{onlyCheck}
	if c.together {
		containers = []string{aloneCheck, togetherCheck}
	}
	v.why = v.job.Why
	if v.job.Pod == "" {
		return true
	}
	for _, container := range containers {
		run, err := c.runOf(ctx, v.job.Pod, container)
		if err != nil {
			v.why = whyNoRun(v.job, err)
			return !errors.Is(err, errUnread)
		}
		path, err := saveNamed(ctx, filepath.Join(c.dir, strings.TrimPrefix(container, onlyCheck)), run)
		if err != nil {
			fmt.Fprintf(os.Stderr, "storebench: the run of %s is not saved: %s\n", v.name, errorText(err))
			path = ""
		}
		v.runs[container] = compare.NewSource(run, path)
	}
	return true
}

// What can be wrong with a log.
var (
	errNoRun  = errors.New("its log holds no run")
	errUnread = errors.New("its log cannot be read")
)

// runOf is the last run in the log of a container.
func (c *classCheck) runOf(ctx context.Context, pod, container string) (*results.Run, error) {
	log, err := c.kubectl.Log(ctx, pod, container)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnread, err)
	}
	found, err := results.FromLog("the log", bytes.NewReader(log))
	if err != nil || len(found) == 0 {
		return nil, cmp.Or(err, errNoRun)
	}
	last := found[len(found)-1]
	return last.Run, last.Err
}

// lastWord is the error in what a container said last, or the verdict that it begins with.
func lastWord(message string) string {
	lines := strings.Split(message, "\n")
	for _, line := range slices.Backward(lines) {
		if problem, is := strings.CutPrefix(line, "storebench: "); is {
			return problem
		}
	}
	return lines[0]
}

// whyNoRun says why a pod that ended left no run, with what it said last.
func whyNoRun(job kubectl.Job, err error) kubectl.Why {
	said := lastWord(job.Message)
	judged := job.Code == exitPass || job.Code == exitFail || job.Code == exitInconclusive
	switch {
	case job.Why.What != "":
		return job.Why
	case judged && (errors.Is(err, errNoRun) || errors.Is(err, results.ErrTruncated)):
		return kubectl.Why{What: "the cluster cut its log, and the run with it (the pod said: " + said + ")",
			Do: "check this class again; where it happens each time, the kubelet needs a larger containerLogMaxSize"}
	case errors.Is(err, errNoRun) && job.Code == exitUsage:
		return kubectl.Why{What: said, Do: "if its image has another version of storebench, take one of " + tool().Version,
			Final: true, Everywhere: true}
	case errors.Is(err, errNoRun) && said != "":
		return kubectl.Why{What: said}
	}
	return kubectl.Why{What: errorText(err) + page.If(said != "", " (the pod said: %s)", said)}
}
