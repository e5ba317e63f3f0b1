//go:build linux

package main

// This file has the ground truth: whether three real servers sustain a workload on given volumes.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natscluster"
)

// A cluster sustains a workload if no publish fails, no stream changes its leader, and it meets these
// thresholds. Recovery is timed from a SIGKILL of the server that leads the most streams. That server is then
// restarted with a cold page cache, and must be healthy again while the load continues.
const (
	maxAckLatency       = 2 * time.Second
	minDelivered        = 0.98 // of the deliveries that are due
	maxStreamRecovery   = 15 * time.Second
	maxConsumerRecovery = 25 * time.Second
	maxRejoin           = 90 * time.Second
	// loadTime includes the periodic sync of every store.
	loadTime = 130 * time.Second
)

// clusterResult is how a cluster behaved under load and after a server was killed. A phase runs only if the
// cluster passed the one before.
type clusterResult struct {
	loadStats     // until the kill, or the first failed or late ack
	leaderChanged bool
	// These times are 0 if they exceeded maxConsumerRecovery or maxRejoin.
	streamRecovery, consumerRecovery, rejoin time.Duration
}

// missed reports whether a publish failed or its ack was late.
func (s loadStats) missed() bool { return s.failed > 0 || s.maxLatency >= maxAckLatency }

// steady reports whether the cluster sustained the load before the kill.
func (b clusterResult) steady() bool {
	allAcked := b.acked > 0 && !b.missed()
	delivered := float64(b.delivered) >= minDelivered*float64(b.due)
	return allAcked && delivered && !b.leaderChanged
}

// failedOver reports whether streams and consumers recovered from the kill in time.
func (b clusterResult) failedOver() bool {
	return b.streamRecovery > 0 && b.streamRecovery <= maxStreamRecovery && b.consumerRecovery > 0
}

// sustains reports whether the cluster met all thresholds for the workload.
func (b clusterResult) sustains() bool { return b.steady() && b.failedOver() && b.rejoin > 0 }

func (b clusterResult) String() string {
	seconds := func(d, timeout time.Duration) string {
		if d == 0 {
			return fmt.Sprintf("over %.0f s", timeout.Seconds())
		}
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	text := fmt.Sprintf("max ack %.2f s", b.maxLatency.Seconds())
	switch {
	case b.failed > 0:
		text += fmt.Sprintf(", %d publishes failed", b.failed)
	case b.leaderChanged:
		text += ", a leader changed"
	case !b.steady() && !b.missed():
		text += fmt.Sprintf(", %.0f%% delivered", 100*float64(b.delivered)/float64(max(1, b.due)))
	case b.steady():
		text += ", failover " + seconds(b.streamRecovery, maxConsumerRecovery) + " / " + seconds(b.consumerRecovery, maxConsumerRecovery)
	}
	if b.failedOver() {
		text += ", rejoin " + seconds(b.rejoin, maxRejoin)
	}
	if b.sustains() {
		return "sustained (" + text + ")"
	}
	return "failed (" + text + ")"
}

// observeCluster loads a cluster whose volumes have the given faults, kills a server, and restarts it.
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
	l, err := c.startLoad(ctx, slices.Delete(slices.Clone(allServers), victim, victim+1), func() error {
		return errors.Join(c.makeCold(ctx), c.setFaults(allServers, faults...))
	})
	if err != nil {
		return b, err
	}
	defer closeInto(&err, l)
	for end := time.Now().Add(duration); !b.missed() && time.Now().Before(end); b.loadStats = l.snapshot() {
		if err := sleep(ctx, time.Second); err != nil {
			return b, err
		}
	}
	if !b.steady() {
		return b, nil
	}
	after, leaderless := c.streamLeaders(ctx, jsload.PublishTimeout)
	if b.leaderChanged = leaderless != nil || !slices.Equal(before, after); b.leaderChanged {
		return b, nil
	}
	if err := c.failOver(ctx, l, victim, &b); err != nil || !b.failedOver() {
		return b, err
	}
	b.rejoin, err = c.restartCold(ctx, victim, faults, maxRejoin)
	return b, err
}

// failOver kills a server and sets the recovery times of b.
func (c *cluster) failOver(ctx context.Context, l *runningLoad, victim int, b *clusterResult) error {
	killed := time.Now()
	if err := c.Node(victim).Kill(ctx); err != nil {
		return err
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
