package evaluate

import (
	"fmt"
	"slices"
	"time"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/system"
)

// persistence fails volumes that are known not to keep what they acknowledged.
func persistence(run *results.Run) []results.Finding {
	var all []results.Finding
	for i, v := range append([]system.Volume{run.Volume}, run.RaftInfo().Targets...) {
		if v.Persistence.State != system.NotPersistent {
			continue
		}
		how, labels := v.Persistence.How, map[string]string(nil)
		if i > 0 {
			how, labels = v.Path+": "+how, map[string]string{"target": v.Path}
		}
		all = append(all, results.Finding{
			Name: results.RulePersistence, Title: "The volume does not persist data", Labels: labels, Status: results.Fail, Reasons: []string{how},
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
	status  results.Status
	meaning string
}

// incidentRules has a rule for every kind but OutOfTime, which leaves it to the
// limits: they have too little data then, or enough.
var incidentRules = map[results.IncidentKind]incidentRule{
	results.Stalled:     {results.RuleHang, "I/O hang", results.Fail, "a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders"},
	results.VolumeError: {results.RuleIOError, "I/O error", results.Fail, "since nats-server 2.14.0 a critical write error stops the affected store"},
	results.ToolError:   {results.RuleToolError, "A step could not be run", results.Inconclusive, "what this step measures is unknown"},
	results.Full:        {results.RuleFreeSpace, "Free space ran out", results.Inconclusive, "the run ended there; a full volume stops JetStream"},
	results.LiveImpact:  {results.RuleLiveImpact, "Live data was slowed down", results.Inconclusive, "the run ended because it raised fsync latency for live data: this volume has little spare capacity"},
	results.Cut:         {"the round ended by itself", "A round timed out", results.Inconclusive, "operations or the server shutdown exceeded the timeout of the round, so their latency is unknown"},
	results.Waited:      {results.RuleStall, "I/O stall outside the measurements", results.Inconclusive, "the volume stalled, or had to wake up first, like an automount or a disk that spins up"},
	results.Regressed:   {results.RuleBaseline, "The volume is slower than in the baseline", results.Fail, "a server on this volume has less capacity than before"},
	results.Uncompared:  {results.RuleBaseline, "The comparison with the baseline is inconclusive", results.Inconclusive, "it may be slower than it was"},
	results.Interrupted: {results.RuleInterrupted, "The run was interrupted", results.Inconclusive, "what was measured before is kept"},
}

// incidents turns what went wrong into findings.
func incidents(run *results.Run) []results.Finding {
	var all []results.Finding
	seen := run.Incidents
	if run.Interrupted && !slices.ContainsFunc(seen, func(in results.Incident) bool { return in.Kind == results.Interrupted }) {
		seen = append(slices.Clip(seen), results.Incident{Kind: results.Interrupted, At: run.Ended, Detail: "before all was measured"})
	}
	for _, in := range seen {
		switch {
		case in.Kind == results.OutOfTime,
			in.Kind == results.Cut && run.Kind() != results.Check,                                         // what was done until then is its figure
			in.Kind == results.Interrupted && run.Profile.Steady,                                          // it has a verdict for what it saw
			run.Plan != nil && in.Step != "" && in.Kind != results.Interrupted && in.Kind != results.Full: // it tells where the volume gave up
			continue
		}
		rule, known := incidentRules[in.Kind]
		if !known {
			rule = incidentRule{"nothing unknown went wrong", "Something unknown went wrong", results.Inconclusive, "this version of storebench does not know this kind of incident"}
		}
		f := results.Finding{Name: rule.name, Title: rule.title, Status: rule.status, Step: in.Step, Meaning: rule.meaning,
			Reasons: []string{fmt.Sprintf("%s after %s: %s", incidentVerb(in), max(0, in.At.Sub(run.Started)).Round(100*time.Millisecond), in.Detail)}}
		if in.Kind == results.Stalled || in.Kind == results.VolumeError {
			f.Cause = incidentCause(run, in)
		}
		if in.Kind == results.Regressed || in.Kind == results.Uncompared { // of the whole run, and not of a moment
			f.Reasons = []string{in.Detail}
		}
		all = append(all, f)
	}
	return all
}

// incidentVerb is what happened, as a reason begins.
func incidentVerb(in results.Incident) string {
	if in.Kind == results.Cut {
		return "stopped"
	}
	return string(in.Kind)
}

// incidentCause blames the layer that gave no answer or an error: a network, what
// holds requests back above the device if the rounds that did end show it, what is
// below the file system where there is a block device, else the file system.
func incidentCause(run *results.Run, in results.Incident) *cause.Cause {
	if in.Frozen {
		return &cause.Cause{Name: cause.Blocked, Evidence: []string{in.Detail}}
	}
	volumes := run.Volumes(run.Step(in.Step))
	if i := slices.IndexFunc(run.RaftInfo().Targets, func(v system.Volume) bool { return in.Target != "" && v.Path == in.Target }); i >= 0 {
		volumes = run.RaftInfo().Targets[i : i+1]
	}
	c := cause.Case{FileSystems: results.FileSystems(volumes)}
	if in.Kind == results.Stalled {
		c.Rounds = run.Rounds()
		c.Held, _ = ioLimit(run, c.Rounds) // a device that stands still is busy, too
	}
	found := cause.Find(c)
	if found.Name != cause.Network && found.Name != cause.Throttle {
		found = cause.Cause{Name: cause.FileSystem}
		if slices.ContainsFunc(volumes, func(v system.Volume) bool { return v.Device.Name != "" }) {
			found.Name = cause.Device
		}
	}
	found.Evidence = slices.Insert(found.Evidence, 0, in.Detail)
	return &found
}
