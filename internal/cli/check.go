package cli

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/engine/remote"
	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/internal/page/html"
	"storebench/internal/worker"
	"storebench/internal/workload"
	"storebench/probes"
)

// checkFlags are the flags of check. bench and plan share most of them; see addSharedFlags.
type checkFlags struct {
	profile, natsConfig, serverVersion string
	workload                           map[string]string // values of the workload flags, by name
	from                               workload.Source   // --workload-from and --creds
	probeGlobs, skip, set, thresholds  []string
	skipIfExists                       []string
	concurrency, semaphores            string
	cipher, compression, sync          string
	maxDuration                        time.Duration
	memoryLimit, maxFootprint          string
	allowLive, precondition            bool
	failFast                           bool
	runFlags
	ofCluster bool // the target is a running cluster
	login     loginFlags
	baseline  baselineFlags
	out       outputs
}

func newCheck() *cobra.Command { return new(checkFlags).command() }

// command returns the check command with its flags bound to f.
func (f *checkFlags) command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check DIR | nats://HOST",
		Short: "Check whether a volume or a running cluster can sustain a workload",
		Long: `Run a JetStream workload on the volume of DIR with nats-server's own filestore
and Raft code, then a failover under that load and a real cluster. Print the
I/O that the workload needs, what the volume provides, and the latency of fsync,
block writes, lastChecksum and WriteFullState. Thresholds decide the verdict.

DIR is an existing, writable directory on a volume without live JetStream data,
such as the future store_dir. Root is not needed. storebench writes only to
scratch directories and removes them: one in DIR, and one in memory for the
other two servers of its 3-node test cluster.

The default workload is 1,000 msg/s of 1 KiB, 4 streams (R3) and 43 consumers;
the workload flags change it. A check takes about 80 seconds, or 30 with
--profile quick. --duration makes every round longer or shorter.

With nats://HOST or --context, the workload runs on that cluster for 130 s, on
streams that storebench creates and removes. The report has publish ack and
delivery latency, and compares the servers. It needs an empty JetStream account,
and stores at most 128 MiB on each server unless --max-footprint allows more.

Exit codes: 0 pass (warnings included), 1 error, 2 usage or unusable DIR,
3 fail, 4 inconclusive or incomplete (steps were skipped), 130 interrupted.
In CI, treat every code but 0 as a failure.

Guides: docs/check.md, docs/ci.md. Threshold syntax: docs/configuration.md`,
		Example: `  # The default workload
  storebench check /var/lib/nats

  # Your workload, from flags or from a running cluster
  storebench check /mnt/new --rate 5k --size 2KiB --streams 20 --consumers 100
  storebench check /mnt/new --workload-from nats-0:8222 --cipher none

  # A running cluster, before it goes live
  storebench check nats://nats:4222 --creds app.creds

  # A CI gate with your own threshold and a JUnit report
  storebench check /mnt/new --threshold 'fsync.p99<10ms' -o storage.xml

  # A regression gate: save a baseline once, then compare with it
  storebench check /mnt/new -o baseline.json
  storebench check /mnt/new --baseline baseline.json`,
		SuggestFor: []string{"run", "start", "test"},
		Args:       cobra.MaximumNArgs(1),
		RunE:       f.run,
	}
	f.addSharedFlags(cmd)
	flags := cmd.Flags()
	flags.Lookup("duration").Usage = "total run `TIME`, such as 5m, to which the rounds are scaled (default: set by the profile)"
	flags.BoolVar(&f.failFast, "fail-fast", true, "stop once the verdict is certain to be FAIL; --fail-fast=false runs all rounds")
	flags.StringVar(&f.memoryLimit, "memory-limit", "", "fail if a server uses more than `SIZE` during a catch-up (profiles with the catchup probe)")
	normalizeFlag(cmd, "memory-limit", byteSize)
	flags.BoolVar(&f.allowLive, "allow-live", false, "run beside live JetStream data, and stop if latency rises: a volume gets only rate-limited steps, and a cluster a gradually rising load")
	flags.BoolVar(&f.precondition, "precondition", false, "write the scratch space once before measuring, for volumes with a first-write penalty")
	flags.StringArrayVar(&f.skipIfExists, "skip-if-exists", nil, "exit 0 without a check if `PATH` exists or cannot be looked up, for an init container (repeatable)")
	flags.StringVar(&f.maxFootprint, "max-footprint", "", "most that the run may store on each server of a cluster; they must be able to reserve 4 times this `SIZE` (default "+remote.DefaultFootprint.String()+")")
	normalizeFlag(cmd, "max-footprint", byteSize)
	f.login.addTo(cmd)
	flags.Lookup("creds").Usage = "credentials `FILE` for nats://HOST and --workload-from ($NATS_CREDS for the former)"
	delete(flags.Lookup("creds").Annotations, rareAnnotation)
	markRare(cmd, "nkey", "user", "password", "token", "tlscert", "tlskey", "tlsca", "tlsfirst", "js-domain", "inbox-prefix")
	markRare(cmd, "fail-fast", "memory-limit", "allow-live", "precondition", "skip-if-exists")
	return cmd
}

