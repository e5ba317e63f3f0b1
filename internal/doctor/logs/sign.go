package logs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results/measure"
)

// sign is what a line is a sign of: its kind, or one of those below, which the text
// of several kinds may hold.
type sign = serverlog.Kind

// Signs that no kind tells.
const (
	ioError     sign = "errno: input/output error"
	readOnly    sign = "errno: read-only file system"
	noSpace     sign = "errno: no space left on device"
	overQuota   sign = "errno: disk quota exceeded"
	denied      sign = "errno: permission denied"
	gone        sign = "errno: no such file or directory"
	staleHandle sign = "errno: stale file handle"
	tooManyOpen sign = "errno: too many open files"
	ownMistake  sign = "nats-server: an error of its own" // taken for one of a write

	raftSlow   sign = "subscription-slow: $NRG" // of SubscriptionSlow those of Raft
	lockWait   sign = "meta-snapshot: waited"   // of MetaSnapshotBuildSlow those that waited
	routeSlow  sign = "slow-consumer: route"    // of SlowConsumer those between servers
	clientSlow sign = "slow-consumer: client"
	routeLost  sign = "route-closed: lost" // of RouteClosed those that nobody asked for
	routeLeft  sign = "route-closed: left" // those that the other server closed, as when it ends
	routePeer  sign = "route-closed: to"   // the same by the server on the other side

	freeSlow    sign = "subscription-slow: stream" // of SubscriptionSlow those that wait for nothing
	usageSlow   sign = "subscription-slow: usage"  // those that do next to nothing but take JetStream's lock
	makeSlow    sign = "subscription-slow: make"   // those that make, change or delete a stream or consumer
	marshalSlow sign = "meta-snapshot: encoded"    // of MetaSnapshotBuildSlow those that took long to encode little
	clientLoop  sign = "read-loop-slow: client"    // of ReadLoopSlow those that serve a client

	cutOff     sign = "connection: cut off and back" // of those between servers
	metaReset  sign = "raft-log-reset: _meta_"       // of RaftLogReset that of the cluster's metadata
	leaderless sign = "meta-leader-none: for long"   // of MetaLeaderNone those that no hand-over explains
)

// Signs of lines that are no warning about storage by themselves.
const (
	notUnderstood sign = "not understood"                  // a warning, or worse, that no rule knows
	tooOld        sign = "before 2.10"                     // what only older servers write, or say of themselves
	unreachable   sign = "not-storage: no route to server" // of NotStorage those that tell it
	standsStill   sign = "health-behind: stands still"     // of HealthBehind those of a group that applies nothing
	slowRestore   sign = "stream-restored: slow"           // of StreamRestored those that took longRestore
	anotherLife   sign = "another-process"                 // the first line of a process behind another one's
	streaming     sign = "NATS Streaming"                  // a line of that server
	recordTooLong sign = "data-damaged: record too long"   // of DataDamaged those of a record that is whole, and over the server's limit
	notReadBack   sign = "data-damaged: not read back"     // of DataDamaged those of a consumer that gets no message
	groupBehind   sign = "debug: a group is behind"        // what only debuggers are told of replicas
	emptyLog      sign = "debug: a group's log is empty"   // of groupBehind those of a replica that has nothing
	notRecovered  sign = "healthcheck-failed: not loaded"  // of HealthcheckFailed those of streams that a start could not load
	sideIndex     sign = "state-outdated: another index"   // of StateOutdated those of TTLs, schedules and sources
	noOrigin      sign = "source-failed: no such stream"   // of SourceFailed those whose other stream is not there
	hubLeft       sign = "hub closed the connection"
	loginWaited   sign = "login-waited" // of ReadLoopSlow those of a connection whose login was refused
)

// longRestore is after how long a stream that is restored is worth a word: its server is away meanwhile.
const longRestore = time.Minute

// tooLong says whether a record that the server takes for damaged ends within its block, and is only longer than the server
// reads (rlBadThresh in nats-server's filestore.go).
func tooLong(text string) bool {
	var at, length, block int64
	_, sizes, _ := strings.Cut(text, " index ")
	n, _ := fmt.Sscanf(sizes, "%d rl %d lbuf %d", &at, &length, &block)
	return n == 3 && length > 32<<20 && at+length <= block
}

