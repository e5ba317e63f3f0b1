//go:build linux

package main

import (
	"cmp"
	"context"
	"embed"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/testutil/workloadtest"
)

// placementProfiles are workloads of five servers, which two CPUs can run.
//
//go:embed placement/*.yaml
var placementProfiles embed.FS

// minPredictedFraction is the least part of a prediction, with its margin, that real servers should reach.
const minPredictedFraction = 0.7

// minReached is the smallest fraction of the publishes that the servers must acknowledge. Servers with too little CPU time
// combine their writes: at 92% of the load, they made 37% fewer.
const minReached = 0.98

// The pauses between the creation of streams. A server reports its free space at most once per second.
const (
	inOneBatch      = 0
	afterEachReport = 1500 * time.Millisecond
)

// placementExperiment compares the model of a cluster with real servers.
type placementExperiment struct {
	*runner
	duration time.Duration // of the measurement of one state
	csv      string        // file
	log      io.Writer
}

func newPlacementCmd(r *runner) *cobra.Command {
	e := &placementExperiment{runner: r}
	cmd := r.command("placement", "Compare the model of a cluster with real servers (root and 4 min per case with load)", e.cases)
	cmd.PreRun = func(cmd *cobra.Command, _ []string) { e.log = cmd.ErrOrStderr() }
	cmd.Flags().DurationVar(&e.duration, "time", time.Minute, "`TIME` for which each state of the cluster is measured")
	cmd.Flags().StringVar(&e.csv, "csv", "", "append the predictions and measurements to `FILE`")
	return cmd
}

// cases returns a case for each layout and each profile.
func (e *placementExperiment) cases(context.Context) (cases []testCase, _ error) {
	for _, layout := range layoutCases {
		cases = append(cases, testCase{"layout: " + layout.name, layout.expected(), func(ctx context.Context, t trial) (observation, error) {
			return e.compareLayout(ctx, t, layout)
		}})
	}
	expected := fmt.Sprintf("%.0f%% to 100%% of the prediction with its margin", 100*minPredictedFraction)
	files, err := placementProfiles.ReadDir("placement")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		profile, err := placementProfile(file.Name())
		if err != nil {
			return nil, err
		}
		cases = append(cases, testCase{profile.Name, expected, func(ctx context.Context, t trial) (observation, error) {
			return e.compareStates(ctx, t, profile, inOneBatch)
		}})
	}
	slowly, err := placementProfile("even-r1.yaml")
	if err != nil {
		return nil, err
	}
	slowly.Name += " created slowly"
	cases = append(cases, testCase{slowly.Name, expected, func(ctx context.Context, t trial) (observation, error) {
		return e.compareStates(ctx, t, slowly, afterEachReport)
	}})
	return cases, nil
}

func placementProfile(file string) (*profiles.Profile, error) {
	data, err := placementProfiles.ReadFile(path.Join("placement", file))
	if err != nil {
		return nil, err
	}
	return profiles.Parse(file, data)
}

// clusterState is a state of a cluster, and the workload that the model predicts for its busiest server.
type clusterState struct {
	name    string
	busiest workload.Workload
	enter   func(*loadedCluster, context.Context) error // from the state before
}

// compareStates prints the predictions for a profile, and then takes real servers through the states.
func (e *placementExperiment) compareStates(ctx context.Context, t trial, profile *profiles.Profile, pause time.Duration) (_ observation, err error) {
	in := func(state workload.ClusterState) workload.Workload {
		return profile.Workload.At(workload.Scenario{State: state})
	}
	states := []clusterState{
		{"all up", in(workload.AllUp), (*loadedCluster).awaitReplicas},
		{"one down", in(workload.OneDown), (*loadedCluster).killServer},
		{"one removed", in(workload.OneRemoved), (*loadedCluster).removeServer},
	}
	for _, state := range states {
		fmt.Fprintf(e.log, "%s, %s: predicted %v, with %d streams\n",
			profile.Name, state.name, predictUsage(state.busiest), state.busiest.StreamCount())
	}

	c, err := e.startLoadedCluster(ctx, t, profile.Workload, pause)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, c)
	var comparisons []comparison
	for _, state := range states {
		if err := state.enter(c, ctx); err != nil {
			return observation{}, fmt.Errorf("%s: %w", state.name, err)
		}
		measured, err := c.measure(ctx)
		if err != nil {
			return observation{}, fmt.Errorf("%s: %w", state.name, err)
		}
		fmt.Fprintf(e.log, "%s, %s: %.1f%% of the publishes; %.0f MB reloaded beforehand\n",
			profile.Name, state.name, 100*measured.reached, measured.reloaded/1e6)
		for i, server := range measured.servers {
			fmt.Fprintf(e.log, "  %s: %v; %s\n", serverName(i), server.usage, server.holds)
		}
		if measured.reached < minReached {
			return observation{}, fmt.Errorf("%s: the servers took only %.1f%% of the publishes", state.name, 100*measured.reached)
		}
		comparisons = append(comparisons, state.compare(measured)...)
	}
	return e.conclude(profile.Name, comparisons, gradeComparisons(comparisons))
}

