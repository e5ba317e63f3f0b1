package machine

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/system"
)

var noon = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// soundVolume and soundMachine are what JetStream does not suffer from.
func soundVolume() system.Volume {
	return system.Volume{
		Path: "/data/js", MountPoint: "/data", FileSystem: "xfs", Number: "259:0", MountOptions: []string{"rw", "noatime"},
		SizeBytes: 100 << 30, FreeBytes: 60 << 30, AvailableBytes: 60 << 30, Inodes: 1e7, InodesFree: 1e7,
		Device:      system.Device{Name: "nvme0n1p1", Disk: "nvme0n1", Number: "259:1", Kind: "NVMe", Model: "Samsung", WriteCache: "write back", Rotational: new(false)},
		Persistence: system.Persistence{State: system.PersistenceAssumed, Evidence: "nothing speaks against it"},
	}
}

func soundMachine() host.Facts {
	return host.Facts{
		At: noon, Pressure: &host.Pressure{}, Memory: &host.Memory{Total: 64 << 30, Background: 256 << 20, Throttle: 1 << 30},
		Clock: &system.Clock{Source: "tsc", Synchronised: new(true)}, Disks: []host.Disk{{Name: "nvme0n1", Healthy: new(true)}},
		Servers: []host.Server{{
			PID: 7, Version: "2.15.3", Started: noon.Add(-time.Hour), StoreDir: "/data/js", Mount: &host.Mount{Point: "/data", FileSystem: "xfs", Number: "259:0"},
			MaxFileStore: 80 << 30, Slots: 4096, OpenFiles: 100, MaxFiles: 1e6, MemLimit: "3GiB", CPUs: 4,
			Limits: &system.Limits{Version: 2, CPUs: 4, Periods: 1000, Memory: 4 << 30},
			Store:  &host.Store{Used: 30 << 30, Available: 60 << 30, Promised: 70 << 30},
		}},
	}
}

