package finding

import (
	"fmt"
	"regexp"
	"strings"

	"storebench/results"
)

// What several findings say.
const (
	// Relieve is of storage that is slow on one server: others are to lead, and a restart does not help.
	Relieve = "stop it only to give it another volume"
	// EndsServer is what a command that stops a server does besides.
	EndsServer = "this ends the server, and a supervisor such as Kubernetes or systemd starts it again on the same volume"

	// inCluster begins a step that a server without one is not told.
	inCluster = "in a cluster, "

	doctorThere    = "look at the disk, the processors and the network on %s itself: `storebench doctor`"
	newVolume      = "copy what can be read, as streams and consumers with one replica are only there; then replace the volume: in a cluster the server catches up from the others. " + quietFirst
	localVolume    = "a volume with ext4 or xfs on a local disk, or on a block device of the cloud"
	kernelLog      = "the kernel's log (/dev/kmsg)"
	whilePressed   = "meanwhile the server holds locks and I/O slots"
	pressureSource = "/proc/pressure (PSI); docs/measuring.md"

	// Repairs, with what each loses; docs/on-call.md tells how they went on real servers.
	NewConsumer = "on an interest stream the messages go with the old consumer: remove it only when a new one, under another name, shows them as unprocessed. A work queue takes only --deliver all"
	beforeStart = inCluster + "before any restart: has each server its directory _meta_? Versions up to 2.12.8, and 2.14.0, lose it at this error. If most lack it, restart none: they may delete all streams (docs/on-call.md, Repairs): " + findMeta
	quietFirst  = "Before the start, stop the publishers of interest streams and change no stream for 3 minutes, or new replicas may lack messages"
	stopReaders = "at once, stop the applications that read the stream: they skip what a damaged replica lacks, and it may be deleted on all"
	wholeLeads  = "a replica that has all must lead; if none has, go no further. Repeat while a damaged one leads: `nats stream cluster step-down STREAM`"
	findMeta    = "`find STORE_DIR -maxdepth 4 -name _meta_`"
	compare     = "`storebench doctor HOST:8222 HOST:8222 HOST:8222`"
	takeStore   = "stop the server and copy its store there first, or it begins empty"

	// %p is what kubectl is told of the first pod, %n of its namespace.
	claimOfPod = "the events of %s, its volume's claim, and that claim's class, size and events: `kubectl describe pod %p`; `kubectl describe pvc %n CLAIM`"
	stateOfPod = "limits, restarts and events of %s: `kubectl describe pod %p`"
	logOfPod   = "what %s logged before its last restart: `kubectl logs %p --previous`"
)

// What of a stream is moved away. Its consumers stay if they can: a replica of an interest stream drops what comes before them.
// The directory is a new one, as mv leaves msgs where it is if that of another stream is there.
const (
	itsMessages  = ": `mkdir NEW_DIR && mv STORE_DIR/jetstream/ACCOUNT/streams/STREAM/msgs STORE_DIR/jetstream/*/_js_/GROUP NEW_DIR`"
	itsDirectory = ". " + quietFirst + ": `mkdir NEW_DIR && mv STORE_DIR/jetstream/ACCOUNT/streams/STREAM STORE_DIR/jetstream/*/_js_/GROUP NEW_DIR`"
)

// copyAgain are the steps by which a replica is copied from its leader, behind those that come first.
func copyAgain(move string, first ...string) []string {
	return append(first, stopReaders, wholeLeads,
		"only while the other replicas are current, stop the damaged server. Move the stream's files and its Cluster Group (nats stream info) out of the store"+move,
		"start it: it copies the stream, and its consumers of one replica may lose their place. Compare the replicas before the next server, and before the readers start: "+compare)
}

