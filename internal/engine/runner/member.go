package runner

// This file is the side of one volume in a run on several; see group.go.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes/activity"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/sys/host"
	"storebench/internal/sys/sampling"
	"storebench/internal/sys/volume"
)

// A connection to another host can break without an error, so both sides keep sending empty messages.
const (
	heartbeatInterval = time.Second
	// memberTimeout is the silence after which the leader gives up a member.
	memberTimeout = worker.StallTimeout
	// leaderTimeout is the silence after which a member exits. Its supervisors then remove the scratch directories.
	leaderTimeout = 3 * memberTimeout
)

// roundSignal keeps the volumes in step. A member sends it about itself, and the leader passes it on to all.
type roundSignal string

const (
	// signalArrived marks a meeting point. The leader passes it on once it has it from every member.
	signalArrived roundSignal = "arrived"
	// signalStop ends the current round early.
	signalStop roundSignal = "stop"
)

// memberRequest is a message from the leader. An empty one is a heartbeat.
type memberRequest struct {
	Round      *roundRequest      `json:",omitempty"`
	End        bool               `json:",omitempty"` // there are no more rounds
	Signal     roundSignal        `json:",omitempty"`
	Colocation results.Colocation `json:",omitzero"`  // comes with signalArrived
	Messages   *[]string          `json:",omitempty"` // of all members, if the meeting point is an exchange
}

// roundRequest starts a round.
type roundRequest struct {
	Step     string
	Number   int  // from 1
	Alone    bool // the other volumes are idle
	TimeLeft time.Duration
}

// memberEvent is a message to the leader. An empty one is a heartbeat.
type memberEvent struct {
	Update    *memberUpdate      `json:",omitempty"`
	Signal    roundSignal        `json:",omitempty"`
	Place     *place             `json:",omitempty"` // comes with the first signalArrived
	Message   string             `json:",omitempty"` // comes with the signalArrived of an exchange
	Note      *Progress          `json:",omitempty"`
	Part      *Progress          `json:",omitempty"` // of the running round
	Rehearsal *measure.Rehearsal `json:",omitempty"`
	Live      *activity.Reading  `json:",omitempty"`
}

// memberUpdate ends the opening of a volume, a round or the session.
type memberUpdate struct {
	// Recording has only the rounds since the previous update.
	Recording   results.Recording
	StoppedStep string // the step of the round, if it can have no more rounds
	Halted      bool   // no step can have more rounds
}

// place has values that are equal for two volumes if they have that part in common.
type place struct {
	Kernel, Machine, Queue, FileSystem, Directory string
	Disks                                         []string // as the kernel names them
}

// sharesDisk reports whether two volumes have a disk in common.
func (p *place) sharesDisk(other *place) bool {
	isOthers := func(disk string) bool { return slices.Contains(other.Disks, disk) }
	return p.Kernel == other.Kernel && slices.ContainsFunc(p.Disks, isOthers)
}

// placeOf returns the place of an inspected target.
func placeOf(t *target) *place {
	kernel := volume.BootID()
	fileSystem := fmt.Sprint(kernel, " ", cmp.Or(t.Facts.Device.Number, fmt.Sprint(t.ID.Device)))
	p := &place{
		Kernel:     kernel,
		Machine:    kernel + volume.PIDNamespace(), // a container has its own CPUs, memory and /dev/shm
		Queue:      fileSystem,
		FileSystem: fileSystem,
		Directory:  fmt.Sprint(kernel, " ", t.ID),
		Disks:      t.Facts.DiskNames(),
	}
	if system.IsNetwork(t.Facts.FileSystem) { // several hosts may mount one export, which shows only in its size
		p.FileSystem = fmt.Sprint(t.Facts.FileSystem, " ", t.Facts.SizeBytes)
	}
	return p
}

// memberConfig is what a member runs. It travels as gob, which keeps the types of the probes and omits the functions
// of the Runner.
type memberConfig struct {
	RunID  string
	Index  int // in the leader's Runner.Volumes
	Runner Runner
	Steps  []ProbeStep
}

// newMemberInput returns the encoded memberConfig of a volume of the leader's session.
func newMemberInput(leader *session, index int) ([]byte, error) {
	l := leader.Volumes[index]
	config := memberConfig{RunID: leader.result.ID, Index: index, Runner: leader.Runner}
	if l.ssh != nil {
		config.Runner.Server.Program = l.ssh.server
	}
	config.Runner.Dir = l.Dir
	config.Runner.CleanAddress = l.cleanAddress()
	config.Runner.Volumes = nil
	// The leader's recording has these for all volumes.
	config.Runner.Labels = nil
	config.Runner.Command = ""
	config.Runner.Notes = nil
	config.Runner.Assumptions = nil
	for _, s := range leader.steps {
		config.Steps = append(config.Steps, s.ProbeStep)
	}
	var encoded bytes.Buffer
	err := gob.NewEncoder(&encoded).Encode(config)
	return encoded.Bytes(), err
}

// memberTask runs the session of one volume. It is set in init, because a session can start this task in turn.
var memberTask worker.Task[[]byte, memberEvent]

func init() { memberTask = worker.Define("volume", serveMember) }

