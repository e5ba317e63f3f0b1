package results

import (
	"math"
	"slices"

	"storebench/internal/measure"
)

const (
	// outlierLevel is how often a class of equal volumes has one that is called apart.
	outlierLevel = 0.05
	// outlierFactor is how many times slower or faster than the class's middle an outlier is at
	// least: what is less matters to nobody.
	outlierFactor = 1.5
)

// Outlier is a volume that does not belong to the others of its class.
type Outlier struct {
	Volume  map[string]string `json:"volume"` // its labels
	Class   string            `json:"class"`
	Of      int               `json:"of"` // volumes in the class
	Latency string            `json:"latency"`
	Stat    string            `json:"stat"` // p50 or p99
	Value   float64           `json:"value_seconds"`
	Typical float64           `json:"typical_seconds"` // the class's median
}

// asked are the quantiles by which a volume may be apart: slow as a whole, or in its tail.
var asked = []struct {
	stat string
	of   func(Latency) *float64
}{
	{"p50", func(l Latency) *float64 { return l.P50 }},
	{"p99", func(l Latency) *float64 { return l.P99 }},
}

// outliers are the volumes of which a quantile does not belong to those of the other volumes
// with the same value of a label: on their logarithms, since latencies differ by factors, and
// with the level shared among all quantiles that are asked, since each is another chance.
func outliers(label string, volumes []Volume) []Outlier {
	var all []Outlier
	for _, alike := range GroupBy(volumes, func(v Volume) string { return v.Labels[label] }) {
		class := alike[0].Labels[label]
		if class == "" {
			continue // nothing says that these are alike
		}
		names := latencyNames(alike)
		for _, name := range names {
			for _, q := range asked {
				of := Outlier{Class: class, Latency: name, Stat: q.stat}
				all = append(all, of.among(alike, q.of, outlierLevel/float64(len(names)*len(asked)))...)
			}
		}
	}
	return all
}

// among are the outliers of a class by one quantile of a latency.
func (o Outlier) among(volumes []Volume, quantile func(Latency) *float64, level float64) (all []Outlier) {
	var logs []float64
	var of []Volume
	for _, v := range volumes {
		i := slices.IndexFunc(v.Latencies, func(l Latency) bool { return l.Name == o.Latency })
		if i < 0 {
			continue
		}
		if x := quantile(v.Latencies[i]); x != nil && *x > 0 {
			logs, of = append(logs, math.Log(*x)), append(of, v)
		}
	}
	if len(logs) < measure.LeastForOutliers {
		return nil
	}
	sorted := slices.Sorted(slices.Values(logs))
	middle := (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
	o.Of, o.Typical = len(of), math.Exp(middle)
	for _, i := range measure.Outliers(logs, level) {
		if math.Abs(logs[i]-middle) >= math.Log(outlierFactor) && max(math.Exp(logs[i]), o.Typical) >= unhurried {
			o.Volume, o.Value = of[i].Labels, math.Exp(logs[i])
			all = append(all, o)
		}
	}
	return all
}

// latencyNames are those of some volumes, each once.
func latencyNames(volumes []Volume) []string {
	var names []string
	for _, v := range volumes {
		for _, l := range v.Latencies {
			if !slices.Contains(names, l.Name) {
				names = append(names, l.Name)
			}
		}
	}
	return names
}
