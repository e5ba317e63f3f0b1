package probes

import (
	"context"
	"errors"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
)

// fillStore creates a store of at most the given bytes, with messages of the given size, and closes it.
func fillStore(
	ctx context.Context, server *natsfs.Server, dir string, cfg natsfs.StoreConfig, bytes int64, size units.Size,
) error {
	store, err := server.OpenStore(dir, cfg)
	if err != nil {
		return err
	}
	subject := cfg.Name
	if len(cfg.Subjects) > 0 {
		subject = cfg.Subjects[0]
	}
	record := recordBytes(subject, size)
	payloads := newPayloadPool(size)
	for range max(1, bytes/record) {
		if err = context.Cause(ctx); err != nil {
			break
		}
		if _, err = payloads.storeMsg(store, subject); err != nil {
			break
		}
	}
	return errors.Join(err, store.Close())
}

// recordBytes returns the size of a message in a block (writeMsgRecordLocked in nats-server's
// filestore.go).
func recordBytes(subject string, payload units.Size) int64 {
	const header, checksum = 22, 8
	return header + int64(len(subject)) + int64(payload) + checksum
}

// prefillTime returns the time allowed to write bytes before a round, on the slowest usable volume.
func prefillTime(bytes int64) time.Duration {
	const bytesPerSecond = 20e6
	return time.Duration(float64(bytes) / bytesPerSecond * float64(time.Second))
}

// groupSetupTime is the time allowed to create and remove a Raft group's directory on a network
// file system.
const groupSetupTime = 5 * time.Millisecond
