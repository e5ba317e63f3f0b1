package serverlog

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const (
	storePrefix  = "Filestore [ORDERS] "
	raftPrefix   = "RAFT [cnrtt3eg - S-R3F-7vzGqwRW] "
	raftGroup    = "S-R3F-7vzGqwRW"
	routePrefix  = "10.0.0.7:6222 - rid:19 - "
	clientPrefix = `10.0.0.9:51034 - cid:77 - "v1:go:pub - Readloop processing time: 9s" - `
	blockFile    = "/data/jetstream/APP/streams/ORDERS/msgs/7.blk"
)

func TestClassify(t *testing.T) {
	for text, want := range map[string]Event{
		storePrefix + "WriteFullState took 1m6.123s (73 bytes)":                   {Kind: StateWriteSlow, Subject: "ORDERS", Took: 66123 * time.Millisecond, Bytes: 73},
		storePrefix + "WriteFullState took 1m6s (73 bytes, 4 blocks) on tier hot": {Kind: StateWriteSlow, Subject: "ORDERS", Took: 66 * time.Second, Bytes: 73},
		"WriteFullState took": {Kind: StateWriteSlow},
		"Metalayer async snapshot took 4.5s (streams: 20, consumers: 25, compacted: 44.30 KB)":    {Kind: MetaSnapshotSlow, Took: 4500 * time.Millisecond, Count: 45},
		"Metalayer blocking snapshot took 0.010s (streams: 0, consumers: 0, compacted: 1 KB)":     {Kind: Other, Took: 10 * time.Millisecond},
		"Metalayer snapshot generation took 3.000s (uncompressed: 9 MB, compressed: 1.50 KB)":     {Kind: MetaSnapshotBuildSlow, Took: 3 * time.Second, Bytes: 1536},
		`Internal subscription on "$NRG.P.x" took too long: 2.27s`:                                {Kind: SubscriptionSlow, Subject: "$NRG.P.x", Took: 2270 * time.Millisecond},
		routePrefix + "Readloop processing time: 2.4s - Remote: n1":                               {Kind: ReadLoopSlow, Subject: "10.0.0.7:6222 - rid:19", Took: 2400 * time.Millisecond},
		clientPrefix + "authentication error":                                                     {Kind: Other},
		routePrefix + "Router connection closed: Stale Connection - Remote: n1":                   {Kind: RouteClosed, Subject: "Stale Connection"},
		raftPrefix + "15000 append entries pending, 128.00 MB":                                    {Kind: AppendsPending, Subject: raftGroup, Count: 15000, Bytes: 128 << 20},
		raftPrefix + "99999999999999999999 append entries pending":                                {Kind: AppendsPending, Subject: raftGroup, Count: math.MaxInt64},
		"JetStream stream 'APP > ORDERS' has high message lag (12000)":                            {Kind: StreamLag, Subject: "APP > ORDERS"},
		"JetStream consumer 'A > S > c' ACK sequence 30 past last stream sequence of 10":          {Kind: AcksPastEnd, Subject: "A > S > c", Count: 20},
		"Detected consumer 'A > S > c' ack floor 30 is ahead of stream's last sequence 10":        {Kind: MessagesLost, Subject: "A > S > c", Count: 20},
		"JetStream cluster consumer 'A > S > c' has NO quorum, stalled.":                          {Kind: NoQuorum, Subject: "A > S > c"},
		"Catchup for stream 'A > S' complete (took 1.3s)":                                         {Kind: CatchupDone, Subject: "A > S", Took: 1300 * time.Millisecond},
		"Catchup for stream 'A > S' completed, but requested sequence 7 was larger than":          {Kind: CatchupFailed, Subject: "A > S"},
		"  Restored 1,200 messages for stream 'A > S' in 2m0s":                                    {Kind: StreamRestored, Subject: "A > S", Count: 1200, Took: 2 * time.Minute},
		"Detected orphaned stream 'SHOP > ORD":                                                    {Kind: Orphaned, Subject: "SHOP > ORD"},
		"Failed to install snapshot for 'A > S' [S-R3F-x]: raft: snapshot is already in progress": {Kind: Other, Subject: "A > S"},
		raftPrefix + "Critical write error: write " + blockFile + ": input/output error":          {Kind: WriteError, Fault: IOFailure, Subject: raftGroup},
		"JetStream out of Memory resources, will be DISABLED":                                     {Kind: OutOfResources, Fault: MemoryLimit},
		`  Store Directory: "/data/jetstream"`:                                                    {Kind: StoreDirectory, Subject: "/data/jetstream"},
		"  Version:  2.12.4":                                                                      {Kind: Version, Subject: "2.12.4"},
		"JetStream cluster new consumer leader for 'A > S > c'":                                   {Kind: GroupLeader, Subject: "A > S > c"},
		"Entering lame duck mode, stop accepting new clients":                                     {Kind: LameDuck},
		`Trapped "terminated" signal`:                                                             {Kind: StopSignal},
		`Trapped "hangup" signal`:                                                                 {Kind: Other},
	} {
		want.Level, want.Text = Warning, text
		if diff := cmp.Diff(want, Parse("[WRN] "+text)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", text, diff)
		}
	}
}

