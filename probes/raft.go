package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/natscluster"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// raftParams are the parameters of probes that run a real group of three servers.
type raftParams struct {
	Place     string        `param:"place" choices:"leader,follower,all" help:"the server on the volume leads the streams, or follows; all: all three servers are on it"`
	Rate      float64       `param:"rate" min:"0.1" max:"1000000" help:"messages a second over all streams"`
	FormBound time.Duration `param:"form-bound" min:"1s" max:"5m" help:"how long the cluster may take to form"`
	writerParams
	alone bool // the streams have one replica, on the server that would lead them
}

func defaultRaft() raftParams {
	p := raftParams{Place: "leader", Rate: 1000, FormBound: formBound, writerParams: defaultWriters()}
	p.Concurrency, p.MaxBytes = 64, 8<<20
	return p
}

// formBound is how long a cluster may take to form. One on healthy disks takes 0.1
// to 8 s; its meta group's elections time out after 4 to 9 s, so that by then at
// least two of them have failed (maxElectionTimeout in nats-server's raft.go).
const formBound = 20 * time.Second

// target is the number of the server on the volume. The others are witnesses.
const target, witness = 0, 1

// raftWait bounds each thing that is asked of a cluster that has formed: a
// stream that is made, a leader that is moved.
const raftWait = 15 * time.Second

// oneServer is the room that one server takes: its streams, their Raft logs until a
// snapshot compacts them (8 MB), a block being written in each.
func (p raftParams) oneServer() Footprint {
	perStream := int64(p.MaxBytes) + int64(p.MaxBytes)/4 + 8<<20 + 16<<20
	return Footprint{Bytes: int64(p.Streams)*perStream + 8<<20, Files: int64(p.Streams)*96 + 256}
}

// info puts what all these probes have in common into a description, whose need is
// what each server takes besides its streams.
func (p raftParams) info(i Info) Info {
	one := p.oneServer()
	one.Bytes, one.Files = one.Bytes+i.Footprint.Bytes, one.Files+i.Footprint.Files
	i.Raft, i.Footprint, i.Peers = true, one, one
	if p.Place == "all" {
		i.Footprint, i.Peers = Footprint{Bytes: natscluster.Size * one.Bytes, Files: natscluster.Size * one.Files}, Footprint{}
	}
	i.Extra += p.FormBound + 3*raftWait + grace + closeWait
	i.Metrics = append(i.Metrics,
		Metric{Name: "cluster_formed", Unit: measure.Seconds, Help: "from the start of the three servers until one leads the meta group and all are current"},
		Metric{Name: LeadersMoved, Unit: measure.Seconds, Help: "how long it takes until the server on the volume leads all streams and the meta group, from when the other leaders are asked to hand over (place follower, and raft-election: until another server does); unfinished, too, when the streams are not made in time"},
		Metric{Name: "leaders_lost", Unit: measure.Count, Help: "elections of streams and of the meta group that nobody asked for; on nats-server before 2.10.18 only those that another server won", Kind: measure.Event},
		Metric{Name: "memory", Unit: measure.Bytes, Kind: measure.Memory, Help: "largest resident memory of the server on the volume"},
		Metric{Name: "memory_all", Unit: measure.Bytes, Kind: measure.Memory, Help: "the largest resident memories of the three servers together"},
	)
	return i
}

// LeadersMoved is the metric of how long leaders take to move to where they have to be.
const LeadersMoved = "leaders_moved"

// raftGroup is a cluster with streams of three replicas.
type raftGroup struct {
	params   raftParams
	leader   int // the server that leads all streams and the meta group
	env      *Env
	opts     natscluster.Options
	cluster  *natscluster.Cluster
	nc       *nats.Conn          // to a witness
	js       jetstream.JetStream // on the initial nc
	payload  []byte
	names    []string
	subjects []string
	waiting  []atomic.Int64          // publishes to each stream that wait for an acknowledgement
	settled  map[string]term         // of each group, when its leader was where it had to be
	peak     [natscluster.Size]int64 // see peaks
}

// term is who leads a group, and since which election.
type term struct {
	leader string
	number uint64
}

// leader is the server that Place puts the leaders on.
func (p raftParams) leader() int {
	if p.Place == "follower" {
		return witness
	}
	return target
}

// withRaft forms a cluster, makes its streams, puts their leaders on one server, runs
// do with the load that it makes, and adds what all probes of a group measure. A
// volume on which the cluster does not form in time has that as its result.
func (p raftParams) withRaft(ctx context.Context, env *Env, leader int, change func(*natscluster.Options), do func(context.Context, *raftGroup) ([]measure.Measurement, error)) ([]measure.Measurement, error) {
	start := time.Now() // before the first line of a log
	g, err := p.start(ctx, env, change)
	if err != nil {
		return nil, err
	}
	g.leader = leader
	hindered := g.cluster.Hindered()
	sampler := env.Measure(g.pids()...)
	measured, err := g.form(ctx, start, sampler)
	if err == nil && measured[0].Rounds[0].Distribution.Unfinished == 0 {
		var found []measure.Measurement
		found, err = g.run(ctx, do)
		measured = append(found, measured...)
	}
	measured = append(measured, g.memory(start)...)
	if why := hindered(); why != nil { // what waited or failed for that would count against the volume
		measured, err = nil, why
	}
	closed := g.close(ctx) // the log is whole then
	g.attachLog(measured)
	return measured, cutOr(err, g.notWritten(), closed)
}

