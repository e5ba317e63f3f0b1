// Package doctor collects evidence about an incident from running servers, logs, heap profiles
// and a directory, and diagnoses it. Each source has an analyzer: packages servers and logs, and the
// files machine*.go, store.go and memory*.go. Package diagnosis ranks their findings.
//
// Anything on a volume is read by a worker process with a timeout, because the volume may be hung.
package doctor

import (
	"io"
	"time"

	"storebench/internal/nats/monitor"
)

// Options select the evidence to collect.
type Options struct {
	Logs         []string // file names, or "-" for Stdin
	Stdin        io.Reader
	Since, Until time.Time // limit the log lines; zero means no limit

	Interval time.Duration // between the two snapshots of each server, and of the device

	Store string // a store directory, or a directory on a volume

	Resident int64 // resident memory in bytes of the server that a heap profile is from; 0 if unknown

	// WorkerIdle is closed when a worker stops responding. From then on, sources are collected concurrently.
	WorkerIdle <-chan struct{}

	// Set by AddArgs.
	monitors []*monitor.Server
	heaps    []string
	hung     []Gap // arguments whose volume did not respond
}
