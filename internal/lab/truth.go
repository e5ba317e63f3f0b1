//go:build linux

package main

// This file has the ground truth: what three real servers do with a workload on given volumes. Each server has
// its own copy of the volume, and streams with one replica are all on one server. A run has three phases:
//
//  1. The load runs for loadTime. It goes on past slow acks, and ends early only if a publish is lost.
//  2. The server that leads the most streams is killed, and the failover of streams and consumers is timed.
//  3. That server restarts with a cold page cache, and gets maxRejoin to become healthy while the load goes on.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/testcluster"
	"storebench/internal/results"
	"storebench/internal/sys/linux"
	"storebench/internal/sys/sampling"
)

const (
	// warmupTime passes before the faults apply and acks count. With their first message, all streams of all three
	// servers allocate and load their blocks at once, which is not steady load.
	warmupTime = 5 * time.Second
	// loadTime includes the periodic sync of every store.
	loadTime = 130 * time.Second
	// maxRejoin is how long a restarted server gets to become healthy. No verdict promises a time for that.
	maxRejoin = 3 * time.Minute
	// minDelivered is the fraction of the due deliveries below which consumers do not keep up. It allows for a pause
	// of 5 s at the end of the load.
	minDelivered = 0.95
	// burstTime is how long the writeback that a memory reclaim has started may keep a volume busy.
	burstTime = 8 * time.Second
)

// outcome is the best promise that a real cluster kept. A higher one is worse.
type outcome int

const (
	keptPass outcome = iota
	keptWarn
	// keptNone lost nothing under steady load, but failed over too late, fell behind or did not rejoin.
	keptNone
	// lostPublishes had publishes that failed or timed out, or lost a leader.
	lostPublishes
)

func (o outcome) String() string {
	return [...]string{"kept PASS", "kept WARN", "kept no promise", "lost publishes"}[o]
}

// clusterResult is how a cluster behaved under load, and after a SIGKILL of the server that led the most streams.
// A phase runs only if the cluster kept the promise of WARN in the one before.
type clusterResult struct {
	// Load covers the time until the kill, or until the first failed publish.
	Load          loadStats
	LeaderChanged bool
	// CPUBusy is the utilization of all CPUs during Load, including steal time.
	CPUBusy float64
	// Reclaims are the times since the start of the load at which the kernel had just reclaimed page cache. That can
	// start the writeback of all dirty data, on all volumes at once.
	Reclaims []time.Duration
	// Warnings are the warnings and errors that the servers logged during Load.
	Warnings []string
	// Replicated is false if the streams have one replica, and so no failover.
	Replicated bool
	// StreamFailover and ConsumerFailover are 0 if they exceeded what WARN promises for consumers.
	StreamFailover, ConsumerFailover time.Duration
	// Rejoin is the time from a restart with a cold page cache until the server is healthy, or 0 beyond maxRejoin.
	Rejoin time.Duration
	// RejoinLoad covers that time, if the streams are replicated. It is reported, but no verdict promises its latency.
	RejoinLoad loadStats
}

// lost reports whether a publish or a leader was lost before the kill.
func (r clusterResult) lost() bool { return r.Load.Acked == 0 || r.Load.timedOut() || r.LeaderChanged }

// delivered reports whether the consumers kept up.
func (r clusterResult) delivered() bool {
	return float64(r.Load.Delivered) >= minDelivered*float64(r.Load.Due)
}

// failedOver reports whether streams and consumers recovered from the kill as promised.
func (r clusterResult) failedOver(p results.Promise) bool {
	streams := r.StreamFailover > 0 && r.StreamFailover <= p.StreamFailover
	consumers := r.ConsumerFailover > 0 && r.ConsumerFailover <= p.ConsumerFailover
	return !r.Replicated || streams && consumers
}

// outcome returns the best promise that the cluster kept.
func (r clusterResult) outcome() outcome {
	switch {
	case r.lost():
		return lostPublishes
	case !r.delivered(), !r.failedOver(results.WarnPromise), r.Rejoin == 0:
		return keptNone
	case r.Load.MaxAck >= results.PassPromise.Ack, !r.failedOver(results.PassPromise):
		return keptWarn
	}
	return keptPass
}

