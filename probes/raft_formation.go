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
func (g *raftGroup) awaitFormation(ctx context.Context, start time.Time, sampler *measure.ContextSampler) ([]measure.Measurement, error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, g.params.FormTimeout)
	defer cancel()
	took, err := g.cluster.WaitFormed(timeoutCtx)
	stats := sampler.Stop()
	var formErr *natscluster.FormationError
	switch {
	case err == nil:
		return []measure.Measurement{singleOpMetric("cluster_formed", start, took, stats, true)}, nil
	case !errors.As(err, &formErr):
		return nil, g.explainExit(ctx, err)
	}
	reason := g.diagnoseFormation(ctx, formErr)
	if reason == "" {
		return nil, withVolumeError(ctx, g.env.Dir, err)
	}
	m := singleOpMetric("cluster_formed", start, took, stats, false)
	m.Warnings = append(m.Warnings, fmt.Sprintf("%v, which is the volume's doing: %s", formErr, reason))
	return []measure.Measurement{m}, nil
}

// diagnoseFormation returns the evidence that a volume kept the cluster from forming, or "" if
// there is none.
//
// A control cluster in memory is needed because a slow candidate that keeps requesting votes
// deposes the other servers each time. If all servers are on volumes, there is no memory directory,
// so it times the writes of an election instead.
func (g *raftGroup) diagnoseFormation(ctx context.Context, e *natscluster.FormationError) string {
	if len(e.Missing) == 1 && g.onVolume(e.Missing[0]) {
		return "the others formed one"
	}
	g.savedPeaks = g.peakMemory()
	switch {
	case errors.Is(g.close(ctx), ErrAborted):
		return "a server on it is blocked in the kernel"
	case g.env.Raft.Memory != "" && g.formsInMemory(ctx):
		return "with all files in memory the same three servers form one"
	case g.env.Raft.Memory == "":
		return explainSlowVotes(g.measureVotes(ctx))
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
		return fmt.Sprintf("a term and a vote take it up to %v, and no election can end in time", worst.Round(time.Millisecond))
	case median > maxMedianVoteLatency:
		return fmt.Sprintf("a term and a vote usually take it %v, and the next election begins before one can end", median.Round(time.Millisecond))
	}
	return ""
}

// measureVotes repeatedly writes a term and vote on all three servers' volumes at once, and returns
// the time of each repetition. It returns nil on an error, which the caller diagnoses.
func (g *raftGroup) measureVotes(ctx context.Context) (times []time.Duration) {
	slots, err := natsfs.NewSemaphore(natsfs.MinConcurrentIO)
	if err != nil {
		return nil
	}
	for begin := time.Now(); time.Since(begin) < maxElectionTimeout && ctx.Err() == nil; {
		at := time.Now()
		var all errgroup.Group
		for _, store := range g.opts.Stores {
			all.Go(func() error { return slots.WriteTermVote(store, natsfs.TermVote(1, "")) })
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
func (g *raftGroup) formsInMemory(ctx context.Context) bool {
	control := g.opts
	for i := range control.Stores {
		control.Stores[i] = filepath.Join(g.env.Raft.Memory, fmt.Sprintf("control-%d", i))
		if os.Mkdir(control.Stores[i], 0o700) != nil {
			return false
		}
	}
	cluster, err := natscluster.Start(ctx, control)
	if err != nil {
		return false
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, g.params.FormTimeout)
	defer cancel()
	_, err = cluster.WaitFormed(timeoutCtx)
	return errors.Join(err, closeCluster(ctx, cluster)) == nil
}

// followersInMemory reports whether a quorum needs no volume but the leader's.
func (g *raftGroup) followersInMemory() bool {
	return !g.params.r1 && !g.onVolume(witness)
}

// onVolume reports whether a server stores on the volume or on a further target.
func (g *raftGroup) onVolume(server int) bool {
	return server == target || g.params.Place == "all" || server <= len(g.env.Raft.Targets)
}

// ErrVolume is wrapped in the error for a server crash that only the volume can explain.
var ErrVolume = errors.New("a server crashed on the volume alone; with all files in memory the same three form a cluster")

// explainExit wraps the error of a server's exit in ErrVolume if the server crashed, was the only
// one to, stored on a volume, and a control cluster forms in memory.
func (g *raftGroup) explainExit(ctx context.Context, err error) error {
	var exitErr *natscluster.ExitError
	if errors.As(err, &exitErr) && exitErr.Crashed() && g.onlyCrashedOnVolume(exitErr.Node) && g.env.Raft.Memory != "" && ctx.Err() == nil {
		g.savedPeaks = g.peakMemory()
		if g.close(ctx) == nil && g.formsInMemory(ctx) {
			return fmt.Errorf("%w: %w", ErrVolume, err)
		}
	}
	return withVolumeError(ctx, g.env.Dir, err)
}

// onlyCrashedOnVolume reports whether the named server stores on a volume and all others are
// running.
func (g *raftGroup) onlyCrashedOnVolume(name string) bool {
	for i, n := range g.cluster.Nodes() {
		if n.Name == name && !g.onVolume(i) || n.Name != name && n.Err() != nil {
			return false
		}
	}
	return true
}