// headAlone finds what is left of a line that was cut off before it said anything.
var headAlone = regexp.MustCompile(`^(?:(?:RAFT|Filestore)(?: \[[^\]]*\]?)?)?$`)

// errnos are how operating systems word what they refuse.
var errnos = []struct {
	text string
	sign sign
}{
	{"input/output error", ioError},
	{"read-only file system", readOnly},
	{"no space left on device", noSpace},
	{"not enough space on the disk", noSpace},
	{"disk quota exceeded", overQuota},
	{"permission denied", denied},
	{"operation not permitted", denied},
	{"no such file or directory", gone},
	{"stale NFS file handle", staleHandle},
	{"stale file handle", staleHandle},
	{"too many open files", tooManyOpen},
}

var errnoSieve = func() *serverlog.Sieve {
	var words []string
	for _, errno := range errnos {
		words = append(words, errno.text)
	}
	return serverlog.NewSieve(words...)
}()

// notFiles are kinds whose text names errors that no file system made.
var notFiles = map[serverlog.Kind]bool{
	serverlog.ListenFailed: true, serverlog.AddressInUse: true, serverlog.StartFailed: true, serverlog.RouteClosed: true,
	serverlog.SlowConsumer: true, serverlog.SubscriptionSlow: true, serverlog.NotStorage: true,
}

// signsOf are those of a line besides its kind.
func signsOf(e serverlog.Event) (signs []sign) {
	if e.Kind == serverlog.Version && natsfs.TooOld(e.Subject) || e.Until != "" && natsfs.TooOld(e.Until) {
		signs = append(signs, tooOld)
	}
	if s := sortOf(e); s != "" {
		signs = append(signs, s)
	}
	if s := errorOf(e); s != "" {
		signs = append(signs, s)
	} else if e.Kind == serverlog.Other && e.Level >= serverlog.Warning && !headAlone.MatchString(e.Text) {
		signs = append(signs, notUnderstood)
	}
	return signs
}

// sortOf tells lines of one kind apart; it is empty where the kind says all.
func sortOf(e serverlog.Event) sign {
	switch k := e.Kind; {
	case k == serverlog.Other && strings.HasPrefix(e.Text, "STREAM: "):
		return streaming
	case k == serverlog.Other && strings.Contains(e.Text, "Leafnode connection closed: Client Closed") && ofHub.MatchString(e.Text):
		return hubLeft
	case k == serverlog.NotStorage && strings.HasPrefix(e.Text, noRoute):
		return unreachable
	case k == serverlog.HealthcheckFailed && strings.Contains(e.Text, "could not be recovered") && !strings.Contains(e.Text, " > ."): // a dot marks what is being deleted
		return notRecovered
	case k == serverlog.StateOutdated && strings.Contains(e.Text, " scan (seq "):
		return sideIndex
	case k == serverlog.RaftLogReset && e.Subject == "_meta_":
		return metaReset
	case k == serverlog.DataDamaged && strings.HasPrefix(e.Text, "Received an error looking up message"):
		return notReadBack
	case k == serverlog.SourceFailed && strings.Contains(e.Text, "stream not found"):
		return noOrigin
	case k == serverlog.StreamRestored && e.Took >= longRestore:
		return slowRestore
	case k == serverlog.SubscriptionSlow && strings.HasPrefix(e.Subject, "$NRG."):
		return raftSlow
	case k == serverlog.SubscriptionSlow && strings.HasPrefix(e.Subject, "$JSC.ARU."):
		return usageSlow
	case k == serverlog.SubscriptionSlow && makes.MatchString(e.Subject):
		return makeSlow
	case k == serverlog.SubscriptionSlow && ofStream.MatchString(e.Subject):
		return freeSlow
	case k == serverlog.ReadLoopSlow && ofClient.MatchString(e.Subject):
		return clientLoop
	case k == serverlog.MetaSnapshotBuildSlow:
		return sortOfSnapshot(e)
	case k == serverlog.SlowConsumer && e.Storage():
		return routeSlow
	case k == serverlog.SlowConsumer:
		return clientSlow
	case k == serverlog.RouteClosed && lostRoutes.MatchString(e.Subject):
		return routeLost
	case k == serverlog.RouteClosed && e.Subject == "Client Closed":
		return routeLeft
	}
	return ""
}

