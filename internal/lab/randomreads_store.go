//go:build linux

package main

// This file prepares the real servers of the random-reads experiment. It does not use the streams or the steady state
// that check derives from a workload, and leaves the page cache to the kernel.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/sys/randdata"
)

const readStreamName = "DATA"

// readStore is the store of a readCase on real servers.
type readStore struct {
	readCase
	cluster  *cluster
	replicas []readReplica // those that run
	payload  []byte
	acked    atomic.Int64 // publishes since the fill
}

// readReplica is a server that has the stream, with a client that is connected to it.
type readReplica struct {
	server int
	js     jetstream.JetStream
}

// measureReads runs a case on real servers. A stream with one replica is on server 0, and the other servers are idle.
func (e *readExperiment) measureReads(ctx context.Context, t trial, c readCase) (result readOutcome, err error) {
	ctx, closeClients := context.WithCancel(ctx)
	defer closeClients()
	settings := limitedTo(c.Memory)
	if c.Aged {
		settings = agingSettings
	}
	spec := clusterSpec{disk: c.volume(), peersInMemory: c.Replicas == 1, settings: slices.Repeat([]serverSettings{settings}, c.Replicas)}
	spec.workload.Server.Cipher = c.Cipher
	servers, err := e.startCluster(ctx, t, spec)
	if err != nil {
		return result, err
	}
	defer closeInto(&err, servers)
	s := &readStore{readCase: c, cluster: servers, payload: randdata.New(int(c.Size))}
	err = s.prepare(ctx)
	if err == nil {
		result, err = s.measure(ctx, e.duration)
	}
	for _, node := range servers.Nodes() {
		err = errors.Join(node.Err(), err) // a server may have been killed for memory
	}
	return result, err
}

// prepare fills the store on fast volumes, brings it into the state of the case, and then throttles the volumes.
func (s *readStore) prepare(ctx context.Context) error {
	for server := range s.Replicas {
		js, err := s.cluster.client(ctx, server)
		if err != nil {
			return err
		}
		s.replicas = append(s.replicas, readReplica{server, js})
	}
	creation, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	err := jsload.CreateStream(creation, s.client(0), s.streamConfig())
	if err != nil {
		return fmt.Errorf("create the stream: %w", err)
	}
	if err := s.fill(ctx, s.Messages, s.subject); err != nil {
		return fmt.Errorf("fill the store: %w", err)
	}
	switch {
	case s.Aged:
		err = s.age(ctx)
	case s.Cold:
		err = s.reboot(ctx)
	case s.Replicas > 1:
		err = s.stopFollower(ctx)
	}
	if err != nil {
		return err
	}
	return errors.Join(s.sync(), s.cluster.setFaults(allServers, s.volume().faults...))
}

// sync syncs the volumes of the replicas.
func (s *readStore) sync() (err error) {
	for _, r := range s.replicas {
		err = errors.Join(err, probes.Syncfs(s.cluster.store(r.server)))
	}
	return err
}

func (s *readStore) streamConfig() jetstream.StreamConfig {
	config := jetstream.StreamConfig{Name: readStreamName, Subjects: []string{"data.>"}, Replicas: s.Replicas, AllowDirect: true}
	// A starting server reads its duplicate window. The default one would cover the whole fill, and warm the cache.
	config.Duplicates = 100 * time.Millisecond
	if s.Replicas == 1 {
		config.Placement = &jetstream.Placement{Tags: []string{s.cluster.Node(0).Name}}
	}
	switch s.Kind {
	case workload.KindKV: // as CreateKeyValue does
		config.MaxMsgsPerSubject = 1
		config.Discard = jetstream.DiscardNew
		config.AllowRollup = true
		config.DenyDelete = true
	case workload.KindWorkQueue:
		config.Retention = jetstream.WorkQueuePolicy
	default:
		config.MaxBytes = int64(s.liveSize())
	}
	return config
}

func (s *readStore) randomSubject() string { return s.subject(rand.IntN(s.Messages)) }

// fill publishes count messages as fast as the servers accept them. It syncs the volumes as it goes, because
// cgroup v1 does not throttle dirty pages, and kills a server whose memory is full of them.
func (s *readStore) fill(ctx context.Context, count int, subject func(n int) string) error {
	const (
		batchBytes     = 4 << 20
		batchesPerSync = 16
	)
	batchSize := min(2000, batchBytes/len(s.payload))
	message := func(n int64) (string, []byte) { return subject(int(n)), s.payload }
	for batch := 0; batch*batchSize < count; batch++ {
		first := batch * batchSize
		end := min(count, first+batchSize)
		err := publishRange(ctx, s.client(0), int64(first), int64(end), message)
		if batch%batchesPerSync == 0 {
			err = errors.Join(err, s.sync())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// age overwrites each key twice on average, reboots the server, and warms its cache.
func (s *readStore) age(ctx context.Context) error {
	if err := s.fill(ctx, 2*s.Messages, func(int) string { return s.randomSubject() }); err != nil {
		return fmt.Errorf("age the store: %w", err)
	}
	if err := s.reboot(ctx); err != nil {
		return err
	}
	_, err := s.sendLoad(ctx, 20*time.Second)
	return err
}

// reboot stops server 0 cleanly, and starts it with the memory of the case and an empty page cache.
func (s *readStore) reboot(ctx context.Context) error {
	const clean = true
	if err := errors.Join(s.cluster.stop(ctx, 0, clean), s.cluster.configure(0, limitedTo(s.Memory))); err != nil {
		return err
	}
	took, err := s.cluster.restartCold(ctx, 0, nil, setupTimeout)
	if err == nil && took == 0 {
		return errors.New("the server did not become healthy after its reboot")
	}
	return err
}

// stopFollower waits until all replicas are current, and kills a follower. A verdict covers a failover, after which
// the other servers share its gets.
func (s *readStore) stopFollower(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	var leader string
	err := jsload.Retry(ctx, func(ctx context.Context) error {
		stream, err := s.client(0).Stream(ctx, readStreamName)
		if err != nil {
			return err
		}
		group := stream.CachedInfo().Cluster
		leader = group.Leader
		lags := func(peer *jetstream.PeerInfo) bool { return !peer.Current || peer.Lag > 0 }
		if leader == "" || slices.ContainsFunc(group.Replicas, lags) {
			return errors.New("the replicas are not current")
		}
		return nil
	})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(s.replicas, func(r readReplica) bool { return s.cluster.Node(r.server).Name != leader })
	follower := s.replicas[i]
	s.replicas = slices.Delete(s.replicas, i, i+1)
	follower.js.Conn().Close()
	return s.cluster.Node(follower.server).Kill(ctx)
}
