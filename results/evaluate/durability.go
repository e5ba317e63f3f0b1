package evaluate

import (
	"slices"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/system"
)

// durabilityFindings fails a volume that is known to lose synced data, and warns of an
// unsupported mount.
func durabilityFindings(run *results.Run) []results.Finding {
	v := run.Volume
	var f results.Finding
	d, unsupported := v.Unsupported()
	switch {
	case v.Durability.State == system.NotDurable:
		d, f = v.Durability, results.Finding{
			Name: results.RuleDurable, Title: "The volume is not durable", Status: results.Fail, Code: results.VolumeNotDurable,
			Impact: "acknowledged messages, votes and terms can be lost on power loss or reboot",
		}
	case unsupported:
		f = results.Finding{
			Name: results.RuleSupported, Title: "The file system is not supported for JetStream", Status: results.Warn, Code: results.UnsupportedMount,
			Impact: "a fault of the file system can stop the store or lose acknowledged messages",
		}
	default:
		return nil
	}
	f.Reasons, f.Fix = []string{d.Reason}, "use ext4 or XFS with default mount options on a persistent block device"
	if d.Source != "" {
		f.Reasons = append(f.Reasons, "source: "+d.Source)
	}
	f.Cause = &cause.Cause{Name: cause.FileSystem, Evidence: f.Reasons[:1]}
	return []results.Finding{f}
}

// durabilityOf returns the durability of the volume, downgraded if findings suggest a no-op fsync.
func durabilityOf(v system.Volume, findings []results.Finding) system.Durability {
	i := slices.IndexFunc(findings, func(f results.Finding) bool { return f.Name == results.RuleNoopSync })
	if i < 0 || v.Durability.State.Risk() > 0 {
		return v.Durability
	}
	return system.Durability{State: system.DurabilitySuspect, Reason: findings[i].Reason()}
}
