//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/metrics"
	"storebench/internal/sys/sampling"
	"storebench/probes"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// demandCases are one workload of each kind, light enough for three traced servers on two CPUs.
var demandCases = []struct{ name, flags, streams string }{
	{name: "streams", flags: "--rate 300 --streams 2 --consumers 12"},
	{name: "work queue", flags: "--kind workqueue --rate 300 --streams 2 --consumers 4"},
	{name: "interest", flags: "--kind interest --rate 200 --streams 2 --consumers 8 --fanout 2"},
	{name: "KV with watchers", flags: "--kind kv --rate 100 --streams 1 --keys 200 --consumers 20 --fanout 20"},
	{name: "async", flags: "--stream-config persist_mode=async --replicas 1 --rate 1000 --streams 1 --consumers 0"},
	{name: "erasing deletes", flags: "--rate 100 --erase-rate 100 --size 200 --replicas 1 --streams 1 --consumers 0"},
	{name: "atomic batches, R1", flags: "--atomic-batch 10 --rate 200 --replicas 1 --streams 1 --consumers 1"},
	{name: "atomic batches, sync always", flags: "--atomic-batch 10 --sync always --rate 200 --streams 1 --consumers 0"},
	{name: "streams, sync always", flags: "--sync always --rate 50 --streams 1 --consumers 1"},
	{name: "work queue, R1, sync always", flags: "--kind workqueue --sync always --replicas 1 --rate 50 --streams 1 --consumers 1"},
	{name: "mixed: R1 stream, R3 work queue and KV", streams: mixedStreams},
}

const mixedStreams = `streams:
    - {name: events, count: 1, rate: 1000, size: 1KiB, replicas: 1, consumers: [{count: 2}]}
    - {name: jobs, count: 1, rate: 100, size: 512B, config: {retention: workqueue}, consumers: [{count: 4}]}
    - name: sessions
      count: 1
      rate: 50
      size: 256B
      keys: 200
      config: {max_msgs_per_subject: 1}
      consumers: [{count: 5, fanout: 5, config: {ack_policy: none, mem_storage: true, num_replicas: 1}}]
`

// fullStoreCases run on full, cold streams with the default sync interval.
var fullStoreCases = []struct{ name, workload string }{
	{"full store: the default workload", `streams: [{count: 4, rate: 1000, size: 1KiB, consumers: [{count: 43}]}]`},
	{"full store: 16 KiB messages", `streams: [{count: 4, rate: 375, size: 16KiB, consumers: [{count: 4}]}]`},
	{"full store: a lagging consumer", `streams: [{count: 2, rate: 250, size: 16KiB, consumers: [{count: 2}, {count: 2, lag: 10m}]}]`},
}

// Two rates agree within demandTolerance, or within minOperations small writes per second.
const (
	demandTolerance = 0.15
	minOperations   = 5
	smallWriteBytes = 4096
)

// These are the factors between the shares at which check warns and fails. An overstated demand is harmless while it
// cannot turn a PASS into a FAIL. An understated one must stay within half of that margin.
const harmlessIOPSError, harmlessThroughputError = 150.0 / 100, 30.0 / 15

// gradeRate compares a measured rate with that of a real server. slack is a difference that does not count.
func gradeRate(measured, real, slack, harmlessError float64) grade {
	near := math.Abs(measured-real) <= max(demandTolerance*real, slack)
	return gradeOf(near, measured < harmlessError*real && real < math.Sqrt(harmlessError)*measured)
}

// ioRates are per second.
type ioRates struct{ writes, bytes, fsyncs float64 }

func (r ioRates) String() string {
	return fmt.Sprintf("%.1f IOPS, %.2f MB/s, %.1f fsync/s", r.writes, r.bytes/1e6, r.fsyncs)
}

// grade returns the worst grade of the rates, given those of a real server. No threshold uses the fsyncs.
func (r ioRates) grade(server ioRates) grade {
	return min(gradeRate(r.writes, server.writes, minOperations, harmlessIOPSError),
		gradeRate(r.bytes, server.bytes, minOperations*smallWriteBytes, harmlessThroughputError),
		gradeRate(r.fsyncs, server.fsyncs, minOperations, math.Inf(1)))
}

func newDemandCmd(r *runner) *cobra.Command {
	var duration, syncInterval time.Duration
	cmd := r.command("demand", "Compare the measured demand with the I/O of a real server (root; needs strace; 40 s to 3 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			for _, c := range demandCases {
				args := []string{"--rounds", "1", "--duration", duration.String(), "--sync", syncInterval.String()}
				cases = append(cases, testCase{c.name, "within 15% or 5 operations/s", func(ctx context.Context, t trial) (observation, error) {
					profile, err := t.profileFlags(c.streams)
					if err != nil {
						return observation{}, err
					}
					return r.compareDemand(ctx, t, slices.Concat(args, profile, strings.Fields(c.flags)))
				}})
			}
			for _, c := range fullStoreCases {
				cases = append(cases, testCase{c.name, "IOPS, writes and reads within 15%", func(ctx context.Context, t trial) (observation, error) {
					return r.compareFullStore(ctx, t, c.workload)
				}})
			}
			return cases, nil
		})
	cmd.Flags().DurationVar(&duration, "time", 22*time.Second, "`TIME` for each of the two runs of a case")
	cmd.Flags().DurationVar(&syncInterval, "sync-interval", 2*time.Second, "`TIME` between periodic syncs; short, so that little data is unwritten at the end")
	return cmd
}

