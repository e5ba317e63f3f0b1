package logs

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/measure"
	"storebench/internal/serverlog"
	"storebench/results/page"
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
	signs = signsOfLine(e)
	switch e.Kind {
	case serverlog.SubscriptionSlow:
		switch {
		case strings.HasPrefix(e.Subject, "$NRG."):
			signs = append(signs, raftSlow)
		case strings.HasPrefix(e.Subject, "$JSC.ARU."):
			signs = append(signs, usageSlow)
		case makes.MatchString(e.Subject):
			signs = append(signs, makeSlow)
		case ofStream.MatchString(e.Subject):
			signs = append(signs, freeSlow)
		}
	case serverlog.ReadLoopSlow:
		if ofClient.MatchString(e.Subject) {
			signs = append(signs, clientLoop)
		}
	case serverlog.MetaSnapshotBuildSlow:
		switch {
		case waited(e):
			signs = append(signs, lockWait)
		case starvedEncoding(e):
			signs = append(signs, marshalSlow)
		}
	case serverlog.SlowConsumer:
		if e.Storage() {
			signs = append(signs, routeSlow)
		} else {
			signs = append(signs, clientSlow)
		}
	case serverlog.RouteClosed:
		if lostRoutes.MatchString(e.Subject) {
			signs = append(signs, routeLost)
		} else if e.Subject == "Client Closed" {
			signs = append(signs, routeLeft)
		}
	}
	if slices.Contains(writes[failed:], e.Kind) && (isOwnError(e.Text) || serverlog.OwnReason(e.Text)) {
		return append(signs, ownMistake)
	}
	if (e.Level >= serverlog.Warning || e.Level == serverlog.Unknown || e.Kind == serverlog.Panic) && !notFiles[e.Kind] && (e.Kind != serverlog.Other && e.Kind != serverlog.Panic || aboutFiles(e.Text)) {
		_, errno := errnoOf(e.Text)
		// A server also ends for its pid file or its resolver's directory, which tell nothing of the store.
		if other := e.Kind == serverlog.Died && !aboutFiles(e.Text) && (errno == denied || errno == gone || errno == readOnly); errno != "" && !other {
			return append(slices.DeleteFunc(signs, func(s sign) bool { return s == notUnderstood }), errno)
		}
	}
	return signs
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

// remote finds the server at the other end of a route, which newer servers name.
var remote = regexp.MustCompile(` - Remote: ([^\s,]+)`)

// peerOf is a line of a lost route with that server as its subject.
func peerOf(e serverlog.Event) (of serverlog.Event, ok bool) {
	m := remote.FindStringSubmatch(e.Text)
	if m == nil {
		return e, false
	}
	e.Subject = m[1]
	return e, true
}

// aboutFiles reports whether a line that may be about anything names a file of a store, or has run out of all.
func aboutFiles(text string) bool {
	return strings.Contains(text, "too many open files") || strings.Contains(text, "jetstream") || strings.Contains(text, ".blk") || strings.Contains(text, "JetStream") ||
		strings.HasPrefix(text, "RAFT [") || strings.HasPrefix(text, "Filestore [")
}

var snapshotWork = regexp.MustCompile(`^Metalayer snapshot (?:generation )?took .*marshal: (\d+\.\d+)s, s2: (\d+\.\d+)s`)

// encoding is the part of a meta snapshot's time that its own work took.
func encoding(e serverlog.Event) (d time.Duration, ok bool) {
	m := snapshotWork.FindStringSubmatch(e.Text)
	if m == nil {
		return 0, false
	}
	marshal, _ := strconv.ParseFloat(m[1], 64)
	s2, _ := strconv.ParseFloat(m[2], 64)
	return time.Duration((marshal + s2) * float64(time.Second)), true
}

// waited reports whether most of a meta snapshot's time was a wait for JetStream's
// lock: up to v2.12.4 its figure counts that too, and the files of a new Raft group
// were made under that lock.
func waited(e serverlog.Event) bool {
	work, ok := encoding(e)
	return ok && work < e.Took/2 && !strings.HasPrefix(e.Text, "Metalayer snapshot generation")
}

// littleState is a compressed meta snapshot that any processor encodes within
// milliseconds.
const littleState = 256 << 10

// starvedEncoding reports whether a meta snapshot took long for lack of CPU.
func starvedEncoding(e serverlog.Event) bool {
	work, ok := encoding(e)
	return ok && work >= time.Second && e.Bytes < littleState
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
		return measure.Grouped(t.n)
	case t.bytes > 0:
		return page.Size(t.bytes)
	}
	return ""
}

// bytesOf is the size in the worst line, as that of another line may be larger.
func bytesOf(t tally) int64 {
	if e := serverlog.Parse("[WRN] " + t.example); e.Bytes > 0 {
		return e.Bytes
	}
	return t.bytes
}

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
