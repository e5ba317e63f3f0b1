package logs

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
)

// signal is the category of a log line that the rules work with. The values name the rows of the verbose
// table.
type signal string

const (
	noSignal signal = ""

	stateWrite    signal = "WriteFullState"
	storeLock     signal = "store lock held"
	metaSnapshot  signal = "meta snapshot"
	metaLockWait  signal = "meta snapshot: lock wait"
	metaEncode    signal = "meta snapshot: encoding"
	metaOversized signal = "meta snapshot: many assets"

	raftWait    signal = "slow $NRG handler"
	usageWait   signal = "slow usage update"  // only takes the JetStream lock
	createWait  signal = "slow create/delete" // ends in writes of a Raft group's files
	requestWait signal = "slow request"
	publishWait signal = "slow publish" // only appends to a queue
	clientLoop  signal = "slow client readloop"
	routeLoop   signal = "slow route readloop"

	streamLag    signal = "message lag"
	acksAhead    signal = "acks past stream end"
	pending      signal = "append entries pending"
	overrun      signal = "backlog overrun"
	apiBacklog   signal = "API unavailable"
	noQuorum     signal = "no quorum"
	leaderless   signal = "no meta leader"
	metaAwaited  signal = "waiting for a meta leader"
	healthFailed signal = "health check failed"
	notCurrent   signal = "not current"
	catchupFail  signal = "catch-up failed"
	catchingUp   signal = "catching up"
	probeBehind  signal = "unhealthy during catch-up"
	catchupDone  signal = "catch-up complete"
	catchupLong  signal = "long catch-up"
	inMemory     signal = "memory Raft group"
	raftRetry    signal = "Raft catch-up retried"
	replicaReset signal = "replica reset"
	routeStalled signal = "route stalled"
	routeReset   signal = "route reset"
	slowClient   signal = "slow consumer"
	slowStart    signal = "slow start"

	writeFailed     signal = "write failed"
	storeError      signal = "store error"
	disabled        signal = "JetStream disabled"
	raftFileMissing signal = "Raft group file missing"
	indexDamaged    signal = "index damaged"
	indexOutdated   signal = "index outdated"
	messagesLost    signal = "messages lost"
	notLoaded       signal = "not loaded"
	rejected        signal = "asset rejected"
	orphaned        signal = "orphan deleted"
	crashed         signal = "crash"
	panicked        signal = "panic"
	stackRead       signal = "stack of a panic"
	storeInStack    signal = "panic in the store"
	fatal           signal = "fatal error"
	kernelError     signal = "kernel I/O error"
	blockedInIO     signal = "blocked in I/O"

	accountsOverFile   signal = "accounts exceed max_file_store"
	accountsOverMemory signal = "accounts exceed max_memory_store"
)

// faultSignal returns the signal of lines with the given fault.
func faultSignal(f serverlog.Fault) signal { return signal("error: " + f) }

// kindSignals maps the kinds of log line that need no further classification to their signals.
var kindSignals = map[serverlog.Kind]signal{
	serverlog.StateWriteSlow: stateWrite, serverlog.StoreWorkSlow: storeLock, serverlog.StreamLag: streamLag,
	serverlog.AcksPastEnd: acksAhead, serverlog.AppendsPending: pending, serverlog.RaftOverrun: overrun,
	serverlog.IngestDropped: overrun, serverlog.APIUnavailable: apiBacklog, serverlog.NoQuorum: noQuorum,
	serverlog.HealthcheckFailed: healthFailed, serverlog.NotCurrent: notCurrent, serverlog.CatchupFailed: catchupFail,
	serverlog.RaftCatchupFailed: raftRetry, serverlog.ReplicaReset: replicaReset, serverlog.ProducerStalled: slowClient,
	serverlog.WriteError: writeFailed, serverlog.StoreError: storeError, serverlog.OutOfResources: disabled,
	serverlog.StateDamaged: indexOutdated, serverlog.StateOutdated: indexOutdated, serverlog.MessagesLost: messagesLost,
	serverlog.RestoreFailed: notLoaded, serverlog.DataDamaged: notLoaded, serverlog.Orphaned: orphaned, serverlog.Panic: crashed,
	serverlog.UnitFailed: crashed, serverlog.Died: fatal, serverlog.MetaLeaderAwaited: metaAwaited,
	serverlog.KernelIOError: kernelError, serverlog.KernelHungTask: blockedInIO, serverlog.CatchupDone: catchupDone,
}

