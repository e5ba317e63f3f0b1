package cause

import (
	"strings"
	"testing"
	"time"

	"storebench/results/measure"
)

// systemStats holds the system statistics of a test case.
type systemStats struct {
	io, cpuPressure, memory float64 // PSI some
	busy, steal, throttled  float64 // CPUs
	device, request         float64 // utilization, flush latency in seconds
	noPressure, noCPU       bool
	noDevice, hidden        bool
	untimed                 bool // CPU waits were not timed
}

func (o systemStats) context() measure.Context {
	var c measure.Context
	if !o.untimed {
		c.CPUWait = &measure.CPUWait{Width: .1}
	}
	if !o.noPressure {
		c.Pressure = &measure.Pressure{IO: o.io, CPU: o.cpuPressure, Memory: o.memory}
	}
	if !o.noCPU {
		c.CPU = &measure.CPU{Busy: o.busy, Steal: o.steal, Throttled: o.throttled}
	}
	if !o.noDevice {
		c.Device = &measure.Device{Name: "vdb", Busy: o.device, FlushSeconds: o.request, Hidden: o.hidden}
	}
	return c
}

// The cases are statistics recorded with known faults, and values on both sides of each threshold.
func TestFind(t *testing.T) {
	tests := []struct {
		name        string
		fileSystem  string
		seconds     float64
		observation systemStats
		want        Name
		evidence    string // substring
	}{
		// One writer that calls fdatasync in a loop.
		{"healthy virtual disk, unrelated slowness", "ext4", 0.012, systemStats{io: .46, device: .68, request: 90e-6}, Unknown, "vdb was at 68% utilization"},
		{"10 ms device flushes", "ext4", 0.0102, systemStats{io: .52, device: .99, request: .0102}, Device, "mean device flush latency 10.2 ms"},
		{"cgroup limit of 100 IOPS", "ext4", 0.1, systemStats{io: .59, device: 0, request: 60e-6}, Throttle, "vdb was at 0% utilization"},
		{"cgroup throttling with a rate threshold", "ext4", 0, systemStats{io: .59, device: 0, request: 60e-6}, Throttle, "tasks waited for I/O 59%"},
		{"FUSE adds 10 ms per call", "fuse.slow", 0.01, systemStats{noDevice: true}, FileSystem, "the file system is fuse.slow"},
		{"debugger adds 10 ms per call", "ext4", 0.01, systemStats{io: .01, device: .03, request: 90e-6}, Unknown, "the wait is not in a block device"},

		{"election storm on a slow device", "ext4", 4, systemStats{io: .9, device: .98, request: .02}, Device, "vdb was at 98% utilization"},
		{"busy device with short requests", "ext4", 4, systemStats{io: .9, device: .89, request: .02}, Unknown, ""},
		{"50% utilization, request over 10% of the latency", "xfs", 0.1, systemStats{io: .5, device: .5, request: .011}, Device, ""},
		{"50% utilization, request under 10% of the latency", "xfs", 0.1, systemStats{io: .5, device: .5, request: .0099}, Unknown, ""},
		{"49% utilization", "xfs", 0.1, systemStats{io: .5, device: .49, request: .1}, Unknown, ""},
		{"10% utilization is not throttling", "ext4", 0.1, systemStats{io: .59, device: .1, request: 60e-6}, Unknown, ""},
		{"idle device with slow requests is not throttling", "ext4", 0.1, systemStats{io: .59, device: .05, request: .011}, Unknown, ""},
		{"device without request counters", "ext4", 0.1, systemStats{io: .59}, Unknown, ""},
		{"idle device, low I/O pressure", "ext4", 0.1, systemStats{io: .24, device: 0, request: 60e-6}, Unknown, ""},
		{"I/O pressure without a visible device", "overlay", 0.1, systemStats{io: .59, noDevice: true}, Unknown, ""},

		{"busy CPUs, high CPU pressure", "ext4", 0.05, systemStats{busy: .95, cpuPressure: .8}, CPU, "tasks waited for a CPU 76%"},
		{"busy CPUs, low CPU pressure", "ext4", 0.05, systemStats{busy: 1, cpuPressure: .19}, Unknown, ""},
		{"CPU pressure without other load", "ext4", 0.05, systemStats{busy: .2, cpuPressure: .8}, Unknown, ""},
		{"steal explains the excess", "ext4", 0.05, systemStats{steal: .2}, CPU, "CPU steal time was 20%"},
		{"steal too low to explain the excess", "ext4", 0.05, systemStats{steal: .19}, Unknown, ""},
		{"19% steal with untimed CPU waits", "ext4", 0.05, systemStats{steal: .19, untimed: true}, CPU, "CPU steal time was 19%"},
		{"9% steal with untimed CPU waits", "ext4", 0.05, systemStats{steal: .09, untimed: true}, Unknown, ""},
		{"CPU quota throttling", "ext4", 0.05, systemStats{throttled: .3}, CPU, "a CPU quota throttled this process 30%"},
		{"light CPU quota throttling", "ext4", 0.05, systemStats{throttled: .19}, Unknown, ""},
		{"CPU quota inflates I/O pressure", "ext4", 0.1, systemStats{throttled: .19, io: .37, request: 60e-6}, Unknown, ""},
		{"I/O throttling outweighs a CPU quota", "ext4", 0.1, systemStats{throttled: .19, io: .39, request: 60e-6}, Throttle, ""},
		{"CPU takes precedence over a busy device", "ext4", 0.01, systemStats{steal: .4, io: .5, device: .99, request: .0004}, CPU, ""},
		{"memory pressure", "ext4", 0.05, systemStats{memory: .2}, Memory, "tasks waited for memory 20%"},
		{"low memory pressure", "ext4", 0.05, systemStats{memory: .19}, Unknown, ""},
		{"memory takes precedence over a swapping device", "ext4", 0.05, systemStats{memory: .5, io: .9, device: 1, request: .05}, Memory, ""},

		{"NFS", "nfs4", 0.05, systemStats{noDevice: true}, Network, "the file system is nfs4"},
		{"NFS with I/O pressure", "nfs4", 0.05, systemStats{io: .8, noDevice: true}, Network, "tasks waited for I/O 80%"},
		{"NFS without PSI", "nfs4", 0.05, systemStats{noPressure: true, noDevice: true}, Network, ""},
		{"FUSE network file system", "fuse.glusterfs", 0.05, systemStats{noDevice: true}, Network, ""},
		{"NFS and an idle disk", "ext4 nfs4", 2, systemStats{io: .8, device: .01, request: .0001}, Unknown, "the file system is ext4 and nfs4"},
		{"two NFS volumes", "nfs4 nfs4", 2, systemStats{io: .8, noDevice: true}, Network, "the file system is nfs4 and nfs4"},
		{"idle disk and a hidden device", "ext4 zfs", 2, systemStats{io: .8, device: .01, request: .0001, hidden: true}, Unknown, ""},
		{"idle disk and a visible device", "ext4 xfs", 2, systemStats{io: .8, device: .01, request: .0001}, Throttle, ""},
		{"NFS and a slow disk", "ext4 nfs4", .05, systemStats{io: .8, device: .9, request: .02}, Device, "vdb was at 90% utilization"},
		{"virtiofs", "virtiofs", 0.05, systemStats{noDevice: true}, FileSystem, ""},
		{"FUSE with I/O pressure", "fuse.slow", 0.05, systemStats{io: .05, noDevice: true}, Unknown, ""},
		{"FUSE without PSI", "fuse.slow", 0.05, systemStats{noPressure: true, noDevice: true}, Unknown, ""},

		{"no statistics", "ext4", 0.05, systemStats{noPressure: true, noCPU: true, noDevice: true}, Unknown, "neither PSI"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			round := measure.Round{Elapsed: 1, Context: tt.observation.context()}
			checkCause(t, Find(Case{FileSystems: strings.Fields(tt.fileSystem), Seconds: tt.seconds, Excess: 1.24, Rounds: []measure.Round{round}}), tt.want, tt.evidence)
		})
	}
}