// TestHints changes one thing of a sound machine at a time: that alone is told, with why, by
// whose word, and what to do.
func TestHints(t *testing.T) {
	said := func(kind host.MessageKind, ago time.Duration) host.Message {
		return host.Message{Kind: kind, First: noon.Add(-ago), Last: noon.Add(-ago), Count: 1, Text: "sda: it says so"}
	}
	for name, test := range map[string]struct {
		change func(on *system.Volume, m *host.Facts, s *host.Server)
		want   string // hints in order; an exclamation mark behind those that fail
		says   string
	}{
		"sound": {func(*system.Volume, *host.Facts, *host.Server) {}, "", ""},
		"another process without memory": {func(_ *system.Volume, m *host.Facts, _ *host.Server) {
			m.Messages = []host.Message{{Kind: host.OutOfMemory, Last: noon, Count: 1, Text: "Memory cgroup out of memory: Killed process 99 (java) total-vm:1kB"}}
		}, "", ""},
		"a server without memory": {func(_ *system.Volume, m *host.Facts, _ *host.Server) {
			m.Messages = []host.Message{{Kind: host.OutOfMemory, Last: noon, Count: 1, Text: "Out of memory: Killed process 7 (nats-server) total-vm:1kB"}}
		}, "killed-for-memory!", "nats-server"},
		"errors of a device that had this name before": {func(_ *system.Volume, m *host.Facts, _ *host.Server) {
			m.Messages = []host.Message{{Kind: host.DeviceError, Last: noon, Count: 1, Text: "I/O error, dev sda", Earlier: true}}
		}, "", ""},
		"silent":       {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.Unresponsive = true }, "volume-silent!", "/data/js"},
		"frozen":       {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Frozen = true }, "frozen!", "fsfreeze --unfreeze /proc/7/root/data/js"},
		"in memory":    {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.Persistence.State = system.NotPersistent }, "not-durable!", ""},
		"NFS":          {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.FileSystem = "nfs4" }, "network-file-system", "nfs4"},
		"sshfs":        {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.FileSystem = "fuse.sshfs" }, "network-file-system", ""},
		"FUSE":         {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.FileSystem = "fuse.odd" }, "fuse", ""},
		"overlay":      {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.FileSystem = "overlay" }, "container-layer", ""},
		"btrfs":        {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.FileSystem = "btrfs" }, "copy-on-write", ""},
		"the system's": {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.Path, on.MountPoint = "/srv", "/" }, "system-volume", "/srv"},
		"full":         {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.AvailableBytes = 2 << 30 }, "volume-full!", "58.0 GiB more for root"},
		"no inodes":    {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.InodesFree = 12 }, "volume-full!", "12 of 10,000,000 inodes"},
		"read-only":    {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.ReadOnly = true }, "read-only!", ""},
		"EBS":          {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.Device.Model = "Amazon Elastic Block Store" }, "", ""},
		"instance store": {func(on *system.Volume, _ *host.Facts, _ *host.Server) {
			on.Device.Model = "Amazon EC2 NVMe Instance Storage"
		}, "ephemeral-disk", ""},
		"iSCSI": {func(on *system.Volume, _ *host.Facts, _ *host.Server) { on.Device.Kind = "iSCSI disk" }, "network-device", ""},
		"hard disk": {func(on *system.Volume, _ *host.Facts, _ *host.Server) {
			on.Device.Kind, on.Device.Rotational = "SATA disk", new(true)
		}, "hard-disk", ""},
		"virtual, rotates": {func(on *system.Volume, _ *host.Facts, _ *host.Server) {
			on.Device.Kind, on.Device.Rotational = "virtio disk", new(true)
		}, "", ""},
		"RAID": {func(on *system.Volume, _ *host.Facts, _ *host.Server) {
			on.Device.MissingDisks, on.Device.Syncing = 1, "recover"
		}, "raid-degraded raid-syncing", "recover"},
		"below": {func(on *system.Volume, _ *host.Facts, _ *host.Server) {
			on.Below = []system.Layer{{Details: &system.Device{Name: "sda", Number: "8:0", Kind: "iSCSI disk"}}}
		}, "network-device", "sda"},
		"I/O limit": {func(_ *system.Volume, _ *host.Facts, s *host.Server) {
			s.Limits.IO = []system.IOLimit{{Device: "259:0", Name: "nvme0n1", Writes: 100}}
		}, "io-limit", "100 writes a second"},
		"another's limit": {func(_ *system.Volume, _ *host.Facts, s *host.Server) {
			s.Limits.IO = []system.IOLimit{{Device: "8:0", Name: "sda", Writes: 100}}
		}, "", ""},
		"error of today": {func(_ *system.Volume, m *host.Facts, _ *host.Server) {
			m.Messages = []host.Message{said(host.DeviceError, 3*time.Hour)}
		}, "device-errors", "09:00:00"},
		"error now": {func(_ *system.Volume, m *host.Facts, _ *host.Server) {
			m.Messages = []host.Message{said(host.DeviceError, time.Minute), said(host.HungTask, 0)}
		}, "device-errors! hung-tasks!", ""},
		"disk fails":       {func(_ *system.Volume, m *host.Facts, _ *host.Server) { m.Disks[0].Healthy = new(false) }, "disk-health!", ""},
		"disk worn":        {func(_ *system.Volume, m *host.Facts, _ *host.Server) { m.Disks[0].Worn = 1.2 }, "disk-health", "120 %"},
		"dirty ratio 20 %": {func(_ *system.Volume, m *host.Facts, _ *host.Server) { m.Memory.Throttle = 13 << 30 }, "write-back", "106 s"},
		"I/O pressure":     {func(_ *system.Volume, m *host.Facts, _ *host.Server) { m.Pressure.IO.Some60 = .4 }, "io-pressure", "40 %"},
		"clock": {func(_ *system.Volume, m *host.Facts, _ *host.Server) {
			m.Clock = &system.Clock{Source: "hpet", Synchronised: new(false)}
		}, "slow-clock clock-unsynchronised", "hpet"},
		"CPU throttled": {func(_ *system.Volume, _ *host.Facts, s *host.Server) {
			s.Limits.Throttled, s.Limits.ThrottledSeconds = 300, 12
		}, "cpu-throttled", "300 of 1,000 periods, 12 s were lost"},
		"no GOMEMLIMIT":     {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.MemLimit = "" }, "gomemlimit", "GOMEMLIMIT=3686MiB"},
		"GOMEMLIMIT beyond": {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.MemLimit = "8GiB" }, "gomemlimit", "8GiB"},
		"memory.high": {func(_ *system.Volume, _ *host.Facts, s *host.Server) {
			s.Limits.MemoryHigh, s.Limits.MemoryUsed = 1<<30, 1<<30
		}, "memory-high", ""},
		"killed":         {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Limits.OOMKills = 2 }, "killed-for-memory", "2 times"},
		"GOMAXPROCS":     {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.MaxProcs = "64" }, "gomaxprocs", "64 CPUs"},
		"few slots":      {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Slots = 8 }, "few-slots", "remove max_concurrent_io"},
		"slots by cores": {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Slots, s.Version = 8, "2.12.4" }, "few-slots", "nats-server 2.12.14 or 2.14.4"},
		"open files":     {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.OpenFiles = 900_000 }, "open-files!", "900,000 files open of 1,000,000"},
		"no volume":      {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Mount.Point, s.StoreDir = "/", "/srv/nats" }, "store-without-volume", "/srv/nats"},
		"memory mounted below it": {func(_ *system.Volume, _ *host.Facts, s *host.Server) {
			s.Mount.Point, s.Mount.FileSystem, s.StoreDir = "/tmp/nats", "tmpfs", "/tmp/nats"
		}, "store-without-volume", "tmpfs"},
		"a directory that is emptied": {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Mount.Point, s.StoreDir = "/", "/tmp/nats" }, "temporary-store", "/tmp/nats"},
		"two servers":                 {func(_ *system.Volume, m *host.Facts, s *host.Server) { m.Servers = append(m.Servers, *s) }, "shared-volume", "2 servers"},
		"max_file_store":              {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.MaxFileStore = 200 << 30 }, "max-file-store", "room for 90.0 GiB"},
		"75 % of the rest":            {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.MaxFileStore, s.Store.Available = 0, 20<<30 }, "max-file-store promised-more", "15.0 GiB"},
		"promised":                    {func(_ *system.Volume, _ *host.Facts, s *host.Server) { s.Store.Promised = 500 << 30 }, "promised-more", "500 GiB"},
	} {
		t.Run(name, func(t *testing.T) {
			on, machine := soundVolume(), soundMachine()
			test.change(&on, &machine, &machine.Servers[0])
			e := Examine(on, machine)
			var got []string
			for _, h := range e.Findings {
				if h.What == "" || h.Reason == "" || h.Source == "" || len(h.Now)+len(h.After) == 0 {
					t.Errorf("%+v says too little", h)
				}
				got = append(got, h.Name+map[results.Status]string{results.Fail: "!"}[h.Status])
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("hints %q, want %q", got, test.want)
			}
			var told bytes.Buffer
			if err := page.Write(&told, "text", e); err != nil || !strings.Contains(strings.Join(strings.Fields(told.String()), " "), test.says) {
				t.Errorf("%v, no word of %q in\n%s", err, test.says, &told)
			}
		})
	}
}

