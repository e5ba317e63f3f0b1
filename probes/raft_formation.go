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

// form waits for the cluster. Where it does not form because of the server on the
// volume, the measurement says so and there is no error.
func (g *raftGroup) form(ctx context.Context, start time.Time, sampler *measure.ContextSampler) ([]measure.Measurement, error) {
	bounded, cancel := context.WithTimeout(ctx, g.params.FormBound)
	defer cancel()
	took, err := g.cluster.WaitFormed(bounded)
	around := sampler.Stop()
	var unformed *natscluster.FormError
	switch {
	case err == nil:
		return []measure.Measurement{once("cluster_formed", start, took, around, true)}, nil
	case !errors.As(err, &unformed):
		return nil, g.ended(ctx, err)
	}
	why := g.blames(ctx, unformed)
	if why == "" {
		return nil, withCause(ctx, g.env.Dir, err)
	}
	m := once("cluster_formed", start, took, around, false)
	m.Warnings = append(m.Warnings, fmt.Sprintf("%v, which is the volume's doing: %s", unformed, why))
	return []measure.Measurement{m}, nil
}

// blames says why it was a volume that kept a cluster from forming, and nothing where
// that is not known: the other servers have a leader and miss only the one on it, or
// it is blocked in the kernel, or the same three form a cluster with all their files in
// memory. The last is asked because a slow candidate that asks for votes again and
// again deposes the others each time. A group with all its servers on volumes has no
// memory; its volumes are asked for the writes of an election.
func (g *raftGroup) blames(ctx context.Context, e *natscluster.FormError) string {
	if len(e.Missing) == 1 && g.onVolume(e.Missing[0]) {
		return "the others formed one"
	}
	g.peak = g.peaks()
	switch {
	case errors.Is(g.close(ctx), ErrAborted):
		return "a server on it is blocked in the kernel"
	case g.env.Raft.Memory != "" && g.formsInMemory(ctx):
		return "with all files in memory the same three servers form one"
	case g.env.Raft.Memory == "":
		return slowVotes(g.voteTimes(ctx))
	}
	return ""
}

const (
	// electionWrite is how long a durable write may take at most: a candidate's one
	// and a voter's two follow each other within the shortest election timeout, 4 s
	// (minElectionTimeout in nats-server's raft.go).
	electionWrite = 4 * time.Second / 3
	// usualWrite is what it may usually take: the timeouts of three servers lie within
	// 5 s (up to maxElectionTimeout, 9 s), so that the second is on average 1.25 s
	// after the first, and stands for election itself if there is no leader by then.
	usualWrite = 1250 * time.Millisecond / 3
	// electionsWait is the longest election timeout.
	electionsWait = 9 * time.Second
)

// slowVotes says why servers that took such times to store a term and a vote elected
// nobody, and nothing where that does not explain it.
func slowVotes(times []time.Duration) string {
	if len(times) == 0 {
		return ""
	}
	slices.Sort(times)
	longest, middle := times[len(times)-1], times[len(times)/2]
	switch {
	case longest > electionWrite:
		return fmt.Sprintf("a term and a vote take it up to %v, and no election can end in time", longest.Round(time.Millisecond))
	case middle > usualWrite:
		return fmt.Sprintf("a term and a vote usually take it %v, and the next election begins before one can end", middle.Round(time.Millisecond))
	}
	return ""
}

// voteTimes is how long it takes until all three servers' volumes have stored a term
// and a vote that come at once, as in an election, over and over. Of volumes that
// give errors it is nil: whoever asked for this looks what they are.
func (g *raftGroup) voteTimes(ctx context.Context) (times []time.Duration) {
	slots, err := natsfs.NewSlots(natsfs.MinSlots)
	if err != nil {
		return nil
	}
	for begin := time.Now(); time.Since(begin) < electionsWait && ctx.Err() == nil; {
		at := time.Now()
		var all errgroup.Group
		for _, store := range g.opts.Stores {
			all.Go(func() error { return slots.WriteTermVote(store, natsfs.TermVote(1, "")) })
		}
		if all.Wait() != nil {
			return nil
		}
		times = append(times, time.Since(at))
		if times[len(times)-1] > electionWrite {
			break // that is enough
		}
	}
	return times
}

// formsInMemory says whether such a cluster forms in time without the volume.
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
	bounded, cancel := context.WithTimeout(ctx, g.params.FormBound)
	defer cancel()
	_, err = cluster.WaitFormed(bounded)
	return errors.Join(err, closeCluster(ctx, cluster)) == nil
}

// inMemory says whether replicas of the streams wait for no volume but the leader's.
func (g *raftGroup) inMemory() bool {
	return !g.params.alone && !g.onVolume(witness)
}

// onVolume says whether a server stands on the volume or a further target.
func (g *raftGroup) onVolume(server int) bool {
	return server == target || g.params.Place == "all" || server <= len(g.env.Raft.Targets)
}

// ErrVolume is in the error of a server that only its volume can have crashed.
var ErrVolume = errors.New("a server crashed on the volume alone; with all files in memory the same three form a cluster")

// ended says of a server that ended by itself whether that is the volume's doing: it
// crashed, it is the only one, it stood on a volume, and the control forms in memory.
func (g *raftGroup) ended(ctx context.Context, err error) error {
	var ended *natscluster.EndedError
	if errors.As(err, &ended) && ended.Crashed() && g.aloneOnVolume(ended.Node) && g.env.Raft.Memory != "" && ctx.Err() == nil {
		g.peak = g.peaks()
		if g.close(ctx) == nil && g.formsInMemory(ctx) {
			return fmt.Errorf("%w: %w", ErrVolume, err)
		}
	}
	return withCause(ctx, g.env.Dir, err)
}

// aloneOnVolume says whether a server stands on a volume and all others run.
func (g *raftGroup) aloneOnVolume(name string) bool {
	for i, n := range g.cluster.Nodes() {
		if n.Name == name && !g.onVolume(i) || n.Name != name && n.Died() != nil {
			return false
		}
	}
	return true
}
