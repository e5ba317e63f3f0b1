package capacity

// This file answers whether the volumes of a saved check could take another load. The sizing model judges all that depends
// on the load, and the run judges the rest.

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// WhatIf is the answer for the worst volume of a check.
type WhatIf struct {
	// Status is Fail if the load exceeds the volume or a limit, and at least that of the worst of Problems. It is
	// Inconclusive if there is a Doubt, and Incomplete if evidence is Missing. It is Warn if something runs out within the
	// period of growth.
	Status results.Status
	// Checked is the run of that volume, and Changed is a copy of it with the other load and its thresholds.
	Checked, Changed *results.Run
	// Volume is what was measured. Its amounts are 0 if the run does not show them.
	Volume Amounts
	// Before and After are what the checked and the other load require.
	Before, After Requirements
	// Short is what the other load certainly lacks, and MayBeShort what it lacks if the Doubt is justified.
	Short, MayBeShort []Shortage
	// Problems are those of Changed that no other load removes, and that of the memory. The worst is first.
	Problems []evaluate.Finding
	Doubt    Doubt
	// Unexplained is the finding of Checked that the doubt Refuted is about.
	Unexplained evaluate.Finding
	Missing     evaluate.Missing
	// Unmodeled are the user's thresholds that only a check of the other load can evaluate.
	Unmodeled []profiles.Threshold
	// Recovery and Forecast are nil if the run does not show the volume's rates. Forecast is also nil without growth.
	Recovery *Recovery
	Forecast *Forecast
	// LowerBounds are the resources of which the volume may have more than was measured.
	LowerBounds []Resource
}

// Doubt is why a run does not show whether its volume can take another load.
type Doubt string

// The doubts.
const (
	// NoRates means that the run has not measured the IOPS and the throughput, or that they did not settle.
	NoRates Doubt = "no-rates"
	// Refuted means that the run had a problem under its load that the model does not explain.
	Refuted Doubt = "refuted"
	// OnlyLowerBound means that the measured rate is too low, but that the test machine limited it.
	OnlyLowerBound Doubt = "lower-bound"
	// MoreServers means that the volumes suffice only if the additional servers do not share their backend.
	MoreServers Doubt = "more-servers"
	// UnevenRate means that the measured rates suffice, but not those of the slowest windows.
	UnevenRate Doubt = "uneven-rate"
	// UnknownFact means that the measured rates suffice, but not those of a worst case; see evaluate.WorstCases.
	UnknownFact Doubt = "unknown-fact"
)

// NewWhatIf answers a request for the volumes of a check. It ignores the request's Volume. Its error is that of
// NewRecommendation.
func NewWhatIf(check *results.Check, r Request) (WhatIf, error) {
	if err := newSizing(r.loadIn(0), r.Thresholds).checkStartupGoals(); err != nil {
		return WhatIf{}, err
	}
	var answers []WhatIf
	combined := evaluate.CombinedCapacities(check)
	for _, run := range check.Volumes {
		answers = append(answers, whatIfOn(run, r, combined))
	}
	return slices.MaxFunc(answers, func(a, b WhatIf) int {
		return cmp.Or(cmp.Compare(a.Status, b.Status), cmp.Compare(b.Forecast.lifetime(), a.Forecast.lifetime()),
			cmp.Compare(a.utilization(), b.utilization()))
	}), nil
}

// utilization returns the highest fraction of a rate of the volume that the other load requires.
func (w WhatIf) utilization() float64 {
	return max(w.After.IOPS.Required/max(1, w.Volume.IOPS), w.After.Throughput.Required/max(1, w.Volume.Throughput))
}

