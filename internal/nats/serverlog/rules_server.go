package serverlog

import (
	"slices"
	"strings"
	"sync"
)

// serverRules are as rules, of a server's start and end, its cluster, and what it was asked for.
var serverRules = []rule{
	{Starting, server, "Starting nats-server", "", ""},
	{Version, server, "Starting nats-server version %s", "subject", "v2.1.9"},
	{Version, server, "  Version:  %s", "subject", ""},
	{ServerName, server, "  Name:     %s", "subject", ""},
	{ClusterName, server, "Cluster name is %s", "subject", ""},
	{StoreDirectory, server, `  Store Directory: "%s"`, "subject", ""},
	{Encryption, server, "  Encryption:      %s", "subject", ""},
	{ClientListener, server, "Listening for client connections on %s", "subject", ""},
	{RouteListener, server, "Listening for route connections on %s", "subject", ""},
	{MonitorListener, server, "Starting %s monitor on %s", "- subject", ""},
	{MaxStorage, server, "  Max Storage:     %s", "bytes", ""},
	{TemporaryStore, server, "Temporary storage directory used, data could be lost on system reboot", "", ""},
	{Bootstrapping, server, "JetStream cluster bootstrapping", "", ""},
	{Recovering, server, "JetStream cluster recovering state", "", ""},
	{RestoreStarting, server, "  Starting restore for stream '%s > %s'", "", ""},
	{Orphaned, server, "Detected orphaned stream '%s > %s', will cleanup", "", ""},
	{OrphanedConsumer, server, "Detected orphaned durable consumer '%s > %s > %s', will cleanup", "", ""},
	{OrphanedConsumer, server, "Detected orphaned consumer '%s > %s > %s', will cleanup", "", "v2.10.18"},
	{StreamRestored, server, "  Restored %s messages for stream '%s > %s' in %v", "count subject subject took", ""},
	{JetStreamStarted, server, "Took %s to start JetStream", "took", ""},
	{Ready, server, "Server is ready", "", ""},
	{RouteCreated, connection, "Route connection created", "", ""},
	{RouteCreated, connection, "Route connection created (%s)", "", ""},
	{RouteClosed, connection, "%s connection closed: %s", "=Router subject", ""},
	{DuplicateName, connection, "Remote server has a duplicate name: %q", "subject", ""},
	{SteppedDown, raft, "Detected another leader with higher term, will stepdown", "", ""},
	{SteppedDown, raft, "Detected another leader with higher term, will stepdown and reset", "", "v2.10.18"},
	{ElectionBegun, raft, "Switching to candidate", "", ""},
	{MetaLeaderSelf, server, "Self is new JetStream cluster metadata leader", "", ""},
	{MetaLeaderOther, server, "JetStream cluster new metadata leader: %s", "subject", ""},
	{MetaLeaderOther, server, "JetStream cluster new remote metadata leader", "", ""},
	{MetaLeaderNone, server, "JetStream cluster no metadata leader", "", ""},
	{StreamLeader, server, "JetStream cluster new stream leader for '%s > %s'", "", ""},
	{ConsumerLeader, server, "JetStream cluster new consumer leader for '%s > %s > %s'", "", ""},
	{Unsupported, server, "Detected unsupported consumer '%s > %s > %s'%s", "subject subject subject -", ""},
	{Unsupported, server, "Detected unsupported stream '%s > %s'%s", "subject subject -", ""},
	{Unsupported, server, "Stopping unsupported stream '%s > %s'", "", ""},

	{ListenFailed, server, "Error listening on port: %s, %q", "subject -", ""},
	{ListenFailed, server, "Error listening on router port: %d - %v", "subject -", ""},
	{ListenFailed, server, "Error listening on leafnode port: %d - %v", "subject -", ""},
	{ListenFailed, server, "Error listening on gateway port: %d - %v", "subject -", ""},
	{ListenFailed, server, "Unable to listen for %s connections: %v", "", ""},
	{ListenFailed, server, "Can't start monitoring: %v", "", ""},
	{JetStreamFailed, server, "Can't start JetStream: %v", "", ""},
	{JetStreamFailed, server, "Could not start metadata controller: %v", "", ""},
	{Signal, server, "Trapped %q signal", "subject", ""},
	{LameDuck, server, "Entering lame duck mode, stop accepting new clients", "", ""},
	{ShuttingDown, server, "Initiating Shutdown...", "", ""},
	{JetStreamStopping, server, "Initiating JetStream Shutdown...", "", ""},
	{JetStreamStopping, server, "JetStream initiating meta leader transfer", "", ""},
	{JetStreamStopping, server, "JetStream timeout waiting for meta leader transfer", "", ""},
	{StopSlow, server, "Did not receive signal for successful shutdown of cluster routine", "", ""},
	{JetStreamStopped, server, "JetStream Shutdown", "", ""},
	{RemovedFromMeta, server, "JetStream being DISABLED, our server was removed from the cluster", "", ""},
	{Exiting, server, "Server Exiting..", "", ""},

	{StartFailed, outside, "nats-server: variable reference %s", "", ""},
	{Version, outside, "nats-server: v%s", "subject", ""},
	{Harmless, outside, "nats-server: configuration file %s", "", ""},
	{StartFailed, outside, "nats-server: %s", "", ""},
	{Panic, outside, "panic: %v", "", ""},
	{Panic, outside, "fatal error: %s", "", ""},
	{Panic, outside, "runtime: out of memory: %s", "", ""},
	{Panic, outside, "SIG%s: %s", "", ""},
	{Panic, outside, "Segmentation fault%s", "", ""},
	{UnitFailed, outside, "Killed%s", "", ""},

	{PlacementFailed, server, "%s (HA Asset Count: %d) exceeds max ha asset limit%s", "", ""},
	{PlacementFailed, server, "%s (Max Bytes: %d) exceeds available %s storage of %d bytes", "", ""},
	{PlacementFailed, server, "Maximum HA Assets limit reached: %d", "", "v2.14.11"},
	{CleanUpLate, server, "Consumer assignment for '%s > %s > %s' not cleaned up, retrying", "", ""},
	{CleanUpLate, server, "Consumer assignment not cleaned up, retrying", "", "v2.8.4"},
	{PlacementFailed, server, "Retrying cluster placement for stream '%s > %s' %s", "", ""},
	{PlacementFailed, server, "Could not create group for consumer '%s > %s > %s': %v", "", ""},
	{PlacementFailed, server, "JetStream cluster could not replace peer for stream '%s > %s'", "", ""},
	{PlacementFailed, server, "JetStream cluster could not remap stream '%s > %s'", "", "v2.2.6"},
	{PlacementFailed, server, "JetStream cluster rejected peer removal, no replacement available for stream '%s > %s'", "", ""},
	{RequestFailed, server, "Stream create failed for '%s > %s': %v", "", ""},
	{RequestFailed, server, "Stream update failed for '%s > %s': %v", "", ""},
	{RequestFailed, server, "Stream assignment for '%s > %s' rejected by assigned member: %v", "", ""},
	{RequestFailed, server, "Consumer create failed for '%s > %s > %s': %v", "", ""},
	{RequestFailed, server, "Consumer create failed during update for '%s > %s > %s': %v", "", ""},
	{RequestFailed, server, "Consumer create failed, could not locate stream '%s > %s > %s'", "", ""},
	{RequestFailed, server, "Consumer assignment for '%s > %s > %s' rejected by assigned member: %v", "", ""},
	{RequestFailed, server, "Consumer '%s > %s > %s' reset failed: %v", "", ""},
	{RequestFailed, server, "JetStream consumer '%s > %s > %s' select starting seq failed: %v", "", ""},
	{RequestFailed, server, "Error configuring jetstream for account [%s]: %v", "subject -", ""},
	{RequestFailed, server, "DirResolver - Error configuring JetStream for account %q: %v", "subject -", ""},
	{RequestFailed, server, "  %sStreamTemplate %s", "", "v2.12.15"},
	{RequestFailed, server, "Error creating memstore WAL: %v", "", ""},
	{RequestFailed, server, "JetStream message size exceeds limits for '%s > %s'", "", ""},
	{RequestFailed, server, "JetStream header size exceeds limits for '%s > %s'", "", "v2.11.17"},
	{BackupFailed, server, "Stream restore failed for '%s > %s': %v", "", ""},
	{BackupFailed, server, "Stream restore failed due to %v", "", ""},
	{BackupFailed, server, "Restore failed for %s for stream '%s > %s' in %v", "", ""},
	{BackupFailed, server, "restore for stream '%s > %s' %s", "", ""},
	{BackupFailed, server, "JetStream stream restore for '%s > %s' failed to activate %s: %v", "", ""},
	{BackupFailed, server, "Snapshot of stream '%s > %s' failed: %v", "", ""},
	{BackupFailed, server, "Snapshot for stream '%s > %s' failed after %v: %s", "", ""},
	{BackupFailed, server, "snapshot format not detected within size limit", "", ""},
	{SourceFailed, server, "Error processing inbound mirror message for '%s' > '%s': %v", "", ""},
	{SourceFailed, server, "Error processing inbound source %q for '%s' > '%s': %v", "", ""},
	{SourceFailed, server, "JetStream stream '%s > %s' %s '%s' is stalled on flow control, replies are not reaching the consumer", "", ""},
	{SourceFailed, server, "JetStream source stream %q for stream '%s > %s' was recreated, resetting source state", "", ""},
	{SourceFailed, server, "JetStream error response for stream %s create source consumer %s: %+v", "subject - -", ""},
	{SourceFailed, server, "JetStream error response for create %s consumer: %+v", "", ""},
	{SourceFailed, server, "JetStream got an error processing inbound source msg: %v", "", "v2.7.4"},
	{SourceFailed, server, "Got error processing JetStream mirror msg: %v", "", "v2.7.4"},
	{SourceFailed, connection, "JetStream bad %s consumer create response: %q", "", ""},
}

