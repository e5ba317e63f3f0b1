package runner

// This file runs the rounds on several volumes at once. Each volume has a member: a worker on its host that runs a
// session with all the guards of a single volume; see member.go. The leader, which is this process, touches no volume.
// It only chooses the next round, and keeps the members in step:
//
//	leader   round ─┐            ┌─ arrived ─┐             ┌─ next round
//	member A        ├─ setup ────┤           ├─ measure ───┤
//	member B        └─ setup ─┘ (waits)      └─ measure ─┘
//
// The hosts need no common clock, because a measurement starts when the leader's message arrives.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
)

// group is one call of Runner.Run with Volumes. Its session has the schedule, and the incidents that concern all
// volumes.
type group struct {
	*session
	members []*member
	inbox   chan memberMessage
	// running are the members that take part in the current round, or in the opening.
	running []*member
	// err is the first error of a member that has no recording, such as one that refused its volume.
	err error
}

// member is the leader's view of the worker of one volume.
type member struct {
	Location
	process   *worker.Process[memberEvent]
	recording results.Recording
	place     *place // nil until the volume has been inspected

	busy    bool // it has not finished its opening or its round
	arrived bool // it waits for the others
	ended   bool
	message string // that it has given for an exchange
	// patience is the number of heartbeats that may still pass without a message.
	patience int
	// lateBeats is the number of heartbeats for which the others have been waiting for it.
	lateBeats    int
	reportedLate bool
}

// memberMessage is a message from a member. closed reports that there will be no more.
type memberMessage struct {
	worker.Message[memberEvent]
	from   *member
	closed bool
}

// errMemberHalted halts the schedule. The member has recorded the cause.
var errMemberHalted = errors.New("the run has ended on one of its volumes")

func newGroup(config Runner, steps []ProbeStep) *group {
	g := &group{session: newSession(config, steps), inbox: make(chan memberMessage)}
	g.execute = g.runEverywhere
	if g.NextAlone != nil {
		g.timeAlone = TimeAlone(steps, 1)
	}
	return g
}

// run implements Runner.Run for several volumes.
func (g *group) run(ctx context.Context) (*Result, error) {
	done := make(chan struct{})
	defer close(done)
	g.startAll(ctx, done)
	g.running = g.members
	g.await(ctx, isBusy)
	if g.err == nil {
		for _, m := range g.members {
			g.crowding = max(g.crowding, float64(m.recording.Colocation.OnMachine())/max(1, m.recording.Host.UsableCPUs()))
		}
		g.deadline = time.Now().Add(g.TimeLimit) // preconditioning does not count
		g.schedule(ctx)
	}
	g.broadcast(memberRequest{End: true})
	g.await(ctx, isRunning)
	if ctx.Err() != nil && !g.result.HasIncident(results.Interrupted) {
		g.haltOutsideRounds(context.Cause(ctx))
	}
	if g.rounds == 0 {
		g.err = cmp.Or(context.Cause(ctx), g.err)
	}
	if g.err != nil {
		return nil, g.err
	}
	return g.recording(), nil
}

func isBusy(m *member) bool    { return m.busy }
func isRunning(m *member) bool { return !m.ended }

// name returns the name of the member's volume.
func (m *member) name() string { return cmp.Or(m.Name, m.recording.Volume.Path, m.Dir) }

// runEverywhere runs a round of s on all volumes at once. The rounds on single volumes follow once every capacity has had its
// first round. The members record their own failures.
func (g *group) runEverywhere(ctx context.Context, s *step) error {
	g.runOn(ctx, g.members, roundRequest{Step: s.Name, Number: s.roundsStarted})
	isPending := func(other *step) bool { return other.Saturates && other.roundsStarted == 0 && !other.stopped }
	if s.Saturates && s.roundsStarted == 1 && !slices.ContainsFunc(g.steps, isPending) {
		g.runAloneRounds(ctx)
	}
	return nil
}

