package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"storebench/internal/sys/volume"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// The engine's own times. All of them lie inside the run's budget, but for
// closing, which comes after it at the worst.
const (
	// silence is how long a round may take beyond its own time before the
	// volume counts as stalled: after 10 s a Raft leader counts its quorum as
	// lost (lostQuorumInterval in nats-server's raft.go).
	silence = 10 * time.Second
	// overhead is what a round costs besides its measuring time: a process, a
	// server, its streams and their removal.
	overhead = 150 * time.Millisecond
	// closing is what is kept of the budget for the end of the run: the keeper,
	// the removal of the scratch directory, the report.
	closing = 1500 * time.Millisecond
	// overtime is how long a round that has begun may go on after the budget,
	// so that a volume that hangs near the end is told from one that is slow.
	overtime = 2 * time.Second
	// answerWait is how long a volume has to show that it answers when a round was
	// ended by the end of the budget.
	answerWait = time.Second
	// afterInterrupt is how long somebody who has ended the run waits for the removal of its files.
	afterInterrupt = 2 * time.Second
	// spentClosing bounds the removal on a volume that gave no answer when the
	// budget is already spent, and spentGrace each wait for a process's end.
	spentClosing = 700 * time.Millisecond
	spentGrace   = 300 * time.Millisecond
	// watchInterval is how often the keeper reads the free space, and
	// canaryInterval how often beside live data, with an fsync of the canary.
	watchInterval  = 200 * time.Millisecond
	canaryInterval = 50 * time.Millisecond
)

// Request is one run as asked for.
type Request struct {
	Options
	Dir     string
	Reserve Reserve
	Labels  map[string]string
	Seed    uint64
	Tool    results.Tool
	Host    results.Host
	// StartAt is when measuring is to begin, for runs that are to begin together; the zero
	// value is at once. The budget counts from then.
	StartAt time.Time
	// SlotsSource says whose I/O slots are judged, such as "--io-semaphore".
	SlotsSource string
	Notes       []string // caveats known before the run
	Wanted      string   // the workload that the user asks about, in words
	// PowerCuts is what they have shown of the volume; nil where nothing is known.
	PowerCuts *system.Persistence
	// Observe is told what happens; it may be nil.
	Observe func(Progress)
}

// Reserve is the room on the volume that is never touched.
type Reserve struct {
	Bytes int64
	Share float64 // of the volume; used when Bytes is 0
}

// Progress is one thing that happened in a run.
type Progress struct {
	Step     string // with its variant
	Round    int    // from 1
	Rounds   int
	Done     bool          // the round has ended
	Left     time.Duration // estimated time until the run ends
	Note     string        // something the user must see at once
	Incident bool          // Note is an incident, which the report repeats
}

var (
	errReserve = errors.New("the reserve of free space was reached")
	errFull    = errors.New("a write found no free space")
	errHurting = errors.New("the canary beside live data slowed down")
)

// Run checks the volume below req.Dir and returns all that was measured. An
// error means that there is no run to judge, as when the user ends it before its first round;
// whatever goes wrong later stands in the run as an incident. Run removes what it wrote, also
// when ctx ends, and returns within the budget and a few seconds whatever the volume does.
func Run(ctx context.Context, req Request) (*results.Run, error) {
	plan, profile, err := req.prepare()
	if err != nil {
		return nil, err
	}
	e := newEngine(req, plan, profile)
	if req.Baseline != nil {
		if err := req.Baseline.Fits(e.run); err != nil {
			return nil, usage(err)
		}
	}
	var stalled stalledError
	err = e.enter(ctx)
	switch {
	case err == nil:
		e.measure(ctx)
		e.settle(ctx)
		if e.done == 0 {
			err = context.Cause(ctx)
		}
	case errors.As(err, &stalled):
		e.incident(results.Stalled, "", 0, err)
		err = nil
	}
	e.ended = ctx.Err() != nil
	e.close()
	if err != nil {
		return nil, err
	}
	return e.end(), nil
}

