//go:build e2e && linux

package probes_test

import (
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"storebench/probes"
	"storebench/results/measure"
)

// A round on a hung volume ends with ErrAborted and counts the operations that never finished.
func TestHungVolume(t *testing.T) {
	t.Parallel()
	for probe, latency := range map[string]string{"block-write": "store", "workload": "store", "cluster": "ack"} {
		t.Run(probe, func(t *testing.T) {
			t.Parallel()
			volume := newVolume(t)
			wait := start(t, newProbe(t, probe, "sync=always"), newEnv(t, volume.Path(), 4*time.Second))
			setFaults(t, volume, "hang after 1s for 10m")
			measured, err := wait()
			setFaults(t, volume)
			await(t, "the servers to exit", func() bool { return len(serversUsing(volume.Path())) == 0 })
			requireAborted(t, measured, err, latency)
		})
	}
}

// The same holds for a hang during a periodic sync. Syncing 256 blocks with slow flushes takes
// about a minute, so the hang begins before the sync ends.
func TestHangDuringSync(t *testing.T) {
	t.Parallel()
	const slow = "flush 200ms"
	volume := newVolume(t, slow)
	env := newEnv(t, volume.Path(), 4*time.Second)
	wait := start(t, newProbe(t, "full-state", "mode=sync", "streams=1", "subjects=1", "block-size=4KiB", "message-size=3KiB", "dirty=768KiB"), env)
	await(t, "the last dirty block", func() bool {
		found, _ := filepath.Glob(filepath.Join(env.Dir, "stores", "*", "msgs", "256.blk"))
		return len(found) > 0
	})
	setFaults(t, volume, slow, "hang after 1s for 10m")
	measured, err := wait()
	setFaults(t, volume)
	requireAborted(t, measured, err, "during")
}

// requireAborted checks that a round was aborted, and that a latency metric has lost operations.
func requireAborted(t *testing.T, measured []measure.Measurement, err error, latency string) {
	t.Helper()
	if !errors.Is(err, probes.ErrAborted) {
		t.Errorf("got %v, want ErrAborted", err)
	}
	if d := metric(t, measured, latency).Distribution; d.Lost() == 0 {
		t.Errorf("%d operations finished and none was lost, want some lost", d.Count())
	}
}

// A volume that cannot keep up ends the round with a backlog, which is a result and not an error.
func TestWorkloadOnSlowVolume(t *testing.T) {
	t.Parallel()
	p := newProbe(t, "workload", "sync=always", "replicas=1", "streams=1", "consumers=0", "rate=1000")
	measured := run(t, p, newEnv(t, newVolume(t, "flush 10ms").Path(), time.Hour))
	if backlog := *metric(t, measured, "backlog").Value; backlog < 5 {
		t.Errorf("backlog = %v s, want at least 5 s", backlog)
	}
	if fsyncs := *metric(t, measured, "fsyncs").Value; fsyncs < 900 {
		t.Errorf("demand = %v fsync/s, want one for each of the 1,000 msg/s", fsyncs)
	}
}

// An I/O error under a Raft log fails the round with its errno.
func TestWorkloadIOError(t *testing.T) {
	t.Parallel()
	volume := newVolume(t)
	wait := start(t, newProbe(t, "workload", "sync=always", "consumers=4"), newEnv(t, volume.Path(), time.Hour))
	setFaults(t, volume, "error EIO on flush")
	if _, err := wait(); !errors.Is(err, syscall.EIO) && !errors.Is(err, syscall.EROFS) {
		t.Errorf("got %v, want the volume's error", err)
	}
}

// A volume that slows down under a cluster yields measurements of the outage.
func TestClusterOnSlowVolume(t *testing.T) {
	t.Parallel()
	volume := newVolume(t)
	wait := start(t, newProbe(t, "cluster", "sync=always", "rate=400"), newEnv(t, volume.Path(), 4*time.Second))
	setFaults(t, volume, "flush 1s")
	measured, err := wait()
	setFaults(t, volume)
	if err != nil && !errors.Is(err, probes.ErrAborted) { // a server may be blocked in the kernel
		t.Fatal(err)
	}
	if ack := metric(t, measured, "ack").Distribution; ack.Max() < 1 && ack.Lost() == 0 {
		t.Errorf("max ack latency is %v s and no publish failed, want at least 1 s or a failure", ack.Max())
	}
	if lag := *metric(t, measured, "lag").Value; lag < 50 {
		t.Errorf("lag is %v, want at least 50", lag)
	}
}

// An I/O error fails the round, although the other servers carry on.
func TestClusterIOError(t *testing.T) {
	t.Parallel()
	volume := newVolume(t)
	wait := start(t, newProbe(t, "cluster", "sync=always"), newEnv(t, volume.Path(), 3*time.Second))
	setFaults(t, volume, "error EIO on flush")
	_, err := wait()
	if !errors.Is(err, syscall.EIO) && !errors.Is(err, syscall.EROFS) || !strings.Contains(err.Error(), "nats-server 0: [error] ") {
		t.Errorf("got %v, want the volume's error with the server's log line", err)
	}
}