// runOn runs a round on some of the members, and waits for its end.
func (g *group) runOn(ctx context.Context, members []*member, round roundRequest) {
	round.TimeLeft = time.Until(g.deadline)
	g.running = members
	for _, m := range members {
		m.busy = !m.ended
		m.process.Send(memberRequest{Round: &round})
	}
	g.await(ctx, isBusy)
}

func (g *group) broadcast(request memberRequest) {
	for _, m := range g.members {
		m.process.Send(request)
	}
}

// await handles the messages of the members for as long as one of them is pending. That is bounded: a member has a
// deadline for all that it does, and one that falls silent is given up. If ctx ends, the members clean up and end.
func (g *group) await(ctx context.Context, pending func(*member) bool) {
	heartbeats := time.NewTicker(heartbeatInterval)
	defer heartbeats.Stop()
	interrupted := ctx.Done()
	for slices.ContainsFunc(g.members, pending) {
		select {
		case message := <-g.inbox:
			g.handle(message)
		case <-heartbeats.C:
			g.heartbeat()
			g.reportLate()
		case <-interrupted:
			interrupted = nil
			g.releaseAll()
		}
		g.proceedIfAllArrived()
	}
	// The next await may be too short for a heartbeat of its own.
	g.broadcast(memberRequest{})
}

// heartbeat tells the members that the leader is alive, and gives up those that have been silent for too long. Counting
// ticks rather than time keeps a suspended leader from blaming them.
func (g *group) heartbeat() {
	g.broadcast(memberRequest{})
	for _, m := range g.members {
		m.patience--
		if m.patience < 0 && !m.ended {
			g.lose(m, fmt.Errorf("it sent nothing for %v", memberTimeout))
		}
	}
}

// reportLate names the members for which the others have been waiting for some seconds, each only once.
func (g *group) reportLate() {
	const lateAfter = int(5 * time.Second / heartbeatInterval)
	isOnItsWay := func(m *member) bool { return m.busy && !m.arrived }
	// Before an exchange, the members have tasks of different lengths.
	othersWait := slices.ContainsFunc(g.running, func(m *member) bool { return !isOnItsWay(m) && !m.ended && m.message == "" })
	var late []string
	for _, m := range g.running {
		if !othersWait || !isOnItsWay(m) {
			m.lateBeats = 0
			continue
		}
		m.lateBeats++
		if m.lateBeats >= lateAfter && !m.reportedLate {
			m.reportedLate = true
			late = append(late, m.name())
		}
	}
	if late != nil {
		g.progress(Progress{Note: "the other volumes are waiting for " + strings.Join(late, ", ")})
	}
}

// handle applies one message of a member.
func (g *group) handle(message memberMessage) {
	m := message.from
	m.patience = int(memberTimeout / heartbeatInterval)
	event := message.Event
	switch {
	case m.ended:
	case message.closed:
		g.lose(m, m.process.Crashed())
	case message.Err != nil:
		g.end(m)
		g.fail(fmt.Errorf("%s: %w", m.name(), worker.RestoreUsage(message.Err)))
	case message.Done:
		g.end(m)
	case event.Update != nil:
		g.update(m, *event.Update)
	case event.Signal == signalStop:
		g.stopRounds()
	case event.Signal == signalArrived:
		m.arrived = true
		m.place = cmp.Or(m.place, event.Place)
		m.message = event.Message
	case event.Rehearsal != nil:
		g.result.Rehearsal = event.Rehearsal
	case event.Part != nil:
		g.progress(*event.Part)
	case event.Note != nil && g.Observe != nil:
		event.Note.Note = m.name() + ": " + event.Note.Note
		g.progress(*event.Note)
	case event.Live != nil && g.ObserveLive != nil && slices.Index(g.members, m) == g.LiveVolume:
		g.ObserveLive(*event.Live)
	}
}

