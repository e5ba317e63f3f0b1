package evaluate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/cause"
	"storebench/results/measure"
)

// runRules are the rules about a run as a whole. No profile changes them.
//
// Increment results.Rules if a change can alter a verdict.
var runRules = []runRule{
	{find: durabilityFindings},
	{find: incidents, always: true},
	{find: noopSync},
	{find: changePoint, finalOnly: true},
	{find: spaceFindings},
	{find: partialStream},
}

// runRule is a rule that returns zero or more findings.
type runRule struct {
	find      func(*results.Run) []results.Finding
	always    bool // it also applies to benchmarks and running clusters, which do not qualify a volume
	finalOnly bool // later rounds can reverse it, so it must not steer a run in progress
}

// appliesTo reports whether the rule applies to the kind of run.
func (r runRule) appliesTo(run *results.Run) bool {
	return r.always || run.Bench == nil && run.Cluster == nil
}

// runFindings applies the rules about the run as a whole.
func runFindings(run *results.Run) (all []results.Finding) {
	for _, rule := range runRules {
		if rule.appliesTo(run) {
			all = append(all, rule.find(run)...)
		}
	}
	return all
}

// spaceFindings fails a volume that has too little free space for the stored bytes.
func spaceFindings(run *results.Run) []results.Finding {
	required, available := capacity.Space(run)
	if run.Volume.SizeBytes == 0 || required <= available {
		return nil
	}
	need := measure.Size(required).Human()
	f := results.Finding{
		Name: results.RuleSpace, Title: "The volume has too little free space", Status: results.Fail, Code: results.TooLittleSpace,
		Reasons: []string{fmt.Sprintf("%s is available, and the workload needs %s", measure.Size(available).Human(), need)},
		Impact:  "JetStream rejects messages at max_file_store, which is 75% of the free space by default",
		Fix:     "free up space, or use a volume with " + need + " free",
	}
	if required > float64(run.Volume.SizeBytes) {
		f.Code = results.VolumeTooSmall
		f.Title, f.Fix = "The volume is too small", "use a volume with "+need+" free"
	}
	return []results.Finding{f}
}

// baselineFix is the advice for a confirmed or possible regression.
const baselineFix = "rerun to see whether the change repeats; if it is expected, use this run as the new baseline"

// incidentFindings has the finding for each kind of incident.
var incidentFindings = map[results.IncidentKind]results.Finding{
	results.Stalled: {
		Name: "no I/O hang", Title: "I/O hang", Status: results.Fail, Code: results.IOHang,
		Impact: "a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders",
		Fix:    "find out why I/O hung: check the kernel log (dmesg) and the storage behind the volume",
	},
	results.VolumeError: {
		Name: "no I/O errors", Title: "I/O error", Status: results.Fail, Code: results.IOError,
		Impact: "since nats-server 2.14.0 a critical write error stops the affected store",
		Fix:    "check the kernel log (dmesg) for I/O errors, and whether the file system was remounted read-only",
	},
	results.Unresponsive: {
		Name: "cluster responds", Title: "The cluster did not set up the workload in time", Status: results.Fail, Code: results.NoResponse,
		Impact: "clients cannot create streams and consumers; no load ran, so storage, network and CPU cannot be told apart",
		Fix:    "run storebench doctor on the servers' logs or monitoring ports",
	},
	results.Rejected: {
		Name: "no rejections", Title: "A server rejected the workload", Status: results.Fail, Code: results.RequestRejected,
		Impact: "your clients would get the same error",
		Fix:    "change the limit or the setting that the error names; the servers' logs have details",
	},
	results.StoreFull: {
		Name: "store not full", Title: "The store is full", Status: results.Fail, Code: results.SpaceRanOut,
		Impact: "publishes fail, also those of other accounts if a server is full",
		Fix:    "free up space, or raise the volume size, max_file_store or the account's max_file; then restart any server that turned JetStream off",
	},
	results.ToolError: {
		Name: "no step errors", Title: "A step could not be run", Status: results.Inconclusive, Code: results.StepError,
		Impact: "the metrics of this step are missing",
		Fix:    "fix the error and rerun",
	},
	results.Full: {
		Name: "free space above reserve", Title: "Free space ran out", Status: results.Inconclusive, Code: results.SpaceRanOut,
		Impact: "the run was aborted; a full volume stops JetStream",
		Fix:    "free up space or use a larger volume, then rerun",
	},
	results.LiveImpact: {
		Name: "no impact on live data", Title: "The run slowed down live I/O", Status: results.Inconclusive, Code: results.SlowedLiveIO,
		Impact: "the run ended because it raised fsync latency for live data: this volume has little spare capacity",
		Fix:    "run it on a volume of the same type without live data, or at off-peak hours",
	},
	results.Aborted: {
		Name: "no round timeouts", Title: "A round timed out", Status: results.Inconclusive, Code: results.RoundTimedOut,
		Impact: "operations or the server shutdown exceeded the timeout of the round, so their latency is unknown",
	},
	results.SlowOperation: {
		Name: "no I/O stalls outside measurements", Title: "I/O stall outside the measurements", Status: results.Inconclusive, Code: results.UnmeasuredStall,
		Impact: "the volume stalled, or had to wake up first, like an automount or a disk that spins up",
		Fix:    "rerun now with a longer --duration: a wake-up delay will not recur, but a real stall will",
	},
	results.Regressed: {
		Name: results.RuleBaseline, Title: "The volume is slower than the baseline", Status: results.Fail, Code: results.SlowerThanBaseline,
		Impact: "a server on this volume has less capacity than before", Fix: baselineFix,
	},
	results.BaselineInconclusive: {
		Name: results.RuleBaseline, Title: "The comparison with the baseline is inconclusive", Status: results.Inconclusive, Code: results.BaselineUndecided,
		Impact: "the volume may have regressed", Fix: baselineFix,
	},
	results.Interrupted: {
		Name: results.RuleInterrupted, Title: "The run was interrupted", Status: results.Inconclusive, Code: results.RunInterrupted,
		Impact: "the results are partial",
		Fix:    "rerun and let it finish",
	},
}

