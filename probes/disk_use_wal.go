package probes

import (
	"io/fs"
	"os"
)

// In the default sync mode a Raft log is not synced as it grows, and a snapshot deletes its blocks.
// Blocks deleted before writeback never reach the disk. This takes minutes to reach steady state,
// so disk-use calculates it from nats-server 2.15 (jetstream_cluster.go) and the Linux defaults.
const (
	snapshotBytes     = 8 << 20 // compactSizeMin
	snapshotInterval  = 150.0   // mean seconds: compactInterval plus up to a minute of jitter
	compressThreshold = 8 << 10 // bytes of payload and subject
	entryOverhead     = 160     // bytes: record and append entry headers, subject and reply
	syncInterval      = 120.0   // seconds: defaultSyncInterval in filestore.go
	// dirtyExpire is vm.dirty_expire_centisecs, in seconds. Logs with a mean lifetime above
	// minWritebackAge seconds sometimes reach that age.
	dirtyExpire, minWritebackAge = 30.0, 24.0
)

// logBytesPerMessage returns the Raft log bytes per message that reach the disk in steady state.
func (p raftParams) logBytesPerMessage() float64 {
	entry := float64(p.MessageSize)
	if entry >= compressThreshold {
		entry /= 2 // see newPayload
	}
	entry += entryOverhead
	cycle := min(snapshotInterval, snapshotBytes/(entry*p.Rate/float64(p.Streams)))
	byKernel := 1 - dirtyExpire/2/cycle // a snapshot drops the entries since the last writeback
	if cycle < dirtyExpire {
		byKernel = (cycle - minWritebackAge) / (dirtyExpire - minWritebackAge) / 2
	}
	bySync := cycle / 2 / syncInterval // a sync finds half a log on average
	return entry * max(byKernel, bySync)
}

// fileSizes maps file names to sizes in bytes.
type fileSizes map[string]int64

// logBlocks returns the Raft log blocks of the server on the volume.
func (g *raftGroup) logBlocks() fileSizes {
	store, all := os.DirFS(g.opts.Stores[target]), fileSizes{}
	names, _ := fs.Glob(store, "jetstream/*/_js_/*/msgs/*.blk") // the pattern is valid
	for _, name := range names {
		if info, err := fs.Stat(store, name); err == nil { // a snapshot may have removed it
			all[name] = info.Size()
		}
	}
	return all
}

// growth returns the bytes added since before.
func (b fileSizes) growth(before fileSizes) (bytes float64) {
	for name, size := range b {
		bytes += float64(max(0, size-before[name]))
	}
	return bytes
}
