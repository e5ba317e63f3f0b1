package evaluate

// This file decides which of several volumes must also be saturated alone. The slowest one usually tells whether they share a
// limit, and then stands for the others.

import (
	"cmp"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// AloneRound is a round of a step on one volume of a check, while the others are idle.
type AloneRound struct {
	Step   string
	Volume int // the index in Check.Volumes
}

// AloneRounds returns the rounds that a check in progress is known to need. Their results may call for more.
func AloneRounds(check *results.Check) (rounds []AloneRound) {
	for _, metric := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput} {
		together := func(run *results.Run) Capacity { return capacityOf(metric, run.Rounds.Readings(metric)) }
		slowestFirst := slices.SortedStableFunc(slices.Values(check.Volumes), func(a, b *results.Run) int {
			return cmp.Compare(together(a).Value, together(b).Value)
		})
		slowest := slowestFirst[0]
		// Rates that the CPUs have limited cannot show a shared limit, so only a shortage is worth a round.
		isExact := func(run *results.Run) bool { return !together(run).AtLeast }
		if !together(slowest).measured() || !slices.ContainsFunc(check.Volumes, isExact) && !mayBeShort(check) {
			continue
		}
		needed := slowestFirst[:1]
		// The step that measures the writes also measures the reads.
		tellsAll := standsForAll(slowest, metric) && (metric == metrics.WriteIOPS || standsForAll(slowest, metrics.ReadThroughput))
		if len(slowest.Alone.Readings(metric)) > 0 && !tellsAll {
			needed = slowestFirst
		}
		for _, run := range needed {
			if len(run.Alone.Readings(metric)) == 0 {
				rounds = append(rounds, AloneRound{run.StepOf(metric).Name, slices.Index(check.Volumes, run)})
			}
		}
	}
	return rounds
}

// mayBeShort reports whether a volume of a check has not passed a threshold on its rates, or the memory may be too low for them.
func mayBeShort(check *results.Check) bool {
	return len(enoughMemory(check.Volumes[0])) > 0 || slices.ContainsFunc(Volumes(check), func(v Judged) bool {
		return slices.ContainsFunc(v.Verdict.Problems(), Finding.AboutShortage)
	})
}

// standsForAll reports whether the rate that a volume had alone shows all that those of the others could.
func standsForAll(run *results.Run, metric metrics.Metric) bool {
	rates := ratesTogether(run, metric)
	together := capacityOf(metric, run.Rounds.Readings(metric))
	keptItsRate := together.Value >= sharedFraction*capacityOf(metric, run.Alone.Readings(metric)).Value
	areAlike := slices.Min(rates) >= sharedFraction*slices.Max(rates)
	// If the CPUs limited even this volume, no other round could show a shared limit.
	return hadWholePool(run, metric) || keptItsRate && areAlike || together.AtLeast
}

// hadWholePool reports whether a volume had alone what all had together, and whether each of the others had a fair part of that.
// One that had much less may be a slow disk beside the pool.
func hadWholePool(run *results.Run, metric metrics.Metric) bool {
	rates := ratesTogether(run, metric)
	var total float64
	for _, rate := range rates {
		total += rate
	}
	own := slices.Index(run.Whole().Volumes, run)
	others := slices.Delete(rates, own, own+1)
	areFair := slices.Min(others) >= sharedFraction*total/float64(len(others)+1)
	return areFair && sharedFraction*total < capacityOf(metric, run.Alone.Readings(metric)).Value
}

// ratesTogether returns the rate of each volume in the check of a run, while all were saturated.
func ratesTogether(run *results.Run, metric metrics.Metric) (rates []float64) {
	for _, one := range run.Whole().Volumes {
		rates = append(rates, capacityOf(metric, one.Rounds.Readings(metric)).Value)
	}
	return rates
}

// provenAlone returns the rate that a volume is known to have while the others are idle. It is not measured if there is no
// such evidence.
func provenAlone(run *results.Run, metric metrics.Metric) Capacity {
	if own := run.Alone.Readings(metric); len(own) > 0 {
		return capacityOf(metric, own)
	}
	for _, other := range run.Whole().Volumes {
		if readings := other.Alone.Readings(metric); len(readings) > 0 && hadWholePool(other, metric) {
			return capacityOf(metric, readings)
		}
	}
	return Capacity{}
}

// aloneReadings returns the rates of a volume while the others were idle. If it had no such round, they are those of the
// volume that stands for it, or else its rates together if those are a lower bound.
func aloneReadings(run *results.Run, metric metrics.Metric) measure.Readings {
	for _, one := range slices.Concat([]*results.Run{run}, run.Whole().Volumes) {
		if readings := one.Alone.Readings(metric); len(readings) > 0 {
			return readings
		}
	}
	if together := run.Rounds.Readings(metric); capacityOf(metric, together).AtLeast {
		return together
	}
	return nil
}

// roundsAlone returns the rounds of the aloneReadings of every rate.
func roundsAlone(run *results.Run) measure.Rounds {
	return slices.Concat(
		aloneReadings(run, metrics.WriteIOPS).Rounds(),
		aloneReadings(run, metrics.WriteThroughput).Rounds(),
		aloneReadings(run, metrics.ReadThroughput).Rounds())
}
