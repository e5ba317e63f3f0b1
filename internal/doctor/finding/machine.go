package finding

import (
	"fmt"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// Thresholds of a volume and its machine. The kernel's are those by which a latency is explained.
var (
	FullShare      = Threshold{0.03, Share, "%s of the bytes"}
	FewestInodes   = Threshold{1000, measure.Count, "%s inodes"} // each stream and consumer takes several; our choice
	FewSlots       = Threshold{16, measure.Count, "over %s"}
	ManyOpen       = Threshold{0.8, Share, "%s of the limit"}
	NearHigh       = Threshold{0.95, Share, "%s of memory.high"}
	Throttled      = Threshold{measure.CPUContentionLow, Share, "%s of the periods"}
	IOPressure     = Threshold{cause.IOPressure, Share, "%s of the last minute"}
	MemoryPressure = Threshold{cause.MemoryPressure, Share, "%s of the last minute"}
	CPUPressure    = Threshold{0.5, Share, "%s of the last minute"} // tasks wait for a CPU on healthy machines, too
	WriteBackTime  = Threshold{60, measure.Seconds, "as much as 125 MiB/s can write in %s"}
)

// Of a volume and the devices below it.
var (
	VolumeSilent = know(About{Name: "volume-silent", Status: results.Fail, Threshold: "some answer within 8 s", Restart: Relieve,
		Reason: "a server that writes there waits as well, and holds locks meanwhile", Source: "seen just now",
		Now:   []string{"do not restart a server that writes there: it would wait for the volume at its start", "look at the kernel's messages (`dmesg -T`) and the storage behind it"},
		After: []string{newVolume}})
	Frozen = know(About{Name: "frozen", Status: results.Fail, What: "%s waits for a file system that is frozen",
		Reason: "a snapshot or a backup freezes a file system for a moment, and one that fails may leave it so: every write waits, and the device is idle", Source: "where the kernel has the server wait (wchan)",
		Now: []string{
			"is a snapshot or a backup under way, or is the device suspended? `dmsetup info -c`",
			"thaw it, which spoils a snapshot that is under way; the server goes on without a restart: `fsfreeze --unfreeze STORE_DIR`",
		},
		After: []string{"find what froze it (a backup's hook, the hypervisor's guest agent), and have it thaw after a failure too"}})
	ReadFailed = change("read-failed", results.Fail, "none",
		"a server that reads there fails as well, and one that cannot write disables JetStream", "seen just now",
		"look at the kernel's messages; "+newVolume)
	NotDurable = change("not-durable", results.Fail, "",
		"what a server acknowledged is gone after a power cut or a restart of the machine: a replica that forgets votes and entries can lose data of the whole group", "Raft, section 5.1: term, vote and log are on stable storage before an answer; docs/storage.md",
		"use a volume on a disk, with barriers on; a server that lost its store copies its replicated streams again by itself")
	NetworkFileSystem = change("network-file-system", results.Warn, "",
		"network-attached storage is not supported under JetStream, with undefined results; handles went stale, and a flush waits for another machine", "NATS documentation, issue 547; nats-server issues 2792 (EFS) and 2800 (NFS)",
		localVolume)
	FUSE = change("fuse", results.Warn, "",
		"every call waits for that process, which also decides what a flush guarantees; when it dies, all files of the store return errors; its data may be on a network or in an object store", "Linux, Documentation/filesystems/fuse; NATS documentation, issue 547 (network-attached storage)",
		localVolume)
	ContainerLayer = change("container-layer", results.Warn, "",
		"the store is removed with the container, and shares its disk with images, logs and other containers", "Docker documentation, storage drivers (use volumes for write-intensive data, and for what must outlive the container)",
		"mount a volume there (in Kubernetes a volumeClaimTemplate, and volumeMounts of the nats container at store_dir); "+takeStore)
	CopyOnWrite = change("copy-on-write", results.Warn, "",
		"each flush writes trees too: on disks in memory btrfs did 430 to 1,100 flushes a second, ext4 1,280 to 2,670; on ZFS a flush waits for its intent log", "docs/storage.md; OpenZFS issues 10110 and 12662",
		"use ext4 or xfs; storebench check shows whether this volume is still fast enough")
	SystemVolume = change("system-volume", results.Warn, "",
		"logs, images and packages use its space and its speed; and if a volume should be mounted there, it is not", "NATS documentation, JetStream configuration: a fast local disk, a directory for each server",
		"mount a volume of its own at store_dir; "+takeStore)
	VolumeFull = change("volume-full", results.Fail, FullShare.String()+", "+FewestInodes.String(),
		"a write that finds no space disables JetStream on the server", "handleOutOfSpace in jetstream.go; 3 % is the critical alert KubePersistentVolumeFillingUp of kubernetes-mixin",
		"a larger volume, or max_bytes and max_age on the largest streams, which deletes their oldest messages (storebench inspect lists them)")
	ReadOnly = know(About{Name: "read-only", Status: results.Fail, What: "the volume has turned read-only", Stops: true,
		Reason: "JetStream stores nothing there; a file system that became read-only by itself met an error of its disk", Source: "ext4(5), errors=remount-ro",
		Now:   []string{"take the node out; `dmesg -T` shows why the kernel remounted it"},
		After: []string{"fsck before the server starts again; if that does not mend it, " + newVolume}})
	NetworkDevice = change("network-device", results.Warn, "",
		"each flush goes over a network, and Raft groups notice each of its delays", "Red Hat, recommended etcd practices (docs/storage.md)",
		"use a local disk, or put more replicas on local disks; `storebench check --duration 10m DIR` shows how it behaves over time")
	LoopDevice = change("loop-device", results.Warn, "",
		"each flush goes through two file systems, and others may fill or slow down the lower one", "Docker documentation, device mapper (loop devices are for testing alone)",
		"a partition, a disk or a logical volume")
	HardDisk = change("hard-disk", results.Warn, "",
		"a flush waits for the platter, some 10 ms: an election of many groups takes longer than its timeout", "Red Hat, recommended etcd practices (docs/storage.md)",
		"an SSD with power-loss protection")
	EphemeralDisk = change("ephemeral-disk", results.Warn, "",
		"it is fast, and empty after the machine was stopped: replicas that stop together lose the stream", "AWS, instance store volumes; Google, local SSD; Azure, temporary disks",
		"replicas in different zones, and a backup; or a volume of the cloud")
	RAIDDegraded = change("raid-degraded", results.Warn, "",
		"it is slower, and the next failure may lose the store", "md(4)",
		"replace the disk: `mdadm --detail /dev/%s`")
	RAIDSyncing = change("raid-syncing", results.Warn, "",
		"flushes wait behind it, for hours; many distributions check every RAID once a month at night", "md(4), sync_action",
		"slow it down: `echo 10000 > /proc/sys/dev/raid/speed_limit_max`; a check can be ended: `echo idle > /sys/block/%s/md/sync_action`")
	IOLimit = change("io-limit", results.Warn, "",
		"requests over the limit wait while the device is idle: p99 of a flush rises to 100 ms and more, although the disk is fast", "Linux, Documentation/admin-guide/cgroup-v2 (io.max); seen on a throttled volume (docs/accuracy.md)",
		"remove the limit, or raise it above what storebench check shows that the server needs")
	DiskHealth = change("disk-health", results.Warn, "no media error, under 100 % of its rated life",
		"a disk that corrects or replaces sectors becomes slow at times, and then fails", "SMART, by smartctl",
		"replace the disk")
	SharedVolume = change("shared-volume", results.Warn, "",
		"what slows one down slows all of them, their replicas are no separate copies, and each counts all free space as its own", "NATS documentation, JetStream configuration (a directory for each server); docs/storage.md",
		"a volume for each server, on a disk of its own")
	StoreWithoutVolume = change("store-without-volume", results.Warn, "",
		"a container's own file system is removed with it, /tmp is emptied, memory is lost, and others use the system's disk as well", "NATS documentation (store_dir); Docker documentation (storage drivers)",
		"mount a volume at store_dir; "+takeStore+"; if there is one already, check where it is mounted: `kubectl get pod POD -o jsonpath='{.spec.containers[*].volumeMounts}'`")
	MaxFileStore = change("max-file-store", results.Warn, FileStoreShare.String(),
		"without max_file_store in nats.conf, the next start limits the store to 75 % of the free space, which is less than is already stored", "diskAvailable in disk_avail.go; the Helm chart sets max_file_store to the size of the claim",
		"set max_file_store in nats.conf, if it is not")
	PromisedMore = change("promised-more", results.Warn, "",
		"the volume is full before the streams drop old messages, and a full volume turns JetStream off", "handleOutOfSpace in jetstream.go",
		"a larger volume, or lower max_bytes, which deletes what is above it")
)

// Of the kernel, its limits and a server's environment.
var (
	DeviceErrors = change("device-errors", results.Warn, "",
		"requests to the device fail or time out: a flush may wait for minutes, or fail", kernelLog,
		"`smartctl -a DEVICE`, and the provider's events of this machine", newVolume)
	FileSystemErrors = change("file-system-errors", results.Warn, "",
		"the file system found damage, or its server does not answer: writes fail or hang", kernelLog,
		"stop the server, and check the file system; if that does not mend it, "+newVolume)
	DeviceWarnings = change("device-warnings", results.Warn, "",
		"the kernel warns of the device that the store lies on", kernelLog,
		"read all of them: `dmesg -T`")
	HungTasks = change("hung-tasks", results.Warn, "",
		"processes were blocked for minutes, usually in a write or a flush", kernelLog,
		"look at what they waited for: `dmesg -T` shows their stacks")
	KilledForMemory = elsewhere(change("killed-for-memory", results.Warn, "",
		"after a kill a server reads every block of its store when it starts", kernelLog+"; Linux, Documentation/admin-guide/cgroup-v2 (memory.events)",
		"more memory, or GOMEMLIMIT at 90 % of the limit; storebench heap shows what the memory is used for"))
	MemoryHigh = elsewhere(change("memory-high", results.Warn, NearHigh.String(),
		"a process above it is stopped until the kernel has taken memory back, even in the middle of a write", "Linux, Documentation/admin-guide/cgroup-v2 (memory.high)",
		"a higher memory limit; Kubernetes sets memory.high with the feature MemoryQoS"))
	NoMemLimit = elsewhere(change("gomemlimit", results.Warn, "",
		"Go does not know the container's limit: the kernel kills the server before the garbage collector works harder, and a killed server reads every block at its start", "the Helm chart's README (GOMEMLIMIT at about 90 % of the memory limit)",
		"set GOMEMLIMIT=%s in the environment of the server"))
	SlotsFew = change("few-slots", results.Warn, FewSlots.String(),
		"the votes of many Raft groups wait for them, time out and start again", "nats-server issue 8434 and pull request 8336",
		"%s; storebench inspect says what an election of this store takes")
	MaxProcs = elsewhere(change("gomaxprocs", results.Warn, "",
		"its threads use up the quota early in each period, and are stopped for the rest of it", "Go, package runtime (GOMAXPROCS)",
		"remove GOMAXPROCS from its environment: then the server follows the quota"))
	CPUThrottled = elsewhere(change("cpu-throttled", results.Warn, Throttled.String(),
		"a throttled server stops for up to 100 ms while it holds its locks: heartbeats and votes come late, as with a slow disk", "Linux, Documentation/scheduler/sched-bwc; the Helm chart's README (at least 2 CPUs for JetStream)",
		"a higher CPU limit, or none (the request still guarantees its share)"))
	OpenFiles = elsewhere(change("open-files", results.Fail, ManyOpen.String(),
		"each connection and each block needs one; when there are none left, writes fail and the server turns JetStream off", "getrlimit(2), RLIMIT_NOFILE",
		"LimitNOFILE=infinity in the unit of systemd, or `ulimit -n`"))
	WriteBack = change("write-back", results.Warn, WriteBackTime.String(),
		"when any process has written that much, flushes wait until it is on the disk, and writers stop", "Linux, Documentation/admin-guide/sysctl/vm (dirty_ratio); AWS, EBS volume types (gp3 has 125 MiB/s)",
		"`sysctl -w vm.dirty_background_bytes=268435456 vm.dirty_bytes=1073741824`")
	IOPressed = change("io-pressure", results.Warn, IOPressure.String(), whilePressed, pressureSource,
		"`iostat -x 5` names the device, `pidstat -d 5` the process; storebench check on a volume of the same kind shows what it can do")
	MemoryPressed = elsewhere(change("memory-pressure", results.Warn, MemoryPressure.String(), whilePressed, pressureSource,
		"more memory, or fewer processes on this machine"))
	CPUPressed = elsewhere(change("cpu-pressure", results.Warn, CPUPressure.String(), whilePressed, pressureSource,
		"more CPUs, or fewer processes on this machine"))
	SlowClock = elsewhere(change("slow-clock", results.Warn, "",
		"a server reads the time for every message; with this clock each reading is a system call, or a slow read of a device", "Red Hat, Realtime Reference Guide, timestamping; vdso(7)",
		"`echo tsc > /sys/devices/system/clocksource/clocksource0/current_clocksource`, where available_clocksource has it"))
	ClockUnsynchronised = elsewhere(change("clock-unsynchronised", results.Warn, "",
		"each replica applies max_age by its own clock, and the times in the logs of different nodes do not match", "expireMsgs in filestore.go; adjtimex(2)",
		"run chrony or another NTP client on the machine"))
)

// Full is the finding of a volume that has no room left, nil of one that has, whoever looks: facts, inspect or doctor.
func Full(free system.Free) *Finding {
	if float64(free.Bytes) >= FullShare.Value*float64(free.Size) && (!free.InodesKnown || float64(free.Inodes) >= FewestInodes.Value) {
		return nil
	}
	what := fmt.Sprintf("%s of %s %s", page.Size(free.Bytes), page.Size(free.Size), free.Available())
	if free.InodesKnown {
		what += "; " + measure.Plural(free.Inodes, "inode") + " free"
	}
	f := VolumeFull.Says("the volume is nearly full: %s", what)
	switch free.Pool {
	case system.ThinPool:
		f.Leads = true // a full one makes writes wait
		f.After = []string{"a larger thin pool (lvs shows it, lvextend enlarges it); deleted files give nothing back to it before fstrim"}
	case system.QuotaPool:
		f.After = []string{"a higher limit for the subvolume (btrfs qgroup show -re shows it, btrfs qgroup limit sets it)"}
	case system.LoopPool:
		f.After = []string{"more room on the volume that holds the loop file (losetup names it); deleted files give nothing back to it before fstrim"}
	}
	return f
}
