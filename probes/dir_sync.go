package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"storebench/internal/load"
	"storebench/results/measure"
)

// DirSync renames files and syncs their directory, without any NATS code. This is the second half
// of how nats-server writes a vote, a snapshot or a key (writeAtomically in filestore.go). Compared
// with Fsync, it shows whether the volume makes names as durable as contents.
type DirSync struct {
	Concurrency int `param:"concurrency" min:"1" max:"1024" help:"concurrent writers, one directory each"`
}

var _ = register(func() Probe { return &DirSync{Concurrency: 1} })

func (p *DirSync) traits() Traits { return Traits{Loop: measure.ClosedLoop, Writers: p.Concurrency} }

// Info implements Probe.
func (p *DirSync) Info() Info {
	info := Info{
		Name:      "dir-sync",
		Topic:     "device",
		Summary:   "rename and directory fsync latency, without NATS code",
		Why:       "Raft terms, votes and snapshots are made durable by a rename and a directory fsync. If that fsync is a no-op, a power loss restores the old files and a server can vote twice in one term.",
		Metrics:   []Metric{{Name: "rename", Unit: measure.Seconds, Help: "latency of a rename plus the directory fsync"}},
		Footprint: Footprint{Bytes: 2 * 4096 * int64(p.Concurrency), Files: 2 * int64(p.Concurrency)},
		Overhead:  grace,

		SmallSyncs:  true,
		NeedsCanary: p.Concurrency <= maxCanaryQueueOps,
	}
	if p.Concurrency == 1 {
		info.Metrics[0].Kind = measure.DirSync
	}
	return info
}

// renamer is one writer's directory, with a file that alternates between two names.
type renamer struct {
	dir      *os.File
	from, to string
}

// tavBytes is the size of nats-server's term and vote file: 8 bytes of term and 8 of peer ID
// (writeTermVote in raft.go).
const tavBytes = 16

// syncsDirs is false on Windows, where nats-server does not sync directories either
// (canFsyncDirectories).
const syncsDirs = runtime.GOOS != "windows"

// Run implements Probe.
func (p *DirSync) Run(ctx context.Context, env *Env) (_ []measure.Measurement, err error) {
	renamers := make([]*renamer, p.Concurrency)
	for i := range renamers {
		if renamers[i], err = newRenamer(filepath.Join(env.Dir, fmt.Sprintf("writer-%d", i))); err != nil {
			return nil, err
		}
	}
	sampler, start := env.StartSampler(), time.Now()
	out, runErr := load.Run(ctx, load.Config{
		Workers: p.Concurrency, Duration: env.Duration, Warmup: env.Warmup, Grace: grace,
	}, func(worker int, _ int64) error { return renamers[worker].rename() })
	stats := sampler.Stop()
	outErr := outcomeError(out)
	if !errors.Is(outErr, ErrAborted) {
		for _, r := range renamers {
			err = errors.Join(err, r.dir.Close())
		}
	}
	renames := latencyMetric("rename", start.Add(env.Warmup), out.Elapsed, stats, out.Response)
	if !syncsDirs {
		renames.Warnings = []string{"only the rename was measured: this operating system cannot fsync a directory"}
	}
	return []measure.Measurement{renames}, joinErrors(runErr, outErr, err)
}

// newRenamer creates the directory at path and its file.
func newRenamer(path string) (*renamer, error) {
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, err
	}
	r := &renamer{from: filepath.Join(path, "tav.idx"), to: filepath.Join(path, "tav.idx.tmp")}
	if err := os.WriteFile(r.from, make([]byte, tavBytes), 0o600); err != nil {
		return nil, err
	}
	var err error
	r.dir, err = os.Open(path)
	return r, err
}

// rename gives the file its other name and fsyncs the directory.
func (r *renamer) rename() error {
	if err := os.Rename(r.from, r.to); err != nil {
		return err
	}
	r.from, r.to = r.to, r.from
	if !syncsDirs {
		return nil
	}
	return r.dir.Sync()
}