// enter looks at every ground, decides whether the run may write there, and takes
// the locks.
func (e *engine) enter(ctx context.Context) error {
	if err := e.look(ctx); err != nil {
		return err
	}
	e.fit()
	if err := e.admit(ctx); err != nil {
		return err
	}
	return e.lock(ctx)
}

// prepare checks what is asked and plans it. It returns the profile with what its limits
// and figures left out. A benchmark's profile takes the place of the one that it was given,
// whose workload it keeps.
func (req *Request) prepare() (*plan, profiles.Profile, error) {
	if req.Bench != nil {
		plan, err := planBench(&req.Options)
		full := *req.Profile
		full.Limits = []profiles.Limit{}
		return plan, full, err
	}
	if err := req.Profile.Validate(); err != nil {
		return nil, profiles.Profile{}, usagef("profile %s: %w", req.Profile.Name, err)
	}
	full := *req.Profile
	full.Changed = full.Changed || req.asksOtherwise()
	var err error
	if full.Limits, err = CheckLimits(full.Limits); err != nil {
		return nil, full, err
	}
	if full.Figures, err = CheckFigures(full.Figures); err != nil {
		return nil, full, err
	}
	if req.Plan {
		plan, err := planSearch(&req.Options, full.Limits)
		full.Figures = nil
		return plan, full, err
	}
	plan, err := newPlan(req.Options)
	if err == nil && full.Workload.Stored > 0 {
		err = plan.tests(&full, "store")
	}
	return plan, full, err
}

// engine is one run under way.
type engine struct {
	req      Request
	plan     *plan
	run      *results.Run
	deadline time.Time
	grounds  []*ground // the volume's first
	rand     *rand.Rand
	// halted says why no further round may start; nil while it may.
	halted error
	// certain is a failure that no further round can take back; nil while there is none. stop then ends
	// the rounds; it is nil where all of them are wanted.
	certain *results.Finding
	stop    context.CancelCauseFunc
	ended   bool // by the user
	done    int  // rounds
	total   int
	// perform does one round of a step: work, or a simulated one.
	perform func(ctx context.Context, s *plannedStep) error
}

func newEngine(req Request, p *plan, profile profiles.Profile) *engine {
	now := time.Now()
	budget := req.Budget
	if budget <= 0 {
		budget = time.Duration(req.Profile.Budget)
	}
	e := &engine{
		req: req, plan: p, deadline: now.Add(budget), grounds: groundsOf(req, p),
		rand: rand.New(rand.NewPCG(req.Seed, 1)),
	}
	slots := results.Slots{Source: req.SlotsSource, Version: req.Judged}
	if p.bench == nil {
		slots.Judged = p.slots(req.Options)
	}
	profile.Workload.Groups = profile.Workload.RaftGroups() // a document has the number
	e.run = &results.Run{
		Schema: results.Schema, Tool: req.Tool, StartAt: req.StartAt, Started: now.UTC(), Seed: req.Seed, Labels: req.Labels,
		ID:   volume.NewRunID("", now),
		Host: req.Host, Profile: profile, Wanted: req.Wanted, Budget: budget.Seconds(), Slots: slots, Skipped: p.skipped, Needless: p.needless,
		Bench: p.bench, Plan: p.search, Needs: req.Needs, Incidents: p.incidents, Notes: slices.Concat(req.Notes, p.notes),
	}
	for _, s := range p.steps {
		e.total += s.Rounds
	}
	e.perform = e.work
	return e
}

// end is the run with what has become of its steps.
func (e *engine) end() *results.Run {
	e.run.Ended = time.Now().UTC()
	e.run.Steps = nil
	for _, s := range e.plan.steps {
		e.run.Steps = append(e.run.Steps, s.Step)
	}
	if e.run.Raft != nil {
		e.run.Raft.Seconds = e.raftSeconds()
	}
	if e.plan.bench != nil {
		e.nameMetrics()
	}
	return e.run
}

// livedMetric is measured once in each round of a Raft group, over all of its life.
const livedMetric = "memory"

