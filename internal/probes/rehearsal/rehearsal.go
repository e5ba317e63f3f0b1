// Package rehearsal runs a workload on real servers, one on the host of each volume, and kills, restarts and replaces one of
// them. It only observes; package evaluate judges.
//
// Every host runs the same script in a worker process, and they meet after each of its steps to exchange what they have seen.
// All decisions follow from that, and from the clock of the director, so the hosts never disagree about the next step.
package rehearsal

import (
	"context"
	"encoding/gob"
	"errors"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

func init() {
	gob.Register(&Network{})
	gob.Register(&Probe{})
}

// Probe is the rehearsal. The duration of its round is that of the steady load.
type Probe struct {
	Hosts
	// Workload is that of the whole cluster.
	Workload workload.Workload
	// MaxCatchup is max_outstanding_catchup in bytes, or 0 for the default.
	MaxCatchup int64
	// Source is the index of the server that leads most streams, and so reads most of the copy.
	Source int
	// Large streams are made smaller, until a copy at CopySpeed takes CopyTime and a server needs at most Space bytes.
	CopyTime time.Duration
	Space    int64
	// These are in bytes per second. FillSpeed and ReadSpeed serve only to estimate the time.
	CopySpeed, FillSpeed, ReadSpeed float64
}

const (
	pollInterval = 250 * time.Millisecond
	// warmupTime lets the streams load their oldest blocks, which a running server has long done.
	warmupTime = 3 * time.Second
	// setupTimeout allows for several elections.
	setupTimeout = 2 * time.Minute
	// failoverTimeout exceeds the longest failover that any verdict allows.
	failoverTimeout = time.Minute
	// verifyTimeout allows for a redelivery after the default ack_wait.
	verifyTimeout = 45 * time.Second
)

// The usual times of the parts that do not depend on the size of the streams.
const (
	setupTime    = 20 * time.Second
	failoverTime = 12 * time.Second
	rejoinTime   = 8 * time.Second
)

// Director returns the index of the host that generates the load.
func (p *Probe) Director() int { return newPlan(p).director }

// Info implements probes.Probe.
func (p *Probe) Info() probes.Info {
	const slowestFill = 5e6 // bytes per second
	pl := newPlan(p)
	footprint := pl.footprint()
	creation := 3 * time.Duration(p.Workload.StreamCount()+p.Workload.ConsumerCount()) * time.Second
	return probes.Info{
		Footprint: footprint,
		Overhead: units.FromSeconds(float64(footprint.Bytes)/slowestFill) + creation +
			6*setupTimeout + 2*failoverTimeout + 2*p.catchupTimeout(pl) + verifyTimeout,
	}
}

// Time returns how long the rehearsal should take, apart from its steady load.
func (p *Probe) Time() time.Duration {
	pl := newPlan(p)
	return p.fillTime(pl) + setupTime + p.recoveryTime(pl)
}

func (p *Probe) fillTime(pl *plan) time.Duration {
	return units.FromSeconds(pl.mostOfAnyServer((*stream).bytes) / p.FillSpeed)
}

func (p *Probe) copyTime(pl *plan) time.Duration {
	return units.FromSeconds(pl.targetBytes() / p.CopySpeed)
}

// catchupTimeout returns how long a server may take to catch up. That is six times what its copy is meant to take.
func (p *Probe) catchupTimeout(pl *plan) time.Duration { return max(5*time.Minute, 6*p.copyTime(pl)) }

// restartTime returns the time of a start after a kill, in which a server reads all its blocks.
func (p *Probe) restartTime(pl *plan) time.Duration {
	return rejoinTime + units.FromSeconds(pl.targetBytes()/p.ReadSpeed)
}

// recoveryTime returns the time of the phases after the steady load.
func (p *Probe) recoveryTime(pl *plan) time.Duration {
	if !pl.replaces {
		return p.restartTime(pl)
	}
	return failoverTime + p.restartTime(pl) + rejoinTime + p.copyTime(pl)
}

// Run implements probes.Probe. It returns no rounds, and saves a measure.Rehearsal after each phase instead.
func (p *Probe) Run(ctx context.Context, env *probes.Env) (measure.Rounds, error) {
	m, err := p.meet(ctx, env)
	if err != nil {
		return nil, err
	}
	s := &script{Probe: p, plan: newPlan(p), env: env, cluster: m.cluster, acks: newAckLog()}
	s.result.Server = env.Raft.Version
	s.plan.describe(&s.result)
	s.host, err = startHost(ctx, env, p, s.plan, m)
	if err != nil {
		return nil, err
	}
	s.clients = &clients{plan: s.plan, cluster: s.host.cluster}

	running, stop := context.WithCancel(ctx)
	err = s.run(running)
	stop()
	s.clients.close()
	return nil, errors.Join(err, s.host.close(ctx))
}
