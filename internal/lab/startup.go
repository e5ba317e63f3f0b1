//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/serverlog"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// startupCase is a store, and how its server was stopped.
type startupCase struct {
	name     string
	faults   []string
	workload string         // in YAML
	metric   metrics.Metric // metrics.Startup or metrics.CrashRecovery
	cpuBound bool
	// eitherBound is set if it depends on the machine whether the CPUs or the volume set the time.
	eitherBound bool
	// turnovers is how often each value of a KV bucket is replaced on average, in random order, before the stop.
	turnovers int64
}

// oldBucket is the workload of a KV bucket whose blocks are sparse and compacted after its turnovers.
const oldBucket = `streams: [{replicas: 1, rate: 1, size: 100, keys: 400000, config: {max_msgs_per_subject: 1, duplicate_window: 1s}}]`

var startupCases = []startupCase{
	{
		name: "gp3, clean stop, 1.27 GB in a 24 h window", faults: gp3, metric: metrics.Startup,
		workload: `streams: [{rate: 7, size: 2KiB, stored: 1270MB, config: {duplicate_window: 24h}}]`,
	},
	{
		name: "gp3, clean stop, 2 min of 20 streams with 5,000 msg/s of 2 KiB", faults: gp3, metric: metrics.Startup,
		workload: `streams: [{count: 20, rate: 5000, size: 2KiB}]`,
	},
	{
		name: "gp3, crash, 1 GB in 4 streams", faults: gp3, metric: metrics.CrashRecovery,
		workload: `streams: [{count: 4, rate: 100, size: 16KiB, stored: 1GB, config: {duplicate_window: 1s}}]`,
	},
	{
		name: "fast disk, crash, 1 GB in an encrypted stream", metric: metrics.CrashRecovery, cpuBound: true,
		workload: `{server: {cipher: chacha}, streams: [{rate: 100, size: 2KiB, stored: 1GB, config: {duplicate_window: 1s}}]}`,
	},
	{
		name: "fast disk, clean stop, an old KV bucket of 400,000 keys", metric: metrics.Startup, eitherBound: true,
		workload: oldBucket, turnovers: 4,
	},
	{
		name: "fast disk, crash, an old KV bucket of 400,000 keys", metric: metrics.CrashRecovery, cpuBound: true,
		workload: oldBucket, turnovers: 4,
	},
}

// cipherCases are crashes of the same store with each cipher.
func cipherCases() (cases []startupCase) {
	for _, cipher := range []string{workload.CipherNone, workload.CipherAES, workload.CipherChaCha} {
		cases = append(cases, startupCase{
			name: "fast disk, crash, 1 GB in 4 streams, cipher " + cipher, metric: metrics.CrashRecovery, eitherBound: true,
			workload: fmt.Sprintf(`{server: {cipher: %s}, streams: [{count: 4, replicas: 1, rate: 100, size: 2KiB, stored: 1GB, `+
				`config: {duplicate_window: 1s}}]}`, cipher),
		})
	}
	return cases
}

const (
	// modelTolerance is the factor by which the time of the sizing model may differ from that of a real server.
	modelTolerance = 1.5
	// startupTolerance is by how much the reported time may differ from that of a real server.
	startupTolerance = 0.3
	// maxOverstatement is the factor up to which a time that is too long can be listed as a known wrong prediction.
	maxOverstatement = 3
)

func newStartupCmd(r *runner) *cobra.Command {
	return r.command("startup", "Compare the start-up times of check and plan with that of a real server (root; 2 min per case)", func(context.Context) (cases []testCase, _ error) {
		for _, c := range append(cipherCases(), startupCases...) {
			expected := fmt.Sprintf("plan within a factor of %v, and check within %.0f%%", modelTolerance, 100*startupTolerance)
			if !c.eitherBound {
				expected += ", set by the " + setBy(c.cpuBound)
			}
			cases = append(cases, testCase{c.name, expected, func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t) }})
		}
		return cases, nil
	})
}

func setBy(cpuBound bool) string {
	if cpuBound {
		return "CPUs"
	}
	return "volume"
}

