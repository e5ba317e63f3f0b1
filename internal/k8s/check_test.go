package k8s

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/k8s/manifest"
	"storebench/internal/report"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/testutil/runtest"
)

// fakeCluster runs each job for runTime. The name of a job's class selects its outcome.
type fakeCluster struct {
	t *testing.T
	Kubectl

	mu      sync.Mutex
	jobs    map[string]fakeJob
	maxJobs int
}

type fakeJob struct {
	manifest.Job
	created   time.Time
	overQuota bool
}

const runTime = 20 * time.Second

func (c *fakeCluster) Create(_ context.Context, job manifest.Job) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if job.Class == "denied" {
		return errors.New("admission webhook denied the request")
	}
	for _, other := range c.jobs {
		if job.Node != "" && job.Node == other.Node {
			c.t.Errorf("%s overlaps %s", job.Title(), other.Title())
		}
	}
	c.jobs[job.Object.Name] = fakeJob{job, time.Now(), strings.HasPrefix(job.Class, "quota") && len(c.jobs) > 0}
	c.maxJobs = max(c.maxJobs, len(c.jobs))
	return nil
}

func (c *fakeCluster) Status(ctx context.Context, job manifest.Job) (JobStatus, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, j := JobStatus{Pod: job.Object.Name, Volume: "pv-" + job.Class}, c.jobs[job.Object.Name]
	switch {
	case job.Class == "unreachable":
		return s, errors.New("connection refused")
	case job.Class == "pending":
		s.Problem.Message = "untolerated taint"
	case job.Class == "evicted":
		s.State = Ended
		s.ExitCode = 130
		s.Problem.Message = "the pod was evicted"
	case j.overQuota:
		s.Problem = Problem{Message: "exceeded quota", Permanent: true, OutOfResources: true}
	case job.Class == "hangs", time.Since(j.created) < runTime:
		s.State = Running
	default:
		s.State = Ended
	}
	return s, ctx.Err()
}

func (c *fakeCluster) Log(_ context.Context, pod string) ([]byte, error) {
	threshold := "fsync.p50 < 1s"
	switch {
	case strings.HasSuffix(pod, "slow"):
		threshold = "fsync.p50 < 1us"
	case strings.HasSuffix(pod, "nolog"):
		return nil, nil
	}
	run := runtest.New(c.t, runtest.Repeat(5, runtest.Latencies(runtest.Ops(1000, time.Millisecond))), threshold)
	run.ID = pod
	return report.FileOf(runtest.Complete(run).Whole()).EncodeLog()
}

func (c *fakeCluster) Delete(ctx context.Context, job manifest.Job) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		delete(c.jobs, job.Object.Name)
	}
	return ctx.Err()
}

func TestCheck(t *testing.T) {
	tests := []struct {
		name, classes, nodes string
		parallel             int
		interruptAfter       time.Duration
		status               results.Status
		maxJobs              int
		reasons              map[string]string // of the candidates with a missing result
		note                 string            // in a warning or hint
	}{
		{name: "all pass", classes: "a b", parallel: 1, status: results.Pass, maxJobs: 1, note: "the image has storebench test"},
		{name: "retained volume", classes: "retained", parallel: 1, status: results.Pass, maxJobs: 1, note: "patch pv pv-retained"},
		{name: "unknown reclaim policy", classes: "a", parallel: 1, status: results.Pass, maxJobs: 1, note: "get pv pv-a"},
		{name: "one fails", classes: "a slow", parallel: 1, status: results.Fail, maxJobs: 1},
		{name: "failure outranks a missing result", classes: "nolog slow", parallel: 1, status: results.Fail, maxJobs: 1, reasons: map[string]string{"nolog": "no run"}},
		{name: "missing results", classes: "denied pending hangs unreachable a", parallel: 2, status: results.Inconclusive, maxJobs: 2, reasons: map[string]string{
			"denied": "admission webhook", "pending": "did not start within 1m0s: untolerated taint", "hangs": "did not finish", "unreachable": "connection refused",
		}},
		{name: "evicted with a partial run", classes: "evicted", parallel: 1, status: results.Inconclusive, maxJobs: 1, reasons: map[string]string{"evicted": "was evicted"}},
		{name: "parallelism limit", classes: "a b", nodes: "x y z", parallel: 2, status: results.Pass, maxJobs: 2},
		{name: "one job per node", classes: "a b c", nodes: "x y", parallel: 6, status: results.Pass, maxJobs: 2},
		{name: "quota for one job", classes: "quota1 quota2", parallel: 2, status: results.Pass, maxJobs: 2},
		{name: "interrupted", classes: "a b c", parallel: 1, interruptAfter: runTime * 3 / 2, status: results.Inconclusive, maxJobs: 1, reasons: map[string]string{"b": "interrupted", "c": "interrupted"}},
	}
	// One bubble for all cases, because the pooled zstd decoders cannot move between bubbles.
	synctest.Test(t, func(t *testing.T) {
		for _, test := range tests {
			o := manifest.Options{Classes: strings.Fields(test.classes), Nodes: strings.Fields(test.nodes), Image: "storebench", Size: "1Gi", Deadline: 5 * time.Minute}
			ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(test.interruptAfter, time.Hour))
			cluster, c := runCheck(ctx, t, o, test.parallel)
			cancel()
			if *c.Status != test.status || cluster.maxJobs != test.maxJobs || len(cluster.jobs) > 0 {
				t.Errorf("%s: status %v, up to %d jobs, %d left; want %v, %d, 0", test.name, c.Status, cluster.maxJobs, len(cluster.jobs), test.status, test.maxJobs)
			}
			if want := len(o.Classes) * max(1, len(o.Nodes)); len(c.Candidates) != want {
				t.Errorf("%s: %d candidates, want %d", test.name, len(c.Candidates), want)
			}
			for _, candidate := range c.Candidates {
				if want := test.reasons[candidate.Name]; !strings.Contains(candidate.Reason, want) || want == "" && candidate.Reason != "" {
					t.Errorf("%s: %s has reason %q, want %q", test.name, candidate.Name, candidate.Reason, want)
				}
			}
			if notes := fmt.Sprint(c.Warnings, c.Hints); !strings.Contains(notes, test.note) {
				t.Errorf("%s: warnings and hints %s lack %q", test.name, notes, test.note)
			}
		}
		checkWithHistory(t)
	})
}

