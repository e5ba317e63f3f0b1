package render

import (
	"storebench/results"
)

type incidentText struct{ title, impact, fix string }

var incidentTexts = map[results.IncidentKind]incidentText{
	results.Stalled: {
		title:  "I/O hang",
		impact: "a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders",
		fix:    "find out why I/O hung: check the kernel log (dmesg) and the storage behind the volume",
	},
	results.VolumeError: {
		title:  "I/O error",
		impact: "since nats-server 2.14.0 a critical write error stops the affected store",
		fix:    "check the kernel log (dmesg) for I/O errors, and whether the file system was remounted read-only",
	},
	results.Corruption: {
		title:  "Data corruption",
		impact: "servers lose acknowledged messages, often without an error, and may not recover their streams",
		fix: "keep data off this volume; check the kernel log (dmesg), the storage behind the volume " +
			"and the machine's memory, and confirm a repair with fio's verify=crc32c",
	},
	results.Unresponsive: {
		title:  "The cluster did not set up the workload in time",
		impact: "clients cannot create streams and consumers; no load ran, so storage, network and CPU cannot be told apart",
		fix:    "run storebench doctor on the servers' logs or monitoring ports",
	},
	results.Rejected: {
		title:  "A server rejected the workload",
		impact: "your clients would get the same error",
		fix:    "change the limit or the setting that the error names; the servers' logs have details",
	},
	results.StoreFull: {
		title:  "The store is full",
		impact: "publishes fail, also those of other accounts if a server is full",
		fix: "free up space, or raise the volume size, max_file_store or the account's max_file; " +
			"then restart any server that turned JetStream off",
	},
	results.ToolError: {
		title:  "A step could not be run",
		impact: "the metrics of this step are missing",
		fix:    "fix the error and rerun",
	},
	results.OutOfMemory: {
		title:  "Out of memory",
		impact: "the metrics of this step are missing",
		fix:    "raise the memory limit, stop other processes that share it, or reduce the load",
	},
	results.Full: {
		title:  "Free space ran out",
		impact: "the run was aborted; a full volume stops JetStream",
		fix:    "free up space or use a larger volume, then rerun",
	},
	results.LiveImpact: {
		title:  "The run slowed down live I/O",
		impact: "the run ended because it raised fsync latency for live data: this volume has little spare capacity",
		fix:    "run it on a volume of the same type without live data, or at off-peak hours",
	},
	results.Aborted: {
		title:  "A round timed out",
		impact: "operations or the server shutdown exceeded the timeout of the round, so their latency is unknown",
		fix:    "use a faster volume, or a lighter workload",
	},
	results.SlowOperation: {
		title:  "I/O stall outside the measurements",
		impact: "the volume stalled, or had to wake up first, like an automount or a disk that spins up",
		fix:    "rerun now with a longer --duration: a wake-up delay will not recur, but a real stall will",
	},
	results.Interrupted: {
		title: "The run was interrupted",
	},
}

// clusterIncidentTexts take precedence over incidentTexts in the check of a running cluster.
var clusterIncidentTexts = map[results.IncidentKind]incidentText{
	results.LiveImpact: {
		title:  "The load was stopped to protect live streams",
		impact: "the cluster has little spare capacity, or other load slowed it down",
		fix:    "lower the load, run at off-peak hours, or use a cluster without live streams",
	},
	results.Full: {
		title:  "The load was stopped to protect the volumes",
		impact: "Raft logs grow while a replica is behind",
		fix:    "check the log of the server that was behind; raise --max-footprint to run longer",
	},
	results.ToolError: {
		title:  "Streams may be left behind",
		impact: "they use storage in the account",
		fix:    "run storebench clean with the same address",
	},
}

// describeIncident describes an incident. Its reason begins with when it happened. The incident's detail
// follows, unless the finding has a cause, for which the detail is then the evidence.
func (d *description) describeIncident(run *results.Run) {
	incident := d.Incident
	text := incidentTextOf(run, incident.Kind)
	d.title = text.title
	d.impact = text.impact
	d.fix = text.fix
	when := "after " + formatWholeSeconds(max(0, run.Since(incident.At)))
	if incident.Step != "" {
		when = "in step " + incident.Step + " " + when
	}
	if d.Cause == nil {
		d.reasons = []string{when + ": " + incident.Detail}
		return
	}
	d.reasons = []string{when}
	d.evidence = []string{incident.Detail}
}

func incidentTextOf(run *results.Run, kind results.IncidentKind) incidentText {
	if text, ok := clusterIncidentTexts[kind]; ok && run.ChecksCluster() {
		return text
	}
	if text, ok := incidentTexts[kind]; ok {
		return text
	}
	return incidentText{title: "Unknown incident"}
}