// run has check report the time, calculates it for the measured volume as plan does, and then starts a real server on a store of that size.
func (c startupCase) run(ctx context.Context, r *runner, t trial) (_ observation, err error) {
	disk := volumeSpec{faults: c.faults, size: 3 << 30}
	run, err := r.checkWorkload(ctx, t, disk, c.workload, "--probe", "startup,write-iops,throughput")
	if err != nil {
		return observation{}, err
	}
	reported := evaluate.StartupOf(run, c.metric)
	iops := evaluate.CapacityOf(&run.Recording, metrics.WriteIOPS).Value
	throughput := evaluate.CapacityOf(&run.Recording, metrics.ReadThroughput).Value
	restart := capacity.RestartOn(run.Workload, iops, throughput)
	modeled := restart.CrashRecovery
	if c.metric == metrics.Startup {
		modeled = restart.Startup
	}

	spec := clusterSpec{workload: clusterLoad{Workload: run.Workload}, disk: disk}
	if c.turnovers > 0 {
		spec.settings = []serverSettings{agingSettings}
	}
	servers, err := r.startCluster(ctx, t, spec)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, servers)
	published := func(s *jsload.Stream) int64 { return (1 + c.turnovers) * fullStream(s) }
	if err := errors.Join(servers.publishEach(ctx, published), servers.stop(ctx, 0, c.metric == metrics.Startup)); err != nil {
		return observation{}, err
	}
	if c.turnovers > 0 {
		if err := servers.configure(0, limitedTo(run.Workload.Server.Memory)); err != nil { // ends the aging
			return observation{}, err
		}
	}
	blocks := describeBlocks(servers.blockSizes(0))
	healthy, err := servers.restartCold(ctx, 0, c.faults, setupTimeout)
	if err != nil {
		return observation{}, err
	}
	// check leaves out the time to rejoin the cluster, which depends on an election and not on the store.
	ready, err := lastStartTime(servers.logs[0])
	observed := fmt.Sprintf("plan %.2f s at %.0f MB/s; check %.2f s, set by the %s; real: %s, ready after %.2f s, healthy after %.1f s",
		modeled, throughput/1e6, reported.Seconds, setBy(reported.CPUBound()), blocks, ready.Seconds(), healthy.Seconds())
	return observation{observed, c.grade(reported, modeled, ready)}, err
}

func describeBlocks(sizes []int64) string {
	var total int64
	for _, size := range sizes {
		total += size
	}
	return fmt.Sprintf("%d MiB in %d blocks", total>>20, len(sizes))
}

// grade compares the reported time, what sets it, and the modeled seconds with the time until a real server was ready.
func (c startupCase) grade(reported evaluate.Startup, modeled float64, ready time.Duration) grade {
	ratio := reported.Seconds / ready.Seconds()
	modelRatio := modeled / ready.Seconds()
	switch {
	case !c.eitherBound && reported.CPUBound() != c.cpuBound:
		return wrong
	case ratio < 1-startupTolerance || modelRatio < 1/modelTolerance:
		return wrong
	case ratio <= 1+startupTolerance && modelRatio <= modelTolerance:
		return correct
	case max(ratio, modelRatio) <= maxOverstatement:
		return pessimistic
	}
	return wrong
}

// lastStartTime returns how long the last start in a server's log took until the server was ready.
func lastStartTime(path string) (time.Duration, error) {
	log, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer log.Close()
	at := map[serverlog.Kind]time.Time{}
	err = serverlog.Parser{}.Read(log, func(e serverlog.Event) { at[e.Kind] = e.At })
	took := at[serverlog.Ready].Sub(at[serverlog.Starting])
	if err == nil && took <= 0 {
		err = errors.New("the server did not become ready")
	}
	return took, err
}

// fullStream returns the messages of a stream at its size, or without one those of the default duplicate window.
// They are published in less time than that.
func fullStream(s *jsload.Stream) int64 {
	g := s.Group
	if size, known := g.FullSize(); known {
		return int64(size) / g.RecordSize() / int64(g.Count)
	}
	return int64(g.Rate * workload.DefaultDuplicateWindow.Seconds() / float64(g.Count))
}

// stop ends a server, once it has had the time to store what it replicates.
func (c *cluster) stop(ctx context.Context, server int, clean bool) error {
	node := c.Node(server)
	err := sleep(ctx, 2*time.Second)
	if clean && err == nil {
		for err = syscall.Kill(node.PID(), syscall.SIGINT); err == nil && node.Err() == nil; {
			err = sleep(ctx, 100*time.Millisecond)
		}
	}
	return errors.Join(err, node.Kill(ctx))
}
