package probes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Stores are the streams of a probe that times one operation. Each has its own caller.
type Stores struct {
	Server      workload.Server
	Streams     int
	Size        units.Size // of a message
	Compression string
}

// maxStoreBytes is the max_bytes of each of Stores.
const maxStoreBytes = 8 << 20

// footprint returns the space for each stream's limit, a quarter more for the block being discarded,
// and one block being written or compressed.
func (p Stores) footprint() Footprint {
	perStream := maxStoreBytes + maxStoreBytes/4 + 8<<20 + int64(p.Size)
	return Footprint{Bytes: int64(p.Streams) * perStream, Files: int64(p.Streams)*64 + 64}
}

// streams is an embedded server with its stores.
type streams struct {
	server          *natsfs.Server
	stores          []*natsfs.Store
	subjects        []string
	payloads        *payloadPool
	dir             string
	startupWarnings int // number of lines logged before the streams existed
}

// open starts a server in the round's directory, and calls makeStore for each stream.
func (p Stores) open(
	ctx context.Context, env *Env, key natsfs.Key, makeStore func(server *natsfs.Server, i int) (*natsfs.Store, error),
) (*streams, error) {
	server, err := startServer(ctx, p.Server, env.Dir, key)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, err)
	}
	s := &streams{server: server, payloads: newPayloadPool(p.Size), dir: env.Dir}
	for i := range p.Streams {
		store, err := makeStore(server, i)
		if err != nil {
			return nil, joinErrors(withVolumeError(ctx, env.Dir, err), s.close(ctx))
		}
		s.stores, s.subjects = append(s.stores, store), append(s.subjects, streamSubject(i))
	}
	s.startupWarnings = len(server.Warnings())
	return s, nil
}

const streamPrefix, subjectPrefix = "STOREBENCH", "storebench"

func streamName(i int) string    { return fmt.Sprintf("%s-%d", streamPrefix, i) }
func streamSubject(i int) string { return fmt.Sprintf("%s.%d", subjectPrefix, i) }

// warnings returns the server's warnings, other than those from startup, which concern the configuration.
func (s *streams) warnings() []string { return serverWarnings(s.server, s.startupWarnings, s.dir) }

// close closes the standalone stores and the server. It returns ErrAborted after closeTimeout.
func (s *streams) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	closed := make(chan error, 1)
	go func() { closed <- s.closeStores() }()
	select {
	case err := <-closed:
		if s.server.Close(ctx) != nil {
			return joinErrors(err, ErrAborted)
		}
		return err
	case <-ctx.Done():
		return ErrAborted
	}
}

// closeStores closes the stores that the server does not own.
func (s *streams) closeStores() (err error) {
	for _, store := range s.stores {
		if store.Standalone() {
			err = errors.Join(err, store.Close())
		}
	}
	return err
}

// waitsAfter returns a function that reports the I/O semaphore waits since the end of a
// warm-up that begins now.
func (s *streams) waitsAfter(warmup time.Duration) func() *measure.SemaphoreWaits {
	var before atomic.Pointer[natsfs.SemaphoreStats]
	mark := func() {
		w := s.server.SemaphoreStats()
		before.Store(&w)
	}
	if mark(); warmup > 0 {
		time.AfterFunc(warmup, mark)
	}
	return func() *measure.SemaphoreWaits { return toSemaphoreWaits(s.server.SemaphoreStats().Sub(*before.Load())) }
}
