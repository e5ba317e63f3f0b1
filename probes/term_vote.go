package probes

import (
	"context"
	"fmt"
	"math/bits"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// TermVote makes the durable writes of Raft elections.
type TermVote struct {
	Mode   string        `param:"mode" choices:"write,storm,capacity" help:"write: one after the other; storm: all groups at once; capacity: storms that double in size until one does not end in time"`
	Groups int           `param:"groups" min:"1" max:"32000" help:"Raft groups in the storm; in capacity, in the first one"`
	Role   string        `param:"role" choices:"voter,candidate" help:"voter: two writes a group, one after the other, as voters and candidates make them; candidate: one, as a candidate of nats-server 2.12.4 and older that had voted for itself before"`
	Slots  int           `param:"io-semaphore" min:"4" max:"8192" help:"I/O slots of the server"`
	Bound  time.Duration `param:"bound" min:"1ms" max:"60s" help:"how long a storm may take; then it is stopped"`
}

// shortestElectionTimeout is nats-server's minElectionTimeout (raft.go): a
// group that is not done by then stands for election again.
const shortestElectionTimeout = 4 * time.Second

// maxGroups bounds the storms of capacity: each group is a goroutine, and those
// that hold a slot a thread.
const maxGroups = 32000

var _ = register(func() Probe {
	return &TermVote{Mode: "write", Groups: 48, Role: "voter", Slots: natsfs.DefaultSlots, Bound: shortestElectionTimeout}
})

// Info describes the probe.
func (p *TermVote) Info() Info {
	groups, waits := int64(p.Groups), p.Bound
	switch p.Mode {
	case "write":
		groups, waits = 1, grace
	case "capacity":
		groups = 2 * maxGroups // the storms before the last stay until the round ends
		waits = time.Duration(bits.Len(uint(maxGroups/p.Groups))+1) * p.Bound
	}
	return Info{
		Name:    "term-vote",
		Topic:   "elections",
		Summary: "write Raft terms and votes durably, one by one or for all groups at once",
		Why:     "A Raft group cannot elect a leader before its term and vote are durable (O_SYNC write, rename, directory fsync, holding an I/O slot throughout). When the storm after a restart takes longer than the election timeout, groups start their elections again and again, and none gets a leader.",
		Metrics: []Metric{
			{Name: "election", Unit: measure.Seconds, Help: "a group from the start of the storm until its last write is durable", Kind: measure.Whole, Until: "bound"},
			{Name: "write", Unit: measure.Seconds, Help: "one durable term and vote write (mode write)"},
			{Name: "drain", Unit: measure.Seconds, Help: "from the start of the storm until the last group is done; absent when it was stopped"},
			{Name: "groups_elected", Unit: measure.Count, Help: "groups that can store term and vote in time"},
		},
		// A group takes a directory, its file and the temporary one, a block each.
		Footprint: Footprint{Bytes: groups * 3 * 4096, Files: groups*3 + 2},
		Extra:     waits + time.Duration(groups)*groupPreparation,

		Small:       true,
		NeedsCanary: min(groups, int64(p.Slots)) <= fewAhead,
	}
}

// Run measures one round.
func (p *TermVote) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	switch p.Mode {
	case "storm":
		return p.storm(ctx, env)
	case "capacity":
		return p.capacity(ctx, env)
	}
	return p.write(ctx, env)
}

// peer is the name of the peer voted for: 8 bytes, as nats-server's are.
const peer = "storebch"

// votes are the writes of one group in one election, one after the other: the new
// term, and then the vote (processVoteRequest in nats-server's raft.go; for a
// candidate, switchToCandidate and requestVote). A candidate of 2.12.4 and older kept
// its earlier vote with the new term: had it voted for itself, one write was all.
func (p *TermVote) votes() [][]byte {
	const term = 7
	voter := natsfs.Voter(term, peer)
	if p.Role == "candidate" {
		return [][]byte{voter.Vote}
	}
	return [][]byte{voter.NewTerm, voter.Vote}
}

// write is one writer on one group, election after election.
func (p *TermVote) write(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	slots, err := natsfs.NewSlots(p.Slots)
	if err != nil {
		return nil, err
	}
	dirs, err := prepareGroups(ctx, env.Dir, 1)
	if err != nil {
		return nil, err
	}
	votes := p.votes()
	sampler, start := env.Measure(), time.Now()
	out, runErr := load.Run(ctx, load.Config{Workers: 1, Pacer: load.Closed{}, Duration: env.Duration, Warmup: env.Warmup, Grace: grace},
		func(_ int, n int64) error { return slots.WriteTermVote(dirs[0], votes[n%int64(len(votes))]) })
	around := sampler.Stop()
	around.Semaphore = slotWaits(slots.Waits())
	return []measure.Measurement{timed("write", start.Add(env.Warmup), out.Elapsed, around, out.Response)}, cutOr(runErr, ending(out))
}

// prepareGroups makes the directories of n groups, each with the file of an
// earlier term, as those of a running server have, and writes them out.
func prepareGroups(ctx context.Context, dir string, n int) ([]string, error) {
	dirs := make([]string, n)
	earlier := natsfs.TermVote(1, peer)
	for i := range dirs {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		dirs[i] = filepath.Join(dir, fmt.Sprintf("S-R3F-%05d", i))
		if err := os.Mkdir(dirs[i], 0o700); err != nil {
			return nil, fmt.Errorf("make the directory of a group: %w", err)
		}
		if err := os.WriteFile(filepath.Join(dirs[i], "tav.idx"), earlier, 0o600); err != nil {
			return nil, fmt.Errorf("make the file of a group: %w", err)
		}
	}
	return dirs, Settle(dir)
}

