// Package doctor collects the evidence for a diagnosis from running servers, logs, a store
// directory and this machine. Its subpackages analyze the evidence.
package doctor

import (
	"context"
	"time"

	"storebench/internal/nats/config"
	"storebench/internal/worker"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/checkup"
	"storebench/internal/input"
	"storebench/internal/nats/monitor"
	"storebench/results"
)

// Options select what to diagnose.
type Options struct {
	Store                  string
	Logs, Monitors         []string
	configs                []string
	archived               []*monitor.Server // of an archive
	volume                 bool              // the store is a volume without one
	given                  bool              // what to look at stands in arguments: nothing else is looked at
	Server, Creds, Context string
	Probe, Interval        time.Duration
	Tool                   results.Tool    // recorded in the result of the probe
	Waiting                <-chan struct{} // closed when a worker has been idle for a while
}

// named says whether the user says which servers to look at.
func (f *Options) named() bool {
	return f.given || f.Server != "" || f.Context != "" || len(f.Logs)+len(f.Monitors)+len(f.archived)+len(f.configs) > 0
}

func ReadBundle(ctx context.Context, name string) (*checkup.Seen, error) {
	file, err := input.Open(ctx, name, "bundle")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in, err := input.Decompress(file)
	if err != nil {
		return nil, cmderr.Usagef("%s: %w", name, err)
	}
	seen, err := checkup.ReadBundle(in)
	if err != nil {
		return nil, cmderr.Usagef("%s is no bundle of storebench doctor --out: %w", name, err)
	}
	return seen, nil
}

// Handlers are the worker handlers that a program using this package must serve.
var Handlers = map[string]worker.Handler{
	inspectStore:        worker.Handle(sendStore),
	followPaths:         worker.Handle(sendPaths),
	findKind:            worker.FileHandler(lookAtKind),
	readSettingsHandler: worker.FileHandler(config.Read),
}
