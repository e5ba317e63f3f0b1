//go:build linux

package main

// This file has the blind test of a replacement. Its cases were generated after the model and the thresholds were fixed.

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/spf13/cobra"

	"storebench/internal/results"
	"storebench/internal/text/units"
)

// replacementSeed generates the cases of the published test.
const replacementSeed = 20270108

// replacementAim is the kind of a generated case.
type replacementAim struct {
	want results.Status
	// minWait and maxWait bound the high end of the predicted wait, in seconds. The throughput of the volumes follows from it.
	minWait, maxWait float64
	// memory is the servers' limit as a fraction of the high end of their need with GOMEMLIMIT, or 0 for no limit.
	memory float64
	pooled bool
}

// replacementAims expect trouble in half of the cases. Their memory limits test the high end of the predicted
// range, and a little less than its low end.
var replacementAims = []replacementAim{
	{want: results.Pass, minWait: 0.8, maxWait: 1.6, memory: 1},
	{want: results.Warn, minWait: 6, maxWait: 12},
	{want: results.Fail, minWait: 0.8, maxWait: 1.6, memory: 0.4},
	{want: results.Warn, minWait: 2.4, maxWait: 4.2},
	{want: results.Pass, minWait: 0.8, maxWait: 1.6},
	{want: results.Warn, minWait: 6, maxWait: 12},
	{want: results.Warn, minWait: 2.4, maxWait: 4.2, memory: 1},
	{want: results.Fail, minWait: 2.4, maxWait: 4.2, memory: 0.4},
	{want: results.Pass, minWait: 0.8, maxWait: 1.6, memory: 1},
	{want: results.Warn, minWait: 6, maxWait: 12},
	{want: results.Warn, minWait: 6, maxWait: 12, pooled: true},
	{want: results.Warn, minWait: 2.4, maxWait: 4.2, pooled: true},
}

// generateReplacement returns a case with an aim. It tries until the volumes have a throughput at which three servers
// on two CPUs still wait for them.
func generateReplacement(random *rand.Rand, aim replacementAim) replacementCase {
	const slowest, fastest = 25, 170 // MB/s
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	for {
		streams := int(between(2, 49))
		size := units.Size(16<<10) << random.IntN(5)
		s := shape{streams: streams, consumers: streams, size: size, encrypted: random.IntN(4) == 0}
		s.rate = max(1, int(between(1e6, 4e6)/float64(size)))
		s.stored = units.Size(max(between(600, 1400), 30*float64(streams))) * 1e6
		c := replacementCase{shape: s, pooled: aim.pooled, volume: volumeSpec{shortQueue: random.IntN(3) == 0}}
		c.megabytes = int(between(slowest, fastest))
		predicted := c.predict()
		const maxSeconds = 45 // keeps the test short
		if predicted.Wait < aim.minWait || predicted.Wait > aim.maxWait || predicted.Never || predicted.Seconds > maxSeconds {
			continue
		}
		if aim.memory > 0 {
			c.shape.settings = limitedTo(units.Size(math.Ceil(aim.memory*predicted.memory.WithGoMemLimit/(1<<20))) << 20)
		}
		return c
	}
}

func newReplacementsCmd(r *runner) *cobra.Command {
	const short = "Compare the models of check with a rehearsal, on 12 random setups (root; 7 min per case)"
	var seed uint64
	var saveDir string
	cmd := r.command("replacements", short, func(context.Context) (cases []testCase, _ error) {
		for i, aim := range replacementAims {
			c := generateReplacement(rand.New(rand.NewPCG(seed, uint64(i))), aim)
			expected := fmt.Sprintf("%s: %s; %s", aim.want, c.predict(), keepsPromise)
			run := func(ctx context.Context, t trial) (observation, error) { return c.compare(ctx, r, t, saveDir) }
			cases = append(cases, testCase{fmt.Sprintf("%d: %s", i+1, c), expected, run})
		}
		return cases, nil
	})
	cmd.Flags().Uint64Var(&seed, "seed", replacementSeed, "generate the setups with seed `N`; a blind test needs a new one")
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`")
	return cmd
}