// nightCluster returns recorded runs with the given speeds, each on a new volume. Further pods do not start.
type nightCluster struct {
	Kubectl
	t      *testing.T
	speeds []float64
	jobs   int
}

func (c *nightCluster) Create(context.Context, manifest.Job) error {
	c.jobs++
	return nil
}

func (c *nightCluster) Status(context.Context, manifest.Job) (JobStatus, error) {
	if c.jobs > len(c.speeds) {
		return JobStatus{Problem: Problem{Message: "no free volume", Permanent: true}}, nil
	}
	return JobStatus{State: Ended, Pod: "pod", Volume: fmt.Sprint("pv-", c.jobs)}, nil
}

func (c *nightCluster) Log(context.Context, string) ([]byte, error) {
	return report.FileOf(runtest.Night(c.t, "../..", "gp3", c.jobs, c.speeds[c.jobs-1]).Whole()).EncodeLog()
}

func (c *nightCluster) Delete(context.Context, manifest.Job) error { return nil }

// checkWithHistory tests the second run of a class. It is part of TestCheck, whose bubble it needs.
func checkWithHistory(t *testing.T) {
	jobs, err := manifest.Jobs(manifest.Options{Classes: []string{"gp3"}, Image: "storebench", Size: "1Gi", Deadline: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	history := compare.NewHistory([]compare.Entry{compare.NewEntry(runtest.Night(t, "../..", "gp3", 0, 1).Whole(), "")})
	for _, test := range []struct {
		speeds []float64
		want   results.Status
		notes  []string // in the warnings and hints
	}{
		{[]float64{1}, results.Pass, []string{"pv-1"}},
		{[]float64{0.5, 1}, results.Pass, []string{"pv-1", "pv-2"}},
		{[]float64{0.5, 0.5}, results.Fail, nil},
		{[]float64{0.5}, results.Inconclusive, []string{"pv-1", "could not be measured once more: no free volume"}},
	} {
		saved := 0
		check := &Check{
			Cluster: &nightCluster{t: t, speeds: test.speeds}, Jobs: jobs, Parallel: 1, History: history,
			Save: func(context.Context, string, *results.Check) (string, error) {
				saved++
				return "", nil
			},
			Progress: func(string) {}, ErrorText: error.Error,
		}
		check.Run(t.Context())
		c, err := check.Compare()
		if err != nil || *c.Status != test.want || saved != len(test.speeds) {
			t.Fatalf("%v: got %+v, %v with %d saved runs; want %s", test.speeds, c, err, saved, test.want)
		}
		for _, note := range test.notes {
			if notes := fmt.Sprint(c.Warnings, c.Hints); !strings.Contains(notes, note) {
				t.Errorf("%v: warnings and hints %s lack %q", test.speeds, notes, note)
			}
		}
	}
}

func runCheck(ctx context.Context, t *testing.T, o manifest.Options, parallel int) (*fakeCluster, *compare.Comparison) {
	t.Helper()
	jobs, err := manifest.Jobs(o)
	if err != nil {
		t.Fatal(err)
	}
	cluster := &fakeCluster{t: t, jobs: map[string]fakeJob{}}
	check := &Check{
		Cluster: cluster, Jobs: jobs, Parallel: parallel, StartTimeout: time.Minute,
		Classes:  []StorageClass{{Metadata: Metadata{Name: "retained"}, ReclaimPolicy: "Retain"}},
		Tool:     results.Tool{Version: "1.0"},
		Save:     func(_ context.Context, _ string, run *results.Check) (string, error) { return run.Recording().ID, nil },
		Progress: func(string) {}, ErrorText: error.Error,
	}
	check.Run(ctx)
	c, err := check.Compare()
	if err != nil {
		t.Fatal(err)
	}
	return cluster, c
}
