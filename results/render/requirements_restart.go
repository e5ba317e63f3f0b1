package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results/capacity"
)

// restartVolumes returns the recommended volumes, followed by one with exactly the required IOPS and
// throughput.
func (r Requirements) restartVolumes() []capacity.Volume {
	minimal := capacity.Volume{Title: "the required minimum", Restart: r.Restart}
	return append(r.With(capacity.Recommended), minimal)
}

// restartPart lists the restart times that follow from the order.
func (r Requirements) restartPart() page.Part {
	p := r.restartTable("Restart on these volumes", r.restartVolumes())
	sentences := []string{"The times assume two CPUs."}
	if r.coversStore() {
		sentences = append(sentences,
			"After a crash they are the worst case, in which no stream was idle and all are read in full.",
			fmt.Sprintf("failureThreshold is for a startup probe every %d s, and allows twice that time "+
				"(container.merge.startupProbe in the Helm chart, default %d).",
				capacity.ProbePeriodSeconds, capacity.DefaultFailureThreshold))
	} else {
		sentences = append(sentences, "Recovery after a crash reads up to the whole store, so it depends on the size.")
	}
	if r.hasWarmup() {
		sentences = append(sentences, "Warm-up is the max wait of a get or put after a reboot.")
	}
	p.Footnote = strings.Join(sentences, " ")
	return p
}

func (r Requirements) hasWarmup() bool { return r.Restart.Warmup.Bytes >= 1 }

// restartTable lists the start-up time on each volume, after a clean shutdown and after a crash.
func (r Requirements) restartTable(title string, volumes []capacity.Volume) page.Part {
	p := page.Part{Title: title, KeepTogether: true}
	p.Columns = []string{"volume type", "#clean", "#crash", "#failureThreshold"}
	if r.hasWarmup() {
		p.Columns = append(p.Columns, "#warm-up")
	}
	for _, v := range volumes {
		row := []string{volumeName(v), formatEstimate(v.Restart.Startup)}
		if r.coversStore() {
			row = append(row, formatEstimate(v.Restart.CrashRecovery), fmt.Sprint(v.Restart.FailureThreshold))
		} else {
			row = append(row, "unknown", "unknown")
		}
		if r.hasWarmup() {
			row = append(row, formatEstimate(v.Restart.Warmup.MaxWait))
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// describeRecovery states the crash recovery on the first volume, and what to do about a long one. It returns
// "" if the size of the store is unknown.
func (r Requirements) describeRecovery() string {
	if !r.coversStore() {
		return ""
	}
	v := r.restartVolumes()[0]
	text := fmt.Sprintf("After a crash, a server takes up to %s to start on %s",
		formatEstimate(v.Restart.CrashRecovery), volumeName(v))
	if v.Restart.FailureThreshold == capacity.DefaultFailureThreshold {
		text += ", which the default startup probe allows."
	} else {
		text += fmt.Sprintf(": set the startup probe's failureThreshold to %d.", v.Restart.FailureThreshold)
	}
	if !r.SizeKnown {
		text += " The streams of unknown size add to this."
	}
	if missedThreshold(v.Restart, metrics.CrashRecovery) != nil {
		// Suggest the time that the startup probe allows. It exceeds the recovery time by more than the
		// margin of the order, so as a threshold it does not require a faster volume.
		minutes := v.Restart.FailureThreshold * capacity.ProbePeriodSeconds / secondsPerMinute
		text += fmt.Sprintf(" check warns of it unless you pass `--threshold 'crash_recovery<%dm'`. "+
			"A much shorter time there orders a faster volume.", minutes)
	}
	return text
}

// describeSlowWarmup states the warm-up on the first volume on which clients would time out, or returns "".
func (r Requirements) describeSlowWarmup() string {
	for _, v := range r.restartVolumes() {
		t := missedThreshold(v.Restart, metrics.WarmupWait)
		if t == nil {
			continue
		}
		warmup := v.Restart.Warmup
		return fmt.Sprintf("After a reboot or a moved pod, gets and puts wait for up to %s on %s while %s is cached, "+
			"so clients time out and check will warn. Read the store's files before the server starts, "+
			"or order %s with `--threshold '%s'`.",
			formatEstimate(warmup.MaxWait), volumeName(v), formatBytes(int64(warmup.Bytes)),
			formatValue(capacity.WarmupThroughput(r.Workload, t.Value), units.BytesPerSecond),
			strings.ReplaceAll(t.String(), " ", ""))
	}
	return ""
}

// missedThreshold returns a threshold on a metric that the restart misses, or nil.
func missedThreshold(restart capacity.Restart, metric metrics.Metric) *profiles.Threshold {
	i := slices.IndexFunc(restart.Missed, func(t profiles.Threshold) bool { return t.Metric == metric })
	if i < 0 {
		return nil
	}
	return &restart.Missed[i]
}
