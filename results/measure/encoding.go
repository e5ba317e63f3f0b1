package measure

import (
	"encoding/json"
	"fmt"
)

// distributionJSON is the encoded form of a Distribution. Latencies are integer nanoseconds,
// because decimal seconds would not round-trip exactly.
type distributionJSON struct {
	Count      int64 `json:"count"`
	Failed     int64 `json:"failed,omitempty"`
	Missed     int64 `json:"missed,omitempty"`
	Unfinished int64 `json:"unfinished,omitempty"`
	Clamped    int64 `json:"clamped,omitempty"`
	Min        int64 `json:"min_nanoseconds"`
	Max        int64 `json:"max_nanoseconds"`
	Sum        int64 `json:"sum_nanoseconds"`
	// Bins holds pairs of a bin's lowest latency and its count.
	Bins       []int64 `json:"bins_nanoseconds,omitempty"`
	SliceWidth int64   `json:"slice_width_nanoseconds,omitempty"`
	// Each of Slices holds its index, its max latency, and pairs of bucket and count.
	Slices   [][]int64  `json:"slices,omitempty"`
	Stalls   []Stall    `json:"stalls,omitempty"`
	Censored []Censored `json:"censored,omitempty"`
}

// MarshalJSON encodes the distribution without loss.
func (d *Distribution) MarshalJSON() ([]byte, error) {
	w := distributionJSON{
		Count: d.Count(), Failed: d.Failed, Missed: d.Missed, Unfinished: d.Unfinished, Clamped: d.Clamped,
		Min: d.min, Max: d.max, Sum: d.sum,
		Bins: d.bins(), SliceWidth: d.width, Stalls: d.Stalls, Censored: d.Censored,
	}
	for _, s := range d.slices {
		flat := []int64{int64(s.index), s.max}
		for _, b := range s.buckets {
			flat = append(flat, int64(b.index), b.count)
		}
		w.Slices = append(w.Slices, flat)
	}
	return json.Marshal(w)
}

// UnmarshalJSON decodes what MarshalJSON wrote. It returns an error if the bins are out of range or
// do not add up to the count.
func (d *Distribution) UnmarshalJSON(text []byte) error {
	var w distributionJSON
	if err := json.Unmarshal(text, &w); err != nil {
		return fmt.Errorf("read distribution: %w", err)
	}
	*d = Distribution{
		Failed: w.Failed, Missed: w.Missed, Unfinished: w.Unfinished, Clamped: w.Clamped,
		min: w.Min, max: w.Max, sum: w.Sum,
		width: w.SliceWidth, Stalls: w.Stalls, Censored: w.Censored,
	}
	if len(w.Bins) > 0 {
		d.hist = newPacked()
	}
	for pairs := w.Bins; len(pairs) >= 2; pairs = pairs[2:] {
		if err := d.hist.RecordValues(pairs[0], pairs[1]); err != nil {
			return fmt.Errorf("read distribution: %w", err)
		}
	}
	if d.Count() != w.Count {
		return fmt.Errorf("read distribution: bins contain %d operations, expected %d", d.Count(), w.Count)
	}
	for _, flat := range w.Slices {
		if len(flat) < 2 {
			return fmt.Errorf("read distribution: invalid slice %v", flat)
		}
		s := slice{index: int(flat[0]), max: flat[1]}
		for pairs := flat[2:]; len(pairs) >= 2; pairs = pairs[2:] {
			s.count += pairs[1]
			s.buckets = append(s.buckets, bucket{int(pairs[0]), pairs[1]})
		}
		d.slices = append(d.slices, s)
	}
	return nil
}
