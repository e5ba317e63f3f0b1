//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/natscluster"
	"storebench/probes"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// clusterCase is a faulty volume and a workload without a message rate. The rates to test are
// derived from a check of the volume.
type clusterCase struct {
	bottleneck results.Resource // the resource that the faults limit
	faults     []string
	workload   workload
	syncAlways bool
	// rate is the msg/s of the check, from whose headroom the two loads are scaled. It is near the limit.
	rate int
}

// drawClusterCases returns n random cases that are limited by IOPS, throughput and fsync in turn.
// The volumes are slow and the workloads light, so that two CPUs suffice.
func drawClusterCases(seed uint64, n int) (cells []clusterCase) {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	for i := range n {
		w := workload{streams: between(2, 4), size: 256 << between(0, 3)}
		switch i % 3 {
		case 0: // enough consumers for their state writes to follow the rate
			iops := 10 * between(10, 20)
			w.consumers = iops * between(35, 50) / 100
			cells = append(cells, clusterCase{results.WriteIOPS, []string{fmt.Sprintf("iops %d", iops)}, w, false, iops / 3})
		case 1:
			megabytes := between(4, 10)
			w.consumers, w.size = w.streams, 4<<10<<between(0, 2)
			cells = append(cells, clusterCase{results.Throughput, []string{fmt.Sprintf("bandwidth %dMB/s", megabytes)}, w, false, max(1, megabytes*30_000/w.size)})
		default: // few publishers, since group commit lets many exceed the CPUs
			micros := 500 * between(3, 6)
			w.consumers, w.publishers = w.streams, w.streams*between(1, 2)
			cells = append(cells, clusterCase{results.SyncedMessages, []string{fmt.Sprintf("flush %dus", micros)}, w, true, w.publishers * 35_000 / micros})
		}
	}
	return cells
}

func (c clusterCase) String() string {
	w := c.workload
	text := fmt.Sprintf("%s; %d streams, %d consumers, %v", strings.Join(c.faults, ", "), w.streams, w.consumers, measure.Size(w.size))
	if c.syncAlways {
		text += fmt.Sprintf(", sync always, %d publishers", w.publishers)
	}
	return text
}

// The two loads of a case: a fraction of the rate at which check warns, and a multiple of the rate
// at which it fails.
const lowLoad, highLoad = 0.7, 1.5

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
	var duration time.Duration
	var seed uint64
	var count int
	cmd := r.command("cluster", "Compare the headroom from check with a real 3-node cluster (root; 5 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			cells := drawClusterCases(seed, count)
			for i, c := range cells {
				cases = append(cases, testCase{fmt.Sprintf("%d: %s", i+1, c), "sustains the low load, not the high one", func(ctx context.Context, t trial) (observation, error) {
					return c.run(ctx, r, t, duration)
				}})
			}
			return append(cases, testCase{"control: no faults", "sustains both", func(ctx context.Context, t trial) (observation, error) {
				return runControl(ctx, r, t, duration)
			}}), nil
		})
	cmd.Flags().DurationVar(&duration, "time", 130*time.Second, "`TIME` of load before the leader is killed; the default includes a periodic sync")
	cmd.Flags().Uint64Var(&seed, "seed", 1, "generate the cases with seed `N`; the model was calibrated with seed 0")
	cmd.Flags().IntVar(&count, "cells", 12, "generate `N` cases")
	return cmd
}

// run checks a volume at about the low load, and then runs a cluster at each load.
func (c clusterCase) run(ctx context.Context, r *runner, t trial, duration time.Duration) (observation, error) {
	w := c.workload
	args := []string{"--streams", strconv.Itoa(w.streams), "--consumers", strconv.Itoa(w.consumers), "--size", strconv.Itoa(w.size), "--fail-fast=false"}
	if c.syncAlways {
		args = append(args, "--sync", "always", "--publishers", strconv.Itoa(w.publishers))
	}
	run, err := r.check(ctx, t, faulty(c.faults...), append(args, "--rate", strconv.Itoa(c.rate))...)
	if err != nil {
		return observation{}, err
	}
	v := evaluate.Run(run)
	if v.Headroom == nil {
		return observation{}, fmt.Errorf("check measured no headroom: %s", describeVerdict(v.Status, v.Findings))
	}
	warnRate, failRate := math.Inf(1), math.Inf(1)
	var bottleneck results.Resource
	for _, h := range v.Resources { // each demand of these workloads is proportional to the rate
		saturation := float64(c.rate) * h.Ratio
		warnRate = min(warnRate, saturation/max(h.WarnBelow, h.FailBelow))
		if rate := saturation / h.FailBelow; rate < failRate {
			failRate, bottleneck = rate, h.Resource
		}
	}
	low, high := clusterSpec{workload: w, syncAlways: c.syncAlways}, clusterSpec{workload: w, syncAlways: c.syncAlways}
	low.workload.rate, high.workload.rate = max(1, int(lowLoad*warnRate)), int(highLoad*failRate)
	seen, err := r.observeClusters(ctx, t, c.faults, duration, low, high)
	return observation{
		observed: fmt.Sprintf("check at %v msg/s: %s, limited by %s. At %d msg/s: %s. At %d msg/s: %s.", run.Profile.Workload.Rate,
			describeVerdict(v.Status, v.Findings), bottleneck, low.workload.rate, seen[0], high.workload.rate, seen[1]),
		correct: seen[0].sustains() && !seen[1].sustains(),
	}, err
}

