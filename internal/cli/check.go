package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/engine/running"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// checkFlags are the flags of check.
type checkFlags struct {
	runFlags
	login command.LoginFlags
	ssh   sshFlags

	// What runs, and under which conditions.
	only         []string // --probe
	skip         []string
	skipIfExists []string
	concurrency  int
	maxFootprint units.Size
	allowLive    bool
	precondition bool
	rehearse     bool

	// What fails the check.
	thresholds []profiles.Threshold
	failFast   bool
	history    command.HistoryFlags
}

func newCheck() *cobra.Command { return new(checkFlags).command() }

// command returns the check command with its flags bound to f.
func (f *checkFlags) command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check DIR... | nats://HOST",
		Short: "Check whether a volume or a running cluster can sustain a workload",
		Long: `Run a JetStream workload on the volume of DIR, or on a running cluster, and
print latencies and a verdict. It takes about 70 s, and needs no root. Several
DIRs or HOST:/DIR (ssh, --sudo), one per server, run together: docs/check.md
Exit codes: 0 PASS or WARN, 3 FAIL, 4 no verdict, 1 error, 2 usage.`,
		Example: `  storebench check /mnt/new --rate 5k --size 2KiB --streams 20 --consumers 100
  storebench check nats://nats:4222 --threshold 'publish_ack.p99<50ms'`,
		SuggestFor: []string{"run", "start", "test"},
		Args:       rejectExtraSources,
		RunE:       f.run,
	}
	f.workloadFlags.addTo(cmd)
	f.runFlags.addTo(cmd, "how long to measure, such as 5m\n (default: the `TIME` that the profile sets)", report.CheckFormats)
	f.out.AddVerdictFlags(cmd, &f.thresholds)
	f.out.AddHistogram(cmd)
	f.volumeType.addTo(cmd)
	f.addStepFlags(cmd)
	f.addGateFlags(cmd)
	f.ssh.addTo(cmd)
	markRare(cmd, "sudo", "remote-binary")
	f.login.AddTo(cmd)
	cmd.Flags().Lookup("creds").Usage = "credentials `FILE` for nats://HOST (default: $NATS_CREDS) " +
		"and for --workload-from"
	markRare(cmd, "context", "nkey", "user", "password", "token", "tlscert", "tlskey", "tlsca", "tlsfirst",
		"js-domain", "inbox-prefix")
	markRare(cmd, "get-rate", "keys") // only workloads with gets or KV buckets need these
	markRare(cmd, "fanout", "average-rate", "replicas", "stream-config", "volume-size", "volume-iops", "volume-throughput", "instance-type")
	return cmd
}

// addStepFlags adds the flags that select the steps, and the conditions under which they run.
func (f *checkFlags) addStepFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	command.AddListFlag(cmd, &f.only, "probe", command.NonEmpty, "fsync,workload",
		"run only this `LIST` of the profile's steps, such as fsync,lastChecksum. A partial run cannot pass")
	command.AddListFlag(cmd, &f.skip, "skip", command.NonEmpty, "failover,cluster",
		"skip this `LIST` of steps. A partial run cannot pass")
	command.AddFlag(cmd, &f.concurrency, "concurrency", concurrency,
		"`N` concurrent operations (default 1)\n when measuring fsync, lastChecksum and WriteFullState")
	flags.BoolVar(&f.allowLive, "allow-live", false, "run beside live JetStream data, and stop if latency rises. "+
		"On a volume, only the rate-limited steps run. On a cluster, the load rises gradually")
	flags.BoolVar(&f.precondition, "precondition", false,
		"write the scratch space once before measuring, for volumes on which the first write to a block is slow")
	flags.BoolVar(&f.rehearse, "rehearse", false, "then kill and replace real servers on the volumes\n. "+
		"One runs on the host of each volume, under the workload. That takes about 4 minutes more: docs/rehearsal.md")
	command.AddRepeatedFlag(cmd, &f.skipIfExists, "skip-if-exists", command.NonEmpty,
		"skip the check and exit 0 if `PATH` exists or cannot be looked up; meant for init containers")
	command.AddFlag(cmd, &f.maxFootprint, "max-footprint", command.StorageSize,
		"on a cluster, store at most `SIZE` on each server\n (default "+running.DefaultFootprint.String()+"). "+
			"Each server needs four times that much unreserved JetStream storage")
	markRare(cmd, "probe", "skip", "allow-live", "precondition", "skip-if-exists")
}

// addGateFlags adds --fail-fast and the flags that compare the check with its history.
func (f *checkFlags) addGateFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.failFast, "fail-fast", true,
		"stop once the verdict is certain to be FAIL; --fail-fast=false completes the run")
	f.history.AddTo(cmd)
	markRare(cmd, "fail-fast", "fail-on-regression", "server-version", "max-footprint")
}

// volumeOnlyFlags do not apply to a running cluster.
var volumeOnlyFlags = []string{
	"nats-config", "server-version", "cipher", "io-semaphore", "nats-server", "probe", "skip", "concurrency",
	"memory-limit", "gomemlimit", "precondition", "memory-dir", "min-free", "volume-type", "volume-size", "volume-iops", "volume-throughput", "instance-type",
	"rehearse",
}