// whatIfOn answers a request for the volume of one run. combined is what it had in common with the other volumes.
func whatIfOn(run *results.Run, r Request, combined []evaluate.CombinedCapacity) WhatIf {
	changed := *run
	changed.Workload = r.loadIn(0)
	changed.Thresholds = r.Thresholds
	changed.Gate = nil
	w := WhatIf{Checked: run, Changed: &changed}
	verdict := evaluate.Run(run)

	checked, asMeasured := sizingOfRun(run, run.Thresholds)
	before := checked.assess(asMeasured)
	var proven *provenLoad
	if verdict.Status == results.Pass && w.crowding() == 1 { // a load that has passed needs no margin
		proven = &provenLoad{rate: run.Workload.Whole().Rate(), required: before.Required.Amounts()}
	}
	measured, _ := measuredVolumeOf(run) // without rates, nothing is shared
	asMeasured.sharedBy = measured.sharedBy
	// An old run has fewer thresholds, with which its needs could not be compared with those of the other load.
	w.Before = Assess(run.Workload, run.ThresholdsFor(run.Workload, profiles.ForVolume(run.Workload)), asMeasured).Required
	w.assessRates(r, proven, combined)
	w.addProblems(verdict, before)
	w.addMissing(verdict.Missing)
	w.decide()
	return w
}

// crowding returns the servers of the other load for each volume that was tested together with others. It is at least 1.
func (w *WhatIf) crowding() float64 {
	if !w.Checked.Together() {
		return 1
	}
	return max(1, float64(w.Changed.Workload.ServerCount())/float64(len(w.Checked.Whole().Volumes)))
}

// withMoreServers returns what each volume has if the additional servers join the limits that are shared. With orUnknown,
// they also join those of which that is unknown.
func (w *WhatIf) withMoreServers(v measuredVolume, combined []evaluate.CombinedCapacity, orUnknown bool) measuredVolume {
	isShared := func(metric metrics.Metric) bool {
		i := slices.IndexFunc(combined, func(c evaluate.CombinedCapacity) bool { return c.Metric == metric })
		isUnknown := i < 0 || combined[i].Limit == evaluate.SharingUnknown
		return isUnknown && orUnknown || !isUnknown && combined[i].Limit == evaluate.SharedLimit
	}
	if isShared(metrics.IOPSUtilization) {
		v.iops.Value /= w.crowding()
	}
	if isShared(metrics.ThroughputUtilization) {
		v.throughput.Value /= w.crowding()
		v.sharedBy *= w.crowding()
	}
	return v
}

// assessRates compares the other load with the volume as it was measured, and in its worst cases. proven may be nil.
func (w *WhatIf) assessRates(r Request, proven *provenLoad, combined []evaluate.CombinedCapacity) {
	tested, isMeasured := measuredVolumeOf(w.Changed)
	supplyOf := func(v measuredVolume) Supply {
		supply := v.supplyFor(w.Changed)
		supply.proven = proven
		supply.sharedBy = v.sharedBy
		// With sync always, the demand grows with the speed of the volume, so it says nothing about the other mode.
		if w.Changed.Workload.WaitsForFsync() == w.Checked.Workload.WaitsForFsync() {
			supply.tested = testedLoadOf(w.Checked)
		}
		return supply
	}
	measured := w.withMoreServers(tested, combined, false)
	asMeasured := supplyOf(measured)
	w.Volume = asMeasured.amounts()
	switch {
	case isMeasured:
	case measured.iops.Value > 0 && w.Checked.Incidents == nil: // a run that lacks IOPS ends before its throughput
		asMeasured.Limits.Throughput.Sustained = math.Inf(1)
	default:
		asMeasured.Limits = nil
		w.Volume.IOPS = 0
		w.Volume.Throughput = 0
	}
	w.addShortages(Assess(w.Changed.Workload, r.Thresholds, asMeasured), measured)
	if !isMeasured || !measured.hasSettled {
		w.Doubt = NoRates
		return
	}

	unknown, _ := worstVolumeOf(w.Changed)
	worst := measured
	for _, c := range []struct {
		doubt  Doubt
		volume measuredVolume
	}{{MoreServers, w.withMoreServers(tested, combined, true)}, {UnevenRate, measured.inSlowestWindows()}, {UnknownFact, unknown}} {
		worst = worst.orLower(c.volume)
		if w.Short != nil || w.Doubt != "" {
			continue
		}
		w.MayBeShort = Assess(w.Changed.Workload, r.Thresholds, supplyOf(worst)).Short
		if w.MayBeShort != nil {
			w.Doubt = c.doubt
		}
	}
	w.Recovery = new(sizingOn(asMeasured, w.Changed.Workload, r.Thresholds).recoveryOn(*asMeasured.Limits))
	if r.Growth.PerMonth > 0 {
		w.Forecast = r.forecast(supplyOf(worst))
	}
}

