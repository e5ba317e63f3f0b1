// Package runner runs rounds of probes on a volume. It owns what every run needs: preflight,
// scratch directories, one worker process per round, deadlines, incidents, progress and cleanup.
//
// It does not know what a run is for. A Driver chooses the rounds, and a Policy sets the few
// behaviors that differ between drivers.
package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/results"
)

const (
	// RoundOverhead is the time that a round takes besides measuring: starting a process and a
	// server, and creating and removing streams.
	RoundOverhead = 150 * time.Millisecond
	// CleanupTime is the part of the time limit that is kept for cleanup and the report.
	CleanupTime = 1500 * time.Millisecond
	// MaxStallTimeout is the longest wait for a volume that is slow but still makes progress.
	MaxStallTimeout = 2 * time.Minute

	// gracePeriod is how long a round may overrun the time limit before it is aborted.
	gracePeriod = 2 * time.Second
	// minTimeout is the shortest timeout, which applies when time has run out.
	minTimeout = 300 * time.Millisecond
)

// A Driver decides what a run measures.
type Driver interface {
	// Prepare may add or resize steps. The targets have been inspected, but their free space
	// has not been checked yet.
	Prepare(r *Runner)
	// Schedule calls r.Round for each round that it wants. It is not called if preflight fails.
	Schedule(ctx context.Context, r *Runner)
	// Finish adds the driver's part to the result. It is called even if no round ran.
	Finish(result *results.Run)
}

// Config is the user's input to a Runner.
type Config struct {
	Dir string
	// MemoryDir is for the cluster's servers that have no volume; empty selects one in memory.
	MemoryDir string
	// ServerProgram and ServerVersion identify the cluster's nats-server; empty means the embedded one.
	ServerProgram, ServerVersion string

	// MaxDuration is the time limit of the run, including cleanup.
	MaxDuration time.Duration
	Reserve     Reserve
	// AllowLive permits a volume with a live JetStream store. The run stops if it slows that down.
	AllowLive bool
	// Precondition writes the space that the rounds need before the first of them.
	Precondition bool
	// Observe receives progress events; it may be nil.
	Observe func(Progress)
}

// Policy is a driver's input to a Runner.
type Policy struct {
	// MaxOverrun is how long a round may overrun before it is aborted, and how long the cleanup
	// may take.
	MaxOverrun time.Duration
	// ReportWaits records an incident for a long wait outside the rounds, where no probe measures it.
	ReportWaits bool
	// FinalSync syncs the volume after the last round, to detect failed background writes.
	FinalSync bool

	// ReuseSpace requires free space for the largest step instead of for all steps together.
	ReuseSpace bool
	// LaterCluster provides a memory directory for a cluster that none of the first steps runs.
	LaterCluster bool

	// OpenEnded estimates the remaining time from the time limit instead of the planned rounds.
	OpenEnded bool
	// OneRoundSuffices records no incident for a step that runs out of time after its first round.
	OneRoundSuffices bool
	// ContinueAfterAbort keeps running a step whose round ended with writes in flight.
	ContinueAfterAbort bool
	// Similar, if set, reports whether the rounds of other predict the length of s's first one.
	Similar func(s, other *Step) bool
	// MaxSlices, if set, downsamples each metric to about this many time slices per run.
	MaxSlices int

	Hints Hints
}

// Hints are the remedies that preflight errors suggest.
type Hints struct {
	LiveData    string // if the volume has a live store
	LessSpace   string // flags that reduce the space needed
	NoMemoryDir string // appended if the memory directory is too small
}

// Reserve is the free space that a run leaves on a volume.
type Reserve struct {
	Bytes    int64
	Fraction float64 // of the volume's size; used if Bytes is 0
}

// Progress is one event of a run.
type Progress struct {
	Step      string // with its variant
	Round     int    // from 1
	Rounds    int
	Done      bool          // the round has ended
	Remaining time.Duration // estimated time until the run ends
	Note      string        // a message to print immediately
	Incident  bool          // Note is an incident, which the report repeats
}

// Runner is one run. Drivers use it from the goroutine that calls them.
type Runner struct {
	Config
	Policy
	// Steps become the steps of the result. A driver may add to them.
	Steps []*Step
	// Later is the time that the driver expects for steps that it has not added yet.
	Later time.Duration
	// Deadline is when the time limit expires.
	Deadline time.Time
	// Execute runs one round of a step, in a worker process. Tests of scheduling replace it.
	Execute func(context.Context, *Step) error

	result  *results.Run
	targets []*target // the primary, and then the memory directory if a step runs a cluster
	rounds  int       // completed so far
	halted  error     // why no more rounds may start
	// abortedDirs has, by step name, the directory of the last round if that was aborted.
	abortedDirs map[string]string
}

// New returns a Runner that fills in result. It reads the descriptions of the tool and the host from
// there. The time limit starts now.
func New(c Config, p Policy, steps []*Step, result *results.Run) *Runner {
	now := time.Now()
	result.Schema, result.ID, result.Started, result.MaxDuration = results.Schema, volume.NewRunID("", now), now.UTC(), c.MaxDuration.Seconds()
	r := &Runner{
		Config: c, Policy: p, Steps: steps, Deadline: now.Add(c.MaxDuration),
		result: result, abortedDirs: map[string]string{},
	}
	r.targets = []*target{{role: rolePrimary, dir: c.Dir}}
	if UsesCluster(steps) || p.LaterCluster {
		r.targets = append(r.targets, &target{role: roleMemory, dir: c.MemoryDir})
	}
	r.updateNeeds()
	r.Execute = r.runWorker
	return r
}

