//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
	"storebench/probes"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// clusterCase is a throttled volume, and a workload of which plan finds the recommended load and the limit.
type clusterCase struct {
	faults     []string
	workload   clusterLoad
	syncAlways bool
}

// drawClusterCases returns n random cases that are limited by IOPS, throughput and fsync in turn. The
// kind changes after every three cases, and is a stream, a work queue or a KV bucket. The volumes are slow
// and the workloads light, so that two CPUs suffice.
func drawClusterCases(seed uint64, n int) (cells []clusterCase) {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	for i := range n {
		kinds := []string{workload.KindStream, workload.KindWorkQueue, workload.KindKV}
		c := clusterCase{workload: clusterLoad{kind: kinds[i/3%3], streams: between(2, 4), size: 256 << between(0, 3)}}
		w := &c.workload
		switch i % 3 {
		case 0: // each consumer writes its state 10 times per second
			iops := 10 * between(20, 40)
			c.faults, w.consumers = []string{fmt.Sprintf("iops %d", iops)}, iops*between(5, 9)/100
			w.rate = float64(w.consumers * between(6, 10))
			if w.watches() { // watchers write nothing
				w.kind = workload.KindStream
			}
		case 1:
			megabytes := between(8, 16)
			w.consumers, w.size = w.streams, 8<<10<<between(0, 2)
			c.faults, w.rate = []string{fmt.Sprintf("bandwidth %dMB/s", megabytes)}, float64(megabytes*between(40, 70)*1000/w.size)
		default:
			// With flush latency alone, concurrent fsyncs scale beyond the CPUs. One fsync must take
			// less than the 10 ms at which check fails at any load.
			c.faults = []string{fmt.Sprintf("flush %dus", 250*between(2, 5)), fmt.Sprintf("iops %d", 50*between(14, 20))}
			c.syncAlways = true
			w.consumers, w.rate = w.streams, float64(w.streams*between(20, 40))
		}
		if w.watches() {
			w.keys = w.streams * 100 * between(2, 5)
		}
		cells = append(cells, c)
	}
	return cells
}

// flags returns the workload flags of the case.
func (c clusterCase) flags() string {
	w := c.workload
	text := fmt.Sprintf("--kind %s --rate %g --size %v --streams %d --consumers %d", w.kind, w.rate, measure.Size(w.size), w.streams, w.consumers)
	if w.keys > 0 {
		text += fmt.Sprintf(" --keys %d", w.keys)
	}
	if c.syncAlways {
		text += " --sync always"
	}
	return text
}

// spec returns the cluster that runs w, which is a multiple of the case's workload.
func (c clusterCase) spec(w workload.Workload) clusterSpec {
	scaled := c.workload
	scaled.rate, scaled.streams, scaled.consumers, scaled.keys = w.Rate(), w.StreamCount(), w.ConsumerCount(), w.Streams[0].Keys
	return clusterSpec{workload: scaled, syncAlways: c.syncAlways}
}

const (
	// overload is the multiple of the limit that a cluster should not sustain.
	overload = 1.5
	// missRepeats is how often a run with an unexpected outcome is repeated.
	missRepeats = 2
)

// A cluster sustains a workload if no publish fails, no stream changes its leader, and it
// meets these thresholds. Recovery is timed from a SIGKILL of the server that leads the
// most streams.
const (
	maxAckLatency       = 2 * time.Second
	minDelivered        = 0.98 // of the acknowledged messages
	maxStreamRecovery   = 15 * time.Second
	maxConsumerRecovery = 25 * time.Second
)

func newClusterCmd(r *runner) *cobra.Command {
	var o clusterOptions
	var seed uint64
	var count int
	cmd := r.command("cluster", "Compare the loads from plan with a real 3-node cluster (root; 10 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			const expected = "sustains the recommended load; sustains 1.5× the limit only without the throttle"
			for i, c := range drawClusterCases(seed, count) {
				name := fmt.Sprintf("%d: %s %s", i+1, strings.Join(c.faults, ", "), c.flags())
				cases = append(cases, testCase{name, expected, func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t, o) }})
			}
			return cases, nil
		})
	cmd.Flags().DurationVar(&o.duration, "time", 130*time.Second, "`TIME` of load before the leader is killed; the default includes a periodic sync")
	cmd.Flags().Uint64Var(&seed, "seed", 1, "generate the cases with seed `N`; plan was calibrated with seed 0")
	cmd.Flags().IntVar(&count, "cells", 9, "generate `N` cases")
	cmd.Flags().StringVar(&o.plans, "plans", "", "keep the result file of each plan in `DIR`, and reuse those that are there")
	return cmd
}

