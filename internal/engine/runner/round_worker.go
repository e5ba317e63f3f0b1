package runner

// This file is the worker's side of a round.

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/probes"
	"storebench/internal/probes/activity"
	"storebench/internal/results/measure"
	"storebench/internal/sys/sampling"
	"storebench/internal/sys/volume"
)

// roundInput tells a worker which probe to run, where, and for how long.
type roundInput struct {
	Scratch     volume.DirRef // on the primary target
	Name        string        // of the round's directory in each scratch directory
	AbortedDirs []string      // directories of aborted rounds, to remove first
	Probe       portable
	Duration    time.Duration
	Warmup      time.Duration
	MinSlice    time.Duration // downsample to slices of this length; 0 keeps all
	Device      string
	Servers     sampling.VolumeServers // of the volume
	Server      Server                 // for a step with real servers
	Memory      *volume.DirRef         // the scratch directory in memory; nil for a step without a cluster
	Index       int                    // of the volume
	Canary      bool                   // run the canary alongside the probe
	WithPeers   bool                   // the same round runs on other volumes
}

// portable is a probe that can be sent to another process. JSON alone would lose its type.
type portable struct{ Probe probes.Probe }

// MarshalJSON implements json.Marshaler.
func (p portable) MarshalJSON() ([]byte, error) {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(&p.Probe); err != nil {
		return nil, err
	}
	return json.Marshal(encoded.Bytes())
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *portable) UnmarshalJSON(data []byte) error {
	var encoded []byte
	if err := json.Unmarshal(data, &encoded); err != nil {
		return err
	}
	return gob.NewDecoder(bytes.NewReader(encoded)).Decode(&p.Probe)
}

// roundEvent is a message from a round's worker to the runner.
type roundEvent struct {
	Rounds     measure.Rounds
	Canary     measure.Rounds
	Aborted    bool        // the round ended with writes in flight
	Stopped    bool        // the round was cut short for another volume, and has no measurements
	Signal     roundSignal // for the other volumes
	Message    string      // comes with signalArrived, for an exchange
	Part       *Progress   // the part of the round that has begun
	Rehearsal  *measure.Rehearsal
	PeakMemory int64             // the worker's peak RSS in bytes
	Live       *activity.Reading // if set, the event has nothing else
}

// roundTask runs one round of a probe in a worker.
var roundTask = worker.Define("round", func(ctx context.Context, in roundInput, out worker.Out[roundEvent]) error {
	limitHeap()
	stopMonitor := sampling.StartMonitor(in.Servers)
	defer stopMonitor()
	var peers probes.Peers
	if in.WithPeers {
		ctx, peers = joinPeers(ctx, out)
	}
	return runProbe(ctx, in, in.Probe.Probe, peers, out.Send)
})

// roundPeers implements probes.Peers with the messages of a worker.
type roundPeers struct {
	out        worker.Out[roundEvent]
	allArrived chan struct{}
	exchanged  chan []string
}

// joinPeers returns the peers of a round, and a context that ends if one of them stops.
func joinPeers(ctx context.Context, out worker.Out[roundEvent]) (context.Context, probes.Peers) {
	peers := roundPeers{out, make(chan struct{}, 1), make(chan []string, 1)}
	requests := worker.Requests[memberRequest](ctx, out)
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for request := <-requests; request.Signal != signalStop; request = <-requests {
			if request.Messages != nil {
				peers.exchanged <- *request.Messages
			} else {
				peers.allArrived <- struct{}{}
			}
		}
		cancel(probes.ErrPeerStopped)
	}()
	return ctx, peers
}

func (p roundPeers) Arrive() <-chan struct{} {
	p.out.Send(roundEvent{Signal: signalArrived})
	return p.allArrived
}

