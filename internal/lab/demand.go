//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/probes"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/evaluate"
	"storebench/internal/sys/sampling"
	"storebench/internal/testutil/workloadtest"
	"storebench/internal/text/units"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
)

// newDemandCmd returns the experiment that counts the I/O on the device of a real stream leader, whose peers store in
// memory. Its consumers take one message at a time. The cases are those of workloadtest.DemandCases.
func newDemandCmd(r *runner) *cobra.Command {
	var duration time.Duration
	cmd := r.command("demand", "Compare the formula and the emulator with the I/O of a real server (root; 3 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			table, err := workloadtest.DemandCases()
			for _, c := range table {
				expected := fmt.Sprintf("within a factor of %v", workloadtest.MaxDemandFactor)
				if c.OnXFS {
					expected += ", or a formula that is too high"
				}
				cases = append(cases, testCase{c.Name, expected, func(ctx context.Context, t trial) (observation, error) {
					return r.compareDemand(ctx, t, c, duration)
				}})
			}
			return cases, err
		})
	cmd.Flags().DurationVar(&duration, "time", workload.DefaultSyncInterval, "`TIME` for which the real servers are measured")
	return cmd
}

// gradeDemand grades the formula and the emulator, given the I/O of a real server. The formula describes ext4, so on
// XFS it only has to be an upper bound.
func gradeDemand(c workloadtest.DemandCase, formula, emulator, server workloadtest.IO) grade {
	if c.OnXFS {
		formula.IOPS = min(formula.IOPS, server.IOPS)
		formula.Throughput = min(formula.Throughput, server.Throughput)
	}
	factor := max(formula.Factor(server), emulator.Factor(server))
	return correctIf(factor <= workloadtest.MaxDemandFactor)
}

// compareDemand runs a workload on the emulator, for as long as the default profile does, and then on real servers.
func (r *runner) compareDemand(ctx context.Context, t trial, c workloadtest.DemandCase, duration time.Duration) (observation, error) {
	const stepTime = 42 * time.Second
	profile, err := c.WriteProfile(t.dir, stepTime)
	if err != nil {
		return observation{}, err
	}
	disk := volumeSpec{shortQueue: true, faults: c.Faults()} // it splits its requests as the model counts them
	if c.OnXFS {
		disk.fs = "xfs"
	}
	file, err := r.measureVolume(ctx, t, disk, "check", "--profile", profile, "--fail-fast=false")
	if err != nil {
		return observation{}, err
	}
	measured := evaluate.DemandOf(file.Check.Volumes[0])
	if measured == nil {
		return observation{}, errors.New("the workload probe measured no demand")
	}
	modeled := c.Formula(file.Check.Volumes[0].Workload)
	formula := workloadtest.NewIO(modeled.WriteIOPS, modeled.WriteThroughput, modeled.ReadThroughput)
	// On a busy machine, a check replaces the device's count by an upper bound, which would hide what the file system saves.
	writeIOPS := cmp.Or(file.Check.Volumes[0].Rounds.Readings(metrics.DemandDeviceIOPS).Median(), measured.WriteIOPS)
	emulator := workloadtest.NewIO(writeIOPS, measured.WriteThroughput, measured.ReadThroughput)
	load := clusterLoad{Workload: c.Workload, duration: duration, steady: true, agedBuckets: true, singleDeliveries: true}
	server, err := r.measureServerIO(ctx, t, disk, load, c)
	observed := fmt.Sprintf("formula %v; emulator %v; real %v; factors %.2f and %.2f",
		formula, emulator, server, formula.Factor(server), emulator.Factor(server))
	return observation{observed, gradeDemand(c, formula, emulator, server)}, err
}