// checkCause asserts the name of a cause, and that its evidence contains the given text.
func checkCause(t *testing.T, got Cause, want Name, evidence string) {
	t.Helper()
	all := strings.Join(got.Evidence, "; ")
	if got.Name != want {
		t.Errorf("cause = %s (%s), want %s", got.Name, all, want)
	}
	if len(got.Evidence) == 0 {
		t.Errorf("cause %s has no evidence", got.Name)
	}
	if !strings.Contains(all, evidence) || strings.Contains(all, "NaN") {
		t.Errorf("evidence = %q, want it to contain %q", all, evidence)
	}
}

// Each operation of these storms took one second.
func TestFindSemaphore(t *testing.T) {
	tests := []struct {
		name             string
		done, unfinished int64
		waits            *measure.SemaphoreWaits
		want             Name
		evidence         string
	}{
		{"93% semaphore wait", 100, 0, &measure.SemaphoreWaits{Size: 6, Waits: 94, Seconds: 93, Max: .98}, Semaphore, "93% of the latency was spent waiting for a semaphore of 6"},
		{"50% semaphore wait", 100, 0, &measure.SemaphoreWaits{Size: 6, Waits: 60, Seconds: 50, Max: 1}, Semaphore, ""},
		{"49% semaphore wait", 100, 0, &measure.SemaphoreWaits{Size: 6, Waits: 60, Seconds: 49, Max: 1}, Device, ""},
		{"a large semaphore", 100, 0, &measure.SemaphoreWaits{Size: 4096}, Device, ""},
		{"timed out with most queued", 10, 90, &measure.SemaphoreWaits{Size: 4, Waits: 6, Seconds: 3, Max: 1, Waiters: 86}, Semaphore, "86 operations were still waiting"},
		{"timed out before any completed", 0, 90, &measure.SemaphoreWaits{Size: 4, Waiters: 86}, Semaphore, "86 operations were still waiting"},
		{"timed out with none queued", 10, 90, &measure.SemaphoreWaits{Size: 4096}, Device, ""},
		{"no semaphore counters", 100, 0, nil, Device, ""},
		{"failed without a latency", 0, 0, &measure.SemaphoreWaits{Size: 4}, Device, ""},
	}
	slow := systemStats{io: .9, device: .99, request: .5}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			recorder := measure.NewRecorder(1, time.Second)
			for range tt.done {
				recorder.Shard(0).Record(time.Second, time.Second)
			}
			d := recorder.Distribution()
			d.Unfinished = tt.unfinished
			stats := slow.context()
			stats.Semaphore = tt.waits
			round := measure.Round{Elapsed: 1, Context: stats, Distribution: d}
			checkCause(t, Find(Case{FileSystems: []string{"ext4"}, Seconds: 1, Rounds: []measure.Round{round}}), tt.want, tt.evidence)
		})
	}
}

