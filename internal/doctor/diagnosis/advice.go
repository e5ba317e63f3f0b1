package diagnosis

// MaxSteps is the largest number of steps in a report.
const MaxSteps = 4

// The urgent warnings. In both situations the usual reaction, a restart, loses data.
const (
	// OrphanWarning applies when a server deletes streams that the meta group does not know.
	OrphanWarning = "Streams are being deleted as orphans. Do not start or restart any other server " +
		"until you have copied its store: it may hold the last copy."
	// LostMetaWarning applies when a server has lost, or may have lost, its _meta_ directory.
	LostMetaWarning = "Do not restart any server before you have checked that each still has its _meta_ " +
		"directory. If most have lost it, a restart can delete every stream."
)

// Steps for reuse by analyzers. Advice is limited to measuring, reducing load, moving
// leaders, adding space and copying the store.
var (
	ProbeDisk    = Step{"On {node}, measure the disk while the problem is present.", "storebench doctor --store {store} --probe 5s"}
	QueryServers = Step{"Query all servers while the problem is present.", "storebench doctor HOST1:8222 HOST2:8222 HOST3:8222"}
	ReadAllLogs  = Step{"Add the logs of the other nodes: one slow disk also stalls its peers.", "storebench doctor nats-0.log nats-1.log nats-2.log"}
	InspectStore = Step{"On {node}, verify the store's checksums (read-only).", "storebench doctor {store} --deep"}
	ReduceLoad   = Step{Text: "Slow down or pause publishers."}
	AvoidRestart = Step{Text: "Do not restart {node}: recovery on this volume will be slow."}
	MoveLeaders  = Step{"If the other nodes are healthy, move leaders off {node}.", "nats stream cluster step-down STREAM"}
	CopyStore    = Step{"Copy the store of {node} to another volume before any restart or repair.", "cp -a {store} BACKUP_DIR"}
	KernelLog    = Step{"On {node}, look for device and file system errors.", "dmesg -T"}
	AuditCluster = Step{"For general cluster health, use the nats CLI.", "nats audit gather"}
)

// MeasuredSlowSteps are for a volume that was measured to be slow or hung on its own machine.
var MeasuredSlowSteps = []Step{
	ReduceLoad,
	AvoidRestart,
	MoveLeaders,
	{"On {node}, compare the device's latency and IOPS with the volume's limits.", "iostat -x 5"},
}

// kindSteps are the default steps for a storage problem.
var kindSteps = map[Kind][]Step{
	Slow: {
		ReduceLoad,
		AvoidRestart,
		{"On {node}, find out whether the device, a throttle or the I/O semaphore is the bottleneck.", "storebench doctor"},
		MoveLeaders,
	},
	Full: {
		{"On {node}, check free space and inodes.", "df -h {store}; df -i {store}"},
		{Text: "Enlarge the volume. Do not delete files from the store."},
		{"Pause publishers, and find the largest streams.", "nats stream report"},
	},
	IOError: {
		KernelLog,
		MoveLeaders,
		{"Copy what is readable to another volume: streams with one replica exist only here.", "cp -a {store} BACKUP_DIR"},
		{Text: "Leave the other servers running: they hold the other replicas."},
	},
	Damaged: {
		CopyStore,
		InspectStore,
		{"Compare the replicas on all servers.", QueryServers.Command},
		KernelLog,
	},
	NotPersistent: {
		{"Check a directory on a persistent volume.", "storebench check NEW_DIR"},
		{"Pause publishers and consumers, and copy the store there before {node} stops.", "cp -a {store}/jetstream NEW_DIR/"},
		{"Set store_dir to NEW_DIR and restart. Keep the old store until the message counts match.", "nats stream report"},
	},
	Permission: {
		{"On {node}, compare the store's owner and mode with the user that runs nats-server.", "storebench doctor {store}"},
		CopyStore,
		{Text: "Give that user access to the store (in Kubernetes: runAsUser and fsGroup)."},
	},
	CatchupMemory: {
		{Text: "Pause publishers and consumers of the stream until {node} has caught up."},
		{Text: "Raise the memory limit of {node}, and set GOMEMLIMIT below it."},
		{"During the catch-up, see what uses the memory (needs prof_port).", "storebench doctor http://HOST:PROF_PORT/debug/pprof/heap"},
	},
}

// causeSteps are the default steps for a cause other than storage.
var causeSteps = map[Cause][]Step{
	CPU: {
		{"On {node}, check CPU usage, steal time, and nr_throttled in the cgroup's cpu.stat.", "top"},
		{Text: "Raise the CPU limit or reduce load."},
	},
	Memory: {
		{Text: "Raise the memory limit of {node}, and set GOMEMLIMIT below it."},
		{"See what uses the memory (needs prof_port).", "storebench doctor http://HOST:PROF_PORT/debug/pprof/heap"},
	},
	Network: {
		{"Check packet loss, firewalls and network policies on the routes of {node}.", "nats server list"},
	},
	Overload: {ReduceLoad},
}