// update records what a member has done since its last update. If it has failed, the others stop too, because they
// would go on with less load on a backend that they may share.
func (g *group) update(m *member, u memberUpdate) {
	m.busy = false
	m.arrived = false
	rec := u.Recording
	rec.Rounds = append(m.recording.Rounds, rec.Rounds...)
	rec.Alone = append(m.recording.Alone, rec.Alone...)
	rec.Incidents = slices.DeleteFunc(rec.Incidents, func(in results.Incident) bool {
		return in.Kind == results.Interrupted // the leader records that for all
	})
	m.recording = rec
	m.recording.Name = m.name()
	g.collect()

	for _, s := range g.steps {
		if s.Name == u.StoppedStep {
			s.stopped = true
			g.stopRounds()
		}
	}
	if u.Halted {
		g.haltAll()
	}
}

// collect puts the members' recordings into the result.
func (g *group) collect() {
	g.result.Members = nil
	var names []string
	for _, m := range g.members {
		g.result.Members = append(g.result.Members, m.recording)
		names = append(names, m.name())
	}
	slices.Sort(names) // a history then knows the volumes in any order
	g.result.Volume.Path = strings.Join(names, ", ")
}

// proceedIfAllArrived lets the members go on once none of them is still on its way.
func (g *group) proceedIfAllArrived() {
	if slices.ContainsFunc(g.members, func(m *member) bool { return m.busy && !m.arrived }) {
		return
	}
	messages := g.takeMessages()
	for _, m := range g.members {
		if !m.arrived {
			continue
		}
		m.arrived = false
		colocation, err := g.colocationOf(m)
		if err != nil {
			g.fail(err)
			return
		}
		m.process.Send(memberRequest{Signal: signalArrived, Colocation: colocation, Messages: messages})
	}
}

// takeMessages returns what each member has given for an exchange, or nil if none has given anything.
func (g *group) takeMessages() *[]string {
	if !slices.ContainsFunc(g.members, func(m *member) bool { return m.message != "" }) {
		return nil
	}
	var messages []string
	for _, m := range g.members {
		messages = append(messages, m.message)
		m.message = ""
	}
	return &messages
}

// colocationOf counts the other members that use the machine and the file system of m. It returns an error if one of
// them has the same directory.
func (g *group) colocationOf(m *member) (c results.Colocation, _ error) {
	for _, other := range g.members {
		if other == m || other.place == nil {
			continue
		}
		if other.place.Queue == m.place.Queue {
			isInQueue := func(first *member) bool { return first.place != nil && first.place.Queue == m.place.Queue }
			c.Queue = 1 + slices.IndexFunc(g.members, isInQueue)
		}
		if other.place.Directory == m.place.Directory {
			return c, cmderr.Usagef("%s and %s are the same directory: give each server its own", m.name(), other.name())
		}
		if other.place.Kernel == m.place.Kernel {
			c.SameKernel++
		}
		if other.place.sharesDisk(m.place) {
			c.SameDisk++
		}
		if other.place.Machine == m.place.Machine {
			c.SameMachine++
		}
		if other.place.FileSystem == m.place.FileSystem {
			c.SameFileSystem++
		}
	}
	return c, nil
}

// stopRounds cuts the current round short on every volume.
func (g *group) stopRounds() { g.broadcast(memberRequest{Signal: signalStop}) }

// haltAll stops the current round, and prevents further ones.
func (g *group) haltAll() {
	g.halted = cmp.Or(g.halted, errMemberHalted)
	g.stopRounds()
}

// fail ends a run that has no result.
func (g *group) fail(err error) {
	g.err = cmp.Or(g.err, err)
	g.halted = cmp.Or(g.halted, err)
	g.releaseAll()
}

// releaseAll makes the members interrupt what they do, clean up, and end.
func (g *group) releaseAll() {
	for _, m := range g.members {
		m.arrived = false
		m.process.Release()
	}
}

// end notes that m sends nothing more, and ends its process, which for another host is only the connection.
func (g *group) end(m *member) {
	m.ended = true
	m.busy = false
	m.arrived = false
	m.process.Stop(worker.ExitGrace)
}

// anyRoundStarted reports whether the opening of the volumes is over.
func (g *group) anyRoundStarted() bool {
	return slices.ContainsFunc(g.steps, func(s *step) bool { return s.roundsStarted > 0 })
}