// With a small semaphore a storm spends its time queueing whatever the cause, so CPU contention is
// checked first.
func TestStormUnderCPUContention(t *testing.T) {
	recorder := measure.NewRecorder(1, time.Second)
	recorder.Shard(0).Record(time.Second, time.Second)
	d := recorder.Distribution()
	d.Unfinished = 90
	for steal, want := range map[float64]Name{.7: CPU, .2: Semaphore} {
		stats := systemStats{steal: steal}.context()
		stats.Semaphore = &measure.SemaphoreWaits{Size: 6, Waiters: 84}
		round := measure.Round{Elapsed: 4, Context: stats, Distribution: d}
		checkCause(t, Find(Case{FileSystems: []string{"ext4"}, Excess: 3, Rounds: []measure.Round{round}}), want, "")
	}
}

// 2,000 groups that normally elect in 2.3 s took 14 s while other processes used 63% of the CPUs. A
// storm that would be slow anyway is attributed to the device.
func TestStormSlowedByOtherProcesses(t *testing.T) {
	stats := systemStats{busy: .98, cpuPressure: .92, io: .91, device: .96, request: .02}.context()
	stats.CPU.Own = .29
	for drain, want := range map[float64]Name{3.58: CPU, 8: Device} {
		c := Case{FileSystems: []string{"ext4"}, Seconds: 4, Excess: drain, Rounds: []measure.Round{{Elapsed: 4, Context: stats}}}
		checkCause(t, Find(c), want, "")
	}
}