func (p roundPeers) Exchange(ctx context.Context, message string) ([]string, error) {
	p.out.Send(roundEvent{Signal: signalArrived, Message: message})
	select {
	case messages := <-p.exchanged:
		if slices.Contains(messages, "") { // the round of that volume has ended, and the request to stop follows
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}
		return messages, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (p roundPeers) Stop() { p.out.Send(roundEvent{Signal: signalStop}) }

// stoppedByPeer reports whether a round ended with err only because the round of another volume had ended early.
func stoppedByPeer(ctx context.Context, err error) bool {
	hasOwnCause := errors.Is(err, probes.ErrAborted) || worker.Classify(err) != worker.KindTool
	return err != nil && !hasOwnCause && errors.Is(context.Cause(ctx), probes.ErrPeerStopped)
}

// runProbe creates the directories of a round, runs the probe in them, sends its measurements, and removes
// the directories.
func runProbe(ctx context.Context, in roundInput, probe probes.Probe, peers probes.Peers, send func(roundEvent)) error {
	var dirs roundDirs
	defer dirs.release()
	canary, err := startCanary(in, func() error { return dirs.createPrimary(ctx, in) }, send)
	if err != nil {
		return err
	}
	env, err := dirs.prepare(ctx, in)
	if err != nil {
		const aborted = false // the probe has not started, so it has no writes in flight
		return errors.Join(err, canary.Stop(aborted))
	}
	env.Probe = probe.Info()
	env.Canary = canary
	env.Peers = peers
	env.Announce = func(part string, left time.Duration) {
		send(roundEvent{Part: &Progress{Step: part, Round: 1, Rounds: 1, RoundTime: left}})
	}
	env.SaveRehearsal = func(r *measure.Rehearsal) { send(roundEvent{Rehearsal: r}) }
	for _, name := range in.AbortedDirs {
		if err := dirs.removeRound(name); err != nil {
			return err
		}
	}

	env.Meter = &activity.Meter{}
	watching, stopWatching := context.WithCancel(ctx)
	defer stopWatching()
	go env.Meter.Watch(watching, func(reading activity.Reading) { send(roundEvent{Live: &reading}) })
	measured, err := probe.Run(ctx, env)
	if worker.Classify(err) == worker.KindCorruption {
		// The measurements are discarded. The directories are removed later, so that no timeout can hide the error.
		const aborted = true
		return errors.Join(err, env.Canary.Stop(aborted))
	}
	if stoppedByPeer(ctx, err) { // the canceled operations would count against the volume
		const aborted = true
		send(roundEvent{Stopped: true})
		return env.Canary.Stop(aborted)
	}

	if isEnvironmental(err) || wasSuspended() {
		measured = nil // failed or delayed operations would count against the volume
	}
	if in.MinSlice > 0 {
		measured.Downsample(in.MinSlice)
	}
	// Send the measurements first, in case the removal hangs.
	aborted := errors.Is(err, probes.ErrAborted)
	send(roundEvent{Rounds: measured, Aborted: aborted, PeakMemory: peakMemory()})
	if aborted {
		err = nil // writes are in flight; the directories are removed later
	} else {
		err = errors.Join(err, dirs.remove())
	}
	return errors.Join(err, env.Canary.Stop(aborted), checkSuspended())
}

// suspendedFor returns the longest time for which this process was suspended. Tests replace it.
var suspendedFor = sampling.LongestPause

// checkSuspended returns an error if this process was suspended during the round.
func checkSuspended() error {
	if d := suspendedFor(); d > 0 {
		return fmt.Errorf("storebench was suspended for %.1f s; its container or machine may have been paused",
			d.Seconds())
	}
	return nil
}

func wasSuspended() bool { return checkSuspended() != nil }

// canaryFile is the file that a canary writes. It is directly in the scratch directory, so the
// canary keeps running while the round's directory is removed.
const canaryFile = "canary"

// startCanary calls setup. If the round has a canary, the canary times setup and then starts its periodic
// writes. Otherwise the returned handle is nil.
func startCanary(in roundInput, setup func() error, send func(roundEvent)) (*probes.CanaryHandle, error) {
	if !in.Canary {
		return nil, setup()
	}
	var canary probes.Canary
	report := func(r measure.Round) {
		if !wasSuspended() {
			send(roundEvent{Canary: measure.Rounds{r}})
		}
	}
	if err := canary.TimeSetup(setup, in.Device, report); err != nil {
		return nil, err
	}
	return canary.Watch(canaryFile, in.Device, report), nil
}

// isEnvironmental reports whether err could occur on a healthy volume: no space, a file that
// someone removed, or a resource limit of this process.
func isEnvironmental(err error) bool {
	if worker.Classify(err) == worker.KindVolume {
		return false
	}
	is := func(other error) bool { return errors.Is(err, other) }
	causes := []error{fs.ErrNotExist, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EFBIG}
	return worker.IsFull(err) || slices.ContainsFunc(causes, is)
}
