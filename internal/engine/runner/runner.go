// Package runner runs steps on a volume. It owns what every run needs: preflight, scratch directories,
// one worker process per round, deadlines, incidents, progress and cleanup. It does not know what a run
// is for.
package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes/activity"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/sys/volume"
)

const (
	// roundOverhead is the time that a round takes besides measuring: starting a process and a
	// server, and creating and removing streams.
	roundOverhead = 150 * time.Millisecond
	// cleanupTime is the part of the time limit that is kept for cleanup and the report.
	cleanupTime = 1500 * time.Millisecond
	// maxStallTimeout is the longest wait for a volume that is slow but still makes progress.
	maxStallTimeout = 2 * time.Minute
	// gracePeriod is how long a round may overrun the time limit before it is aborted.
	gracePeriod = 2 * time.Second
	// minTimeout is the shortest timeout, which applies when time has run out.
	minTimeout = 300 * time.Millisecond
)

const (
	// DefaultReserveFraction is the part of a volume that stays free, unless the user chooses another Reserve.
	DefaultReserveFraction = 0.05
	// DefaultMaxWait is a Runner.MaxWait that covers another check or benchmark.
	DefaultMaxWait = 10 * time.Minute
)

// Runner configures where and under which conditions steps run.
type Runner struct {
	Dir string
	// Volumes, if set, replaces Dir. Every round then runs on all of them at once.
	Volumes []Location
	// CleanAddress is for the hints of a member, which the user follows on the leader's machine.
	CleanAddress CleanAddress
	// MemoryDir is for the cluster's servers that have no volume; empty selects one in memory.
	MemoryDir string
	Server    Server
	Reserve   Reserve
	// AllowLive permits a volume with a live JetStream store. The run stops if it slows that down.
	AllowLive bool
	// NeedsIdleHost refuses a host on which a nats-server runs, wherever that stores.
	NeedsIdleHost bool
	// SkipLiveSearch skips the search for live data, because an earlier run on Dir found none.
	SkipLiveSearch bool
	// Precondition writes the space that the rounds need before the first of them.
	Precondition bool

	// MaxWait is how long the run waits for the same user's other runs on its file system before it gives up. The
	// wait does not count toward TimeLimit. With 0, the run ignores the others.
	MaxWait time.Duration
	// TimeLimit bounds the run, including cleanup.
	TimeLimit time.Duration
	// Soak makes the run an endurance test, which repeats the rounds until the time limit. It also continues
	// after an aborted round: a simulated failover on a volume without burst credit leaves thousands of writes
	// in flight.
	Soak bool
	// FinalTime is the part of TimeLimit that a soak keeps for its Final steps.
	FinalTime time.Duration
	// Failed, if set, is called before each round with the recording so far. A certain failure ends the run.
	// If a step only seems to fail, Failed names it as the suspect, and its remaining rounds run first.
	Failed func(*Result) (certain bool, suspect string)
	// Undecided, if set, is called after the planned rounds, and returns the steps that need another round.
	// That repeats until it returns no step or time runs out.
	Undecided func(*Result) (steps []string)
	// NextAlone, if set, is called once every step that Saturates has had a round on all Volumes. It returns the rounds that
	// are still needed on one of them alone. That repeats after each of those.
	NextAlone func(*Result) []AloneRound
	// Observe receives progress events; it may be nil.
	Observe func(Progress)
	// ObserveLive receives the rate and latency of the running round about every second. It may be nil. It must not
	// block, and may be called concurrently with Observe.
	ObserveLive func(activity.Reading)
	// LiveVolume is the index of the one of Volumes whose readings ObserveLive receives.
	LiveVolume int

	// These are copied to the recording.
	Tool        results.Tool
	Host        system.Host
	Labels      map[string]string
	Command     string
	Notes       []string
	Assumptions []string
}

// Server is the nats-server binary of the test cluster. The zero value is the embedded one.
type Server struct{ Program, Version string }

// IsEmbedded reports whether s is the nats-server that is built into storebench.
func (s Server) IsEmbedded() bool { return s.Program == "" }

// Reserve is the free space that a run leaves on a volume.
type Reserve struct {
	Bytes    int64
	Fraction float64 // of the volume's size; used if Bytes is 0
}

// On returns the bytes that stay free on v.
func (r Reserve) On(v system.Volume) int64 {
	return cmp.Or(r.Bytes, int64(r.Fraction*float64(v.SizeBytes)))
}

// Result is what a call of Runner.Run has measured.
type Result struct {
	results.Recording
	// Members has the recording of each of Runner.Volumes. Recording then has only what concerns all of them.
	Members []results.Recording
	// Rehearsal is set if a step has rehearsed with real servers.
	Rehearsal *measure.Rehearsal
}

// Progress is one event of a run.
type Progress struct {
	Step      string
	Round     int // from 1
	Rounds    int
	Done      bool          // the round has ended
	Remaining time.Duration // estimated time until the run ends
	RoundTime time.Duration // the part of Remaining that the round takes which is starting, or 0 if that is unknown
	Note      string        // a message to print immediately
	Incident  bool          // Note is an incident, which the report repeats
}

// Run runs the steps, and returns their rounds and incidents. An error means that there is no result, for
// example because preflight failed or ctx ended before the first round. Run removes what it wrote even if
// ctx ends, and returns soon after the time limit whatever the volume does: at the latest when a volume
// that completes no I/O has been found to be hung.
func (r Runner) Run(ctx context.Context, steps []ProbeStep) (*Result, error) {
	if len(r.Volumes) > 0 {
		return newGroup(r, steps).run(ctx)
	}
	return r.runAlone(ctx, func() (*Result, error) { return newSession(r, steps).run(ctx) })
}