// On a volume too slow for an election, the failure to form is a measurement.
func TestSlowVotes(t *testing.T) {
	t.Parallel()
	env := newEnv(t, newVolume(t, "flush 5s").Path(), time.Second)
	measured, err := newProbe(t, "cluster", "startup-timeout=15s").Run(t.Context(), env)
	if err != nil && !errors.Is(err, probes.ErrAborted) { // a server may be blocked in the kernel
		t.Fatal(err)
	}
	if d := metric(t, measured, "cluster_formed").Distribution; d.Unfinished != 1 {
		t.Errorf("got %+v, want one unfinished operation", d)
	}
	if d := metric(t, measured, "ack").Distribution; d.Unfinished != 1 {
		t.Errorf("ack = %+v, want one unfinished operation", d)
	}
	warnings := strings.Join(measured[0].Warnings, "; ")
	if !strings.Contains(warnings, "because of the volume") {
		t.Errorf("the warnings do not name the cause: %q", warnings)
	}
}

// A WriteFullState that overlaps a sync waits for that sync's fsyncs.
func TestFullStateWaitsForSync(t *testing.T) {
	t.Parallel()
	measured := run(t, newProbe(t, "full-state", "mode=sync"), newEnv(t, newVolume(t, "flush 300ms").Path(), 2*time.Second))
	if got := metric(t, measured, "during").Distribution.Max(); got <= 0.25 {
		t.Errorf("max latency during a sync is %.3f s, want about one flush or more", got)
	}
}

// A restart and a recovery after a kill read from the device, not the page cache.
func TestRecoveryIsCold(t *testing.T) {
	t.Parallel()
	volume := newVolume(t, "bandwidth 20MB/s")
	for _, variant := range [][]string{nil, {"cipher=chacha", "compression=s2"}} {
		p := newProbe(t, "failover", append(variant, "groups=2", "rate=10", "streams=2", "store-size=6MB", "consumers=2")...)
		measured := run(t, p, newEnv(t, volume.Path(), time.Millisecond))
		requireColdCache(t, metric(t, measured, "restart"))
		requireColdCache(t, metric(t, measured, "crash_recovery"))
	}
}

// Cold reads queue behind the I/O semaphore.
func TestLastChecksumWaitsForSemaphore(t *testing.T) {
	t.Parallel()
	p := newProbe(t, "last-checksum", "concurrency=16", "io-semaphore=4", "block-size=128KiB", "cipher=chacha")
	measured := run(t, p, newEnv(t, newVolume(t, "read 100ms").Path(), time.Millisecond))
	requireColdCache(t, metric(t, measured, "disk"))
	if drain := metric(t, measured, "drain"); *drain.Value < 0.39 || drain.Context.Semaphore.Seconds == 0 {
		t.Errorf("16 reads of 100 ms, 4 at a time, took %.3f s and waited %.3f s", *drain.Value, drain.Context.Semaphore.Seconds)
	}
}

func requireColdCache(t *testing.T, r measure.Round) {
	t.Helper()
	if c := r.Context.Cache; c == nil || !c.Cold() || c.Pages == 0 {
		t.Fatalf("the page cache was not dropped: %+v", c)
	}
}

// Every write bypasses the page cache and reaches the device unmerged.
func TestWriteIOPSReachesDevice(t *testing.T) {
	volume := newVolume(t)
	env := newEnv(t, volume.Path(), time.Second)
	env.Device = filepath.Base(volume.Device())
	measured := run(t, newProbe(t, "write-iops"), env)
	r := measured[1].Rounds[0]
	if done := r.Distribution.Count(); done == 0 || int64(r.Context.Device.Writes) < done || measured[0].Warnings != nil {
		t.Errorf("%d writes, of which the device saw %d; warnings: %q", done, r.Context.Device.Writes, measured[0].Warnings)
	}
}

// The canary records a stall of a real device.
func TestCanaryRecordsStall(t *testing.T) {
	t.Parallel()
	volume := newVolume(t)
	var stalled atomic.Bool
	canary := probes.Canary{Size: probes.CanaryBytes, Interval: 50 * time.Millisecond}
	watch := canary.Watch(filepath.Join(volume.Path(), "canary"), filepath.Base(volume.Device()), func(r measure.Round) {
		if r.Distribution != nil && r.Distribution.Max() >= 0.5 {
			stalled.Store(true)
		}
	})
	setFaults(t, volume, "stall 1s every 2s")
	time.Sleep(4200 * time.Millisecond) // two stalls
	if err := watch.Stop(false); err != nil {
		t.Fatal(err)
	}
	if !stalled.Load() {
		t.Error("no stall of 0.5 s or more was recorded")
	}
}
