package probes

import (
	"context"
	"fmt"
	"path/filepath"

	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// Mixed runs all jobs of a node concurrently: stores, periodic syncs, state files, consumer state
// writes, and the recovery of a store.
type Mixed struct {
	Rate   float64      `param:"rate" min:"0.1" max:"10000000" help:"total msg/s"`
	Stored measure.Size `param:"stored" min:"4096" max:"1073741824" help:"size of the store that is recovered in the background"`
	consumerParams
	streamParams
}

// The rates of the background work, per second over all streams. They are far above those of a
// server, which syncs a stream and writes its state every 2 minutes, so that a round has samples.
const (
	mixedSyncRate     = 4
	mixedStateRate    = 8
	mixedRecoveryRate = 8
)

var _ = register(func() Probe {
	return &Mixed{
		Rate: 1000, Stored: 1900 << 10,
		consumerParams: defaultConsumers(), streamParams: defaultStreams(),
	}
})

// Info implements Probe.
func (p *Mixed) Info() Info {
	n := p.streamsFootprint()
	n.Bytes += p.consumerBytes() + 2*int64(p.Stored) + 8<<20
	n.Files += p.consumerFiles() + int64(p.Stored)/32000*2 + 32
	parts := []struct {
		metric, help string
		kind         measure.Kind
	}{
		{"store", "StoreMsg latency from the scheduled start", measure.Latency},
		{"sync", "duration of one stream's sync", measure.Marker},
		{"state", "WriteFullState latency", measure.Latency},
		{"consumer", "consumer state write latency", measure.Latency},
		{"recovery", "time to open and close a store with a cold page cache", measure.Latency},
	}
	var metrics, alone []Metric
	for _, part := range parts {
		metrics = append(metrics, Metric{Name: part.metric, Unit: measure.Seconds, Help: part.help + ", under mixed load", Kind: part.kind})
		alone = append(alone, Metric{Name: part.metric + "_alone", Unit: measure.Seconds, Help: part.help + ", with no other load"})
	}
	return Info{
		Name:          "mixed",
		Topic:         "mixed load",
		Summary:       "block writes, syncs, state writes and recovery, together and separately",
		Why:           "A server's I/O shares the disk, the I/O semaphore and the store locks, so operations that are fast alone can be slow together. This probe is the closest to a live server.",
		Metrics:       append(metrics, alone...),
		Footprint:     n,
		InvalidReason: p.invalidReason(),
		Memory:        p.stateMemory() + p.keysMemory(),
		Overhead:      6*grace + closeTimeout + p.retainedFillTime() + p.stateSetupTime() + prefillTime(int64(p.Stored)),
	}
}

// Run implements Probe.
func (p *Mixed) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	parts, err := p.activities(ctx, env, s)
	if err != nil {
		return nil, joinErrors(err, s.close(ctx))
	}
	measured, err := runAloneAndTogether(ctx, env, s, env.Duration, parts)
	return s.attachWarnings(measured), joinErrors(err, s.close(ctx))
}

// activities returns the five jobs of a round, in the order of Info.Metrics.
func (p *Mixed) activities(ctx context.Context, env *Env, s *streams) ([]activity, error) {
	consumers, err := p.consumerActivity("consumer", s)
	if err != nil {
		return nil, err
	}
	reopen, err := p.recoveryActivity(ctx, env, s)
	if err != nil {
		return nil, err
	}
	n := int64(len(s.stores))
	return []activity{
		p.storeActivity(s, p.Rate),
		openLoopActivity("sync", 1, mixedSyncRate, func(_ int, i int64) error { return s.stores[i%n].SyncBlocks() }),
		openLoopActivity("state", 1, mixedStateRate, func(_ int, i int64) error { return s.stores[i%n].WriteFullState() }),
		consumers, reopen,
	}, nil
}

// recoveryActivity returns an activity that repeatedly opens a store with a cold page cache.
func (p *Mixed) recoveryActivity(ctx context.Context, env *Env, s *streams) (activity, error) {
	dir := filepath.Join(env.Dir, "background")
	cfg := natsfs.StoreConfig{
		Name: "BACKGROUND", Subjects: []string{"background"}, Cipher: natsfs.Cipher(p.Cipher), Compression: natsfs.Compression(p.Compression), Key: natsfs.NewKey(),
	}
	if err := fillStore(ctx, s.server, dir, cfg, int64(p.Stored), s.payload); err != nil {
		return activity{}, fmt.Errorf("create the store to recover: %w", err)
	}
	if err := Syncfs(dir); err != nil {
		return activity{}, err
	}
	return openLoopActivity("recovery", 1, mixedRecoveryRate, func(int, int64) error {
		if _, err := evictDir(dir); err != nil {
			return err
		}
		store, err := s.server.OpenStore(dir, cfg)
		if err != nil {
			return err
		}
		return store.Close()
	}), nil
}