// maxAckOutsideBursts returns the max latency of the publishes that met no writeback of a memory reclaim.
func (r clusterResult) maxAckOutsideBursts() (longest time.Duration) {
	for i, latency := range r.Load.MaxAcks {
		due := time.Duration(i) * time.Second
		acked := due + time.Second + latency
		inBurst := slices.ContainsFunc(r.Reclaims, func(seen time.Duration) bool {
			earliest := seen - time.Second
			return acked > earliest && due < seen+burstTime
		})
		if !inBurst {
			longest = max(longest, latency)
		}
	}
	return longest
}

func (r clusterResult) String() string {
	text := fmt.Sprintf("CPUs %.0f%%, max ack %.2f s at %.0f s", 100*r.CPUBusy, r.Load.MaxAck.Seconds(), r.Load.MaxAckAt.Seconds())
	if len(r.Reclaims) > 0 {
		text += fmt.Sprintf(", %.2f s away from %d reclaims", r.maxAckOutsideBursts().Seconds(), len(r.Reclaims))
	}
	if len(r.Warnings) > 0 {
		text += fmt.Sprintf(", %d warnings logged", len(r.Warnings))
	}
	switch {
	case r.LeaderChanged:
		text += ", a leader changed"
	case r.lost():
		text += fmt.Sprintf(", %d publishes failed", r.Load.Failed)
	case !r.delivered():
		text += fmt.Sprintf(", %.0f%% delivered", 100*float64(r.Load.Delivered)/float64(r.Load.Due))
	default:
		text += r.describeRecovery()
	}
	return fmt.Sprintf("%s (%s)", r.outcome(), text)
}

// describeRecovery returns the times after the kill, each with a leading comma.
func (r clusterResult) describeRecovery() (text string) {
	seconds := func(d, timeout time.Duration) string {
		if d == 0 {
			return fmt.Sprintf("over %.0f s", timeout.Seconds())
		}
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	if r.Replicated {
		timeout := results.WarnPromise.ConsumerFailover
		text += ", failover " + seconds(r.StreamFailover, timeout) + " / " + seconds(r.ConsumerFailover, timeout)
	}
	if r.failedOver(results.WarnPromise) {
		text += ", rejoin " + seconds(r.Rejoin, maxRejoin)
	}
	if r.RejoinLoad.Failed > 0 {
		text += fmt.Sprintf(" with %d failed publishes", r.RejoinLoad.Failed)
	}
	return text
}

// observeCluster loads a cluster whose volumes have the given faults, kills a server, and restarts it.
func (r *runner) observeCluster(
	ctx context.Context, t trial, spec clusterSpec, faults []string, duration time.Duration,
) (result clusterResult, err error) {
	c, err := r.startCluster(ctx, t, spec)
	if err != nil {
		return result, err
	}
	defer closeInto(&err, c)
	before, err := c.streamLeaders(ctx, setupTimeout)
	if err != nil {
		return result, err
	}
	result.Replicated = spec.workload.Replicated()
	victim := mostFrequent(before)
	entries := []int{victim}
	if result.Replicated { // clients avoid the victim, so that a failover does not include a reconnect
		entries = slices.Delete(slices.Clone(allServers), victim, victim+1)
	}
	l, err := c.startLoad(ctx, entries, func() error { return c.makeCold(ctx) })
	if err != nil {
		return result, err
	}
	defer closeInto(&err, l)
	if err := errors.Join(sleep(ctx, warmupTime), c.setFaults(allServers, faults...)); err != nil {
		return result, err
	}
	l.resetStats()

	loadStart := time.Now()
	if err := result.watchLoad(ctx, l, duration); err != nil {
		return result, err
	}
	result.Warnings, err = c.warningsSince(loadStart)
	if err != nil || result.lost() {
		return result, err
	}
	after, leaderless := c.streamLeaders(ctx, 2*jsload.PublishTimeout)
	result.LeaderChanged = leaderless != nil || !slices.Equal(before, after)
	if result.LeaderChanged || !result.delivered() {
		return result, nil
	}
	err = result.failOver(ctx, l, c.Node(victim))
	if err != nil || !result.failedOver(results.WarnPromise) {
		return result, err
	}
	if result.Replicated {
		// The publishes of the failover itself must time out first.
		if err := sleep(ctx, jsload.PublishTimeout); err != nil {
			return result, err
		}
		l.resetStats()
		defer func() { result.RejoinLoad = l.snapshot() }()
	}
	result.Rejoin, err = c.restartCold(ctx, victim, faults, maxRejoin)
	return result, err
}

// mostFrequent returns the server that occurs most often in servers.
func mostFrequent(servers []int) int {
	counts := make([]int, testcluster.Size)
	for _, server := range servers {
		counts[server]++
	}
	return slices.Index(counts, slices.Max(counts))
}

// warningsSince returns the warnings and errors that the servers have logged since a time.
func (c *cluster) warningsSince(start time.Time) (warnings []string, _ error) {
	const layout = "2006/01/02 15:04:05.000000" // it sorts as text
	since := start.UTC().Format(layout)
	for i, path := range c.logs {
		log, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(log)) {
			_, entry, _ := strings.Cut(line, " ") // after the process ID
			isWarning := strings.Contains(entry, " [WRN] ") || strings.Contains(entry, " [ERR] ")
			if isWarning && entry >= since {
				entry = strings.ReplaceAll(entry, c.store(i), "/data")
				warnings = append(warnings, serverName(i)+" "+strings.TrimSpace(entry))
			}
		}
	}
	return warnings, nil
}

