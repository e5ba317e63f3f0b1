package testcluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"storebench/internal/upstream"
)

// openStore keeps the store directory open, because its path may be replaced later.
func (n *Node) openStore(path string) (err error) {
	n.store, err = os.OpenRoot(path)
	if err != nil {
		return fmt.Errorf("open the store directory: %w", err)
	}
	n.dir, err = n.store.Open(".")
	return err
}

func (n *Node) closeStore() {
	if n.store != nil {
		_ = n.store.Close()
		_ = n.dir.Close()
	}
}

// StreamDir returns the directory of a stream of Account, in the store directory of a server.
func StreamDir(store, stream string) string {
	return filepath.Join(store, upstream.JetStreamDir, Account, upstream.StreamsDir, stream)
}

// RaftGroupsDir returns the directory that has one for each Raft group, in the store directory of a server.
func RaftGroupsDir(store string) string {
	const systemAccount = "SYSTEM" // as in the server's configuration
	return filepath.Join(store, upstream.JetStreamDir, systemAccount, upstream.RaftGroupsDir)
}

// Wipe empties the store of a killed server.
func (n *Node) Wipe() error {
	entries, err := fs.ReadDir(n.store.FS(), ".")
	for _, entry := range entries {
		err = errors.Join(err, n.store.RemoveAll(entry.Name()))
	}
	return err
}
