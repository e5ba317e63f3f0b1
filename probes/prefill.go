package probes

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// fillStore makes a store of about so many bytes and closes it.
func fillStore(ctx context.Context, server *natsfs.Server, dir string, cfg natsfs.StoreConfig, bytes int64, message []byte) error {
	store, err := server.OpenStore(dir, cfg)
	if err != nil {
		return err
	}
	subject := cfg.Name
	if len(cfg.Subjects) > 0 {
		subject = cfg.Subjects[0]
	}
	record := recordBytes(subject, measure.Size(len(message)))
	for range max(1, bytes/record) {
		if err = context.Cause(ctx); err != nil {
			break
		}
		if _, err = store.StoreMsg(subject, nil, message); err != nil {
			break
		}
	}
	return errors.Join(err, store.Close())
}

// recordBytes is what a message takes in a block: its header, subject and checksum besides
// what was published (writeMsgRecordLocked in nats-server's filestore.go).
func recordBytes(subject string, payload measure.Size) int64 {
	const header, checksum = 22, 8
	return header + int64(len(subject)) + int64(payload) + checksum
}

// deleteWithin deletes messages of a store that holds so many, evenly spread and neither
// the first nor the last.
func deleteWithin(ctx context.Context, store *natsfs.Store, stored, deletes int) error {
	for d := range deletes {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if _, err := store.RemoveMsg(2 + uint64(d*(stored-2)/deletes)); err != nil {
			return err
		}
	}
	return nil
}

// preparation is what writing so many bytes before a round may take, on a volume
// that is of any use.
func preparation(bytes int64) time.Duration {
	const bytesPerSecond = 20e6
	return time.Duration(float64(bytes) / bytesPerSecond * float64(time.Second))
}

// storePreparation is what storing a message may take, however small it is, and
// deletePreparation a delete with the two messages that are stored for it, on a machine that
// has other work.
const (
	storePreparation  = 10 * time.Microsecond
	deletePreparation = 2 * storePreparation
)

// groupPreparation is what making and removing the directory of one group may
// take, on a file system whose every metadata operation crosses a network.
const groupPreparation = 5 * time.Millisecond

// payload is half random and half the same, so that compression finds about as
// much to do as in structured messages.
func payload(random *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range size / 2 {
		b[i] = byte(random.Uint32())
	}
	return b
}
