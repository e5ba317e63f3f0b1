package cause

import (
	"strings"
	"testing"
	"time"

	"storebench/results/measure"
)

// observed holds the system statistics of a test case.
type observed struct {
	io, cpuPressure, memory float64 // PSI some
	busy, steal, throttled  float64 // CPUs
	device, request         float64 // utilization, flush latency in seconds
	noPressure, noCPU       bool
	noDevice, hidden        bool
	untimed                 bool // CPU waits were not timed
}

func (o observed) context() measure.Context {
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
		observation observed
		want        Name
		evidence    string // a part of it
	}{
		// One writer that calls fdatasync in a loop.
		{"a healthy virtual disk, slow for another reason", "ext4", 0.012, observed{io: .46, device: .68, request: 90e-6}, Unknown, "vdb was at 68% utilization"},
		{"each flush of a block volume takes 10 ms", "ext4", 0.0102, observed{io: .52, device: .99, request: .0102}, Device, "mean device flush latency 10.2 ms"},
		{"a cgroup limit of 100 IOPS", "ext4", 0.1, observed{io: .59, device: 0, request: 60e-6}, Throttle, "vdb was at 0% utilization"},
		{"a cgroup's throttle, and a rate that is not reached", "ext4", 0, observed{io: .59, device: 0, request: 60e-6}, Throttle, "tasks waited for I/O 59%"},
		{"a FUSE volume delays each call by 10 ms", "fuse.slow", 0.01, observed{noDevice: true}, FileSystem, "the file system is fuse.slow"},
		{"a debugger delays each call by 10 ms", "ext4", 0.01, observed{io: .01, device: .03, request: 90e-6}, Unknown, "the wait is not in a block device"},

		{"an election storm queues up on a slow device", "ext4", 4, observed{io: .9, device: .98, request: .02}, Device, "vdb was at 98% utilization"},
		{"a busy device whose requests are short does not explain it", "ext4", 4, observed{io: .9, device: .89, request: .02}, Unknown, ""},
		{"half busy, and a request is a tenth of it", "xfs", 0.1, observed{io: .5, device: .5, request: .011}, Device, ""},
		{"half busy, and a request is less than a tenth of it", "xfs", 0.1, observed{io: .5, device: .5, request: .0099}, Unknown, ""},
		{"less than half busy", "xfs", 0.1, observed{io: .5, device: .49, request: .1}, Unknown, ""},
		{"a device that is a little busy is not throttled", "ext4", 0.1, observed{io: .59, device: .1, request: 60e-6}, Unknown, ""},
		{"an idle device whose requests are slow is not throttled", "ext4", 0.1, observed{io: .59, device: .05, request: .011}, Unknown, ""},
		{"a device whose requests are not counted is not known to be idle", "ext4", 0.1, observed{io: .59}, Unknown, ""},
		{"an idle device that nobody waits for", "ext4", 0.1, observed{io: .24, device: 0, request: 60e-6}, Unknown, ""},
		{"waits for I/O without a device to look at", "overlay", 0.1, observed{io: .59, noDevice: true}, Unknown, ""},

		{"a busy machine on which tasks wait", "ext4", 0.05, observed{busy: .95, cpuPressure: .8}, CPU, "tasks waited for a CPU 76%"},
		{"a busy machine on which nobody waits", "ext4", 0.05, observed{busy: 1, cpuPressure: .19}, Unknown, ""},
		{"tasks wait for processors that others hardly use", "ext4", 0.05, observed{busy: .2, cpuPressure: .8}, Unknown, ""},
		{"the hypervisor takes as much as the shortfall needs", "ext4", 0.05, observed{steal: .2}, CPU, "the hypervisor took 20%"},
		{"the hypervisor takes less than the shortfall needs", "ext4", 0.05, observed{steal: .19}, Unknown, ""},
		{"the same with untimed CPU waits", "ext4", 0.05, observed{steal: .19, untimed: true}, CPU, "the hypervisor took 19%"},
		{"little steal with untimed CPU waits", "ext4", 0.05, observed{steal: .09, untimed: true}, Unknown, ""},
		{"a quota throttles the process", "ext4", 0.05, observed{throttled: .3}, CPU, "a CPU quota throttled this process 30%"},
		{"a quota barely throttles it", "ext4", 0.05, observed{throttled: .19}, Unknown, ""},
		{"a quota throttles tasks that wait for I/O", "ext4", 0.1, observed{throttled: .19, io: .37, request: 60e-6}, Unknown, ""},
		{"an I/O throttle that outweighs a CPU quota", "ext4", 0.1, observed{throttled: .19, io: .39, request: 60e-6}, Throttle, ""},
		{"CPU before a device that is busy too", "ext4", 0.01, observed{steal: .4, io: .5, device: .99, request: .0004}, CPU, ""},
		{"tasks wait for memory", "ext4", 0.05, observed{memory: .2}, Memory, "tasks waited for memory 20%"},
		{"tasks hardly wait for memory", "ext4", 0.05, observed{memory: .19}, Unknown, ""},
		{"memory before a device that swaps", "ext4", 0.05, observed{memory: .5, io: .9, device: 1, request: .05}, Memory, ""},

		{"NFS", "nfs4", 0.05, observed{noDevice: true}, Network, "the file system is nfs4"},
		{"NFS, whose waits the kernel counts as I/O", "nfs4", 0.05, observed{io: .8, noDevice: true}, Network, "tasks waited for I/O 80%"},
		{"NFS where pressure is unknown", "nfs4", 0.05, observed{noPressure: true, noDevice: true}, Network, ""},
		{"a network file system in FUSE", "fuse.glusterfs", 0.05, observed{noDevice: true}, Network, ""},
		{"NFS beside an idle disk", "ext4 nfs4", 2, observed{io: .8, device: .01, request: .0001}, Unknown, "the file system is ext4 and nfs4"},
		{"two of NFS", "nfs4 nfs4", 2, observed{io: .8, noDevice: true}, Network, "the file system is nfs4 and nfs4"},
		{"an idle disk beside a hidden one", "ext4 zfs", 2, observed{io: .8, device: .01, request: .0001, hidden: true}, Unknown, ""},
		{"an idle disk beside a visible one", "ext4 xfs", 2, observed{io: .8, device: .01, request: .0001}, Throttle, ""},
		{"NFS beside a disk that is slow", "ext4 nfs4", .05, observed{io: .8, device: .9, request: .02}, Device, "vdb was at 90% utilization"},
		{"a file system of the host", "virtiofs", 0.05, observed{noDevice: true}, FileSystem, ""},
		{"FUSE on a device that somebody waits for", "fuse.slow", 0.05, observed{io: .05, noDevice: true}, Unknown, ""},
		{"FUSE where pressure is unknown", "fuse.slow", 0.05, observed{noPressure: true, noDevice: true}, Unknown, ""},

		{"nothing was observed", "ext4", 0.05, observed{noPressure: true, noCPU: true, noDevice: true}, Unknown, "neither pressure figures"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			round := measure.Round{Elapsed: 1, Context: tt.observation.context()}
			check(t, Find(Case{FileSystems: strings.Fields(tt.fileSystem), Seconds: tt.seconds, Excess: 1.24, Rounds: []measure.Round{round}}), tt.want, tt.evidence)
		})
	}
}

