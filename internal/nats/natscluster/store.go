package natscluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// openStore opens the store directory for as long as the cluster lives: its path may lead
// elsewhere later.
func (n *Node) openStore(path string) (err error) {
	if n.store, err = os.OpenRoot(path); err != nil {
		return fmt.Errorf("open the store of a server: %w", err)
	}
	n.dir, err = n.store.Open(".")
	return err
}

func (n *Node) closeStore() {
	if n.store != nil { // it could be opened
		_, _ = n.store.Close(), n.dir.Close()
	}
}

// Wipe removes what a killed server stored.
func (n *Node) Wipe() error {
	all, err := fs.ReadDir(n.store.FS(), ".")
	for _, entry := range all {
		err = errors.Join(err, n.store.RemoveAll(entry.Name()))
	}
	return err
}
