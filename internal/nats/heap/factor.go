package heap

import (
	"slices"
	"strings"
)

// serverPackage is the import path prefix of nats-server's functions.
const serverPackage = "github.com/nats-io/nats-server/"

// Factor is a category of nats-server's heap usage, such as send buffers, with the rules that
// recognize its allocation stacks.
type Factor struct {
	Name   string `json:"name"` // stable, such as "catchup-source"
	Title  string `json:"title"`
	Advice string `json:"advice,omitempty"` // how to reduce it, as an imperative clause

	rules []rule
}

// rule matches a stack that contains a function from each list in allOf, or whose innermost
// nats-server method is in innermost.
type rule struct {
	allOf     [][]string
	innermost []string
}

// calls returns a rule that matches any of functions at any depth.
func calls(functions ...string) rule { return rule{allOf: [][]string{functions}} }

// and returns a copy of r that also requires one of functions on the stack.
func (r rule) and(functions ...string) rule {
	r.allOf = append(slices.Clip(r.allOf), functions)
	return r
}

// allocatedBy returns a rule that matches if the innermost nats-server method is one of methods,
// which may also name types.
func allocatedBy(methods ...string) rule { return rule{innermost: methods} }

// factors are tried in order, so those that identify a purpose precede those that identify a data
// structure. The function names are the same in 2.12.4 and 2.15.3; testdata has profiles of both.
var factors = []Factor{
	{
		Name: "catchup-source", Title: "Catch-up (sender): messages and blocks",
		Advice: "lower max_outstanding_catchup (default 64 MB per stream and peer)",
		rules:  []rule{calls("server.(*stream).runCatchup")},
	},
	{
		Name: "catchup-queue", Title: "Catch-up (receiver): messages waiting to be stored",
		Advice: "lower max_outstanding_catchup on the other servers, or use a faster disk",
		rules:  []rule{calls("server.(*stream).processSnapshot").and("server.(*client).deliverMsg"), calls("server.(*stream).processCatchupMsg").and("server.copyBytes")},
	},
	{
		Name: "catchup-blocks", Title: "Catch-up (receiver): cached blocks",
		Advice: "set GOMEMLIMIT below the memory limit",
		rules:  []rule{calls("server.(*stream).processCatchupMsg")},
	},
	{
		Name: "send-buffers", Title: "Send buffers of clients and routes",
		Advice: "lower max_outstanding_catchup if other servers are catching up; otherwise find the slow connection by its pending bytes in /connz and /routez",
		rules:  []rule{calls("server.nbPoolGet", "server.nbPoolPut"), calls("server.(*client).queueOutbound"), calls("server.(*Server).internalSendLoop")},
	},
	{
		Name: "raft-blocks", Title: "Raft WAL: cached blocks",
		Advice: "use fewer Raft groups, and set GOMEMLIMIT",
		rules: []rule{
			calls("server.(*raft).storeToWAL", "server.(*raft).loadEntry", "server.(*raft).loadFirstEntry", "server.(*checkpoint).InstallSnapshot", "server.(*raft).InstallSnapshot", "server.(*raft).setupLastSnapshot", "server.(*raft).installSnapshot"),
			calls("server.getMsgBlockBuf").and("server.(*jetStream).createRaftGroup", "server.(*raft)"),
		},
	},
	{
		Name: "raft-entries", Title: "Raft entries not yet committed or applied",
		Advice: "check the disk, and slow down publishers while a replica catches up",
		rules: []rule{calls("server.(*raft).handleAppendEntry", "server.(*raft).newAppendEntry", "server.newAppendEntry", "server.newEntry", "server.(*raft).sendAppendEntry", "server.(*raft).sendAppendEntryLocked", "server.(*raft).cachePendingEntry",
			"server.(*raft).applyCommit", "server.(*raft).ResumeApply", "server.(*raft).catchupFollower", "server.(*raft).runCatchup", "server.(*raft).sendRPC", "server.(*raft).decodeAppendEntry", "server.decodeAppendEntry",
			"server.(*raft).Propose", "server.(*raft).ProposeMulti", "server.(*raft).ForwardProposal", "server.(*CommittedEntry).ReturnToPool", "server.newCommittedEntry", "server.(*consumer).loopAndForwardProposals", "server.(*appendEntry).returnToPool", "server.(*proposedEntry).returnToPool", "server.commitSingleMsg", "server.(*raft).processAppendEntry")},
	},
	{
		Name: "raft-groups", Title: "Raft groups: queues, peers, subscriptions",
		Advice: "use fewer Raft groups",
		rules:  []rule{calls("server.(*Server).initRaftNode"), allocatedBy("server.(*raft)", "server.(*Server).startRaftNode", "server.(*jetStream).createRaftGroup", "server.(*defaultTransport)", "server.(*sendq)")},
	},
	{
		Name: "consumer-blocks", Title: "Consumers: cached blocks",
		Advice: "have fewer consumers read old messages at once, and set GOMEMLIMIT",
		rules:  []rule{calls("server.getMsgBlockBuf").and("server.(*consumer)")},
	},
	{
		Name: "consumer-messages", Title: "Consumers: in-flight messages and state",
		Advice: "lower max_ack_pending and pull batch sizes, or use fewer consumers",
		rules:  []rule{calls("server.(*consumer).getNextMsg", "server.(*consumer).deliverMsg"), allocatedBy("server.(*consumer)", "server.(*consumerFileStore)", "server.(*stream).internalLoop", "server.(*jetStream).applyConsumerEntries", "server.(*jetStream).applyConsumerMsgOp", "server.(*jsAckMsg)", "server.(*jsPubMsg)")},
	},
	{
		Name: "recovery", Title: "Blocks read during recovery",
		Advice: "shut down cleanly, so that recovery can use the state files",
		rules:  []rule{calls("server.(*fileStore).recoverMsgs", "server.(*fileStore).recoverFullState", "server.(*msgBlock).rebuildState", "server.(*fileStore).recoverMsgBlock")},
	},
	{
		Name: "stream-state", Title: "Stream state: subjects, deletes, message IDs",
		Advice: "use fewer subjects per stream, or a shorter duplicate window",
		rules:  []rule{calls("stree", "avl", "gsl", "server.(*stream).storeMsgId", "server.(*stream).storeMsgIdLocked", "server.(*fileStore).writeFullState", "server.(*fileStore)._writeFullState", "server.(*fileStore).populateGlobalPerSubjectInfo")},
	},
	{
		Name: "storing", Title: "Streams: write buffers and cached blocks",
		Advice: "set GOMEMLIMIT, or write to fewer streams at once",
		rules:  []rule{calls("server.getMsgBlockBuf"), allocatedBy("server.(*fileStore)", "server.(*jetStream).applyStreamMsgOp", "server.(*jetStream).applyStreamEntries", "server.(*msgBlock)", "server.(*memStore)", "server.(*cache)", "server.(*stream).processJetStreamMsg", "server.(*stream).processJetStreamMsgWithBatch", "server.(*stream).processInboundJetStreamMsg", "server.(*stream).queueInbound", "server.(*stream).processClusteredInboundMsg")},
	},
	{
		Name: "service-imports", Title: "Service imports: unanswered requests",
		Advice: "find the service that does not respond, and send it fewer requests",
		rules:  []rule{calls("server.(*client).setupResponseServiceImport", "server.(*Account).addRespServiceImport", "server.(*Account).addReverseRespMapEntry", "server.(*importMap)")},
	},
	{
		Name: "assets", Title: "Stream and consumer metadata",
		Advice: "use fewer streams and consumers, and do not create a consumer per request",
		rules: []rule{
			calls("server.(*jetStream).applyMetaEntries", "server.(*jetStream).processStreamAssignment", "server.(*jetStream).processConsumerAssignment", "server.(*stream).addConsumerWithAssignment", "server.(*Account).addStreamWithAssignment"),
			allocatedBy("server.(*jetStream)", "server.(*stream)", "server.(*jsAccount)", "server.(*ipQueue)"),
		},
	},
	{
		Name: "connections", Title: "Connections: read buffers, subscriptions",
		Advice: "use fewer connections and subscriptions",
		rules:  []rule{allocatedBy("server.(*client)", "server.(*Sublist)", "server.(*Server).createClient", "server.(*Server).createRoute", "server.(*Server).createInternalClient", "server.(*Server).acceptConnections", "server.(*level)", "server.(*outbound)", "server.(*Server).sendInternalMsg")},
	},
	{
		Name: "server", Title: "Monitoring, TLS and the Go runtime",
		rules: []rule{calls("http.(*conn)", "http.(*Server)", "server.(*Server).Start", "server.Run", "server.NewServer", "server.ConfigureOptions", "runtime.main", "runtime.doInit", "runtime.doInit1", "runtime.systemstack", "runtime.mstart", "runtime.bgsweep", "runtime.bgscavenge", "tls.(*Conn)", "pprof.WriteHeapProfile")},
	},
}

// factorOf returns the index of the first factor that matches stack, or -1.
func factorOf(stack []string) int {
	return slices.IndexFunc(factors, func(f Factor) bool {
		return slices.ContainsFunc(f.rules, func(r rule) bool { return r.matches(stack) })
	})
}

// matches reports whether r applies to stack, a list of function names, innermost first.
func (r rule) matches(stack []string) bool {
	if r.innermost != nil {
		first := slices.IndexFunc(stack, func(frame string) bool { return strings.HasPrefix(frame, "server.(*") })
		return first >= 0 && withinAny(r.innermost, stack[first])
	}
	for _, functions := range r.allOf {
		if !slices.ContainsFunc(stack, func(frame string) bool { return withinAny(functions, frame) }) {
			return false
		}
	}
	return true
}

// withinAny reports whether frame is within one of functions.
func withinAny(functions []string, frame string) bool {
	return slices.ContainsFunc(functions, func(name string) bool { return within(frame, name) })
}

// within reports whether frame is the named function, one of its closures, or part of the named type or package.
func within(frame, name string) bool {
	rest, found := strings.CutPrefix(frame, name)
	return found && (rest == "" || rest[0] == '.')
}
