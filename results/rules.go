package results

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/cause"
	"storebench/internal/volume"
)

// persistenceRule is the name of the rule that a volume keeps what it acknowledged.
const persistenceRule = "the volume persists"

// persistence fails volumes that are known not to keep what they acknowledged.
func persistence(run *Run) []Finding {
	var all []Finding
	for i, v := range append([]volume.Facts{run.Volume}, run.raft().Targets...) {
		if v.Persistence.State != volume.NotPersistent {
			continue
		}
		how, labels := v.Persistence.How, map[string]string(nil)
		if i > 0 {
			how, labels = v.Path+": "+how, map[string]string{"target": v.Path}
		}
		all = append(all, Finding{
			Name: persistenceRule, Title: "The volume does not persist data", Labels: labels, Status: Fail, Reasons: []string{how},
			Cause:   &cause.Cause{Name: cause.FileSystem, Evidence: []string{how}},
			Meaning: "acknowledged messages, votes and terms are lost on power loss or reboot",
		})
	}
	return all
}

// incidentRule says what a kind of incident is to a verdict.
type incidentRule struct {
	name    string
	title   string
	status  Status
	meaning string
}

// incidentRules has a rule for every kind but OutOfTime, which leaves it to the
// limits: they have too little data then, or enough.
var incidentRules = map[IncidentKind]incidentRule{
	Stalled:     {"the volume answers", "I/O hang", Fail, "a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders"},
	VolumeError: {"the volume gives no error", "I/O error", Fail, "since nats-server 2.14.0 a critical write error stops the affected store"},
	ToolError:   {"the step ran", "A step could not be run", Inconclusive, "what this step measures is unknown"},
	Full:        {"free space stays above the reserve", "Free space ran out", Inconclusive, "the run ended there; a full volume stops JetStream"},
	Hurting:     {"live data is not slowed down", "Live data was slowed down", Inconclusive, "the run ended because it raised fsync latency for live data: this volume has little spare capacity"},
	Cut:         {"the round ended by itself", "A round timed out", Inconclusive, "operations or the server shutdown exceeded the timeout of the round, so their latency is unknown"},
	Waited:      {"the volume answers at once", "I/O stall outside the measurements", Inconclusive, "the volume stalled, or had to wake up first, like an automount or a disk that spins up"},
	Regressed:   {"no worse than the baseline", "The volume is slower than in the baseline", Fail, "a server on this volume has less capacity than before"},
	Uncompared:  {"no worse than the baseline", "The comparison with the baseline is inconclusive", Inconclusive, "it may be slower than it was"},
	Interrupted: {"the run was not interrupted", "The run was interrupted", Inconclusive, "what was measured before is kept"},
}

// incidents turns what went wrong into findings.
func incidents(run *Run) []Finding {
	var all []Finding
	seen := run.Incidents
	if run.Interrupted && !slices.ContainsFunc(seen, func(in Incident) bool { return in.Kind == Interrupted }) {
		seen = append(slices.Clip(seen), Incident{Kind: Interrupted, At: run.Ended, Detail: "before all was measured"})
	}
	for _, in := range seen {
		switch {
		case in.Kind == OutOfTime,
			in.Kind == Cut && run.Kind() != Check,                                         // what was done until then is its figure
			in.Kind == Interrupted && run.Profile.Steady,                                  // it has a verdict for what it saw
			run.Plan != nil && in.Step != "" && in.Kind != Interrupted && in.Kind != Full: // it tells where the volume gave up
			continue
		}
		rule, known := incidentRules[in.Kind]
		if !known {
			rule = incidentRule{"nothing unknown went wrong", "Something unknown went wrong", Inconclusive, "this version of storebench does not know this kind of incident"}
		}
		f := Finding{Name: rule.name, Title: rule.title, Status: rule.status, Step: in.Step, Meaning: rule.meaning,
			Reasons: []string{fmt.Sprintf("%s after %s: %s", in.word(), max(0, in.At.Sub(run.Started)).Round(100*time.Millisecond), in.Detail)}}
		if in.Kind == Stalled || in.Kind == VolumeError {
			f.Cause = incidentCause(run, in)
		}
		if in.Kind == Regressed || in.Kind == Uncompared { // of the whole run, and not of a moment
			f.Reasons = []string{in.Detail}
		}
		all = append(all, f)
	}
	return all
}

// SlowerThanBaseline says whether nothing fails but the comparison with the baseline.
func (v Verdict) SlowerThanBaseline() bool {
	other := func(f Finding) bool { return f.Status == Fail && f.Name != incidentRules[Regressed].name }
	return v.Status == Fail && !slices.ContainsFunc(v.Findings, other)
}

// word is what happened, as a reason begins.
func (in Incident) word() string {
	if in.Kind == Cut {
		return "stopped"
	}
	return string(in.Kind)
}

// incidentCause blames the layer that gave no answer or an error: a network, what
// holds requests back above the device if the rounds that did end show it, what is
// below the file system where there is a block device, else the file system.
func incidentCause(run *Run, in Incident) *cause.Cause {
	if in.Frozen {
		return &cause.Cause{Name: cause.Blocked, Evidence: []string{in.Detail}}
	}
	volumes := run.Volumes(run.Step(in.Step))
	if i := slices.IndexFunc(run.raft().Targets, func(v volume.Facts) bool { return in.Target != "" && v.Path == in.Target }); i >= 0 {
		volumes = run.raft().Targets[i : i+1]
	}
	c := cause.Case{FileSystems: fileSystems(volumes)}
	if in.Kind == Stalled {
		c.Rounds = run.Rounds()
		c.Held, _ = run.heldBack(c.Rounds) // a device that stands still is busy, too
	}
	found := cause.Find(c)
	if found.Name != cause.Network && found.Name != cause.Throttle {
		found = cause.Cause{Name: cause.FileSystem}
		if slices.ContainsFunc(volumes, func(v volume.Facts) bool { return v.Device.Name != "" }) {
			found.Name = cause.Device
		}
	}
	found.Evidence = slices.Insert(found.Evidence, 0, in.Detail)
	return &found
}