// plainLines are those that need no words, a format each, by what they are. The last verb of a format stands for
// all that follows. Those of no storage that have enough words of their own stand in errors.txt.
var plainLines = []struct {
	kind    Kind
	by      speaker
	formats string
}{
	{Harmless, store, `
Cache lookup %s
Ignoring non-write error: %v
Partial cache: %s
WriteFullState reallocated %s
`},
	{Harmless, raft, `
AppendEntry failed to be placed on internal channel: corrupt entry
Error subscribing to forwarded %s
Received invalid peer name for remove proposal: %q
Received malformed %s
`},
	{Harmless, server, `
All consumers not online for %s
Bad subject %q repaired to %q
Catchup for stream '%s > %s' resetting first sequence: %d on catchup %s
Cleanup of %s consumer '%s > %s' failed for stream '%s > %s': %v
Consumer assignment %s, retrying
Deleting consumer encountered an error: %v
Deleting stream encountered an error: %v
Detected bad subject %q %s
Detected orphaned NRG %q, will cleanup
Detected subjects on a mirrored stream %q, will remove
Error adjusting JetStream cluster size: %v
Failed placing %s
FileStore usage drift of %v vs %v detected for account %q
Healthcheck: js-enabled deprecated, use js-enabled-only instead
Ignoring remote usage update %s
JetStream cluster detected %s remapping for %s
JetStream cluster detected duplicate assignment %s
JetStream Encryption is Beta
JetStream failed to lookup %s
MemStore usage drift of %v vs %v detected for account %q
No RAFT group for %s
Received corrupt remote usage update%s
Received remote usage update with no remote node
stream '%s > %s' could not auto purge orphaned messages: %v
Waiting for routing to be established...
Will not reset stream '%s > %s', %s
`},
	{NotStorage, server, `
%s Accept error: %v
- %s
Account %s
Can't set system account: %v
Could not start resolver: %v
Could not write pidfile: %v
deleted %d accounts%s
Error adding %s
Error setting %s
error starting profiler: %s
Error starting monitor on %q: %v
Error trying to connect %s
Failed to reload server configuration: %s
Found OCSP status %s
jwt %s
monitoring: %s
Not allowed to enable JetStream on the system account
Received OCSP status %s
Unable to get %s
Unimplemented OCSP %s
Unknown command %s
websocket listener error: %v
websocket: %s
`},
}

// allRules are those of every line, in the order in which they are tried.
var allRules = sync.OnceValue(func() []rule {
	all := slices.Concat(rules, serverRules)
	for _, p := range plainLines {
		for format := range strings.FieldsFuncSeq(p.formats, func(r rune) bool { return r == '\n' }) {
			all = append(all, rule{p.kind, p.by, format, "", ""})
		}
	}
	return all
})