// raftSeconds is how long the run's Raft groups lived in all.
func (e *engine) raftSeconds() float64 {
	total := 0.0
	for step, m := range e.run.Measurements() {
		if step.Raft && m.Metric == livedMetric {
			for _, r := range m.Rounds {
				total += r.Elapsed
			}
		}
	}
	return total
}

func (e *engine) tell(p Progress) {
	if e.req.Observe != nil {
		p.Left = e.timeLeft()
		e.req.Observe(p)
	}
}

// timeLeft estimates how long the run will take from now: the time of the planned rounds that
// remain, or the rest of the budget if the run has no fixed number of rounds or has exceeded it.
func (e *engine) timeLeft() time.Duration {
	budget := max(0, time.Until(e.deadline))
	if e.req.Plan || e.run.Profile.Steady {
		return budget
	}
	var left time.Duration
	for _, s := range e.plan.steps {
		switch {
		case s.Beside || s.stopped:
		case s.done > s.Rounds:
			return budget
		case s.done == 0 || s.longest == 0:
			left += time.Duration(float64(s.Rounds) * float64(s.Duration+s.Warmup) * setupFactor)
		default:
			left += time.Duration(s.Rounds-s.done) * s.longest
		}
	}
	return min(left, budget)
}

// setupFactor estimates the length of a round, with setup and cleanup, relative to its measured time.
const setupFactor = 1.25

// record adds a caveat to the result file and reports whether it is new.
func (e *engine) record(format string, args ...any) bool {
	text := fmt.Sprintf(format, args...)
	if slices.Contains(e.run.Notes, text) {
		return false
	}
	e.run.Notes = append(e.run.Notes, text)
	return true
}

// note records a caveat that the user may have to act on, and prints it once.
func (e *engine) note(format string, args ...any) {
	if e.record(format, args...) {
		e.tell(Progress{Note: fmt.Sprintf(format, args...)})
	}
}

func (e *engine) incident(kind results.IncidentKind, step string, round int, why error) {
	detail := strings.ReplaceAll(why.Error(), "\n", "; ") // as errors.Join parts them
	e.run.Incidents = append(e.run.Incidents, results.Incident{
		Kind: kind, Step: step, Round: round, At: time.Now().UTC(), Detail: detail, Target: targetOf(why), Frozen: errors.Is(why, errFrozen),
	})
	e.tell(Progress{Step: step, Round: round, Incident: true, Note: strings.TrimPrefix(step+": "+strings.TrimPrefix(detail, step+": "), ": ")})
}

// asUserError turns a worker's error into one that a caller can tell apart.
func asUserError(err error) error {
	var we *workerError
	if !errors.As(err, &we) {
		return err
	}
	if we.Kind == kindUsage {
		return usage(we)
	}
	return err
}

// within is wait, or what is left of the budget and its overtime if that is
// less.
func (e *engine) within(wait time.Duration) time.Duration {
	return max(spentGrace, min(wait, time.Until(e.deadline)+overtime))
}

// clear removes a leftover. One that is still locked may be let go meanwhile.
func clear(ctx context.Context, old volume.Leftover, asked volume.Asked, wait time.Duration) error {
	t := clearTask{Scratch: old.Path, Asked: asked, Wait: wait - 200*time.Millisecond}
	err := call(ctx, "clear", task{Clear: &t}, wait, func(event) {})
	if err != nil && old.Locked {
		return errors.New(held(old))
	}
	return err
}

// merge adds a round's measurements to the step's.
func (s *plannedStep) merge(measured []measure.Measurement) {
	for _, m := range measured {
		maps.DeleteFunc(m.Labels, func(name, value string) bool { return s.Labels[name] == value })
		i := slices.IndexFunc(s.Measurements, func(have measure.Measurement) bool {
			return have.Metric == m.Metric && maps.Equal(have.Labels, m.Labels)
		})
		if i < 0 {
			s.Measurements = append(s.Measurements, m)
			continue
		}
		have := &s.Measurements[i]
		have.Rounds = append(have.Rounds, m.Rounds...)
		for _, w := range m.Warnings {
			if !slices.Contains(have.Warnings, w) {
				have.Warnings = append(have.Warnings, w)
			}
		}
	}
}
