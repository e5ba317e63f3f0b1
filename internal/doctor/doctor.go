// Package doctor collects evidence about an incident from running servers, logs, a store
// directory, heap profiles and this machine, and passes it to the analyzers in its subpackages.
//
// Anything on a volume is read by a worker process with a timeout, because the volume may be hung.
package doctor

import (
	"io"
	"time"

	"storebench/internal/nats/config"
	"storebench/internal/nats/monitor"
	"storebench/internal/worker"
	"storebench/results"
)

// Options select the evidence to collect. Without any, the nats-servers of this machine are examined.
type Options struct {
	Logs         []string // file names, or "-" for Stdin
	Stdin        io.Reader
	Since, Until time.Time // limit the log lines; zero means no limit

	Monitors               []string      // monitoring addresses
	Server, Creds, Context string        // log in to the system account, as the nats CLI does
	Interval               time.Duration // between the two snapshots of each server

	Store   string        // a store directory, or a directory on a volume
	Deep    bool          // verify the checksums of all blocks
	MaxRead int64         // rate limit of Deep in bytes per second; 0 for none
	Probe   time.Duration // how long to measure fsync latency in Store; 0 for not at all

	Resident int64 // resident memory in bytes of the server that a heap profile is from; 0 if unknown

	Tool results.Tool
	// WorkerIdle is closed when a worker stops responding. From then on, sources are collected concurrently.
	WorkerIdle <-chan struct{}
	// Progress receives status messages while a store is read. It may be nil.
	Progress func(format string, args ...any)

	// Set by AddArgs.
	bundle     string
	heaps      []string
	configs    []string
	archived   []*monitor.Server
	hung       []Gap // arguments whose volume did not respond
	volumeOnly bool  // Store is not known to hold a store
}

// hasServers reports whether the options specify servers to query.
func (o *Options) hasServers() bool {
	return o.Server != "" || o.Context != "" || len(o.Monitors)+len(o.archived) > 0
}

// hasSources reports whether the options specify anything to examine.
func (o *Options) hasSources() bool {
	return o.hasServers() || o.Store != "" || len(o.Logs)+len(o.heaps)+len(o.configs)+len(o.hung) > 0
}

// Names of the worker handlers.
const (
	classifyHandler     = "classify-argument"
	resolvePathsHandler = "resolve-paths"
	readStoreHandler    = "read-store"
	readConfigHandler   = "read-doctor-config"
)

// Handlers are the worker handlers that a program using this package must serve.
var Handlers = map[string]worker.Handler{
	classifyHandler:     worker.Handle(sendKind),
	resolvePathsHandler: worker.Handle(sendPaths),
	readStoreHandler:    worker.Handle(sendStore),
	readConfigHandler:   worker.FileHandler(config.Read),
}
