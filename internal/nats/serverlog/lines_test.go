package serverlog

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	natsserver "github.com/nats-io/nats-server/v2/server"
)

// loggedLine is a line as a version of nats-server prints it: with its format
// string, from arguments of the types that it has.
type loggedLine struct {
	version string
	level   Level
	by      speaker
	before  string // what the speaker puts before the line
	format  string
	args    []any
	want    Event // without level, time and text
}

const (
	v2103   = "v2.10.3"
	v210    = "v2.10.29"
	v211    = "v2.11.17"
	v2124   = "v2.12.4"
	v21215  = "v2.12.15"
	v214    = "v2.14.0"
	v21410  = "v2.14.10"
	current = "v2.15.3"

	ofStore  = "Filestore [ORDERS] "
	ofRaft   = "RAFT [cnrtt3eg - S-R3F-7vzGqwRW] "
	group    = "S-R3F-7vzGqwRW"
	ofRoute  = "10.42.0.7:6222 - rid:19 - "
	route    = "10.42.0.7:6222 - rid:19"
	ofClient = `10.42.0.9:51034 - cid:77 - "v1.55.0:go:pub - Readloop processing time: 9s" - "APP/user:joe" - `
	client   = "10.42.0.9:51034 - cid:77"
)

var errDisk = &fs.PathError{Op: "write", Path: "/data/jetstream/APP/streams/ORDERS/msgs/7.blk", Err: syscall.EIO}

func args(list ...any) []any { return list }

// took prints as nats-server's time.Since.
const took = 66*time.Second + 123456789

