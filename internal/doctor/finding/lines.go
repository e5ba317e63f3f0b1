package finding

import "storebench/results"

// What lines of a log say by themselves.
var (
	JetStreamOff = plain("jetstream-off", results.Fail, "JetStream has turned itself off on this server: a Raft group could not write",
		"is the volume full? Since nats-server 2.9.16 this happens only then; the line before names the error: `df -h STORE_DIR`", beforeStart, "make room, then restart that server; give every stream max_bytes")
	MessagesLost = plain("messages-lost", results.Fail, "a stream ends before what its consumer had been given: messages are lost",
		"compare the stream with what its publishers had acknowledged, and publish again what is missing; a backup takes the place of the stream, and lacks what came since", "sync_interval: always for streams with one replica")
	ConsumersLost = plain("consumers-lost", results.Fail, "consumers were not loaded at a start: their files could not be used",
		"copy the stream's obs directory; one with replicas may have come back from the others: `nats consumer info STREAM CONSUMER`", "create those again that are gone or back at their beginning, with a start sequence from the application's own records; look for I/O errors in `dmesg`, and for a power loss before that start", NewConsumer)
	UnreadableMessages = plain("unreadable-messages", results.Fail, "stored messages cannot be read",
		"are other replicas current, and what is damaged? `nats stream info STREAM`; `storebench inspect STORE_DIR --deep`", copyAgain(itsMessages)...)
	ConsumersNotWritten = plain("consumers-not-written", results.Fail, "the state of consumers cannot be written",
		"on that server: no space, or errors? `df -h STORE_DIR`; `dmesg -T`", "consumers that lose their state deliver messages again")
	RecordTooLong = elsewhere(plain("record-too-long", results.Fail, "a stored message is larger than the 32 MiB that nats-server can read back, and what reads it stops there: nothing is damaged on the disk",
		"set max_payload to 32 MB or less; does a consumer stand still? Create it anew, from a sequence behind that message: `nats consumer info STREAM CONSUMER`", NewConsumer, "send large data in pieces, as an object store does (docs/known-defects.md: message-over-32-MB)"))
	Killed = plain("killed", results.Fail, "nats-server was ended from outside, or failed",
		"why? `systemctl status nats-server`; `journalctl -k`", "allow it more time to stop (TimeoutStopSec), or more memory with GOMEMLIMIT at 90 % of it")
	QuorumForced = plain("quorum-forced", results.Warn, "the quorum of Raft groups was lowered: by hand, or as servers that they needed were removed",
		"compare the replicas of these streams: what the missing servers alone had is lost", "add servers until each group has its replicas again")
	QueueFull = plain("queue-full", results.Fail, "queues within the server are full",
		"is the disk slow, or are the processors busy? `iostat -x 5`", "use a newer nats-server, whose queues are not limited like that")
	TemporaryStore = know(About{Name: "temporary-store", Status: results.Warn, What: "streams are stored in a temporary directory, and lost at the next reboot",
		Reason: "systems empty it when they start, and many delete old files there while they run", Source: "file-hierarchy(7), tmpfiles.d(5)",
		Now:   []string{"set store_dir in the jetstream block to a directory on a volume of its own"},
		After: []string{"before its next start, while it is stopped, move the old directory jetstream into that one"}})
	GroupRemoved = plain("group-removed", results.Warn, "the server removed a Raft group itself when it reset its stream, and misses its files",
		"wait until this replica is current: it is copied from its leader: `nats stream report`", "probe the server's health with js-server-only=true: on some versions a full check sets this off")
	RaftLogReset = elsewhere(plain("raft-log-reset", results.Warn, "replicas lacked entries, or had other entries than their leader, and copy their Raft log again",
		"does it become current, like the other replicas? Restart none of them until then: `nats stream report`", "if it stays behind, or this repeats: restart this server alone, while the others are current; which version is it? (docs/known-defects.md)"))
	MetaReset = plain("meta-reset", results.Warn, "this server threw away its log of the cluster's metadata, and takes it anew from the meta leader",
		"does it have all its streams and consumers again? `nats server report jetstream`; `nats stream report`", "the lines before it say why; nothing, if it does not repeat")
	NewReplica = elsewhere(plain("new-replica", results.Warn, "a replica has applied nothing yet: it is being filled from its leader",
		"does its lag become smaller? Then wait: `nats stream report`", "if it does not: restart that server while the other replicas are current"))
	EndedSilently = plain("ended-silently", results.Warn, "%s was restarted without having logged a stop",
		"was it OOMKilled, or did a probe fail? `kubectl describe pod POD`; `journalctl -k`", "more memory with GOMEMLIMIT at 90 % of it, if memory was the reason; the last lines before the end say what the server did")
	NotApplying = plain("not-applying", results.Fail, "",
		"are the other replicas current? Then restart that server alone: `nats stream report`", "which version of nats-server is it? A newer one may mend what stopped the group")
	APISilent = plain("api-silent", results.Warn, "JetStream did not answer in time, or was not available",
		"has the meta group a leader, and do most servers run? `nats server report jetstream`", "get the logs of all nodes, from ten minutes before: they say why")
	SlowRequest = plain("slow-request", results.Warn, "",
		"how many messages, subjects, consumers and deleted messages does the stream have? `nats stream info STREAM`", "fewer such requests; consumers that begin near the end of the stream, and with a narrow filter: each has to look for its messages")
	KilledInStart = plain("killed-in-start", results.Fail, "",
		"did its memory run out, or a probe fail? `kubectl describe pod POD`; `journalctl -u nats-server`", "allow the start more time and memory: each kill makes the next one longer")
	LongStart = plain("long-start", results.Warn, "",
		"let it finish, and give a startup probe more time than that: a kill makes the next start longer", "compare the stream's size with what the volume reads a second (storebench check); stop servers cleanly, so that they need not read every block")
	StreamOverrun = plain("stream-overrun", results.Warn, "publishers send faster than messages are stored, and over 10,000 wait",
		"do the publishers wait for acknowledgements? If not, let them, or slow them down", "if they do, it is the disk; on the stream's leader and its replicas: `iostat -x 5`")
	NotStarted = plain("not-started", results.Fail, "the server did not start",
		"mend what the line names", "start it again") // before 2.15.3 nats-server -t only parses, and passes settings that do not fit each other
	StillStarting = plain("still-starting", results.Inconclusive, "these lines end while the server starts, and do not show whether it came up",
		"get the lines that follow; those of a container that has ended need --previous: `kubectl logs POD -c nats --previous`; `journalctl -u nats-server`", "without a line \"Server is ready\" it was ended, or still reads its streams")
	JetStreamEnded = plain("jetstream-ended", results.Inconclusive, "JetStream ends on this server, and nothing shows that the server was to stop: it may have turned itself off",
		"get the lines before it, which say why: a full volume, a failed write, or a server that was removed from its cluster", "it stays off until the server is restarted")
	NoMetaLeader = plain("no-meta-leader", results.Inconclusive, "these lines end without a leader of the meta group, and JetStream does not work until there is one",
		"do most of the servers run, and do they reach each other? `nats server report jetstream`", "an election takes seconds: the lines that follow show whether it went well")
	StackAlone = plain("stack", results.Inconclusive, "this is a stack of nats-server without the line that says why: it crashed, or a single request did",
		"get the lines before it; does the server still run?", "look for its first functions in the issues of nats-server")
	OtherServer = plain("other-server", results.Inconclusive, "this is a log of NATS Streaming (STAN), which is another server, and not maintained any more",
		"name the log of nats-server itself", "JetStream takes the place of NATS Streaming")
	Outside    = plain("outside", results.Fail, "a program did not start, or ended", "", "")
	TestOutput = plain("test-output", results.Inconclusive, "this is the output of a test, or of a program with Go's race detector, and not the log of a server that somebody runs",
		"name the log of the server itself", "what failed stands in the line with FAIL, or behind DATA RACE")
	Elections = plain("elections", results.Warn, "this server asks for votes again and again: no leader is elected, and nothing is stored or delivered meanwhile",
		"do the servers with the other replicas run, and reach each other? `nats server list`", "is one of them busy, or its disk slow? Get the logs of all nodes, from ten minutes before")
	GroupBehind = plain("group-behind", results.Inconclusive, "debug lines show replicas that are not current, or are being caught up, and not whether that ends",
		"restart nothing, and compare all replicas: do they become current, and have they a leader? `nats stream report`; `nats consumer report STREAM`", "get the logs of all nodes, from ten minutes before")
	Offline = plain("offline", results.Fail, "streams or consumers are offline, as a newer nats-server made them",
		"start the newer version again, and delete nothing", "before a downgrade: `storebench inspect STORE_DIR --rehearse --nats-server PROGRAM`")
	DuplicateName = elsewhere(plain("duplicate-name", results.Fail, "two servers have one name, and refuse each other, or JetStream takes them for one",
		"give the one that was added last a server_name of its own, and restart it; a change of name deletes its streams and consumers with one replica: `nats server list`", "in Kubernetes: the pod's name, behind the cluster's where several clusters are joined"))
	RemovedFromCluster = plain("removed-from-cluster", results.Fail, "the server was removed from the cluster, and JetStream is off there",
		"was that on purpose (nats server cluster peer-remove)? Copy its store before you restart it: it then deletes its streams, and streams and consumers with one replica were made anew elsewhere, empty", "to have it back, restart it 5 minutes or more after its removal; are all streams back at their number of replicas? `nats stream report`")
	ApplyFailed = plain("apply-failed", results.Warn, "a replica could not apply what its group had agreed on",
		"is it current? Then the server has set it right: `nats stream report`", "if it repeats: which version of nats-server is it? (docs/known-defects.md)")
	ReplicaReset = plain("replica-reset", results.Warn, "replicas drop their Raft state, and catch up from their leader",
		"wait until they are current, and restart nothing meanwhile; as a rule they keep what they had stored: have all the same messages then? `nats stream report`", "if it repeats: which version of nats-server is it? (docs/known-defects.md)")
	SnapshotMissing = elsewhere(plain("snapshot-missing", results.Warn, "leaders have no snapshot for a follower that needs one, so they step down",
		"which replica is not current? `nats stream report`; `nats consumer report STREAM`", "back the stream up, and use a newer nats-server; if a stream's replica stays behind, have it copied from one that has all (docs/on-call.md, Repairs)"))
	CleanUpLate = elsewhere(plain("clean-up-late", results.Warn, "consumers that nobody uses are not removed in time: the meta leader is overloaded, or there is none",
		"who creates that many, and is there a meta leader? `nats server report jetstream`", "fewer short-lived consumers, or a longer inactive_threshold"))
	NoCluster = elsewhere(plain("no-cluster", results.Warn, "has reached no other server of its cluster since its start{why}",
		"do the others run, and do the routes in nats.conf lead to them? `nats server list`", "lines that follow may show that it joined: \"Route connection created\""))
	ServerAway = know(About{Name: "server-away", Status: results.Warn, Elsewhere: true, What: "another server of the cluster is down",
		Now: []string{
			"how does its log end? Restart no other server until it is back: `nats server list`",
			"start it again, with its name and its store",
		},
		After: []string{"if it is meant to stay away, take it out of the routes, and out of JetStream, which makes its streams and consumers with one replica anew, empty: `nats server cluster peer-remove NAME`"}})
	Renamed = elsewhere(plain("renamed", results.Warn, "%s is %o under a new name: JetStream takes it for a new server, and misses the old one",
		"was server_name changed, or does it follow the host's name? Is the old one listed as offline? `nats server report jetstream`",
		"give it its old name again, and rename no other server: groups wait for the old names, and each change deletes the server's streams and consumers with one replica",
		"then remove the name that it had in between, which still counts for the majority: `nats server cluster peer-remove NAME # system account`"))
	OlderCopy = plain("older-copy", results.Warn, "replicas that stopped together started with different messages, so some lag, or are an older copy",
		"copy the store of %s now: it alone may have the others; then compare the replicas: `nats stream info STREAM`", "where most replicas are the older ones, what they lack is lost: publish it again from that copy")
	WithoutJetStream = plain("without-jetstream", results.Warn, "%s started without JetStream, and had it before: its replicas are missing",
		"was that meant? Restart no other server until you know: `nats server report jetstream`", "put the jetstream block back into its nats.conf, with the same store_dir, and restart it")
	MixedDomains = elsewhere(plain("mixed-domains", results.Warn, "servers of one cluster have different JetStream domains",
		"compare jetstream.domain in their configurations: a request to a domain is answered only by servers that have it",
		"give all of them the same one, and restart those that change, one at a time"))
	GatewayWaits = elsewhere(plain("gateway-waits", results.Warn, "a gateway to another cluster got a connection, but its handshake does not end",
		"is that cluster connected? `nats server report gateways`", "see that the address which it advertises leads to its gateway port from here, and not to a proxy without a server"))
	PeerSilent = elsewhere(plain("peer-silent", results.Warn, "another server did not say within 4 s how its streams are: it is slow, or away",
		"which one is it? `nats server list`", "look in its log"))
	NoRoom = elsewhere(plain("no-room", results.Warn, "a stream, a consumer or an account asks for more than the servers may still promise",
		"what is reserved, and how much may be stored? max_bytes counts in full, also of empty streams: `nats server report jetstream`", "raise max_file_store (or max_ha_assets) if the volume has room, lower max_bytes of streams (which deletes what is above it), or add servers"))
	BackupFailed = elsewhere(plain("backup-failed", results.Warn, "a backup of a stream, or its restore, did not get to its end",
		"make it anew, and look at its end: `nats stream backup STREAM DIRECTORY`", "the reason stands in the line"))
	SourceFailed = elsewhere(plain("source-failed", results.Warn, "a stream does not get the messages of the stream that it mirrors or has as a source",
		"does its lag become smaller? After a restart it begins anew by itself: `nats stream info STREAM`", "if it does not: is the other stream there, may this account reach it, and is $JS.FC.> imported?"))

	TooOld = plain("too-old", results.Inconclusive, "this is a log of nats-server before 2.10, of which storebench knows too little to say that all is well",
		"upgrade: no release before 2.10 is maintained, and many of their defects lose data", "nats-server 2.10 reads the stores of 2.9; back them up first")
	NotUnderstood = plain("not-understood", results.Inconclusive, "nats-server warned of something that storebench does not know",
		"read the lines themselves: `grep -E 'WRN|ERR|FTL' FILE`", "a newer storebench may know them")
)
