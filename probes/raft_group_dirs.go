package probes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/nats/natsfs"
)

// groupSetupTime is the time allowed to create and remove a Raft group's directory on a network
// file system.
const groupSetupTime = 5 * time.Millisecond

// groupFootprint returns the footprint of n groups. Each has a directory, a file and a temporary
// file, of one block each.
func groupFootprint(n int64) Footprint { return Footprint{Bytes: n * 3 * 4096, Files: n*3 + 2} }

// votedPeer is a Raft peer ID, which has 8 bytes.
const votedPeer = "storebch"

// prepareGroups creates and syncs n group directories, each with the file of an earlier term, as on
// a running server.
func prepareGroups(ctx context.Context, dir string, n int) ([]string, error) {
	dirs := make([]string, n)
	earlier := natsfs.TermVote(1, votedPeer)
	for i := range dirs {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		dirs[i] = filepath.Join(dir, fmt.Sprintf("S-R3F-%05d", i))
		if err := os.Mkdir(dirs[i], 0o700); err != nil {
			return nil, fmt.Errorf("create Raft group directory: %w", err)
		}
		if err := os.WriteFile(filepath.Join(dirs[i], "tav.idx"), earlier, 0o600); err != nil {
			return nil, fmt.Errorf("create term and vote file: %w", err)
		}
	}
	return dirs, Syncfs(dir)
}