func check(t *testing.T, got Cause, want Name, evidence string) {
	t.Helper()
	all := strings.Join(got.Evidence, "; ")
	if got.Name != want {
		t.Errorf("cause is %s (%s), want %s", got.Name, all, want)
	}
	if len(got.Evidence) == 0 {
		t.Errorf("cause %s comes without evidence", got.Name)
	}
	if !strings.Contains(all, evidence) || strings.Contains(all, "NaN") {
		t.Errorf("evidence is %q, want %q in it", all, evidence)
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
		{"nearly all of the time was spent queueing", 100, 0, &measure.SemaphoreWaits{Size: 6, Waits: 94, Seconds: 93, Max: .98}, Semaphore, "93% of the latency was spent waiting for a semaphore of 6"},
		{"half of the time", 100, 0, &measure.SemaphoreWaits{Size: 6, Waits: 60, Seconds: 50, Max: 1}, Semaphore, ""},
		{"less than half of the time", 100, 0, &measure.SemaphoreWaits{Size: 6, Waits: 60, Seconds: 49, Max: 1}, Device, ""},
		{"a large semaphore", 100, 0, &measure.SemaphoreWaits{Size: 4096}, Device, ""},
		{"timed out with most queued", 10, 90, &measure.SemaphoreWaits{Size: 4, Waits: 6, Seconds: 3, Max: 1, Waiters: 86}, Semaphore, "86 operations were still waiting"},
		{"timed out before any completed", 0, 90, &measure.SemaphoreWaits{Size: 4, Waiters: 86}, Semaphore, "86 operations were still waiting"},
		{"timed out with all of them at the device", 10, 90, &measure.SemaphoreWaits{Size: 4096}, Device, ""},
		{"no semaphore counters", 100, 0, nil, Device, ""},
		{"failed without a latency", 0, 0, &measure.SemaphoreWaits{Size: 4}, Device, ""},
	}
	slow := observed{io: .9, device: .99, request: .5}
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
			check(t, Find(Case{FileSystems: []string{"ext4"}, Seconds: 1, Rounds: []measure.Round{round}}), tt.want, tt.evidence)
		})
	}
}