// errorOf is the sign of the error at which work on a file failed; empty where a line tells of none.
func errorOf(e serverlog.Event) sign {
	switch {
	case slices.Contains(writes[failed:], e.Kind) && strings.Contains(e.Text, "sequence does not match store"):
		return "" // all that is logged where a flush in the background failed, as on a full volume
	case slices.Contains(writes[failed:], e.Kind) && (isOwnError(e.Text) || serverlog.OwnReason(e.Text)):
		return ownMistake
	case e.Level < serverlog.Warning && e.Level != serverlog.Unknown && e.Kind != serverlog.Panic, notFiles[e.Kind]:
		return ""
	case (e.Kind == serverlog.Other || e.Kind == serverlog.Panic) && !aboutFiles(e.Text):
		return ""
	}
	_, errno := errnoOf(e.Text)
	if e.Kind == serverlog.Died && !aboutFiles(e.Text) && (errno == denied || errno == gone || errno == readOnly) {
		return "" // a server also ends for its pid file or its resolver's directory, which tell nothing of the store
	}
	return errno
}

// errnoOf is what the system refused, as a line tells; empty where it tells nothing of that.
func errnoOf(line string) (text string, s sign) {
	may := errnoSieve.May(line)
	for i, errno := range errnos {
		if may>>i&1 != 0 && strings.Contains(line, errno.text) {
			return errno.text, errno.sign
		}
	}
	return "", ""
}

// notRead says whether a line that would tell of damage is of a file that the system did not open or write: nothing was read.
func notRead(e serverlog.Event) bool {
	if e.Kind != serverlog.DataDamaged {
		return false
	}
	_, errno := errnoOf(e.Text)
	return errno == tooManyOpen || errno == noSpace || errno == denied
}

// ownError finds errors of nats-server's store that serverlog.OwnReason does not, as they are short, and a file without a name.
var ownError = regexp.MustCompile(`: (?:partial cache|lmb missing|message overrun|deleted message|failed to truncate msg block \d+, file not open)"?$|: store is closed"?$|\bopen : no such file`)

var ownErrorSieve = serverlog.NewSieve("partial cache", "lmb m", "overrun", "deleted m", "not open", "is closed", "open : ")

func isOwnError(line string) bool { return ownErrorSieve.May(line) != 0 && ownError.MatchString(line) }

// ofStream finds the subjects of messages for streams, those of key-value and object
// stores included. What takes them off a connection only copies them into a queue
// (processInboundJetStreamMsg in nats-server's stream.go).
var ofStream = regexp.MustCompile(`^(?:[^$_]|\$KV\.|\$O\.)`)

// makes finds the requests that end in files of a Raft group.
var makes = regexp.MustCompile(`^\$JS\.API\.(?:STREAM|CONSUMER)\.(?:CREATE|DURABLE\.CREATE|UPDATE|DELETE)\.`)

var ofClient = regexp.MustCompile(` - cid:\d+`)

// staleRoute is the reason for which a route is closed whose pings are not answered.
const staleRoute = "Stale Connection"

// lostRoutes are the reasons for which a route is closed though both servers live.
var lostRoutes = regexp.MustCompile(`^(?:Stale Connection|Slow Consumer|Read Error|Write Error|Write Deadline)`)

// aboutFiles reports whether a line that may be about anything names a file of a store, or has run out of all.
func aboutFiles(text string) bool {
	return strings.Contains(text, "too many open files") || strings.Contains(text, "jetstream") || strings.Contains(text, ".blk") || strings.Contains(text, "JetStream") ||
		strings.HasPrefix(text, "RAFT [") || strings.HasPrefix(text, "Filestore [")
}

var snapshotWork = regexp.MustCompile(`^Metalayer snapshot (?:generation )?took .*marshal: (\d+\.\d+)s, s2: (\d+\.\d+)s`)

// littleState is a compressed meta snapshot that any processor encodes within
// milliseconds.
const littleState = 256 << 10

