package serverlog

import "strings"

// Kind classifies a line. The values appear in result files.
type Kind string

// Other is the kind of a line that no rule matches.
const Other Kind = "other"

// Slow operations. Unless noted, Subject is a store, a Raft group, "ACCOUNT > STREAM" or
// "ACCOUNT > STREAM > CONSUMER". The logging thresholds are those of v2.15.
const (
	StateWriteSlow        Kind = "state-write-slow"         // WriteFullState took over 1 min; Took, Bytes
	StoreWorkSlow         Kind = "store-work-slow"          // applying limits held a store's lock for over 1 min; Took
	MetaSnapshotSlow      Kind = "meta-snapshot-slow"       // over 2 s, including the write; Took, Count of assets
	MetaSnapshotBuildSlow Kind = "meta-snapshot-build-slow" // without the write; Took, Count of assets, compressed Bytes
	SubscriptionSlow      Kind = "subscription-slow"        // a handler took over 2 s; Subject of the message, Took
	ReadLoopSlow          Kind = "read-loop-slow"           // over 2 s; Subject is the connection, Took
)

// Symptoms of slow storage, which CPU contention and network faults can also cause.
const (
	StreamLag         Kind = "stream-lag"          // over 10,000 proposed messages are not applied
	AcksPastEnd       Kind = "acks-past-end"       // acks for messages that the local replica lacks; Count of them
	AppendsPending    Kind = "appends-pending"     // Count of cached Raft entries, Bytes
	RaftOverrun       Kind = "raft-overrun"        // a leader stepped down or a follower paused because of its backlog
	IngestDropped     Kind = "ingest-dropped"      // a stream's inbound queue overflowed
	APIUnavailable    Kind = "api-unavailable"     // JetStream API requests were dropped, queued or not answered
	NoQuorum          Kind = "no-quorum"           // repeated while it lasts
	HealthcheckFailed Kind = "healthcheck-failed"  // /healthz returned an error
	NotCurrent        Kind = "not-current"         // a replica or the meta layer is behind
	MetaLeaderAwaited Kind = "meta-leader-awaited" // repeated until the server reaches a meta leader
	CatchupDone       Kind = "catchup-done"        // Took, since v2.11
	CatchupFailed     Kind = "catchup-failed"      // a stream's catch-up stalled or failed, or the stream was reset
	RaftCatchupFailed Kind = "raft-catchup-failed"
	ReplicaReset      Kind = "replica-reset" // a replica discards its Raft state and fetches it again
	SlowConsumer      Kind = "slow-consumer" // Subject is the connection, Took the write deadline
	ProducerStalled   Kind = "producer-stalled"
	RouteCreated      Kind = "route-created"
	RouteClosed       Kind = "route-closed"      // Subject is the reason, such as "Stale Connection"
	RouteDialFailed   Kind = "route-dial-failed" // Count of attempts
)

// Storage failures. Event.Fault holds the reason.
const (
	WriteError     Kind = "write-error"
	StoreError     Kind = "store-error"      // another operation of a store or a Raft group failed
	OutOfResources Kind = "out-of-resources" // JetStream disables itself
	LimitReached   Kind = "limit-reached"    // a server or account limit
	DataDamaged    Kind = "data-damaged"     // blocks or a Raft log could not be read
	StateDamaged   Kind = "state-damaged"    // an index, which the server rebuilds from the blocks
	StateOutdated  Kind = "state-outdated"   // an index is older than its blocks, as after a kill
	MessagesLost   Kind = "messages-lost"    // at startup, a stream ends before its consumer's position; Count
	RestoreFailed  Kind = "restore-failed"   // a stream or consumer was not loaded
	Orphaned       Kind = "orphaned"         // a stream is deleted because the meta group does not know it
	TemporaryStore Kind = "temporary-store"
)

// Server startup, leadership and shutdown.
const (
	Starting         Kind = "starting"
	Version          Kind = "version"         // Subject, such as "2.15.2"
	ServerName       Kind = "server-name"     // Subject
	StoreDirectory   Kind = "store-directory" // Subject
	Bootstrapping    Kind = "bootstrapping"   // the server found no _meta_ state
	Recovering       Kind = "recovering"      // the server found _meta_ state
	RestoreStarting  Kind = "restore-starting"
	StreamRestored   Kind = "stream-restored"   // Took, Count of messages
	JetStreamStarted Kind = "jetstream-started" // Took
	Ready            Kind = "ready"
	MetaLeader       Kind = "meta-leader"
	MetaLeaderNone   Kind = "meta-leader-none"
	GroupLeader      Kind = "group-leader"  // the server now leads a stream or consumer, which may be new; Subject
	StopSignal       Kind = "stop-signal"   // SIGTERM or SIGINT; a server in lame duck mode ignores the former
	LameDuck         Kind = "lame-duck"     // the server hands over its leaders and clients, and then shuts down
	ShuttingDown     Kind = "shutting-down" // the server begins to close its stores
	Exiting          Kind = "exiting"       // the shutdown is complete
	Died             Kind = "died"          // a fatal log line or a configuration error
	Panic            Kind = "panic"         // the first line of a Go panic or runtime error
	Stack            Kind = "stack"         // a line of its stack trace; Subject is a function of nats-server
	UnitFailed       Kind = "unit-failed"   // reported by systemd or the kernel; Subject is the reason, such as "oom-kill"
	UnitRestarted    Kind = "unit-restarted"
)

// Kernel messages, as found in the systemd journal.
const (
	KernelIOError  Kind = "kernel-io-error"  // on any device of the machine
	KernelHungTask Kind = "kernel-hung-task" // a nats-server thread was in uninterruptible sleep for minutes
)

// Storage reports whether the line concerns storage or is a symptom that slow storage can cause.
func (e Event) Storage() bool {
	switch e.Kind {
	case StateWriteSlow, StoreWorkSlow, MetaSnapshotSlow, MetaSnapshotBuildSlow, SubscriptionSlow, ReadLoopSlow,
		AcksPastEnd, ReplicaReset, StateDamaged, StateOutdated:
		return true
	case SlowConsumer:
		return e.OnRoute() // the peer may be waiting for its disk
	}
	return e.Severe()
}

// Severe reports whether the line is a storage event that shows a failure or a backlog, regardless of Took.
func (e Event) Severe() bool {
	switch e.Kind {
	case StreamLag, AppendsPending, RaftOverrun, IngestDropped, APIUnavailable, NoQuorum, CatchupFailed, RaftCatchupFailed,
		WriteError, OutOfResources, LimitReached, DataDamaged, MessagesLost, RestoreFailed:
		return true
	}
	return e.Fault != ""
}

// IsShutdown reports whether the kind is a step of an orderly shutdown.
func (k Kind) IsShutdown() bool {
	return k == StopSignal || k == LameDuck || k == ShuttingDown || k == Exiting
}

// OnRoute reports whether Subject is a connection to another server of the cluster.
func (e Event) OnRoute() bool { return strings.Contains(e.Subject, "rid:") }
