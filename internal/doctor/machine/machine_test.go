package machine

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/config"
	"storebench/internal/sys/host"
	"storebench/results/system"
)

var now = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// fixture is a healthy machine with one server, and shortcuts to its parts.
type fixture struct {
	*Facts
	v *system.Volume
	s *host.Server
}

func newFixture() fixture {
	f := &Facts{
		Volume: system.Volume{
			Path: "/data/js", MountPoint: "/data", FileSystem: "xfs", Number: "259:1", MountOptions: []string{"rw", "noatime"},
			SizeBytes: 100 << 30, FreeBytes: 60 << 30, AvailableBytes: 60 << 30, Inodes: 1e7, InodesFree: 1e7, ReadLatency: 0.0002,
			Device:     system.Device{Name: "nvme0n1p1", Disk: "nvme0n1", Number: "259:1", Kind: "NVMe", Model: "Samsung"},
			Durability: system.Durability{State: system.DurabilityAssumed},
		},
		Host: host.Facts{
			At: now, Pressure: &host.Pressure{}, Memory: &host.Memory{Throttle: 1 << 30}, Limits: &system.Limits{},
			Disks: []host.Disk{{Name: "nvme0n1", Healthy: new(true)}},
			Servers: []host.Server{{
				PID: 7, Version: "2.15.3", StoreDir: "/data/js", Mount: &host.Mount{MountPoint: "/data", FileSystem: "xfs", Number: "259:1"},
				MaxFileStore: 80 << 30, IOSemaphore: 4096, OpenFiles: 100, MaxFiles: 1e6, MemLimit: "3GiB",
				Limits: &system.Limits{CPUs: 4, Periods: 1000, Memory: 4 << 30},
				Store:  &host.Store{Used: 30 << 30, Available: 60 << 30, VolumeSize: 100 << 30, TotalMaxBytes: 70 << 30},
			}},
		},
	}
	return fixture{f, &f.Volume, &f.Host.Servers[0]}
}

func (f fixture) log(kind host.MessageKind, age time.Duration, text string) {
	f.Host.Messages = append(f.Host.Messages, host.Message{Kind: kind, First: now.Add(-age), Last: now.Add(-age), Count: 1, Text: text})
}

// storeIn moves the server's store and drops the inspected volume.
func (f fixture) storeIn(dir, mountPoint, fileSystem string) {
	*f.v, f.s.StoreDir, f.s.Mount = system.Volume{}, dir, &host.Mount{MountPoint: mountPoint, FileSystem: fileSystem, Number: "8:1"}
}

