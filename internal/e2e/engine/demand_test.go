//go:build e2e && linux

package engine_test

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/volumetest"
	"storebench/internal/testutil/workloadtest"
)

// limitRequestSize makes a disk split large writes like the disks on which the real servers were recorded.
func limitRequestSize(t *testing.T, disk *faultfs.Block) {
	t.Helper()
	path := filepath.Join("/sys/block", filepath.Base(disk.Device()), "queue", "max_sectors_kb")
	original, err := os.ReadFile(path)
	must(t, err)
	t.Cleanup(func() { must(t, os.WriteFile(path, original, 0)) }) // a loop device keeps the setting for its next user
	must(t, os.WriteFile(path, []byte(strconv.Itoa(workload.RequestSize>>10)), 0))
}

// demandRatios has the emulator's demand over that of a real server, for each case.
type demandRatios struct {
	mu               sync.Mutex
	iops, throughput []float64
}

func (r *demandRatios) add(emulator, server workloadtest.IO) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.iops = append(r.iops, emulator.IOPS/server.IOPS)
	r.throughput = append(r.throughput, emulator.Throughput/server.Throughput)
}

// requireNoBias fails if the emulator has lost or gained I/O in all cases, by less than one case may differ.
func (r *demandRatios) requireNoBias(t *testing.T) {
	t.Helper()
	const maxBias, minCases = 0.1, 20 // a few selected cases need not be typical
	for name, ratios := range map[string][]float64{"IOPS": r.iops, "throughput": r.throughput} {
		median := measure.Median(ratios)
		t.Logf("the median ratio of the %s is %.2f", name, median)
		if len(ratios) >= minCases && math.Abs(median-1) > maxBias {
			t.Errorf("the median ratio of the %s is %.2f, want 1 within %v", name, median, maxBias)
		}
	}
}

// The demand that check measures agrees with the recorded I/O of real servers, for every field of a workload.
func TestEmulatedDemand(t *testing.T) {
	cases, err := workloadtest.DemandCases()
	must(t, err)
	realDemand := workloadtest.RealDemand(t, "../../..")
	// Each case has its own device, and counts its I/O. Few run at once, so that all keep their rates.
	running := make(chan struct{}, 8)
	var ratios demandRatios
	t.Cleanup(func() { ratios.requireNoBias(t) })
	for _, c := range cases {
		if c.OnXFS { // TestConsumerStatesOnXFS covers what differs there
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			running <- struct{}{}
			t.Cleanup(func() { <-running })
			faults, err := faultfs.ParseFaults(c.Faults()...)
			must(t, err)
			volume := volumetest.Block(t, faultfs.BlockConfig{FS: "ext4", Size: 2 << 30, Faults: faults})
			limitRequestSize(t, volume)
			duration := 10 * time.Second
			if c.Periodic {
				duration = 90 * time.Second // as long as the real servers were recorded
			}
			profile, err := c.WriteProfile(t.TempDir(), duration)
			must(t, err)
			run := runCheck(t, volume.Path(), "--profile", profile, "--fail-fast=false").result()
			measured := run.Verdict.Demand
			if measured == nil {
				t.Fatal("the run measured no demand")
			}
			emulator := workloadtest.NewIO(measured.WriteIOPS, measured.WriteThroughput, measured.ReadThroughput)
			for _, server := range realDemand[c.Name] {
				ratios.add(emulator, server)
				factor := emulator.Factor(server)
				t.Logf("emulator %v (%s); real server %v; factor %.2f", emulator, measured.Source, server, factor)
				if factor > workloadtest.MaxDemandFactor {
					t.Errorf("they differ by more than a factor of %v", workloadtest.MaxDemandFactor)
				}
			}
			// The demand takes rewritten blocks from the model if it has to, but erases must also reach the device.
			if g := run.Workload.Streams[0]; g.EraseRate > 0 {
				round := run.Rounds.Readings(metrics.DemandProcessIOPS)[0]
				written := float64(round.System.Device.WrittenBytes) / round.Elapsed
				if want := run.Workload.Server.RewriteThroughput(g); written*workloadtest.MaxDemandFactor < want {
					t.Errorf("the device wrote %.3g B/s, want %.3g for the erases", written, want)
				}
			}
		})
	}
}

// XFS writes a file at once if it was truncated, but not if it replaces another. The states of consumers therefore
// cost IOPS only on the releases that overwrite them.
func TestConsumerStatesOnXFS(t *testing.T) {
	const stateWrites = 80 // per second: 8 messages, each with a delivery and an ack in 5 consumers
	for version, overwrites := range map[string]bool{"2.10.29": true, "2.11.17": false} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			volume := volumetest.Block(t, faultfs.BlockConfig{FS: "xfs", Size: 2 << 30})
			run := runCheck(t, volume.Path(), "--probe", "workload", "--duration", "10s", "--fail-fast=false",
				"--server-version", version, "--streams", "2", "--rate", "8", "--consumers", "10", "--fanout", "5").result()
			iops := run.Rounds.Readings(metrics.DemandDeviceIOPS).Median()
			if reachDevice := iops > stateWrites/2; iops == 0 || reachDevice != overwrites {
				t.Errorf("the device made %.1f writes per second for %d states", iops, stateWrites)
			}
		})
	}
}
