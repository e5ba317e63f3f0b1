package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/cmd/storebench/internal/engine"
	"storebench/internal/natsfs"
	"storebench/profiles"
	"storebench/results/render"
)

// planFlags are the flags of plan as they were typed: some of check's, and its own.
type planFlags struct {
	checkFlags
	dimensions []string
	resume     string
	needs      bool
}

func newPlan() *cobra.Command {
	f := &planFlags{}
	cmd := &cobra.Command{
		Use:   "plan DIR",
		Short: "Find how much a volume carries: messages a second, streams, stored bytes, Raft groups",
		Long: `Find how far each part of a profile's workload can grow until the volume does not
meet a limit at level fail. One part grows at a time, the others stay as the profile
has them. It is doubled until a limit is not met; then the values in between are tried
until the answer is known to 10 %. Each value is measured, in several rounds. What
cannot be decided counts as not carried, and the report says so.

Bytes stored (store) are judged by the restart of a server that was killed. What the
volume has no room for is extrapolated from smaller stores, and marked as such.

With --want or --workload-from it answers one question instead: does this workload fit on the
volume? With --dimension besides: how far can this workload grow?

With --requirements it counts what the workload asks of a disk: reads, writes, flushes and bytes
a second, all of the time and at the worst moments, and from which size on the volumes
that are sold have as much by their published limits. That takes a minute, on any
healthy disk that nobody else uses. With sync_interval: always it should be a fast one:
messages that wait share flushes, so a slow disk is asked for fewer.

After Ctrl-C, or when the time was too short, --resume goes on from what a saved run
measured: give the flags of that run again, and --resume with its document.

The parts are ` + strings.Join(engine.Dimensions(), ", ") + `, as far as the profile has limits
that depend on them. The report ends with lines for nats.conf.

Exit codes: 0 the volume carries what is asked, 1 the tool failed or the volume may
not be measured, 2 usage, 3 it carries less, 4 inconclusive, 130 interrupted (what was
found until then is shown and saved).`,
		Example: `  storebench plan /mnt/new
  storebench plan /mnt/new --dimension rate,groups --duration 10m
  storebench plan /mnt/new --want rate=5000,size=2KiB,streams=20,groups=4000
  storebench plan /mnt/new --workload-from nats-0:8222 --cipher none --dimension rate,groups
  storebench plan /mnt/new --requirements --want rate=5000,streams=20,consumers=100,replicas=3
  storebench plan /mnt/new --requirements --workload-from /var/lib/nats --sync default --server-version 2.15.3
  storebench plan /mnt/new --requirements --sync always -o markdown=ticket.md
  storebench plan /mnt/new --resume run.json
  storebench plan /mnt/new --sync always --want replicas=1,publishers=64 --dimension rate
  storebench plan /mnt/new --profile raft --dimension consumers -o text -o html=plan.html`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"capacity", "size"},
		RunE:       func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&f.dimensions, "dimension", nil, "find only these: "+strings.Join(engine.Dimensions(), ", ")+" (default: all that the profile has limits for)")
	f.addWorkload(cmd, "ask whether this workload fits")
	flags.StringVar(&f.resume, "resume", "", "go on from what this saved run of plan measured, on the same volume and with the same flags")
	flags.BoolVar(&f.needs, "requirements", false, "tell what the workload asks of a disk, and which volumes that are sold give it")
	flags.StringVar(&f.profile, "profile", "capacity", "whose workload and limits: "+strings.Join(profiles.Names(), ", ")+", or a file")
	flags.DurationVar(&f.budget, "duration", 5*time.Minute, "how long it may take at most; with --want the profile's")
	flags.StringArrayVar(&f.limits, "threshold", nil, `stop at this limit too, or instead of the profile's on the same statistic (repeatable)`)
	f.out.addTo(cmd, render.Names())
	f.out.addDetail(cmd)
	return cmd
}

func (f *planFlags) run(cmd *cobra.Command, args []string) error {
	if err := natsfs.CheckVersion(); err != nil {
		return err
	}
	if err := checkNamed(cmd, "dimension", "resume"); err != nil {
		return err
	}
	request := f.search
	switch {
	case f.needs:
		request = f.count
	case f.want+f.from.where != "" && len(f.dimensions) == 0:
		request = f.wish
	}
	req, err := request(cmd, args)
	if err != nil {
		return err
	}
	return runAndReport(cmd, *req, &f.out)
}

// search asks how far the workload can grow.
func (f *planFlags) search(cmd *cobra.Command, args []string) (*engine.Request, error) {
	req, err := f.request(cmd, args)
	if err != nil {
		return nil, err
	}
	if f.budget == 0 {
		return nil, usagef("--duration 0s: it takes at least 3s")
	}
	req.Plan, req.Search, req.Wanted = true, f.dimensions, ""
	if f.resume != "" {
		req.Resume, err = readRun(cmd.Context(), f.resume)
	}
	return req, err
}

// counting are the steps of the profile full that tell what a workload asks of a disk, and besides are their
// sisters, which tell no more of it.
var (
	counting = []string{"fsync", "block-sync", "recovery", "election-storm", "disk-use"}
	besides  = []string{"fsync-parallel", "block-sync-*", "recovery-*"}
)

// countingRounds are enough: a count differs less from round to round than a latency.
const countingRounds = 2

// count asks what the workload asks of a disk.
func (f *planFlags) count(cmd *cobra.Command, args []string) (*engine.Request, error) {
	if len(f.dimensions) > 0 || f.resume != "" {
		return nil, usagef("--requirements counts what one workload asks, --dimension and --resume find how far it can grow: give one of the two")
	}
	if !cmd.Flags().Changed("profile") {
		f.profile = "full"
	}
	if !cmd.Flags().Changed("duration") {
		f.budget = 0 // the profile's
	}
	f.only, f.skip, f.failFast = counting, besides, false
	req, err := f.request(cmd, args)
	if err == nil {
		req.Needs, req.Wanted = true, ""
		req.Profile.Rounds = min(req.Profile.Rounds, countingRounds)
	}
	return req, err
}

// wish asks for one workload, which is a check with another workload in the profile.
func (f *planFlags) wish(cmd *cobra.Command, args []string) (*engine.Request, error) {
	if f.resume != "" {
		return nil, usagef("--want alone asks about one workload, and --resume goes on with a search: name its --dimension again")
	}
	if !cmd.Flags().Changed("duration") {
		f.budget = 0 // the profile's
	}
	return f.request(cmd, args)
}
