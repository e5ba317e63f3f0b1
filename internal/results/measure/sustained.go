package measure

// This file alone decides which rate a volume sustains.
//
// A throttle saves up credit while the volume is idle, and a cache takes writes until it is full, so the first seconds of
// saturation can be far faster than the rest. A rate is therefore measured in windows, and only the later half counts:
//
//	rate  ^ ______
//	      |       \
//	      |        \_______________
//	      +-------+-------+-------+-------+--> time
//	        credit  falls |  later half   |
//
// A volume that is only a little faster than its limit spends its credit slowly, and looks steady meanwhile. No window
// shows that, so the sustained rate is an interval. A longer saturation narrows it.

import "math"

const (
	// savedSeconds is how much of its sustained rate a volume may save up, and then spend at any speed. Vendors do not
	// publish that. The burst credits of a cloud volume last far longer, and only the volume's type tells of them.
	savedSeconds = 2

	// A rate has settled if the ratio of its last window to the rest of the later half is in this range. A steep rise
	// follows a stall, in which credit has accrued.
	minSettledRatio = 0.95
	maxSettledRatio = 1.25

	// A rate that has not settled takes a saturation that is so many times as long. One of the same length may run on
	// refilled credit, and end before the point at which the rate changed.
	settlingFactor = 1.5
)

// Saturation is the time in which a volume was saturated to measure a rate. The round of that rate covers only the last
// window.
type Saturation struct {
	// Seconds is the same for all volumes that were tested together, so that their later halves coincide.
	Seconds float64 `json:"seconds"`
	// Windows follow each other from the start. The last one may end after Seconds.
	Windows []RateWindow `json:"windows,omitempty"`
	// Unsettled reports that the deadline came before the rate had settled.
	Unsettled bool `json:"falling,omitempty"`
}

// RateOver returns the highest mean rate that a reading shows for a period of some seconds. A burst counts only for as
// long as it has lasted. The reading must have a Value.
func (r Reading) RateOver(seconds float64) float64 {
	if r.Saturation == nil {
		return *r.Value
	}
	usual := max(*r.Value, medianRate(r.Saturation.Windows)) // a few slow windows lower the value, but not the rate
	// The best run of windows is found as in Kadane's algorithm.
	var excess, highest float64
	for _, w := range r.Saturation.Windows {
		excess = max(0, excess+(w.Rate-usual)*w.Seconds)
		highest = max(highest, excess)
	}
	return usual + highest/seconds
}

// RateWindow is a part of a Saturation.
type RateWindow struct {
	Seconds float64 `json:"seconds"`
	Rate    float64 `json:"rate"`
}

// Rate returns the mean rate in the later half of s.
func (s Saturation) Rate() float64 { return meanRate(s.laterHalf()) }

// Settled reports whether the rate has stopped changing.
func (s Saturation) Settled() bool { return s.endsNear(meanRate) }

// EndsLevel is like Settled, but ignores a few windows with another rate. A volume has those when it wins more of a pool for
// a moment. They distort Rate, but not the low end.
func (s Saturation) EndsLevel() bool { return s.endsNear(medianRate) }

// medianRate returns the rate of the median window, or 0 if there are none.
func medianRate(windows []RateWindow) float64 {
	var rates []float64
	for _, w := range windows {
		rates = append(rates, w.Rate)
	}
	return Median(rates)
}

// endsNear reports whether the last window has about the usual rate of the others in the later half.
func (s Saturation) endsNear(usualRate func([]RateWindow) float64) bool {
	windows := s.laterHalf()
	if len(windows) < 2 {
		return false
	}
	last := len(windows) - 1
	ratio := windows[last].Rate / usualRate(windows[:last])
	return ratio >= minSettledRatio && ratio <= maxSettledRatio
}

// laterHalf returns the windows in the later half of s, each shortened to its time in that half.
func (s Saturation) laterHalf() (windows []RateWindow) {
	const minOverlap = 0.1 // a window that merely touches the half says nothing about it
	half := s.Seconds / 2
	var end float64
	for _, w := range s.Windows {
		start := end
		end += w.Seconds
		overlap := min(end, s.Seconds) - max(start, half)
		if overlap > minOverlap*min(w.Seconds, half) {
			windows = append(windows, RateWindow{Seconds: overlap, Rate: w.Rate})
		}
	}
	return windows
}

// meanRate returns the rate over all windows, or 0 if there are none.
func meanRate(windows []RateWindow) float64 {
	var completed, seconds float64
	for _, w := range windows {
		completed += w.Rate * w.Seconds
		seconds += w.Seconds
	}
	if seconds <= 0 {
		return 0
	}
	return completed / seconds
}

// SustainedRate is what a volume can keep up, per second. A run passes on Low, and fails on High.
type SustainedRate struct {
	// Low is 0 if the rate has not settled.
	Low float64 `json:"low"`
	// Value is the measured rate, which reports show.
	Value float64 `json:"value"`
	High  float64 `json:"high"`
}

// Sustained returns the rate that the readings show, with the readings that its Value comes from. There must be at least
// one reading, and each must have a Value.
//
// The last saturation gives the rate. Without one, as for the publishes of real servers, the median round does. Credit
// may have refilled before that saturation, so a volume cannot be relied on for more than it delivered in an earlier
// one, or in its latest round.
func (readings Readings) Sustained() (SustainedRate, Readings) {
	median := readings.Median()
	rate := SustainedRate{Low: median, Value: median, High: median}
	source := readings
	saturations := readings.Where(func(r Reading) bool { return r.Saturation != nil })
	if len(saturations) > 0 {
		source = saturations[len(saturations)-1:]
		rate = source[0].Saturation.interval(*source[0].Value)
	}
	for _, r := range saturations {
		rate.Low = min(rate.Low, *r.Value, r.Saturation.slowestWindow())
		if r.Saturation.Unsettled && source[0].Saturation.Seconds < settlingFactor*r.Saturation.Seconds {
			rate.Low = 0
		}
	}
	latest := readings[len(readings)-1]
	rate.Low = min(rate.Low, *latest.Value)
	return rate, source
}

// slowestWindow returns the lowest rate in the later half of s. It is infinite if no windows were saved.
func (s Saturation) slowestWindow() float64 {
	slowest := math.Inf(1)
	for _, w := range s.laterHalf() {
		slowest = min(slowest, w.Rate)
	}
	return slowest
}

// interval returns the rates from the lowest limit that allows s to its fastest window. value is the rate that was saved with it.
func (s Saturation) interval(value float64) SustainedRate {
	overall := value
	if len(s.Windows) > 0 { // credit also accrues during a slow start
		overall = min(value, meanRate(s.Windows))
	}
	rate := SustainedRate{Low: WithoutSavedCredit(overall, s.Seconds), Value: value, High: value}
	for _, w := range s.laterHalf() {
		rate.High = max(rate.High, w.Rate)
	}
	return rate
}

// WithoutSavedCredit returns the lowest limit that allows a volume to deliver a rate for some seconds.
func WithoutSavedCredit(rate, seconds float64) float64 {
	seconds = max(0, seconds)
	return rate * seconds / (seconds + savedSeconds)
}

// WithSavedCredit is the inverse of WithoutSavedCredit: the most that a limit lets a volume deliver for some seconds.
func WithSavedCredit(limit, seconds float64) float64 {
	return limit * (seconds + savedSeconds) / seconds
}
