package evaluate

import (
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

// A Raft step throttled by a CPU quota is inconclusive, and reports how many CPUs it needs.
func TestCPUQuota(t *testing.T) {
	slow := latencies(ops(1000, 20*ms))
	slow.Context.CPU = &measure.CPU{Busy: .5, Own: .25, Throttled: .7}
	run := runOf(t, []measure.Round{slow, slow, slow}, "disk_write.p99 < 10ms")
	run.Host.CPUs, run.Host.Limits = 2, &system.Limits{CPUs: .5}
	run.Steps[0].Raft = true
	v := Run(run)
	f := v.Findings[0]
	if f.Status != results.Inconclusive || f.Advice() != "give this run at least 1.2 CPUs; its CPU quota is 0.5" {
		t.Errorf("%s: %s; advice: %s", f.Status, f.Reason(), f.Advice())
	}
	run.Steps[0].Measurements[0].Rounds[0].Context.CPU.Throttled = .01 // all three share it
	if f := Run(run).Findings[0]; f.Status != results.Fail || f.Fix != "" {
		t.Errorf("without a quota: %s", f.Reason())
	}
}

// A logical volume looks busy while the disk below it is throttled.
func TestIOLimitBelow(t *testing.T) {
	slow := latencies(ops(100, 100*ms))
	slow.Elapsed = 1
	slow.Context.Device = &measure.Device{Name: "dm-0", Busy: .85, Writes: 30, WriteSeconds: .1}
	slow.Context.Pressure = &measure.Pressure{IO: .5}
	for limit, want := range map[system.IOLimit]cause.Name{
		{Name: "vda", Writes: 30}: cause.Throttle, {Name: "vda", Writes: 50}: cause.Device, {Name: "vdb", Writes: 30}: cause.Device,
	} {
		run := runOf(t, []measure.Round{slow, slow, slow}, "disk_write.p99 < 10ms")
		run.Volume.Device.Name, run.Volume.Below = "dm-0", []system.Layer{{Details: &system.Device{Name: "vda2", Disk: "vda"}}}
		run.Host.Limits = &system.Limits{IO: []system.IOLimit{limit}}
		if f := Run(run).Findings[0]; f.Cause.Name != want {
			t.Errorf("%+v: because of %v, want %s", limit, f.Cause, want)
		}
	}
}

// A cgroup I/O limit is the cause if the requests came close to it.
func TestIOLimit(t *testing.T) {
	slow := latencies(ops(100, 100*ms))
	slow.Elapsed = 1
	slow.Context.Device = &measure.Device{Name: "vda1", Busy: .12, Writes: 50, WrittenBytes: 1 << 20, WriteSeconds: .02}
	slow.Context.Pressure = &measure.Pressure{IO: .5}
	slow.Context.CPU = &measure.CPU{Steal: .3} // does not explain a slow device
	for _, tt := range []struct {
		name     string
		limit    system.IOLimit
		want     cause.Name
		evidence string // the configured limit that the cause must cite
	}{
		{"throughput limit", system.IOLimit{Name: "vda", WriteBytes: 1 << 20}, cause.Throttle, "1.0 MiB/s write"},
		{"IOPS limit", system.IOLimit{Name: "vda", Writes: 50}, cause.Throttle, "50 write IOPS"},
		{"limit not reached", system.IOLimit{Name: "vda", Writes: 5000}, cause.Device, ""},
		{"limit on another device", system.IOLimit{Name: "vdb", Writes: 50}, cause.Device, ""},
	} {
		run := runOf(t, []measure.Round{slow, slow, slow}, "disk_write.p99 < 10ms")
		run.Volume.FileSystem, run.Volume.Device.Name = "ext4", "vda1"
		run.Host.Limits = &system.Limits{IO: []system.IOLimit{tt.limit}}
		f := Run(run).Findings[0]
		if f.Status != results.Fail || f.Cause.Name != tt.want || !strings.Contains(strings.Join(f.Cause.Evidence, "; "), tt.evidence) {
			t.Errorf("%s: %s because of %v, want %s with %q", tt.name, f.Status, f.Cause, tt.want, tt.evidence)
		}
		if tt.want != cause.Throttle {
			continue
		}
		run.Incidents = []results.Incident{{Kind: results.Stalled, At: started, Detail: "timed out"}}
		f = Run(run).Findings[0]
		if f.Cause.Name != tt.want || f.Code != results.IOHang || f.Fix != results.FixFor(cause.Throttle) {
			t.Errorf("%s, after a hang: because of %v; advice: %s", tt.name, f.Cause, f.Advice())
		}
	}
}
