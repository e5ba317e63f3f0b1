package natsfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/upstream"
)

const (
	serverName = "storebench"
	// maxStore admits any max_bytes. The engine manages free space, and without an explicit limit
	// nats-server would derive one from the volume.
	maxStore = 1 << 60
	// maxMemory is the limit for memory streams, which are not used.
	maxMemory = 64 << 20
	// requestTimeout applies if the context has no deadline. Creating a stream waits for the disk,
	// so the client's default of 5s is too short.
	requestTimeout = time.Minute
)

// Options configures a Server.
type Options struct {
	// StoreDir is store_dir, in which nats-server creates the directory jetstream.
	StoreDir string
	// MaxConcurrentIO is max_concurrent_io; 0 means its default.
	MaxConcurrentIO int
	// Cipher encrypts the blocks.
	Cipher Cipher
	// Key must match any data already in StoreDir. If it is zero, a random key is used.
	Key Key
	// SyncAlways sets sync_interval: always, an fsync per message. Otherwise only the caller
	// triggers fsyncs.
	SyncAlways bool
}

// Server is an embedded nats-server that opens no ports. It is safe for concurrent use. It has its
// own I/O semaphore, but shares buffer pools with other servers in the process.
type Server struct {
	ns        *server.Server
	nc        *nats.Conn
	js        jetstream.JetStream
	log       *logBuffer
	semaphore *Semaphore
	opts      Options
	key       Key

	// firstGroup lets the first Raft group start alone, as the meta group of a real server does. That one creates the
	// send queue of the system account without a lock.
	firstGroup sync.Once

	closeOnce sync.Once
	closed    chan struct{} // closed when the shutdown has finished
}

// Open starts a server and waits until JetStream is ready. If ctx ends first, as on a hung disk,
// startup continues in the background and the server is then shut down.
func Open(ctx context.Context, opts Options) (*Server, error) {
	if err := CheckVersion(); err != nil {
		return nil, err
	}
	opts.MaxConcurrentIO = cmp.Or(opts.MaxConcurrentIO, upstream.DefaultConcurrentIO)
	opts.Cipher = cmp.Or(opts.Cipher, CipherNone)
	if err := opts.check(); err != nil {
		return nil, err
	}
	s := &Server{log: &logBuffer{}, opts: opts, key: opts.Key, closed: make(chan struct{})}
	if opts.Cipher.encrypts() && s.key.IsZero() {
		s.key = NewKey()
	}
	ns, err := server.NewServer(s.natsOptions())
	if err != nil {
		return nil, fmt.Errorf("create nats-server: %w", err)
	}
	ns.SetLoggerV2(s.log, false, false, false) // no debug, trace or system trace output
	s.ns = ns
	s.semaphore = &Semaphore{sem: serverSemaphore(ns)}
	if err := s.start(ctx); err != nil {
		return nil, err
	}
	if err := s.connect(); err != nil {
		return nil, errors.Join(err, s.Close(ctx))
	}
	return s, nil
}

func (o Options) check() error {
	if o.StoreDir == "" {
		// nats-server would silently use the temporary directory.
		return errors.New("open nats-server: no store directory given")
	}
	if err := checkSemaphoreSize(o.MaxConcurrentIO); err != nil {
		return fmt.Errorf("open nats-server: %w", err)
	}
	if err := checkCipher(o.Cipher); err != nil {
		return fmt.Errorf("open nats-server: %w", err)
	}
	return nil
}

// natsOptions converts s.opts to nats-server's options.
func (s *Server) natsOptions() *server.Options {
	o := &server.Options{
		ServerName:             serverName,
		DontListen:             true,
		NoSigs:                 true, // the signal handler would exit the process
		JetStream:              true,
		DisableJetStreamBanner: true,
		StoreDir:               s.opts.StoreDir,
		JetStreamMaxStore:      maxStore,
		JetStreamMaxMemory:     maxMemory,
		JetStreamConcurrentIOs: s.opts.MaxConcurrentIO,
		SyncInterval:           noBackgroundSync,
		SyncAlways:             s.opts.SyncAlways,
	}
	if s.opts.Cipher.encrypts() {
		o.JetStreamKey = s.key.Text()
		o.JetStreamCipher = storeCipher(s.opts.Cipher)
	}
	return o
}

// start starts the server and waits until it has recovered its store or ctx ends.
func (s *Server) start(ctx context.Context) error {
	if ctx.Err() != nil {
		return fmt.Errorf("start nats-server in %s: %w", s.opts.StoreDir, context.Cause(ctx))
	}
	started := make(chan struct{})
	go func() {
		defer close(started)
		s.ns.Start()
	}()
	select {
	case <-started:
	case <-ctx.Done():
		go func() {
			<-started
			s.ns.Shutdown()
		}()
		return fmt.Errorf("start nats-server in %s (is the volume hung?): %w", s.opts.StoreDir, context.Cause(ctx))
	}
	if line := s.log.fatalLine(); line != "" {
		return errors.Join(fmt.Errorf("start nats-server in %s: %s", s.opts.StoreDir, line), s.Close(ctx))
	}
	return nil
}