// incidents returns a finding for each incident that affects the verdict.
func incidents(run *results.Run) (all []results.Finding) {
	seen := run.Incidents
	if run.Interrupted && !slices.ContainsFunc(seen, func(in results.Incident) bool { return in.Kind == results.Interrupted }) {
		seen = append(slices.Clip(seen), results.Incident{Kind: results.Interrupted, At: run.Ended, Detail: "before all steps had finished"})
	}
	for _, in := range seen {
		switch {
		case in.Kind == results.OutOfTime: // the thresholds have either enough data or too little
		case in.Kind == results.Aborted && run.Bench != nil: // a cell may overload the volume, and its partial round is the result
		case in.Kind == results.Interrupted && run.Profile.Soak: // Ctrl-C is a normal end of a soak
		default:
			all = append(all, incidentFinding(run, in))
		}
	}
	return all
}

// incidentFinding returns the finding for an incident, with its time, detail and cause.
func incidentFinding(run *results.Run, in results.Incident) results.Finding {
	f, known := incidentFindings[in.Kind]
	if !known {
		f = results.Finding{
			Name: "no unknown incidents", Title: "Unknown incident", Status: results.Inconclusive, Code: results.UnknownIncident,
			Impact: "this version of storebench does not recognize this kind of incident",
		}
	}
	if text, ok := clusterTexts[in.Kind]; ok && run.Cluster != nil {
		f.Title, f.Impact, f.Fix = text.title, text.impact, text.fix
	}
	verb := string(in.Kind)
	if in.Kind == results.Aborted || run.Cluster != nil {
		verb = "stopped"
	}
	when := fmt.Sprintf("%s after %s", verb, max(0, in.At.Sub(run.Started)).Round(100*time.Millisecond))
	f.Step, f.Reasons = in.Step, []string{when + ": " + in.Detail}
	if in.Kind == results.Stalled { // its cause has the detail
		f.Reasons, in.Detail = []string{when}, firstTimeout(in.Detail)
	}
	switch in.Kind {
	case results.Regressed, results.BaselineInconclusive: // these have no time
		f.Reasons = []string{in.Detail}
	case results.Rejected, results.StoreFull:
		f.Cause = serverError(run)
	case results.Stalled, results.VolumeError:
		f.Cause = incidentCause(run, in)
		if f.Cause.Name == cause.Throttle || f.Cause.Name == cause.Blocked { // the kernel logs neither
			f.Fix = results.FixFor(f.Cause.Name)
		}
	}
	return f
}

// firstTimeout cuts the detail of a hang before its second timeout: after a round has timed out, so
// does the wait for its worker.
func firstTimeout(detail string) string {
	if first, _, found := strings.Cut(detail, "; timed out"); found && strings.Contains(first, "timed out") {
		return first
	}
	return detail
}

// incidentCause returns the cause of a hang or an I/O error.
func incidentCause(run *results.Run, in results.Incident) *cause.Cause {
	if in.Frozen {
		return &cause.Cause{Name: cause.Blocked, Evidence: []string{in.Detail}}
	}
	c := cause.Case{FileSystem: run.Volume.FileSystem, BlockDevice: run.Volume.Device.Name != ""}
	if in.Kind == results.Stalled {
		c.Rounds = run.Rounds()
		c.IOLimit, _ = reachedIOLimit(run, c.Rounds) // without IOLimitBelow: a hung device is busy too
	}
	found := cause.OfIncident(c)
	found.Evidence = slices.Insert(found.Evidence, 0, in.Detail)
	return &found
}
