package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

const (
	defaultMonths = 12
	// maxGrowthFactor is the most by which a load may grow over the period. More is probably a typing error.
	maxGrowthFactor = 1000
)

// growthFlags describe how a workload grows.
type growthFlags struct {
	perMonth float64
	months   int
}

func (f *growthFlags) addTo(cmd *cobra.Command) {
	command.AddFlag(cmd, &f.perMonth, "growth", monthlyGrowth, "monthly growth of the rates in `PERCENT`, such as 8%")
	command.AddFlag(cmd, &f.months, "months", command.WholeNumber(1, capacity.Horizon), "plan for `N` months of --growth (default 12)")
}

// monthlyGrowth parses a percentage, and returns a fraction.
func monthlyGrowth(text string) (float64, error) {
	fraction, err := units.ParsePercentage(text)
	if err != nil || fraction < 0 || fraction > 1 {
		return 0, command.Expected(err, "a percentage from 0% to 100%, such as 8%")
	}
	return fraction, nil
}

// growth returns what the flags describe, or a usage error.
func (f *growthFlags) growth(cmd *cobra.Command) (results.Growth, error) {
	if !cmd.Flags().Changed("growth") {
		return results.Growth{}, command.FailIfGiven(cmd, "needs --growth", "months")
	}
	if f.perMonth == 0 {
		return results.Growth{}, nil
	}
	g := results.Growth{PerMonth: f.perMonth, Months: cmp.Or(f.months, defaultMonths)}
	if g.Factor() > maxGrowthFactor {
		return g, cmderr.Usagef("--growth is per month, and would raise the load more than %s times in %d months: "+
			"lower --growth or --months", units.Comma(maxGrowthFactor), g.Months)
	}
	return g, nil
}
