package k8s

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/k8s/manifest"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/testutil/runtest"
)

// serverCluster starts the pod of server N after N polls, unless status gives it another status.
type serverCluster struct {
	Kubectl
	nodes   []string                                  // of each server
	status  func(server int, checked bool) *JobStatus // nil for a healthy pod
	refused int                                       // the server whose job cannot be created

	mu      sync.Mutex
	polls   map[string]int // of each job that exists
	checked bool
}

func (c *serverCluster) Create(_ context.Context, job manifest.Job) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if job.Server == c.refused {
		return errors.New("exceeded quota")
	}
	c.polls[job.Object.Name] = 0
	return nil
}

func (c *serverCluster) Status(ctx context.Context, job manifest.Job) (JobStatus, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	polls, exists := c.polls[job.Object.Name]
	if !exists {
		return JobStatus{State: Ended}, nil
	}
	c.polls[job.Object.Name]++
	if s := c.status(job.Server, c.checked); s != nil {
		return *s, nil
	}
	if polls < job.Server {
		return JobStatus{}, ctx.Err()
	}
	pod := fmt.Sprint("pod-", job.Server)
	return JobStatus{State: Running, Pod: pod, Node: c.nodes[job.Server-1], Volume: "pv-" + pod}, ctx.Err()
}

func (c *serverCluster) Delete(ctx context.Context, job manifest.Job) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		delete(c.polls, job.Object.Name)
	}
	return ctx.Err()
}

// serverCase is a check of one class with three servers.
type serverCase struct {
	name     string
	nodes    string     // of the pods
	refused  int        // the server whose job cannot be created
	second   *JobStatus // of the second pod from the start
	lost     *JobStatus // of the second pod after the check
	checkErr error
	hangs    bool // the check ends only when it is interrupted

	volumes string // the names that the check gets; empty if it must not run
	status  results.Status
	output  []string // in the reason, the fix, the warnings or the hints
}

var serverCases = []serverCase{
	{name: "three nodes", nodes: "x y z", volumes: "x y z", status: results.Pass, output: []string{"get pv pv-pod-1 pv-pod-2 pv-pod-3"}},
	{name: "two nodes", nodes: "x y x", volumes: "x/1 y x/3", status: results.Pass, output: []string{"ran on only 2 nodes"}},
	{name: "no third job", nodes: "x y z", refused: 3, status: results.Inconclusive, output: []string{"exceeded quota"}},
	{name: "pending", nodes: "x y z", second: &JobStatus{Problem: Problem{Message: "Insufficient cpu"}}, status: results.Inconclusive,
		output: []string{"server 2 of 3: the pod did not start within 1m0s: Insufficient cpu"}},
	{name: "older image", nodes: "x y z", status: results.Inconclusive, output: []string{`unknown command "hold"`, "different version of storebench, use 1.0"},
		second: &JobStatus{State: Ended, ExitCode: exitUsage, Message: `storebench: unknown command "hold"`}},
	{name: "ended silently", nodes: "x y z", second: &JobStatus{State: Ended}, status: results.Inconclusive, output: []string{"ended with exit code 0"}},
	{name: "evicted during the check", nodes: "x y z", lost: &JobStatus{State: Ended, Problem: Problem{Message: "Evicted: low on memory"}},
		volumes: "x y z", status: results.Inconclusive, output: []string{"server 2 of 3: Evicted: low on memory"}},
	{name: "volume not writable", nodes: "x y z", checkErr: errors.New("y: mkdir /data/a: permission denied"),
		volumes: "x y z", status: results.Inconclusive, output: []string{"y: mkdir", "may ignore fsGroup"}},
	{name: "interrupted", nodes: "x y z", hangs: true, volumes: "x y z", status: results.Inconclusive, output: []string{"interrupted"}},
}

func TestServers(t *testing.T) {
	for _, test := range serverCases {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, volumes := test.run(t)
				if *c.Status != test.status || len(c.Candidates) != 1 || volumes != test.volumes {
					t.Fatalf("%v for %d candidates after a check of %q; want %v for one, and %q",
						c.Status, len(c.Candidates), volumes, test.status, test.volumes)
				}
				output := fmt.Sprint(c.Candidates[0].Reason, c.Candidates[0].Fix, c.Warnings, c.Hints)
				for _, want := range test.output {
					if !strings.Contains(output, want) {
						t.Errorf("%q lacks %q", output, want)
					}
				}
			})
		})
	}
}

// run runs the case, and returns its ranking and the names of the volumes that were checked.
func (test serverCase) run(t *testing.T) (*compare.Comparison, string) {
	jobs, err := manifest.Jobs(manifest.Options{Classes: []string{"rbd"}, Servers: 3, Image: "storebench", Size: "1Gi", Deadline: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	cluster := &serverCluster{nodes: strings.Fields(test.nodes), refused: test.refused, polls: map[string]int{}}
	cluster.Flags = []string{"--namespace=n"}
	cluster.status = func(server int, checked bool) *JobStatus {
		switch {
		case server != 2:
			return nil
		case checked:
			return test.lost
		}
		return test.second
	}
	var names []string
	check := &Check{
		Cluster: cluster, Jobs: jobs, Parallel: 1, StartTimeout: time.Minute, Tool: results.Tool{Version: "1.0"},
		Save:     func(_ context.Context, _ string, run *results.Check) (string, error) { return run.Recording().ID, nil },
		Progress: func(string) {}, ErrorText: error.Error,
	}
	check.CheckTogether = func(ctx context.Context, flags []string, volumes []runner.Location) (*results.Check, error) {
		cluster.checked = true
		for i, v := range volumes {
			names = append(names, v.Name)
			want := fmt.Sprintf("kubectl --namespace=n exec -i pod-%d -c storebench -- /proc/1/exe", i+1)
			if got := strings.Join(v.Command, " "); got != want || v.Dir != "/data" || !slices.Contains(flags, "storage-class=rbd") {
				t.Errorf("the check runs %q on %s with %q, want %q on /data with the class", got, v.Dir, flags, want)
			}
		}
		if test.hangs {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		run := runtest.Complete(runtest.New(t, runtest.Repeat(5, runtest.Latencies(runtest.Ops(1000, time.Millisecond))), "fsync.p50 < 1s"))
		if test.lost != nil {
			run.Incidents = []results.Incident{{Kind: results.Interrupted}}
		}
		return run.Whole(), test.checkErr
	}
	ctx, interrupt := context.WithTimeout(t.Context(), 30*time.Minute)
	defer interrupt()
	check.Run(ctx)
	if len(cluster.polls) > 0 {
		t.Errorf("jobs were left: %v", cluster.polls)
	}
	c, err := check.Compare()
	if err != nil {
		t.Fatal(err)
	}
	return c, strings.Join(names, " ")
}

func TestExecPermission(t *testing.T) {
	k := Kubectl{fake: func(_ []byte, args []string) ([]byte, error) {
		if slices.Contains(args, "--subresource=exec") {
			return nil, commandError{"exit status 1"}
		}
		return nil, nil
	}}
	if err := k.CheckPermissions(t.Context(), 1); err != nil {
		t.Errorf("one server: %v", err)
	}
	if err := k.CheckPermissions(t.Context(), 3); !errors.Is(err, ErrForbidden) || !strings.Contains(err.Error(), "create pods/exec") {
		t.Errorf("three servers: %v, want an error about exec", err)
	}
}
