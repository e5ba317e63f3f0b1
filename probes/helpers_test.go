package probes

import (
	"testing"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

type (
	group  = workload.StreamGroup
	server = workload.Server
)

// Change modifies the only group of a workload, or its server.
type Change func(*workload.StreamGroup, *workload.Server)

// OneGroup returns 1,000 msg/s of 1 KiB on 4 replicated streams with 43 consumers, after the changes.
func OneGroup(changes ...Change) workload.Workload {
	w := workload.Workload{
		Server: workload.Server{Semaphore: natsfs.DefaultConcurrentIO},
		Streams: []workload.StreamGroup{{
			Count: 4, Rate: 1000, Size: 1 << 10, Replicas: 3, Consumers: []workload.ConsumerGroup{{Count: 43}},
		}},
	}
	for _, change := range changes {
		if change != nil {
			change(&w.Streams[0], &w.Server)
		}
	}
	w.Normalize()
	return w
}

// MixedGroups returns a busy R1 stream, two R3 work queues, a KV bucket and an idle group.
func MixedGroups() workload.Workload {
	w := OneGroup()
	w.Streams = []workload.StreamGroup{
		{
			Name: "events", Count: 1, Rate: 400, Size: 512, Replicas: 1, Stored: 2 << 20,
			Consumers: []workload.ConsumerGroup{{Count: 2}, {Count: 1, Config: workload.Watcher()}},
		},
		{
			Name: "jobs", Count: 2, Rate: 100, Size: 2048, Replicas: 3,
			Config:    workload.StreamConfig{Retention: workload.RetentionWorkQueue},
			Consumers: []workload.ConsumerGroup{{Count: 2}},
		},
		{
			Name: "sessions", Count: 1, Rate: 50, Size: 100, Replicas: 3, Keys: 10,
			Config:    workload.StreamConfig{MaxMsgsPerSubject: 1},
			Consumers: []workload.ConsumerGroup{{Count: 1, Config: workload.Watcher()}},
		},
		{
			Name: "archive", Count: 2, Size: 1024, Replicas: 3, Stored: 4 << 20,
			Consumers: []workload.ConsumerGroup{{Count: 1}},
		},
	}
	return w
}

// busyGroups are the groups of MixedGroups that publish.
var busyGroups = []string{"events", "jobs", "sessions"}

// runBriefly runs a 300 ms round, which must succeed.
func runBriefly(t *testing.T, p Probe) measure.Rounds {
	t.Helper()
	rounds, err := p.Run(t.Context(), &Env{Dir: t.TempDir(), Duration: 300 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	return rounds
}
