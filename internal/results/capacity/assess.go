package capacity

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/volumetype"
)

// Resource is what a server can have too little of.
type Resource string

// The resources. Their values are those of .headroom.resource in the JSON summary.
const (
	IOPS         Resource = Resource(metrics.IOPSUtilization)
	Throughput   Resource = Resource(metrics.ThroughputUtilization)
	FsyncLatency Resource = Resource(metrics.Fsync)
	Space        Resource = "space"
	// StorageLimit is max_file_store, or the max_file of an account.
	StorageLimit Resource = "storage_limit"
	// HAAssets is max_ha_assets.
	HAAssets Resource = "ha_assets"
	// RecommendedLoad is only for a Forecast. The trials of its plan show what limits that load.
	RecommendedLoad Resource = "recommended_load"
)

// Assessment is whether a server with some volume can take a load.
type Assessment struct {
	Required Requirements
	// Short has the space first, then the speed, and then the limits of the server and its accounts.
	Short []Shortage
	// Unknown are the resources that the load may lack, because its need or the volume's amount is unknown.
	Unknown []Resource
	// Status is Fail if anything is short, and otherwise Incomplete if anything is unknown.
	Status results.Status
}

// Shortage is a resource of which a load requires more than is offered. For FsyncLatency, it requires less.
type Shortage struct {
	Resource          Resource
	Required, Offered float64
	// Setting names the limit in nats.conf that is too low. It is empty for a shortage of the volume.
	Setting string
}

// Assess compares a load, which must meet the thresholds, with a volume and with the limits of its server. Every
// statement that a volume suffices, or until when, comes from here. A volume without Limits is judged by its size alone.
func Assess(load workload.Workload, thresholds []profiles.Threshold, volume Supply) Assessment {
	return sizingOn(volume, load, thresholds).assess(volume)
}

// sizingOn returns the sizing for the queue of writeback that a volume has, and for the demand that was measured on it.
func sizingOn(volume Supply, load workload.Workload, thresholds []profiles.Threshold) sizing {
	s := newSizing(load, thresholds)
	s.sharedBy = volume.sharedBy
	if volume.longQueue {
		for i, server := range s.servers {
			age := volume.writebackAge
			s.servers[i].burst = max(server.workload.LongQueueBurst(age), server.quieter.LongQueueBurst(age))
		}
	}
	if volume.tested != nil {
		for i := range s.servers {
			volume.tested.raise(&s.servers[i].demand)
		}
		s.demand = slices.MaxFunc(s.servers, byReadFraction).demand
	}
	return s
}

func (s sizing) assess(volume Supply) Assessment { return s.compare(s.requirements(), volume) }

// compare is assess for requirements that have already been computed.
func (s sizing) compare(required Requirements, volume Supply) Assessment {
	a := Assessment{Required: required, Status: results.Pass}
	a.compareSpace(s, volume)
	a.compareSpeed(s, volume)
	a.compareLimits(s.workload)
	switch {
	case len(a.Short) > 0:
		a.Status = results.Fail
	case len(a.Unknown) > 0:
		a.Status = results.Incomplete
	}
	return a
}

func (a *Assessment) compareSpace(s sizing, volume Supply) {
	size := VolumeSize(s.fullest().workload)
	if volume.Size > 0 && size > volume.Size {
		a.Short = append(a.Short, Shortage{Resource: Space, Required: size, Offered: volume.Size})
	}
	if s.workload.HasUnboundedStream() {
		a.Unknown = append(a.Unknown, Space)
	}
}

func (a *Assessment) compareSpeed(s sizing, volume Supply) {
	if proven := volume.proven; proven != nil {
		rate := s.workload.Whole().Rate()
		if proven.covers(rate, a.Required.Amounts()) {
			return
		}
		if volume.Limits == nil || proven.isHighest && rate > proven.rate {
			a.Short = append(a.Short, Shortage{Resource: RecommendedLoad, Required: rate, Offered: proven.rate})
			return
		}
	}
	if volume.Limits == nil {
		return
	}
	for _, short := range volume.Limits.Shortfalls(s.requiredIO(a.Required)) {
		resource := Throughput
		if short.Quantity == volumetype.IOPS {
			resource = IOPS
		}
		a.Short = append(a.Short, Shortage{Resource: resource, Required: short.Required, Offered: short.Offered})
	}
	maxLatency := a.Required.FsyncLatency.Required
	latency := max(volume.FsyncLatency, volume.minFsyncLatency)
	switch {
	case maxLatency == 0: // any latency suffices
	case latency > maxLatency:
		a.Short = append(a.Short, Shortage{Resource: FsyncLatency, Required: maxLatency, Offered: latency})
	case volume.FsyncLatency == 0:
		a.Unknown = append(a.Unknown, FsyncLatency)
	}
}

func (a *Assessment) compareLimits(load workload.Workload) {
	for _, use := range load.OutgrownLimits() {
		a.Short = append(a.Short, Shortage{
			Resource: StorageLimit, Required: float64(use.Required()), Offered: float64(use.Limit), Setting: use.Setting(),
		})
	}
	if short := tooManyAssets(load); short != nil {
		a.Short = append(a.Short, *short)
	}
}

// tooManyAssets returns the shortage of a load that exceeds max_ha_assets, or nil.
func tooManyAssets(load workload.Workload) *Shortage {
	limit := load.Server.MaxHAAssets
	if limit == 0 || load.HAAssets() <= limit {
		return nil
	}
	return &Shortage{Resource: HAAssets, Required: float64(load.HAAssets()), Offered: float64(limit), Setting: "max_ha_assets"}
}

// shortOf returns the first shortage of one of the resources, or nil.
func (a Assessment) shortOf(resources ...Resource) *Shortage {
	i := slices.IndexFunc(a.Short, func(s Shortage) bool { return slices.Contains(resources, s.Resource) })
	if i < 0 {
		return nil
	}
	return &a.Short[i]
}

// firstShort returns the resource of the first shortage, or "".
func (a Assessment) firstShort() Resource {
	if len(a.Short) == 0 {
		return ""
	}
	return a.Short[0].Resource
}
