//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/nats/natscluster"
	"storebench/results/evaluate"
)

// clusterCase compares the verdict of check with a real cluster on the same kind of volume.
type clusterCase struct {
	name       string
	faults     []string
	consumers  int
	syncAlways bool
	sustains   bool // expected of the cluster; check must FAIL exactly if it does not
}

var clusterCases = []clusterCase{
	// The control shows whether the machine has the CPU for the other cases.
	{name: "unthrottled control", consumers: 43, sustains: true},
	{name: "gp3", faults: gp3, consumers: 43, sustains: true},
	{name: "500 IOPS", faults: []string{"iops 500"}, consumers: 43, sustains: true},
	{name: "12 MB/s", faults: []string{"bandwidth 12MB/s"}, consumers: 43, sustains: true},
	{name: "flush 40 ms", faults: []string{"flush 40ms"}, consumers: 43, sustains: true},
	{name: "150 IOPS", faults: []string{"iops 150"}, consumers: 43},
	{name: "flush 5 ms, sync always", faults: []string{"flush 5ms"}, consumers: 43, syncAlways: true},
	{name: "500 IOPS, 150 consumers", faults: []string{"iops 500"}, consumers: 150},
	{name: "500 IOPS, 300 consumers", faults: []string{"iops 500"}, consumers: 300},
}

// A cluster sustains a workload if no publish fails, no stream changes its leader, and it
// meets these thresholds. Recovery is timed from a SIGKILL of the server that leads the
// most streams.
const (
	maxAckLatency       = 2 * time.Second
	minDelivered        = 0.98 // of the acknowledged messages
	maxStreamRecovery   = 15 * time.Second
	maxConsumerRecovery = 25 * time.Second
)

func newCluster(r *runner) *cobra.Command {
	var duration time.Duration
	cmd := r.command("cluster", "Compare the verdict of check with three real servers on such volumes (root; 5 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			for _, c := range clusterCases {
				expected := "FAIL; cluster does not sustain"
				if c.sustains {
					expected = "PASS or WARN; cluster sustains"
				}
				cases = append(cases, testCase{c.name, expected, func(ctx context.Context, t trial) (answer, error) {
					return c.run(ctx, r, t, duration)
				}})
			}
			return cases, nil
		})
	cmd.Flags().DurationVar(&duration, "time", 130*time.Second, "`TIME` of load before the leader is killed; the default includes a periodic sync")
	return cmd
}

func (c clusterCase) run(ctx context.Context, r *runner, t trial, duration time.Duration) (answer, error) {
	w := workload{streams: 4, consumers: c.consumers, rate: 1000}
	args := []string{
		"--streams", strconv.Itoa(w.streams), "--consumers", strconv.Itoa(w.consumers),
		"--rate", strconv.Itoa(w.rate), "--size", strconv.Itoa(messageSize),
	}
	if c.syncAlways {
		args = append(args, "--sync", "always")
	}
	run, err := r.check(ctx, t, faulty(c.faults...), args...)
	if err != nil {
		return answer{}, err
	}
	b, err := r.observeCluster(ctx, t, clusterSpec{workload: w, syncAlways: c.syncAlways}, c.faults, duration)
	if err != nil {
		return answer{}, err
	}
	verdict, want := evaluate.Run(run), fail
	if c.sustains {
		want = qualifies
	}
	return answer{
		observed: fmt.Sprintf("%s; cluster %s", describe(verdict.Status, verdict.Findings), b),
		correct:  slices.Contains(want, verdict.Status) && b.sustains() == c.sustains,
	}, nil
}

// behavior is what a cluster did under load.
type behavior struct {
	loadStats     // before the kill
	leaderChanged bool
	// The recovery times are 0 if it had not recovered within maxConsumerRecovery.
	streamRecovery, consumerRecovery time.Duration
}

func (b behavior) sustains() bool {
	return b.acked > 0 && b.failed == 0 && b.maxLatency < maxAckLatency && !b.leaderChanged &&
		float64(b.delivered) >= minDelivered*float64(b.acked) &&
		b.streamRecovery > 0 && b.streamRecovery <= maxStreamRecovery && b.consumerRecovery > 0
}

func (b behavior) String() string {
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
	text += fmt.Sprintf(": %d acked, %d failed, %d delivered, max ack latency %v, streams recovered in %s, consumers in %s",
		b.acked, b.failed, b.delivered, b.maxLatency.Round(time.Millisecond), recovery(b.streamRecovery), recovery(b.consumerRecovery))
	if b.leaderChanged {
		text += ", a leader changed"
	}
	return text
}

// observeCluster loads a cluster whose volumes have the given faults, and then kills a server.
func (r *runner) observeCluster(ctx context.Context, t trial, spec clusterSpec, faults []string, duration time.Duration) (b behavior, err error) {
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
	if err := sleep(ctx, duration); err != nil {
		return b, err
	}
	b.loadStats = l.snapshot()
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
		err := untilAccepted(ctx, func(ctx context.Context) error {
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