func (f *checkFlags) run(cmd *cobra.Command, args []string) error {
	if err := rejectEmpty(cmd, "skip-if-exists"); err != nil {
		return err
	}
	skip, err := skipsCheck(cmd.Context(), cmd.ErrOrStderr(), f.skipIfExists)
	if skip || err != nil {
		return err
	}
	f.login.Creds = f.from.Creds
	if f.ofCluster, err = f.login.selectsCluster(cmd, args, "creds"); err != nil {
		return err
	}
	if f.ofCluster {
		return f.checkCluster(cmd)
	}
	if err := failIfGiven(cmd, "applies only to a running cluster; for a directory, use --min-free", "max-footprint"); err != nil {
		return err
	}
	if err := natsfs.CheckVersion(); err != nil {
		return err
	}
	req, err := f.request(cmd, args)
	if err != nil {
		return err
	}
	if req.Baseline, err = f.baseline.read(cmd.Context()); err != nil {
		return err
	}
	f.out.baseline = req.Baseline
	return runAndReport(cmd, *req, &f.out)
}

// checkGlobs rejects an empty glob, as from an unset shell variable. It would select every step.
func (f *checkFlags) checkGlobs(cmd *cobra.Command) error {
	for name, globs := range map[string][]string{"probe": f.probeGlobs, "skip": f.skip} {
		if cmd.Flags().Changed(name) && (len(globs) == 0 || slices.Contains(globs, "")) {
			return usagef("--%s %q: expected a probe, a step or a glob, such as fsync*", name, strings.Join(globs, ","))
		}
	}
	return nil
}

// baseRequest returns a request with the profile and the flags that do not depend on the target.
func (f *checkFlags) baseRequest(cmd *cobra.Command) (*engine.Request, error) {
	if err := f.out.checkFailOn(); err != nil {
		return nil, err
	}
	if err := f.checkGlobs(cmd); err != nil {
		return nil, err
	}
	if f.maxDuration < 0 || f.maxDuration > 0 && f.maxDuration < 3*time.Second {
		return nil, usagef("--duration %v: expected at least 3s", f.maxDuration)
	}
	profile, err := loadProfile(cmd.Context(), f.profile)
	if err != nil {
		return nil, fmt.Errorf("--profile: %w", err)
	}
	req := &engine.Request{Tool: toolInfo(), Host: sysinfo.Host()}
	req.Profile, req.Only, req.Skip, req.MaxDuration = profile, resolveProbes(f.probeGlobs), resolveProbes(f.skip), f.maxDuration
	req.FailFast = f.failFast
	req.AllowLive, req.Precondition, req.CPUs = f.allowLive, f.precondition, runtime.NumCPU()
	return req, f.applyRunFlags(req)
}

