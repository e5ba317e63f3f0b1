package runner

import (
	"strings"
	"testing"

	"storebench/internal/probes"
	"storebench/internal/results/system"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
)

// Preflight compares the free space of each target with its need and reserve.
func TestCheckSpace(t *testing.T) {
	const mib = 1 << 20
	disk := func(available int64, device uint64) inspection {
		return inspection{ID: volume.Identity{Device: device, File: device},
			Facts: system.Volume{Path: "/disk", FileSystem: "ext4", SizeBytes: 1000 * mib, AvailableBytes: available, Inodes: 1000, InodesFree: 500}}
	}
	memory := func(available int64) inspection {
		return inspection{ID: volume.Identity{Device: 9, File: 9},
			Facts: system.Volume{Path: "/mem", FileSystem: "tmpfs", SizeBytes: 1000 * mib, AvailableBytes: available, Inodes: 100, InodesFree: 50}}
	}
	peer := probes.Footprint{Bytes: 50 * mib, Files: 20} // two in memory: 100 MiB and 10 MiB more
	tests := []struct {
		name     string
		volume   inspection
		memory   inspection
		peer     probes.Footprint
		reserve  Reserve
		usage    bool
		contains []string // in the error; nil if the run fits
	}{
		{"enough space", disk(500*mib, 1), memory(110 * mib), peer, Reserve{Fraction: 0.05}, false, nil},
		{"small /dev/shm", disk(500*mib, 1), memory(64 * mib), peer, Reserve{}, true,
			[]string{"/mem has 64.0 MiB available", "for 2 servers", "needs up to 110 MiB there",
				"emptyDir with medium: Memory", "--memory-dir"}},
		{"too many files", disk(500*mib, 1), memory(900 * mib), probes.Footprint{Bytes: mib, Files: 30}, Reserve{}, true, []string{"50 inodes free", "60 files"}},
		{"peers on another disk", disk(500*mib, 1), disk(150*mib, 2), peer, Reserve{Fraction: 0.05}, false, nil},
		{"peers on another disk without space for the reserve", disk(500*mib, 1), disk(149*mib, 2), peer, Reserve{Fraction: 0.05}, true, []string{"150 MiB", "--memory-dir"}},
		{"peers on the same disk", disk(151*mib, 1), disk(151*mib, 1), peer, Reserve{Fraction: 0.05}, false, nil},
		{"peers on the same disk without space for both", disk(150*mib, 1), disk(150*mib, 1), peer, Reserve{Fraction: 0.05}, true, []string{"150 MiB", "151 MiB including"}},
		{"small volume", disk(30*mib, 1), memory(900 * mib), peer, Reserve{Bytes: 30 * mib}, false, []string{"needs up to 1.0 MiB and keeps 30.0 MiB"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestSession(Runner{}, "/disk", clusterStep("raft", test.peer))
			r.Reserve = test.reserve
			r.targets[0].inspection, r.targets[1].inspection = test.volume, test.memory
			err := r.checkSpace()
			if wantErr := len(test.contains) > 0; (err != nil) != wantErr {
				t.Fatalf("error = %v, want error: %v", err, wantErr)
			}
			if err != nil && cmderr.IsUsage(err) != test.usage {
				t.Errorf("error %v, want a usage error: %v", err, test.usage)
			}
			for _, want := range test.contains {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q, want it to contain %q", err, want)
				}
			}
		})
	}
}

// Preflight reports storage that the volume and the memory directory share.
func TestCheckDistinct(t *testing.T) {
	at := func(path string, id volume.Identity, number, disk, fileSystem string) inspection {
		return inspection{ID: id, Facts: system.Volume{Path: path, FileSystem: fileSystem, Device: system.Device{Number: number, Disk: disk}}}
	}
	id := func(device, file uint64) volume.Identity { return volume.Identity{Device: device, File: file} }
	tests := []struct {
		name    string
		memory  inspection
		note    string
		wantErr string
	}{
		{"distinct", at("/m", id(3, 1), "", "", "tmpfs"), "", ""},
		{"same file system", at("/m", id(1, 2), "8:1", "sda", "ext4"), "the volume and the memory directory /m are on the same file system", ""},
		{"subvolumes of one file system", at("/m", id(2, 1), "8:1", "sda", "btrfs"), "are on the same file system", ""},
		{"partitions of one disk", at("/m", id(2, 1), "8:2", "sda", "ext4"), "are on the same disk", ""},
		{"peers on a disk", at("/m", id(4, 1), "8:4", "sdc", "xfs"), "the memory directory /m is not in memory (xfs)", ""},
		{"peers on an unknown file system", at("/m", volume.Identity{}, "", "", ""), "its file system is unknown", ""},
		{"same directory", at("/m", id(1, 1), "8:1", "sda", "ext4"), "", "/m is under test"},
		{"same path", at("/a", volume.Identity{}, "", "", ""), "", "/a is under test"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newTestSession(Runner{}, "/a", clusterStep("raft", smallPeer))
			r.targets[0].inspection = at("/a", id(1, 1), "8:1", "sda", "ext4")
			r.targets[1].inspection = test.memory
			err := r.checkDistinct()
			switch {
			case test.wantErr != "" && (!cmderr.IsUsage(err) || !strings.Contains(err.Error(), test.wantErr)):
				t.Errorf("error %v, want a usage error containing %q", err, test.wantErr)
			case test.wantErr == "" && err != nil:
				t.Error(err)
			case test.note != "":
				requireNote(t, r, test.note)
			case test.wantErr == "" && len(r.result.Notes) > 0:
				t.Errorf("notes %q", r.result.Notes)
			}
		})
	}
}