// scannedPages returns the pages of files that the kernel has examined for reclaim since it booted.
func scannedPages() int64 { return linux.ReadFields("/proc/vmstat")["pgscan_file"] }

// watchLoad sets Load, CPUBusy and Reclaims. It goes on past slow acks, and ends early only once a publish is lost.
func (r *clusterResult) watchLoad(ctx context.Context, l *runningLoad, duration time.Duration) error {
	sampler := sampling.StartSampler("")
	end := time.Now().Add(duration)
	scanned := scannedPages()
	for !r.Load.timedOut() && time.Now().Before(end) {
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
		r.Load = l.snapshot()
		if pages := scannedPages(); pages > scanned {
			scanned = pages
			r.Reclaims = append(r.Reclaims, time.Since(l.start))
		}
	}
	cpu := sampler.Stop().CPU
	if cpu == nil {
		return errors.New("cannot read the CPU utilization")
	}
	r.CPUBusy = cpu.Busy
	return nil
}

// failOver kills a server, and sets the failover times if the streams are replicated.
func (r *clusterResult) failOver(ctx context.Context, l *runningLoad, victim *testcluster.Node) error {
	killed := time.Now()
	if err := victim.Kill(ctx); err != nil || !r.Replicated {
		return err
	}
	// Messages that were in flight at the kill do not count as recovery.
	drained := time.Now().Add(time.Second)
	for time.Since(killed) < results.WarnPromise.ConsumerFailover && (r.StreamFailover == 0 || r.ConsumerFailover == 0) {
		streams, consumers := l.activeSince(drained)
		if streams && r.StreamFailover == 0 {
			r.StreamFailover = time.Since(killed)
		}
		if consumers && r.ConsumerFailover == 0 {
			r.ConsumerFailover = time.Since(killed)
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// restartCold starts a stopped server with none of its files in the page cache, on a volume with the given
// faults. It returns the time until /healthz succeeds, or 0 after the timeout.
func (c *cluster) restartCold(ctx context.Context, server int, faults []string, timeout time.Duration) (time.Duration, error) {
	only := []int{server}
	if err := errors.Join(c.setFaults(only), evictTree(c.store(server)), c.setFaults(only, faults...)); err != nil {
		return 0, err
	}
	start := time.Now()
	if err := c.Node(server).Restart(); err != nil {
		return 0, err
	}
	for time.Since(start) < timeout {
		if healthy(ctx, c.Node(server).MonitorURL()) {
			return time.Since(start), nil
		}
		if err := errors.Join(c.Node(server).Err(), sleep(ctx, 50*time.Millisecond)); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// healthy reports whether a server passes the startup probe of the Helm chart, which is /healthz.
func healthy(ctx context.Context, monitorURL string) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, monitorURL+"/healthz", nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// isRunning reports whether the process of a server exists.
func isRunning(n *testcluster.Node) bool { return n.Memory().Resident > 0 }

// streamLeaders returns the index of each stream's leader.
func (c *cluster) streamLeaders(ctx context.Context, timeout time.Duration) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	js, err := c.client(ctx, max(0, slices.IndexFunc(c.Nodes(), isRunning)))
	if err != nil {
		return nil, err
	}
	streams := c.workload.layout().Streams
	leaders := make([]int, len(streams))
	for s := range leaders {
		err := jsload.Retry(ctx, func(ctx context.Context) error {
			name, err := c.StreamLeader(ctx, js.Conn(), streams[s].Name)
			leaders[s] = slices.IndexFunc(c.Nodes(), func(n *testcluster.Node) bool { return n.Name == name })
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
