package heap

import (
	"slices"
	"strings"
)

// serverPackage begins the names of nats-server's functions.
const serverPackage = "github.com/nats-io/nats-server/"

// Factor is something that memory is for.
type Factor struct {
	Name  string `json:"name"` // "catchup-source"; stable
	Title string `json:"title"`
	// Bound is what bounds it, Change what makes it smaller. Both hold for 2.10 to 2.15
	// where they name no version.
	Bound  string `json:"bound"`
	Change string `json:"change"`

	rules []rule
}

// rule holds for a stack that has a function of each list, however deep, or where its
// first method of nats-server's is one of by.
type rule struct {
	on [][]string
	by []string
}

// on is a rule of functions of which a stack has one.
func on(functions ...string) rule { return rule{on: [][]string{functions}} }

// with adds a list to a rule.
func (r rule) with(functions ...string) rule {
	r.on = append(slices.Clip(r.on), functions)
	return r
}

// by is a rule of methods, or types, that allocate, by helpers or alone: what others do
// deeper in the stack says nothing then.
func by(methods ...string) rule { return rule{by: methods} }

// factors are all there are; the first that has a rule for a stack takes it, so that
// those which say what memory is used for come before those which say what it is. The
// names are the same in 2.12.4 and 2.15.3; heap profiles of both are in testdata.
var factors = []Factor{
	{
		Name: "catchup-source", Title: "Catch-up, on the server that sends: messages and blocks",
		Bound:  "max_outstanding_catchup (64 MB) for each stream and server that catches up",
		Change: "a smaller max_outstanding_catchup",
		rules:  []rule{on("server.(*stream).runCatchup")},
	},
	{
		Name: "catchup-queue", Title: "Catch-up, on the server that receives: messages that wait to be stored",
		Bound:  "none of its own; what the sender has outstanding, max_outstanding_catchup",
		Change: "a smaller max_outstanding_catchup on the other servers; a faster disk here",
		rules:  []rule{on("server.(*stream).processSnapshot").with("server.(*client).deliverMsg"), on("server.(*stream).processCatchupMsg").with("server.copyBytes")},
	},
	{
		Name: "catchup-blocks", Title: "Catch-up, on the server that receives: blocks that were stored",
		Bound:  "one block of 8 MB (4, 2 or less by the stream's limits) for each write, kept for 10 s, and what the collector has not freed",
		Change: "GOMEMLIMIT under the limit of the pod",
		rules:  []rule{on("server.(*stream).processCatchupMsg")},
	},
	{
		Name: "send-buffers", Title: "Send buffers of clients, routes and the system account",
		Bound:  "64 MB (max_pending) for each client; for a route the write_deadline alone",
		Change: "a smaller max_outstanding_catchup, where other servers catch up from this one; fewer or faster consumers, smaller pull batches (pending_bytes of /connz and /routez tells whose they are)",
		rules:  []rule{on("server.nbPoolGet", "server.nbPoolPut"), on("server.(*client).queueOutbound"), on("server.(*Server).internalSendLoop")},
	},
	{
		Name: "raft-blocks", Title: "Blocks of Raft logs",
		Bound:  "one write buffer for each group, and the blocks that were read in the last 10 s",
		Change: "fewer Raft groups: consumers with R1 or in memory, fewer streams; GOMEMLIMIT",
		rules: []rule{
			on("server.(*raft).storeToWAL", "server.(*raft).loadEntry", "server.(*raft).loadFirstEntry", "server.(*checkpoint).InstallSnapshot", "server.(*raft).InstallSnapshot", "server.(*raft).setupLastSnapshot", "server.(*raft).installSnapshot"),
			on("server.getMsgBlockBuf").with("server.(*jetStream).createRaftGroup", "server.(*raft)"),
		},
	},
	{
		Name: "raft-entries", Title: "Raft entries: appended, not yet committed or applied",
		Bound:  "20,000 entries for each group that follows (since 2.14.6 also 256 MB); none for a group whose apply was paused (ipq_apply_len in /raftz)",
		Change: "find what holds the disk up; a slower publisher while a replica catches up",
		rules: []rule{on("server.(*raft).handleAppendEntry", "server.(*raft).newAppendEntry", "server.newAppendEntry", "server.newEntry", "server.(*raft).sendAppendEntry", "server.(*raft).sendAppendEntryLocked", "server.(*raft).cachePendingEntry",
			"server.(*raft).applyCommit", "server.(*raft).ResumeApply", "server.(*raft).catchupFollower", "server.(*raft).runCatchup", "server.(*raft).sendRPC", "server.(*raft).decodeAppendEntry", "server.decodeAppendEntry",
			"server.(*raft).Propose", "server.(*raft).ProposeMulti", "server.(*raft).ForwardProposal", "server.(*CommittedEntry).ReturnToPool", "server.newCommittedEntry", "server.(*consumer).loopAndForwardProposals", "server.(*appendEntry).returnToPool", "server.(*proposedEntry).returnToPool", "server.commitSingleMsg", "server.(*raft).processAppendEntry")},
	},
	{
		Name: "raft-groups", Title: "Raft groups themselves: queues, peers, acknowledgements, subscriptions",
		Bound:  "by their number",
		Change: "fewer Raft groups",
		rules:  []rule{on("server.(*Server).initRaftNode"), by("server.(*raft)", "server.(*Server).startRaftNode", "server.(*jetStream).createRaftGroup", "server.(*defaultTransport)", "server.(*sendq)")},
	},
	{
		Name: "consumer-blocks", Title: "Consumers: blocks that were loaded to deliver from",
		Bound:  "one buffer a block, shared by its readers and kept for 10 s; none on how many blocks: consumers at different places of a stream load blocks of their own",
		Change: "fewer consumers that read old messages at once; GOMEMLIMIT; s2 compression and encryption need a second buffer for each load",
		rules:  []rule{on("server.getMsgBlockBuf").with("server.(*consumer)")},
	},
	{
		Name: "consumer-messages", Title: "Consumers: messages on their way, and their state",
		Bound:  "max_ack_pending and the pull batches, for each consumer",
		Change: "a smaller max_ack_pending, smaller batches, fewer consumers",
		rules:  []rule{on("server.(*consumer).getNextMsg", "server.(*consumer).deliverMsg"), by("server.(*consumer)", "server.(*consumerFileStore)", "server.(*stream).internalLoop", "server.(*jetStream).applyConsumerEntries", "server.(*jetStream).applyConsumerMsgOp", "server.(*jsAckMsg)", "server.(*jsPubMsg)")},
	},
	{
		Name: "recovery", Title: "Blocks that a start read",
		Bound:  "one block for each stream that recovers at the same time; freed afterwards",
		Change: "a clean stop before a start: the state files spare it",
		rules:  []rule{on("server.(*fileStore).recoverMsgs", "server.(*fileStore).recoverFullState", "server.(*msgBlock).rebuildState", "server.(*fileStore).recoverMsgBlock")},
	},
	{
		Name: "stream-state", Title: "State of streams: subjects, deleted messages, message ids",
		Bound:  "by the number of subjects, of interior deletes, and of ids within the duplicate window",
		Change: "fewer subjects a stream; a shorter duplicate window",
		rules:  []rule{on("stree", "avl", "gsl", "server.(*stream).storeMsgId", "server.(*stream).storeMsgIdLocked", "server.(*fileStore).writeFullState", "server.(*fileStore)._writeFullState", "server.(*fileStore).populateGlobalPerSubjectInfo")},
	},
	{
		Name: "storing", Title: "Blocks and messages of streams: written, or read by others than consumers",
		Bound:  "one write buffer for each stream, and the blocks that were read in the last 10 s",
		Change: "GOMEMLIMIT; fewer streams that are written to at once",
		rules:  []rule{on("server.getMsgBlockBuf"), by("server.(*fileStore)", "server.(*jetStream).applyStreamMsgOp", "server.(*jetStream).applyStreamEntries", "server.(*msgBlock)", "server.(*memStore)", "server.(*cache)", "server.(*stream).processJetStreamMsg", "server.(*stream).processJetStreamMsgWithBatch", "server.(*stream).processInboundJetStreamMsg", "server.(*stream).queueInbound", "server.(*stream).processClusteredInboundMsg")},
	},
	{
		Name: "service-imports", Title: "Requests to services of other accounts that wait for a response",
		Bound:  "none on their number; one whose response does not come is kept for 2 min, or as long as its export says",
		Change: "find the service that does not answer; fewer requests to it until it does",
		rules:  []rule{on("server.(*client).setupResponseServiceImport", "server.(*Account).addRespServiceImport", "server.(*Account).addReverseRespMapEntry", "server.(*importMap)")},
	},
	{
		Name: "assets", Title: "Streams and consumers themselves: assignments, configurations, queues",
		Bound:  "by their number",
		Change: "fewer consumers and streams; no consumer made for each request",
		rules: []rule{
			on("server.(*jetStream).applyMetaEntries", "server.(*jetStream).processStreamAssignment", "server.(*jetStream).processConsumerAssignment", "server.(*stream).addConsumerWithAssignment", "server.(*Account).addStreamWithAssignment"),
			by("server.(*jetStream)", "server.(*stream)", "server.(*jsAccount)", "server.(*ipQueue)"),
		},
	},
	{
		Name: "connections", Title: "Connections: read buffers, subscriptions, caches",
		Bound:  "by the number of connections and of subscriptions",
		Change: "fewer connections",
		rules:  []rule{by("server.(*client)", "server.(*Sublist)", "server.(*Server).createClient", "server.(*Server).createRoute", "server.(*Server).createInternalClient", "server.(*Server).acceptConnections", "server.(*level)", "server.(*outbound)", "server.(*Server).sendInternalMsg")},
	},
	{
		Name: "server", Title: "The server itself: monitoring, profiling, TLS, Go's own",
		Bound:  "some megabytes",
		Change: "nothing",
		rules:  []rule{on("http.(*conn)", "http.(*Server)", "server.(*Server).Start", "server.Run", "server.NewServer", "server.ConfigureOptions", "runtime.main", "runtime.doInit", "runtime.doInit1", "runtime.systemstack", "runtime.mstart", "runtime.bgsweep", "runtime.bgscavenge", "tls.(*Conn)", "pprof.WriteHeapProfile")},
	},
}

// factorOf is the number of the factor of a stack, -1 where no rule knows it.
func factorOf(stack []string) int {
	return slices.IndexFunc(factors, func(f Factor) bool {
		return slices.ContainsFunc(f.rules, func(r rule) bool { return r.holds(stack) })
	})
}

func (r rule) holds(stack []string) bool {
	if r.by != nil {
		first := slices.IndexFunc(stack, func(frame string) bool { return strings.HasPrefix(frame, "server.(*") })
		return first >= 0 && oneOf(r.by, stack[first])
	}
	for _, functions := range r.on {
		if !slices.ContainsFunc(stack, func(frame string) bool { return oneOf(functions, frame) }) {
			return false
		}
	}
	return true
}

func oneOf(functions []string, frame string) bool {
	return slices.ContainsFunc(functions, func(name string) bool { return within(frame, name) })
}

// within says whether a frame is a function, or of a type or package, of this name:
// closures and methods included.
func within(frame, name string) bool {
	rest, found := strings.CutPrefix(frame, name)
	return found && (rest == "" || rest[0] == '.')
}
