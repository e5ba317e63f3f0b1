package engine

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/internal/engine/runner"
	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/upstream"
)

// assumedServerCPUs gives an old server its smallest I/O semaphore. This machine may not be the server's, and a workload
// must get the same answer on every machine.
const assumedServerCPUs = upstream.MinConcurrentIO

// ResolveServer fills in the settings of s that follow from the others.
// The note explains a size of the I/O semaphore that depends on more than the version, and is otherwise
// empty.
func ResolveServer(s *workload.Server) (note string, err error) {
	s.MaxUnsynced = s.Memory
	if s.MaxFileStore > 0 && !s.MaxFileStoreReported {
		s.StoreFraction = workload.ConfiguredStoreFraction
	}
	s.SyncsNewFiles = natsfs.SyncsNewFiles(cmp.Or(s.Version, natsfs.LinkedVersion))
	if s.Version != "" {
		s.FixedSemaphore = !natsfs.HasMaxConcurrentIO(s.Version)
		s.FsyncPerMessage = !natsfs.BatchesFsyncs(s.Version)
		s.OverwritesFiles = natsfs.OverwritesFiles(s.Version)
		s.ReusesWriteBuffers = natsfs.ReusesWriteBuffers(s.Version)
		s.ErasesInPlace = natsfs.ErasesInPlace(s.Version)
	}
	switch {
	case s.Semaphore > 0: // already set
	case s.Version == "":
		s.Semaphore = upstream.DefaultConcurrentIO
	default:
		s.Semaphore, note, err = natsfs.DefaultSemaphoreSize(s.Version, assumedServerCPUs)
	}
	return note, err
}

// hasFixedSemaphore reports whether the binary of the test cluster lacks max_concurrent_io.
func hasFixedSemaphore(binary runner.Server) bool {
	return !binary.IsEmbedded() && !natsfs.HasMaxConcurrentIO(binary.Version)
}

// clusterNotes returns the caveats about options of the test cluster that have no effect on steps.
func clusterNotes(r runner.Runner, server workload.Server, steps []runner.ProbeStep) (notes []string) {
	if r.MemoryDir == "" && r.Server.IsEmbedded() {
		return nil
	}
	runsCluster := slices.ContainsFunc(steps, func(s runner.ProbeStep) bool { return s.Probe.Info().RunsCluster() })
	if !runsCluster {
		if r.MemoryDir != "" {
			notes = append(notes, "--memory-dir is ignored: no selected step runs a cluster")
		}
		if !r.Server.IsEmbedded() {
			notes = append(notes, "no selected step runs a cluster, so --nats-server only sets the server version")
		}
	} else if hasFixedSemaphore(r.Server) {
		size, _, _ := natsfs.DefaultSemaphoreSize(r.Server.Version, r.Host.CPUs)
		if size != server.Semaphore {
			notes = append(notes, fmt.Sprintf("nats-server %s does not support max_concurrent_io: "+
				"the cluster runs with its fixed I/O semaphore size of %d", r.Server.Version, size))
		}
	}
	return notes
}

// unsupportedReason returns why a threshold cannot be evaluated with the binary of the test cluster, or "".
// For example, a quiet log proves nothing about pauses shorter than those that the server logs.
func unsupportedReason(t profiles.Threshold, binary runner.Server) string {
	if binary.IsEmbedded() { // the embedded server supports every threshold
		return ""
	}
	m := t.Metric
	needsRaftz := m == metrics.ReplicaLag || m == metrics.PendingEntries
	switch {
	case m == metrics.ReadloopPause && t.Value < upstream.ReadLoopReport.Seconds():
		return fmt.Sprintf("nats-server logs only pauses of %v or longer; shorter ones need the embedded server",
			upstream.ReadLoopReport)
	case m == metrics.LeaderTransfer && !natsfs.HasPreferredLeader(binary.Version):
		return fmt.Sprintf("nats-server %s ignores the preferred leader, so leader transfer cannot be timed",
			binary.Version)
	case needsRaftz && !natsfs.HasRaftz(binary.Version):
		return fmt.Sprintf("nats-server %s has no /raftz endpoint to report Raft progress", binary.Version)
	}
	return ""
}
