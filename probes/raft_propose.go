package probes

import (
	"context"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// RaftPropose measures publish latency on a real cluster of three servers.
type RaftPropose struct {
	Mode     string `param:"mode" choices:"open,closed" help:"open: at a fixed rate; closed: as fast as possible"`
	Replicas int    `param:"replicas" min:"1" max:"5" help:"of each stream: 1 or, for all others, 3; a stream of one is on this volume, and no other server waits for it"`
	raftParams
}

var _ = register(func() Probe { return &RaftPropose{Mode: "open", Replicas: natscluster.Size, raftParams: defaultRaft()} })

// Info implements Probe.
func (p *RaftPropose) Info() Info {
	return p.info(Info{
		Name:        "raft-propose",
		Topic:       "Raft group",
		Summary:     "publish to streams of three replicas, with this volume under one server of a real group",
		Why:         "A publish is acknowledged when a majority of the servers has it in its Raft log. The leader writes it too, and holds the group's lock meanwhile: every publisher feels a slow volume under the leader, and none feels one under a follower as long as the other two servers keep up.",
		NeedsCanary: p.Mode == "open" && p.Sync != "always",
		Metrics: []Metric{
			{Name: "ack", Unit: measure.Seconds, Help: "a publish from when it was due (closed loop: begun) until it is acknowledged"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
			{Name: "written", Unit: measure.BytesPerSecond, Help: "bytes a second that the server on the volume wrote, for Raft logs, streams and their states; unknown on a file system in memory"},
		},
	})
}

// adjust limits Replicas to 1 or 3.
func (p *RaftPropose) adjust() {
	p.raftParams.adjust()
	if p.Replicas > 1 {
		p.Replicas = natscluster.Size
	}
}

// Run implements Probe. The servers keep their 2-minute sync interval, so a round includes no
// periodic sync. RaftStall measures its effect.
func (p *RaftPropose) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	group := p.raftParams
	group.r1 = p.Replicas == 1
	return group.withRaft(ctx, env, p.leader(), nil, func(ctx context.Context, g *raftGroup) ([]measure.Measurement, error) {
		pacer := g.openLoop()
		if p.Mode == "closed" {
			pacer = load.Closed{}
		}
		sampler, start := env.StartSampler(g.pids()...), time.Now().Add(env.Warmup)
		before, began := g.cluster.Node(target).WrittenBytes(), time.Now()
		out, err := g.runLoad(ctx, pacer, env.Warmup, env.Duration, nil)
		if out.Response == nil {
			return nil, err
		}
		took, stats := time.Since(began), sampler.Stop()
		measured := g.publishMetrics(ctx, "ack", start, stats, out)
		if bytes := g.cluster.Node(target).WrittenBytes() - before; before > 0 && bytes > 0 {
			measured = append(measured, valueMetric("written", measure.BytesPerSecond, began, took, stats, float64(bytes)/took.Seconds()))
		}
		return measured, err
	})
}
