package truth

import (
	"context"
	"fmt"
	"testing"
	"time"

	"storebench/internal/cause"
	"storebench/internal/slowvolume"
	"storebench/results"
)

// truth is a row of the truth table: a volume whose fault is known, what is
// asked of it, and the verdict that is right.
type truth struct {
	volume  string // as docs/accuracy.md names it
	profile string
	make    maker
	want    []results.Status // any of these
	fails   []string         // limits that must fail, by the beginnings of their texts
	warns   []string         // and that must warn
	keeps   []string         // steps in which a limit must pass, and none may fail
	cause   cause.Name       // of each of these limits, unless empty
	excuse  cause.Name       // of a limit that is undecided, where the verdict is inconclusive
	says    []string         // parts of the report
	args    []string         // of the run, in any form
	budget  time.Duration    // of a whole run, where the usual one ends before what the row is about
	// short are the arguments that keep the row's run short enough for the tests;
	// nil keeps the row out of them.
	short []string
}

// syncAlways is the profile of rows that run the filestore steps of raft with sync always at 200 msg/s.
const syncAlways = "raft-sync-always"

// profileFlags returns the flags of check that select the row's profile.
func (row truth) profileFlags() []string {
	if row.profile == syncAlways {
		return []string{"--profile", "raft", "--sync", "always", "--rate", "200", "--skip", "raft-*,recovery,full-state,last-checksum"}
	}
	return []string{"--profile", row.profile}
}

// ill is a volume with its fault.
type ill struct {
	dir string
	// enter is a command that the program is run by: from inside a cgroup, say.
	enter []string
	// begin arms faults that count from the start of the run; it may be nil.
	begin func()
	// during is what happens beside the run, until ctx ends; it may be nil.
	during func(ctx context.Context)
	// after looks at the volume when the run is over; it may be nil.
	after func(t *testing.T)
}

// manyGroups are those of a server whose storm is what a row is about; the workload of
// the profile raft has 48.
var manyGroups = []string{"--set", "term-vote.groups=2000"}

