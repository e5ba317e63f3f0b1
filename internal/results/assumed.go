package results

import "storebench/internal/profiles/workload"

// Assumed is what evaluation takes for granted in a copy of a run, in order to judge one of the cases that the evidence
// allows. The zero value goes by what the run shows.
type Assumed struct {
	// Rates selects an end of each measure.SustainedRate.
	Rates RateEnd
	// LongQueue means that a device whose queue is not visible does not limit its writeback.
	LongQueue bool
	// SharedBackend means that the volumes of all servers share what the tested one has delivered.
	SharedBackend bool
	// Servers is the need of all servers on that backend, as multiples of the need of one.
	Servers workload.ClusterFactors
}

// RateEnd is a point of a measure.SustainedRate.
type RateEnd int

// The points.
const (
	MeasuredRates RateEnd = iota
	LowestRates
	HighestRates
)
