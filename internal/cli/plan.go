package cli

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/nats/natsfs"
)

// planFlags are the flags of plan.
type planFlags struct {
	checkFlags
	dimensions   []string
	requirements bool
}

func newPlan() *cobra.Command {
	f := &planFlags{}
	cmd := &cobra.Command{
		Use:   "plan DIR",
		Short: "Find the maximum load a volume sustains, or the disk a workload needs",
		Long: `Find the maximum message rate, message size, stream count and Raft group count
that the volume of DIR sustains. One dimension grows at a time: it is doubled
until a threshold fails, then bisected to within 10%. An inconclusive value
counts as not sustained. Stored bytes are evaluated by the restart time after a
crash, and extrapolated beyond the free space.

With workload flags or --workload-from, plan tests that one workload. Add
--dimension to find how far it can grow.

With --requirements, plan measures the IOPS, fsync/s and throughput that the
workload needs, sustained and at peak, and lists the cloud volume types that
provide them. This takes a minute on any healthy, idle disk. With --sync always
use a fast disk: on a slow one, messages share fsyncs and the count is too low.

Exit codes: 0 the volume sustains the workload, 1 tool error or unusable volume,
2 usage, 3 it sustains less, 4 inconclusive or incomplete, 130 interrupted
(partial results are printed and saved).`,
		Example: `  storebench plan /mnt/new
  storebench plan /mnt/new --dimension rate,groups --duration 10m
  storebench plan /mnt/new --rate 5k --size 2KiB --streams 20 --raft-groups 4000
  storebench plan /mnt/new --requirements --rate 5k --streams 20 --consumers 100`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"capacity", "size"},
		RunE:       f.run,
	}
	f.budget = 5 * time.Minute
	f.addSharedFlags(cmd)
	rejectFlags(cmd, "plan takes no baseline; use it with storebench check", "baseline", "fail-on-regression")
	flags := cmd.Flags()
	f.profile, flags.Lookup("profile").DefValue = "", "" // selects profiles.ForPlan
	flags.StringSliceVar(&f.dimensions, "dimension", nil, "search only this `LIST` of dimensions: "+strings.Join(engine.Dimensions(), ", ")+" (default: all with a threshold)")
	flags.BoolVar(&f.requirements, "requirements", false, "report the IOPS and throughput that the workload needs, and matching cloud volume types")
	return cmd
}

func (f *planFlags) run(cmd *cobra.Command, args []string) error {
	if err := natsfs.CheckVersion(); err != nil {
		return err
	}
	if err := rejectEmpty(cmd, "dimension"); err != nil {
		return err
	}
	mode, err := f.mode(cmd)
	if err != nil {
		return err
	}
	req, err := f.request(cmd, args)
	if err != nil {
		return err
	}
	req.Mode = mode
	return runAndReport(cmd, *req, &f.out)
}

// mode returns the kind of run that the flags select, and applies its defaults to f.
func (f *planFlags) mode(cmd *cobra.Command) (engine.Mode, error) {
	oneWorkload := (len(f.workload) > 0 || f.from.Location != "") && len(f.dimensions) == 0
	if !f.requirements && !oneWorkload {
		if f.budget == 0 {
			return nil, usagef("--duration 0s: expected at least 3s")
		}
		return engine.Search{Dimensions: f.dimensions}, nil
	}
	if !cmd.Flags().Changed("duration") {
		f.budget = 0 // the profile's
	}
	switch {
	case !f.requirements:
		return engine.Check{}, nil
	case len(f.dimensions) > 0:
		return nil, usagef("--requirements counts what one workload asks, --dimension finds how far it can grow: give one of the two")
	case len(f.only)+len(f.skip) > 0:
		return nil, usagef("--requirements selects its own probes: remove --probe and --skip")
	case !cmd.Flags().Changed("profile"):
		f.profile = "full"
	}
	return engine.Requirements{}, nil
}