// Run performs the run. An error means that there is no result, for example because preflight
// failed or ctx ended before the first round; later failures are incidents in the result. Run
// removes what it wrote even if ctx ends, and returns soon after the deadline whatever the
// volume does: at the latest when a volume that completes no I/O has been found to be hung.
func (r *Runner) Run(ctx context.Context, d Driver) (*results.Run, error) {
	err := r.open(ctx, d)
	switch {
	case err == nil:
		r.measure(ctx, d)
		r.finalSync(ctx)
		r.finalHangCheck(ctx)
		if r.rounds == 0 {
			err = context.Cause(ctx)
		}
	case errors.As(err, new(stalledError)):
		r.addIncident(results.Stalled, "", 0, err)
		err = nil
	}
	r.close(ctx.Err() != nil)
	if err != nil {
		return nil, err
	}
	d.Finish(r.Result())
	return r.result, nil
}

// open inspects the targets, runs preflight and creates the scratch directories.
func (r *Runner) open(ctx context.Context, d Driver) error {
	if err := r.inspectAll(ctx); err != nil {
		return err
	}
	d.Prepare(r)
	r.updateNeeds()
	if err := r.preflight(ctx); err != nil {
		return err
	}
	return r.startSupervisors(ctx)
}

// measure lets the driver run its rounds. A supervisor's alarm cancels them.
func (r *Runner) measure(ctx context.Context, d Driver) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r.awaitBaseline(ctx, cancel, r.watchAll(cancel))
	if r.Precondition {
		r.precondition(ctx)
	}
	d.Schedule(ctx, r)
}

// Result updates the result with the rounds so far and returns it. Drivers may add to it.
func (r *Runner) Result() *results.Run {
	r.result.Ended = time.Now().UTC()
	r.result.Steps = nil
	for _, s := range r.Steps {
		r.result.Steps = append(r.result.Steps, s.Step)
	}
	if r.result.Raft != nil {
		r.result.Raft.Seconds = r.clusterSeconds()
	}
	return r.result
}

// lifetimeMetric names the metric whose rounds span the whole lifetime of a cluster.
const lifetimeMetric = "memory"

// clusterSeconds returns the total lifetime of the run's clusters in seconds.
func (r *Runner) clusterSeconds() float64 {
	total := 0.0
	for step, m := range r.result.Measurements() {
		if step.Raft && m.Metric == lifetimeMetric {
			for _, round := range m.Rounds {
				total += round.Elapsed
			}
		}
	}
	return total
}

// capToDeadline limits a timeout to the remaining time plus the grace period.
func (r *Runner) capToDeadline(timeout time.Duration) time.Duration {
	return max(minTimeout, min(timeout, time.Until(r.Deadline)+gracePeriod))
}

// progress sends p to the observer, with an estimate of the remaining time.
func (r *Runner) progress(p Progress) {
	if r.Observe != nil {
		p.Remaining = r.timeLeft()
		r.Observe(p)
	}
}

// setupFactor estimates the length of a round, with setup and cleanup, relative to its measured time.
const setupFactor = 1.25

// timeLeft estimates how long the run will take from now: the time of the planned rounds that
// remain, or the time until the deadline if the run has no fixed number of rounds.
func (r *Runner) timeLeft() time.Duration {
	remaining := max(0, time.Until(r.Deadline))
	if r.OpenEnded {
		return remaining
	}
	left := r.Later
	for _, s := range r.Steps {
		switch {
		case s.Background || s.Stopped:
		case s.Done == 0 || s.MaxRoundTime == 0:
			left += time.Duration(float64(s.Rounds) * float64(s.Duration+s.Warmup) * setupFactor)
		default:
			left += time.Duration(s.Rounds-s.Done) * s.MaxRoundTime
		}
	}
	return min(left, remaining)
}

// Note adds a caveat to the result and reports whether it is new.
func (r *Runner) Note(format string, args ...any) bool {
	text := fmt.Sprintf(format, args...)
	if slices.Contains(r.result.Notes, text) {
		return false
	}
	r.result.Notes = append(r.result.Notes, text)
	return true
}

// warn adds a caveat that the user may have to act on, and prints it once.
func (r *Runner) warn(format string, args ...any) {
	if r.Note(format, args...) {
		r.progress(Progress{Note: fmt.Sprintf(format, args...)})
	}
}

// addIncident records an incident in the result and reports it to the observer.
func (r *Runner) addIncident(kind results.IncidentKind, step string, round int, cause error) {
	detail := strings.ReplaceAll(cause.Error(), "\n", "; ") // errors.Join uses newlines
	r.result.Incidents = append(r.result.Incidents, results.Incident{
		Kind: kind, Step: step, Round: round, At: time.Now().UTC(), Detail: detail, Frozen: errors.Is(cause, worker.ErrFrozen),
	})
	r.progress(Progress{Step: step, Round: round, Incident: true, Note: strings.TrimPrefix(step+": "+strings.TrimPrefix(detail, step+": "), ": ")})
}
