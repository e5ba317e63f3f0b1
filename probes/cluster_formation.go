package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// awaitFormation waits for the cluster to form. If the volume prevents that, it returns an
// unfinished measurement and no error.
func (rc *raftCluster) awaitFormation(ctx context.Context, start time.Time, sampler *measure.ContextSampler) ([]measure.Measurement, error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, rc.spec.StartupTimeout)
	defer cancel()
	took, err := rc.cluster.WaitFormed(timeoutCtx)
	stats := sampler.Stop()
	var formErr *natscluster.FormationError
	switch {
	case err == nil:
		return []measure.Measurement{singleOpMetric("cluster_formed", start, took, stats, true)}, nil
	case !errors.As(err, &formErr):
		return nil, rc.explainExit(ctx, err)
	}
	reason := rc.diagnoseFormation(ctx, formErr)
	if reason == "" {
		return nil, withVolumeError(ctx, rc.env.Dir, err)
	}
	m := singleOpMetric("cluster_formed", start, took, stats, false)
	m.Warnings = append(m.Warnings, fmt.Sprintf("%v because of the volume: %s", formErr, reason))
	return []measure.Measurement{m}, nil
}

// diagnoseFormation returns the evidence that a volume kept the cluster from forming, or "" if
// there is none.
//
// A control cluster in memory is needed because a slow candidate that keeps requesting votes
// deposes the other servers each time. If all servers are on volumes, there is no memory directory,
// so it times the writes of an election instead.
func (rc *raftCluster) diagnoseFormation(ctx context.Context, e *natscluster.FormationError) string {
	if len(e.Missing) == 1 && rc.onVolume(e.Missing[0]) {
		return "the other servers formed a cluster"
	}
	rc.savedPeaks = rc.peakMemory()
	switch {
	case errors.Is(rc.close(ctx), ErrAborted):
		return "a server on the volume is blocked in the kernel"
	case rc.env.Raft.Memory != "" && rc.formsInMemory(ctx):
		return "the same servers form a cluster on tmpfs"
	case rc.env.Raft.Memory == "":
		return explainSlowVotes(rc.measureVotes(ctx))
	}
	return ""
}

const (
	// maxVoteLatency is the slowest durable write that allows an election: one write of the
	// candidate and two of a voter must fit in minElectionTimeout.
	maxVoteLatency = 4 * time.Second / 3
	// maxMedianVoteLatency is the same for a typical write. The timeouts of three servers are
	// spread over 5 s, so on average a second candidate appears 1.25 s after the first.
	maxMedianVoteLatency = 1250 * time.Millisecond / 3
	// maxElectionTimeout is the constant of that name in nats-server's raft.go.
	maxElectionTimeout = 9 * time.Second
)

// explainSlowVotes returns why these write latencies prevent an election, or "" if they do not.
func explainSlowVotes(times []time.Duration) string {
	if len(times) == 0 {
		return ""
	}
	slices.Sort(times)
	worst, median := times[len(times)-1], times[len(times)/2]
	switch {
	case worst > maxVoteLatency:
		return fmt.Sprintf("term and vote writes take up to %v, so every election times out", worst.Round(time.Millisecond))
	case median > maxMedianVoteLatency:
		return fmt.Sprintf("term and vote writes take %v (median), so each election is preempted by the next", median.Round(time.Millisecond))
	}
	return ""
}

// measureVotes repeatedly writes a term and vote on all three servers' volumes at once, and returns
// the time of each repetition. It returns nil on an error, which the caller diagnoses.
func (rc *raftCluster) measureVotes(ctx context.Context) (times []time.Duration) {
	sem, err := natsfs.NewSemaphore(natsfs.MinConcurrentIO)
	if err != nil {
		return nil
	}
	for begin := time.Now(); time.Since(begin) < maxElectionTimeout && ctx.Err() == nil; {
		at := time.Now()
		var all errgroup.Group
		for _, store := range rc.opts.Stores {
			all.Go(func() error { return sem.WriteTermVote(store, natsfs.TermVote(1, "")) })
		}
		if all.Wait() != nil {
			return nil
		}
		times = append(times, time.Since(at))
		if times[len(times)-1] > maxVoteLatency {
			break // conclusive
		}
	}
	return times
}

// formsInMemory reports whether the same cluster forms in time with all stores in memory.
func (rc *raftCluster) formsInMemory(ctx context.Context) bool {
	control := rc.opts
	for i := range control.Stores {
		control.Stores[i] = filepath.Join(rc.env.Raft.Memory, fmt.Sprintf("control-%d", i))
		if os.Mkdir(control.Stores[i], 0o700) != nil {
			return false
		}
	}
	cluster, err := natscluster.Start(ctx, control)
	if err != nil {
		return false
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, rc.spec.StartupTimeout)
	defer cancel()
	_, err = cluster.WaitFormed(timeoutCtx)
	return errors.Join(err, closeCluster(ctx, cluster)) == nil
}

// followersInMemory reports whether a quorum needs no volume but the leader's.
func (rc *raftCluster) followersInMemory() bool {
	return rc.spec.replicated() && !rc.onVolume(witness)
}

// onVolume reports whether a server stores on the volume or on an additional target.
func (rc *raftCluster) onVolume(server int) bool {
	return server == target || rc.spec.Placement == "all" || server <= len(rc.env.Raft.Targets)
}

// ErrVolume is wrapped in the error for a server crash that only the volume can explain.
var ErrVolume = errors.New("only the server on the volume crashed, and the same servers form a cluster on tmpfs")

// explainExit wraps the error of a server's exit in ErrVolume if the server crashed, was the only
// one to, stored on a volume, and a control cluster forms in memory.
func (rc *raftCluster) explainExit(ctx context.Context, err error) error {
	var exitErr *natscluster.ExitError
	crashedAlone := errors.As(err, &exitErr) && exitErr.Crashed() && rc.onlyCrashedOnVolume(exitErr.Node)
	if crashedAlone && rc.env.Raft.Memory != "" && ctx.Err() == nil {
		rc.savedPeaks = rc.peakMemory()
		if rc.close(ctx) == nil && rc.formsInMemory(ctx) {
			return fmt.Errorf("%w: %w", ErrVolume, err)
		}
	}
	return withVolumeError(ctx, rc.env.Dir, err)
}

// onlyCrashedOnVolume reports whether the named server stores on a volume and all others are
// running.
func (rc *raftCluster) onlyCrashedOnVolume(name string) bool {
	for i, n := range rc.cluster.Nodes() {
		if n.Name == name && !rc.onVolume(i) {
			return false
		}
		if n.Name != name && n.Err() != nil {
			return false
		}
	}
	return true
}
