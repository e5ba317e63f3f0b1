package cli

import (
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natsfs"
	"storebench/probes"
	"storebench/results"
)

// benchFlags are the flags of bench.
type benchFlags struct {
	checkFlags
	vary   []string
	metric string
	rounds int
}

// benchRejectedFlags are the shared flags that bench rejects, with what to use instead.
var benchRejectedFlags = [][2]string{
	{"threshold", "bench gives no verdict; use storebench check"},
	{"fail-on", "bench gives no verdict; use storebench check"},
	{"baseline", "bench gives no verdict; use storebench compare"},
	{"fail-on-regression", "bench gives no verdict; use storebench compare"},
	{"skip", "select probes with --probe"},
}

// benchParameters maps flags to the probe parameters that they set. A flag that sets several has
// one of them, by which bench detects that it has no effect on the selected probes.
var benchParameters = map[string]string{
	"rate": "rate", "size": "message-size", "streams": "streams", "consumers": "consumers", "replicas": "replicas",
	"fanout": "fanout", "keys": "keys", "erase-rate": "erase-rate", "atomic-batch": "atomic-batch", "stored": "store-size",
	"kind": "stream-retention", "stream-config": "stream-persist-mode", "consumer-config": "consumer-ack-policy",
	"sync": "sync", "cipher": "cipher", "compression": "compression", "io-semaphore": "io-semaphore",
}

func newBench() *cobra.Command {
	f := &benchFlags{}
	cmd := &cobra.Command{
		Use:   "bench DIR",
		Short: "Measure latency distributions by concurrency and I/O semaphore size",
		Long: `Measure fsync, block write, encrypted lastChecksum, WriteFullState and Raft vote
writes on the volume of DIR, for each combination (cell) of concurrency and I/O
semaphore size. Print latency percentiles, ops/s, semaphore wait and CPU use per
cell, then whether the semaphore size mattered and where the CPUs were the limit.

DIR is an existing, writable directory on a volume without live JetStream data.
Concurrency N is N concurrent operations, each on its own stream or file unless
--streams is given. They run as fast as possible; --rate paces block writes.
The I/O semaphore is nats-server's limit on concurrent disk I/O; it does not
apply to the fsync probe. The workload and cluster probes run the workload of
the workload flags, and have no concurrency.
Each round measures all cells in random order.

There is no verdict. Exit codes: 0 done, 1 tool error or nothing measured,
2 usage, 3 the volume hung or returned an error, 130 interrupted.

Guide: docs/benchmark.md`,
		Example: `  # The five operations at concurrency 1, 8 and 64
  storebench bench /mnt/new

  # Concurrency by I/O semaphore size, also saved as HTML
  storebench bench /mnt/new --concurrency 1,8,64 --io-semaphore 4,16,4096 -o bench.html

  # Latency histograms of two operations
  storebench bench /mnt/new --probe fsync,lastChecksum --histogram

  # Another probe parameter
  storebench bench /mnt/new --probe block-write --vary sync=default,always

  # A whole workload, by I/O semaphore size
  storebench bench /mnt/new --probe workload --kind workqueue --rate 5k --io-semaphore 4,4096`,
		SuggestFor: []string{"benchmark"},
		Args:       cobra.MaximumNArgs(1),
		RunE:       f.run,
	}
	f.addSharedFlags(cmd)
	flags := cmd.Flags()
	flags.Lookup("probe").Usage = "`LIST` of probes or nats-server functions; see storebench probes (default: fsync, block-write, lastChecksum, WriteFullState, vote-write)"
	flags.Lookup("concurrency").Usage = "`LIST` of concurrency levels (default: 1,8,64 unless --vary is given)"
	flags.Lookup("quiet").Usage = "print no progress and no latency tables"
	flags.Lookup("verbose").Usage = "also print every measurement and round"
	flags.Lookup("duration").Usage = "total run `TIME`, such as 5m (default: about a minute, longer on a slow volume)"
	flags.Lookup("set").Usage = "set a probe parameter, `NAME=VALUE`; see storebench probes show (repeatable)"
	flags.StringArrayVar(&f.vary, "vary", nil, "vary another probe parameter, `NAME=LIST`; see storebench probes show (repeatable)")
	flags.StringVar(&f.metric, "metric", "", "`NAME` of the latency metric to report; requires a single --probe")
	flags.IntVar(&f.rounds, "rounds", 3, "measure each cell `N` times")
	f.out.addHistogram(cmd)
	markRare(cmd, "metric", "rounds", "profile", "consumers", "replicas", "workload-from", "fanout", "kind", "stream-config", "stored")
	for _, rejected := range benchRejectedFlags {
		flags.Lookup(rejected[0]).Hidden = true
	}
	return cmd
}