// handledByRules reports whether lines with this signal are left to the rules instead of being listed as warnings.
func (s signal) handledByRules() bool {
	switch s {
	case noSignal, slowClient, raftRetry, routeReset, indexOutdated, catchupDone, probeBehind:
		return false
	}
	return true
}

// Thresholds for single lines.
const (
	longOperation = time.Minute // nats-server's own threshold for slow store operations
	manyAssets    = 10_000      // streams and consumers; ten times the limit of nats audit
	smallSnapshot = 256 << 10   // compressed bytes that any CPU encodes in milliseconds
)

var (
	createRequest  = regexp.MustCompile(`^\$JS\.API\.(?:STREAM|CONSUMER)\.(?:CREATE|DURABLE\.CREATE|UPDATE|DELETE)\.`)
	encodingTimes  = regexp.MustCompile(`marshal: ([\d.]+s), s2: ([\d.]+s)`)
	assetGroupFile = regexp.MustCompile(`[/\\]_js_[/\\]([SC]-R\d+[FM]-\w+)`)
	longSyscall    = regexp.MustCompile(`\[syscall, \d+ minutes`)
	fileSyscall    = regexp.MustCompile(`^syscall\.(?i:fsync|fdatasync|pwrite|pread|renameat|unlinkat|openat)\(`)
	// storeNotOpened matches the failures to open a store. A stream with a leading dot is being deleted.
	storeNotOpened = regexp.MustCompile(`\(10(?:077|104)\)|error creating store| > [^.]\S*' could not be recovered`)
	// otherReason matches the reasons for a failed start, restore or creation that lie in a configuration or a version.
	otherReason = regexp.MustCompile(`unknown field|can ?not unmarshal|Detected unsupported|invalid (?:subject|stream)|subjects overlap|already (?:in use|exists|enabled)|` +
		`maximum [a-z ]+ reached|non-clustered mode|cluster requires |system account|TPM options|\(10(?:014|052|059|10[0-35-9]|1[1-9]\d)\)`)
	// replicaBehind matches the health checks that fail until a replica has caught up. Older versions give no reason.
	replicaBehind = regexp.MustCompile(`catching up|group node unhealthy|' is not current"`)
	// groupFile matches what a memory group also keeps on disk: its term, vote, peers and snapshots.
	groupFile = regexp.MustCompile(`[/\\]|Filestore|\$NRG\.V\.|(?:[Ww]riting|persist) (?:term|peer)|(?:reading|install) snapshot|Snapshot `)
)

