package evaluate

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

const (
	// chance is how likely a change is found where there is none, for one measurement.
	chance = 0.01
	// busier is how many times as much CPU time as before must be missing after a change
	// for it to be the machine's.
	busier = 2.0
)

// drop is a change of one measurement of a steady run.
type drop struct {
	results.Cliff
	fast float64 // when the last fast moment ended, in seconds of the run
	slow []measure.Round
}

// cliffOf finds the cliff of a steady run; nil where there is none. Of several measurements
// that change, the one that does so most tells of it. Its steps take turns, so that another
// one may have met the change first.
func cliffOf(run *results.Run) *drop {
	if !run.Profile.Steady {
		return nil
	}
	var all []drop
	for step, m := range run.Measurements() {
		if m.Unit != measure.Seconds || m.Kind == measure.Harness || step.Informative {
			continue
		}
		if d, found := dropOf(run, m); found {
			d.Step, d.Metric = step.Title(), m.Metric
			all = append(all, d)
		}
	}
	if len(all) == 0 {
		return nil
	}
	most := slices.MaxFunc(all, func(a, b drop) int { return cmp.Compare(a.After/a.Before, b.After/b.Before) })
	for _, d := range all {
		if d.At >= most.fast {
			most.At = min(most.At, d.At)
		}
	}
	most.At = (most.fast + most.At) / 2 // nothing was measured between the two
	most.Spent = trafficAt(run, most.At)
	return &most
}

// dropOf finds the change of a measurement by Pettitt's test on the medians of its rounds
// (Applied Statistics 28, 1979). It compares ranks, so that no single stall, however long,
// makes a change, and a bad quarter of an hour that passes makes none that lasts. What it
// finds must matter besides: as for pace.
func dropOf(run *results.Run, m measure.Measurement) (d drop, found bool) {
	var rounds []measure.Round
	var medians []float64
	for _, r := range m.Rounds {
		if r.Distribution == nil || r.Distribution.Count()+r.Distribution.Lost() == 0 {
			continue
		}
		if median, _ := r.Distribution.QuantileOfAll(0.5); !math.IsNaN(median) {
			rounds, medians = append(rounds, r), append(medians, median)
		}
	}
	at, p := pettitt(medians)
	if p > chance {
		return drop{}, false
	}
	before, after := measure.Median(medians[:at]), measure.Median(medians[at:])
	d.place(momentsOf(run, m), min(slowdown*before, math.Sqrt(before*after))) // a queue makes after huge
	at = slices.IndexFunc(rounds, func(r measure.Round) bool { return r.Start.Sub(run.Started).Seconds() >= d.fast })
	if at <= 0 {
		return drop{}, false
	}
	d.Before, d.After, d.slow = measure.Median(medians[:at]), measure.Median(medians[at:]), rounds[at:]
	lost := measure.MeanLost(d.slow)
	machines := lost >= measure.CPUMuch && lost >= busier*measure.MeanLost(rounds[:at])
	return d, d.After >= max(unhurried, slowdown*d.Before) && !machines
}

// pettitt is before which of the values they rise most clearly, and how likely that is by
// chance.
func pettitt(values []float64) (at int, p float64) {
	n, most, sum := len(values), 0, 0
	for t, x := range values {
		for _, y := range values { // U(t) = U(t-1) + the signs of x(t) - x(j) over all j
			sum += cmp.Compare(y, x)
		}
		if sum > most {
			most, at = sum, t+1
		}
	}
	if most == 0 {
		return 0, 1
	}
	k, size := float64(most), float64(n)
	return at, min(1, math.Exp(-6*k*k/(size*size*size+size*size)))
}

// place finds the moment of a change to within a slice, where the ranks of rounds tell it
// roughly: the one that parts slices best by a latency between those before and after.
func (d *drop) place(moments []moment, middle float64) {
	wrong, least := 0, 0 // slices on the other side than the change says, but for a constant
	for i, a := range moments {
		if a.latency > middle {
			wrong++
			continue
		}
		if wrong--; wrong < least {
			least, d.fast = wrong, a.at+a.width
			d.At = moments[min(i+1, len(moments)-1)].at
		}
	}
}

// trafficAt is what the device had done by a second of the run; nil where nobody knows.
func trafficAt(run *results.Run, at float64) *results.Traffic {
	var last results.Traffic
	for _, t := range run.Traffic {
		if t.At < at {
			last = t
			continue
		}
		share := (at - last.At) / (t.At - last.At)
		middle := func(a, b uint64) uint64 { return a + uint64(share*float64(b-a)) }
		return &results.Traffic{At: at, Operations: middle(last.Operations, t.Operations), Bytes: middle(last.Bytes, t.Bytes)}
	}
	return nil
}

// milliseconds are so many seconds, to three figures and without an exponent.
func milliseconds(seconds float64) float64 {
	x, _ := strconv.ParseFloat(strconv.FormatFloat(1e3*seconds, 'g', 3, 64), 64) // its own text
	return x
}

// cliff warns of a cliff, and fails the volume where a limit breaks after it.
func cliff(run *results.Run) []results.Finding {
	d := cliffOf(run)
	if d == nil {
		return nil
	}
	step := run.Step(d.Step)
	when := run.Started.Add(time.Duration(d.At * float64(time.Second))).UTC()
	f := results.Finding{
		Name: results.RuleCliff, Title: "The volume got slower", Status: results.Warn, Step: d.Step, Asked: step.Asked, Unit: measure.Seconds, Observed: results.Finite(d.After),
		Meaning: "a server runs for longer than this: what counts for it is the time after the change",
	}
	setReason(&f, "%s of %s took %v ms until %s, %s into the run, and %v ms from then on (medians)",
		d.Metric, d.Step, milliseconds(d.Before), when.Format("15:04:05 UTC"), time.Duration(d.At*float64(time.Second)).Round(time.Second), milliseconds(d.After))
	if d.Spent != nil {
		addReason(&f, "by then the device had read and written %s in %s operations: the size of the burst credit, if that is what ended",
			measure.Size(d.Spent.Bytes).Human(), measure.Grouped(int64(d.Spent.Operations)))
	}
	found := cause.Find(causeCase(run, step, d.slow))
	f.Cause = &found
	evaluateAfter(&f, run, d.At)
	return []results.Finding{f}
}
