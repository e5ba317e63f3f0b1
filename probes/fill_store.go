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

// prefillTime returns the time allowed to write bytes before a round, on the slowest usable volume.
func prefillTime(bytes int64) time.Duration {
	const bytesPerSecond = 20e6
	return time.Duration(float64(bytes) / bytesPerSecond * float64(time.Second))
}
