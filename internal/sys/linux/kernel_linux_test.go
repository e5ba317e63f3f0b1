package linux

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const meminfo = "MemTotal:       4194304 kB\nMemAvailable:   1048576 kB"

// trees are pairs of path and content recorded on real machines. v1 and v2 are from Kubernetes
// pods.
var trees = map[string][]string{
	"v1": {
		"proc/meminfo", meminfo,
		"proc/self/cgroup", "5:blkio:/kubepods/pod7/nats\n4:cpu,cpuacct:/kubepods/pod7/nats\n3:memory:/kubepods/pod7/nats\n1:name=systemd:/kubepods/pod7/nats",
		"sys/fs/cgroup/cpu,cpuacct/kubepods/pod7/nats/cpu.stat", "nr_periods 9\nnr_throttled 2\nthrottled_time 1500000000",
		"sys/fs/cgroup/memory/kubepods/pod7/nats/memory.limit_in_bytes", "9223372036854771712",
		"sys/fs/cgroup/memory/kubepods/pod7/nats/memory.usage_in_bytes", "402653184",
		"sys/fs/cgroup/memory/kubepods/pod7/nats/memory.stat", "inactive_file 7704576\nhierarchical_memory_limit 9223372036854771712\ntotal_inactive_file 7704576",
		"sys/fs/cgroup/memory/kubepods/pod7/memory.limit_in_bytes", "9223372036854771712",
	},
	"v2": {
		"proc/meminfo", meminfo,
		"proc/self/cgroup", "0::/kubepods.slice/pod7/nats",
		"sys/fs/cgroup/cgroup.controllers", "cpuset cpu io memory hugetlb pids rdma misc",
		"sys/fs/cgroup/kubepods.slice/pod7/nats/cpu.stat", "usage_usec 9\nnr_periods 9\nnr_throttled 2\nthrottled_usec 1500000",
		"sys/fs/cgroup/kubepods.slice/pod7/nats/memory.max", "max",
		"sys/fs/cgroup/kubepods.slice/pod7/nats/memory.current", "402653184",
		"sys/fs/cgroup/kubepods.slice/pod7/nats/memory.stat", "anon 1097728\ninactive_file 7704576",
		"sys/fs/cgroup/kubepods.slice/pod7/memory.max", "max",
	},
	// Only the cpu controller is on v2.
	"hybrid": {
		"proc/meminfo", meminfo,
		"proc/self/cgroup", "9:name=systemd:/\n7:blkio:/\n4:memory:/box\n0::/box",
		"sys/fs/cgroup/unified/cgroup.controllers", "cpu",
		"sys/fs/cgroup/unified/box/cpu.stat", "usage_usec 9\nnr_periods 9\nnr_throttled 2\nthrottled_usec 1500000",
		"sys/fs/cgroup/memory/box/memory.limit_in_bytes", "9223372036854771712",
		"sys/fs/cgroup/memory/box/memory.usage_in_bytes", "402653184",
	},
}