func serveMember(ctx context.Context, in []byte, out worker.Out[memberEvent]) error {
	signal.Ignore(syscall.SIGPIPE) // clean up even if the leader is gone
	var config memberConfig
	if err := gob.NewDecoder(bytes.NewReader(in)).Decode(&config); err != nil {
		return fmt.Errorf("read the task: %w", err)
	}
	leader := newLeaderLink(ctx, config.RunID, out)
	r := config.Runner
	r.Host = host.Describe()
	r.Observe = func(p Progress) {
		if p.Note != "" { // the leader knows the rest
			out.Send(memberEvent{Note: &p})
		}
	}
	r.ObserveLive = func(reading activity.Reading) { out.Send(memberEvent{Live: &reading}) }
	s := newSession(r, config.Steps)
	s.leader = leader
	s.index = config.Index
	rec, err := s.run(ctx)
	// A member does not wait for another run, because that run may be waiting for one of the other volumes.
	if errors.As(err, new(*busyError)) {
		return fmt.Errorf("%w: stop it, or try again later", err)
	}
	if err != nil {
		return err
	}
	leader.sendUpdate(memberUpdate{Recording: rec.Recording, Halted: true})
	return nil
}

// leaderLink is a member's connection to the leader.
type leaderLink struct {
	runID    string
	out      worker.Out[memberEvent]
	requests chan memberRequest // without the heartbeats

	stopped               bool // the run has ended on another volume before the first round
	alone                 bool // the other volumes are idle in the current round
	sentRounds, sentAlone int
}

// newLeaderLink starts the heartbeats. They go on after ctx has ended, while the member cleans up.
func newLeaderLink(ctx context.Context, runID string, out worker.Out[memberEvent]) *leaderLink {
	const maxPending = 1024 // a stop from each other volume may arrive between two rounds
	l := &leaderLink{runID: runID, out: out, requests: make(chan memberRequest, maxPending)}
	go func() {
		for range time.Tick(heartbeatInterval) {
			out.Send(memberEvent{})
		}
	}()
	// The member exits rather than ends its session, because a write to a broken connection may block it.
	abandoned, abandon := context.WithCancel(context.Background())
	worker.ExitOnCancel(abandoned)
	silence := time.AfterFunc(leaderTimeout, abandon)
	go func() {
		for request := range worker.Requests[memberRequest](ctx, out) {
			silence.Reset(leaderTimeout)
			if request != (memberRequest{}) {
				l.requests <- request
			}
		}
	}()
	return l
}

// awaitOthers waits until all members have reached this point, or ctx ends. It returns the leader's answer.
func (l *leaderLink) awaitOthers(ctx context.Context, own *place) memberRequest {
	l.out.Send(memberEvent{Signal: signalArrived, Place: own})
	for {
		select {
		case request := <-l.requests:
			if request.Signal == signalArrived {
				return request
			}
			l.stopped = l.stopped || request.Signal == signalStop
		case <-ctx.Done():
			return memberRequest{}
		}
	}
}

// introduce tells the leader where t is, and returns how many other volumes are there too.
func (l *leaderLink) introduce(ctx context.Context, t *target) results.Colocation {
	return l.awaitOthers(ctx, placeOf(t)).Colocation
}

// sendUpdate sends u without the rounds that the leader already has.
func (l *leaderLink) sendUpdate(u memberUpdate) {
	rounds := u.Recording.Rounds
	alone := u.Recording.Alone
	u.Recording.Rounds = rounds[l.sentRounds:]
	u.Recording.Alone = alone[l.sentAlone:]
	l.sentRounds = len(rounds)
	l.sentAlone = len(alone)
	l.out.Send(memberEvent{Update: &u})
}

// relayTo passes the leader's signals on to the worker of a round, until end is called.
func (l *leaderLink) relayTo(p *worker.Process[roundEvent]) (end func()) {
	ended := make(chan struct{})
	go func() {
		for {
			select {
			case request := <-l.requests:
				p.Send(request)
			case <-ended:
				return
			}
		}
	}()
	return func() { ended <- struct{}{} }
}

// follow takes the place of schedule in a member: it runs the rounds that the leader requests.
func (r *session) follow(ctx context.Context) {
	r.leader.awaitOthers(ctx, nil) // no volume gets a load unless all have passed their preflight
	if r.Precondition && ctx.Err() == nil && !r.leader.stopped {
		r.precondition(ctx)
	}
	traffic := sampling.StartSampler(r.result.Volume.Device.Name)
	var stoppedStep string
	for {
		r.leader.sendUpdate(memberUpdate{Recording: r.recording().Recording, StoppedStep: stoppedStep, Halted: r.halted != nil})
		if r.halted != nil {
			return
		}
		round, err := r.leader.nextRound(ctx)
		if err != nil {
			r.haltOutsideRounds(err)
			continue
		}
		if round == nil {
			return
		}
		s := r.stepNamed(round.Step)
		s.roundsStarted = round.Number - 1
		r.deadline = time.Now().Add(round.TimeLeft)
		r.leader.alone = round.Alone
		r.runRound(ctx, s)
		if r.Soak {
			r.recordTraffic(traffic)
		}
		stoppedStep = ""
		if s.stopped {
			stoppedStep = s.Name
		}
	}
}

// nextRound waits for the next round, and returns nil if there is none. It skips the late signals of the last round.
func (l *leaderLink) nextRound(ctx context.Context) (*roundRequest, error) {
	for {
		select {
		case request := <-l.requests:
			if request.Round != nil || request.End {
				return request.Round, nil
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
