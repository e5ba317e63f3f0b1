package cli

import (
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natsfs"
	"storebench/results/capacity"
	"storebench/results/render"
)

// planFlags are the flags of plan.
type planFlags struct {
	checkFlags
	requirements, compareSync bool
}

func newPlan() *cobra.Command {
	f := &planFlags{}
	cmd := &cobra.Command{
		Use:   "plan [DIR]",
		Short: "Report the capacity of a volume, or the disk that a workload needs",
		Long: `Write a capacity report for the volume of DIR: the recommended load, the limit
at which check fails, the bottleneck, and the cost of sync_interval: always.

plan checks the workload, and then runs it at other sizes: its rate, streams,
consumers and stored bytes grow together. Short trials find the limit, and a
full-length one confirms the recommended load.

DIR is an existing, writable directory on a volume without live JetStream data.
The workload flags describe what you plan to run; the default is 1,000 msg/s of
1 KiB, 4 streams (R3) and 43 consumers. A run takes about five minutes, and at
most 20 on a slow volume.

With --requirements and no DIR, print the IOPS, throughput and space that the
workload needs, and the cloud volume types that provide them. Nothing is
measured.

Exit codes: 0 the volume sustains the workload, 1 error, 2 usage or unusable
DIR, 3 it does not, 4 inconclusive or incomplete, 130 interrupted.

Guide: docs/capacity-planning.md`,
		Example: `  # A capacity report, also saved as a self-contained HTML page
  storebench plan /mnt/new -o capacity.html

  # The same for your workload
  storebench plan /mnt/new --rate 5k --size 2KiB --streams 20 --consumers 100 --stored 200GB -o capacity.html

  # The disk that a workload needs
  storebench plan --requirements --rate 5k --consumers 2000 --fanout 3 --stored 200GB`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"capacity", "size"},
		RunE:       f.run,
	}
	f.addSharedFlags(cmd)
	rejectFlags(cmd, "not supported by plan; use storebench check", "baseline", "fail-on-regression")
	flags := cmd.Flags()
	flags.Lookup("duration").Usage = "total run `TIME`, such as 15m, to which the check and the trials are scaled (default: about 5m)"
	flags.BoolVar(&f.compareSync, "compare-sync", true, "also run the workload with other values of sync_interval; --compare-sync=false saves a third of the time")
	flags.BoolVar(&f.requirements, "requirements", false, "print the IOPS, throughput and space that the workload needs, without measuring a volume")
	return cmd
}

func (f *planFlags) run(cmd *cobra.Command, args []string) error {
	if f.requirements {
		return f.printRequirements(cmd, args)
	}
	if err := natsfs.CheckVersion(); err != nil {
		return err
	}
	if len(args) == 0 && f.natsConfig == "" {
		return usagef("missing DIR: pass a directory on the volume, or use --requirements for the disk that the workload needs")
	}
	req, err := f.request(cmd, args)
	if err != nil {
		return err
	}
	req.Mode = engine.Capacity{CompareSync: f.compareSync}
	return runAndReport(cmd, *req, &f.out)
}

// printRequirements implements --requirements: it prints the disk that the workload needs.
func (f *planFlags) printRequirements(cmd *cobra.Command, args []string) error {
	for _, name := range []string{"probe", "skip", "set", "concurrency", "duration", "compare-sync"} {
		if cmd.Flags().Changed(name) {
			return usagef("--%s: --requirements measures nothing", name)
		}
	}
	if len(args) > 0 {
		return usagef("--requirements measures nothing: remove %s, or remove --requirements for a report on that volume", args[0])
	}
	profile, err := loadProfile(cmd.Context(), f.profile)
	if err != nil {
		return err
	}
	req := engine.Request{Options: engine.Options{Profile: profile, CPUs: runtime.NumCPU()}}
	if err := f.applyWorkload(cmd, &req); err != nil {
		return err
	}
	if err := profile.Validate(); err != nil {
		return asUsage(err)
	}
	if len(f.thresholds) > 0 {
		if err := req.ApplyCriteria(engine.Criteria{Thresholds: f.thresholds}); err != nil {
			return err
		}
	}
	if req.Reserve, err = parseReserve(f.minFree); err != nil {
		return err
	}
	needs, err := engine.MinimumNeeds(req)
	if err != nil {
		return asUsage(err)
	}
	scratch, err := capacity.ScratchSize(needs.Volume.Bytes, needs.Volume.Files, req.Reserve.Bytes, req.Reserve.Fraction)
	if err != nil {
		return asUsage(err)
	}
	requirements := render.NewRequirements(profile, scratch)
	if f.out.formats = pageFormats; f.out.summary {
		f.out.summary, f.out.specs = false, append(f.out.specs, "json")
	}
	if err := f.out.prepare(cmd.Context()); err != nil {
		return err
	}
	return f.out.write(cmd.Context(), cmd.OutOrStdout(), func(format render.Format, w io.Writer) error {
		return requirements.Write(w, format.Name)
	})
}
