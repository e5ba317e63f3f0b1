package natsfs

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// NodeCommand triggers a task that nats-server normally runs every minute or two.
type NodeCommand struct {
	Op      string `json:"op"` // one of the Command constants
	Account string `json:"account,omitempty"`
	Stream  string `json:"stream,omitempty"`
}

// Values of NodeCommand.Op.
const (
	CommandMetaSnapshot   = "meta-snapshot"   // the node must be the meta leader
	CommandStreamSnapshot = "stream-snapshot" // of a stream's Raft group
	CommandFullState      = "full-state"      // ForceWriteFullState of a stream
	CommandShutdown       = "shutdown"        // as SIGINT does; the process stays until it is killed
)

// NodeReply is the reply to a NodeCommand.
type NodeReply struct {
	Begin time.Time `json:"begin"`
	End   time.Time `json:"end"`
	// Skipped is true if there was no work to do or nats-server declined to take a snapshot.
	Skipped bool   `json:"skipped,omitempty"`
	Error   string `json:"error,omitempty"`
}

// ServeNode runs a nats-server in this process with the given configuration text, logging to
// stderr, and executes commands. The server logs read loops and internal subscriptions that are
// slower than slowLogThreshold; 0 means the default of 2s.
//
// It returns when commands reaches EOF. The server is still running then, so the caller must exit.
func ServeNode(config string, slowLogThreshold time.Duration, commands io.Reader, replies io.Writer) error {
	if err := CheckVersion(); err != nil {
		return err
	}
	opts := &server.Options{}
	if err := opts.ProcessConfigString(config); err != nil {
		return fmt.Errorf("parse server configuration: %w", err)
	}
	opts.NoSigs = true // the signal handler would exit the process
	ns, err := server.NewServer(opts)
	if err != nil {
		return fmt.Errorf("create nats-server: %w", err)
	}
	if slowLogThreshold > 0 {
		readLoopReport = slowLogThreshold // set before the server's goroutines start
	}
	ns.ConfigureLogger()
	go ns.Start()
	n := &node{ns: ns}
	return n.serveCommands(commands, replies)
}

// node executes commands on a server.
type node struct{ ns *server.Server }

// serveCommands reads one JSON command per line until EOF, and writes a reply to each.
func (n *node) serveCommands(commands io.Reader, replies io.Writer) error {
	out := json.NewEncoder(replies)
	for lines := bufio.NewScanner(commands); lines.Scan(); {
		var c NodeCommand
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			return fmt.Errorf("decode command: %w", err)
		}
		if err := out.Encode(n.executeTimed(c)); err != nil {
			return fmt.Errorf("write reply: %w", err)
		}
	}
	return nil
}

// executeTimed executes and times a command, and records any error in the reply.
func (n *node) executeTimed(c NodeCommand) NodeReply {
	reply := NodeReply{Begin: time.Now()}
	err := n.execute(c)
	reply.End = time.Now()
	switch {
	case err == nil:
	case snapshotDeclined(err):
		reply.Skipped = true
	default:
		reply.Error = err.Error()
	}
	return reply
}

// snapshotDeclined reports whether err only means that nats-server had no reason or no opportunity to take a
// snapshot.
func snapshotDeclined(err error) bool { return slices.Contains(noopErrors, err.Error()) }

// noopErrors are the messages of nats-server's unexported errNoSnapAvailable, errSnapInProgress and
// errCatchupsRunning.
var noopErrors = []string{
	"raft: no snapshot available",
	"raft: snapshot is already in progress",
	"raft: snapshot can not be installed while catchups running",
}

func (n *node) execute(c NodeCommand) error {
	switch c.Op {
	case CommandMetaSnapshot:
		return n.ns.JetStreamSnapshotMeta()
	case CommandStreamSnapshot:
		return n.ns.JetStreamSnapshotStream(c.Account, c.Stream)
	case CommandFullState:
		return n.writeFullState(c.Account, c.Stream)
	case CommandShutdown:
		n.ns.Shutdown()
		return nil
	}
	return fmt.Errorf("unknown command %q", c.Op)
}

// writeFullState calls ForceWriteFullState on the file store of a stream.
func (n *node) writeFullState(accountName, streamName string) error {
	account, err := n.ns.LookupAccount(accountName)
	if err != nil {
		return err
	}
	stream, err := accountLookupStream(account, streamName)
	if err != nil {
		return err
	}
	store, err := newStore(streamStore(stream), "", StoreConfig{Name: streamName})
	if err != nil {
		return err
	}
	return store.ForceWriteFullState()
}