// connect opens the in-process client connection for the JetStream API.
func (s *Server) connect() error {
	nc, err := nats.Connect("",
		nats.InProcessServer(s.ns), nats.Name(serverName), nats.NoReconnect(), nats.Timeout(requestTimeout))
	if err != nil {
		return fmt.Errorf("connect to the embedded nats-server: %w", err)
	}
	s.nc = nc
	s.js, err = jetstream.New(nc, jetstream.WithDefaultTimeout(requestTimeout))
	if err != nil {
		return fmt.Errorf("create JetStream client: %w", err)
	}
	return nil
}

// Warnings returns the last 200 warnings and errors, oldest first, each prefixed with its level,
// such as "[WRN] ".
func (s *Server) Warnings() []string { return s.log.recentLines() }

// LoggedCorruption returns an error if the server has logged that the volume returned wrong data.
func (s *Server) LoggedCorruption() error { return s.log.firstCorruption() }

// Semaphore returns the server's I/O semaphore.
func (s *Server) Semaphore() *Semaphore { return s.semaphore }

// SemaphoreStats returns the wait statistics of the server's I/O semaphore.
func (s *Server) SemaphoreStats() SemaphoreStats { return s.semaphore.Stats() }

// Close shuts the server down, which writes the state of its stores. If ctx ends first, Close
// returns an error and shutdown continues in the background; call it again to keep waiting.
func (s *Server) Close(ctx context.Context) error {
	s.closeOnce.Do(func() {
		go func() {
			defer close(s.closed)
			if s.nc != nil {
				s.nc.Close()
			}
			s.ns.Shutdown()
			s.ns.WaitForShutdown()
		}()
	})
	select {
	case <-s.closed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("close nats-server in %s (is the volume hung?): %w", s.opts.StoreDir, context.Cause(ctx))
	}
}

// StreamConfig configures a file-based stream with one replica that discards old messages.
type StreamConfig struct {
	Name     string
	Subjects []string
	// MaxBytes limits the stream's size; 0 means unlimited.
	MaxBytes    int64
	Compression Compression
	// Duplicates is the deduplication window: at least 100 ms, or 0 for the default of 2 minutes. A
	// server rereads all messages in the window at startup.
	Duplicates time.Duration
}

// CreateStream creates a stream through the JetStream API and returns its file store. Writing to
// the store bypasses the server, so nothing may publish to the stream's subjects meanwhile.
func (s *Server) CreateStream(ctx context.Context, cfg StreamConfig) (*Store, error) {
	if err := checkCompression(cfg.Compression); err != nil {
		return nil, fmt.Errorf("create stream %q: %w", cfg.Name, err)
	}
	if cfg.MaxBytes < 0 {
		return nil, fmt.Errorf("create stream %q: negative max bytes %d", cfg.Name, cfg.MaxBytes)
	}
	if _, err := s.js.CreateStream(ctx, cfg.clientConfig()); err != nil {
		return nil, fmt.Errorf("create stream %q: %w", cfg.Name, err)
	}
	return s.Stream(cfg)
}

// Stream returns the file store of an existing stream.
func (s *Server) Stream(cfg StreamConfig) (*Store, error) {
	stream, err := accountLookupStream(s.ns.GlobalAccount(), cfg.Name)
	if err != nil {
		return nil, fmt.Errorf("find stream %q: %w", cfg.Name, err)
	}
	return newStore(streamStore(stream), s.storeDir(cfg.Name), s.storeConfig(cfg))
}

// CreateConsumer creates a durable pull consumer through the JetStream API.
func (s *Server) CreateConsumer(ctx context.Context, stream, name string) error {
	cfg := jetstream.ConsumerConfig{Durable: name, AckPolicy: jetstream.AckExplicitPolicy}
	if _, err := s.js.CreateConsumer(ctx, stream, cfg); err != nil {
		return fmt.Errorf("create consumer %q of stream %q: %w", name, stream, err)
	}
	return nil
}

// clientConfig converts c for the nats.go client.
func (c StreamConfig) clientConfig() jetstream.StreamConfig {
	compression := jetstream.NoCompression
	if c.Compression == CompressionS2 {
		compression = jetstream.S2Compression
	}
	return jetstream.StreamConfig{
		Name:        c.Name,
		Subjects:    c.Subjects,
		MaxBytes:    cmp.Or(c.MaxBytes, -1), // the API writes unlimited as -1
		Discard:     jetstream.DiscardOld,
		Storage:     jetstream.FileStorage,
		Compression: compression,
		Duplicates:  c.Duplicates,
		Replicas:    1,
	}
}

// storeDir returns the directory of a stream's file store.
func (s *Server) storeDir(stream string) string {
	return filepath.Join(s.opts.StoreDir, server.JetStreamStoreDir, upstream.GlobalAccount, upstream.StreamsDir, stream)
}

// storeConfig returns the configuration with which OpenStore can reopen a stream's store.
func (s *Server) storeConfig(cfg StreamConfig) StoreConfig {
	return StoreConfig{
		Name:        cfg.Name,
		Subjects:    cfg.Subjects,
		MaxBytes:    cfg.MaxBytes,
		Compression: cfg.Compression,
		Cipher:      s.opts.Cipher,
		Key:         s.key,
		SyncAlways:  s.opts.SyncAlways,
	}
}

// storeCipher converts c to nats-server's type.
func storeCipher(c Cipher) server.StoreCipher {
	switch c {
	case CipherAES:
		return server.AES
	case CipherChaCha:
		return server.ChaCha
	}
	return server.NoCipher
}