// addShortages records the assessment of the other load on a volume. A rate that is only a lower bound leaves a doubt.
func (w *WhatIf) addShortages(a Assessment, volume measuredVolume) {
	if volume.iops.AtLeast {
		w.LowerBounds = append(w.LowerBounds, IOPS)
	}
	if volume.throughput.AtLeast {
		w.LowerBounds = append(w.LowerBounds, Throughput)
	}
	w.After = a.Required
	for _, short := range a.Short {
		if slices.Contains(w.LowerBounds, short.Resource) {
			w.MayBeShort = append(w.MayBeShort, short)
			w.Doubt = OnlyLowerBound
		} else {
			w.Short = append(w.Short, short)
		}
	}
}

// addProblems sets the Problems, and the doubt Refuted. checked is the verdict of the run, and before is what the model
// says of the same load.
func (w *WhatIf) addProblems(checked evaluate.Verdict, before Assessment) {
	for _, f := range evaluate.Run(w.Changed).Problems() {
		if holdsForAnyLoad(w.Changed, f) || f.Rule == evaluate.RuleMemory {
			w.Problems = append(w.Problems, f)
		}
	}
	overloaded := isOverloaded(checked)
	for _, f := range checked.Problems() {
		underLoad := f.IsThreshold() && evaluate.DependsOnLoad(w.Checked, f) || f.IsIncident(results.Aborted)
		isStall := f.Metric() == metrics.IOStall
		explained := before.Status == results.Fail && (overloaded || f.Outcome == evaluate.Warned)
		switch {
		case !underLoad:
		case isStall && !overloaded:
			w.Problems = append(w.Problems, f)
		case isStall, f.IsFault() && !explained && f.Check().Kind != evaluate.Restart:
			if w.Doubt != Refuted {
				w.Unexplained = f
			}
			w.Doubt = Refuted
		}
	}
	slices.SortStableFunc(w.Problems, evaluate.BySeverity)
}

// holdsForAnyLoad reports whether a finding of a run is about the volume itself.
func holdsForAnyLoad(run *results.Run, f evaluate.Finding) bool {
	switch {
	case f.Rule == evaluate.RuleFullLoad, f.Rule == evaluate.RuleEveryServer, f.IsIncident(results.Aborted):
		return false
	case f.IsThreshold() && (run.StepOf(f.Metric()).Name == "" || f.Check().Kind == evaluate.Restart):
		return false
	}
	return !evaluate.DependsOnLoad(run, f)
}

// addMissing sets Missing and Unmodeled. checked is what the run itself lacks.
func (w *WhatIf) addMissing(checked evaluate.Missing) {
	load := w.Changed.Workload
	ofLoad := evaluate.MissingFor(load, w.Changed.Thresholds, profiles.ForVolume(load))
	w.Missing = checked
	w.Missing.Settings = ofLoad.Settings
	w.Missing.OldReads = ofLoad.OldReads
	w.Missing.Thresholds = slices.Concat(checked.Thresholds, ofLoad.Thresholds)
	s := newSizing(load, w.Changed.Thresholds)
	for _, t := range w.Changed.Thresholds {
		isMeasured := holdsForAnyLoad(w.Changed, evaluate.Finding{Rule: evaluate.RuleThreshold, Threshold: &t})
		if t.Custom && !isMeasured && !s.canSizeFor(t) {
			w.Unmodeled = append(w.Unmodeled, t)
		}
	}
}

// decide sets the Status.
func (w *WhatIf) decide() {
	switch {
	case w.Short != nil:
		w.Status = results.Fail
	case w.Doubt != "":
		w.Status = results.Inconclusive
	case w.Missing.Any(), w.Unmodeled != nil:
		w.Status = results.Incomplete
	case w.Forecast.Status() != results.Pass:
		w.Status = results.Warn
	default:
		w.Status = results.Pass
	}
	if w.Problems != nil {
		w.Status = max(w.Status, w.Problems[0].Outcome.Status())
	}
}
