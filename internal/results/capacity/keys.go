package capacity

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
)

// DecidingKeys describes KV buckets that are assumed to have workload.DefaultKeys, but whose limits allow so many more
// that the volume would be too slow.
type DecidingKeys struct {
	// Groups are the names of the buckets' groups, and MostKeys is the total that their limits allow.
	Groups   []string
	MostKeys int
	// Assumed and Filled are the required bytes per second with the assumed keys and with MostKeys.
	Assumed, Filled float64
}

// FindDecidingKeys returns nil unless an unknown number of keys can raise the throughput of w beyond its margin.
func FindDecidingKeys(w workload.Workload) *DecidingKeys {
	var d DecidingKeys
	filled := w.Clone()
	for i, g := range w.Streams {
		isUsed := g.Rate > 0 || g.GetRate > 0
		if isUsed && g.LacksKeys() && g.MostKeys() > workload.DefaultKeys {
			filled.Streams[i].Keys = g.MostKeys()
			d.Groups = append(d.Groups, g.Name)
			d.MostKeys += g.MostKeys()
		}
	}
	if d.Groups == nil {
		return nil
	}
	d.Assumed = throughputForLoad(w)
	d.Filled = throughputForLoad(filled)
	if d.Filled <= workload.Margin*d.Assumed {
		return nil
	}
	return &d
}

// throughputForLoad returns the bytes per second that w requires apart from a replacement. Any bucket with old blocks
// needs the same for that, so the assumed keys are only stated.
func throughputForLoad(w workload.Workload) float64 {
	aboutReplacement := func(t profiles.Threshold) bool { return t.Metric == metrics.ReplacementWait }
	return Require(w, slices.DeleteFunc(profiles.ForVolume(w), aboutReplacement)).Throughput.Required
}
