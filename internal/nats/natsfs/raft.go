package natsfs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/upstream"
)

// otherPeers are the peer IDs of the other two members of a group. No such servers exist.
var otherPeers = []string{"storebnB", "storebnC"}

// CreateGroup creates the files of a three-server Raft group as a clean shutdown leaves them: peers,
// term and vote, a snapshot, and an empty log.
func (s *Server) CreateGroup(name string) error {
	log, err := s.openLog(name)
	if err != nil {
		return err
	}
	// The snapshot below covers this entry, and removes it from the log.
	if _, err := log.StoreMsg("", nil, []byte("an entry")); err != nil {
		return errors.Join(err, log.Close())
	}
	self := s.ns.Node()
	bootstrapErr := s.bootstrapGroup(name, log, append([]string{self}, otherPeers...))
	voteErr := s.semaphore.WriteTermVote(log.dir, TermVote(1, self))
	if err := errors.Join(bootstrapErr, voteErr); err != nil {
		return errors.Join(fmt.Errorf("create Raft group %q: %w", name, err), log.Close())
	}
	const recovering = true
	node, err := s.startGroup(name, log, recovering)
	if err != nil {
		return err
	}
	defer func() {
		node.Stop()
		node.WaitForStop()
	}()
	return installFirstSnapshot(node, log.dir)
}

// bootstrapGroup writes the peer state of a new Raft group into the directory of its log. peers are the IDs
// of all members.
func (s *Server) bootstrapGroup(name string, log *Store, peers []string) error {
	const allPeersKnown = true
	return serverBootstrapRaftNode(s.ns, &server.RaftConfig{Name: name, Store: log.dir}, peers, allPeersKnown)
}

// installFirstSnapshot gives a node, whose files are in dir, a snapshot of its first log entry.
func installFirstSnapshot(node server.RaftNode, dir string) error {
	peers, err := os.ReadFile(filepath.Join(dir, upstream.PeersFile))
	if err != nil {
		return err
	}
	snapshot := raftSnapshot{lastTerm: 1, lastIndex: 1, peerstate: peers, data: []byte("a state")}
	return raftInstallSnapshot(reflect.ValueOf(node).UnsafePointer(), unsafe.Pointer(&snapshot))
}

// StartGroup starts a Raft group from its files, as a clustered server does for each group at
// startup (createRaftGroup in jetstream_cluster.go). The group runs until the server closes. It
// holds no elections, because no peer is connected.
func (s *Server) StartGroup(name string) error {
	log, err := s.openLog(name)
	if err != nil {
		return err
	}
	if _, err := readPeerState(s.semaphore.sem, log.dir); err != nil {
		return errors.Join(fmt.Errorf("start Raft group %q: %w", name, err), log.Close())
	}
	const recovering = true
	_, err = s.startGroup(name, log, recovering)
	return err
}

// openLog opens or creates a group's log.
func (s *Server) openLog(name string) (*Store, error) {
	dir := filepath.Join(s.opts.StoreDir, server.JetStreamStoreDir, s.ns.SystemAccount().GetName(), upstream.RaftGroupsDir, name)
	return s.OpenStore(dir, StoreConfig{
		Name:       name,
		BlockSize:  upstream.MediumBlock,
		Cipher:     s.opts.Cipher,
		Key:        s.key,
		SyncAlways: s.opts.SyncAlways,
	})
}

// startGroup starts a Raft node with log as its WAL. recovering is set after a restart.
func (s *Server) startGroup(name string, log *Store, recovering bool) (server.RaftNode, error) {
	wal, ok := log.ss.(server.WAL)
	if !ok {
		return nil, errors.New("nats-server's file store does not implement WAL")
	}
	cfg := &server.RaftConfig{Name: name, Store: log.dir, Log: wal, Track: true, Managed: true, Recovering: recovering}
	start := sync.OnceValues(func() (server.RaftNode, error) {
		return serverStartRaftNode(s.ns, upstream.GlobalAccount, cfg, map[string]string{})
	})
	s.firstGroup.Do(func() { _, _ = start() }) // the next call returns the same results
	node, err := start()
	if err != nil {
		return nil, fmt.Errorf("start Raft group %q: %w", name, err)
	}
	return node, nil
}
