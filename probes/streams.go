package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// storeParams are the parameters of all probes that create streams.
type storeParams struct {
	MessageSize measure.Size `param:"message-size" min:"1" max:"8388608" help:"message payload size"`
	Cipher      string       `param:"cipher" choices:"none,chacha,aes" help:"encryption at rest"`
	Compression string       `param:"compression" choices:"none,s2" help:"compression of full blocks"`
	Semaphore   int          `param:"io-semaphore" min:"4" max:"8192" help:"I/O semaphore size (max_concurrent_io)"`
}

func defaultStores() storeParams {
	return storeParams{MessageSize: 1 << 10, Cipher: "none", Compression: "none", Semaphore: natsfs.DefaultConcurrentIO}
}

func (p *storeParams) takeLoad(l Load) {
	p.MessageSize, p.Cipher, p.Compression = l.MessageSize, l.Cipher, l.Compression
	p.Semaphore = cmp.Or(l.Semaphore, p.Semaphore)
}

func (p storeParams) serverOptions(dir string) natsfs.Options {
	return natsfs.Options{StoreDir: dir, MaxConcurrentIO: p.Semaphore, Cipher: natsfs.Cipher(p.Cipher)}
}

// writerParams are the parameters of probes that write to streams, on an embedded server or a
// cluster.
type writerParams struct {
	storeParams
	Streams     int          `param:"streams" min:"1" max:"64" help:"number of streams"`
	Concurrency int          `param:"concurrency" min:"1" max:"1024" help:"total writers, spread over the streams; at least one per stream"`
	Sync        string       `param:"sync" choices:"default,always" help:"sync_interval, default: every 2 minutes; always: on every write"`
	MaxBytes    measure.Size `param:"max-bytes" min:"1048576" help:"max_bytes per stream; older messages are discarded"`
}

func defaultWriters() writerParams {
	return writerParams{storeParams: defaultStores(), Streams: 4, Concurrency: 4, Sync: "default", MaxBytes: 24 << 20}
}

func (p *writerParams) takeLoad(l Load) {
	p.storeParams.takeLoad(l)
	p.Streams, p.Sync = l.capped().Streams, l.Sync
}

func (p writerParams) writerTraits(loop measure.Loop) Traits {
	return Traits{Loop: loop, Semaphore: p.Semaphore, Writers: p.Concurrency}
}

// prepareBench gives each writer its own stream, unless the user chose both numbers.
func (p *writerParams) prepareBench(c *Cell) error {
	const maxStreams = 64 // as in the tag of Streams
	writersChosen, streamsChosen := c.chosen("concurrency"), c.chosen("streams")
	switch {
	case writersChosen && streamsChosen:
		if p.Concurrency < p.Streams {
			return fmt.Errorf("concurrency %d cannot drive %d streams: use --concurrency values of at least %[2]d", p.Concurrency, p.Streams)
		}
	case writersChosen:
		if p.Concurrency > maxStreams {
			return fmt.Errorf("concurrency %d needs one stream per writer, and there are at most %d: set --streams", p.Concurrency, maxStreams)
		}
		p.Streams = p.Concurrency
	case streamsChosen:
		p.Concurrency = p.Streams
	}
	return nil
}

// streamsFootprint returns the space for each stream's MaxBytes, a quarter more for the block being
// discarded, and one block being written or compressed.
func (p writerParams) streamsFootprint() Footprint {
	perStream := int64(p.MaxBytes) + int64(p.MaxBytes)/4 + 8<<20
	return Footprint{Bytes: int64(p.Streams) * perStream, Files: int64(p.Streams)*64 + 64}
}

// adjust ensures one writer per stream. Fewer is not an error, because --concurrency applies to all
// probes.
func (p *writerParams) adjust() { p.Concurrency = max(p.Concurrency, p.Streams) }

// writers returns the number of writers of one stream. The first streams get the remainder.
func (p writerParams) writers(stream int) int {
	n := p.Concurrency / p.Streams
	if stream < p.Concurrency%p.Streams {
		n++
	}
	return max(1, n)
}

// maxLiveRate is the highest msg/s allowed on a volume with live data: about that of a busy server.
// Few volumes sustain much more, and an open loop that falls behind writes as fast as a closed one.
const maxLiveRate = 10_000

// streams is an embedded server with its stores.
type streams struct {
	server          *natsfs.Server
	stores          []*natsfs.Store
	subjects        []string
	payload         []byte
	dir             string
	startupWarnings int // number of lines logged before the streams existed
}

// closeTimeout limits the shutdown of a server. After it, the server is left to exit with the
// worker.
const closeTimeout = 3 * time.Second

// open starts a server in the round's directory and creates the streams.
func (p writerParams) open(ctx context.Context, env *Env) (*streams, error) {
	return p.openWith(ctx, env, natsfs.NewKey(), func(server *natsfs.Server, i int) (*natsfs.Store, error) {
		return server.CreateStream(ctx, natsfs.StreamConfig{
			Name: streamName(i), Subjects: []string{streamSubject(i)}, MaxBytes: int64(p.MaxBytes), Compression: natsfs.Compression(p.Compression),
		})
	})
}

// openWith starts a server and calls makeStore for each stream.
func (p writerParams) openWith(ctx context.Context, env *Env, key natsfs.Key, makeStore func(server *natsfs.Server, i int) (*natsfs.Store, error)) (*streams, error) {
	options := p.serverOptions(env.Dir)
	options.Key, options.SyncAlways = key, p.Sync == "always"
	server, err := natsfs.Open(ctx, options)
	if err != nil {
		return nil, withVolumeError(ctx, env.Dir, fmt.Errorf("start the embedded nats-server: %w", err))
	}
	s := &streams{server: server, payload: newPayload(int(p.MessageSize)), dir: env.Dir}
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

// attachWarnings adds the server's warnings to the first measurement. It skips those from startup,
// which concern the configuration.
func (s *streams) attachWarnings(measured []measure.Measurement) []measure.Measurement {
	if len(measured) > 0 {
		for _, line := range serverWarnings(s.server, s.startupWarnings, s.dir) {
			measured[0].Warnings = addWarning(measured[0].Warnings, line)
		}
	}
	return measured
}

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

// toSemaphoreWaits converts nats-server's I/O semaphore counters for the result file.
func toSemaphoreWaits(w natsfs.SemaphoreStats) *measure.SemaphoreWaits {
	return &measure.SemaphoreWaits{
		Size: w.Size, Waiters: w.Waiters, Waits: w.Waits, Seconds: w.Wait.Seconds(), Max: w.MaxWait.Seconds(),
	}
}

// run drives each stream independently, as a server does, so a stall of one does not stop the
// others.
func (s *streams) run(ctx context.Context, config func(stream int) load.Config) ([]load.Outcome, error) {
	outcomes := make([]load.Outcome, len(s.stores))
	var group errgroup.Group
	for i := range s.stores {
		group.Go(func() (err error) {
			outcomes[i], err = load.Run(ctx, config(i), s.writer(i))
			return err
		})
	}
	return outcomes, group.Wait()
}

// writer returns the operation of a stream's writers.
func (s *streams) writer(stream int) func(int, int64) error {
	store, subject := s.stores[stream], s.subjects[stream]
	return func(int, int64) error {
		_, err := store.StoreMsg(subject, nil, s.payload)
		return err
	}
}