// runControl runs clusters without faults, to confirm that the machine has the CPU for loads above
// those of any case.
func runControl(ctx context.Context, r *runner, t trial, duration time.Duration) (observation, error) {
	seen, err := r.observeClusters(ctx, t, nil, duration,
		clusterSpec{workload: workload{streams: 4, consumers: 100, rate: 300, size: 2 << 10}},
		clusterSpec{workload: workload{streams: 4, consumers: 4, rate: 400, size: 4 << 10}})
	return observation{fmt.Sprintf("100 consumers, 300 msg/s: %s. 400 msg/s of 4 KiB: %s.", seen[0], seen[1]), seen[0].sustains() && seen[1].sustains()}, err
}

// observeClusters runs the clusters, each on its own volumes. They run concurrently, except with
// sync always: constant fsyncs on the simulated volumes of one cluster take most of a CPU.
func (r *runner) observeClusters(ctx context.Context, t trial, faults []string, duration time.Duration, specs ...clusterSpec) ([]clusterResult, error) {
	seen := make([]clusterResult, len(specs))
	if _, err := r.natsServerPath(ctx); err != nil {
		return seen, err
	}
	group, ctx := errgroup.WithContext(ctx)
	if specs[0].syncAlways {
		group.SetLimit(1)
	}
	for i, spec := range specs {
		group.Go(func() (err error) {
			own := trial{t.name, filepath.Join(t.dir, strconv.Itoa(i))}
			if err = os.Mkdir(own.dir, 0o755); err == nil {
				seen[i], err = r.observeCluster(ctx, own, spec, faults, duration)
			}
			return err
		})
	}
	return seen, group.Wait()
}

// clusterResult is how a cluster behaved under load and after a server was killed.
type clusterResult struct {
	loadStats     // until the kill, which immediately follows the first failed publish
	leaderChanged bool
	// The recovery times are 0 if it had not recovered within maxConsumerRecovery.
	streamRecovery, consumerRecovery time.Duration
}

// sustains reports whether the cluster met all thresholds for the workload.
func (b clusterResult) sustains() bool {
	allAcked := b.acked > 0 && b.failed == 0
	responsive := b.maxLatency < maxAckLatency && !b.leaderChanged
	delivered := float64(b.delivered) >= minDelivered*float64(b.acked)
	recovered := b.streamRecovery > 0 && b.streamRecovery <= maxStreamRecovery && b.consumerRecovery > 0
	keptUp := allAcked && responsive && delivered
	return keptUp && recovered
}

func (b clusterResult) String() string {
	text := "does not sustain"
	if b.sustains() {
		text = "sustains"
	}
	recovery := func(d time.Duration) string {
		if d == 0 {
			return "over " + maxConsumerRecovery.String()
		}
		return d.Round(100 * time.Millisecond).String()
	}
	text += fmt.Sprintf(" (%d of %d publishes failed, max ack %v, %.0f%% delivered, recovery %s and %s)", b.failed, b.acked+b.failed,
		b.maxLatency.Round(10*time.Millisecond), min(100, 100*float64(b.delivered)/float64(max(1, b.acked))), recovery(b.streamRecovery), recovery(b.consumerRecovery))
	if b.leaderChanged {
		text += ", a leader changed"
	}
	return text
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
	if err := c.setFaults(allServers, faults...); err != nil {
		return b, err
	}
	// Clients avoid the victim, so that recovery does not include a reconnect.
	l, err := c.startLoad(ctx, slices.Delete(slices.Clone(allServers), victim, victim+1))
	if err != nil {
		return b, err
	}
	defer closeInto(&err, l)
	writeback, stop := context.WithCancel(ctx)
	var flushers sync.WaitGroup
	defer flushers.Wait()
	defer stop()
	for _, i := range allServers {
		flushers.Go(func() { emulateWriteback(writeback, c.store(i)) })
	}
	for end := time.Now().Add(duration); b.failed == 0 && time.Now().Before(end); b.loadStats = l.snapshot() {
		if err := sleep(ctx, time.Second); err != nil {
			return b, err
		}
	}
	after, leaderless := c.streamLeaders(ctx, ackTimeout)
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
	leaders := make([]int, c.workload.streams)
	for s := range leaders {
		err := retry(ctx, func(ctx context.Context) error {
			name, err := c.StreamLeader(ctx, js.Conn(), c.workload.stream(s))
			leaders[s] = slices.IndexFunc(c.Nodes(), func(n *natscluster.Node) bool { return n.Name == name })
			if err == nil && leaders[s] < 0 {
				return fmt.Errorf("stream %s has no leader", c.workload.stream(s))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return leaders, nil
}
