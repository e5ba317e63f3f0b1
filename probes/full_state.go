package probes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/jsload"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// WriteFullState writes the streams' index.db files back to back, with no other load. nats-server does so
// every 2 to 2.5 minutes and after each compaction, while it holds the locks of the store and its blocks.
type WriteFullState struct {
	Stores
	Subjects int // of each stream; see MostSubjects
}

// maxStateSubjects limits the setup time and the memory. It also keeps the CPU time to encode a state well
// below 100 ms, so that a call of that length is evidence against the volume. The file then has 2.2 MB.
const maxStateSubjects = 100_000

// MostSubjects returns the most subjects of one stream of w: its keys, or those that its consumers filter on.
func MostSubjects(w workload.Workload) (most int) {
	for _, g := range w.Clone().Streams {
		// Only the first stream of a group is laid out, since it has the largest share.
		firstShare := func(total int) int { return (total + g.Count - 1) / g.Count }
		g.Keys = firstShare(g.EffectiveKeys())
		for i, c := range g.Consumers {
			g.Consumers[i].Count = firstShare(c.Count)
		}
		g.Count = 1
		layout := jsload.NewLayout(workload.Workload{Streams: []workload.StreamGroup{g}}, streamPrefix, subjectPrefix)
		most = max(most, layout.Streams[0].SubjectCount())
	}
	return most
}

// limitSubjects lowers the subjects to limit. It returns a caveat if there were more.
func (p *WriteFullState) limitSubjects(limit int) (caveat string) {
	if p.Subjects <= limit {
		return ""
	}
	caveat = fmt.Sprintf("ran with %s of a stream's %s subjects, so a real state file is larger and slower to write",
		units.Comma(int64(limit)), units.Comma(int64(p.Subjects)))
	p.Subjects = limit
	return caveat
}

// Fit implements Fitter. Concurrent calls share the CPUs, so their streams share maxStateSubjects.
func (p *WriteFullState) Fit(Limits) string {
	return p.limitSubjects(max(1, maxStateSubjects/p.Streams))
}

// bounded returns the probe as it runs, and a caveat or "". Its messages are small enough for a stream to hold
// one per subject, with their headers.
func (p *WriteFullState) bounded() (_ WriteFullState, caveat string) {
	const payloadBytes = maxStoreBytes / 4
	b := *p
	caveat = b.limitSubjects(maxStateSubjects)
	b.Size = min(b.Size, units.Size(payloadBytes/max(1, b.Subjects)))
	return b, caveat
}

// Info implements Probe.
func (p *WriteFullState) Info() Info {
	const stateBytesPerSubject, memoryPerSubject = 32, 1024
	b, _ := p.bounded()
	subjects := int64(b.Streams) * int64(b.Subjects)
	info := b.stateInfo(int64(b.Subjects) * int64(b.Size))
	info.Metrics = []metrics.Metric{metrics.WriteFullState, metrics.StateSize}
	info.Footprint.Bytes += subjects * stateBytesPerSubject
	info.Memory = subjects * memoryPerSubject
	info.SmallSyncs = b.Streams <= maxCanaryQueueOps && subjects <= maxStateSubjects
	return info
}

// Run implements Probe.
func (p *WriteFullState) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	b, caveat := p.bounded()
	rounds, err := b.withStates(ctx, env, b.Subjects, runAlone)
	if caveat != "" && len(rounds) > 0 {
		rounds[0].Warnings = append(rounds[0].Warnings, caveat)
	}
	return rounds, err
}

// runAlone writes states back to back, with one caller per stream. Each marks the state dirty
// first, because a clean state is not written.
func runAlone(ctx context.Context, env *Env, s *streams) (measure.Rounds, error) {
	sampler, waits, start := env.StartSampler(), s.waitsAfter(env.Warmup), time.Now().Add(env.Warmup)
	out, runErr := env.timeCalls(ctx, len(s.stores), func(stream int) (time.Duration, error) {
		s.stores[stream].MarkDirty()
		begin := time.Now()
		err := s.stores[stream].WriteFullState()
		return time.Since(begin), err
	})
	stats := sampler.Stop()
	stats.Semaphore = waits()

	round := measure.NewRound(start, out.Elapsed, stats, measure.Latency(metrics.WriteFullState, out.Response))
	outErr := outcomeError(out)
	if out.Response.Count() > 0 && !errors.Is(outErr, ErrAborted) {
		round.Add(stateSize(s))
	}
	return measure.Rounds{round}, joinErrors(runErr, outErr)
}