// storm is one election of all groups at once.
func (p *TermVote) storm(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.measureStorm(ctx, env, env.Dir, p.Groups)
	if err != nil {
		return nil, err
	}
	labels := map[string]string{"io-semaphore": strconv.Itoa(p.Slots)}
	measured := []measure.Measurement{timed("election", s.start, s.elapsed, s.around, s.distribution())}
	measured[0].Rounds[0].Progress = s.progress
	inBound := single("groups_elected", measure.Count, s.start, s.elapsed, s.around, float64(s.finished))
	if s.drained() {
		measured = append(measured, single("drain", measure.Seconds, s.start, s.elapsed, s.around, s.elapsed.Seconds()))
		*inBound.Rounds[0].Value *= float64(p.Bound) / float64(s.elapsed)
		inBound.Warnings = []string{"groups_elected is an estimate, since the storm ended early; check --set term-vote.mode=capacity measures it"}
	}
	measured = append(measured, inBound)
	for i := range measured {
		measured[i].Labels = labels
	}
	return measured, s.ending(ctx)
}

// capacity grows the storm until it is not done within the bound; what is done
// by then is what the volume elects. A storm with a failed write is the last: a
// larger one would only hide its error.
func (p *TermVote) capacity(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	for groups := p.Groups; ; groups = min(2*groups, maxGroups) {
		dir := filepath.Join(env.Dir, strconv.Itoa(groups))
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
		s, err := p.measureStorm(ctx, env, dir, groups)
		if err != nil {
			return nil, err
		}
		if groups < maxGroups && s.ending(ctx) == nil {
			continue
		}
		m := single("groups_elected", measure.Count, s.start, s.elapsed, s.around, float64(s.finished))
		m.Labels = map[string]string{"io-semaphore": strconv.Itoa(p.Slots)}
		if s.finished == maxGroups {
			m.Warnings = []string{fmt.Sprintf("groups_elected may be higher: a storm of %d groups, the largest that is tried, ended in time", maxGroups)}
		}
		return []measure.Measurement{m}, s.ending(ctx)
	}
}

// measureStorm creates the groups under dir and runs one storm.
func (p *TermVote) measureStorm(ctx context.Context, env *Env, dir string, groups int) (stormResult, error) {
	slots, err := natsfs.NewSlots(p.Slots)
	if err != nil {
		return stormResult{}, err
	}
	dirs, err := prepareGroups(ctx, dir, groups)
	if err != nil {
		return stormResult{}, err
	}
	sampler, start := env.Measure(), time.Now()
	s := runStorm(ctx, slots, dirs, p.votes(), p.Bound)
	s.start, s.around = start, sampler.Stop()
	s.around.Semaphore = slotWaits(slots.Waits())
	return s, nil
}

// stormResult is what came of one storm. The latencies of groups that were not
// done when it was cut are not in it; their goroutines go on and touch only
// what is theirs.
type stormResult struct {
	latencies []time.Duration // of the groups that are done
	groups    int
	finished  int
	failed    int64
	first     error
	start     time.Time
	elapsed   time.Duration
	around    measure.Context
	progress  float64 // share of its writes that a storm that was cut had done
}

func (s stormResult) drained() bool { return s.finished+int(s.failed) == s.groups }

// ending is the error of a round that ends with this storm.
func (s stormResult) ending(ctx context.Context) error {
	switch {
	case s.first != nil:
		return fmt.Errorf("%d of %d groups failed, the first with: %w", s.failed, s.groups, s.first)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !s.drained():
		return ErrAborted
	}
	return nil
}

// distribution holds each group's latency since the start of the storm; groups
// that were not done count as unfinished.
func (s stormResult) distribution() *measure.Distribution {
	recorder := measure.NewRecorder(1, s.elapsed)
	for _, took := range s.latencies {
		recorder.Shard(0).Record(took, took)
	}
	d := recorder.Distribution()
	d.Failed = s.failed
	d.Censor(s.elapsed.Seconds(), s.elapsed.Seconds(), int64(s.groups-s.finished)-s.failed)
	return d
}

// runStorm starts one goroutine a group, as nats-server has, and waits until
// all are done, the bound, or the end of ctx.
func runStorm(ctx context.Context, slots *natsfs.Slots, dirs []string, votes [][]byte, bound time.Duration) stormResult {
	latencies := make([]atomic.Int64, len(dirs))
	var written, failed atomic.Int64
	var first atomic.Pointer[error]
	var all sync.WaitGroup
	begin := make(chan struct{})
	var start time.Time
	for i, dir := range dirs {
		all.Go(func() {
			<-begin
			for _, vote := range votes {
				if err := slots.WriteTermVote(dir, vote); err != nil {
					first.CompareAndSwap(nil, &err)
					failed.Add(1)
					return
				}
				written.Add(1)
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
	case <-time.After(bound):
	case <-ctx.Done():
	}
	s := stormResult{groups: len(dirs), elapsed: time.Since(start), failed: failed.Load()}
	for i := range latencies {
		if took := latencies[i].Load(); took > 0 {
			s.latencies = append(s.latencies, time.Duration(took))
		}
	}
	s.finished = len(s.latencies)
	if !s.drained() {
		s.progress = float64(written.Load()) / float64(len(dirs)*len(votes))
	}
	if s.failed > 0 {
		s.first = *first.Load()
	}
	return s
}
