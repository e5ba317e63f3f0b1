package probes

import (
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// TermVote measures the durable writes of Raft elections.
type TermVote struct {
	Mode      string        `param:"mode" choices:"storm,capacity" help:"storm: all groups at once; capacity: double the storm until it times out"`
	Groups    int           `param:"groups" min:"1" max:"32000" help:"Raft groups in the storm (the first storm with mode=capacity)"`
	Role      string        `param:"role" choices:"voter,candidate" help:"voter: two writes per group, the term and then the vote; candidate: one write, as up to nats-server 2.12.4 for a candidate that last voted for itself"`
	Semaphore int           `param:"io-semaphore" min:"4" max:"8192" help:"I/O semaphore size (max_concurrent_io)"`
	Timeout   time.Duration `param:"storm-timeout" min:"1ms" max:"60s" help:"time after which a storm is stopped"`
}

// minElectionTimeout is the constant of that name in nats-server's raft.go. A group that has not
// voted by then starts another election.
const minElectionTimeout = 4 * time.Second

// maxGroups limits the size of a storm. Each group needs a goroutine, and a thread while it holds
// the I/O semaphore.
const maxGroups = 32000

var _ = register(func() Probe {
	return &TermVote{Mode: "storm", Groups: 48, Role: "voter", Semaphore: natsfs.DefaultConcurrentIO, Timeout: minElectionTimeout}
})

func (p *TermVote) takeLoad(l Load) {
	p.Groups, p.Semaphore = l.capped().Groups, cmp.Or(l.Semaphore, p.Semaphore)
}

func (p *TermVote) traits() Traits {
	return Traits{Loop: measure.OpenLoop, Semaphore: p.Semaphore}
}

func (p *TermVote) prepareBench(c *Cell) error {
	c.Paced = false // all groups start at once
	return nil
}

// Info implements Probe.
func (p *TermVote) Info() Info {
	groups, timeout := int64(p.Groups), p.Timeout
	if p.Mode == "capacity" {
		groups = 2 * maxGroups // the directories of smaller storms remain until the round ends
		timeout = time.Duration(bits.Len(uint(maxGroups/p.Groups))+1) * p.Timeout
	}
	return Info{
		Name:    "term-vote",
		Topic:   "elections",
		Summary: "an election storm: all Raft groups write their term and vote at once",
		Why:     "A Raft group cannot elect a leader until its term and vote are durable: an O_SYNC write, a rename and a directory fsync, all under the I/O semaphore. If the election storm after a restart outlasts the election timeout, groups keep restarting their elections and none gets a leader.",
		Metrics: []Metric{
			{Name: "election", Unit: measure.Seconds, Help: "per group, time from the start of the storm until its last write is durable", Kind: measure.Batch, TimeoutParam: "storm-timeout"},
			{Name: "drain", Scalar: true, Unit: measure.Seconds, Help: "time until the last group finishes; absent after a timeout"},
			{Name: "groups_elected", ID: measure.ElectableGroups, Unit: measure.Count, Help: "groups that can persist term and vote within storm-timeout"},
		},
		Footprint: groupFootprint(groups),
		Overhead:  timeout + time.Duration(groups)*groupSetupTime,

		ParallelIO:  int(min(groups, int64(p.Semaphore))),
		SmallSyncs:  true,
		NeedsCanary: min(groups, int64(p.Semaphore)) <= maxCanaryQueueOps,
	}
}

// Run implements Probe.
func (p *TermVote) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	if p.Mode == "capacity" {
		return p.findCapacity(ctx, env)
	}
	return p.runSingleStorm(ctx, env)
}

// groupFootprint returns the footprint of n groups. Each has a directory, a file and a temporary
// file, of one block each.
func groupFootprint(n int64) Footprint { return Footprint{Bytes: n * 3 * 4096, Files: n*3 + 2} }

// votedPeer is a Raft peer ID, which has 8 bytes.
const votedPeer = "storebch"

// votes returns one group's writes in an election: the new term, and then the vote
// (processVoteRequest, switchToCandidate and requestVote in nats-server's raft.go). Up to 2.12.4, a
// candidate kept its previous vote, so it needed only one write if it had voted for itself.
func (p *TermVote) votes() [][]byte {
	const term = 7
	voter := natsfs.NewVoterTermVotes(term, votedPeer)
	if p.Role == "candidate" {
		return [][]byte{voter.Vote}
	}
	return [][]byte{voter.NewTerm, voter.Vote}
}

// prepareGroups creates and syncs n group directories, each with the file of an earlier term, as on
// a running server.
func prepareGroups(ctx context.Context, dir string, n int) ([]string, error) {
	dirs := make([]string, n)
	earlier := natsfs.TermVote(1, votedPeer)
	for i := range dirs {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		dirs[i] = filepath.Join(dir, fmt.Sprintf("S-R3F-%05d", i))
		if err := os.Mkdir(dirs[i], 0o700); err != nil {
			return nil, fmt.Errorf("create Raft group directory: %w", err)
		}
		if err := os.WriteFile(filepath.Join(dirs[i], "tav.idx"), earlier, 0o600); err != nil {
			return nil, fmt.Errorf("create term and vote file: %w", err)
		}
	}
	return dirs, Syncfs(dir)
}

