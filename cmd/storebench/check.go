package main

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/cmd/storebench/internal/engine"
	"storebench/internal/measure"
	"storebench/internal/natsfs"
	"storebench/profiles"
	"storebench/results/render"
)

// checkFlags are the flags of check as they were typed.
type checkFlags struct {
	profile, natsConfig, serverVersion string
	want                               string
	from                               place // of a workload
	only, skip, set, limits            []string
	targets                            []string
	place                              string
	concurrency, slots                 string
	cipher, compression, sync          string
	budget                             time.Duration
	startAt, powercut                  string
	memoryLimit                        string
	besideLiveData, precondition       bool
	failFast                           bool
	runFlags
	baseline baselineFlags
	out      outputs
}

func newCheck() *cobra.Command {
	f := &checkFlags{}
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "Measure a volume with nats-server's own disk code and give a verdict",
		Long: `Measure the volume of DIR with nats-server's own disk code, and say whether it can
sustain a profile. The report goes to stdout, progress to stderr, and the exit code
is the verdict.

DIR should be the store directory that nats-server will use, or one next to it.
storebench writes only to scratch directories, and removes them at the end: one in
DIR, one in each --target, and one in memory (/dev/shm or --memory-dir) for the other
servers of a Raft group.

A step with a Raft group runs three servers. The one that --role names stores in
DIR, the other two in memory. Each --target is a further volume for one of them;
without DIR, and without a store_dir in a --nats-config, the first --target is DIR.

Exit codes: 0 pass (warnings included), 1 the tool failed or the volume may not be
measured, 2 usage, 3 fail, 4 inconclusive, 130 interrupted.`,
		Example: `  storebench check /var/lib/nats
  storebench check /mnt/new --profile quick
  storebench check /mnt/new --want rate=5000,size=2KiB,streams=20,consumers=100,replicas=3
  storebench check /mnt/new --workload-from nats-0:8222 --cipher none
  storebench check /mnt/new -o junit=storage.xml
  storebench check /mnt/new --baseline last-month.json --fail-on-regression 20%
  storebench check /mnt/new --server-version 2.12.4
  storebench check --nats-config /etc/nats/nats.conf --allow-live
  storebench check /mnt/new --nats-server /usr/local/bin/nats-server --role leader,follower
  storebench check /mnt/a --target /mnt/b --target /mnt/c
  storebench check /mnt/new --io-semaphore 6,4096 --set term-vote.groups=1000
  storebench check /mnt/new --skip 'fsync*' --threshold "block-write{mode=open} p99 < 5ms"
  storebench check /mnt/new -o text -o json=run.json.zst --label class=gp3`,
		SuggestFor: []string{"bench", "benchmark", "run", "start", "test"},
		Args:       cobra.MaximumNArgs(1),
		RunE:       func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.profile, "profile", "raft", "what is asked of the volume: "+strings.Join(profiles.Names(), ", ")+", or a file")
	f.addWorkload(cmd, "judge this workload in the place of the profile's")
	flags.Lookup("io-semaphore").Usage += "; of a list, each value is run"
	flags.StringSliceVar(&f.only, "probe", nil, "run only the steps whose name or probe matches a glob (repeatable)")
	flags.StringSliceVar(&f.skip, "skip", nil, "leave out the steps whose name or probe matches a glob (repeatable); the verdict is partial then")
	flags.StringVar(&f.concurrency, "concurrency", "", "concurrent writers, in every probe that has writers; of a list, each value is run")
	flags.StringArrayVar(&f.targets, "target", nil, "directory on a further volume, for another server of a Raft group (repeatable; three volumes in all)")
	flags.StringVar(&f.place, "role", "", "which server of a Raft group stores on the volume: leader, follower or all; of a list, each value is run")
	flags.StringArrayVar(&f.set, "set", nil, "set any parameter of any probe, PROBE.PARAMETER=VALUE[,VALUE]; see: storebench probes show PROBE")
	flags.DurationVar(&f.budget, "duration", 0, "the longest that the run may take; it ends earlier when every limit is decided or the volume has certainly failed (default: the profile's)")
	flags.StringVar(&f.startAt, "start-at", "", "begin measuring at this moment, for runs that are to begin together: +30s, or a time such as 2026-03-01T12:00:00Z; the budget counts from then")
	flags.BoolVar(&f.failFast, "fail-fast", true, "end early when the verdict is fail whatever else is measured; --fail-fast=false runs all rounds, for figures that are to be compared")
	flags.StringVar(&f.memoryLimit, "memory-limit", "", "memory that a server may use, such as 8GiB: more during a catch-up is a fail (profiles with the probe catchup)")
	flags.StringVar(&f.powercut, "powercut", "", "what power cuts have shown of this volume: a document of storebench powercut verify -o json")
	flags.BoolVar(&f.besideLiveData, "allow-live", false, "run although a live JetStream store is on the volume: fewer steps at a limited rate, which end when they slow it down")
	flags.BoolVar(&f.precondition, "precondition", false, "write the space that the run needs once before measuring, for volumes that are slow when a block is first used; takes extra time")
	f.out.addJudging(cmd, &f.limits)
	f.baseline.addTo(cmd)
	f.out.addTo(cmd, render.Names())
	f.out.addDetail(cmd)
	return cmd
}