// What to do where a disk is slow, and where CPUs are short, whoever sees it.
var (
	atSlowDisk = []string{
		"on %s: is await over 10 ms, or is there a limit, or an error? `iostat -x 5`; `storebench info STORE_DIR`",
		"do not restart it on this volume: a server that is killed reads every block at its start",
	}
	afterSlowDisk = []string{"storebench check on a volume of the same class: can it carry this?"}
	shortOfCPU    = []string{
		"on %s: who takes the processors? Look at steal, and at nr_throttled in the cgroup's cpu.stat: `top`",
		"is the memory near GOMEMLIMIT or the pod's limit? then the garbage collector uses the CPU",
	}
	afterShortOfCPU = []string{"more cores, no CPU limit under 4; fewer API requests (stream and consumer info) a second"}
)

// Storage that refuses, fails or is slow.
var (
	IOError = know(About{Name: "io-error", Status: results.Fail, What: "the volume returns I/O errors", Stops: true,
		Now:   []string{"save the kernel's messages: `dmesg -T > dmesg.txt`", "take the server out, and keep it out; " + EndsServer + ": `nats-server --signal ldm=PID`"},
		After: []string{newVolume}})
	StaleHandle = know(About{Name: "stale-handle", Status: results.Fail, What: "the network file system has lost its files (stale handle)", Stops: true,
		Now:   []string{"restart the node once the mount answers"},
		After: []string{"JetStream is not made for NFS: use a block volume"}})
	OutOfSpace = know(About{Name: "out-of-space", Status: results.Fail, What: "there is no space left for JetStream on %s",
		Restart: "once there is room, restart it, as it does not turn JetStream on again by itself",
		Now: []string{
			"on %s: what has run out, space or inodes? If neither, its log says why: `df -h STORE_DIR`; `df -i STORE_DIR`",
			beforeStart,
			"make room: enlarge the volume, or move away what is not the store's. Remove no file of the store",
			"only where JetStream is still on, a limit for the largest stream makes room, too. It deletes the oldest messages on all replicas: `nats stream report`; `nats stream edit STREAM --max-bytes=SIZE`",
		},
		Pod:   []string{claimOfPod},
		After: []string{"max_bytes or max_age on every stream, max_file_store below the size of the volume, and an alert at 80 % of it"}})
	WentOff = know(About{Name: "went-off", Status: results.Fail, What: "JetStream went off on %s: a full volume, a file that it may not write, or the server was removed from the cluster",
		Restart: "once the cause is gone, restart it, as it does not turn JetStream on again by itself; if it was removed, copy its store first",
		Now:     []string{"on %s: which is it? Its log says it: `storebench logs FILE`; `df -h STORE_DIR`", beforeStart},
		Pod:     []string{claimOfPod}})
	LimitReached = know(About{Name: "limit-reached", Status: results.Fail, What: "the storage limit of JetStream is used up on %s (max_file_store, or max_memory_store): it stores nothing more, and leads nothing",
		Now: []string{
			"which streams take the space? `nats stream report`",
			"raise max_file_store, if the volume has room for it (since nats-server 2.12.7 a reload takes it over, before that only the next start)",
		},
		After: []string{"max_bytes or max_age on every stream: together they stay below max_file_store, which counts messages before they are compressed"}})
	WriteFailed = know(About{Name: "write-failed", Status: results.Fail, What: "writes fail on %s",
		Restart: "once the cause is gone, restart it, as what met a write error stands still until then",
		Now: []string{
			"on %s: are there errors of the device, a file system that became read-only, no space? `dmesg -T`; `df -h STORE_DIR`",
			inCluster + "leave the other servers running: they have the other replicas",
		},
		Pod:   []string{claimOfPod},
		After: []string{"only if the kernel tells of errors of the device: " + newVolume}})
	SlowStorage = know(About{Name: "slow-storage", Status: results.Fail, What: "the storage under %s is too slow", Restart: Relieve, Now: atSlowDisk, After: afterSlowDisk})
	Device      = know(About{Name: "device", Status: results.Fail, What: "the storage under %s is too slow", Restart: Relieve, Now: atSlowDisk, Pod: []string{claimOfPod}, After: afterSlowDisk})
	Slots       = know(About{Name: "slots", Status: results.Fail, What: "operations on files wait for I/O slots on %s: there are too few for its Raft groups",
		Now: []string{
			"do not restart further servers: each restart makes all groups elect again, through the same slots",
			"wait until the elections end, and each group has a leader: `nats server report jetstream`",
		},
		After: []string{"nats-server 2.12.14, 2.14.4 or later, which have 4,096 slots unless max_concurrent_io says fewer; older ones do not start with that setting", "fewer replicated consumers: each is a Raft group"}})
	Throttle = plain("throttle", results.Fail, "a limit above the disk holds writes back on %s",
		"raise or remove the limit on %s, which takes effect at once: io.max in the cgroup of the server (blkio.throttle.* in cgroup v1)", "storebench check inside the same limits tells what the server needs")
)