// With a small semaphore a storm spends its time queueing whatever the cause, so CPU contention is
// checked first.
func TestStormOnABusyMachine(t *testing.T) {
	recorder := measure.NewRecorder(1, time.Second)
	recorder.Shard(0).Record(time.Second, time.Second)
	d := recorder.Distribution()
	d.Unfinished = 90
	for steal, want := range map[float64]Name{.7: CPU, .2: Semaphore} {
		stats := observed{steal: steal}.context()
		stats.Semaphore = &measure.SemaphoreWaits{Size: 6, Waiters: 84}
		round := measure.Round{Elapsed: 4, Context: stats, Distribution: d}
		check(t, Find(Case{FileSystems: []string{"ext4"}, Excess: 3, Rounds: []measure.Round{round}}), want, "")
	}
}

// 2,000 groups that normally elect in 2.3 s took 14 s while other processes used 63% of the CPUs. A
// storm that would be slow anyway is attributed to the device.
func TestStormSlowedByOthers(t *testing.T) {
	stats := observed{busy: .98, cpuPressure: .92, io: .91, device: .96, request: .02}.context()
	stats.CPU.Own = .29
	for drain, want := range map[float64]Name{3.58: CPU, 8: Device} {
		c := Case{FileSystems: []string{"ext4"}, Seconds: 4, Excess: drain, Rounds: []measure.Round{{Elapsed: 4, Context: stats}}}
		check(t, Find(c), want, "")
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
		round := measure.Round{Elapsed: 4, Context: observed{io: .9, device: .88, request: .0002}.context(), Distribution: d}
		check(t, Find(Case{FileSystems: []string{"ext4"}, Seconds: 4, Excess: 2, Rounds: []measure.Round{round}}), want, "")
	}
}

// A cause must hold on average over the rounds in which it was observable.
func TestFindOverRounds(t *testing.T) {
	stolen, quiet, unobserved := observed{steal: .36}, observed{}, observed{noCPU: true, noPressure: true, noDevice: true}
	tests := []struct {
		name   string
		rounds []observed
		want   Name
	}{
		{"in one of two, and little", []observed{stolen, quiet}, Unknown},
		{"in two of three", []observed{stolen, stolen, quiet}, CPU},
		{"in the one that was observed", []observed{stolen, unobserved}, CPU},
		{"no rounds", nil, Unknown},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := Case{FileSystems: []string{"ext4"}, Seconds: .05}
			for _, o := range tt.rounds {
				c.Rounds = append(c.Rounds, measure.Round{Elapsed: 1, Context: o.context()})
			}
			check(t, Find(c), tt.want, "")
		})
	}
}