var loggedLines = []loggedLine{
	{current, Warning, store, ofStore, "WriteFullState took %v (%d bytes)", args(took.Round(time.Millisecond), 73_400_321), Event{Kind: StateWriteSlow, Subject: "ORDERS", Took: 66123 * time.Millisecond, Bytes: 73_400_321}},
	{v210, Warning, store, ofStore, "WriteFullState took %v (%d bytes)", args(time.Hour, 73), Event{Kind: StateWriteSlow, Subject: "ORDERS", Took: time.Hour, Bytes: 73}},
	{current, Warning, store, ofStore, "UpdateConfig took %v", args(61 * time.Second), Event{Kind: StoreWorkSlow, Subject: "ORDERS", Took: 61 * time.Second}},
	{v210, Warning, store, ofStore, "enforceMsgPerSubjectLimit took %v", args(61 * time.Second), Event{Kind: StoreWorkSlow, Subject: "ORDERS", Took: 61 * time.Second}},
	{current, Warning, store, ofStore, "Recovering stream state from index errored: %v", args(errors.New("prior state file")), Event{Kind: StateOutdated, Subject: "ORDERS"}},
	{current, Warning, server, "", "Metalayer snapshot generation took %.3fs (streams: %d, consumers: %d, marshal: %.3fs, s2: %.3fs, uncompressed: %s, compressed: %s)", args(2.5531, 4, 43, 2.1, 0.4, "1.50 GB", "128.00 MB"), Event{Kind: MetaSnapshotBuildSlow, Took: 2553 * time.Millisecond, Bytes: 128 << 20}},
	{v21215, Warning, server, "", "Metalayer snapshot generation took %.3fs (streams: %d, consumers: %d, marshal: %.3fs, s2: %.3fs, uncompressed: %s, compressed: %s)", args(2.5531, 4, 43, 2.1, 0.4, "1023 B", "73 B"), Event{Kind: MetaSnapshotBuildSlow, Took: 2553 * time.Millisecond, Bytes: 73}},
	{v2124, Warning, server, "", "Metalayer snapshot took %.3fs (streams: %d, consumers: %d, marshal: %.3fs, s2: %.3fs, uncompressed: %d, compressed: %d)", args(1.2, 40, 430, 1.0, 0.1, 9_000_000, 800_000), Event{Kind: MetaSnapshotBuildSlow, Took: 1200 * time.Millisecond, Bytes: 800_000}},
	{v210, Warning, server, "", "Metalayer snapshot took %.3fs (streams: %d, consumers: %d, marshal: %.3fs, s2: %.3fs, uncompressed: %d, compressed: %d)", args(11.0, 40, 430, 1.0, 0.1, 9_000_000, 800_000), Event{Kind: MetaSnapshotBuildSlow, Took: 11 * time.Second, Bytes: 800_000}},
	{current, Warning, server, "", "Metalayer async snapshot took %.3fs (streams: %d, consumers: %d, compacted: %s)", args(2.553, 4, 43, "8.25 MB"), Event{Kind: MetaSnapshotSlow, Took: 2553 * time.Millisecond, Bytes: 8_650_752}},
	{v21215, Warning, server, "", "Metalayer blocking snapshot took %.3fs (streams: %d, consumers: %d, compacted: %s)", args(0.004, 4, 43, "0 B"), Event{Kind: MetaSnapshotBlocking, Took: 4 * time.Millisecond}},
	{v21215, Warning, server, "", "Metalayer blocking snapshot took %.3fs (streams: %d, consumers: %d, compacted: %s)", args(2.5, 4, 43, "0 B"), Event{Kind: MetaSnapshotSlow, Took: 2500 * time.Millisecond}},
	{current, Warning, server, "", "Metalayer blocking snapshot starting", nil, Event{Kind: MetaSnapshotBlocking}},
	{current, Warning, server, "", "JetStream cluster metalayer log size has exceeded async threshold (%s), will fall back to blocking snapshot", args("80.00 MB"), Event{Kind: MetaLogLarge, Bytes: 80 << 20}},
	{current, Warning, server, "", "Failed to install snapshot for '%s > %s' [%s]: %v", args("APP", "ORDERS", group, errDisk), Event{Kind: SnapshotFailed, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "Failed to install snapshot for '%s > %s > %s' [%s]: %v", args("APP", "ORDERS", "mailer", "C-R3F-x", natsserver.ErrStoreClosed), Event{Kind: PutOff, Subject: "APP > ORDERS > mailer"}},
	{v21410, Warning, server, "", "Failed to install snapshot for '%s > %s' [%s]: %v, will fall back to blocking snapshot", args("APP", "ORDERS", group, natsserver.ErrStoreClosed), Event{Kind: PutOff, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "Failed to install snapshot for '%s > %s' [%s]: %v", args("APP", "ORDERS", group, errors.New("raft: snapshot can not be installed while catchups running")), Event{Kind: PutOff, Subject: "APP > ORDERS"}},
	{current, Warning, raft, ofRaft, "Error truncating WAL: %v", args(natsserver.ErrStoreClosed), Event{Kind: PutOff, Subject: group}},
	{current, Warning, server, "", "Catchup for stream '%s > %s' was aborted on the remote due to: %q", args("APP", "ORDERS", []byte(natsserver.ErrServerNotRunning.Error())), Event{Kind: PutOff, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "Internal subscription on %q took too long: %v", args("$NRG.P.7vzGqwRW", 2990*time.Millisecond), Event{Kind: SubscriptionSlow, Subject: "$NRG.P.7vzGqwRW", Took: 2990 * time.Millisecond}},
	{v210, Warning, server, "", "Internal subscription on %q took too long: %v", args(`odd"subject\`, 2*time.Second+1), Event{Kind: SubscriptionSlow, Subject: `odd"subject\`, Took: 2*time.Second + 1}},
	{current, Warning, connection, ofRoute, "Readloop processing time: %v", args(2990 * time.Millisecond), Event{Kind: ReadLoopSlow, Subject: route, Took: 2990 * time.Millisecond}},
	{current, Warning, connection, ofClient, "Readloop processing time: %v", args(took), Event{Kind: ReadLoopSlow, Subject: client, Took: took}},
	{v210, Warning, connection, "[fe80::1%eth0]:4222 - lid_ws:3 - ", "Readloop processing time: %v", args(3 * time.Second), Event{Kind: ReadLoopSlow, Subject: "[fe80::1%eth0]:4222 - lid_ws:3", Took: 3 * time.Second}},
	{current, Warning, server, "", "JetStream consumer '%s > %s > %s' ACK sequence %d past last stream sequence of %d", args("$G", "ORDERS", "C", 1205, 1203), Event{Kind: AcksPastEnd, Subject: "$G > ORDERS > C", Count: 2}},
	{current, Warning, server, "", "JetStream stream '%s > %s' has high message lag", args("$G", "ORDERS"), Event{Kind: StreamLag, Subject: "$G > ORDERS"}},
	{current, Warning, raft, ofRaft, "%d append entries pending", args(10_000), Event{Kind: AppendsPending, Subject: group, Count: 10_000}},
	{v21410, Warning, raft, ofRaft, "%d append entries pending, %s", args(812, "160.01 MB"), Event{Kind: AppendsPending, Subject: group, Count: 812, Bytes: 167_782_646}},
	{v214, Warning, raft, ofRaft, "Leader falling behind, stepping down: pindex %d, commit %d, applied %d, WAL size %s", args(250_001, 250_000, 149_000, "1.02 GB"), Event{Kind: LeaderOverrun, Subject: group, Count: 101_000, Bytes: 1_095_216_660}},
	{current, Warning, raft, ofRaft, "Leader falling behind, stepping down: pindex %d, commit %d, applied %d, WAL size %s", args(250_001, 150_000, 149_000, "1.02 GB"), Event{Kind: LeaderOverrun, Subject: group, Count: 100_001, Bytes: 1_095_216_660}},
	{current, Warning, raft, ofRaft, "Quorum paused, falling behind: commit %d != applied %d, WAL size %s", args(uint64(math.MaxUint64), uint64(math.MaxUint64-100_001), "16.00 EB"), Event{Kind: QuorumPaused, Subject: group, Count: 100_001, Bytes: math.MaxInt64}},
	{v21410, Warning, raft, ofRaft, "Quorum resumed: commit %d, applied %d, WAL size %s", args(109_000, 100_000, "512.00 KB"), Event{Kind: QuorumResumed, Subject: group, Count: 9_000, Bytes: 512 << 10}},
	{current, Warning, raft, ofRaft, "Learner overrun, truncating to snapshot %d and requesting catchup, WAL size %s", args(9, "2.00 TB"), Event{Kind: LearnerOverrun, Subject: group, Bytes: 2 << 40}},
	{v211, Warning, server, "", "Dropping messages due to excessive stream ingest rate on '%s' > '%s': %s", args("APP", "ORDERS", errors.New("IPQ len limit reached")), Event{Kind: IngestDropped, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "%s limit reached, dropping %d requests", args("Routed JS API Requests", 10_000), Event{Kind: APIQueueFull, Count: 10_000}},
	{v2124, Warning, server, "", "JetStream API queue limit reached, dropping %d requests", args(10_000), Event{Kind: APIQueueFull, Count: 10_000}},
	{v214, Error, store, ofStore, "Critical write error: %v", args(errDisk), Event{Kind: WriteError, Subject: "ORDERS"}},
	{v2124, Error, server, "", "JetStream failed to store a msg on stream '%s > %s': %v", args("APP", "ORDERS", errDisk), Event{Kind: MessageNotStored, Subject: "APP > ORDERS"}},
	{v210, Warning, raft, ofRaft, "Error writing term and vote file for %q: %v", args(group, errDisk), Event{Kind: RaftStateNotWritten, Subject: group}},
	{current, Warning, raft, ofRaft, "Corrupt WAL, will truncate", nil, Event{Kind: RaftLogBroken, Subject: group}},
	{current, Error, server, "", "JetStream out of %s resources, will be DISABLED", args("File"), Event{Kind: OutOfResources, Subject: "File"}},
	{current, Error, server, "", "JetStream %s resource limits exceeded for server", args("file"), Event{Kind: LimitReached, Subject: "file"}},
	{current, Warning, store, ofStore, "File system permission denied when flushing stream state, disabling JetStream: %v", args(errDisk), Event{Kind: PermissionDenied, Subject: "ORDERS"}},
	{v210, Warning, raft, ofRaft, "Falling behind in health check, commit %d != applied %d", args(20_481, 11_204), Event{Kind: HealthBehind, Subject: group, Count: 9_277}},
	{current, Warning, raft, ofRaft, "Health check OK, no longer falling behind", nil, Event{Kind: HealthRecovered, Subject: group}},
	{current, Warning, server, "", "Healthcheck failed: %q", args("JetStream stream 'APP > ORDERS' is not current"), Event{Kind: HealthcheckFailed, Subject: "JetStream stream 'APP > ORDERS' is not current"}},
	{current, Warning, server, "", "Healthcheck failed: %d errors", args(3), Event{Kind: HealthcheckFailed, Count: 3}},
	{current, Warning, server, "", "JetStream cluster stream '%s > %s' has NO quorum, stalled", args("APP", "ORDERS"), Event{Kind: NoQuorum, Subject: "APP > ORDERS"}},
	{current, Info, server, "", "Catchup for stream '%s > %s' complete (took %v)", args("APP", "ORDERS", took.Round(time.Millisecond)), Event{Kind: CatchupDone, Subject: "APP > ORDERS", Took: 66123 * time.Millisecond}},
	{v2124, Info, server, "", "Catchup for stream '%s > %s' complete (took %v)", args("APP", "ORDERS", 812*time.Microsecond+5), Event{Kind: CatchupDone, Subject: "APP > ORDERS", Took: 812*time.Microsecond + 5}},
	{v210, Info, server, "", "Catchup for stream '%s > %s' complete", args("APP", "ORDERS"), Event{Kind: CatchupDone, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "Catchup for stream '%s > %s' stalled", args("APP", "ORDERS"), Event{Kind: CatchupStalled, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "Catchup for stream '%s > %s' was aborted on the remote due to: %q", args("APP", "ORDERS", []byte("raft: closed")), Event{Kind: CatchupAborted, Subject: "APP > ORDERS"}},
	{current, Info, server, "", "Catchup for stream '%s > %s' errored: %v (took %v)", args("APP", "ORDERS", errDisk, 3*time.Second), Event{Kind: CatchupFailed, Subject: "APP > ORDERS", Took: 3 * time.Second}},
	{current, Info, connection, ofRoute, "Slow Consumer %s: WriteDeadline of %v exceeded with %d chunks of %d total bytes.", args("State", 10*time.Second, 31, 1_853_211), Event{Kind: SlowConsumer, Subject: route, Took: 10 * time.Second, Count: 31, Bytes: 1_853_211}},
	{v210, Info, connection, ofClient, "Slow Consumer Detected: WriteDeadline of %v exceeded with %d chunks of %d total bytes.", args(10*time.Second, 31, 1_853_211), Event{Kind: SlowConsumer, Subject: client, Took: 10 * time.Second, Count: 31, Bytes: 1_853_211}},
	{current, Info, connection, ofClient, "Slow Consumer Detected: MaxPending of %d Exceeded", args(64 << 20), Event{Kind: SlowConsumer, Subject: client, Bytes: 64 << 20}},
	{current, Info, connection, ofRoute, "Slow Consumer Recovered: Flush took %.3fs with %d chunks of %d total bytes.", args(12.0, 31, 1_853_211), Event{Kind: SlowConsumerRecovered, Subject: route, Took: 12 * time.Second, Count: 31, Bytes: 1_853_211}},
	{current, Warning, connection, ofClient, "Producer was stalled for a total of %v", args("5.25s - Account:APP - user:joe"), Event{Kind: ProducerStalled, Subject: client, Took: 5250 * time.Millisecond}},
	{current, Info, server, "", "Starting nats-server", nil, Event{Kind: Starting}},
	{current, Info, server, "", "  Version:  %s", args("2.15.2"), Event{Kind: Version, Subject: "2.15.2"}},
	{current, Info, server, "", "  Name:     %s", args("nats-0"), Event{Kind: ServerName, Subject: "nats-0"}},
	{current, Info, server, "", "Cluster name is %s", args("prod"), Event{Kind: ClusterName, Subject: "prod"}},
	{current, Info, server, "", `  Store Directory: "%s"`, args("/data/jet stream"), Event{Kind: StoreDirectory, Subject: "/data/jet stream"}},
	{current, Info, server, "", "  Encryption:      %s", args("ChaCha20-Poly1305"), Event{Kind: Encryption, Subject: "ChaCha20-Poly1305"}},
	{current, Info, server, "", "Listening for client connections on %s", args("0.0.0.0:4222"), Event{Kind: ClientListener, Subject: "0.0.0.0:4222"}},
	{current, Info, server, "", "Listening for route connections on %s", args("[::]:6222"), Event{Kind: RouteListener, Subject: "[::]:6222"}},
	{current, Info, server, "", "Starting %s monitor on %s", args("http", "127.0.0.1:8222"), Event{Kind: MonitorListener, Subject: "127.0.0.1:8222"}},
	{current, Info, server, "", "  Restored %s messages for stream '%s > %s' in %v", args("12,345,678", "APP", "ORDERS", 4321*time.Millisecond), Event{Kind: StreamRestored, Subject: "APP > ORDERS", Took: 4321 * time.Millisecond, Count: 12_345_678}},
	{v211, Info, server, "", "Took %s to start JetStream", args(1234567 * time.Nanosecond), Event{Kind: JetStreamStarted, Took: 1234567}},
	{current, Info, server, "", "Server is ready", nil, Event{Kind: Ready}},
	{current, Info, connection, ofRoute, "Route connection created", nil, Event{Kind: RouteCreated, Subject: route}},
	{current, Error, connection, ofRoute, "Remote server has a duplicate name: %q", args("nats-0"), Event{Kind: DuplicateName, Subject: "nats-0"}},
	{current, Info, server, "", "Self is new JetStream cluster metadata leader", nil, Event{Kind: MetaLeaderSelf}},
	{current, Info, server, "", "JetStream cluster new metadata leader: %s/%s", args("nats-2", "prod"), Event{Kind: MetaLeaderOther, Subject: "nats-2/prod"}},
	{v210, Info, server, "", "JetStream cluster new metadata leader: %s", args("nats-2"), Event{Kind: MetaLeaderOther, Subject: "nats-2"}},
	{current, Info, server, "", "JetStream cluster new remote metadata leader", nil, Event{Kind: MetaLeaderOther}},
	{current, Info, server, "", "JetStream cluster no metadata leader", nil, Event{Kind: MetaLeaderNone}},
	{current, Info, server, "", "JetStream cluster new stream leader for '%s > %s'", args("APP", "ORDERS"), Event{Kind: StreamLeader, Subject: "APP > ORDERS"}},
	{current, Info, server, "", "JetStream cluster new consumer leader for '%s > %s > %s'", args("APP", "ORDERS", "mailer"), Event{Kind: ConsumerLeader, Subject: "APP > ORDERS > mailer"}},
	{current, Warning, server, "", "Detected unsupported stream '%s > %s': %s", args("APP", "ORDERS", "unsupported - required API level: 9, current API level: 4"), Event{Kind: Unsupported, Subject: "APP > ORDERS"}},
	{current, Fatal, server, "", "Error listening on port: %s, %q", args("127.0.0.1:4222", errors.New("listen tcp 127.0.0.1:4222: bind: address already in use")), Event{Kind: AddressInUse, Subject: "127.0.0.1:4222"}},
	{current, Fatal, server, "", "Error listening on port: %s, %q", args("10.9.9.9:4222", errors.New("listen tcp 10.9.9.9:4222: bind: cannot assign requested address")), Event{Kind: ListenFailed, Subject: "10.9.9.9:4222"}},
	{current, Fatal, server, "", "Error listening on router port: %d - %v", args(6222, errors.New("listen tcp 127.0.0.1:6222: bind: Only one usage of each socket address (protocol/network address/port) is normally permitted")), Event{Kind: AddressInUse, Subject: "6222"}},
	{current, Fatal, server, "", "Error listening on leafnode port: %d - %v", args(7422, errDisk), Event{Kind: ListenFailed, Subject: "7422"}},
	{current, Fatal, server, "", "Error listening on gateway port: %d - %v", args(7222, errDisk), Event{Kind: ListenFailed, Subject: "7222"}},
	{current, Fatal, server, "", "Can't start monitoring: %v", args(errors.New("can't listen to the monitor port: listen tcp 127.0.0.1:8222: bind: address already in use")), Event{Kind: AddressInUse}},
	{current, Fatal, server, "", "Can't start JetStream: %v", args(errors.New("could not create storage directory - mkdir /data: read-only file system")), Event{Kind: JetStreamFailed}},
	{current, Fatal, server, "", "Could not write pidfile: %v", args(errDisk), Event{Kind: Died}},
	{current, Info, server, "", "Trapped %q signal", args(syscall.SIGTERM), Event{Kind: Signal, Subject: "terminated"}},
	{current, Info, server, "", "Entering lame duck mode, stop accepting new clients", nil, Event{Kind: LameDuck}},
	{current, Info, server, "", "Initiating Shutdown...", nil, Event{Kind: ShuttingDown}},
	{current, Info, server, "", "JetStream Shutdown", nil, Event{Kind: JetStreamStopped}},
	{current, Error, server, "", "JetStream being DISABLED, our server was removed from the cluster", nil, Event{Kind: RemovedFromMeta}},
	{current, Info, server, "", "Server Exiting..", nil, Event{Kind: Exiting}},
	{current, Unknown, outside, "", "nats-server: v%s\n", args("2.15.2"), Event{Kind: Version, Subject: "2.15.2"}},
	{current, Unknown, outside, "", "runtime: out of memory: cannot allocate %d-byte block", args(4096), Event{Kind: Panic}},
	{current, Unknown, outside, "", "SIG%s: %s", args("QUIT", "quit"), Event{Kind: Panic}},
	{current, Unknown, outside, "", "Segmentation fault%s", args(" (core dumped)"), Event{Kind: Panic}},
	{current, Unknown, outside, "", "Killed%s", args(""), Event{Kind: UnitFailed}},
	{current, Unknown, outside, "", "nats-server: configuration file %s is valid (%s)\n", args("nats.conf", "sha256:5f"), Event{Kind: Harmless}},
	{current, Unknown, outside, "", "nats-server: %s", args("variable reference for '…' on line 7 can not be found"), Event{Kind: StartFailed}},
	{current, Unknown, outside, "", "nats-server: %s", args("nats.conf:3:1: unknown field \"jetsream\""), Event{Kind: StartFailed}},
	{current, Unknown, outside, "", "panic: %v", args("runtime error: invalid memory address or nil pointer dereference"), Event{Kind: Panic}},
	{current, Unknown, outside, "", "fatal error: %s", args("runtime: out of memory"), Event{Kind: Panic}},
	{current, Warning, store, ofStore, "Stream state too short (%d bytes)", args(7), Event{Kind: StateDamaged, Subject: "ORDERS"}},
	{current, Warning, raft, ofRaft, "Request from follower for entry at index [%d] errored for state %+v - %v", args(5, struct{ Msgs int }{7}, errDisk), Event{Kind: RaftCatchupFailed, Subject: group}},
	{current, Warning, raft, ofRaft, "Draining and replaying snapshot", nil, Event{Kind: SnapshotReplayed, Subject: group}},
	{v210, Error, raft, ofRaft, "Got an error applying commit for %d: %v", args(5, errDisk), Event{Kind: ApplyFailed, Subject: group}},
	{current, Warning, store, ofStore, "loadBlock error: %v", args(errDisk), Event{Kind: DataDamaged, Subject: "ORDERS"}},
	{current, Warning, server, "", "Detected bad stream state, resetting '%s > %s'", args("APP", "ORDERS"), Event{Kind: StreamReset, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "  Error decrypting our stream metafile: %v", args(errors.New("chacha20poly1305: message authentication failed")), Event{Kind: KeyMissing}},
	{current, Warning, store, ofStore, "Resource not found: %v", args(errDisk), Event{Kind: FileMissing, Subject: "ORDERS"}},
	{current, Error, server, "", "Temporary %s Accept Error(%v), sleeping %dms", args("Client", errors.New("accept tcp: too many open files"), 10), Event{Kind: AcceptFailed}},
	{current, Warning, server, "", "JetStream account limits exceeded for '%s': %s", args("APP", "maximum bytes exceeded"), Event{Kind: AccountLimit, Subject: "APP"}},
	{v2103, Warning, server, "", "JetStream stream '%s > %s' is not current", args("APP", "ORDERS"), Event{Kind: NotCurrent, Subject: "APP > ORDERS"}},
	{current, Info, server, "", "  Max Storage:     %s", args("1.00 TB"), Event{Kind: MaxStorage, Bytes: 1 << 40}},
	{current, Warning, server, "", "Temporary storage directory used, data could be lost on system reboot", nil, Event{Kind: TemporaryStore}},
	{current, Info, server, "", "JetStream cluster bootstrapping", nil, Event{Kind: Bootstrapping}},
	{v210, Info, server, "", "JetStream cluster recovering state", nil, Event{Kind: Recovering}},
	{current, Info, server, "", "  Starting restore for stream '%s > %s'", args("APP", "ORDERS"), Event{Kind: RestoreStarting, Subject: "APP > ORDERS"}},
	{current, Warning, server, "", "Detected orphaned stream '%s > %s', will cleanup", args("APP", "ORDERS"), Event{Kind: Orphaned, Subject: "APP > ORDERS"}},
	{v210, Warning, server, "", "Detected orphaned durable consumer '%s > %s > %s', will cleanup", args("APP", "ORDERS", "mailer"), Event{Kind: OrphanedConsumer, Subject: "APP > ORDERS > mailer"}},
	{current, Info, connection, ofRoute, "Route connection created (%s)", args("nats-2"), Event{Kind: RouteCreated, Subject: route}},
	{current, Info, connection, ofRoute, "%s connection closed: %s", args("Router", "Stale Connection"), Event{Kind: RouteClosed, Subject: "Stale Connection"}},
	{current, Info, connection, ofRoute, "%s connection closed: %s", args("Router", "Duplicate Route - Remote: nats-2"), Event{Kind: RouteClosed, Subject: "Duplicate Route"}},
	{current, Info, connection, ofClient, "%s connection closed: %s", args("Client", "Client Closed"), Event{Kind: Other}},
	{current, Warning, raft, ofRaft, "Detected another leader with higher term, will stepdown", nil, Event{Kind: SteppedDown, Subject: group}},
	{current, Info, server, "", "Initiating JetStream Shutdown...", nil, Event{Kind: JetStreamStopping}},
	{current, Info, server, "", "  Max Memory:      %s", args("1.00 TB"), Event{Kind: Other}},
}

func (l loggedLine) name() string {
	return fmt.Sprintf("%s %s", l.version, l.before+l.format)
}

func (l loggedLine) text() string {
	return strings.TrimSuffix(l.before+fmt.Sprintf(l.format, l.args...), "\n")
}

// line is the line in nats-server's source.
func (l loggedLine) line() logLine {
	return logLine{l.level, l.by, strings.TrimSuffix(l.format, "\n")}
}

// logged is the line as it stands in the log.
func (l loggedLine) logged() string {
	if l.level == Unknown {
		return l.text()
	}
	return "[1] 2026/11/22 06:31:08.123456 " + label(l.level) + " " + l.text() + "\n"
}

func label(level Level) string {
	if level == Unknown {
		return ""
	}
	return labels[level-Trace]
}

func TestLines(t *testing.T) {
	for _, l := range loggedLines {
		t.Run(l.name(), func(t *testing.T) {
			want := l.want
			want.Level, want.Text = l.level, l.text()
			if l.level != Unknown {
				want.Process = 1
				want.At = time.Date(2026, 11, 22, 6, 31, 8, 123456000, time.UTC)
			}
			got := Parse(l.logged())
			got.Until = "" // see TestRules
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestLinesAreLogged holds the lines above, which the tests stand on, against the list of what nats-server logs.
func TestLinesAreLogged(t *testing.T) {
	list := readList(t)
	for _, l := range loggedLines {
		if l.by != outside && l.want.Kind != Other && !list.has(l.version, l.line()) {
			t.Errorf("%s does not log %q at the level of a %s", l.version, l.format, l.level)
		}
	}
}

// TestRules: each rule is the first that fits some line of nats-server's, and names the newest version that has it.
func TestRules(t *testing.T) {
	newest := map[rule]string{} // of the lines that each rule fits; "z" where the last version has one
	fits := func(text, until string) {
		by, _, text := cutSpeaker(text)
		for _, m := range candidates(by, text) {
			if m.match(text, &Event{}) {
				if old, ok := newest[m.rule]; !ok || old != "" && (until == "" || newer(until, old)) {
					newest[m.rule] = until
				}
				return
			}
		}
	}
	list := readList(t)
	for line := range list.marks {
		_, text := line.meaning()
		fits(text, list.newest(line))
	}
	for _, l := range loggedLines {
		if l.by == outside {
			fits(l.text(), "")
		}
	}
	for _, line := range []string{"monitoring: x", "websocket: x"} { // of Go's HTTP servers
		fits(line, "")
	}
	for _, r := range allRules() {
		until, used := newest[r]
		if plainLine := r.until == "" && (r.kind == Harmless || r.kind == NotStorage); !used {
			t.Errorf("%s: no line of nats-server's is first found by %q", r.kind, r.format)
		} else if until != r.until && !plainLine {
			t.Errorf("%s: %q is until %q, the rule says %q", r.kind, r.format, until, r.until)
		}
		if words := strings.Fields(r.fields); r.fields != "" && len(words) != len(verbPattern.FindAllString(r.format, -1)) {
			t.Errorf("%q has not %d verbs", r.format, len(words))
		}
	}
}

// newer compares versions as 2.10 comes after 2.9.
func newer(a, b string) bool {
	numbers := func(v string) (n [3]int) {
		fmt.Sscanf(v, "v%d.%d.%d", &n[0], &n[1], &n[2])
		return n
	}
	x, y := numbers(a), numbers(b)
	return slices.Compare(x[:], y[:]) > 0
}

func TestStorage(t *testing.T) {
	tests := []struct {
		name string
		e    Event
		want bool
	}{
		{"a write", Event{Kind: StateWriteSlow}, true},
		{"what waits for it", Event{Kind: ReadLoopSlow, Subject: client}, true},
		{"a route that is not read", Event{Kind: SlowConsumer, Subject: route}, true},
		{"a client that does not read", Event{Kind: SlowConsumer, Subject: client}, false},
		{"a catch-up that went well", Event{Kind: CatchupDone}, false},
		{"a start", Event{Kind: Ready}, false},
		{"no rule", Event{Kind: Other, Level: Error, Text: "disk"}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.e.Storage(); got != tt.want {
				t.Errorf("Storage() is %v", got)
			}
		})
	}
	for kind := range storageKinds {
		if !slices.Contains(Kinds(), kind) {
			t.Errorf("no rule makes %s", kind)
		}
	}
}

// TestStorageWarnings: each warning and error of a line above that names a store,
// a log, a write or a wait is one of storage's; the few that are not are named.
func TestStorageWarnings(t *testing.T) {
	not := []Kind{
		HealthcheckFailed, ProducerStalled, DuplicateName, Unsupported, RemovedFromMeta, AcceptFailed, AccountLimit,
		TemporaryStore, Orphaned, OrphanedConsumer, SteppedDown, PutOff, Other,
	}
	for _, l := range loggedLines {
		if l.level != Warning && l.level != Error {
			continue
		}
		if got, want := Parse(l.logged()).Storage(), !slices.Contains(not, l.want.Kind); got != want {
			t.Errorf("Storage() is %v of %q", got, l.text())
		}
		if e := Parse(l.logged()); e.Grave() && (!e.Storage() || e.Took > 0 && e.Kind != CatchupFailed) {
			t.Errorf("%q is grave; want only lines of storage whose gravity no duration tells", l.text())
		}
	}
}

// TestDurations: what nats-server prints of a duration is read as it was.
func TestDurations(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	list := []time.Duration{0, 1, 999, 1000, 1001, 999999, 1e6, 1e9 - 1, 1e9, 60e9, 3600e9, math.MaxInt64, -1, math.MinInt64}
	for range 2000 {
		list = append(list, time.Duration(random.Int64()>>random.IntN(63)))
	}
	for _, want := range list {
		if got := Parse(fmt.Sprintf("[WRN] Internal subscription on %q took too long: %v", "x", want)); got.Took != want || got.Kind != SubscriptionSlow {
			t.Errorf("%v is read as %v", want, got.Took)
		}
		if want = want.Round(time.Millisecond); want.Abs() > 1<<53 {
			continue // %.3f of its seconds has fewer digits than it
		}
		if got := Parse(fmt.Sprintf("[WRN] Metalayer async snapshot took %.3fs (streams: 1, consumers: 1, compacted: 0 B)", want.Seconds())); got.Took != want || got.Kind != MetaSnapshotSlow {
			t.Errorf("%.3fs is read as %v", want.Seconds(), got.Took)
		}
	}
}

func TestNumbersTooLarge(t *testing.T) {
	tests := []struct {
		text string
		want Event
	}{
		{"Metalayer async snapshot took 99999999999999.000s (streams: 1, consumers: 1, compacted: 99999999.00 EB)", Event{Kind: MetaSnapshotSlow, Took: math.MaxInt64, Bytes: math.MaxInt64}},
		{"Metalayer async snapshot took -99999999999999.000s (streams: 1, consumers: 1, compacted: -99999999.00 EB)", Event{Kind: MetaSnapshotSlow, Took: math.MinInt64, Bytes: math.MinInt64}},
		{"RAFT [a - b] 99999999999999999999 append entries pending", Event{Kind: AppendsPending, Subject: "b", Count: math.MaxInt64}},
		{"RAFT [a - b] Falling behind in health check, commit 18446744073709551615 != applied 1", Event{Kind: HealthBehind, Subject: "b", Count: math.MaxInt64}},
		{"RAFT [a - b] Falling behind in health check, commit 1 != applied 2", Event{Kind: HealthBehind, Subject: "b"}},
	}
	for _, tt := range tests {
		tt.want.Level, tt.want.Text = Warning, tt.text
		got := Parse("[WRN] " + tt.text)
		got.Until = ""
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