// sortOfSnapshot says whether most of a meta snapshot's time was a wait for JetStream's lock, or whether it took long for lack of
// CPU. Up to v2.12.4 its figure counts that wait too, and the files of a new Raft group were made under that lock.
func sortOfSnapshot(e serverlog.Event) sign {
	m := snapshotWork.FindStringSubmatch(e.Text)
	if m == nil {
		return ""
	}
	marshal, _ := strconv.ParseFloat(m[1], 64)
	s2, _ := strconv.ParseFloat(m[2], 64)
	switch work := time.Duration((marshal + s2) * float64(time.Second)); {
	case work < e.Took/2 && !strings.HasPrefix(e.Text, "Metalayer snapshot generation"):
		return lockWait
	case work >= time.Second && e.Bytes < littleState:
		return marshalSlow
	}
	return ""
}

// subject is what a tally is about, one of several.
func subject(t tally) string {
	if len(t.subjects) == 0 {
		return "unnamed"
	}
	return t.subjects[0]
}

// said are signs in words, for the order in which they came.
var said = map[sign]string{
	serverlog.StateWriteSlow: "WriteFullState", serverlog.StoreWorkSlow: "work under a store's lock",
	serverlog.MetaSnapshotBuildSlow: "metalayer snapshot", serverlog.MetaSnapshotSlow: "metalayer snapshot",
	serverlog.SubscriptionSlow: "internal subscriptions", serverlog.ReadLoopSlow: "readloops",
	serverlog.StreamLag: "high message lag", serverlog.AcksPastEnd: "replicas without what was acknowledged", serverlog.AppendsPending: "append entries pending",
	serverlog.QuorumPaused: "quorum paused", serverlog.LeaderOverrun: "leader overrun", serverlog.LearnerOverrun: "learner overrun",
	serverlog.IngestDropped: "messages dropped", serverlog.HealthBehind: "behind in health checks", serverlog.NotCurrent: "streams not current",
	serverlog.SteppedDown: "leaders stepped down", leaderless: "no meta leader", serverlog.NoQuorum: "no quorum",
	serverlog.CatchupStalled: "catch-ups stalled", serverlog.CatchupFailed: "catch-ups failed", serverlog.CatchupAborted: "catch-ups aborted",
	serverlog.WriteError: "write errors", serverlog.SnapshotFailed: "snapshots failed", serverlog.RaftStateNotWritten: "Raft state not written",
	serverlog.MessageNotStored: "messages not stored", serverlog.OutOfResources: "JetStream disabled",
	raftSlow: "Raft's subscriptions ($NRG)", routeLost: "routes lost",
}

// worst is the figure of a tally that matters most, as text.
func worst(s sign, t tally) string {
	switch {
	case s == serverlog.StateWriteSlow && t.bytes > 0 && t.bytes < 1<<20:
		return page.Duration(t.took) + " for " + page.Size(bytesOf(t))
	case t.took > 0:
		return page.Duration(t.took)
	case t.n > 0:
		return measure.Comma(t.n)
	case t.bytes > 0:
		return page.Size(t.bytes)
	}
	return ""
}

// reread is the event of a line of which only the text was kept.
func reread(text string) serverlog.Event { return serverlog.Parse("[WRN] " + text) }

// bytesOf is the size in the worst line, as that of another line may be larger.
func bytesOf(t tally) int64 { return cmp.Or(max(0, reread(t.example).Bytes), t.bytes) }

// order tells when each of these signs came first, in order of time.
func (in *incident) order(signs ...sign) []string {
	type step struct {
		sign
		tally
	}
	var steps []step
	for _, s := range signs {
		if s == serverlog.SubscriptionSlow && in.count(raftSlow) == in.count(s) {
			continue // said as Raft's
		}
		if t := in.sum(s); t.count > 0 && !t.began.IsZero() {
			steps = append(steps, step{s, t})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return a.began.Compare(b.began) })
	var list []string
	for _, s := range steps {
		figure := worst(s.sign, s.tally)
		list = append(list, page.Clock(s.began)+" "+said[s.sign]+page.If(figure != "", " (%s)", figure))
	}
	return list
}