// A store that is gone, damaged or closed.
var (
	StoreRemoved = know(About{Name: "store-removed", Status: results.Fail, What: "files of the store are gone while the server runs: a cleaner, a second server in that directory, a move, a lost mount", Stops: true,
		Now:   []string{"does STORE_DIR still exist, and is it mounted? `findmnt -T STORE_DIR`", "stop whatever deletes its files"},
		After: []string{"then restart that server: in a cluster it catches up from the others; streams and consumers with one replica there are lost unless the files come back. " + quietFirst}})
	EmptyVolume = know(About{Name: "empty-volume", Status: results.Fail, What: "a server came back with an empty store: its volume is lost, not mounted, or it uses another directory",
		Now: []string{
			inCluster + "do not restart other nodes: its streams are copied from them",
			"is the right volume mounted at store_dir? `findmnt -T STORE_DIR`; `kubectl get pvc`",
		},
		After: []string{"streams and consumers with one replica on that node are lost unless you find the volume. Wait until all replicas are current: `nats stream report`",
			"then compare the replicas: one of an interest stream, or of a stream that was just changed, may lack messages and be called current: " + compare}})
	EncryptionKey = plain("encryption-key", results.Fail, "the store is encrypted and the key does not open it",
		"was its key changed (jetstream.key, prev_key)? Start it with the one that it had. If it was not, a nats-server before 2.12.4 that had been killed wrote other key files: then only a replica that is current, or meta.key from a backup, has the stream", "check where the key comes from at each start")
	Permission = know(About{Name: "permission", Status: results.Fail, What: "the server may not write its own files", Stops: true,
		Now:   []string{"whose are the files? `ls -lnR STORE_DIR`", beforeStart, "give them to the user that the server runs as (fsGroup in Kubernetes), then restart it"},
		After: []string{"find out what changed the owner"}})
	Corruption = plain("corruption", results.Fail, "files of a store or of a Raft log are damaged",
		"leave the other replicas alone: are they current, and what is damaged here? `nats stream report`; `storebench inspect STORE_DIR --deep`", "copy the directory before you repair it; was the volume shared, restored, or disconnected? `dmesg -T`")
	StreamsLost = know(About{Name: "streams-lost", Status: results.Fail, What: "streams cannot be used on %s: they were not loaded, or JetStream is off",
		Now: []string{
			"a damaged file, another key, missing rights, a full volume? The log of %s says it: `storebench logs FILE`",
			"leave the files in STORE_DIR as they are, and copy them before you repair anything; what is damaged? `storebench inspect STORE_DIR --deep`",
		},
		After: []string{"a backup of the streams that have one replica: `nats stream backup STREAM DIRECTORY`"}})
	ReplicasDiffer = know(About{Name: "replicas-differ", Status: results.Fail, What: "replicas on %s lack messages that others have: what clients read depends on who leads",
		Now: []string{
			"remove no replica and restart nothing yet: the one with more may be the only copy, also where it is outvoted",
			stopReaders,
			wholeLeads,
			"copy the stream's directory on each server; which one is damaged? `storebench inspect STORE_DIR --deep`",
		},
		After: copyAgain(itsMessages)[2:]})
	ConsumerAhead = plain("consumer-ahead", results.Fail, "streams on %s have lost their last messages: consumers that are still ahead of them skip new ones",
		"copy the store; are blocks missing or damaged? `storebench inspect STORE_DIR --deep`", "create the consumers that are ahead again, with the first sequence that they have skipped as their start", NewConsumer)
	ConsumersDiffer = plain("consumers-differ", results.Warn, "replicas of consumers on %s are not where their leaders are: the next leader skips messages, or delivers them again",
		"let no leader step down; write down where they are: `nats consumer info STREAM CONSUMER`", "create these consumers again, with the first sequence that was not acknowledged as their start", NewConsumer)
	ConsumerStuck = elsewhere(plain("consumer-stuck", results.Warn, "consumers on %s deliver the same messages again and again, and no new ones: they are at max_ack_pending",
		"why does the application not acknowledge them? `nats consumer info STREAM CONSUMER`", "an ack_wait that is longer than its work; max_deliver, if such messages may be given up"))
	Overtaken = elsewhere(plain("consumer-overtaken", results.Warn, "consumers on %s miss messages: their streams' limits drop them before they are delivered",
		"does their application run, and keep up? `nats consumer report STREAM`", "more readers, or higher limits for the stream"))
	StreamDeleted = plain("stream-deleted", results.Fail, "the server deletes streams that the meta leader does not know",
		"did somebody delete it on purpose while this server was away? Then this is how it should be. If not, stop all servers now, before they delete more, and copy their stores",
		"find out why the cluster does not know it: was a standalone server made a cluster, or did a meta leader start with an empty or damaged state?")
	UncleanStop = plain("unclean-stop", results.Warn, "a server was killed: its next start has to read all blocks of some streams",
		"let the start finish: another kill makes it longer", "find out what killed it, if anything did; give it time to stop (terminationGracePeriodSeconds 60 or more, lame duck mode)")
)