// Another --memory-dir would not help a check of /dev/shm.
func TestDefaultMemoryDirectoryIsNotDurable(t *testing.T) {
	r := newTestSession(Runner{}, "/dev/shm", clusterStep("raft", smallPeer))
	for _, target := range r.targets {
		target.Facts = system.Volume{Path: "/dev/shm", FileSystem: "tmpfs"}
	}
	err := r.checkDistinct()
	if !cmderr.IsUsage(err) || !strings.Contains(err.Error(), "/dev/shm is not durable, because tmpfs") {
		t.Errorf("error %v, want a usage error on durability", err)
	}
}

// A run refuses a volume with live data unless that is allowed.
func TestCheckLiveData(t *testing.T) {
	found := volume.StoreSearch{Stores: []volume.LiveStore{{Path: "/disk/jetstream"}}}
	err := newTestSession(Runner{}, "/disk").checkLiveData(found)
	if err == nil || !strings.Contains(err.Error(), "/disk/jetstream") {
		t.Errorf("error %v, want one that names the store", err)
	}
	r := newTestSession(Runner{AllowLive: true}, "/disk")
	must(t, r.checkLiveData(found))
	requireNote(t, r, "running alongside live JetStream data: /disk/jetstream")
}

func TestCheckThinPools(t *testing.T) {
	byDefault := Runner{Reserve: Reserve{Fraction: DefaultReserveFraction}}
	inJob := Runner{Reserve: byDefault.Reserve, Labels: map[string]string{"storage-class": "topolvm"}}
	withoutReserve := Runner{}
	unknown := &system.ThinPoolInfo{SizeBytes: 1 << 30, ProvisionedBytes: 1 << 29}
	known := func(provisioned int64) *system.ThinPoolInfo {
		return &system.ThinPoolInfo{SizeBytes: 1 << 30, ProvisionedBytes: provisioned, FreeBytes: new(int64(1 << 29))}
	}
	for name, tt := range map[string]struct {
		config    Runner
		pool      *system.ThinPoolInfo
		note, err string
	}{
		"no pool":            {config: byDefault},
		"free space known":   {config: byDefault, pool: known(1 << 30)},
		"overcommitted":      {config: byDefault, pool: known(4 << 30), note: "overcommitted"},
		"free space unknown": {config: byDefault, pool: unknown, err: "may allocate 30.0 MiB: run as root"},
		"a smaller reserve":  {config: Runner{Reserve: Reserve{Bytes: 1 << 20}}, pool: unknown, err: "--min-free 0"},
		"in a Job":           {config: inJob, pool: unknown, err: "--min-free 0 after --"},
		"confirmed":          {config: withoutReserve, pool: unknown, note: "allocates up to 30"},
		"pool too small":     {config: withoutReserve, pool: &system.ThinPoolInfo{SizeBytes: 20 << 20}, err: "extend the pool"},
	} {
		s := ProbeStep{Probe: &fakeProbe{info: probes.Info{Footprint: probes.Footprint{Bytes: 30 << 20}}}}
		r := newTestSession(tt.config, "/disk", s)
		r.primary().Facts = system.Volume{AvailableBytes: 1 << 30, ThinPool: tt.pool}
		err, notes := r.checkThinPools(), strings.Join(r.result.Notes, "; ")
		if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s: error %v, want %q", name, err, tt.err)
		}
		if (notes == "") != (tt.note == "") || !strings.Contains(notes, tt.note) {
			t.Errorf("%s: notes %q, want %q", name, notes, tt.note)
		}
	}
}