// TestNothingSeen: where nothing could be looked at, that is no sound machine.
func TestNothingSeen(t *testing.T) {
	if e := Examine(system.Volume{}, host.Facts{}); e.Status != results.Inconclusive || len(e.Findings) > 0 {
		t.Errorf("%+v", e)
	}
}

// An inspection that did not finish is inconclusive, unless it found a failure.
func TestIncompleteInspection(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*system.Volume, *host.Facts)
		want   results.Status
	}{
		"volume":         {func(on *system.Volume, _ *host.Facts) { on.Incomplete = true }, results.Inconclusive},
		"with a warning": {func(on *system.Volume, _ *host.Facts) { on.Incomplete, on.FileSystem = true, "btrfs" }, results.Inconclusive},
		"with a failure": {func(on *system.Volume, _ *host.Facts) { on.Incomplete, on.ReadOnly = true, true }, results.Fail},
		"store":          {func(_ *system.Volume, m *host.Facts) { m.Unread = []host.Unread{{What: "store", Incomplete: true}} }, results.Inconclusive},
		"no permission":  {func(_ *system.Volume, m *host.Facts) { m.Unread = []host.Unread{{What: "store"}} }, results.Pass},
	} {
		on, machine := soundVolume(), soundMachine()
		test.change(&on, &machine)
		if got := Examine(on, machine).Status; got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
