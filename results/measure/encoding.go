package measure

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/bits"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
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
	Bins       int64List `json:"bins_nanoseconds,omitempty"`
	SliceWidth int64     `json:"slice_width_nanoseconds,omitempty"`
	// Each of Slices holds its index, its max latency, and pairs of bucket and count.
	Slices   []int64List `json:"slices,omitempty"`
	Stalls   []Stall     `json:"stalls,omitempty"`
	Censored []Censored  `json:"censored,omitempty"`
}

// int64List is a list with a fast decoder. Most of a result file consists of these.
type int64List []int64

// UnmarshalJSONFrom decodes non-negative integers of up to 18 digits, enough for any count or
// latency.
func (n *int64List) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	text, err := in.ReadValue()
	if err != nil {
		return err
	}
	length := bytes.Count(text, []byte(",")) + 1
	if text.Kind() != '[' || length > 2*fineBuckets {
		return fmt.Errorf("expected an array of at most %d integers, got %.20s", 2*fineBuckets, text)
	}
	*n = make(int64List, 0, length)
	x, digits := int64(0), 0
	for _, c := range text[1:] {
		switch {
		case '0' <= c && c <= '9' && digits < 18:
			x, digits = 10*x+int64(c-'0'), digits+1
		case c > ' ' && c != ',' && c != ']':
			return fmt.Errorf("unexpected character %q in an integer array", c)
		case c > ' ' && digits > 0:
			*n, x, digits = append(*n, x), 0, 0
		}
	}
	return nil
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

// UnmarshalJSON adapts UnmarshalJSONFrom to encoding/json, which ignores that method before Go
// 1.27.
func (d *Distribution) UnmarshalJSON(text []byte) error { return jsonv2.Unmarshal(text, d) }

// UnmarshalJSONFrom decodes untrusted input. It rejects unknown keys, inconsistent counts and
// values out of range, and then leaves d unchanged.
func (d *Distribution) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	var w distributionJSON
	if err := jsonv2.UnmarshalDecode(in, &w, jsonv2.RejectUnknownMembers(true)); err != nil {
		return fmt.Errorf("read distribution: %w", err)
	}
	decoded, err := w.distribution()
	if err != nil {
		return fmt.Errorf("read distribution: %w", err)
	}
	*d = *decoded
	return nil
}

