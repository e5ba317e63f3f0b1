package capacity

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"storebench/results"
	"storebench/results/measure"
)

// Matrices returns the results of each operation of a benchmark, and nil for other runs.
func Matrices(run *results.Run) (all []results.Matrix) {
	if run.Bench == nil {
		return nil
	}
	for _, op := range run.Bench.Operations {
		g := newGrid(run, op)
		m := results.Matrix{BenchOp: op, Unit: g.unit, Scaling: g.scaling(), Semaphore: g.semaphoreEffect()}
		for _, c := range g.cells {
			m.Cells = append(m.Cells, c.Cell)
		}
		all = append(all, m)
	}
	return all
}

// grid holds the cells of one operation with their per-round values.
type grid struct {
	results.BenchOp
	cells []gridCell
	unit  measure.Unit
}

// gridCell is a cell with its per-round values.
type gridCell struct {
	results.Cell
	rates, means []float64 // throughput and mean latency; NaN where unknown
	openLoop     bool      // open loop: the load determines the throughput
	order        []int     // index on each axis
}

func newGrid(run *results.Run, op results.BenchOp) *grid {
	g := &grid{BenchOp: op, unit: measure.PerSecond}
	for _, step := range run.Steps {
		if step.Probe != op.Probe {
			continue
		}
		c := gridCell{Cell: results.Cell{Step: step.Title(), At: map[string]string{}}}
		c.openLoop = op.OpenLoop && step.Loop == measure.OpenLoop
		for _, axis := range op.Axes {
			c.At[axis.Parameter] = step.Parameters[axis.Parameter]
			c.order = append(c.order, slices.Index(axis.Values, c.At[axis.Parameter]))
		}
		c.summarize(step.RoundsOf(op.Metric))
		if m := step.Metric(op.ThroughputMetric); m != nil {
			g.unit, c.rates = m.Unit, roundValues(m.Rounds)
		} else if op.BatchMetric != "" {
			reads, _ := strconv.ParseFloat(step.Parameters[results.ConcurrencyAxis], 64)
			c.rates = roundValues(step.RoundsOf(op.BatchMetric))
			for i := range c.rates {
				c.rates[i] = reads / c.rates[i]
			}
		}
		c.Throughput, c.CPUs = finiteMean(c.rates), usedCPUs(step.RoundsOf(op.Metric))
		c.CPUBound = c.CPUs != nil && *c.CPUs >= cpuBoundShare*usableCPUs(run.Host, c)
		g.cells = append(g.cells, c)
	}
	slices.SortStableFunc(g.cells, func(a, b gridCell) int { return slices.Compare(a.order, b.order) })
	return g
}

// summarize sets the cell's latencies, throughput and semaphore wait from its rounds.
func (c *gridCell) summarize(rounds []measure.Round) {
	waited, counted := 0.0, false
	for _, r := range rounds {
		rate, mean := math.NaN(), math.NaN()
		switch d := r.Distribution; {
		case d != nil && d.Count()+d.Lost() > 0:
			rate, mean = d.Rate(r.Elapsed), d.Mean()
		case r.Value != nil && *r.Value > 0:
			rate, mean = 1 / *r.Value, *r.Value
		}
		c.rates, c.means = append(c.rates, rate), append(c.means, mean)
		if w := r.Context.Semaphore; w != nil {
			waited, counted = waited+w.Seconds, true
		}
	}
	c.Latency, c.Mean = results.PercentilesOf(rounds), results.Finite(measure.MergedRounds(rounds).Mean())
	if values := finiteValues(c.means); c.Latency.Count == 0 && len(values) > 0 { // one value per round
		slices.Sort(values)
		c.Latency, c.Mean = results.Percentiles{Count: int64(len(values)), Max: &values[len(values)-1]}, finiteMean(values)
		if len(values) > 1 {
			c.Latency.P50 = &values[(len(values)-1)/2]
		}
	} else if counted && c.Latency.Count > 0 {
		c.SemaphoreWait = results.Finite(waited / float64(c.Latency.Count))
	}
}

// cpuBoundShare is the share of its usable CPUs from which a probe is CPU-bound. It leaves room for
// the kernel's threads and for the last operations of a round.
const cpuBoundShare = 0.75

// usedCPUs returns the mean number of CPUs that rounds used, or nil if that is unknown.
func usedCPUs(rounds []measure.Round) *float64 {
	var used []float64
	for _, r := range rounds {
		if cpu := r.Context.CPU; cpu != nil && cpu.Used > 0 {
			used = append(used, cpu.Used)
		}
	}
	return finiteMean(used)
}

// usableCPUs returns how many CPUs a cell can keep busy: those of the host or its quota, and in a closed
// loop at most one per concurrent operation.
func usableCPUs(host results.Host, c gridCell) float64 {
	usable := float64(host.CPUs)
	if host.Limits != nil && host.Limits.CPUs > 0 {
		usable = min(usable, host.Limits.CPUs)
	}
	if concurrency, ok := results.ParseQuantity(c.At[results.ConcurrencyAxis]); ok && !c.openLoop {
		usable = min(usable, concurrency)
	}
	return usable
}

// roundValues returns the value of each round, NaN where it has none.
func roundValues(rounds []measure.Round) []float64 {
	values := make([]float64, len(rounds))
	for i, r := range rounds {
		if values[i] = math.NaN(); r.Value != nil {
			values[i] = *r.Value
		}
	}
	return values
}

// finiteValues returns values without NaNs and infinities.
func finiteValues(values []float64) []float64 {
	return slices.DeleteFunc(slices.Clone(values), func(x float64) bool { return results.Finite(x) == nil })
}

// finiteMean returns the mean of the finite values, or nil if there are none.
func finiteMean(values []float64) *float64 {
	if values = finiteValues(values); len(values) == 0 {
		return nil
	}
	return results.Finite(measure.Mean(values))
}

// lines groups the measured cells that differ only in one parameter, in ascending order
// of it. It returns nil if a value of the parameter is not a quantity.
func (g *grid) lines(parameter string) [][]gridCell {
	var lines [][]gridCell
	for _, c := range g.cells {
		if _, ok := results.ParseQuantity(c.At[parameter]); !ok {
			return nil
		}
		if c.Latency.Count == 0 {
			continue
		}
		i := slices.IndexFunc(lines, func(line []gridCell) bool { return maps.Equal(line[0].Without(parameter), c.Without(parameter)) })
		if i < 0 {
			i, lines = len(lines), append(lines, nil)
		}
		lines[i] = append(lines[i], c)
	}
	return lines
}

// BenchFindings reports whether a benchmark has data for all its cells.
func BenchFindings(run *results.Run) []results.Finding {
	var measured, cells float64
	for _, m := range Matrices(run) {
		for _, c := range m.Cells {
			if cells++; c.Latency.Count > 0 {
				measured++
			}
		}
	}
	f := results.Finding{Name: results.RuleAllCells, Unit: measure.Count, Observed: &measured, Status: results.Pass, Reasons: []string{"all cells have data"}}
	if measured == 0 || measured < cells {
		f.Status = results.Inconclusive
		f.Reasons = []string{fmt.Sprintf("%.0f of %.0f cells have no data", cells-measured, cells)}
	}
	return []results.Finding{f}
}