// clusterOptions are the flags of the cluster experiment.
type clusterOptions struct {
	duration time.Duration
	plans    string
}

// plan returns the plan of the case: from dir if it is there, and otherwise a new one, which it saves
// unless dir is empty.
func (c clusterCase) plan(ctx context.Context, r *runner, t trial, dir string) (results.File, error) {
	path := filepath.Join(dir, t.name+".json.zst")
	if saved, err := os.ReadFile(path); dir != "" && err == nil {
		return results.Read(path, bytes.NewReader(saved))
	}
	run, err := r.measureVolume(ctx, t, faulty(c.faults...), "plan", strings.Fields(c.flags()+" --compare-sync=false")...)
	if err == nil && dir != "" {
		err = saveResult(run, path)
	}
	return run, err
}

// run plans the capacity of a volume, and then runs one cluster at a time: at the recommended load, at a
// multiple of the limit, and at that load again without the throttle. That control shows whether the
// CPUs suffice, for which half of the time is enough.
func (c clusterCase) run(ctx context.Context, r *runner, t trial, o clusterOptions) (observation, error) {
	run, err := c.plan(ctx, r, t, o.plans)
	if err != nil {
		return observation{}, err
	}
	v, plan := capacity.OfPlan(run.Plan)
	if plan.Recommended == nil {
		return observation{}, fmt.Errorf("plan recommends no load: %s", describeVerdict(v.Status, v.Findings))
	}
	limit := fmt.Sprint(plan.Limit.Rate)
	if plan.LimitAtLeast { // an overload from a lower bound is the harder test
		limit = "at least " + limit
	}
	seen := observation{correct: true, observed: fmt.Sprintf("plan (%.0f s): recommended %g msg/s, limit %s msg/s (%s).",
		run.Plan.Check.Since(run.Plan.Ended), plan.Recommended.Rate, limit, plan.Bottleneck)}
	for _, load := range []struct {
		name      string
		factor    float64
		faults    []string
		sustained bool
		repeats   int
		duration  time.Duration
	}{
		{"Recommended", plan.Recommended.Factor, c.faults, true, missRepeats, o.duration},
		{"Overload", overload * plan.Limit.Factor, c.faults, false, missRepeats, o.duration},
		{"Control", overload * plan.Limit.Factor, nil, true, 0, o.duration / 2},
	} {
		spec := c.spec(run.Plan.Check.Workload.Scaled(load.factor))
		for n, runs := 0, 1; n < runs; n++ {
			result, err := r.observeCluster(ctx, t, spec, load.faults, load.duration)
			if err != nil {
				return seen, fmt.Errorf("%s %s: %w", seen.observed, load.name, err)
			}
			text := fmt.Sprintf("%s, %g msg/s: %s.", load.name, spec.workload.rate, result)
			fmt.Fprintln(os.Stderr, text)
			seen.observed += " " + text
			if result.sustains() != load.sustained {
				seen.correct, runs = false, 1+load.repeats
			}
		}
	}
	return seen, nil
}

// clusterResult is how a cluster behaved under load and after a server was killed.
type clusterResult struct {
	loadStats     // until the kill, which immediately follows the first failed or late ack
	leaderChanged bool
	// The recovery times are 0 if it had not recovered within maxConsumerRecovery.
	streamRecovery, consumerRecovery time.Duration
}

// missed reports whether a publish failed or its ack was late.
func (s loadStats) missed() bool { return s.failed > 0 || s.maxLatency >= maxAckLatency }

// steady reports whether the cluster sustained the load before the kill.
func (b clusterResult) steady() bool {
	allAcked := b.acked > 0 && !b.missed()
	delivered := float64(b.delivered) >= minDelivered*float64(b.acked)
	return allAcked && delivered && !b.leaderChanged
}

// failedOver reports whether streams and consumers recovered from the kill in time.
func (b clusterResult) failedOver() bool {
	return b.streamRecovery > 0 && b.streamRecovery <= maxStreamRecovery && b.consumerRecovery > 0
}

// sustains reports whether the cluster met all thresholds for the workload.
func (b clusterResult) sustains() bool { return b.steady() && b.failedOver() }

