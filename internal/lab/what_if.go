//go:build linux

package main

// This file compares what plan RUN says of another load with a check of that load on the same volume.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// whatIfVolume has 35% more IOPS and 60% more throughput than the default workload requires.
var whatIfVolume = faulty("iops 1000 per 256KiB", "flush 1ms", "bandwidth 125MB/s")

// whatIfChanges are flags that change the default workload. Four of them are near the most that the model allows.
var whatIfChanges = []string{
	"--rate 10k",
	"--consumers 65",
	"--size 16KiB",
	"--sync always --rate 20 --consumers 4",
	"--consumers 200",
	"--streams 32 --consumers 32",
}

func newWhatIfCmd(r *runner) *cobra.Command {
	const short = "Compare plan RUN with a check of the other load, for six changes (root; 1 min per case)"
	var saveDir string
	cmd := r.command("what-if", short, func(context.Context) (cases []testCase, _ error) {
		if saveDir == "" && !r.list {
			return nil, errors.New("the cases share one check: give --save")
		}
		for _, change := range whatIfChanges {
			run := func(ctx context.Context, t trial) (observation, error) {
				return r.compareWhatIf(ctx, t, strings.Fields(change), saveDir)
			}
			cases = append(cases, testCase{change, "check exits 0 if plan says that the load fits", run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep the check of the default workload in `DIR`, and reuse one that is there")
	return cmd
}

// compareWhatIf asks plan about a change, and then checks the changed load.
func (r *runner) compareWhatIf(ctx context.Context, t trial, change []string, saveDir string) (observation, error) {
	saved := filepath.Join(saveDir, "default.json.zst")
	if _, err := readResult(saved); err != nil {
		file, err := r.measureVolume(ctx, t, whatIfVolume, "check")
		if err == nil {
			err = saveResult(file, saved)
		}
		if err != nil {
			return observation{}, err
		}
	}
	storebench, err := r.storebenchPath(ctx)
	if err != nil {
		return observation{}, err
	}
	out, err := command(ctx, append([]string{storebench, "plan", saved, "--json", "--fail-on", "never"}, change...)...).Output()
	var answer struct {
		Verdict          results.Status
		IOPS, Throughput struct{ Required float64 }
	}
	if err := errors.Join(err, json.Unmarshal(out, &answer)); err != nil {
		return observation{}, fmt.Errorf("plan: %w", err)
	}
	file, err := r.measureVolume(ctx, t, whatIfVolume, "check", change...)
	if err != nil {
		return observation{}, err
	}
	verdict := evaluate.OfCheck(file.Check).Verdict
	observed := fmt.Sprintf("plan: %s, with %.0f IOPS and %.3g MB/s; check: %s",
		answer.Verdict, answer.IOPS.Required, answer.Throughput.Required/1e6, describeVerdict(verdict.Status, verdict.Findings))
	return observation{observed, correctIf(answer.Verdict > results.Warn || verdict.Status <= results.Warn)}, nil
}
