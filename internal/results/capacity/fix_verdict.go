package capacity

// This file applies a Fix to a copy of its run, to find the memory that goes with it and the verdict that it would get.

import (
	"cmp"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// withVolumeOf returns a copy of the run that stands for the volume of a fix.
func (x fixer) withVolumeOf(fix Fix) *results.Run {
	changed := *x.run
	if fix.Throttle {
		changed = *throttled(x.run)
	}
	if fix.Volume.Size > 0 {
		changed.GivenVolumeSize = int64(fix.Volume.Size)
		changed.Volume.SizeBytes = 0 // it is a new one
	}
	if !fix.changesSpeed() {
		return &changed
	}

	speed := evaluate.SpeedOf(x.run)
	speed.IOPS = max(speed.IOPS, fix.Volume.IOPS, fix.Instance.IOPS)
	speed.Throughput = max(speed.Throughput, fix.Volume.Throughput, fix.Instance.Throughput)
	speed.Fsync = cmp.Or(fix.Volume.FsyncLatency, speed.Fsync)
	highest := max(speed.Throughput, fix.Backend.Throughput)
	if evaluate.IOPSLimitThroughput(&x.run.Recording) {
		highest = max(highest, speed.IOPS*workload.RequestSize)
	}
	speed.BurstThroughput = evaluate.TopCopySpeed(x.run, 1)
	if fix.raisesRates() {
		speed.BurstThroughput = max(withCredit*highest, evaluate.TopCopySpeed(x.run, withCredit))
	}
	if x.run.Prediction == nil {
		changed.Prediction = newTestedRun(x.run).with(x.run.Workload, x.run.Thresholds).Volumes[0].Prediction
	}
	prediction := *changed.Prediction
	prediction.Volume = &speed
	prediction.ToBeChosen = true
	if prediction.Tested != nil {
		tested := *prediction.Tested
		tested.NoLighter = false // its problems need not remain on a faster volume
		prediction.Tested = &tested
	}
	changed.Prediction = &prediction
	// The fix has asked for an instance with these rates, and the type is another.
	changed.VolumeType = &results.VolumeType{Name: results.OtherVolumeType, Instance: &results.InstanceBaseline{}}
	return &changed
}

// memoryChange returns the settings that must change on the volume of changed. A faster volume takes more memory, so the
// user's limit may not suffice there although it does now.
func (x fixer) memoryChange(changed *results.Run, isFaster bool) (change MemorySettings) {
	server := changed.Workload.Server
	m := memoryOn(changed)
	if isFaster {
		m = memoryFor(server, evaluate.MemoryNeedOf(changed))
	}
	switch {
	case server.HasMemoryLimit() && m.MemoryLimit > float64(server.Memory) && (isFaster || x.has(evaluate.RuleMemory)):
		return m
	case x.has(evaluate.RuleMemory), x.level == profiles.LevelWarn && evaluate.Run(changed).Has(evaluate.RuleMemory):
		return MemorySettings{GoMemLimit: m.GoMemLimit}
	}
	return change
}

// predict returns the verdict of a run that has the change of a fix. What the run did not get as far as measuring does not count.
func (x fixer) predict(changed *results.Run) results.Status {
	isRemoved := func(f evaluate.Finding) bool {
		return slices.ContainsFunc(x.problems, func(p evaluate.Finding) bool { return p.ID() == f.ID() && p.Outcome == f.Outcome })
	}
	// A prediction for another volume drops what is unknown about the tested one, and all latencies that a faster one would
	// lower. They remain unless the fix is for them.
	remaining := filter(x.verdict.Problems(), func(f evaluate.Finding) bool {
		isMeasured := f.IsThreshold() && f.IsFault() && !f.Metric().Is(metrics.Derived)
		return isMeasured && !isRemoved(f) || f.Check().Kind == evaluate.Unknown
	})
	return evaluate.Run(changed).Adding(remaining...).StatusOf(func(f evaluate.Finding) bool {
		return f.Outcome != evaluate.NotMeasured && (f.Setting() == "" || !isRemoved(f))
	})
}