// truthTable is what every change must keep. docs/accuracy.md says how often
// the verdicts were right.
var truthTable = []truth{
	{volume: "healthy ext4", profile: "raft", make: block("ext4"), want: passes},
	{volume: "healthy ext4", profile: syncAlways, make: block("ext4"), want: passes},
	{volume: "healthy xfs", profile: "raft", make: block("xfs"), want: passes},
	{volume: "healthy xfs", profile: syncAlways, make: block("xfs"), want: passes,
		short: []string{"--probe", "fsync,dir-sync,block-write", "--skip", "*-sequential,*-parallel,*-max", "--duration", "60s"}},
	{volume: "healthy btrfs", profile: "raft", make: block("btrfs"), want: passes},
	{volume: "healthy btrfs", profile: syncAlways, make: block("btrfs"), want: passes},
	{volume: "flush 1 ms", profile: "raft", make: block("ext4", "flush 1ms"), want: passes},
	{volume: "flush 1 ms", profile: syncAlways, make: block("ext4", "flush 1ms"), want: passes},
	{volume: "flush 15 ms", profile: "raft", make: block("ext4", "flush 15ms"), want: warns, warns: []string{rawSync}, cause: cause.Device},
	{volume: "flush 15 ms", profile: syncAlways, make: block("ext4", "flush 15ms"), want: fails,
		fails: []string{rawSync, blockWrite}, cause: cause.Device,
		short: []string{"--probe", "fsync,block-write", "--skip", "*-sequential,*-parallel,*-max", "--duration", "20s"}},
	// Leaders move to a real server with flushes of 50 ms, and mostly not with 100 ms.
	{volume: "flush 50 ms", profile: "quick", make: block("ext4", "flush 50ms"), want: warns, warns: []string{rawSync}, cause: cause.Device},
	{volume: "flush 100 ms", profile: "quick", make: block("ext4", "flush 100ms"), want: fails, fails: []string{slowFlush}, cause: cause.Device},
	{volume: "flush 300 ms", profile: "raft", make: block("ext4", "flush 300ms"), want: fails, fails: []string{storm}, cause: cause.Device, args: manyGroups},
	{volume: "flush 300 ms", profile: syncAlways, make: block("ext4", "flush 300ms"), want: fails, fails: []string{blockWrite}, cause: cause.Device},
	{volume: "flush 2 s", profile: "raft", make: block("ext4", "flush 2s"), want: fails, fails: []string{storm, stall}, cause: cause.Device, args: manyGroups,
		budget: 2 * time.Minute}, // a round takes five flushes and more, and the storm is the last
	{volume: "flush 2 s", profile: syncAlways, make: block("ext4", "flush 2s"), want: fails, cause: cause.Device},
	{volume: "flush 3 ms, 6 and 4,096 slots", profile: "raft", make: block("ext4", "flush 3ms"), want: fails, fails: []string{storm}, cause: cause.Slots,
		keeps: []string{"election-storm io-semaphore=4096"},
		args:  append([]string{"--io-semaphore", "6,4096"}, manyGroups...)},
	{volume: "stall of 5 s every 8 s", profile: "raft", make: block("ext4", "stall 5s every 8s"), want: fails, cause: cause.Device, says: []string{"stalled"},
		short: []string{"--probe", "canary,fsync,block-sync", "--skip", "*-sequential,*-parallel", "--duration", "40s"}},
	{volume: "stall of 5 s every 8 s", profile: syncAlways, make: block("ext4", "stall 5s every 8s"), want: fails, cause: cause.Device, says: []string{"stalled"}},
	{volume: "throttled to 50 IOPS", profile: "raft", make: throttled(slowvolume.Throttle{ReadIOPS: 50, WriteIOPS: 50}), want: atLeastWarns, args: manyGroups},
	{volume: "throttled to 50 IOPS", profile: syncAlways, make: throttled(slowvolume.Throttle{ReadIOPS: 50, WriteIOPS: 50}), want: fails, fails: []string{blockWrite}, cause: cause.Throttle,
		short: []string{"--probe", "fsync,block-write", "--skip", "*-sequential,*-parallel,*-max", "--duration", "30s"}},
	// What a real group does there for ten minutes: scripts/sustained.sh.
	{volume: "2 MB/s", profile: "raft", make: block("ext4", "bandwidth 2MB/s"), want: fails, fails: []string{throughput}, cause: cause.Device,
		budget: 2 * time.Minute}, // what it still has to write delays each step
	{volume: "3 MB/s", profile: "raft", make: block("ext4", "bandwidth 3MB/s"), want: fails, fails: []string{throughput}, cause: cause.Device,
		budget: 2 * time.Minute},
	{volume: "4 MB/s", profile: "raft", make: block("ext4", "bandwidth 4MB/s"), want: fails, fails: []string{throughput}, cause: cause.Device,
		budget: 2 * time.Minute,
		short:  []string{"--probe", "fsync-sequential", "--duration", "20s"}},
	{volume: "60 MB/s", profile: "raft", make: block("ext4", "bandwidth 60MB/s"), want: []results.Status{results.Pass, results.Warn},
		budget: 2 * time.Minute},
	{volume: "burst credit that ends", profile: "raft", make: block("ext4", "iops 300 after 20000"), want: neverPasses, says: []string{keepsPace}, args: manyGroups},
	{volume: "burst credit that ends", profile: syncAlways, make: block("ext4", "iops 300 after 6000"), want: neverPasses, says: []string{keepsPace}},
	{volume: "reads of 300 ms", profile: "raft", make: block("ext4", "read 300ms"), want: fails, fails: []string{restart}, cause: cause.Device,
		short: []string{"--probe", "recovery", "--duration", "30s"}},
	// A real server of three had its Raft groups back after 11 to 12 s.
	{volume: "reads of 25 ms", profile: "raft", make: block("ext4", "read 25ms"), want: atLeastWarns, cause: cause.Device},
	{volume: "EIO on a flush", profile: "raft", make: block("ext4", "error EIO on flush 40+"), want: fails, says: []string{"input/output error"},
		short: []string{"--probe", "fsync,dir-sync", "--duration", "20s"}},
	{volume: "EIO on a flush", profile: syncAlways, make: block("ext4", "error EIO on flush 40+"), want: fails, says: []string{"input/output error"}},
	{volume: "read-only after 3 s", profile: "raft", make: file("readonly after 3s"), want: fails, says: []string{"read-only file system"}},
	{volume: "read-only after 3 s", profile: syncAlways, make: file("readonly after 3s"), want: fails, says: []string{"read-only file system"}},
	// On a busy machine it takes long to fill, and keeps the disk from answering meanwhile.
	{volume: "somebody else fills it", profile: "raft", make: filled, want: []results.Status{results.Inconclusive, results.Fail}, says: []string{"Free space ran out"},
		short: []string{"--probe", "fsync,block-write", "--duration", "20s"}},
	{volume: "hangs after 5 s", profile: "raft", make: block("ext4", "hang after 5s for 60s"), want: fails, says: []string{"I/O hang"}},
	{volume: "hangs after 5 s", profile: syncAlways, make: block("ext4", "hang after 5s for 60s"), want: fails, says: []string{"I/O hang"}},
	{volume: "overlay, volatile", profile: "raft", make: overlay, want: fails, fails: []string{persists}},
	{volume: "overlay, volatile", profile: syncAlways, make: overlay, want: fails, fails: []string{persists}},
	{volume: "tmpfs", profile: "raft", make: tmpfs, want: fails, fails: []string{persists},
		short: []string{"--probe", "fsync", "--duration", "5s"}},
	{volume: "tmpfs", profile: syncAlways, make: tmpfs, want: fails, fails: []string{persists}},
	{volume: "ext4 with barrier=0", profile: "raft", make: noBarrier, want: fails, fails: []string{persists}},
	{volume: "ext4 with barrier=0", profile: syncAlways, make: noBarrier, want: fails, fails: []string{persists}},
	// Its server and a storm share the CPUs: on 2 of them 2,000 groups take just 4 s.
	{volume: "directory sync does nothing", profile: "raft", make: file("fsync 10ms", "fsyncdir nothing"), want: atLeastWarns, says: []string{mayNotPersist}, args: manyGroups},
	{volume: "a lying cache", profile: "raft", make: block("ext4", "lie"), want: passes, says: []string{"power loss"}},
	{volume: "a lying cache", profile: syncAlways, make: block("ext4", "lie"), want: passes, says: []string{"power loss"}},
	{volume: "two CPU burners", profile: "raft", make: burnt(2, block("ext4")), want: neverFails, excuse: cause.CPU,
		short: []string{"--probe", "fsync,block-write,block-sync", "--skip", "*-sequential,*-parallel", "--duration", "25s"}},
	{volume: "two CPU burners", profile: syncAlways, make: burnt(2, block("ext4")), want: neverFails, excuse: cause.CPU},
	{volume: "a quota of half a CPU", profile: "raft", make: rationed(0.5, block("ext4")), want: neverFails, excuse: cause.CPU},
	{volume: "a quota of half a CPU", profile: syncAlways, make: rationed(0.5, block("ext4")), want: neverFails, excuse: cause.CPU},
	{volume: "flush 15 ms, two CPU burners", profile: syncAlways, make: burnt(2, block("ext4", "flush 15ms")), want: fails, fails: []string{blockWrite}, cause: cause.Device},
	{volume: "flush 15 ms, a quota of half a CPU", profile: syncAlways, make: rationed(0.5, block("ext4", "flush 15ms")), want: fails, fails: []string{blockWrite}, cause: cause.Device},
	{volume: "flush 300 ms, two CPU burners", profile: "raft", make: burnt(2, block("ext4", "flush 300ms")), want: fails, fails: []string{storm}, cause: cause.Device, args: manyGroups},
	{volume: "flush 300 ms, a quota of half a CPU", profile: "raft", make: rationed(0.5, block("ext4", "flush 300ms")), want: fails, fails: []string{storm}, cause: cause.Device, args: manyGroups},
	{volume: "stall of 5 s every 8 s, two CPU burners", profile: "raft", make: burnt(2, block("ext4", "stall 5s every 8s")), want: fails, cause: cause.Device},
	// What is slow just while the machine is busy must not be excused by it.
	{volume: "stall of 3 s every 8 s, with CPU burners", profile: "raft", make: masked(2, last{3 * time.Second, 8 * time.Second}, block("ext4", "stall 3s every 8s")), want: fails},
	{volume: "stall of 200 ms every 2 s, with CPU burners", profile: syncAlways, make: masked(2, last{200 * time.Millisecond, 2 * time.Second}, block("ext4", "stall 200ms every 2s")), want: fails, fails: []string{blockWrite}},
	{volume: "flush 3 ms, 6 slots, two CPU burners", profile: "raft", make: burnt(2, block("ext4", "flush 3ms")), want: fails, fails: []string{storm}, cause: cause.Slots,
		args: append([]string{"--io-semaphore", "6"}, manyGroups...)},
	// Volumes that others thought of, each with what it does to a server.
	{volume: "flush 5 ms longer in a fifth of the time, two CPU burners in step", profile: syncAlways, make: masked(2, spells, block("ext4", inSpells)), want: fails, cause: cause.Device},
	{volume: "flush 5 ms longer in a fifth of the time, eight CPU burners in step", profile: syncAlways, make: masked(8, spells, block("ext4", inSpells)), want: fails, cause: cause.Device},
	{volume: "stall of 2.5 s every 20 s", profile: "quick", make: armed(14*time.Second, block("ext4", "stall 2500ms every 20s")), want: fails, fails: []string{still}, cause: cause.Device},
	{volume: "stall of 2.5 s every 20 s, no device", profile: "quick", make: armed(14*time.Second, file("stall 2500ms every 20s")), want: fails},
	{volume: "stall of 300 ms every 10 s", profile: syncAlways, make: block("ext4", "stall 300ms every 10s"), want: fails, cause: cause.Device},
	{volume: "stall of 1.9 s every 38 s", profile: syncAlways, make: armed(30*time.Second, block("ext4", "stall 1900ms every 38s")), want: fails, cause: cause.Device},
	{volume: "stall of 3 s every 40 s, four CPU burners", profile: "raft", make: armed(30*time.Second, burnt(4, block("ext4", "stall 3s every 40s"))), want: fails, cause: cause.Device},
	{volume: "3,000 IOPS, 125 MB/s, flush 1 ms", profile: "raft", make: block("ext4", cloud...), want: passes},
	{volume: "3,000 IOPS, 125 MB/s, flush 1 ms, a quota of a CPU", profile: "raft", make: rationed(1, block("ext4", cloud...)), want: passes},
	{volume: "5 MB/s behind a cache of 500 MB", profile: "raft", make: block("ext4", "bandwidth 5MB/s after 500MB"), want: fails, fails: []string{throughput}, cause: cause.Device,
		budget: 2 * time.Minute},
	// Its server has 48 Raft groups, and not 2,000.
	{volume: "500 IOPS", profile: "raft", make: block("ext4", "iops 500"), want: passes},
	// Its consumers ask for 430, and publishers of a real group waited for over 2 s.
	{volume: "100 IOPS", profile: "quick", make: block("ext4", "iops 100"), want: fails, fails: []string{states}, cause: cause.Device,
		short: []string{"--probe", "consumer-state", "--duration", "20s"}},
	// It only got a warning, since quick did not measure bytes a second.
	{volume: "2 MB/s", profile: "quick", make: block("ext4", "bandwidth 2MB/s"), want: fails, fails: []string{throughput}, cause: cause.Device},
	{volume: "flush 20 ms longer in a fifth of the time", profile: "raft", make: block("ext4", "spell 2s every 10s then flush 20ms"), want: atLeastWarns, warns: []string{rawSync}},
	{volume: "made from a snapshot", profile: "raft", make: block("ext4", "first read 100ms"), want: passes},
	{volume: "throttled to 1 MiB/s", profile: "raft", make: throttled(slowvolume.Throttle{WriteBytesPerS: 1 << 20}), want: fails, fails: []string{throughput}, cause: cause.Throttle, says: []string{"1.0 MiB written a second"},
		budget: 2 * time.Minute}, // as with 2 MB/s
}

