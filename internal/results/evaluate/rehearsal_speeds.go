package evaluate

// This file compares the hosts of a rehearsal. One of them serves most of the copy, and so stands only for those that are like it.

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// HostSpeed is the bytes per second that a check has measured for the host of a server, or 0 for what it has not.
type HostSpeed struct {
	Reads, Writes float64
	// Sends is the speed at which it can serve a copy, which its volume or its network limits.
	Sends float64
	// readsAtLeast reports that the check did not find the limit of the reads, as when its CPUs were the limit.
	readsAtLeast bool
}

// HostSpeeds returns the speed of the host of each volume.
func HostSpeeds(check *results.Check, links []measure.Link) (speeds []HostSpeed) {
	for server, v := range check.Volumes {
		writes := CapacityOf(&v.Recording, metrics.WriteThroughput).Value
		measured := CapacityOf(&v.Recording, metrics.ReadThroughput)
		reads := cmp.Or(measured.Value, writes)
		speeds = append(speeds, HostSpeed{
			Reads: reads, Writes: writes, Sends: min(reads, fastestLinkFrom(links, server)),
			readsAtLeast: measured.AtLeast || measured.Value == 0,
		})
	}
	return speeds
}

// fastestLinkFrom returns the bytes per second that a server can send, which is infinite if it needs no network. The slow link
// of another host does not lower that.
func fastestLinkFrom(links []measure.Link, server int) float64 {
	var fastest float64
	for _, link := range links {
		if link.From == server && !link.Loopback {
			fastest = max(fastest, link.Throughput)
		}
	}
	return cmp.Or(fastest, math.Inf(1))
}

// rehearsedSpeeds returns the speeds of the hosts in the rehearsal of a run. It has one for each host that was observed.
func rehearsedSpeeds(run *results.Run) []HostSpeed {
	speeds := HostSpeeds(run.Whole(), run.Rehearsal.Links)
	unknown := max(0, len(run.Rehearsal.Hosts)-len(speeds))
	return append(speeds, make([]HostSpeed, unknown)...)
}

// used returns the fraction of the volume's throughput that a load takes, or 0 if that is unknown.
func (s HostSpeed) used(load measure.HostSecond) float64 {
	if s.Writes == 0 {
		return 0
	}
	return load.Read/s.Reads + load.Written/s.Writes
}

// isSaturatedBy reports whether a load is known to take the full speed of the volume.
func (s HostSpeed) isSaturatedBy(load measure.HostSecond) bool {
	const fullSpeed = 0.85 // of the measured throughput, which varies from second to second
	return !s.readsAtLeast && s.used(load) >= fullSpeed
}

// alikeFactor is the factor by which the measured speeds of equal hosts may differ.
const alikeFactor = 1.25

// boundsWaitOn reports whether publishes wait no longer during a copy from another host than during one from s: the other's
// volume is at least as fast, and its network lets the copy take no more of that speed.
func (s HostSpeed) boundsWaitOn(other HostSpeed) bool {
	return s.Reads <= alikeFactor*other.Reads && other.Sends/other.Reads <= alikeFactor*s.Sends/s.Reads
}

// sourceOf returns the speed of the host that served most of a copy, or the zero value if that is unknown.
func sourceOf(speeds []HostSpeed, p *measure.Phase) HostSpeed {
	if len(p.Served) != len(speeds) {
		return HostSpeed{}
	}
	return speeds[slices.Index(p.Served, slices.Max(p.Served))]
}

// standsForVolume reports whether the copy of a rehearsal shows how long publishes wait for the volume of a run.
func standsForVolume(run *results.Run, p *measure.Phase) bool {
	speeds := rehearsedSpeeds(run)
	own := slices.IndexFunc(run.Whole().Volumes, func(v *results.Run) bool { return v.VolumeName() == run.VolumeName() })
	return own >= 0 && sourceOf(speeds, p).boundsWaitOn(speeds[own])
}

// rehearsedReads returns the speed of the leaders' reads with which the model of the memory describes the copy of a rehearsal.
// modeled is the one that it has for the check. A faster host, or saved burst credits, would make a new server need more.
func rehearsedReads(run *results.Run, p *measure.Phase, modeled float64) float64 {
	speeds := rehearsedSpeeds(run)
	source := sourceOf(speeds, p)
	hasFasterHost := slices.ContainsFunc(speeds, func(s HostSpeed) bool { return s.Sends > alikeFactor*source.Sends })
	switch {
	case hasFasterHost:
		return source.Sends
	case math.IsInf(modeled, 1): // the check could not reach the top speed, but the servers were free to
		return modeled
	}
	return copySpeedOf(run, metrics.ReadThroughput).least
}
