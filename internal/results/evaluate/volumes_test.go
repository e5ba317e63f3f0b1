package evaluate

import (
	"math"
	"slices"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

var (
	fastRates      = runtest.Rates{IOPS: 3000, Throughput: 300e6}
	fewIOPS        = runtest.Rates{IOPS: 600, Throughput: 300e6}
	lowThroughput  = runtest.Rates{IOPS: 3000, Throughput: 70e6}
	overloadedDisk = runtest.Rates{IOPS: 200, Throughput: 300e6}
)

func separateDisks(t *testing.T, rates ...runtest.Rates) *results.Check {
	var volumes []runtest.Volume
	for _, r := range rates {
		volumes = append(volumes, runtest.Volume{Alone: r})
	}
	return runtest.Together(t, volumes...)
}

func TestVolumesTogether(t *testing.T) {
	for name, tt := range map[string]struct {
		run              *results.Check
		want             results.Status
		iops, throughput Sharing
		slower           []string
	}{
		"a pool with few IOPS":          {runtest.Pool(t, fewIOPS), results.Fail, SharedLimit, SharedLimit, nil},
		"a pool with little throughput": {runtest.Pool(t, lowThroughput), results.Fail, SharedLimit, SharedLimit, nil},
		"a fast pool":                   {runtest.Pool(t, fastRates), results.Pass, SharedLimit, SharedLimit, nil},
		"the same IOPS for each":        {separateDisks(t, fewIOPS, fewIOPS, fewIOPS), results.Pass, SeparateLimits, SeparateLimits, nil},
		"one slow disk": {
			separateDisks(t, fastRates, overloadedDisk, fastRates), results.Fail, SeparateLimits, SeparateLimits, []string{"nats-1:/data"},
		},
	} {
		combined := CombinedCapacities(tt.run)
		if got := OfCheck(tt.run).Verdict.Status; got != tt.want || len(combined) != 2 {
			t.Fatalf("%s: %s with %d capacities, want %s", name, got, len(combined), tt.want)
		}
		iops := combined[0]
		if iops.Limit != tt.iops || combined[1].Limit != tt.throughput || !slices.Equal(iops.Slower, tt.slower) {
			t.Errorf("%s: %+v", name, combined)
		}
	}
}

func TestCombinedCapacityAddsUp(t *testing.T) {
	got := CombinedCapacities(runtest.Pool(t, fewIOPS))[0].VolumeCapacity
	if want := (VolumeCapacity{Needed: 3 * runtest.NeededIOPS, Alone: 600, Together: 600}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Saturated CPUs also lower the rates of volumes together, which must be neither a shared limit nor a failure.
func TestBusyCPUsAreNoSharedLimit(t *testing.T) {
	run := runtest.Pool(t, fewIOPS)
	for _, v := range run.Volumes {
		for _, r := range v.Rounds.Readings(metrics.WriteIOPS) {
			r.System.CPU = &measure.CPU{Busy: 0.95, Own: 0.3}
		}
	}
	if got := CombinedCapacities(run)[0].Limit; got != SharingUnknown {
		t.Errorf("the limit is %s", got)
	}
	if got := OfCheck(run).Verdict.Status; got != results.Inconclusive {
		t.Errorf("the verdict is %s", got)
	}
}

// No volume can hide behind the others, whatever its position.
func TestEveryVolumeCounts(t *testing.T) {
	for name, tt := range map[string]struct {
		spoil func(*results.Run)
		want  results.Status
	}{
		"no rounds":   {func(v *results.Run) { v.Rounds = nil }, results.Inconclusive},
		"lost host":   {func(v *results.Run) { v.Incidents = []results.Incident{{Kind: results.HostLost}} }, results.Inconclusive},
		"hung":        {func(v *results.Run) { v.Incidents = []results.Incident{{Kind: results.Stalled}} }, results.Fail},
		"not durable": {func(v *results.Run) { v.Volume.Durability.State = system.NotDurable }, results.Fail},
	} {
		for position := range 3 {
			run := separateDisks(t, fastRates, fastRates, fastRates)
			tt.spoil(run.Volumes[position])
			worst := OfCheck(run).Run
			if got := OfCheck(run).Verdict.Status; got != tt.want || worst.Name != run.Volumes[position].Name {
				t.Errorf("%s at %d: %s by %s, want %s", name, position, got, worst.Name, tt.want)
			}
			if certain, _ := CertainFailure(run); certain != (tt.want == results.Fail) {
				t.Errorf("%s at %d: the failure is certain: %t", name, position, certain)
			}
		}
	}
}

func TestServersOnOneFileSystemShareItsSpace(t *testing.T) {
	run := separateDisks(t, fastRates, fastRates, fastRates)
	for sameFileSystem, want := range map[int]results.Status{0: results.Pass, 2: results.Fail} {
		for i := range run.Volumes {
			run.Volumes[i].Workload.Streams[0].Stored = 10 << 30
			run.Volumes[i].Volume.SizeBytes = 20 << 30
			run.Volumes[i].Volume.AvailableBytes = 20 << 30
			run.Volumes[i].Colocation.SameFileSystem = sameFileSystem
		}
		if got := OfCheck(run).Verdict.Status; got != want {
			t.Errorf("with %d others on the file system: %s, want %s", sameFileSystem, got, want)
		}
	}
}

// One server uses 29% of 70 MB/s, and three use 86%, which fails.
func TestNeedOfAllServers(t *testing.T) {
	rbd := system.Device{Name: "rbd0", Kind: "Ceph RBD"}
	virtio := system.Device{Name: "vdb", Kind: "virtio disk"}
	asIs := func(*results.Run) {}
	override := func(text string) func(*results.Run) {
		return func(run *results.Run) {
			if err := run.Override(runtest.Threshold(t, text, profiles.LevelFail)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, tt := range map[string]struct {
		rates   runtest.Rates
		device  system.Device
		change  func(*results.Run)
		want    results.Status
		assumes bool
	}{
		"pooled":                {lowThroughput, rbd, asIs, results.Inconclusive, false},
		"pooled, with few IOPS": {fewIOPS, rbd, asIs, results.Inconclusive, false},
		"pooled and fast":       {fastRates, rbd, asIs, results.Pass, false},
		// Three servers use 118% of these IOPS, which would only warn.
		"pooled, below failure": {runtest.Rates{IOPS: 1017, Throughput: 300e6}, rbd, asIs, results.Warn, false},
		"virtual":               {lowThroughput, virtio, asIs, results.Pass, true},
		"virtual and fast":      {fastRates, virtio, asIs, results.Pass, false},
		"physical":              {lowThroughput, system.Device{Name: "nvme0n1", Kind: "NVMe"}, asIs, results.Pass, false},
		"a named cloud type":    {lowThroughput, virtio, func(run *results.Run) { run.SetVolumeType("gp3", 100<<30) }, results.Pass, false},
		"one replica":           {lowThroughput, rbd, func(run *results.Run) { run.Workload.Streams[0].Replicas = 1 }, results.Pass, false},
		"five replicas": {
			runtest.Rates{IOPS: 3000, Throughput: 120e6}, rbd, func(run *results.Run) { run.Workload.Streams[0].Replicas = 5 },
			results.Inconclusive, false,
		},
		"pooled, with a type's name": {lowThroughput, rbd, func(run *results.Run) { run.SetVolumeType("gp3", 100<<30) }, results.Inconclusive, false},
		"a looser threshold":         {lowThroughput, rbd, override("backend_utilization<200%"), results.Pass, false},
		"a stricter threshold":       {fastRates, virtio, override("backend_utilization<10%"), results.Fail, false},
	} {
		run := runtest.Limited(t, tt.rates)
		run.Volume.Device = tt.device
		run.Volume.Device.ThrottlesWriteback = true
		tt.change(run)
		if v := Run(run); v.Status != tt.want || v.AssumesSeparateBackends() != tt.assumes {
			t.Errorf("%s: %s, assumes separate backends: %t; want %s, %t", name, v.Status, v.AssumesSeparateBackends(), tt.want, tt.assumes)
		}
	}
}

// Directories on one file system share one burst of writeback and the limits of one type, but each has its own rates.
func TestDirectoriesOnOneFileSystem(t *testing.T) {
	newRun := func(queue int) *results.Check {
		var volumes []runtest.Volume
		for _, throughput := range []float64{40e6, 50e6, 60e6} {
			volumes = append(volumes, runtest.Volume{
				Alone: runtest.Rates{IOPS: 9000, Throughput: 150e6}, Together: runtest.Rates{IOPS: 3000, Throughput: throughput},
			})
		}
		run := runtest.Together(t, volumes...)
		for _, volume := range run.Volumes {
			volume.Workload.Streams[0].Count = 40
			volume.Workload.Streams[0].Size = 16 << 10
			volume.Colocation.Queue = queue
		}
		return run
	}
	if got := OfCheck(newRun(0)).Verdict.Status; got != results.Fail {
		t.Errorf("separate file systems: %s", got)
	}
	run := newRun(1)
	const burst = 200e6
	if wait := *ValueOf(run.Volumes[0], metrics.WritebackWait); OfCheck(run).Verdict.Status != results.Pass || math.Abs(wait-burst/3/40e6) > 1e-6 {
		t.Errorf("one file system: %s, with a writeback wait of %g s", OfCheck(run).Verdict.Status, wait)
	}
	for _, volume := range run.Volumes {
		volume.SetVolumeType("gp2", 200<<30) // 600 IOPS, which suffice for one server
	}
	if got := OfCheck(run).Verdict.Status; got != results.Fail {
		t.Errorf("one gp2 volume: %s", got)
	}
}

func TestLimitThatSomeVolumesShare(t *testing.T) {
	half := runtest.Volume{Alone: fewIOPS, Together: runtest.Rates{IOPS: 300, Throughput: 300e6}}
	own := runtest.Volume{Alone: fewIOPS}
	iops := CombinedCapacities(runtest.Together(t, own, half, own, half, own))[0]
	if !slices.Equal(iops.SharedBy, []string{"nats-1:/data", "nats-3:/data"}) || iops.Shared.Together != 600 {
		t.Errorf("got %+v", iops)
	}
	if iops := CombinedCapacities(runtest.Together(t, own, half, own))[0]; iops.Limit != SharingUnknown {
		t.Errorf("with one volume that dropped: %+v", iops)
	}
}
