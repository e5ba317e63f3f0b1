package cli

import (
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natsfs"
	"storebench/results/render"
)

// planFlags are the flags of plan.
type planFlags struct {
	checkFlags
	requirements bool
}

func newPlan() *cobra.Command {
	f := &planFlags{}
	cmd := &cobra.Command{
		Use:   "plan [DIR]",
		Short: "Report the capacity of a volume, or the disk that a workload needs",
		Long: `Write a capacity report for the volume of DIR: the message rate that it
sustains, the recommended operating point and the bottleneck; latency by message
rate; limits for consumers, Raft groups and stored bytes; and recovery times.

DIR is an existing, writable directory on a volume without live JetStream data.
The workload flags describe what you plan to run; the default is 1,000 msg/s of
1 KiB, 4 streams (R3) and 43 consumers. A run takes about two minutes;
--duration makes the rounds longer or shorter.

With --requirements and no DIR, print the IOPS, throughput and space that the
workload needs, and the cloud volume types that provide them. Nothing is
measured.

Exit codes: 0 the volume sustains the workload, 1 tool error or unusable volume,
2 usage, 3 it does not, 4 inconclusive or incomplete, 130 interrupted.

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
	f.profile, flags.Lookup("profile").DefValue = "", "" // selects profiles.ForPlan
	flags.Lookup("profile").Usage += " (default: the steps and workload of raft, extended for planning)"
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
	req.Mode = engine.Capacity{}
	return runAndReport(cmd, *req, &f.out)
}

// printRequirements implements --requirements: it prints the disk that the workload needs.
func (f *planFlags) printRequirements(cmd *cobra.Command, args []string) error {
	for _, name := range []string{"probe", "skip", "set", "concurrency", "threshold", "duration"} {
		if cmd.Flags().Changed(name) {
			return usagef("--%s: --requirements measures nothing", name)
		}
	}
	if len(args) > 0 {
		return usagef("--requirements measures nothing: remove %s, or remove --requirements for a report on that volume", args[0])
	}
	profile, err := f.loadProfile(cmd)
	if err != nil {
		return err
	}
	if err := f.applyWorkload(cmd, &engine.Request{Options: engine.Options{Profile: profile, CPUs: runtime.NumCPU()}}); err != nil {
		return err
	}
	if err := profile.Validate(); err != nil {
		return asUsage(err)
	}
	if f.out.formats = pageFormats; f.out.summary {
		f.out.summary, f.out.specs = false, append(f.out.specs, "json")
	}
	if err := f.out.prepare(cmd.Context()); err != nil {
		return err
	}
	return f.out.write(cmd.Context(), cmd.OutOrStdout(), func(format render.Format, w io.Writer) error {
		return render.NewRequirements(profile.Workload).Write(w, format.Name)
	})
}
