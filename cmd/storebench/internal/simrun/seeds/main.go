// Seeds checks a range of randomly drawn virtual volumes and compares each verdict with the
// ground truth. It prints one line per seed and a summary. It uses one CPU and needs no root.
//
//	go run ./cmd/storebench/internal/simrun/seeds -profile quick -from 1 -to 2000
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"storebench/cmd/storebench/internal/simrun"
)

func main() {
	flags := flag.NewFlagSet("seeds", flag.ExitOnError)
	profile := flags.String("profile", "quick", "one of "+strings.Join(simrun.Profiles, ", "))
	from := flags.Uint64("from", 1, "first seed")
	to := flags.Uint64("to", 100, "last seed")
	explain := flags.Bool("explain", false, "describe each wrong verdict")
	_ = flags.Parse(os.Args[1:]) // exits on error
	if !slices.Contains(simrun.Profiles, *profile) || *from > *to || flags.NArg() > 0 {
		flags.Usage()
		os.Exit(2)
	}
	// Virtual time needs a *testing.T, and only testing.Main hands one to a program.
	os.Args = os.Args[:1]
	testing.Main(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "seeds", F: func(t *testing.T) {
		run(t, *profile, *from, *to, *explain)
		os.Exit(0) // before the testing package prints PASS
	}}}, nil, nil)
}

func run(t *testing.T, profile string, from, to uint64, explain bool) {
	all, clearCut := map[simrun.Outcome]int{}, map[simrun.Outcome]int{}
	fmt.Println("seed truth margin verdict outcome")
	for seed := from; seed <= to; seed++ {
		scenario := simrun.Draw(profile, seed)
		score := scenario.Score(scenario.Run(t))
		fmt.Println(seed, score.Truth, score.Margin, score.Verdict.Status, score.Outcome)
		if explain && score.Outcome.Wrong() {
			fmt.Print(score.Explain())
		}
		all[score.Outcome]++
		if score.Margin > 1 {
			clearCut[score.Outcome]++
		}
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\n%s, seeds %d to %d\tall\tmargin >= 1.2\n", profile, from, to)
	for _, outcome := range simrun.Outcomes {
		fmt.Fprintf(table, "%s\t%d\t%d\n", outcome, all[outcome], clearCut[outcome])
	}
	if err := table.Flush(); err != nil {
		t.Fatal(err)
	}
}