// Contention is the cause only if it is high, and either nothing else was observed or it explains
// the result on any volume.
func TestCPUMustExplain(t *testing.T) {
	busy := &measure.Device{Name: "vdb", Busy: .95, FlushSeconds: .0004}
	full := &measure.Device{Name: "vdb", Busy: .95, FlushSeconds: 1}
	tests := []struct {
		name   string
		c      Case
		device *measure.Device
		steal  float64
		want   Name
	}{
		{"operations are slow, and little is lost", Case{}, nil, .19, Unknown},
		{"operations are slow, much is lost, and nothing else was seen", Case{}, nil, .2, CPU},
		{"operations are slow, much is lost, and the device is busy", Case{}, busy, .5, Device},
		{"a stall, and little is lost", Case{Max: true}, nil, .19, Unknown},
		{"a stall, much is lost, and nothing else was seen", Case{Max: true}, nil, .2, CPU},
		{"a stall of a busy device, and much is lost", Case{Max: true}, busy, .5, Device},
		{"a leader was lost, and little time with it", Case{Kind: measure.Event}, busy, .19, Device},
		{"a leader was lost, and much of the time with it", Case{Kind: measure.Event}, busy, .2, CPU},
		{"writes that would have met their threshold, with much lost", Case{Excess: 1.3}, busy, .2, CPU},
		{"writes that would have met their threshold, with little lost", Case{Excess: 1.01}, busy, .04, Device},
		{"a storm that would have drained in time", Case{Excess: 3}, busy, .5, CPU},
		{"a storm that would not have", Case{Excess: 3}, busy, .2, Device},
		{"a storm that would have, on a device that is full", Case{Excess: 3}, full, .5, Device},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			stats := observed{steal: tt.steal}.context()
			stats.Device = tt.device
			tt.c.FileSystems, tt.c.Seconds, tt.c.Rounds = []string{"ext4"}, 4, []measure.Round{{Elapsed: 4, Context: stats}}
			check(t, Find(tt.c), tt.want, "")
		})
	}
}

// No load excuses data loss.
func TestDataLoss(t *testing.T) {
	busy := observed{io: .9, memory: .5, steal: .9, busy: 1}
	for _, tt := range []struct {
		name   string
		device bool
		want   Name
	}{{"on a device", true, Device}, {"on none", false, FileSystem}} {
		t.Run(tt.name, func(t *testing.T) {
			busy.noDevice = !tt.device
			c := Case{FileSystems: []string{"ext4"}, Kind: measure.Integrity, Rounds: []measure.Round{{Elapsed: 1, Context: busy.context()}}}
			check(t, Find(c), tt.want, "not there when the store was read again")
		})
	}
}

func TestOfHost(t *testing.T) {
	for name, want := range map[Name]bool{
		Semaphore: false, Device: false, Throttle: false, CPU: true, Memory: true, FileSystem: false, Network: false, Unknown: false,
	} {
		if got := (Cause{Name: name}).OfHost(); got != want {
			t.Errorf("%s of host: %v, want %v", name, got, want)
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
		{"slow just then", 6, .005, .0008, Device, "while operations were slow its requests took 5 ms"},
		{"slow at another time", 1, .005, .0008, Unknown, ""},
		{"as slow as always", 6, .005, .003, Unknown, ""},
		{"slower, and a small part of the threshold", 6, .0019, .0002, Unknown, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			round := measure.Round{Elapsed: 1, Distribution: recorder.Distribution(), Context: observed{io: .3, device: .2, request: tt.mean}.context()}
			round.Context.CPUWait.Slices = []measure.CPUWaitSlice{{Index: tt.at, DeviceLatency: tt.request}, {Index: tt.at + 1, DeviceLatency: tt.request}}
			check(t, Find(Case{Seconds: .04, Excess: 2, Rounds: []measure.Round{round}}), tt.want, tt.evidence)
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
			t.Errorf("requests of %v s at one moment: %+v, want %s", worstRequest, got, want)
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
		"nothing waits":       {measure.Context{Device: idle, Pressure: &measure.Pressure{}}, Blocked},
		"a stalled request":   {measure.Context{Device: idle, Pressure: &measure.Pressure{}, CPUWait: &measure.CPUWait{Slices: []measure.CPUWaitSlice{{DeviceLatency: 2.9}}}}, Device},
		"a step wrote before": {measure.Context{Device: &measure.Device{Name: "sda", Busy: 0.13}, Pressure: &measure.Pressure{IO: 0.17}}, Blocked},
		"tasks wait":          {measure.Context{Device: idle, Pressure: &measure.Pressure{IO: 0.9}}, Throttle},
		"no PSI":              {measure.Context{Device: idle}, Unknown},
		"no device is seen":   {measure.Context{Pressure: &measure.Pressure{}}, Unknown},
	} {
		c := Case{Rounds: []measure.Round{{Elapsed: 3, Context: test.stats}}, Kind: measure.Canary, Max: true, Seconds: 3}
		if got := Find(c); got.Name != test.want {
			t.Errorf("%s: %+v, want %s", name, got, test.want)
		}
		c.IOLimit = "a cgroup lets this run do no more"
		if got := Find(c); got.Name == Blocked {
			t.Errorf("%s, at a limit: %+v", name, got)
		}
	}
}