// distribution validates w and converts it. Each read method below checks and copies one part.
func (w *distributionJSON) distribution() (*Distribution, error) {
	d := &Distribution{Failed: w.Failed, Missed: w.Missed, Unfinished: w.Unfinished, Clamped: w.Clamped}
	for _, read := range []func(*Distribution) error{w.readCounters, w.readBins, w.readSlices, w.readStalls, w.readCensored} {
		if err := read(d); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// maxCount is the largest count that is decoded, low enough that the counts of many rounds can be summed.
const maxCount = int64(1) << 53

func (w *distributionJSON) readCounters(d *Distribution) error {
	for name, n := range map[string]int64{
		"count": w.Count, "failed": w.Failed, "missed": w.Missed, "unfinished": w.Unfinished, "clamped": w.Clamped,
	} {
		if n < 0 || n > maxCount {
			return fmt.Errorf("%s %d is out of range", name, n)
		}
	}
	if w.Clamped > w.Count {
		return fmt.Errorf("clamped count %d exceeds count %d", w.Clamped, w.Count)
	}
	if w.Count == 0 {
		hasLatencies := w.Min != 0 || w.Max != 0 || w.Sum != 0
		if hasLatencies || w.SliceWidth != 0 {
			return errors.New("latencies are set, but count is 0")
		}
		return nil
	}
	if w.Min < 0 || w.Max < w.Min || w.Max > maxLatency {
		return fmt.Errorf("latencies from %d to %d ns are out of range", w.Min, w.Max)
	}
	if !w.sumInRange() {
		return fmt.Errorf("sum %d ns is inconsistent with count, min and max", w.Sum)
	}
	d.min, d.max, d.sum = w.Min, w.Max, w.Sum
	return nil
}

// sumInRange reports whether count × min ≤ sum ≤ count × max.
func (w *distributionJSON) sumInRange() bool {
	if w.Sum < 0 {
		return false
	}
	high, low := bits.Mul64(uint64(w.Count), uint64(w.Min))
	if high > 0 || low > uint64(w.Sum) {
		return false
	}
	high, low = bits.Mul64(uint64(w.Count), uint64(w.Max))
	return high > 0 || low >= uint64(w.Sum)
}

func (w *distributionJSON) readBins(d *Distribution) error {
	if len(w.Bins)%2 != 0 {
		return errors.New("odd number of bin values")
	}
	if len(w.Bins) == 0 {
		if w.Count != 0 {
			return fmt.Errorf("%d operations and no bins", w.Count)
		}
		return nil
	}
	d.hist = newPacked()
	last := int64(-1)
	for i := 0; i < len(w.Bins); i += 2 {
		value, count := w.Bins[i], w.Bins[i+1]
		badValue := value <= last || value > maxLatency
		badCount := count < 1 || count > w.Count
		if badValue || badCount {
			return fmt.Errorf("bin %d ns with count %d is out of order or range", value, count)
		}
		if value != binOf(value) {
			return fmt.Errorf("no bin starts at %d ns", value)
		}
		if err := d.hist.RecordValues(value, count); err != nil {
			return fmt.Errorf("bin %d ns: %w", value, err)
		}
		last = value
	}
	if d.Count() != w.Count {
		return fmt.Errorf("bins contain %d operations, expected %d", d.Count(), w.Count)
	}
	if first := w.Bins[0]; first != binOf(w.Min) {
		return fmt.Errorf("the first bin, %d ns, does not contain the min latency %d ns", first, w.Min)
	}
	if last := w.Bins[len(w.Bins)-2]; last != binOf(w.Max) {
		return fmt.Errorf("the last bin, %d ns, does not contain the max latency %d ns", last, w.Max)
	}
	return nil
}

// binOf returns the lower edge of the bin that contains nanos.
func binOf(nanos int64) int64 { return fineFloor(fineIndex(nanos)) }

func (w *distributionJSON) readSlices(d *Distribution) error {
	if len(w.Slices) > maxSlices {
		return fmt.Errorf("too many slices: %d (max %d)", len(w.Slices), maxSlices)
	}
	if w.Count > 0 && !validWidth(w.SliceWidth) {
		return fmt.Errorf("slice width %d ns is not 100 ms times a power of two", w.SliceWidth)
	}
	d.width = w.SliceWidth
	last, total := -1, int64(0)
	for _, flat := range w.Slices {
		s, err := readSlice(flat, w.Max, w.Count)
		if err != nil {
			return err
		}
		if s.index <= last {
			return fmt.Errorf("slice %d is out of order", s.index)
		}
		last, total = s.index, total+s.count
		d.slices = append(d.slices, s)
	}
	if total != w.Count {
		return fmt.Errorf("slices contain %d operations, expected %d", total, w.Count)
	}
	return nil
}

// validWidth reports whether a slice width is sliceWidth times a power of two.
func validWidth(width int64) bool {
	n := width / sliceWidth
	powerOfTwo := n > 0 && n&(n-1) == 0
	return width%sliceWidth == 0 && powerOfTwo && width <= math.MaxInt64/maxSlices
}

// readSlice decodes a slice of at most count operations of at most longest nanoseconds.
func readSlice(flat []int64, longest, count int64) (slice, error) {
	if len(flat) < 4 || len(flat)%2 != 0 || len(flat) > 2+2*coarseBuckets {
		return slice{}, fmt.Errorf("invalid slice length %d", len(flat))
	}
	badIndex := flat[0] < 0 || flat[0] >= maxSlices
	badMax := flat[1] < 0 || flat[1] > longest
	if badIndex || badMax {
		return slice{}, fmt.Errorf("slice %d with max latency %d ns is out of range", flat[0], flat[1])
	}
	s := slice{index: int(flat[0]), max: flat[1], buckets: make([]bucket, 0, len(flat)/2-1)}
	last := int64(-1)
	for i := 2; i < len(flat); i += 2 {
		index, n := flat[i], flat[i+1]
		badIndex := index <= last || index >= coarseBuckets
		badCount := n < 1 || n > count-s.count
		if badIndex || badCount {
			return slice{}, fmt.Errorf("slice %d: bucket %d with count %d is out of order or range", s.index, index, n)
		}
		last = index
		s.count += n
		s.buckets = append(s.buckets, bucket{int(index), n})
	}
	if int(last) != coarseIndex(s.max) {
		return slice{}, fmt.Errorf("slice %d: max latency %d ns is not in its last bucket", s.index, s.max)
	}
	return s, nil
}

func (w *distributionJSON) readStalls(d *Distribution) error {
	if len(w.Stalls) > maxStalls {
		return fmt.Errorf("too many stalls: %d (max %d)", len(w.Stalls), maxStalls)
	}
	for i, s := range w.Stalls {
		outOfOrder := i > 0 && s.Seconds > w.Stalls[i-1].Seconds
		if s.At < 0 || s.Seconds < StallSeconds || outOfOrder {
			return fmt.Errorf("stall of %v s at %v s is out of order or range", s.Seconds, s.At)
		}
	}
	if len(w.Stalls) > 0 { // an empty list decodes as nil
		d.Stalls = longestStalls(w.Stalls)
	}
	return nil
}

func (w *distributionJSON) readCensored(d *Distribution) error {
	if len(w.Censored) > maxCensored {
		return fmt.Errorf("too many censored durations: %d (max %d)", len(w.Censored), maxCensored)
	}
	known := int64(0)
	for i, g := range w.Censored {
		badCount := g.Count < 1 || g.Count > w.Unfinished-known
		outOfOrder := i > 0 && g.Seconds <= w.Censored[i-1].Seconds
		if g.Seconds < 0 || badCount || outOfOrder {
			return fmt.Errorf("censored entry of %d operations at %v s is out of order or range", g.Count, g.Seconds)
		}
		known += g.Count
	}
	if known > 0 {
		d.Censored = w.Censored
	}
	return nil
}
