package render

import (
	"cmp"

	"storebench/results"
)

type incidentText struct{ title, impact, fix string }

var incidentTexts = map[results.IncidentKind]incidentText{
	results.Stalled: {
		"I/O hang",
		"a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders",
		"find out why I/O hung: check the kernel log (dmesg) and the storage behind the volume",
	},
	results.VolumeError: {
		"I/O error", "since nats-server 2.14.0 a critical write error stops the affected store",
		"check the kernel log (dmesg) for I/O errors, and whether the file system was remounted read-only",
	},
	results.Unresponsive: {
		"The cluster did not set up the workload in time",
		"clients cannot create streams and consumers; no load ran, so storage, network and CPU cannot be told apart",
		"run storebench doctor on the servers' logs or monitoring ports",
	},
	results.Rejected: {
		"A server rejected the workload", "your clients would get the same error",
		"change the limit or the setting that the error names; the servers' logs have details",
	},
	results.StoreFull: {
		"The store is full", "publishes fail, also those of other accounts if a server is full",
		"free up space, or raise the volume size, max_file_store or the account's max_file; " +
			"then restart any server that turned JetStream off",
	},
	results.ToolError: {"A step could not be run", "the metrics of this step are missing", "fix the error and rerun"},
	results.OutOfMemory: {
		"Out of memory", "the metrics of this step are missing",
		"raise the memory limit, stop other processes that share it, or reduce the load",
	},
	results.Full: {
		"Free space ran out", "the run was aborted; a full volume stops JetStream",
		"free up space or use a larger volume, then rerun",
	},
	results.LiveImpact: {
		"The run slowed down live I/O",
		"the run ended because it raised fsync latency for live data: this volume has little spare capacity",
		"run it on a volume of the same type without live data, or at off-peak hours",
	},
	results.Aborted: {
		"A round timed out",
		"operations or the server shutdown exceeded the timeout of the round, so their latency is unknown",
		"use a faster volume, or a lighter workload",
	},
	results.SlowOperation: {
		"I/O stall outside the measurements",
		"the volume stalled, or had to wake up first, like an automount or a disk that spins up",
		"rerun now with a longer --duration: a wake-up delay will not recur, but a real stall will",
	},
	results.Interrupted: {"The run was interrupted", "the results are partial", "rerun and let it finish"},
}

// clusterIncidentTexts replace those that speak of a volume.
var clusterIncidentTexts = map[results.IncidentKind]incidentText{
	results.LiveImpact: {
		"The load was stopped to protect live streams",
		"the cluster has little spare capacity, or other load slowed it down",
		"lower the load, run at off-peak hours, or use a cluster without live streams",
	},
	results.Full: {
		"The load was stopped to protect the volumes", "Raft logs grow while a replica is behind",
		"check the log of the server that was behind; raise --max-footprint to run longer",
	},
	results.ToolError: {
		"Streams may be left behind", "they use storage in the account", "run storebench clean with the same address",
	},
}

func (d *description) describeIncident(run *results.Run) {
	in, text := d.Incident, cmp.Or(incidentTexts[d.Incident.Kind], incidentText{title: "Unknown incident"})
	if run.Cluster != nil {
		text = cmp.Or(clusterIncidentTexts[in.Kind], text)
	}
	d.title, d.impact, d.fix = text.title, text.impact, text.fix
	when := "after " + formatWholeSeconds(max(0, run.Since(in.At)))
	if in.Step != "" {
		when = "in step " + in.Step + " " + when
	}
	if d.reasons = []string{when + ": " + in.Detail}; d.Cause != nil {
		d.reasons, d.evidence = []string{when}, []string{in.Detail}
	}
}