func (f *checkFlags) run(cmd *cobra.Command, args []string) error {
	if err := natsfs.CheckVersion(); err != nil {
		return err
	}
	if err := f.checkGlobs(cmd); err != nil {
		return err
	}
	if err := checkNamed(cmd, "target", "role"); err != nil {
		return err
	}
	req, err := f.request(cmd, args)
	if err != nil {
		return err
	}
	if req.Baseline, err = f.baseline.read(cmd.Context()); err != nil {
		return err
	}
	return runAndReport(cmd, *req, &f.out)
}

// checkGlobs refuses an empty glob, as an unset variable of a script gives: it
// would choose every step.
func (f *checkFlags) checkGlobs(cmd *cobra.Command) error {
	for name, globs := range map[string][]string{"probe": f.only, "skip": f.skip} {
		if cmd.Flags().Changed(name) && (len(globs) == 0 || slices.Contains(globs, "")) {
			return usagef("--%s %q: name a step, a probe or a glob, such as fsync*", name, strings.Join(globs, ","))
		}
	}
	return nil
}

// request turns flags into what the engine runs.
func (f *checkFlags) request(cmd *cobra.Command, args []string) (*engine.Request, error) {
	if err := f.out.checkFailOn(); err != nil {
		return nil, err
	}
	if f.budget < 0 || f.budget > 0 && f.budget < 3*time.Second {
		return nil, usagef("--duration %v: it takes at least 3s", f.budget)
	}
	profile, err := loadProfile(cmd.Context(), f.profile)
	if err != nil {
		return nil, err
	}
	written := *profile
	req := &engine.Request{Tool: tool(), Host: engine.Host()}
	req.Written = &written
	req.Profile, req.Only, req.Skip, req.Budget = profile, f.only, f.skip, f.budget
	req.FailFast = f.failFast
	req.BesideLiveData, req.Precondition, req.CPUs = f.besideLiveData, f.precondition, runtime.NumCPU()
	if f.startAt != "" {
		if req.StartAt, err = parseStart(f.startAt, time.Now()); err != nil {
			return nil, err
		}
	}
	if f.precondition && f.besideLiveData {
		return nil, usagef("--precondition writes as fast as possible, which would slow down live data: leave one of the two flags out")
	}
	if err := f.putInto(req); err != nil {
		return nil, err
	}
	config, err := f.readConfig(cmd.Context())
	if err != nil {
		return nil, err
	}
	if config != nil {
		req.Notes = append(req.Notes, config.Notes...)
		if f.cipher == "" { // else the user knows it
			req.Notes = append(req.Notes, config.Assumed...)
		}
	}
	if req.Dir, req.Targets, err = f.directories(args, config); err != nil {
		return nil, err
	}
	if err := addPowerCuts(cmd.Context(), f.powercut, req); err != nil {
		return nil, err
	}
	if err := f.raft.apply(cmd, &req.Options); err != nil {
		return nil, err
	}
	found, err := f.fill(cmd)
	if err != nil {
		return nil, err
	}
	req.Notes = append(req.Notes, found...)
	if err := f.slotsOf(req, config); err != nil {
		return nil, err
	}
	if err := f.override(req, config); err != nil {
		return nil, err
	}
	return req, f.setLimits(req)
}

// setLimits makes the profile's limits those that are judged: for the server, for the workload that is
// wanted, and with the user's own.
func (f *checkFlags) setLimits(req *engine.Request) (err error) {
	profile := req.Profile
	limits, notes := engine.Judgeable(profile.Limits, req.Server)
	req.Notes = append(req.Notes, notes...)
	if profile.Limits, err = withLimits(limits, nil); err == nil && f.want != "" {
		req.Wanted, err = engine.Wish(profile, f.want)
	}
	if err != nil {
		return err
	}
	asked := f.limits // they are what the user says, and do not grow with the workload
	if f.memoryLimit != "" {
		var size measure.Size
		if err := size.UnmarshalText([]byte(f.memoryLimit)); err != nil || size <= 0 {
			return usagef("--memory-limit %q: it takes a size such as 8GiB", f.memoryLimit)
		}
		asked = append(slices.Clone(asked), "catchup.peak value < "+size.String())
	}
	profile.Limits, err = withLimits(profile.Limits, asked)
	return err
}