func (f *benchFlags) run(cmd *cobra.Command, args []string) error {
	if err := natsfs.CheckVersion(); err != nil {
		return err
	}
	bench, err := f.bench(cmd)
	if err != nil {
		return err
	}
	f.set = nil // already applied to bench; request would parse them again
	req, err := f.request(cmd, args)
	if err != nil {
		return err
	}
	if f.from.Location != "" && !runsOnlyWorkload(bench) {
		req.Notes = append(req.Notes, "--workload-from does not set the message rate or stream count of bench: use --rate and --streams")
	}
	req.Mode = bench
	return runAndReport(cmd, *req, &f.out)
}

// runsOnlyWorkload reports whether the only probe of b is one that takes its load from the workload.
func runsOnlyWorkload(b *engine.Bench) bool {
	if len(b.Probes) != 1 {
		return false
	}
	p, err := probes.New(b.Probes[0])
	return err == nil && p.Info().MeasuresDemand
}

// bench returns the matrix that the flags describe.
func (f *benchFlags) bench(cmd *cobra.Command) (b *engine.Bench, err error) {
	for _, rejected := range benchRejectedFlags {
		if cmd.Flags().Changed(rejected[0]) {
			return nil, usagef("--%s: %s", rejected[0], rejected[1])
		}
	}
	b = &engine.Bench{Probes: expandProbes(f.probeGlobs), Metric: f.metric, Rounds: f.rounds, Workload: map[string]string{}}
	for flag, parameter := range benchParameters {
		if cmd.Flags().Changed(flag) {
			b.Workload[parameter] = flag
		}
	}
	if b.Vary, err = parseOverrides("vary", "cipher=none,aes", f.vary); err != nil {
		return nil, err
	}
	if f.concurrency != "" {
		b.Vary = append(b.Vary, engine.Override{Parameter: results.ConcurrencyAxis, Value: f.concurrency})
	}
	b.Set, err = parseOverrides("set", "block-size=8MiB", f.set)
	return b, err
}

// expandProbes resolves function names and globs. A name that matches no probe is kept,
// for the engine to report.
func expandProbes(names []string) (all []string) {
	for _, glob := range resolveProbes(names) {
		matches := slices.DeleteFunc(probes.Names(), func(name string) bool { ok, _ := path.Match(glob, name); return !ok })
		if len(matches) == 0 {
			matches = []string{glob}
		}
		all = append(all, matches...)
	}
	return all
}

// parseOverrides parses the [PROBE.]NAME=VALUE values of a flag. flag and example appear in errors.
func parseOverrides(flag, example string, texts []string) ([]engine.Override, error) {
	var all []engine.Override
	for _, text := range texts {
		name, value, ok := strings.Cut(text, "=")
		probe, parameter, dotted := strings.Cut(name, ".")
		if !dotted {
			probe, parameter = "", name
		}
		if !ok || parameter == "" || value == "" {
			return nil, usagef("--%s %q: expected NAME=VALUE, such as %s", flag, text, example)
		}
		all = append(all, engine.Override{Probe: probes.Resolve(probe), Parameter: parameter, Value: value})
	}
	return all, nil
}

// addHistogram adds --histogram.
func (o *outputs) addHistogram(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.histogram, "histogram", false, "print a latency histogram for each benchmark cell")
}

// benchExitError returns the exit code of a benchmark, which has no verdict.
func benchExitError(run *results.Run) error {
	switch {
	case run.HasIncident(results.Stalled, results.VolumeError):
		return codeError(exitFail)
	case run.HasIncident(results.ToolError, results.Full), len(run.Measured()) == 0:
		return codeError(exitTool)
	}
	return nil
}
