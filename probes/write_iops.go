package probes

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/load"
	"storebench/internal/metrics"
	"storebench/internal/sys/randdata"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// WriteIOPS saturates the volume with small writes that bypass the page cache, like fio with
// --rw=randwrite --bs=4k --direct=1. It then verifies the file.
type WriteIOPS struct{}

// queueDepth is the number of writes in flight.
const queueDepth = 32

// The file is small, so that a slow volume fills it quickly. Only every other block is written,
// so that the kernel cannot merge two writes.
const (
	directBlock    = 4096
	directFileSize = 4 << 20
	directOffsets  = directFileSize / (2 * directBlock)
)

// Info implements Probe.
func (*WriteIOPS) Info() Info {
	return Info{
		Metrics:      []metrics.Metric{metrics.WriteIOPS, metrics.IOPSShare, metrics.DirectWrite},
		Footprint:    Footprint{Bytes: directFileSize, Files: 1},
		Overhead:     3*grace + prefillTime(directFileSize),
		BoundedSyncs: true,
		// A stall barely lowers the IOPS of the median round, so the canary has to detect it. While
		// writes complete, NoteProgress keeps the canary out of the queue.
		NeedsCanary: true,
		ParallelIO:  queueDepth,
	}
}

// Run implements Probe.
func (*WriteIOPS) Run(ctx context.Context, env *Env) (measure.Rounds, error) {
	// The Go runtime aligns a buffer of this size to a page, as direct I/O requires. Each write goes
	// through its own part of data, which thus stays a copy of the file.
	data := randdata.New(directFileSize)
	file, direct, err := createDirectFile(filepath.Join(env.Dir, "blocks"), data)
	if err != nil {
		return nil, err
	}

	sampler := env.StartSampler()
	start := time.Now().Add(env.Warmup)
	out, runErr := load.Run(ctx, env.closedLoop(queueDepth), func(worker int, n int64) error {
		defer env.Canary.NoteProgress()
		offset := directOffset(worker, n)
		block := data[offset:][:directBlock]
		randdata.Fill(block)
		if _, err := file.WriteAt(block, offset); err != nil {
			return err
		}
		if direct {
			return nil
		}
		return volume.SyncData(file)
	})
	stats := sampler.Stop()
	outErr := outcomeError(out)
	if !errors.Is(outErr, ErrAborted) { // otherwise writes are still using the file
		outErr = errors.Join(outErr, file.Close())
	}

	if out.Response == nil {
		return nil, joinErrors(runErr, outErr)
	}
	iops := measure.Value(metrics.WriteIOPS, out.Response.Rate(out.Elapsed.Seconds()))
	iops.AtLeast = stats.CPUUse().Limit() >= measure.CPUsBusy // each write in flight needs a thread
	round := measure.NewRound(start, out.Elapsed, stats, iops, measure.Latency(metrics.DirectWrite, out.Response))
	if !direct {
		round.Warnings = []string{"this file system has no direct I/O, so each write was followed by an fsync, " +
			"and the volume may deliver more IOPS"}
	}
	if err := joinErrors(runErr, outErr); err != nil {
		return measure.Rounds{round}, err
	}
	return measure.Rounds{round}, verifyEach(ctx, 1, func(int) error { return verifyCopy(env, file.Name(), data) })
}

// verifyCopy reads a file of the round from the volume, and compares it with want.
func verifyCopy(env *Env, path string, want []byte) error {
	if _, err := evictDir(env.Dir); err != nil {
		return err
	}
	buffer := make([]byte, 256<<10)
	return verifyFile(env, path, len(want), buffer, func(offset int, data []byte) bool {
		return bytes.HasPrefix(want[offset:], data)
	})
}

// createDirectFile creates and syncs a file with the given data, and opens it for direct I/O. If the file
// system has no direct I/O, it opens the file for buffered writes, and direct is false.
//
// The file is filled in advance because overwrites allocate nothing, which keeps the file system's journal
// out of the measurement.
func createDirectFile(name string, data []byte) (file *os.File, direct bool, err error) {
	if err := os.WriteFile(name, data, 0o600); err != nil {
		return nil, false, err
	}
	file, err = volume.OpenDirect(name)
	direct = !errors.Is(err, errors.ErrUnsupported)
	if !direct {
		file, err = os.OpenFile(name, os.O_WRONLY, 0)
	}
	if err != nil {
		return nil, false, err
	}
	if err := volume.SyncData(file); err != nil {
		return nil, false, errors.Join(err, file.Close())
	}
	return file, direct, nil
}

// directOffset returns the file offset of operation n. The workers start at evenly spaced positions, and
// move through the file in strides. No two workers share a block, so its last write is known.
func directOffset(worker int, n int64) int64 {
	const stride = 37 // coprime with directOffsets
	first := int64(worker) * directOffsets / queueDepth
	position := (first + n*stride) % directOffsets
	return position * 2 * directBlock
}