// request builds the engine request from the flags.
func (f *checkFlags) request(cmd *cobra.Command, args []string) (*engine.Request, error) {
	req, err := f.baseRequest(cmd)
	if err != nil {
		return nil, err
	}
	if f.precondition && f.allowLive {
		return nil, usagef("--precondition cannot be used with --allow-live: it writes at full speed and would slow down the live store")
	}
	config, err := f.readConfig(cmd)
	if err != nil {
		return nil, err
	}
	if config != nil {
		req.Notes = append(req.Notes, config.Notes...)
		if f.cipher == "" { // --cipher makes the assumptions moot
			req.Notes = append(req.Notes, config.Assumed...)
		}
	}
	if req.Dir, err = targetDir(args, config); err != nil {
		return nil, err
	}
	if err := f.cluster.apply(cmd, &req.Options); err != nil {
		return nil, err
	}
	found, err := f.resolveWorkload(cmd)
	if err != nil {
		return nil, err
	}
	req.Notes = append(req.Notes, found...)
	if err := f.applySettings(req, config); err != nil {
		return nil, err
	}
	return req, req.ApplyCriteria(engine.Criteria{
		Workload: f.workload, Thresholds: f.thresholds, MemoryLimit: f.memoryLimit,
	})
}

// resolveProbes replaces the names of nats-server functions with those of their probes.
func resolveProbes(names []string) []string {
	var resolved []string
	for _, name := range names {
		resolved = append(resolved, probes.Resolve(strings.TrimSpace(name)))
	}
	return resolved
}

// readConfig names the worker handler that reads nats.conf.
const readConfig = "read-config"

// readConfig parses the --nats-config file in a worker. It prints the file's warnings, and returns nil without that flag.
func (f *checkFlags) readConfig(cmd *cobra.Command) (*config.Config, error) {
	if f.natsConfig == "" {
		return nil, nil
	}
	config, err := worker.CallOnFile(cmd.Context(), f.natsConfig, readConfig, config.Read)
	config.Notes = append(config.Rejected, config.Notes...)
	for _, note := range config.Notes {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", html.EscapeTerminal(note))
	}
	return &config, err
}

// targetDir returns the directory to check, from the argument or nats.conf.
func targetDir(args []string, config *config.Config) (string, error) {
	switch {
	case len(args) == 1 && strings.Contains(args[0], "://"):
		return "", usagef("expected a directory: only check and clean take a running cluster")
	case len(args) == 1 && args[0] != "":
		return args[0], nil
	case config != nil && config.StoreDir != "":
		return config.StoreDir, nil
	case config != nil:
		return "", usagef("--nats-config has no store_dir: pass the directory to check")
	}
	return "", usagef("missing DIR: pass a directory on the volume, such as /var/lib/nats")
}

// applySettings applies nats.conf, the server flags and the parameter overrides to req.
func (f *checkFlags) applySettings(req *engine.Request, config *config.Config) error {
	err := req.ApplyServer(engine.ServerSettings{
		Config: config, ConfigFile: f.natsConfig, Version: f.serverVersion, Semaphores: f.semaphores,
		Cipher: f.cipher, Compression: f.compression, Sync: f.sync,
	})
	if err != nil {
		return err
	}
	if f.concurrency != "" {
		req.Set = append(req.Set, engine.Override{Parameter: "concurrency", Value: f.concurrency})
	}
	for _, set := range f.set {
		name, value, _ := strings.Cut(set, "=")
		probe, parameter, _ := strings.Cut(name, ".")
		if probe == "" || parameter == "" || value == "" {
			return usagef("--set %q: expected PROBE.PARAMETER=VALUE, such as failover.groups=500", set)
		}
		req.Set = append(req.Set, engine.Override{Probe: probes.Resolve(probe), Parameter: parameter, Value: value})
	}
	return nil
}