// check compares the answer and finding IDs of a with want, and looks for text in the verbose report.
func check(t *testing.T, a diagnosis.Analysis, want, text string) {
	t.Helper()
	r := diagnosis.New(diagnosis.Node{Name: "host"}, a)
	got := fmt.Sprintf("%s %s %s%s", r.Severity, r.Storage, r.Kind, r.Cause)
	for _, f := range a.Findings {
		if err := f.Validate(); err != nil {
			t.Error(err)
		}
		got += " " + f.ID
	}
	if got = strings.Join(strings.Fields(got), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	var out strings.Builder
	if err := r.Page(true).Text(&out); err != nil {
		t.Fatal(err)
	}
	if s := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(s, text) || strings.Contains(s, "%!") {
		t.Errorf("want %q in:\n%s", text, &out)
	}
}

func TestAnalyze(t *testing.T) {
	const ioError = "I/O error, dev nvme0n1, sector 7"
	limit := []system.IOLimit{{Device: "259:0", Name: "nvme0n1", Writes: 100}}
	busy := system.Pressure{Some10: .6, Some60: .4}
	for _, tt := range []struct {
		name       string
		change     func(fixture)
		want, text string
	}{
		{"healthy", func(fixture) {}, "clear none", "60.0 GiB of 100 GiB available"},
		{"no facts", func(f fixture) { *f.Facts = Facts{} }, "unknown unknown", "Nothing could be examined"},
		{"no permission", func(f fixture) { f.Host.ReadFailures = []host.ReadFailure{{Item: "kernel log", Remedy: "run as root"}} }, "clear none", "kernel log: run as root"},
		{"no direct read", func(f fixture) { f.v.ReadLatency = 0 }, "clear none", "whether the device responds"},
		{"incomplete volume", func(f fixture) { f.v.Incomplete = true }, "unknown unknown incomplete", ""},
		{"incomplete store", func(f fixture) { f.Host.ReadFailures = []host.ReadFailure{{Item: "store", PID: 7, Incomplete: true}} }, "unknown unknown incomplete", ""},
		{"incomplete and read-only", func(f fixture) { f.v.Incomplete, f.v.ReadOnly = true, true }, "failing yes io-error incomplete read-only", ""},

		{"hung volume", func(f fixture) { f.v.Unresponsive = true }, "failing yes slow volume-hung", "/data/js"},
		{"hung store", func(f fixture) { f.Host.ReadFailures = []host.ReadFailure{{Item: "store", PID: 7, Hung: true}} }, "failing yes slow volume-hung", ""},
		{"hung store on another volume", func(f fixture) {
			f.s.StoreDir, f.s.Mount.Number, f.Host.ReadFailures = "/other", "8:1", []host.ReadFailure{{Item: "store", PID: 7, Hung: true}}
		}, "clear none", "stores in /other"},
		{"frozen", func(f fixture) { f.s.Frozen = true }, "failing yes slow frozen", "fsfreeze --unfreeze /proc/7/root/data/js"},
		{"frozen in a container", func(f fixture) { f.s.Frozen, f.s.StoreDir = true, "/store" }, "failing yes slow frozen", ""},
		{"idle I/O limit", func(f fixture) { f.s.Limits.IO = limit }, "clear none io-limit", "wiops=100"},
		{"throttled", func(f fixture) { f.s.Limits.IO, f.s.Limits.IOPressure = limit, &busy }, "failing yes slow io-throttled", "60%"},
		{"throttled on cgroup v1", func(f fixture) { f.s.Limits.IO, f.Host.Pressure.IO = limit, busy }, "failing likely slow io-throttled io-pressure", ""},
		{"limit on another device", func(f fixture) { f.s.Limits.IO = []system.IOLimit{{Name: "sda", Writes: 1}} }, "clear none", ""},
		{"I/O pressure", func(f fixture) { f.Host.Pressure.IO = busy }, "warning likely slow io-pressure", "40%"},
		{"past I/O pressure", func(f fixture) { f.Host.Pressure.IO.Some60 = .4 }, "clear none", ""},
		{"hung server", func(f fixture) { f.log(host.HungTask, 0, "task nats-server:7 blocked") }, "failing likely slow hung-task", ""},
		{"hung journal", func(f fixture) { f.log(host.HungTask, 0, "task jbd2/nvme0n1p1-8:3 blocked") }, "failing likely slow hung-task", ""},
		{"other hung task", func(f fixture) { f.log(host.HungTask, 0, "task rsync:9 blocked") }, "clear none", "rsync"},
		{"past hung task", func(f fixture) { f.log(host.HungTask, 2*time.Hour, "task nats-server:7 blocked") }, "clear none", ""},
		{"timeout of another mount", func(f fixture) { f.log(host.NetworkTimeout, 0, "nfs: not responding") }, "clear none", ""},
		{"NFS timeout", func(f fixture) { f.v.FileSystem = "nfs4"; f.log(host.NetworkTimeout, 0, "nfs: not responding") },
			"failing likely slow network-storage-timeout unsupported-file-system", ""},

		{"full", func(f fixture) { f.v.AvailableBytes = 4096 }, "failing yes full volume-full", ""},
		{"nearly full", func(f fixture) { f.v.AvailableBytes = 2 << 30 }, "warning yes full volume-nearly-full", "2.0 GiB"},
		{"small and empty", func(f fixture) { f.v.SizeBytes, f.v.AvailableBytes = 8<<20, 8<<20 }, "clear none", ""},
		{"no inodes", func(f fixture) { f.v.InodesFree = 0 }, "failing yes full no-inodes", "0 free inodes"},
		{"few inodes", func(f fixture) { f.v.InodesFree = 500 }, "warning yes full volume-nearly-full", ""},
		{"thin pool", func(f fixture) { f.v.AvailableBytes, f.v.Pool = 1<<30, system.ThinPool }, "warning yes full volume-nearly-full", "Enlarge the pool"},
		{"full store", func(f fixture) { *f.v, f.s.Store.Used, f.s.Store.Available = system.Volume{}, 100<<30, 0 }, "failing yes full volume-full", ""},
		{"max_file_store", func(f fixture) { f.s.MaxFileStore = 200 << 30 }, "warning yes full overcommitted", "full at 90.0 GiB"},
		{"max_bytes", func(f fixture) { f.s.Store.TotalMaxBytes = 500 << 30 }, "warning yes full overcommitted", "500 GiB"},
		{"default limit", func(f fixture) { f.s.MaxFileStore, f.s.Store.Used = 0, 200<<30 }, "warning yes full limit-shrinks", ""},
		{"default limit of older versions", func(f fixture) { f.s.MaxFileStore, f.s.Store.Used = 0, 50<<30 }, "clear none limit-shrinks", ""},

		{"read-only", func(f fixture) { f.v.ReadOnly, f.v.AvailableBytes = true, 0 }, "failing yes io-error read-only", ""},
		{"read error", func(f fixture) { f.v.ReadError = "input/output error" }, "failing yes io-error read-failed", ""},
		{"recent error", func(f fixture) { f.log(host.DeviceError, time.Minute, ioError) }, "failing yes io-error kernel-io-errors", ioError},
		{"error today", func(f fixture) { f.log(host.VolumeError, 3*time.Hour, ioError) }, "warning yes io-error kernel-io-errors", "09:00:00"},
		{"error last week", func(f fixture) { f.log(host.DeviceError, 170*time.Hour, ioError) }, "clear none", ioError},
		{"error before the mount", func(f fixture) { f.log(host.DeviceError, 0, ioError); f.Host.Messages[0].BeforeMount = true }, "clear none", "before this volume"},
		{"device warning", func(f fixture) { f.log(host.DeviceNotice, 0, "nvme0n1: odd") }, "clear none device-warning", ""},
		{"SMART failure", func(f fixture) { f.Host.Disks[0].Healthy = new(false) }, "failing yes io-error disk-failing", ""},
		{"worn disk", func(f fixture) { f.Host.Disks[0].EnduranceUsed = 1.2 }, "warning yes io-error disk-worn", "120%"},
		{"RAID", func(f fixture) { f.v.Device.MissingDisks, f.v.Device.Syncing = 1, "recover" }, "warning yes io-error raid-degraded raid-syncing", ""},

		{"not persistent", func(f fixture) { f.v.Durability.State = system.NotDurable }, "warning yes not-persistent not-persistent", ""},
		{"overlay", func(f fixture) { f.v.FileSystem = "overlay" }, "warning yes not-persistent container-layer", ""},
		{"store on overlay", func(f fixture) { f.storeIn("/data", "/", "overlay") }, "warning yes not-persistent container-layer", ""},
		{"store on tmpfs", func(f fixture) { f.storeIn("/data", "/data", "tmpfs") }, "warning yes not-persistent not-persistent", ""},
		{"store in /tmp", func(f fixture) { f.storeIn("/tmp/nats", "/", "ext4") }, "warning yes not-persistent temporary-store", ""},
		{"volume mounted below /tmp", func(f fixture) { f.storeIn("/tmp/nats", "/tmp/nats", "ext4") }, "clear none", ""},

		{"CPU quota", func(f fixture) { f.s.Limits.Throttled = 300 }, "warning none cpu cpu-throttled", "300 of 1,000"},
		{"server killed", func(f fixture) { f.log(host.OutOfMemory, 0, "Killed process 7 (nats-server)") }, "warning none memory oom-kill", ""},
		{"other process killed", func(f fixture) { f.log(host.OutOfMemory, 0, "Killed process 9 (java)") }, "clear none", ""},
		{"kill in the server's cgroup", func(f fixture) { f.s.Limits.OOMKills = 2 }, "warning none memory oom-kill", "2 OOM kills"},
		{"kill in our cgroup", func(f fixture) { f.Host.Servers, f.Host.Limits.OOMKills = nil, 2 }, "clear none", ""},
		{"memory.high", func(f fixture) { f.s.Limits.MemoryHigh, f.s.Limits.MemoryUsed = 1<<30, 1<<30 }, "warning none memory memory-pressure", ""},
		{"memory pressure", func(f fixture) { f.Host.Pressure.Memory = busy }, "warning none memory memory-pressure", ""},

		{"CPU pressure", func(f fixture) { f.Host.Pressure.CPU.Some60 = .9 }, "clear none", "CPU 90%"},
		{"FUSE", func(f fixture) { f.v.FileSystem = "fuse.other" }, "warning yes not-persistent unsupported-file-system", ""},
		{"root file system", func(f fixture) { f.v.MountPoint = "/" }, "clear none system-volume", ""},
		{"instance store", func(f fixture) { f.v.Device.Model = "Amazon EC2 NVMe Instance Storage" }, "clear none ephemeral-disk", ""},
		{"persistent cloud disk", func(f fixture) { f.v.Device.Model = "nvme_card-pd" }, "clear none", ""},
		{"hard disk", func(f fixture) { f.v.Device.Kind, f.v.Device.Rotational = "SATA disk", new(true) }, "clear none hard-disk", ""},
		{"virtual disk", func(f fixture) { f.v.Device.Kind, f.v.Device.Rotational = "virtio disk", new(true) }, "clear none", ""},
		{"iSCSI below", func(f fixture) {
			f.v.Below = []system.Layer{{Details: &system.Device{Name: "sda", Kind: "iSCSI disk"}}}
		}, "clear none", "on sda"},
		{"dirty limit", func(f fixture) { f.Host.Memory.Throttle = 13 << 30 }, "clear none dirty-limit", ""},
		{"edited configuration", func(f fixture) { f.s.ConfigRejected = true }, "clear none config-edited", ""},
		{"no GOMEMLIMIT", func(f fixture) { f.s.MemLimit = "" }, "clear none gomemlimit", "GOMEMLIMIT=3686MiB"},
		{"high GOMEMLIMIT", func(f fixture) { f.s.MemLimit = "8GiB" }, "clear none gomemlimit", ""},
		{"configured semaphore", func(f fixture) { f.s.IOSemaphore = 8 }, "clear none small-io-semaphore", "Remove max_concurrent_io"},
		{"old semaphore", func(f fixture) { f.s.IOSemaphore, f.s.Version = 8, "2.12.4" }, "clear none small-io-semaphore", "2.12.14"},
		{"open files", func(f fixture) { f.s.OpenFiles = 900_000 }, "clear none open-files", ""},
		{"two servers", func(f fixture) { f.Host.Servers = append(f.Host.Servers, *f.s); f.Host.Servers[1].PID++ }, "clear none shared-volume", "PID 8"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture()
			tt.change(f)
			encoded, err := json.Marshal(f.Facts)
			if err != nil {
				t.Fatal(err)
			}
			check(t, Analyze(f.Facts), tt.want, tt.text)
			var decoded Facts
			if err := json.Unmarshal(encoded, &decoded); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(f.Facts, &decoded); diff != "" {
				t.Errorf("Analyze or a JSON round trip changed the facts:\n%s", diff)
			}
		})
	}
}