// session is one call of Runner.Run.
type session struct {
	Runner
	steps    []*step
	deadline time.Time // when the time limit expires
	// execute runs one round of a step, in a worker process. Tests of scheduling replace it.
	execute func(context.Context, *step) error
	// leader schedules the rounds if this is one of several volumes. Otherwise it is nil.
	leader *leaderLink
	index  int // of the volume among those

	result  *Result
	targets []*target // the primary, and then the memory directory if a step runs a cluster
	rounds  int       // completed so far
	halted  error     // why no more rounds may start
	// timeAlone is the time of the rounds on single volumes that are expected, and have not begun.
	timeAlone time.Duration
	// crowding is the most volumes per CPU on any machine of the run, or 0 for a single volume.
	crowding float64
	// memoryEstimate describes the steps as requested, before they were fitted to the machine.
	memoryEstimate memoryEstimate
	// abortedDirs are the directories of the rounds that did not end normally. Later rounds remove them.
	abortedDirs []string
}

// newSession returns a session whose time limit starts now.
func newSession(config Runner, steps []ProbeStep) *session {
	now := time.Now()
	r := &session{
		Runner: config, steps: newSteps(steps), deadline: now.Add(config.TimeLimit),
		targets: []*target{{role: rolePrimary, dir: config.Dir}},
		result: &Result{Recording: results.Recording{
			ID: volume.NewRunID("", now), Started: now.UTC(),
			Tool: config.Tool, Host: config.Host, Labels: config.Labels, Notes: slices.Clone(config.Notes),
			Assumptions: config.Assumptions, Command: config.Command,
		}},
	}
	if slices.ContainsFunc(r.steps, (*step).runsCluster) {
		r.targets = append(r.targets, &target{role: roleMemory, dir: config.MemoryDir})
	}
	r.execute = r.runWorker
	return r
}

// run implements Runner.Run. A volume that hangs before the first round still gets a recording, whose
// incident gives it a verdict.
func (r *session) run(ctx context.Context) (*Result, error) {
	err := r.open(ctx)
	switch {
	case err == nil:
		r.measure(ctx)
		r.finalSync(ctx)
		r.finalHangCheck(ctx)
		if r.rounds == 0 {
			err = context.Cause(ctx) // an interruption before the first round leaves no result
		}
	case errors.As(err, new(stalledError)):
		r.addIncidentOutsideRounds(results.Stalled, err)
		err = nil
	}
	interrupted := ctx.Err() != nil
	r.close(interrupted)
	if err != nil {
		return nil, err
	}
	return r.recording(), nil
}

// open inspects the targets, runs preflight and creates the scratch directories.
func (r *session) open(ctx context.Context) error {
	if err := r.inspectAll(ctx); err != nil {
		return err
	}
	if r.leader != nil {
		r.result.Colocation = r.leader.introduce(ctx, r.primary())
	}
	if err := r.preflight(ctx); err != nil {
		return err
	}
	return r.startSupervisors(ctx)
}

// measure runs the rounds. They are canceled if a supervisor reports a problem; see watch.
func (r *session) measure(ctx context.Context) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	baselineKnown := r.watchAll(cancel)
	r.awaitBaseline(ctx, cancel, baselineKnown)
	if r.leader != nil {
		r.follow(ctx)
		return
	}
	if r.Precondition {
		r.precondition(ctx)
	}
	r.schedule(ctx)
}

// recording brings the result up to date and returns it.
func (r *session) recording() *Result {
	r.result.Ended = time.Now().UTC()
	r.result.Steps = nil
	for _, s := range r.steps {
		described := s.Describe()
		described.PeakMemory = s.peakMemory
		r.result.Steps = append(r.result.Steps, described)
	}
	return r.result
}

// maxOverrun returns how long a round may overrun before it is aborted, and how long the cleanup may take.
func (r *session) maxOverrun() time.Duration {
	if r.Soak {
		return maxStallTimeout
	}
	return worker.StallTimeout
}

// capToDeadline limits a timeout to the remaining time plus the grace period, but not below minTimeout.
func (r *session) capToDeadline(timeout time.Duration) time.Duration {
	remaining := time.Until(r.deadline) + gracePeriod
	capped := min(timeout, remaining)
	return max(capped, minTimeout)
}

// progress sends p to the observer, with an estimate of the remaining time.
func (r *session) progress(p Progress) {
	if r.Observe != nil {
		p.Remaining = r.timeLeft(p)
		r.Observe(p)
	}
}

// timeLeft estimates the time from the event p until the run ends. A run needs the time of its remaining rounds,
// including the round that p starts. A soak repeats its rounds until only FinalTime is left.
func (r *session) timeLeft(p Progress) time.Duration {
	untilDeadline := max(0, time.Until(r.deadline))
	planned := r.timeAlone + p.RoundTime
	for _, s := range r.steps {
		if s.stopped || r.Soak && !s.Final {
			continue
		}
		for round := s.roundsStarted + 1; round <= s.Rounds; round++ {
			planned += s.expectedTime(round, r.crowding)
		}
	}
	if r.Soak {
		planned = max(planned, untilDeadline-r.FinalTime)
	}
	return min(planned, untilDeadline)
}

// note adds a caveat to the result and reports whether it is new.
func (r *session) note(format string, args ...any) bool {
	text := fmt.Sprintf(format, args...)
	if slices.Contains(r.result.Notes, text) {
		return false
	}
	r.result.Notes = append(r.result.Notes, text)
	return true
}

// warn adds a caveat that the user may have to act on, and prints it once.
func (r *session) warn(format string, args ...any) {
	if r.note(format, args...) {
		r.progress(Progress{Note: fmt.Sprintf(format, args...)})
	}
}