// Servers that crash, start again and again, or give no answer.
var (
	Crash = plain("crash", results.Fail, "the server crashed",
		"keep the whole log; restart no other server until this one is back", "look for the text in the issues of nats-server, and use a version that mends it")
	RestartStorm = elsewhere(plain("restart-storm", results.Fail, "servers start again and again",
		"why did it end: out of memory, a failed probe, or a crash? `kubectl describe pod POD`; `journalctl -u nats-server`", "read what was logged just before each start"))
	Descriptors = know(About{Name: "descriptors", Status: results.Fail, Elsewhere: true, What: "out of file descriptors", Stops: true,
		Now:   []string{"how many are open, and how many may be? `ls /proc/PID/fd | wc -l`; `grep files /proc/PID/limits`", "raise LimitNOFILE, then restart it"},
		After: []string{"check the number of connections and of blocks"}})
	ServerDefect = know(About{Name: "server-defect", Status: results.Fail, Elsewhere: true, What: "nats-server took an error of its own, or a message that it refused, for a failed write: a bug of the server, not the disk", Stops: true,
		Now:   []string{"restart that server: until then the error stays"},
		After: []string{"use a newer nats-server"}})
	Unhealthy = know(About{Name: "unhealthy", Status: results.Warn, What: "/healthz is not ok on %s",
		Now: []string{
			"look again in a minute: a server that starts or catches up becomes healthy by itself",
			"what came before? Its log says it: `storebench logs FILE`",
		},
		After: []string{"look at the replicas of what stays so: `nats stream info STREAM`; `nats consumer info STREAM CONSUMER`"}})
	NoAnswer = know(About{Name: "no-answer", Status: results.Inconclusive, What: "no response from %s: the process or its machine stands still, or the network to it is cut",
		Now: []string{
			"on %s: is its state T (it was stopped: kill -CONT), or D (it waits for a disk)? `ps -o pid,stat,wchan:32,args -C nats-server`",
			"stop no other server until it is back: streams would lose their majority",
		},
		Pod:   []string{stateOfPod, logOfPod},
		After: []string{"storebench logs on its log says what came before"}})
	ServerGone = know(About{Name: "server-gone", Status: results.Warn, Elsewhere: true, What: "the cluster has lost %o, as seen from %s",
		Now:   []string{"look at %o: does its process run, and what are the last lines of its log?", "restart no other one until it is back: streams would lose their majority"},
		After: []string{"storebench logs on its log says why it went"}})
	NotReady = plain("not-ready", results.Inconclusive, "%s takes no clients: it starts, or it stops (lame duck mode)",
		"look again in a minute, and stop no other server meanwhile; what does it do? `storebench logs FILE`", "a start that takes minutes reads every block: `storebench inspect STORE_DIR`")
	MaxConnections = elsewhere(plain("max-connections", results.Warn, "%s refuses further clients: max_connections is reached",
		"does a client leak connections? `nats server report connections`", "else raise max_connections; a reload is enough"))
	LogBlocked = elsewhere(plain("log-blocked", results.Fail, "%s hangs in a write to its log",
		"look at what takes its log: the container's log driver, the journal, or the volume of log_file", "use a log driver that does not block (Docker: mode=non-blocking)"))
	NoMajority = plain("no-majority", results.Fail, "streams on %s take no messages: most of their replicas are gone",
		"bring the other servers back with their volumes, and remove no peer: they may have messages that this one lacks", "storebench logs on their logs says why they went")
	Degraded = elsewhere(plain("stream-degraded", results.Warn, "streams on %s have no leader, or fewer replicas than they are to have",
		"look again in a minute, and stop no server meanwhile; was a server removed? `nats stream report`", "as many servers as a stream has replicas, each with room for it"))
	NoMember = elsewhere(plain("no-member", results.Warn, "the meta group does not count %s: no stream is placed there, and a majority needs more of the others",
		"look again in a minute, and stop no other server meanwhile; has it just joined, or was it removed? `nats server report jetstream`", "if it stays so, its log and the leader's may say why: `storebench logs FILE`"))
	MaybeOffline = plain("maybe-offline", results.Inconclusive, "it is not known whether streams are offline that %s did not load: they may need a newer nats-server",
		"ask all running servers, with an --interval over 2s, or see whether streams are listed as offline: `nats stream report`", "if they are: start the newer version again, and delete nothing")
	Moving = elsewhere(plain("stream-moving", results.Warn, "a move or scaling of streams on %s has not ended",
		"look again in a minute, and stop no server meanwhile; do the new replicas catch up? `nats stream info STREAM`", "if not: do their servers run, with room for the stream? Their logs say it: `storebench logs FILE`"))
	NotCopying = elsewhere(plain("not-copying", results.Warn, "mirrors or sources on %s do not copy their origins",
		"after a restart, look again in a minute; does the origin exist, and is its leaf node or gateway connected? `nats stream info STREAM`", "keep the mirror until you know that the origin has its messages: it may be the only copy"))
	NotLookedAt = know(About{Name: "not-looked-at", Status: results.Inconclusive, Reason: "it was asked for, and what else was looked at does not tell how it is",
		Now: []string{"run storebench again once that is mended, or without it"}})
)

