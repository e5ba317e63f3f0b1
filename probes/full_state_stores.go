package probes

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"storebench/internal/metrics"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// stateInfo returns what both probes need if each stream gets payload bytes.
func (p Stores) stateInfo(payload int64) Info {
	const smallFiles = 64 << 10 // per stream
	// A message of one byte takes 64 in a block.
	stored := min(int64(p.Streams)*(payload+64*payload/int64(p.Size)), p.footprint().Bytes)
	return Info{
		Footprint:   Footprint{Bytes: stored + int64(p.Streams)*smallFiles + 1<<20, Files: p.footprint().Files},
		Overhead:    syncGrace + closeTimeout + prefillTime(stored),
		ParallelIO:  p.Streams,
		NeedsCanary: !p.Server.SyncAlways() && p.Streams <= maxCanaryQueueOps,
	}
}

// withStates creates the streams with one message per subject, and calls run. They are standalone
// stores, because a server would choose its own block size. They flush asynchronously until reopen, to
// speed up the prefill.
func (p Stores) withStates(
	ctx context.Context, env *Env, subjects int, run func(context.Context, *Env, *streams) (measure.Rounds, error),
) (measure.Rounds, error) {
	const blockSize = 4 << 20
	key := natsfs.NewKey()
	s, err := p.open(ctx, env, key, func(server *natsfs.Server, i int) (*natsfs.Store, error) {
		cfg := natsfs.StoreConfig{
			Name: streamName(i), MaxBytes: maxStoreBytes + int64(p.Size), BlockSize: blockSize, AsyncFlush: true,
			Cipher: natsfs.Cipher(p.Server.Cipher), Compression: natsfs.Compression(p.Compression), Key: key,
		}
		if subjects > 0 {
			cfg.Subjects = []string{streamSubject(i) + ".*"}
		}
		return server.OpenStore(filepath.Join(env.Dir, "stores", streamName(i)), cfg)
	})
	if err != nil {
		return nil, err
	}
	if err = prefillSubjects(ctx, s, subjects); err == nil {
		err = reopen(s, p.Server.SyncAlways())
	}
	if err != nil {
		return nil, joinErrors(err, s.close(ctx))
	}
	rounds, err := run(ctx, env, s)
	if len(rounds) > 0 {
		rounds[0].Warnings = s.warnings()
	}
	return rounds, joinErrors(err, s.close(ctx))
}

// prefillSubjects stores a message for each subject, or one without a subject. Later writes add none.
func prefillSubjects(ctx context.Context, s *streams, subjects int) error {
	for i, store := range s.stores {
		for n := range max(1, subjects) {
			if s.subjects[i] = ""; subjects > 0 {
				s.subjects[i] = fmt.Sprintf("%s.%d", streamSubject(i), n)
			}
			if _, err := s.payloads.storeMsg(store, s.subjects[i]); err != nil || ctx.Err() != nil {
				return fmt.Errorf("fill stream %d: %w", i, cmp.Or(err, context.Cause(ctx)))
			}
		}
	}
	return nil
}

// reopen closes, syncs and reopens the stores, so that the round's syncs do not include the
// prefill.
func reopen(s *streams, syncAlways bool) error {
	for _, store := range s.stores {
		if err := store.Close(); err != nil {
			return err
		}
	}
	if err := Syncfs(s.dir); err != nil {
		return err
	}
	for i, store := range s.stores {
		cfg := store.Config()
		cfg.AsyncFlush, cfg.SyncAlways = false, syncAlways
		reopened, err := s.server.OpenStore(store.Dir(), cfg)
		if err != nil {
			s.stores = s.stores[:i] // the rest are closed
			return err
		}
		s.stores[i] = reopened
	}
	return nil
}

// stateSize returns the size of the largest state file.
func stateSize(s *streams) measure.Measurement {
	size := int64(0)
	for _, store := range s.stores {
		if info, err := os.Stat(filepath.Join(store.Dir(), "msgs", "index.db")); err == nil {
			size = max(size, info.Size())
		}
	}
	return measure.Value(metrics.StateSize, float64(size))
}