// A storm is attributed to the device if operations stop completing, but not if they continue until
// the timeout.
func TestStormEndsInStall(t *testing.T) {
	for last, want := range map[time.Duration]Name{3 * time.Second: Device, 3900 * time.Millisecond: Unknown} {
		recorder := measure.NewRecorder(1, 4*time.Second)
		for end := 100 * time.Millisecond; end <= last; end += 100 * time.Millisecond {
			recorder.Shard(0).Record(end, end)
		}
		d := recorder.Distribution()
		d.Unfinished = 90
		round := measure.Round{Elapsed: 4, Context: systemStats{io: .9, device: .88, request: .0002}.context(), Distribution: d}
		checkCause(t, Find(Case{FileSystems: []string{"ext4"}, Seconds: 4, Excess: 2, Rounds: []measure.Round{round}}), want, "")
	}
}

// A cause must hold on average over the rounds in which it was observable.
func TestFindOverRounds(t *testing.T) {
	stolen, quiet, unobserved := systemStats{steal: .36}, systemStats{}, systemStats{noCPU: true, noPressure: true, noDevice: true}
	tests := []struct {
		name   string
		rounds []systemStats
		want   Name
	}{
		{"steal in one of two rounds", []systemStats{stolen, quiet}, Unknown},
		{"steal in two of three rounds", []systemStats{stolen, stolen, quiet}, CPU},
		{"steal in the only round with statistics", []systemStats{stolen, unobserved}, CPU},
		{"no rounds", nil, Unknown},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := Case{FileSystems: []string{"ext4"}, Seconds: .05}
			for _, o := range tt.rounds {
				c.Rounds = append(c.Rounds, measure.Round{Elapsed: 1, Context: o.context()})
			}
			checkCause(t, Find(c), tt.want, "")
		})
	}
}

// Contention is the cause only if it is high, and either nothing else was observed or it explains
// the result on any volume.
func TestCPUMustExplain(t *testing.T) {
	busy := &measure.Device{Name: "vdb", Busy: .95, FlushSeconds: .0004}
	saturated := &measure.Device{Name: "vdb", Busy: .95, FlushSeconds: 1}
	tests := []struct {
		name   string
		c      Case
		device *measure.Device
		steal  float64
		want   Name
	}{
		{"slow operations, low steal", Case{}, nil, .19, Unknown},
		{"slow operations, high steal, no other evidence", Case{}, nil, .2, CPU},
		{"slow operations, high steal, busy device", Case{}, busy, .5, Device},
		{"stall, low steal", Case{Max: true}, nil, .19, Unknown},
		{"stall, high steal, no other evidence", Case{Max: true}, nil, .2, CPU},
		{"stall, high steal, busy device", Case{Max: true}, busy, .5, Device},
		{"leader loss, low steal", Case{Kind: measure.Event}, busy, .19, Device},
		{"leader loss, high steal", Case{Kind: measure.Event}, busy, .2, CPU},
		{"small excess, high steal", Case{Excess: 1.3}, busy, .2, CPU},
		{"small excess, low steal", Case{Excess: 1.01}, busy, .04, Device},
		{"storm explained by steal", Case{Excess: 3}, busy, .5, CPU},
		{"storm not explained by steal", Case{Excess: 3}, busy, .2, Device},
		{"storm with high steal on a saturated device", Case{Excess: 3}, saturated, .5, Device},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			stats := systemStats{steal: tt.steal}.context()
			stats.Device = tt.device
			tt.c.FileSystems, tt.c.Seconds, tt.c.Rounds = []string{"ext4"}, 4, []measure.Round{{Elapsed: 4, Context: stats}}
			checkCause(t, Find(tt.c), tt.want, "")
		})
	}
}

// Load never explains data loss.
func TestDataLoss(t *testing.T) {
	busy := systemStats{io: .9, memory: .5, steal: .9, busy: 1}
	for _, tt := range []struct {
		name   string
		device bool
		want   Name
	}{{"block device", true, Device}, {"no block device", false, FileSystem}} {
		t.Run(tt.name, func(t *testing.T) {
			busy.noDevice = !tt.device
			c := Case{FileSystems: []string{"ext4"}, Kind: measure.Integrity, Rounds: []measure.Round{{Elapsed: 1, Context: busy.context()}}}
			checkCause(t, Find(c), tt.want, "missing when the store was reopened")
		})
	}
}

func TestOfHost(t *testing.T) {
	for name, want := range map[Name]bool{
		Semaphore: false, Device: false, Throttle: false, CPU: true, Memory: true, FileSystem: false, Network: false, Unknown: false,
	} {
		if got := (Cause{Name: name}).IsHostContention(); got != want {
			t.Errorf("OfHost(%s) = %v, want %v", name, got, want)
		}
	}
}