// Processors, memory, load and the network.
var (
	CPU          = know(About{Name: "cpu", Status: results.Warn, Elsewhere: true, What: "too little CPU on %s", Now: shortOfCPU, Pod: []string{stateOfPod}, After: afterShortOfCPU})
	ProcessPause = know(About{Name: "process-pause", Status: results.Warn, Elsewhere: true, Now: shortOfCPU, After: afterShortOfCPU})
	Memory       = know(About{Name: "memory", Status: results.Warn, Elsewhere: true, What: "memory is near its limit on %s",
		Now:   []string{"what does %s use it for? `nats server request profile heap`; `storebench heap FILE`"},
		Pod:   []string{stateOfPod, logOfPod},
		After: []string{"more memory with GOMEMLIMIT at 90 % of it; a lower max_outstanding_catchup"}})
	StreamLoad = know(About{Name: "stream-load", Status: results.Warn, Elsewhere: true, What: "a stream is sent more than it can store, on %s",
		Now:   []string{"who sends? `nats server report connections --sort in-msgs`", "slow that publisher down, or have it wait for acknowledgements"},
		After: []string{"several streams in place of one, by subject"}})
	Ingest = plain("ingest", results.Fail, "a stream gets more messages than it can store, and refuses some",
		"slow the publishers down: publish with acknowledgements, and limit how many are outstanding", "find out how much the volume can store: storebench check at that rate")
	ApplyQueue = plain("apply-queue", results.Fail, "Raft groups apply entries more slowly than they commit them, and the others wait in memory",
		"watch the memory of %s (ipq_apply_len in /raftz); do not kill it: the next start reads the whole queue again",
		"find what pauses the groups: catch-ups of large streams, or a slow volume; nats-server 2.14.10 and 2.15.3 take a newer snapshot instead")
	Network = know(About{Name: "network", Status: results.Warn, Elsewhere: true, What: "the network between servers is slow, or cut: %s",
		Now: []string{
			"who sees whom? `nats server list`", "from %s: ping the other servers, and look for lost packets and a full conntrack",
			"restart nothing: the servers find each other again by themselves",
		},
		After: []string{
			"look which pairs of servers are affected: if one is in all of them, it is that server; if all are, it is the network",
			"servers of one cluster under 10 ms apart; another region is another cluster (gateways, mirrors)",
		},
	})
	MetaLayer = elsewhere(plain("meta-layer", results.Warn, "the meta group has no leader, or lags: streams and consumers cannot be made (%s)",
		"is a majority of the servers there, and who sends the requests (API Req, API Err)? `nats server report jetstream`",
		"keep consumers instead of creating them again; cache info requests in the clients; meta_compact (since 2.11.11 and 2.12.2)"))
	AccountLimit = elsewhere(plain("account-limit", results.Warn, "an account or a stream has reached its limit, or nearly",
		"which limit? `nats account info`", "raise it, or discard old messages"))
	Miscounted = elsewhere(plain("account-miscounted", results.Warn, "accounts are counted far above what their streams hold, on %s: they reach their limits too early",
		"which limits are near? `nats account info`", "until a newer nats-server counts right: a higher limit for the account; a server counts its own streams anew when it starts"))
	CatchUp = elsewhere(plain("catch-up", results.Warn, "replicas are catching up on %s",
		"wait, and restart nothing, as it would begin again; does their lag fall? `nats stream report`", "a max_outstanding_catchup below its default of 64MB, so that the catch-up leaves room for other work"))
	Behind  = know(About{Name: "behind", Status: results.Warn, Elsewhere: true, What: "replicas are behind on %s, and nothing else was seen there", Now: []string{doctorThere}})
	Unknown = know(About{Name: "unknown", Status: results.Inconclusive, What: "requests hang on %s, and the cause is unknown",
		Now:   []string{doctorThere},
		After: []string{"get the logs of all nodes, from ten minutes before"}})
)

// MoveLeaders has other servers take over what one leads, by these commands, or by all there are.
func MoveLeaders(name string, commands ...string) string {
	if commands == nil {
		commands = []string{"`nats stream cluster step-down STREAM`", "`nats consumer cluster step-down STREAM CONSUMER`", "`nats server cluster step-down`"}
	}
	return fmt.Sprintf("have other servers take over what %s leads, which stops nothing: `nats stream find --leader %s`; %s", name, Argument(name), strings.Join(commands, "; "))
}

// plainArgument is what a shell takes as it stands, or a path of Windows. noArgument would be taken for a flag, or end its command on a page.
var (
	plainArgument = regexp.MustCompile(`^([\w./=-]+|[A-Za-z]:\\[\w./\\ -]*)$`)
	noArgument    = regexp.MustCompile("^-|[`[:cntrl:]]")
)

// Argument is a name or a path as a shell takes it: MQTT's streams begin with a dollar sign, and any process or log can tell a path.
func Argument(name string) string {
	switch {
	case noArgument.MatchString(name):
		return "NAME"
	case plainArgument.MatchString(name):
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