// start starts the servers.
func (p raftParams) start(ctx context.Context, env *Env, change func(*natscluster.Options)) (*raftGroup, error) {
	g := &raftGroup{params: p, env: env, payload: payload(env.Rand, int(p.MessageSize)), waiting: make([]atomic.Int64, p.Streams)}
	opts := natscluster.Options{
		Program: env.Raft.Program, Inherit: env.Locks,
		Slots: p.slotsFor(env.Raft.Version), SyncAlways: p.Sync == "always",
	}
	if p.Cipher != "none" {
		opts.Cipher = p.Cipher
	}
	if change != nil {
		change(&opts)
	}
	var err error
	if opts.Stores, err = p.stores(env); err != nil {
		return nil, err
	}
	g.opts = opts
	g.cluster, err = natscluster.Start(ctx, opts)
	if err != nil {
		return nil, withCause(ctx, env.Dir, err)
	}
	return g, nil
}

// slotsFor is max_concurrent_io where a server knows the setting, else 0.
func (p raftParams) slotsFor(version string) int {
	if version != "" && !natsfs.TakesSlots(version) {
		return 0
	}
	return p.Slots
}

// stores makes a directory for each server: the first on the volume, the others
// on further targets or in memory.
func (p raftParams) stores(env *Env) (dirs [natscluster.Size]string, err error) {
	for i := range dirs {
		base := env.Dir
		switch {
		case i == target || p.Place == "all":
		case i <= len(env.Raft.Targets):
			base = env.Raft.Targets[i-1]
		case env.Raft.Memory != "":
			base = env.Raft.Memory
		default:
			return dirs, errors.New("a Raft group needs a directory in memory, or further targets, for its other servers")
		}
		dirs[i] = filepath.Join(base, fmt.Sprintf("server-%d", i))
		err = errors.Join(err, os.Mkdir(dirs[i], 0o700))
	}
	return dirs, err
}

// once is a round of one operation, which was given up where it is not done.
func once(metric string, start time.Time, took time.Duration, around measure.Context, done bool) measure.Measurement {
	return timed(metric, start, took, around, operation(took, done))
}

// operation is a distribution of one.
func operation(took time.Duration, done bool) *measure.Distribution {
	r := measure.NewRecorder(1, took+time.Second)
	if done {
		r.Shard(0).Record(took, took)
	}
	d := r.Distribution()
	if !done {
		d.Censor(took.Seconds(), took.Seconds(), 1)
	}
	return d
}

// run makes the streams, puts their leaders in place and runs do. Where that does not
// come about in time, that is the result. What was measured while a server died by
// itself says nothing of the volume and is not kept.
func (g *raftGroup) run(ctx context.Context, do func(context.Context, *raftGroup) ([]measure.Measurement, error)) ([]measure.Measurement, error) {
	moved, err := g.moveLeaders(ctx)
	if died := g.died(ctx); died != nil {
		return nil, errors.Join(err, died)
	}
	if err != nil {
		return nil, withCause(ctx, g.env.Dir, err)
	}
	if moved.Rounds[0].Distribution.Unfinished > 0 {
		return []measure.Measurement{moved}, nil
	}
	measured, err := do(ctx, g)
	if died := g.died(ctx); died != nil {
		return []measure.Measurement{moved}, errors.Join(err, died)
	}
	return append(measured, moved), err
}

// died is the error of a server that ended by itself.
func (g *raftGroup) died(ctx context.Context) error {
	for _, n := range g.cluster.Nodes() {
		if err := n.Died(); err != nil {
			return g.ended(ctx, err)
		}
	}
	return nil
}

// pids are the processes of the servers.
func (g *raftGroup) pids() (all []int) {
	for _, n := range g.cluster.Nodes() {
		all = append(all, n.PID())
	}
	return all
}

// memory is what the servers had at most.
func (g *raftGroup) memory(start time.Time) []measure.Measurement {
	peaks, elapsed := g.peaks(), time.Since(start)
	of := func(metric string, bytes int64) measure.Measurement {
		return single(metric, measure.Bytes, start, elapsed, measure.Context{}, float64(bytes))
	}
	return []measure.Measurement{of("memory", peaks[target]), of("memory_all", peaks[0]+peaks[1]+peaks[2])}
}

// peaks are what each server had at most, also when it has been killed since.
func (g *raftGroup) peaks() (all [natscluster.Size]int64) {
	for i, n := range g.cluster.Nodes() {
		all[i] = max(g.peak[i], n.PeakMemory())
	}
	return all
}

// close kills the servers. One on a volume that does not end has writes in flight; one
// in memory lacks a CPU, which says nothing of the volume.
func (g *raftGroup) close(ctx context.Context) error {
	if g.nc != nil {
		g.nc.Close()
	}
	err := closeCluster(ctx, g.cluster)
	var left *natscluster.LeftError
	if errors.As(err, &left) && slices.ContainsFunc(left.Nodes, g.onVolume) {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	return err
}

func closeCluster(ctx context.Context, c *natscluster.Cluster) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWait)
	defer cancel()
	return c.Close(ctx)
}
