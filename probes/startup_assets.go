package probes

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/natsfs"
	"storebench/internal/sys/sampling"
	"storebench/profiles/workload"
)

// The most streams and consumers that a start-up covers. Its time is proportional to their number, and is scaled up
// to the workload.
const (
	maxSampledStreams, maxSampledConsumers = 128, 200
	maxSampledAssets                       = maxSampledStreams + maxSampledConsumers
)

// assetSample is the part of a server's streams, consumers and Raft groups that is opened.
type assetSample struct{ streams, consumers, groups int }

// newAssetSample returns about limit streams and consumers of w, or all if it has fewer. It keeps the ratios of
// streams, consumers and Raft groups.
func newAssetSample(w workload.Workload, limit int) assetSample {
	streams, consumers := float64(w.StreamCount()), float64(workload.Sum(w, workload.StreamGroup.DurableConsumers))
	shrink := max(1, streams/maxSampledStreams, consumers/maxSampledConsumers, (streams+consumers)/float64(limit))
	s := assetSample{streams: int(math.Ceil(streams / shrink)), consumers: int(consumers / shrink)}
	s.groups = int(math.Round(float64(workload.Sum(w, workload.StreamGroup.DurableRaftGroups)) / s.scale(w)))
	return s
}

// size returns the number of streams and consumers.
func (s assetSample) size() int { return s.streams + s.consumers }

// scale returns how many times more streams and consumers w has.
func (s assetSample) scale(w workload.Workload) float64 {
	return float64(workload.Sum(w, assetsWithFiles)) / float64(s.size())
}

// footprint returns the space for the small files.
func (s assetSample) footprint() Footprint {
	const fsBlock = 4096
	files := int64(s.streams)*40 + int64(s.consumers)*10 + int64(s.groups)*12 + 64
	return Footprint{Bytes: files * fsBlock, Files: files}
}

// restartNode is a server that is filled, stopped cleanly and started again on one directory.
type restartNode struct {
	assetSample
	config workload.Server
	dir    string
	key    natsfs.Key
	server *natsfs.Server // nil while stopped
}

// groupCreateConcurrency lets the groups share fsyncs while they are created.
const groupCreateConcurrency = 32

// build creates the streams, consumers and Raft groups, and stops the server.
func (n *restartNode) build(ctx context.Context) error {
	if err := n.openServer(ctx); err != nil {
		return err
	}
	payloads := newPayloadPool(1)
	for i := range n.streams {
		if err := n.createStream(ctx, i, payloads); err != nil {
			return err
		}
	}
	for i := range n.consumers {
		if err := n.server.CreateConsumer(ctx, streamName(i%n.streams), jsload.ConsumerName(i)); err != nil {
			return err
		}
	}
	if err := n.eachGroup(ctx, groupCreateConcurrency, n.server.CreateGroup); err != nil {
		return err
	}
	return n.close(ctx)
}

// eachGroup calls fn for each Raft group of the server, at most limit at a time.
func (n *restartNode) eachGroup(ctx context.Context, limit int, fn func(name string) error) error {
	return forEach(ctx, n.groups, limit, func(i int) error { return fn(fmt.Sprintf("C-R3F-%05d", i)) })
}

// createStream creates stream i with one message. The duplicate window is short, so that a start does not read it.
func (n *restartNode) createStream(ctx context.Context, i int, payloads *payloadPool) error {
	store, err := n.server.CreateStream(ctx, natsfs.StreamConfig{
		Name: streamName(i), Subjects: []string{streamSubject(i)}, MaxBytes: 32 << 10, Duplicates: 100 * time.Millisecond,
	})
	if err != nil {
		return err
	}
	if _, err := payloads.storeMsg(store, streamSubject(i)); err != nil {
		return fmt.Errorf("fill stream %d: %w", i, err)
	}
	return nil
}

// start recovers the streams and consumers, and then the Raft groups in sequence.
func (n *restartNode) start(ctx context.Context) error {
	if err := n.openServer(ctx); err != nil {
		return err
	}
	return n.eachGroup(ctx, 1, n.server.StartGroup)
}

// openServer starts the server, which recovers any existing streams.
func (n *restartNode) openServer(ctx context.Context) (err error) {
	n.server, err = startServer(ctx, n.config, n.dir, n.key)
	return err
}

// close stops the server. It returns ErrAborted if that takes longer than closeTimeout.
func (n *restartNode) close(ctx context.Context) error {
	if n.server == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if n.server.Close(ctx) != nil {
		return ErrAborted
	}
	n.server = nil
	return nil
}

// A first sample of pilotAssets streams and consumers shows how many can be created and opened within assetsTime.
const pilotAssets, assetsTime = 6, 8 * time.Second

// timeAssets returns the time to open the streams, consumers and Raft groups themselves. The sample is small on a
// slow volume, so that a slow start is a result rather than a timeout.
func (p *Startup) timeAssets(ctx context.Context, env *Env, s *storeSampler) (startTime, error) {
	pilot := newAssetSample(p.Workload, pilotAssets)
	began := time.Now()
	t, err := p.timeSample(ctx, filepath.Join(env.Dir, "pilot"), pilot, s)
	if err != nil {
		return t, err
	}
	affordable := float64(pilot.size()) * assetsTime.Seconds() / time.Since(began).Seconds()
	sample := newAssetSample(p.Workload, int(math.Ceil(affordable)))
	if sample.size() < 2*pilot.size() {
		return t, nil
	}
	return p.timeSample(ctx, filepath.Join(env.Dir, "server"), sample, s)
}

// timeSample starts a server whose streams are almost empty, and scales the time up to the workload. That has fsyncs
// even with a warm cache, so its CPU time stands in for the latter.
func (p *Startup) timeSample(ctx context.Context, dir string, sample assetSample, s *storeSampler) (_ startTime, err error) {
	config := workload.Server{Cipher: p.Workload.Server.Cipher, Semaphore: p.Workload.Server.Semaphore}
	node := &restartNode{assetSample: sample, config: config, dir: dir, key: s.key}
	defer func() { err = errors.Join(err, node.close(ctx)) }()
	if err := node.build(ctx); err != nil {
		return startTime{}, err
	}
	if s.cache, err = dropPageCache(node.dir); err != nil {
		return startTime{}, err
	}
	sampler := sampling.StartSampler("")
	err = node.start(ctx)
	stats, elapsed := sampler.Lap()
	t := startTime{cold: elapsed.Seconds() * node.scale(p.Workload)}
	if stats.CPU != nil {
		t.cached = t.cold * min(1, stats.CPU.Used)
	}
	return t, err
}