// signalOf returns the signal of e. It may replace e.Subject with the name that the signal is counted by.
func (s *segment) signalOf(e *serverlog.Event) signal {
	problem := e.Storage() || e.Kind == serverlog.StoreError
	mayNameMemoryGroup := problem && strings.Contains(e.Text, "M-") // much faster than the regular expression
	if mayNameMemoryGroup && diagnosis.MemoryGroup.MatchString(e.Text) && !groupFile.MatchString(e.Text) {
		if e.Kind == serverlog.RaftCatchupFailed { // routine after a restart
			return noSignal
		} else if e.Fault == serverlog.StoreLimit {
			return faultSignal(serverlog.MemoryLimit)
		} else if e.Fault == "" || e.Fault == serverlog.Corrupt {
			return inMemory
		}
	}
	if e.Fault != "" {
		return classifyFault(e)
	}
	if !s.stopped.IsZero() && !e.At.Before(s.stopped) && slices.Contains(shutdownNoise, e.Kind) {
		return noSignal
	}
	switch e.Kind {
	case serverlog.MetaSnapshotSlow, serverlog.MetaSnapshotBuildSlow:
		return classifySnapshot(e)
	case serverlog.SubscriptionSlow:
		return classifySubscription(e.Subject)
	case serverlog.ReadLoopSlow:
		if strings.Contains(e.Subject, "cid:") {
			return clientLoop
		} else if e.OnRoute() {
			return routeLoop
		}
		return requestWait
	case serverlog.SlowConsumer:
		if !e.OnRoute() {
			return slowClient
		}
		e.Subject = ""
		return routeStalled
	case serverlog.RouteClosed:
		return classifyClosedRoute(e)
	case serverlog.CatchupDone:
		if e.Took >= longOperation {
			return catchupLong
		}
	case serverlog.StreamRestored, serverlog.JetStreamStarted:
		if e.Took >= longOperation {
			return slowStart
		}
	case serverlog.RestoreFailed, serverlog.StoreError, serverlog.HealthcheckFailed, serverlog.Died:
		return classifyFailure(e)
	case serverlog.Stack:
		if strings.HasPrefix(e.Text, "goroutine ") {
			s.inLongSyscall = longSyscall.MatchString(e.Text)
		} else if s.inLongSyscall && fileSyscall.MatchString(e.Text) {
			s.inLongSyscall = false
			return blockedInIO
		}
	}
	return kindSignals[e.Kind]
}

// shutdownNoise are the kinds that are normal while a server shuts down.
var shutdownNoise = []serverlog.Kind{
	serverlog.HealthcheckFailed, serverlog.NotCurrent, serverlog.MetaLeaderAwaited, serverlog.NoQuorum, serverlog.RouteClosed, serverlog.CatchupFailed, serverlog.APIUnavailable,
}

// classifyFailure returns the signal of a failure without a Fault. Storage stays a suspect unless the reason is known.
func classifyFailure(e *serverlog.Event) signal {
	explained := otherReason.MatchString(e.Text)
	switch {
	case storeNotOpened.MatchString(e.Text):
		return notLoaded
	case strings.Contains(e.Text, " write error: "):
		return writeFailed
	case explained && e.Kind == serverlog.RestoreFailed:
		return rejected
	case explained && e.Kind == serverlog.StoreError:
		return noSignal
	case !explained && strings.Contains(e.Text, "Can't start JetStream"):
		return notLoaded
	}
	return kindSignals[e.Kind]
}

// classifyFault returns the signal of a line that has a Fault.
func classifyFault(e *serverlog.Event) signal {
	enablingAccounts := strings.Contains(e.Text, "Error enabling jetstream on configured accounts: insufficient")
	switch {
	case enablingAccounts && e.Fault == serverlog.MemoryLimit:
		return accountsOverMemory
	case enablingAccounts:
		return accountsOverFile
	case e.Fault == serverlog.Corrupt && e.Kind == serverlog.StateDamaged:
		return indexDamaged
	case e.Fault == serverlog.NoSpace && e.Kind == serverlog.OutOfResources:
		return disabled
	case e.Fault == serverlog.Missing:
		if m := assetGroupFile.FindStringSubmatch(e.Text); m != nil && !diagnosis.IsTemporary(storeDirIn(e.Text)) {
			e.Subject = m[1]
			return raftFileMissing
		}
	}
	return faultSignal(e.Fault)
}