func (f *checkFlags) run(cmd *cobra.Command, args []string) error {
	skip, err := shouldSkipCheck(cmd.Context(), cmd.ErrOrStderr(), f.skipIfExists)
	if skip || err != nil {
		return err
	}
	f.login.Creds = f.from.Creds // the workload flags own --creds, which serves both purposes
	req, forCluster, err := f.requestFor(cmd, args)
	if err != nil {
		return err
	}
	if settings := req.Profile.Workload.NotCovered(); settings != nil {
		command.PrintLines(cmd, "warning: ", []string{"this check cannot pass, because storebench does not reproduce " +
			"the I/O of these settings: " + strings.Join(settings, ", ")})
	}
	history, err := f.history.Load(cmd.Context())
	if err != nil {
		return err
	}

	status := inspectingStatus
	measure := func(ctx context.Context) (*results.Check, error) { return engine.Check(ctx, req) }
	if forCluster {
		status = "connecting"
		measure = func(ctx context.Context) (*results.Check, error) {
			run, err := running.Check(ctx, f.login.Login, req, f.maxFootprint)
			if err != nil {
				return nil, err
			}
			return run.Whole(), nil
		}
	}
	if history != nil {
		f.gated = &gatedCheck{history: history, dir: f.history.Dir, measure: measure, request: &req}
		measure = f.gated.run
	}
	return f.runAndReport(cmd, &req.Runner, status, func(ctx context.Context) (results.File, error) {
		run, err := measure(ctx)
		return results.File{Check: run}, err
	})
}

// requestFor returns the request for the target in args: a directory, several volumes, or a running cluster.
func (f *checkFlags) requestFor(cmd *cobra.Command, args []string) (req engine.Request, forCluster bool, err error) {
	if namesVolumes(cmd.Context(), args) {
		req, err = f.requestForAddresses(cmd, args)
		return req, false, err
	}
	if err := rejectSSHFlags(cmd); err != nil {
		return req, false, err
	}
	forCluster, err = f.login.SelectsCluster(cmd, args, "creds")
	if err == nil {
		req, err = f.checkRequest(cmd, args, forCluster)
	}
	return req, forCluster, err
}

// checkRequest returns the request for a running cluster, or for the directory in args.
func (f *checkFlags) checkRequest(cmd *cobra.Command, args []string, forCluster bool) (req engine.Request, err error) {
	if err := f.rejectConflicts(cmd, forCluster); err != nil {
		return req, err
	}
	if forCluster {
		req, err = f.request(cmd, forCluster)
	} else {
		req, err = f.volumeRequest(cmd, args)
	}
	if err != nil {
		return req, err
	}
	req.Thresholds = f.thresholds
	req.Concurrency = f.concurrency
	req.Only = f.only
	req.Skip = f.skip
	req.FailFast = f.failFast
	req.AllowLive = f.allowLive
	req.Precondition = f.precondition
	if f.rehearse {
		req.Rehearsal = &engine.Rehearsal{Port: f.extras.conf.RoutePort, MaxCatchup: f.extras.conf.MaxCatchup}
	}
	if !forCluster {
		err = addCatchupMemoryThreshold(&req)
	}
	return req, err
}

// addCatchupMemoryThreshold requires a catch-up to fit in the server's memory. It does nothing if that memory
// size is only assumed, or if the profile has no catch-up.
func addCatchupMemoryThreshold(req *engine.Request) error {
	server := req.Profile.Workload.Server
	hasMemoryLimit := server.Memory > 0 && !server.MemoryAssumed
	if !hasMemoryLimit || !slices.Contains(req.Profile.Steps, "catchup") {
		return nil
	}
	threshold, err := profiles.ParseThreshold(fmt.Sprint(metrics.CatchupMemory, " < ", server.Memory))
	if err != nil {
		return cmderr.Usagef("--memory-limit: %w", err)
	}
	req.Thresholds = append(req.Thresholds, threshold)
	return nil
}

// rejectConflicts returns a usage error for flags that contradict each other, or that do not apply to the
// target, which is a running cluster or a directory.
func (f *checkFlags) rejectConflicts(cmd *cobra.Command, forCluster bool) error {
	switch {
	case forCluster:
		return command.FailIfGiven(cmd, "applies only to a directory: a running cluster has its own servers and settings",
			volumeOnlyFlags...)
	case f.rehearse && f.allowLive:
		return cmderr.Usagef("--rehearse cannot be used with --allow-live: its servers need the whole host and volume")
	case f.rehearse && (f.only != nil || f.skip != nil):
		return cmderr.Usagef("--rehearse cannot be used with --probe or --skip: it takes its size from the whole check")
	case f.precondition && f.allowLive:
		return cmderr.Usagef("--precondition cannot be used with --allow-live: " +
			"it writes at full speed and would slow down the live store")
	}
	return command.FailIfGiven(cmd, "applies only to a running cluster; for a directory, use --min-free", "max-footprint")
}