// A device that is slow for a fifth of the time looks idle and fast on average. It is the cause if
// the slow operations coincide with those periods.
func TestSlowPeriods(t *testing.T) {
	const tenth = 100 * time.Millisecond
	recorder := measure.NewRecorder(1, time.Second)
	for i := range time.Duration(10) {
		took := time.Millisecond
		if i == 6 || i == 7 {
			took = 40 * time.Millisecond
		}
		recorder.Shard(0).Record(i*tenth+tenth/2, took)
	}
	for _, tt := range []struct {
		name          string
		at            int     // the first of two slices
		request, mean float64 // latency in those slices, and overall
		want          Name
		evidence      string
	}{
		{"device slow at the same time", 6, .005, .0008, Device, "device latency was 5 ms during the slow operations"},
		{"device slow at another time", 1, .005, .0008, Unknown, ""},
		{"latency close to the mean", 6, .005, .003, Unknown, ""},
		{"latency far below the threshold", 6, .0019, .0002, Unknown, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			round := measure.Round{Elapsed: 1, Distribution: recorder.Distribution(), Context: systemStats{io: .3, device: .2, request: tt.mean}.context()}
			round.Context.CPUWait.Slices = []measure.CPUWaitSlice{{Index: tt.at, DeviceLatency: tt.request}, {Index: tt.at + 1, DeviceLatency: tt.request}}
			checkCause(t, Find(Case{Seconds: .04, Excess: 2, Rounds: []measure.Round{round}}), tt.want, tt.evidence)
		})
	}
}

// A device stall is the cause even if the mean latency is low, unless it is too short.
func TestDeviceStall(t *testing.T) {
	for worstRequest, want := range map[float64]Name{0.3: Device, 0.11: Unknown, 0.001: Unknown} {
		round := measure.Round{Elapsed: 6, Context: measure.Context{
			Device:  &measure.Device{Name: "sda", Busy: 0.25, WriteSeconds: 0.0007, FlushSeconds: 0.0002},
			CPUWait: &measure.CPUWait{Width: 0.1, Slices: []measure.CPUWaitSlice{{Index: 7, RunQueueDelay: 0.002, DeviceLatency: worstRequest}}},
		}}
		if got := Find(Case{Rounds: []measure.Round{round}, Seconds: 0.28}); got.Name != want {
			t.Errorf("peak device latency %v s: got %+v, want %s", worstRequest, got, want)
		}
	}
}

// A stalled write on an idle device is Blocked only if no task was seen waiting for I/O.
func TestBlocked(t *testing.T) {
	idle := &measure.Device{Name: "sda", Busy: 0.01, WriteSeconds: 0.0007}
	for name, test := range map[string]struct {
		stats measure.Context
		want  Name
	}{
		"no I/O pressure":         {measure.Context{Device: idle, Pressure: &measure.Pressure{}}, Blocked},
		"a stalled request":       {measure.Context{Device: idle, Pressure: &measure.Pressure{}, CPUWait: &measure.CPUWait{Slices: []measure.CPUWaitSlice{{DeviceLatency: 2.9}}}}, Device},
		"writes before the stall": {measure.Context{Device: &measure.Device{Name: "sda", Busy: 0.13}, Pressure: &measure.Pressure{IO: 0.17}}, Blocked},
		"I/O pressure":            {measure.Context{Device: idle, Pressure: &measure.Pressure{IO: 0.9}}, Throttle},
		"no PSI":                  {measure.Context{Device: idle}, Unknown},
		"no visible device":       {measure.Context{Pressure: &measure.Pressure{}}, Unknown},
	} {
		c := Case{Rounds: []measure.Round{{Elapsed: 3, Context: test.stats}}, Kind: measure.Canary, Max: true, Seconds: 3}
		if got := Find(c); got.Name != test.want {
			t.Errorf("%s: %+v, want %s", name, got, test.want)
		}
		c.IOLimit = "cgroup I/O limit"
		if got := Find(c); got.Name == Blocked {
			t.Errorf("%s, at an I/O limit: got %+v, want another cause", name, got)
		}
	}
}
