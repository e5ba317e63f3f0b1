package host

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/results/system"
)

// The lowest limit of nested cgroups applies.
func TestLimits(t *testing.T) {
	const throttled = "nr_periods 1000\nnr_throttled 250\n"
	for name, test := range map[string]struct {
		cgroup string
		files  []string
		want   system.Limits
	}{
		"v2": {"0::/pod/nats", []string{
			"cgroup.controllers", "cpu io memory",
			"pod/cpu.max", "400000 100000", "pod/nats/cpu.max", "150000 100000", "pod/nats/cpu.stat", "usage_usec 9\n" + throttled + "throttled_usec 2500000",
			"pod/memory.max", "max", "pod/nats/memory.max", "2147483648", "pod/nats/memory.high", "1073741824", "pod/nats/memory.current", "4096", "pod/nats/memory.events", "oom 2\noom_kill 1",
			"pod/io.max", "8:0 rbps=max wbps=1048576 riops=max wiops=max", "pod/nats/io.max", "8:0 rbps=max wbps=max riops=max wiops=100", "pod/nats/io.weight", "default 50",
			"pod/nats/io.pressure", "some avg10=10.00 avg60=20.00 avg300=30.00 total=1\nfull avg10=1.00 avg60=2.00 avg300=3.00 total=1",
		}, system.Limits{
			Version: 2, CPUs: 1.5, Periods: 1000, Throttled: 250, ThrottledSeconds: 2.5, Memory: 2 << 30, MemoryHigh: 1 << 30, MemoryUsed: 4096, OOMKills: 1,
			IO: []system.IOLimit{{Device: "8:0", Name: "sda", WriteBytes: 1 << 20, Writes: 100}}, IOWeight: 50,
			IOPressure: &system.Pressure{Some10: .1, Some60: .2, Some300: .3, Full10: .01, Full60: .02, Full300: .03},
		}},
		"v1": {"5:blkio:/nats\n4:cpu,cpuacct:/nats\n3:memory:/hidden/above", []string{
			"cpu/nats/cpu.cfs_quota_us", "50000", "cpu/nats/cpu.cfs_period_us", "100000", "cpu/cpu.cfs_quota_us", "-1", "cpu/cpu.cfs_period_us", "100000",
			"cpu/nats/cpu.stat", throttled + "throttled_time 2500000000",
			"memory/memory.limit_in_bytes", "9223372036854771712", "memory/memory.usage_in_bytes", "4096", "memory/memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 1",
			"blkio/nats/blkio.throttle.write_iops_device", "8:0 100", "blkio/nats/blkio.throttle.write_bps_device", "8:0 1048576",
		}, system.Limits{
			Version: 1, CPUs: .5, Periods: 1000, Throttled: 250, ThrottledSeconds: 2.5, MemoryUsed: 4096, OOMKills: 1,
			IO: []system.IOLimit{{Device: "8:0", Name: "sda", WriteBytes: 1 << 20, Writes: 100}},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := fakeMachine(t)
			writeFiles(t, m.Proc, "7/cgroup", test.cgroup)
			writeFiles(t, filepath.Join(m.Sys, "fs/cgroup"), test.files...)
			symlink(t, "../../devices/pci0/block/sda", m.Sys, "dev/block/8:0")
			got, err := m.limits("7")
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(&test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// Partitions share the limit of their disk. Disks with similar names do not.
func TestLimitOfDevice(t *testing.T) {
	for _, tt := range []struct {
		disk, device string
		shared       bool
	}{
		{"sda", "sda", true}, {"sda", "sda1", true}, {"nvme0n1", "nvme0n1p2", true}, {"loop1", "loop1", true},
		{"sda", "sdab", false}, {"nvme0n1", "nvme0n10", false}, {"loop1", "loop12", false}, {"dm-1", "dm-12", false}, {"", "sda", false},
	} {
		limits := &system.Limits{IO: []system.IOLimit{{Name: tt.disk, Writes: 100}}}
		if got := limits.IOLimitOn(tt.device); (got != nil) != tt.shared {
			t.Errorf("limit on %q: %v for %q, want shared: %v", tt.disk, got, tt.device, tt.shared)
		}
	}
}