// measureServerIO returns the I/O on the device of a real server that leads full streams. Nothing is dirty at
// either end of the measurement. w is the load of demandCase.
func (r *runner) measureServerIO(
	ctx context.Context, t trial, disk volumeSpec, w clusterLoad, demandCase workloadtest.DemandCase,
) (_ workloadtest.IO, err error) {
	var none workloadtest.IO
	c, err := r.startCluster(ctx, t, clusterSpec{workload: w, disk: disk, ioSemaphore: w.Server.Semaphore, peersInMemory: true})
	if err != nil {
		return none, err
	}
	defer closeInto(&err, c)
	js, err := c.client(ctx, 0)
	if err != nil {
		return none, err
	}
	defer js.Conn().Close()
	if demandCase.Mirrored {
		if err := c.replaceWithMirrors(ctx, js); err != nil {
			return none, err
		}
	}
	if err := c.leadStreams(ctx, js); err != nil {
		return none, err
	}
	w.Workload = demandCase.ClientLoad()
	withClientLoad := *c
	withClientLoad.workload = w
	ready := func() error {
		if err := withClientLoad.deleteConsumersOnPeers(ctx, js); err != nil {
			return err
		}
		return errors.Join(c.makeCold(ctx), c.setFaults([]int{0}, disk.faults...))
	}
	l, err := withClientLoad.startLoad(ctx, []int{0}, ready)
	for errors.Is(err, errConsumerOnPeer) { // each attempt leaves a third of the deleted consumers on server 0
		l, err = withClientLoad.startLoad(ctx, []int{0}, ready)
	}
	if err != nil {
		return none, err
	}
	defer closeInto(&err, l)

	sampler := sampling.StartSampler(filepath.Base(c.volumes[0].Device()))
	var clients errgroup.Group
	for _, s := range w.layout().Streams {
		// The replicas share the gets evenly, and each gets the rate of the model.
		rate := s.Group.ServerGetRate() * float64(s.Group.Replicas) / float64(s.Group.Count)
		clients.Go(func() error { return sendGets(ctx, js, s, rate, w.duration) })
	}
	if err := errors.Join(sleep(ctx, w.duration), clients.Wait(), probes.Syncfs(c.store(0))); err != nil {
		return none, err
	}
	measured, err := deviceUsage(sampler)
	if demandCase.Mirrored {
		err = errors.Join(err, c.awaitMirrors(ctx, js))
	}
	return measured.IO, errors.Join(err, w.checkCompleted(l.snapshot()))
}

// mirrors returns the name of the origin of each stream in the second group: the stream at its position in the first.
func (c *cluster) mirrors() (origins map[string]string) {
	streams := c.workload.layout().Streams
	count := c.workload.Streams[0].Count
	origins = map[string]string{}
	for i, s := range streams[count:] {
		origins[s.Name] = streams[i].Name
	}
	return origins
}

// replaceWithMirrors creates the streams of the second group again, as mirrors with the same limits.
func (c *cluster) replaceWithMirrors(ctx context.Context, js jetstream.JetStream) error {
	for name, origin := range c.mirrors() {
		stream, err := js.Stream(ctx, name)
		if err != nil {
			return err
		}
		config := stream.CachedInfo().Config
		config.Subjects = nil
		config.Mirror = &jetstream.StreamSource{Name: origin}
		if err := js.DeleteStream(ctx, name); err != nil {
			return err
		}
		if _, err := js.CreateStream(ctx, config); err != nil {
			return err
		}
	}
	return c.awaitMirrors(ctx, js)
}

