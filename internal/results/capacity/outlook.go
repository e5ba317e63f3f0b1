package capacity

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// Request is a question about a workload that involves no measurement.
type Request struct {
	Workload   workload.Workload // of one server, today
	Thresholds []profiles.Threshold
	Growth     results.Growth
	Volume     GivenVolume
	// HostMemory is the bytes that a server is assumed to have if only the grown workload depends on its memory.
	HostMemory int64
}

// loadIn returns the workload that stands for the servers in a month.
func (r Request) loadIn(month int) workload.Workload {
	load := r.Workload.At(workload.Growth(r.Growth.FactorIn(month)))
	load.AssumeMemory(r.HostMemory)
	return load
}

// Outlook is the answer to a Request: the volume for the end of the period, and what runs out when.
type Outlook struct {
	// Status is Fail if today's load exceeds the given volume or a limit, and Warn if a later one within the period
	// does. It is Incomplete, unless it is Fail, if the requirements may be too low or the given volume cannot be judged.
	Status results.Status `json:"verdict"`
	// Workload has the most streams of each group that a server holds, at the end of the period of growth. Demand has the
	// most that a real server causes.
	Workload workload.Workload `json:"workload"`
	Demand   workload.Demand   `json:"demand"`
	Recommendation
	// Recovery is on the given volume if its type and size fix its rates, and otherwise on the Recommendation's First.
	Recovery Recovery `json:"recovery"`
	// ServerLoss is set if the streams are spread over several servers.
	ServerLoss *ServerLoss `json:"server_loss,omitempty"`
	// Forecast is set if the load grows, if the user has given a volume, or if a limit is exceeded. It is about the given
	// volume, or else about the Recommendation's First.
	Forecast *Forecast `json:"forecast,omitempty"`

	// Warns reports that something runs out within the period, that streams without limits fill a storage limit, or that
	// the memory may be too small. Unlike Status, it says so even if something else is unknown.
	Warns bool `json:"-"`
	// LacksMemory reports that a server with today's load cannot run or catch up within the user's memory limit.
	LacksMemory bool `json:"-"`
	// Unjudged reports that the given volume may be short of Forecast.Unknown, may exceed an Unmodeled threshold, or
	// may not suffice for a server that was not read.
	Unjudged     bool             `json:"-"`
	Missing      evaluate.Missing `json:"-"`
	Alternatives Alternatives     `json:"-"`
	// TooManyAssets is set if a server has more replicated streams and consumers than max_ha_assets.
	TooManyAssets *Shortage `json:"-"`
}

// NewOutlook answers a request. Its error is that of NewRecommendation.
func NewOutlook(r Request) (Outlook, error) {
	load := r.loadIn(r.Growth.Months)
	recommendation, err := NewRecommendation(load, r.Thresholds, r.Volume.Instance)
	if err != nil {
		return Outlook{}, err
	}
	o := Outlook{
		Workload: load, Demand: load.HighestDemand(), Recommendation: recommendation,
		Missing:      evaluate.MissingFor(load, r.Thresholds, profiles.ForVolume(load)),
		Alternatives: alternativesOf(load, r.Thresholds, recommendation.Requirements),
	}
	o.TooManyAssets = tooManyAssets(load)
	o.addForecast(r)
	if r.Workload.Cluster != nil {
		o.ServerLoss = NewServerLoss(r.Workload, r.Growth.Factor(), r.Thresholds)
	}
	volume := recommendation.First().supply
	if r.Volume.HasFixedRates() {
		volume = r.Volume.Supply()
	}
	o.Recovery = newSizing(load, r.Thresholds).recoveryOn(*volume.Limits)
	today := r.loadIn(0)
	o.LacksMemory = today.Server.MemoryRisk(memoryOn(today, *volume.Limits)) == workload.MemoryTooLow
	o.decide(r.Volume)
	return o, nil
}

func (o *Outlook) addForecast(r Request) {
	if r.Volume.Size > 0 {
		o.Forecast = r.forecast(r.Volume.Supply())
		o.Forecast.VolumeType = r.Volume.Type.Name
		return
	}
	first := o.First()
	if !o.SizeKnown { // the user will choose a size
		first.supply.Size = 0
	}
	f := r.forecast(first.supply)
	f.VolumeType = first.Name
	if r.Growth.PerMonth > 0 || f.RunsOut != nil {
		o.Forecast = f
	}
}

// decide sets Status, Warns and Unjudged.
func (o *Outlook) decide(given GivenVolume) {
	fills := func(use workload.StorageUse) bool { return o.Workload.FillSeconds(use) > 0 }
	o.Warns = o.Forecast.Status() == results.Warn || slices.ContainsFunc(o.Workload.StorageUses(), fills) ||
		o.Workload.Server.MemoryRisk(o.Recovery.Memory) != workload.MemorySuffices
	o.Unjudged = given.Size > 0 && (len(o.Forecast.Unknown) > 0 || len(o.Unmodeled) > 0 || o.ServerLoss.HasUnreadServers())
	switch {
	case o.Forecast.Status() == results.Fail, o.LacksMemory:
		o.Status = results.Fail
	case o.Unjudged, o.Missing.Any():
		o.Status = results.Incomplete
	case o.Warns:
		o.Status = results.Warn
	default:
		o.Status = results.Pass
	}
}
