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
	Mode     string `param:"mode" choices:"open,closed" help:"open: fixed rate; closed: as fast as possible"`
	Replicas int    `param:"replicas" min:"1" max:"5" help:"replicas per stream; any value above 1 means 3, and an R1 stream is placed on the volume"`
	raftParams
}

var _ = register(func() Probe { return &RaftPropose{Mode: "open", Replicas: natscluster.Size, raftParams: defaultRaft()} })

// Info implements Probe.
func (p *RaftPropose) Info() Info {
	return p.info(Info{
		Name:        "raft-propose",
		Topic:       "Raft group",
		Summary:     "publish ack latency in a 3-node cluster",
		Why:         "A publish is acknowledged once a majority has it in the Raft log. The leader holds the group's lock while it writes, so a slow volume under the leader delays every publisher. Under a follower it delays none, as long as the other two servers keep up.",
		NeedsCanary: p.Mode == "open" && p.Sync != "always",
		Metrics: []Metric{
			{Name: "ack", Unit: measure.Seconds, Help: "publish ack latency, from the scheduled start (closed loop: from the call)"},
			{Name: "ack_sched_delay", Unit: measure.Seconds, Help: schedDelayHelp, Kind: measure.Harness},
			{Name: "written", Unit: measure.BytesPerSecond, Help: "write throughput of the server on the volume, for Raft logs, streams and state files; absent on tmpfs"},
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
	return group.withRaft(ctx, env, p.leader(), nil, func(ctx context.Context, rc *raftCluster) ([]measure.Measurement, error) {
		pacer := rc.openLoop()
		if p.Mode == "closed" {
			pacer = load.Closed{}
		}
		sampler, start := env.StartSampler(rc.pids()...), time.Now().Add(env.Warmup)
		before, began := rc.cluster.Node(target).WrittenBytes(), time.Now()
		out, err := rc.runLoad(ctx, pacer, env.Warmup, env.Duration, nil)
		if out.Response == nil {
			return nil, err
		}
		took, stats := time.Since(began), sampler.Stop()
		measured := rc.publishMetrics(ctx, "ack", start, stats, out)
		if bytes := rc.cluster.Node(target).WrittenBytes() - before; before > 0 && bytes > 0 {
			measured = append(measured, valueMetric("written", measure.BytesPerSecond, began, took, stats, float64(bytes)/took.Seconds()))
		}
		return measured, err
	})
}
