package engine

import (
	"context"
	"math"
	"reflect"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// What a budget does to the number of rounds of a steady profile: a run has at least half
// of them, so that a change can be seen in a short one, and at most six times as many, so
// that its document has a bounded size. Beyond that the rounds get shorter or longer.
const leastTurns, mostTurns = 0.5, 6

// patient is the silence of a steady run, which goes on after a bad minute: a storm on a
// volume whose credit is spent leaves thousands of writes in flight.
const patient = 2 * time.Minute

// patience is how long a round may take beyond its own time, and then the writes that it
// left in flight, before the volume counts as stalled. The removal of the run's files has
// as long.
func (e *engine) patience() time.Duration {
	if e.run.Profile.Steady {
		return patient
	}
	return silence
}

// turnsOf is how many times the profile's own number of rounds the steps have.
func turnsOf(o Options) float64 {
	if !o.Profile.Steady || o.Budget <= 0 {
		return 1
	}
	return min(mostTurns, max(leastTurns, float64(o.Budget)/float64(o.Profile.Budget)))
}

// roundsOf is how many rounds a step has.
func roundsOf(o Options, s profiles.Step) int {
	if s.Beside {
		return 0
	}
	return max(1, int(math.Round(float64(s.RoundsOf(o.Profile))*turnsOf(o))))
}

// steadily runs sets of rounds until the budget ends.
func (e *engine) steadily(ctx context.Context) {
	var devices []string
	if name := e.run.Volume.Device.Name; name != "" {
		devices = append(devices, name)
	}
	sampler, sets := measure.StartContext(devices), 0
	for _, s := range e.plan.steps {
		sets = max(sets, s.Rounds)
	}
	order := e.plan.steps
	for set, ran := 1, true; ran; set++ {
		ran = false
		for _, s := range order {
			if s.due(set, sets) && e.round(ctx, s) {
				ran = true
				e.traffic(sampler)
			}
		}
		order = e.shuffled(e.plan.steps)
	}
}

// traffic notes what the volume's device has done until now.
func (e *engine) traffic(sampler *measure.ContextSampler) {
	happened, _ := sampler.Lap()
	if happened.Device == nil {
		return
	}
	var sum results.Traffic
	if n := len(e.run.Traffic); n > 0 {
		sum = e.run.Traffic[n-1]
	}
	sum.At = time.Since(e.run.Started).Seconds()
	sum.Operations += happened.Device.Reads + happened.Device.Writes
	sum.Bytes += happened.Device.ReadBytes + happened.Device.WrittenBytes
	e.run.Traffic = append(e.run.Traffic, sum)
}

// shared gives the metrics of a round one record of when they had no CPU: each came from the
// worker with a copy, and a run of hours keeps them all.
func shared(measured []measure.Measurement) []measure.Measurement {
	var last *measure.Withheld
	for _, m := range measured {
		for i := range m.Rounds {
			c := &m.Rounds[i].Context
			if reflect.DeepEqual(c.Withheld, last) {
				c.Withheld = last
			}
			last = c.Withheld
		}
	}
	return measured
}

// finest is how many slices of a measurement a run keeps at most, about: those of an hour,
// so that the document of a longer one is no larger.
const finest = 36000

// sliceOf is the least length of a slice that the run keeps; 0 keeps all as they are.
func (e *engine) sliceOf() time.Duration {
	if !e.run.Profile.Steady {
		return 0
	}
	return max(time.Nanosecond, e.deadline.Sub(e.run.Started)/finest)
}