// awaitMirrors waits until each mirror has the messages that its origin has now.
func (c *cluster) awaitMirrors(ctx context.Context, js jetstream.JetStream) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	lastSequence := func(name string) (uint64, error) {
		stream, err := js.Stream(ctx, name)
		if err != nil {
			return 0, fmt.Errorf("wait for the mirrors: %w", err)
		}
		return stream.CachedInfo().State.LastSeq, nil
	}
	for name, origin := range c.mirrors() {
		want, err := lastSequence(origin)
		for copied := uint64(0); err == nil && copied < want; {
			time.Sleep(100 * time.Millisecond)
			copied, err = lastSequence(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// usage is what a server uses of its volume.
type usage struct {
	workloadtest.IO
	reads float64 // the part of Throughput that is read
	space float64 // bytes
}

func (u usage) String() string {
	return fmt.Sprintf("%v (%.2f read), %.0f MB", u.IO, u.reads/1e6, u.space/1e6)
}

// deviceUsage returns the I/O of a sampler's device since the sampler started.
func deviceUsage(sampler *sampling.Sampler) (usage, error) {
	stats, elapsed := sampler.Lap()
	if stats.Device == nil {
		return usage{}, errNoCounters
	}
	rate := func(count uint64) float64 { return float64(count) / elapsed.Seconds() }
	reads := rate(stats.Device.ReadBytes)
	return usage{IO: workloadtest.NewIO(rate(stats.Device.Writes), rate(stats.Device.WrittenBytes), reads), reads: reads}, nil
}

// checkCompleted returns an error unless the servers took the whole load. Their I/O would otherwise be too low.
func (w clusterLoad) checkCompleted(stats loadStats) error {
	const minFraction = 0.9
	publishes := w.duration.Seconds() * workload.Sum(w.Workload, workload.StreamGroup.PublishRate)
	deliveries := w.duration.Seconds() * workload.Sum(w.Workload, func(g workload.StreamGroup) float64 {
		return g.DeliveryRate() - g.EraseRate*g.ReadersPerMessage()
	})
	if float64(stats.Acked) < minFraction*publishes || float64(stats.Delivered) < minFraction*deliveries {
		return fmt.Errorf("the servers completed %d of %.0f publishes and %d of %.0f deliveries",
			stats.Acked, publishes, stats.Delivered, deliveries)
	}
	return nil
}

// leadStreams makes server 0 the leader of every stream.
func (c *cluster) leadStreams(ctx context.Context, js jetstream.JetStream) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	for _, s := range c.workload.layout().Streams {
		if !s.Group.Replicated() {
			continue
		}
		if _, err := c.SetStreamLeader(ctx, js.Conn(), s.Name, 0); err != nil {
			return err
		}
	}
	return nil
}

var errConsumerOnPeer = errors.New("a consumer with one replica is not on the measured server")

// deleteConsumersOnPeers deletes the durable consumers with one replica that are not on server 0, and then returns
// errConsumerOnPeer. A workload describes one server, but a cluster places such consumers at random.
func (c *cluster) deleteConsumersOnPeers(ctx context.Context, js jetstream.JetStream) (onPeer error) {
	for _, s := range c.workload.layout().Streams {
		for _, consumer := range s.Consumers {
			if !s.Group.Replicated() || s.Group.Replicates(consumer.Config) || !consumer.Config.Durable() {
				continue
			}
			found, err := js.PushConsumer(ctx, s.Name, consumer.Name)
			if err != nil {
				return err
			}
			if found.CachedInfo().Cluster.Leader == c.Node(0).Name {
				continue
			}
			if err := js.DeleteConsumer(ctx, s.Name, consumer.Name); err != nil {
				return err
			}
			onPeer = errConsumerOnPeer
		}
	}
	return onPeer
}

// sendGets gets random sequences from the working set of a stream, at a rate per second.
func sendGets(ctx context.Context, js jetstream.JetStream, s *jsload.Stream, rate float64, duration time.Duration) error {
	workingSet, _ := s.Group.WorkingSetSize()
	messages := uint64(int64(workingSet) / int64(s.Group.Count) / s.RecordSize())
	start := time.Now()
	for n := range int(rate * duration.Seconds()) {
		if err := sleep(ctx, time.Until(start.Add(units.FromSeconds(float64(n)/rate)))); err != nil {
			return err
		}
		stream, err := js.Stream(ctx, s.Name)
		if err != nil {
			return err
		}
		state := stream.CachedInfo().State
		_, err = stream.GetMsg(ctx, state.LastSeq-rand.N(min(messages, state.Msgs)))
		if err != nil && !errors.Is(err, jetstream.ErrMsgNotFound) { // retention may have just deleted it
			return err
		}
	}
	return nil
}