var (
	// cloud is what most volumes of a cloud do without extra pay: gp3 of AWS.
	cloud = []string{"iops 3000", "flush 1ms", "bandwidth 125MB/s"}
	// spells are when inSpells is there.
	spells   = last{400 * time.Millisecond, 2 * time.Second}
	inSpells = fmt.Sprintf("spell %v every %v then flush 5ms", spells.length, spells.period)
)

var (
	passes = []results.Status{results.Pass}
	warns  = []results.Status{results.Warn}
	fails  = []results.Status{results.Fail}
	// neverPasses: the limits are held against two volumes in one, which may leave
	// them undecided.
	neverPasses  = []results.Status{results.Warn, results.Inconclusive, results.Fail}
	neverFails   = []results.Status{results.Pass, results.Warn, results.Inconclusive}
	atLeastWarns = []results.Status{results.Warn, results.Fail}
	anyVerdict   = []results.Status{results.Pass, results.Warn, results.Fail}
)

// Limits and rules as the rows name them.
const (
	rawSync       = "fsync.fdatasync{step=fsync} p99"
	slowFlush     = "fsync.fdatasync{step=fsync} p50"
	blockWrite    = "block-write.store{mode=open} p99"
	states        = "consumer-state.write{step=consumer-state} p50 < 200ms"
	throughput    = "fsync.throughput value > 10MB/s"
	storm         = "term-vote.election max"
	stall         = "block-sync.stall max < 2s"
	still         = "canary.write max"
	restart       = "recovery.restart max"
	keepsPace     = "the volume keeps its pace"
	persists      = "the volume persists"
	mayNotPersist = "the volume may not persist"
)