// runSingleStorm runs one election of all groups at once.
func (p *TermVote) runSingleStorm(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.measureStorm(ctx, env, env.Dir, p.Groups)
	if err != nil {
		return nil, err
	}
	labels := map[string]string{"io-semaphore": strconv.Itoa(p.Semaphore)}
	measured := []measure.Measurement{latencyMetric("election", s.start, s.elapsed, s.stats, s.distribution())}
	elected := valueMetric("groups_elected", measure.Count, s.start, s.elapsed, s.stats, float64(s.finished))
	if s.drained() {
		measured = append(measured, valueMetric("drain", measure.Seconds, s.start, s.elapsed, s.stats, s.elapsed.Seconds()))
		*elected.Rounds[0].Value *= float64(p.Timeout) / float64(s.elapsed)
		elected.Warnings = []string{"groups_elected is extrapolated from a storm that finished early; measure it with check --set term-vote.mode=capacity"}
	}
	measured = append(measured, elected)
	for i := range measured {
		measured[i].Labels = labels
	}
	return measured, s.err(ctx)
}

// findCapacity doubles the storm until it times out, and reports the groups that finished in time.
// It also stops at a failed write, whose error a larger storm would hide.
func (p *TermVote) findCapacity(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	for groups := p.Groups; ; groups = min(2*groups, maxGroups) {
		dir := filepath.Join(env.Dir, strconv.Itoa(groups))
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
		s, err := p.measureStorm(ctx, env, dir, groups)
		if err != nil {
			return nil, err
		}
		if groups < maxGroups && s.err(ctx) == nil {
			continue
		}
		m := valueMetric("groups_elected", measure.Count, s.start, s.elapsed, s.stats, float64(s.finished))
		m.Labels = map[string]string{"io-semaphore": strconv.Itoa(p.Semaphore)}
		if s.finished == maxGroups {
			m.Warnings = []string{fmt.Sprintf("groups_elected is a lower bound: the largest storm, of %d groups, finished in time", maxGroups)}
		}
		return []measure.Measurement{m}, s.err(ctx)
	}
}

// measureStorm creates the groups under dir and runs one storm.
func (p *TermVote) measureStorm(ctx context.Context, env *Env, dir string, groups int) (stormResult, error) {
	sem, err := natsfs.NewSemaphore(p.Semaphore)
	if err != nil {
		return stormResult{}, err
	}
	dirs, err := prepareGroups(ctx, dir, groups)
	if err != nil {
		return stormResult{}, err
	}
	sampler, start := env.StartSampler(), time.Now()
	s := runStorm(ctx, sem, dirs, p.votes(), p.Timeout)
	s.start, s.stats = start, sampler.Stop()
	s.stats.Semaphore = toSemaphoreWaits(sem.Stats())
	return s, nil
}

// stormResult is the result of one storm. The goroutines of unfinished groups keep running, but do
// not touch it.
type stormResult struct {
	latencies []time.Duration // of the finished groups
	groups    int
	finished  int
	failed    int64
	firstErr  error
	start     time.Time
	elapsed   time.Duration
	stats     measure.Context
}

// drained reports whether every group has finished or failed.
func (s stormResult) drained() bool { return s.finished+int(s.failed) == s.groups }

// err returns the error of a round that ends with this storm.
func (s stormResult) err(ctx context.Context) error {
	switch {
	case s.firstErr != nil:
		return fmt.Errorf("%d of %d groups failed; first error: %w", s.failed, s.groups, s.firstErr)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !s.drained():
		return ErrAborted
	}
	return nil
}

// distribution returns each group's latency from the start of the storm, with unfinished groups
// censored.
func (s stormResult) distribution() *measure.Distribution {
	recorder := measure.NewRecorder(1, s.elapsed)
	for _, latency := range s.latencies {
		recorder.Shard(0).Record(latency, latency)
	}
	d := recorder.Distribution()
	d.Failed = s.failed
	d.Censor(s.elapsed.Seconds(), s.elapsed.Seconds(), int64(s.groups-s.finished)-s.failed)
	return d
}

// runStorm starts one goroutine per group, as nats-server does, and waits until all finish, the
// timeout expires or ctx is done.
func runStorm(ctx context.Context, sem *natsfs.Semaphore, dirs []string, votes [][]byte, timeout time.Duration) stormResult {
	latencies := make([]atomic.Int64, len(dirs))
	var failed atomic.Int64
	var first atomic.Pointer[error]
	var all sync.WaitGroup
	begin := make(chan struct{})
	var start time.Time
	for i, dir := range dirs {
		all.Go(func() {
			<-begin
			for _, vote := range votes {
				if err := sem.WriteTermVote(dir, vote); err != nil {
					first.CompareAndSwap(nil, &err)
					failed.Add(1)
					return
				}
			}
			latencies[i].Store(int64(max(1, time.Since(start))))
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	start = time.Now()
	close(begin)
	select {
	case <-done:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	s := stormResult{groups: len(dirs), elapsed: time.Since(start), failed: failed.Load()}
	for i := range latencies {
		if latency := latencies[i].Load(); latency > 0 {
			s.latencies = append(s.latencies, time.Duration(latency))
		}
	}
	s.finished = len(s.latencies)
	if s.failed > 0 {
		s.firstErr = *first.Load()
	}
	return s
}