// fakeKernel returns a Kernel for one of the trees, with some files changed or added.
func fakeKernel(t *testing.T, tree string, changes ...string) Kernel {
	t.Helper()
	dir, files := t.TempDir(), slices.Concat(trees[tree], changes)
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(dir, files[i])
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(files[i+1]+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Kernel{Proc: filepath.Join(dir, "proc"), Sys: filepath.Join(dir, "sys")}
}

// The tightest limit wins, at any level and in either cgroup version.
func TestAvailableMemory(t *testing.T) {
	const mib = 1 << 20
	const own1, pod1 = "sys/fs/cgroup/memory/kubepods/pod7/nats/", "sys/fs/cgroup/memory/kubepods/pod7/"
	const own2, pod2 = "sys/fs/cgroup/kubepods.slice/pod7/nats/", "sys/fs/cgroup/kubepods.slice/pod7/"
	const huge = "8589934592"
	tests := []struct {
		name, tree string
		changes    []string
		want       int64
	}{
		{"no limits", "v1", nil, 1024 * mib},
		{"no limits", "v2", nil, 1024 * mib},
		{"no limits", "hybrid", nil, 1024 * mib},
		{"own limit, inactive page cache is reclaimable", "v1", []string{own1 + "memory.limit_in_bytes", "536870912", own1 + "memory.usage_in_bytes", "402653184", own1 + "memory.stat", "inactive_file 1\ntotal_inactive_file 134217728"}, 256 * mib},
		{"own limit, inactive page cache is reclaimable", "v2", []string{own2 + "memory.max", "536870912", own2 + "memory.current", "402653184", own2 + "memory.stat", "anon 1\ninactive_file 134217728"}, 256 * mib},
		{"page cache of a build", "v1", []string{own1 + "memory.limit_in_bytes", "536870912", own1 + "memory.stat", "total_active_file 134217728"}, 256 * mib},
		{"page cache of a build", "v2", []string{own2 + "memory.max", "536870912", own2 + "memory.stat", "active_file 134217728"}, 256 * mib},
		{"own limit", "hybrid", []string{"sys/fs/cgroup/memory/box/memory.limit_in_bytes", "268435456", "sys/fs/cgroup/memory/box/memory.usage_in_bytes", "0"}, 256 * mib},
		{"pod limit is tighter", "v1", []string{own1 + "memory.limit_in_bytes", "536870912", pod1 + "memory.limit_in_bytes", "536870912", pod1 + "memory.usage_in_bytes", "402653184"}, 128 * mib},
		{"pod limit is tighter", "v2", []string{own2 + "memory.max", "536870912", pod2 + "memory.max", "536870912", pod2 + "memory.current", "402653184"}, 128 * mib},
		{"limit of a hidden ancestor", "v1", []string{own1 + "memory.stat", "hierarchical_memory_limit 134217728", own1 + "memory.usage_in_bytes", "0"}, 128 * mib},
		{"cgroup path outside the container", "v1", []string{"proc/self/cgroup", "3:memory:/docker/abc", "sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456", "sys/fs/cgroup/memory/memory.usage_in_bytes", "0"}, 256 * mib},
		{"cgroup path outside the container", "v2", []string{"proc/self/cgroup", "0::/../../pod", "sys/fs/cgroup/memory.max", "268435456"}, 256 * mib},
		{"limit exceeded", "v2", []string{own2 + "memory.max", "268435456", own2 + "memory.current", "268435999", own2 + "memory.stat", ""}, 1},
		{"limit above machine memory", "v1", []string{own1 + "memory.limit_in_bytes", huge}, 1024 * mib},
		{"limit above machine memory", "v2", []string{own2 + "memory.max", huge}, 1024 * mib},
	}
	for _, test := range tests {
		t.Run(test.tree+" "+test.name, func(t *testing.T) {
			if got := fakeKernel(t, test.tree, test.changes...).AvailableMemory(); got != test.want {
				t.Errorf("AvailableMemory() = %d MiB, want %d", got/mib, test.want/mib)
			}
		})
	}
	if got := (Kernel{Proc: t.TempDir(), Sys: t.TempDir()}).AvailableMemory(); got != 0 {
		t.Errorf("AvailableMemory() without /proc = %d, want 0", got)
	}
}

func TestCgroups(t *testing.T) {
	for tree, want := range map[string][]string{
		"v1":     {"cpu,cpuacct/kubepods/pod7/nats", "cpu,cpuacct/kubepods/pod7", "cpu,cpuacct/kubepods", "cpu,cpuacct"},
		"v2":     {"kubepods.slice/pod7/nats", "kubepods.slice/pod7", "kubepods.slice", ""},
		"hybrid": {"unified/box", "unified"},
	} {
		k := fakeKernel(t, tree)
		groups, err := k.Cgroups()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, g := range groups.CPU {
			got = append(got, strings.Trim(strings.TrimPrefix(g.dir, k.Sys+"/fs/cgroup"), "/"))
		}
		if !slices.Equal(got, want) || (groups.Version == 2) != (tree == "v2") {
			t.Errorf("%s: version %d, %q, want %q", tree, groups.Version, got, want)
		}
		if throttling, ok := groups.CPU[0].ThrottledSeconds(); !ok || throttling != 1.5 {
			t.Errorf("%s: ThrottledSeconds() = %v, %v", tree, throttling, ok)
		}
	}
}

func TestProcesses(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "open"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	self := os.Getpid()
	var files []OpenFile
	err = Host.OpenFiles(self, func(f OpenFile) { files = append(files, f) })
	if want := (OpenFile{strconv.Itoa(int(file.Fd())), file.Name()}); err != nil || !slices.Contains(files, want) {
		t.Errorf("OpenFiles() = %v, %v; want it to include %v", files, err, want)
	}
	all, err := Host.Processes()
	if err != nil || !slices.Contains(all, self) || Host.IsKernelThread(self) {
		t.Errorf("Processes() = %v, %v; want it to include %d, not as a kernel thread", all, err, self)
	}
	for _, pid := range all {
		// Kernel threads have no executable. Only root can check that.
		_, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		if os.Geteuid() == 0 && Host.IsKernelThread(pid) && err == nil {
			t.Errorf("IsKernelThread(%d) = true for a process with an executable", pid)
		}
	}
	if !Host.InContainer() && !Host.IsKernelThread(2) {
		t.Error("IsKernelThread(2) = false for kthreadd")
	}
}

func TestOOMKills(t *testing.T) {
	for _, test := range []struct{ tree, file, text string }{
		{"v1", "memory/kubepods/pod7/nats/memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 2"},
		{"v2", "kubepods.slice/pod7/nats/memory.events", "max 40\noom 3\noom_kill 2"},
		{"v2", "kubepods.slice/pod7/memory.events", "max 40\noom 3\noom_kill 2"},
	} {
		if got := fakeKernel(t, test.tree, "sys/fs/cgroup/"+test.file, test.text).OOMKills(); got != 2 {
			t.Errorf("%s: %d kills, want 2", test.file, got)
		}
	}
}

func TestMaxTasks(t *testing.T) {
	for name, test := range map[string]struct {
		kernel Kernel
		want   int64
	}{
		"v1": {fakeKernel(t, "v1", "proc/self/cgroup", "6:pids:/kubepods/pod7",
			"sys/fs/cgroup/pids/kubepods/pod7/pids.max", "30", "sys/fs/cgroup/pids/kubepods/pids.max", "4096"), 30},
		"v2": {fakeKernel(t, "v2", "sys/fs/cgroup/kubepods.slice/pod7/nats/pids.max", "max",
			"sys/fs/cgroup/kubepods.slice/pod7/pids.max", "40"), 40},
		"no limit": {fakeKernel(t, "hybrid"), 0},
	} {
		if groups, err := test.kernel.Cgroups(); err != nil || groups.MaxTasks() != test.want {
			t.Errorf("%s: got %d, %v; want %d", name, groups.MaxTasks(), err, test.want)
		}
	}
}