func TestRulesAreReachable(t *testing.T) {
	for _, r := range rules {
		message := r.prefix + "1" + r.contains
		if got, _ := matchRule(rulesByInitial[message[0]], message); got != r {
			t.Errorf("%v is shadowed by %v", r, got)
		}
	}
}

func TestFaults(t *testing.T) {
	for line, want := range map[string]Fault{
		"[ERR] Something new: no space left on device":                                                      OSError,
		"panic: commit failed: disk quota exceeded":                                                         OSError,
		"[ERR] Something new: write " + blockFile + ": disk quota exceeded":                                 Quota,
		"[ERR] Something new: write " + blockFile + ": file too large":                                      FileTooLarge,
		"[ERR] Something new: permission denied":                                                            "",
		"[ERR] " + routePrefix + "Route Error too many open files":                                          "",
		"[WRN] JetStream stream 'APP > corrupt' has high message lag":                                       "",
		"[WRN] " + storePrefix + "Resource not found: open : no such file or directory":                     "",
		"[WRN] " + storePrefix + "loadBlock error: s2: corrupt input":                                       Corrupt,
		`[ERR] Something new: write C:\d\1.blk: There is not enough space on the disk.`:                     NoSpace,
		"[FTL] Could not commit: input/output error":                                                        OSError,
		"[WRN] " + raftPrefix + "Something new: stale NFS file handle":                                      IOFailure,
		"[FTL] Can't start JetStream: could not create storage directory - mkdir /d: read-only file system": ReadOnly,
		"[WRN] Something new: open " + blockFile + ": permission denied":                                    Permission,
		"[WRN] Something new: open /data/jetstream/A/streams/tls/meta.key: no such file or directory":       Missing,
		"[WRN] " + storePrefix + "loadBlock error: too many open files":                                     NoFiles,
		"[WRN] " + storePrefix + "loadBlock error: unexpected EOF":                                          "",
		"[WRN] Consumer create failed for 'A > S > c': cipher: message authentication failed":               BadKey,
		"[WRN] Stream create failed for 'A > S': insufficient storage resources available (10047)":          NoReserve,
		"fatal error: runtime: out of memory":                                                               NoMemory,
		"[FTL] Could not write pidfile: open /var/run/nats.pid: read-only file system":                      "",
		"nats-server: error parsing X509 certificate/key pair: open /certs/tls.key: permission denied":      "",
		"nats-server: open /etc/nats/nats.conf: no such file or directory":                                  "",
		`[FTL] Error listening on port: 0.0.0.0:80, "listen tcp 0.0.0.0:80: bind: permission denied"`:       "",
		"[ERR] " + routePrefix + "Error reading: s2: corrupt input":                                         "",
		"[WRN] Received corrupt remote usage update":                                                        "",
		"[TRC] " + clientPrefix + "<<- [PUB no space left on device]":                                       "",
	} {
		if got := Parse(line).Fault; got != want {
			t.Errorf("%s: fault = %q, want %q", line, got, want)
		}
	}
}

func TestStorage(t *testing.T) {
	for _, tt := range []struct {
		event           Event
		storage, severe bool
	}{
		{Event{Kind: StateWriteSlow}, true, false},
		{Event{Kind: NoQuorum}, true, true},
		{Event{Kind: Other, Fault: NoSpace}, true, true},
		{Event{Kind: SlowConsumer, Subject: "10.0.0.7:6222 - rid:19"}, true, false},
		{Event{Kind: SlowConsumer, Subject: "10.0.0.9:51034 - cid:77"}, false, false},
		{Event{Kind: CatchupDone}, false, false},
	} {
		if tt.event.Storage() != tt.storage || tt.event.Severe() != tt.severe {
			t.Errorf("%+v: Storage() = %t, Severe() = %t", tt.event, tt.event.Storage(), tt.event.Severe())
		}
	}
}

// A message that another program or a person repeats is not evidence about the server.
func TestQuotedMessagesAreForeign(t *testing.T) {
	for _, line := range []string{
		"we got JetStream cluster stream 'A > S' has NO quorum, stalled",
		"nats: write " + blockFile + ": no space left on device",
		"nats: error: nats: API error: code=503 err_code=10077 description=no space left on device",
		`{"error":"insufficient storage resources available"}`,
		"panic: commit failed: no space left on device",
		"      Reason:       OOMKilled",
	} {
		if events := readEvents(t, strings.NewReader(line)); len(events) != 1 || !events[0].Foreign {
			t.Errorf("%s: got %+v", line, events)
		}
	}
}