// addWorkload adds the flags that say what is asked of a volume and by which server, and those that every run has.
func (f *checkFlags) addWorkload(cmd *cobra.Command, want string) {
	f.addWant(cmd, want)
	f.addServer(cmd)
	f.addRun(cmd)
}

// readConfig is the name of the work.
const readConfig = "read-config"

func (f *checkFlags) readConfig(ctx context.Context) (*natsfs.Config, error) {
	if f.natsConfig == "" {
		return nil, nil
	}
	config, err := askOfFile(ctx, f.natsConfig, readConfig, natsfs.ReadConfig)
	return &config, err
}

// directories are the one to check, and those on further volumes. The first
// target is the one to check only where nothing else says which.
func (f *checkFlags) directories(args []string, config *natsfs.Config) (dir string, further []string, err error) {
	if len(args) == 0 && len(f.targets) > 0 && (config == nil || config.StoreDir == "") {
		return f.targets[0], f.targets[1:], nil
	}
	dir, err = targetDir(args, config)
	return dir, f.targets, err
}

// targetDir is the directory to check where no --target stands for it.
func targetDir(args []string, config *natsfs.Config) (string, error) {
	switch {
	case len(args) == 1 && args[0] != "":
		return args[0], nil
	case config != nil && config.StoreDir != "":
		return config.StoreDir, nil
	case config != nil:
		return "", usagef("the nats.conf names no store_dir: name the directory to check")
	}
	return "", usagef("name a directory on the volume, such as /var/lib/nats")
}

// slotsOf decides whose I/O slots the run is judged at.
func (f *checkFlags) slotsOf(req *engine.Request, config *natsfs.Config) error {
	if err := natsfs.ValidVersion(f.serverVersion); f.serverVersion != "" && err != nil {
		return asUsage(err)
	}
	server := cmp.Or(f.serverVersion, req.Server.Version)
	req.Judged = server
	switch {
	case f.slots == "" && config != nil && config.Slots > 0 && server != "" && !natsfs.TakesSlots(server):
		return usagef("%s sets max_concurrent_io, which nats-server %s does not know: name the server that reads this file (2.12.14, 2.14.4, 2.15 or newer), or leave the file out", f.natsConfig, server)
	case f.slots != "":
		req.Slots = strings.Split(f.slots, ",")
		req.SlotsSource = "--io-semaphore"
	case config != nil && config.Slots > 0:
		req.Slots = []string{strconv.Itoa(config.Slots)}
		req.SlotsSource = "max_concurrent_io of " + f.natsConfig
	case f.serverVersion != "":
		return defaultSlots(req, f.serverVersion, "--server-version")
	case req.Server.Program != "":
		return defaultSlots(req, req.Server.Version, "--nats-server")
	case req.Profile.Workload.Slots > 0:
		req.SlotsSource = "the profile's; see --server-version"
	default:
		req.SlotsSource = "today's default; see --server-version"
	}
	return nil
}

// defaultSlots judges at those of the nats-server that the user named with a flag.
func defaultSlots(req *engine.Request, version, flag string) error {
	slots, note, err := natsfs.SlotsOf(version, req.CPUs)
	if err != nil {
		return asUsage(err)
	}
	req.Slots = []string{strconv.Itoa(slots)}
	req.SlotsSource = "the default of nats-server " + version + ", named with " + flag
	if note != "" {
		req.SlotsSource += "; " + note
	}
	return nil
}

// override puts what the flags and the nats.conf say over the profile.
func (f *checkFlags) override(req *engine.Request, config *natsfs.Config) error {
	w := &req.Profile.Workload
	if config != nil {
		w.Cipher, w.Sync = string(config.Cipher), "default"
		if config.SyncAlways {
			w.Sync = "always"
		}
	}
	for _, flag := range []struct {
		value, parameter string
		workload         *string
	}{
		{f.cipher, "cipher", &w.Cipher},
		{f.compression, "compression", &w.Compression},
		{f.sync, "sync", &w.Sync},
		{f.concurrency, "concurrency", nil},
		{f.place, "place", nil},
	} {
		if flag.value == "" {
			continue
		}
		req.Set = append(req.Set, engine.Override{Parameter: flag.parameter, Value: flag.value})
		if flag.workload != nil {
			*flag.workload = flag.value
		}
	}
	for _, set := range f.set {
		name, value, ok := strings.Cut(set, "=")
		probe, parameter, dotted := strings.Cut(name, ".")
		if !ok || !dotted || probe == "" || parameter == "" || value == "" {
			return usagef("--set %q: write PROBE.PARAMETER=VALUE, such as term-vote.groups=500", set)
		}
		req.Set = append(req.Set, engine.Override{Probe: probe, Parameter: parameter, Value: value})
	}
	return nil
}
