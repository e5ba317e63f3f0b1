package probes

import (
	"io/fs"
	"os"
)

// In the default sync mode nothing flushes a Raft log as it grows, and a snapshot removes its blocks. Those that are
// gone before the kernel gets to them never reach the disk. That takes minutes to settle, so it is the one part of
// disk-use that is calculated: by the rules of nats-server 2.15 (jetstream_cluster.go), and the defaults of Linux.
const (
	snapshotBytes = 8 << 20 // compactSizeMin
	snapshotEvery = 150.0   // seconds at most, on average: compactInterval, and up to a minute more
	compressFrom  = 8 << 10 // bytes of a message with its subject: compressThreshold
	entryOverhead = 160     // bytes: the heads of record and append entry, subject and reply
	syncInterval  = 120.0   // seconds: defaultSyncInterval in filestore.go
	// writeOutAfter is for how many seconds the kernel leaves a dirty file alone: vm.dirty_expire_centisecs. Logs that
	// last over tooYoung seconds on average get that old at times.
	writeOutAfter, tooYoung = 30.0, 24.0
)

// logWritten is how many bytes of Raft log reach the disk for a message, in the long run.
func (p raftParams) logWritten() float64 {
	entry := float64(p.MessageSize)
	if entry >= compressFrom {
		entry /= 2 // see payload
	}
	entry += entryOverhead
	cycle := min(snapshotEvery, snapshotBytes/(entry*p.Rate/float64(p.Streams)))
	byKernel := 1 - writeOutAfter/2/cycle // a snapshot drops what came since the kernel last wrote
	if cycle < writeOutAfter {
		byKernel = (cycle - tooYoung) / (writeOutAfter - tooYoung) / 2
	}
	bySync := cycle / 2 / syncInterval // which finds half a log on average
	return entry * max(byKernel, bySync)
}

// blocks are the sizes of files in bytes, by their names.
type blocks map[string]int64

// logBlocks are those of the Raft logs of the server on the volume.
func (g *raftGroup) logBlocks() blocks {
	store, all := os.DirFS(g.opts.Stores[target]), blocks{}
	names, _ := fs.Glob(store, "jetstream/*/_js_/*/msgs/*.blk") // the pattern is valid
	for _, name := range names {
		if info, err := fs.Stat(store, name); err == nil { // else a snapshot removed it meanwhile
			all[name] = info.Size()
		}
	}
	return all
}

// since is how many of their bytes are new.
func (b blocks) since(before blocks) (bytes float64) {
	for name, size := range b {
		bytes += float64(max(0, size-before[name]))
	}
	return bytes
}
