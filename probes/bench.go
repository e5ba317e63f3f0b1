package probes

import (
	"errors"
	"fmt"
	"maps"

	"storebench/results/measure"
)

// BenchDefaults returns the probes of a benchmark that names none, in report order. Only vote-write
// holds the I/O semaphore during an fsync, so without it a benchmark would not show what a slow flush does.
func BenchDefaults() []string {
	return []string{"fsync", "block-write", "last-checksum", "full-state", "vote-write"}
}

// Cell is a probe's part in a benchmark.
type Cell struct {
	Load Load
	// Flags and Set name the parameters that the user chose, through a workload flag or directly.
	Flags, Set map[string]bool

	// Prepare sets the remaining fields.

	Used        map[string]bool // the Flags that have an effect
	Metric      string          // the latency to report; empty for the first that is measured
	BatchMetric string          // the time of a batch, if a round does other work between batches
	Paced       bool            // operations start at a fixed rate
}

// chosen reports whether the user chose the value of a parameter.
func (c *Cell) chosen(parameter string) bool { return c.Set[parameter] || c.Used[parameter] }

// benchPreparer is a probe whose defaults differ in a benchmark. Its sizes are smaller there, because
// each of up to 64 writers has its own file or store.
type benchPreparer interface{ prepareBench(*Cell) error }

// Prepare gives the parameters of p that the user did not choose their values for a benchmark, and
// adjusts p. It returns an error if a chosen value would not run as given.
func (c *Cell) Prepare(p Probe) error {
	c.Used = maps.Clone(c.Flags)
	maps.DeleteFunc(c.Used, func(parameter string, _ bool) bool { return !Has(p, parameter) })
	c.Paced = TraitsOf(p).Loop == measure.OpenLoop
	requested := Parameters(p)
	if preparer, ok := p.(benchPreparer); ok {
		if err := preparer.prepareBench(c); err != nil {
			return err
		}
	}
	Adjust(p)
	if reason := p.Info().InvalidReason; reason != "" {
		return errors.New(reason)
	}
	for i, ran := range Parameters(p) {
		if want := requested[i].Value; c.chosen(ran.Name) && ran.Value != want {
			return fmt.Errorf("%s=%s would run as %s with the other parameters (see storebench probes show %s)", ran.Name, want, ran.Value, p.Info().Name)
		}
	}
	return nil
}