func (b clusterResult) String() string {
	word := map[bool]string{true: "yes", false: "no"}
	recovery := func(d time.Duration) string {
		if d == 0 {
			return "over " + maxConsumerRecovery.String()
		}
		return d.Round(100 * time.Millisecond).String()
	}
	steady := fmt.Sprintf("%d of %d publishes failed, max ack %v, %.0f%% delivered", b.failed, b.acked+b.failed,
		b.maxLatency.Round(10*time.Millisecond), min(100, 100*float64(b.delivered)/float64(max(1, b.acked))))
	if b.leaderChanged {
		steady += ", a leader changed"
	}
	return fmt.Sprintf("steady %s (%s), failover %s (%s and %s)", word[b.steady()], steady, word[b.failedOver()], recovery(b.streamRecovery), recovery(b.consumerRecovery))
}

// observeCluster loads a cluster whose volumes have the given faults, and then kills a server.
func (r *runner) observeCluster(ctx context.Context, t trial, spec clusterSpec, faults []string, duration time.Duration) (b clusterResult, err error) {
	c, err := r.startCluster(ctx, t, spec)
	if err != nil {
		return b, err
	}
	defer closeInto(&err, c)
	before, err := c.streamLeaders(ctx, setupTimeout)
	if err != nil {
		return b, err
	}
	var led [natscluster.Size]int
	for _, server := range before {
		led[server]++
	}
	victim := slices.Index(led[:], slices.Max(led[:]))
	// Clients avoid the victim, so that recovery does not include a reconnect.
	l, err := c.startLoad(ctx, slices.Delete(slices.Clone(allServers), victim, victim+1))
	if err != nil {
		return b, err
	}
	defer closeInto(&err, l)
	if err := c.setFaults(allServers, faults...); err != nil {
		return b, err
	}
	writeback, stop := context.WithCancel(ctx)
	var flushers sync.WaitGroup
	defer flushers.Wait()
	defer stop()
	for _, i := range allServers {
		flushers.Go(func() { emulateWriteback(writeback, c.store(i)) })
	}
	for end := time.Now().Add(duration); !b.missed() && time.Now().Before(end); b.loadStats = l.snapshot() {
		if err := sleep(ctx, time.Second); err != nil {
			return b, err
		}
	}
	after, leaderless := c.streamLeaders(ctx, jsload.PublishTimeout)
	b.leaderChanged = leaderless != nil || !slices.Equal(before, after)

	killed := time.Now()
	if err := c.Node(victim).Kill(ctx); err != nil {
		return b, err
	}
	// Messages that were in flight at the kill do not count as recovery.
	drained := time.Now().Add(time.Second)
	for time.Since(killed) < maxConsumerRecovery && (b.streamRecovery == 0 || b.consumerRecovery == 0) {
		streams, consumers := l.activeSince(drained)
		if streams && b.streamRecovery == 0 {
			b.streamRecovery = time.Since(killed)
		}
		if consumers && b.consumerRecovery == 0 {
			b.consumerRecovery = time.Since(killed)
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return b, err
		}
	}
	return b, nil
}

// emulateWriteback writes a volume's dirty pages every 30 s, as Linux does by default, if this
// machine is configured to keep them longer.
func emulateWriteback(ctx context.Context, dir string) {
	const usual = 30 * time.Second
	if expiry := sysinfo.Host().Writeback["dirty_expire_centisecs"]; time.Duration(expiry)*10*time.Millisecond <= usual {
		return
	}
	for sleep(ctx, usual) == nil {
		_ = probes.Syncfs(dir) // a failure shows in the servers' writes too
	}
}

// streamLeaders returns the index of each stream's leader.
func (c *cluster) streamLeaders(ctx context.Context, timeout time.Duration) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	js, err := c.client(ctx, 0)
	if err != nil {
		return nil, err
	}
	streams := c.workload.layout().Streams
	leaders := make([]int, len(streams))
	for s := range leaders {
		err := jsload.Retry(ctx, func(ctx context.Context) error {
			name, err := c.StreamLeader(ctx, js.Conn(), streams[s].Name)
			leaders[s] = slices.IndexFunc(c.Nodes(), func(n *natscluster.Node) bool { return n.Name == name })
			if err == nil && leaders[s] < 0 {
				return fmt.Errorf("stream %s has no leader", streams[s].Name)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return leaders, nil
}
