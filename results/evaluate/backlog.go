package evaluate

import (
	"slices"

	"storebench/results/measure"
)

// backlogShare is by how much of a round's time its latencies must grow to count. Operations that come
// 5 % faster than they are served do that.
const backlogShare = 0.03

// backlogGrows says whether operations that came at a fixed rate waited longer and longer, in most rounds and in
// two at least. Then the queue before the volume grows, and only the end of a round kept it within a bound.
func backlogGrows(rounds []measure.Round) bool {
	growing := 0
	for _, r := range rounds {
		if r.Distribution != nil && grows(r.Distribution.Slices(), r.Elapsed) {
			growing++
		}
	}
	return growing > max(1, len(rounds)/2)
}

// grows says whether the median latency is longer in each quarter of a round than in the one before.
func grows(all []measure.Slice, elapsed float64) bool {
	var quarters [4]float64
	if len(all) < len(quarters) {
		return false
	}
	for i := range quarters {
		var medians []float64
		for _, s := range all[i*len(all)/4 : (i+1)*len(all)/4] {
			medians = append(medians, s.Median)
		}
		quarters[i] = measure.Median(medians)
	}
	least := backlogShare * elapsed // a third of it by the third quarter: a stall at the end is no queue
	return slices.IsSorted(quarters[:]) && quarters[3]-quarters[0] > least && quarters[2]-quarters[0] > least/3
}