// compareDemand runs a workload on the workload probe and on real servers, on one simulated volume.
func (r *runner) compareDemand(ctx context.Context, t trial, args []string) (_ observation, err error) {
	v, err := volumeSpec{}.mount(ctx)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, v)

	run, err := r.measure(ctx, t, nil, slices.Concat([]string{"bench", v.dir, "--probe", "workload"}, args)...)
	if err != nil {
		return observation{}, err
	}
	demand := evaluate.DemandOf(run.Recording())
	if demand == nil {
		return observation{}, errors.New("the workload probe measured no demand")
	}
	measured := ioRates{demand.WriteIOPS, demand.WriteThroughput, demand.Fsyncs}
	server, err := r.measureServerIO(ctx, t, v.dir, args)
	return observation{fmt.Sprintf("measured %v (%s); real %v", measured, demand.Source, server), measured.grade(server)}, err
}

// compareFullStore runs a workload on the workload probe and then on three real servers with full streams.
func (r *runner) compareFullStore(ctx context.Context, t trial, workload string) (_ observation, err error) {
	run, err := r.checkWorkload(ctx, t, volumeSpec{}, workload, "--probe", "workload")
	if err != nil {
		return observation{}, err
	}
	d := evaluate.DemandOf(&run.Recording)
	if d == nil {
		return observation{}, errors.New("the workload probe measured no demand")
	}
	device, seconds, err := r.measureFullStoreIO(ctx, t, clusterLoad{Workload: run.Workload, steady: true})
	if err != nil {
		return observation{}, err
	}
	seen := observation{grade: correct, observed: "measured / real:"}
	for _, x := range []struct {
		unit           string
		measured, real float64
		harmlessError  float64
	}{
		{"write IOPS", d.WriteIOPS, float64(device.Writes) / seconds, harmlessIOPSError},
		{"MB/s written", d.WriteThroughput / 1e6, float64(device.WrittenBytes) / 1e6 / seconds, harmlessThroughputError},
		{"MB/s read", d.ReadThroughput / 1e6, float64(device.ReadBytes) / 1e6 / seconds, harmlessThroughputError},
	} {
		seen.observed += fmt.Sprintf(" %.3g / %.3g %s,", x.measured, x.real, x.unit)
		seen.grade = min(seen.grade, gradeRate(x.measured, x.real, 0, x.harmlessError))
	}
	seen.observed = strings.TrimSuffix(seen.observed, ",")
	return seen, nil
}

// measureFullStoreIO returns the device's counters of a real server under a load, and the seconds that they cover.
// Nothing is dirty at either end.
func (r *runner) measureFullStoreIO(ctx context.Context, t trial, w clusterLoad) (_ *measure.Device, seconds float64, err error) {
	c, err := r.startCluster(ctx, t, clusterSpec{workload: w})
	if err != nil {
		return nil, 0, err
	}
	defer closeInto(&err, c)
	l, err := c.startLoad(ctx, allServers, func() error { return c.makeCold(ctx) })
	if err != nil {
		return nil, 0, err
	}
	defer closeInto(&err, l)
	sampler := sampling.StartSampler(filepath.Base(c.volumes[0].Device()))
	if err := errors.Join(sleep(ctx, loadTime), probes.Syncfs(c.store(0))); err != nil {
		return nil, 0, err
	}
	stats, elapsed := sampler.Lap()
	if stats.Device == nil {
		return nil, 0, errNoCounters
	}
	return stats.Device, elapsed.Seconds(), nil
}

// measureServerIO returns the I/O of a real server in dir: its writes from the device's counters, and
// its fsyncs from strace.
func (r *runner) measureServerIO(ctx context.Context, t trial, dir string, args []string) (ioRates, error) {
	trace := filepath.Join(t.dir, "trace")
	strace := []string{"strace", "-f", "--seccomp-bpf", "-ttt", "-y", "-z", "-e", "trace=fsync,fdatasync,openat", "-o", trace}
	run, err := r.measure(ctx, t, strace, append([]string{"bench", dir, "--probe", "cluster"}, args...)...)
	if err != nil {
		return ioRates{}, err
	}
	rounds := run.Bench.Rounds.Readings(metrics.PublishAck).Rounds()
	if len(rounds) == 0 || rounds[0].System.Device == nil {
		return ioRates{}, errors.New("the cluster probe measured no device I/O")
	}
	round := rounds[0]
	text, err := os.ReadFile(trace)
	return ioRates{
		writes: float64(round.System.Device.Writes) / round.Elapsed,
		bytes:  float64(round.System.Device.WrittenBytes) / round.Elapsed,
		fsyncs: float64(countSyncs(string(text), dir, round)) / round.Elapsed,
	}, err
}

// countSyncs counts the fsyncs and O_SYNC files under dir during a round, in the output of strace.
func countSyncs(trace, dir string, round measure.Round) (n int) {
	start := float64(round.Start.UnixMicro()) / 1e6
	for line := range strings.Lines(trace) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		at, _ := strconv.ParseFloat(fields[1], 64) // 0 is outside the round
		file := line[strings.LastIndex(line, "<")+1:]
		isSync := strings.Contains(fields[2], "sync(") || strings.Contains(line, "O_SYNC")
		inRound := at >= start && at < start+round.Elapsed
		if isSync && inRound && strings.HasPrefix(file, dir) {
			n++
		}
	}
	return n
}
