package rehearsal

// This file fills the streams at the speed of the volume. Each host writes the same sequences into the directory that a stream
// will have, with nats-server's own store. When the stream is then created, every replica recovers them.

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes/blocking"
	"storebench/internal/sys/randdata"
	"storebench/internal/text/units"
)

const (
	// fillChunk is the bytes that a stream writes between two syncs, and fillConcurrency the number of streams that do so at
	// once. Together they bound the data that waits for the volume.
	fillChunk       = 32 << 20
	fillConcurrency = 8
)

// fill writes the streams of this host. Their newest messages have the time now.
func (h *host) fill(ctx context.Context, now time.Time) error {
	defer debug.FreeOSMemory() // the server may need it
	return blocking.ForEach(ctx, len(h.streams), fillConcurrency, func(i int) error { return h.fillStream(ctx, h.streams[i], now) })
}

func (h *host) fillStream(ctx context.Context, s *stream, now time.Time) error {
	if s.last < 2 {
		return nil
	}
	dir := h.dirOf(s)
	store, err := natsfs.OpenStore(dir, natsfs.StoreConfig{
		Name: s.Name, Account: testcluster.Account, Subjects: []string{s.Prefix + ".>"},
		MaxMsgs: s.messages(), BlockSize: uint64(s.blockSize), AsyncFlush: true,
		Compression: natsfs.Compression(s.Group.Config.Compression), Cipher: natsfs.Cipher(h.settings.Cipher), Key: h.key,
	})
	if err != nil {
		return err
	}
	if err := errors.Join(s.writeMessages(ctx, store, now), store.Close()); err != nil {
		return err
	}
	// The server keeps the settings that it finds, and these lack most of those of the stream.
	return errors.Join(
		os.Remove(filepath.Join(dir, server.JetStreamMetaFile)), os.Remove(filepath.Join(dir, server.JetStreamMetaFileSum)))
}

// writeMessages stores the messages of s with the ages that its rate gives them. A server reads the recent ones at each start.
// It leaves out the last one; see clients.publishLast.
func (s *stream) writeMessages(ctx context.Context, store *natsfs.Store, now time.Time) error {
	const oldest = 10 * 365 * 24 * time.Hour
	maxAge := cmp.Or(time.Duration(s.Group.Config.MaxAge), oldest)
	interval := units.FromSeconds(min(1/s.rate(), maxAge.Seconds()/float64(s.last)))
	payload := make([]byte, s.Group.Size)
	perChunk := max(1, fillChunk/s.RecordSize())
	for seq := int64(1); seq < s.last; seq++ {
		randdata.Fill(payload)
		at := now.Add(-time.Duration(s.last-seq) * interval)
		if err := store.StoreReplicated(s.subjectOf(seq), payload, uint64(seq), at); err != nil {
			return err
		}
		if seq%perChunk == 0 {
			if err := cmp.Or(context.Cause(ctx), store.SyncBlocks()); err != nil {
				return err
			}
		}
	}
	return nil
}

// subjectOf returns the subject of a message with which s starts. These go through the keys in turn.
func (s *stream) subjectOf(seq int64) string {
	if s.Keys > 0 {
		return s.Subject(seq % int64(s.Keys))
	}
	return s.Subject(seq)
}

// endOfBlock returns the last sequence in the block that has a sequence. It is exact for the messages with which s starts.
func (s *stream) endOfBlock(wanted int64) int64 {
	var inBlock int64 // bytes
	for seq := int64(1); ; seq++ {
		record := natsfs.RecordBytes(s.subjectOf(seq), int64(s.Group.Size))
		if inBlock > 0 && inBlock+record > s.blockSize {
			if seq > wanted {
				return seq - 1
			}
			inBlock = 0
		}
		inBlock += record
	}
}