// predictUsage returns the usage that the model gives a server, without the margin.
func predictUsage(server workload.Workload) usage {
	d := server.Demand()
	rates := workloadtest.NewIO(d.WriteIOPS, d.WriteThroughput, d.ReadThroughput)
	return usage{IO: rates, reads: d.ReadThroughput, space: float64(server.StoreSize())}
}

// compare compares each quantity of the prediction with the server that used the most of it.
func (s clusterState) compare(measured stateMeasurement) (comparisons []comparison) {
	quantities := []struct {
		name string
		of   func(usage) float64
	}{
		{"space (MB)", func(u usage) float64 { return u.space / 1e6 }},
		{"IOPS", func(u usage) float64 { return u.IOPS }},
		{"throughput (MB/s)", func(u usage) float64 { return u.Throughput / 1e6 }},
	}
	for _, q := range quantities {
		busiest := slices.MaxFunc(measured.servers, func(a, b serverMeasurement) int {
			return cmp.Compare(q.of(a.usage), q.of(b.usage))
		})
		comparisons = append(comparisons, comparison{
			state: s.name, quantity: q.name, predicted: q.of(predictUsage(s.busiest)), measured: q.of(busiest.usage),
			margin: workload.Margin, details: fmt.Sprintf("%s; %.1f%% of the publishes", busiest.holds, 100*measured.reached),
		})
	}
	return comparisons
}

// comparison is a prediction without the margin, and its real value.
type comparison struct {
	state, quantity     string
	predicted, measured float64
	margin              float64 // the factor on the prediction
	details             string
}

// ratio returns the real value over the prediction.
func (c comparison) ratio() float64 { return c.measured / c.predicted }

// ratioWithMargin returns the real value over the prediction with its margin.
func (c comparison) ratioWithMargin() float64 { return c.ratio() / c.margin }

// gradeComparisons grades the predictions with their margin, because users buy their volumes by those.
func gradeComparisons(comparisons []comparison) grade {
	result := correct
	for _, c := range comparisons {
		fraction := c.ratioWithMargin()
		switch {
		case fraction > 1, c.measured == 0:
			return wrong
		case fraction < minPredictedFraction:
			result = pessimistic
		}
	}
	return result
}

// conclude describes and saves the comparisons of a case.
func (e *placementExperiment) conclude(name string, comparisons []comparison, g grade) (observation, error) {
	var parts []string
	for _, c := range comparisons {
		parts = append(parts, fmt.Sprintf("%s, %s: %.1f of %.1f (%.0f%%, with the margin %.0f%%)",
			c.state, c.quantity, c.measured, c.predicted, 100*c.ratio(), 100*c.ratioWithMargin()))
	}
	return observation{strings.Join(parts, "; "), g}, e.save(name, comparisons)
}

// save appends the comparisons of a case to the CSV file, if there is one.
func (e *placementExperiment) save(name string, comparisons []comparison) (err error) {
	if e.csv == "" {
		return nil
	}
	var rows [][]string
	if _, err := os.Stat(e.csv); errors.Is(err, os.ErrNotExist) {
		rows = append(rows, []string{"case", "state", "quantity", "predicted", "measured", "ratio", "ratio_with_margin", "details"})
	}
	number := func(value float64) string { return fmt.Sprintf("%.2f", value) }
	for _, c := range comparisons {
		rows = append(rows, []string{
			name, c.state, c.quantity, number(c.predicted), number(c.measured),
			number(c.ratio()), number(c.ratioWithMargin()), c.details,
		})
	}
	file, err := os.OpenFile(e.csv, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer closeInto(&err, file)
	return csv.NewWriter(file).WriteAll(rows)
}