func TestAnalyzeConfig(t *testing.T) {
	for _, tt := range []struct {
		name       string
		change     func(*config.Config)
		want, text string
	}{
		{"healthy", func(*config.Config) {}, "clear none", "problem on nats.conf"},
		{"no JetStream", func(c *config.Config) { *c = config.Config{} }, "unknown unknown", "does not enable JetStream"},
		{"no store_dir", func(c *config.Config) { c.StoreDir, c.Name = "", "n1" }, "warning yes not-persistent temporary-store", "The store of n1"},
		{"/dev/shm", func(c *config.Config) { c.StoreDir = "/dev/shm/js" }, "warning yes not-persistent temporary-store", "cp -a /dev/shm/js"},
		{"/tmpdata", func(c *config.Config) { c.StoreDir = "/tmpdata" }, "clear none", ""},
		{"rejected", func(c *config.Config) { c.Rejected = []string{"nats.conf:1:2: why"} }, "warning none config-rejected", "nats.conf:1:2: why"},
		{"rejected without JetStream", func(c *config.Config) { *c = config.Config{Rejected: []string{"why"}} }, "warning none config-rejected", "why"},
		{"tuning", func(c *config.Config) { c.MaxFileStore, c.MaxConcurrentIO, c.SyncAlways = 0, 8, true }, "clear none no-max-file-store small-io-semaphore sync-always", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := config.Config{JetStream: true, StoreDir: "/data", MaxFileStore: 1 << 30}
			tt.change(&c)
			check(t, AnalyzeConfig("/etc/nats/nats.conf", c), tt.want, tt.text)
		})
	}
}