// classifySnapshot returns the signal of a slow meta snapshot: lock wait, encoding or size. Up to v2.12.4
// the build time includes the wait for the JetStream lock, which is held while a new Raft group's files
// are written.
func classifySnapshot(e *serverlog.Event) signal {
	var work time.Duration
	m := encodingTimes.FindStringSubmatch(e.Text)
	if m != nil {
		marshal, _ := time.ParseDuration(m[1])
		compress, _ := time.ParseDuration(m[2])
		work = marshal + compress
	}
	mostlyWaited := m != nil && work < e.Took/2
	switch {
	case mostlyWaited && !strings.Contains(e.Text, " generation ") && e.Count < manyAssets:
		return metaLockWait
	case e.Count >= manyAssets || m != nil && e.Bytes >= smallSnapshot:
		return metaOversized
	case m != nil:
		return metaEncode
	}
	return metaSnapshot
}

// classifySubscription returns the signal of a slow internal subscription on subject.
func classifySubscription(subject string) signal {
	switch {
	case strings.HasPrefix(subject, "$NRG."):
		return raftWait
	case strings.HasPrefix(subject, "$JSC.ARU."):
		return usageWait
	case createRequest.MatchString(subject):
		return createWait
	case isMessageSubject(subject):
		return publishWait
	}
	return requestWait
}

// isMessageSubject reports whether subject is an application's, including those of KV and object stores.
func isMessageSubject(subject string) bool {
	userSubject := subject != "" && subject[0] != '$' && subject[0] != '_'
	return userSubject || strings.HasPrefix(subject, "$KV.") || strings.HasPrefix(subject, "$O.")
}

// classifyClosedRoute returns the signal for the reason a route was closed. It sets e.Subject to the
// peer's name, if the line has it.
func classifyClosedRoute(e *serverlog.Event) signal {
	var sig signal
	switch reason, _, _ := strings.Cut(e.Subject, " ("); reason {
	case "Stale Connection", "Slow Consumer", "Write Deadline":
		sig = routeStalled
	case "Read Error", "Write Error":
		sig = routeReset
	default:
		return noSignal
	}
	_, peer, _ := strings.Cut(e.Text, "Remote: ")
	e.Subject, _, _ = strings.Cut(peer, ",")
	return sig
}

// maxSubjects is the number of stream, consumer or peer names that a tally keeps.
const maxSubjects = 4

// tally summarizes the lines of a signal.
type tally struct {
	count       int64
	first, last time.Time
	began       time.Time     // start of the earliest operation
	took        time.Duration // maximum
	bytes       int64         // of the example
	peak        int64         // maximum Event.Count
	example     string
	subjects    []string // at most maxSubjects; never message subjects
}

func (t *tally) add(e *serverlog.Event) {
	line := tally{count: 1, first: e.At, last: e.At, took: e.Took, bytes: e.Bytes, peak: e.Count, began: e.At.Add(-e.Took)}
	if t.prefers(&line) {
		line.example = redact(e.Text)
	}
	t.merge(&line)
	hasSubject := e.Subject != "" && e.Kind != serverlog.SubscriptionSlow
	if hasSubject && len(t.subjects) < maxSubjects && !slices.Contains(t.subjects, e.Subject) {
		t.subjects = append(t.subjects, truncate(e.Subject))
	}
}

// prefers reports whether o has a better example: the slowest line, and of equals the earliest.
func (t *tally) prefers(o *tally) bool {
	return t.count == 0 || cmp.Or(cmp.Compare(o.took, t.took), t.first.Compare(o.first)) > 0
}

func (t *tally) merge(o *tally) {
	if o.count == 0 {
		return
	}
	if t.prefers(o) {
		t.example = o.example
		t.took = o.took
		t.bytes = o.bytes
	}
	t.peak = max(t.peak, o.peak)
	t.began = earliest(t.began, o.began)
	t.count += o.count
	t.first, t.last = earliest(t.first, o.first), latest(t.last, o.last)
	for _, s := range o.subjects {
		if len(t.subjects) < maxSubjects && !slices.Contains(t.subjects, s) {
			t.subjects = append(t.subjects, s)
		}
	}
}

func (t *tally) span() time.Duration { return t.last.Sub(t.first) }
