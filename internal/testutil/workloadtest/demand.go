package workloadtest

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"storebench/internal/profiles/workload"
)

// baseWorkload is what each row of demandRows changes. It is light, so that its I/O does not depend on the speed of
// the machine. Its streams fill a block in a minute.
const baseWorkload = `streams: [{count: 2, rate: 8, size: 32KiB, consumers: [{count: 2}]}]`

// demandRow changes the server and the stream group of baseWorkload. Both are YAML mappings without their braces.
type demandRow struct {
	server, group string
	// variants has the replicas and sync modes with which the row runs; nil for R1 and R3.
	variants []variant
	// secondGroup is another stream group.
	secondGroup string
	// mirrored adds a mirror of each stream, in the way that --workload-from describes one.
	mirrored bool
	// flush is the time of a cache flush, if the volume must be slow enough for messages to share fsyncs.
	flush time.Duration
	// onXFS runs the row on XFS instead of ext4.
	onXFS bool
	// periodic marks a row whose writes come largely from writeback and other timers, which a short run misses.
	periodic bool
}

type variant struct {
	replicas   int
	syncAlways bool
}

var (
	defaultSync = []variant{{1, false}, {3, false}}
	syncAlways  = []variant{{1, true}, {3, true}}
	bothSyncs   = slices.Concat(defaultSync, syncAlways)
	onlyR1      = []variant{{1, false}, {1, true}}
)

const (
	oneQueue   = "count: 1, rate: 4, config: {retention: workqueue}, consumers: [{count: 1}]"
	oneBatcher = "count: 1, rate: 20, size: 4KiB, atomic_batch: 10, consumers: []"
	largeStore = "count: 1, rate: 2, size: 64KiB, consumers: [], "
)

// demandRows must change every field of a workload, with R1 and with R3.
var demandRows = []demandRow{
	{variants: bothSyncs},
	{group: "count: 4, rate: 1000, size: 1KiB, consumers: [{count: 43}]"},
	{group: "count: 20, consumers: [{count: 40}]"},
	{group: "size: 256KiB"},
	{group: "keys: 500, stored: 10GiB"},
	{group: "get_rate: 4, stored: 32MiB, working_set: 4MiB"},
	{server: "memory_limit: 256MiB", group: largeStore + "get_rate: 2, stored: 640MiB"},
	{server: "memory_limit: 256MiB", group: largeStore + "get_rate: 2, stored: 640MiB, working_set: 32MiB"},
	{server: "memory_limit: 256MiB", group: largeStore + "keys: 10000, config: {max_msgs_per_subject: 1}"},
	{group: "erase_rate: 1", variants: bothSyncs},
	{group: "count: 1, rate: 2, erase_rate: 1, config: {max_bytes: 1MiB}"},
	{group: "count: 1, rate: 4, erase_rate: 4, consumers: []"},
	{group: oneBatcher, variants: bothSyncs},
	{group: "atomic_batch: 10"},
	{group: "count: 1, rate: 10, erase_rate: 10, atomic_batch: 10, consumers: []"},

	{group: oneQueue, variants: bothSyncs},
	{group: "config: {retention: workqueue}, consumers: [{count: 1}]"},
	{group: "config: {retention: workqueue}, consumers: [{count: 2, lag: 10m}]", variants: bothSyncs},
	{group: "config: {retention: interest}, consumers: [{count: 4, fanout: 2}]", variants: bothSyncs},
	{group: "keys: 600, config: {max_msgs_per_subject: 1}", variants: bothSyncs},
	{group: "keys: 120, config: {max_msgs_per_subject: 5}"},
	{group: "keys: 500, config: {max_msgs_per_subject: 1000000, max_age: 7d}"},
	{group: "keys: 100, config: {max_msgs_per_subject: 100, max_age: 15m}, consumers: [{count: 2, lag: 10m}]"},
	{group: "config: {max_bytes: 1MiB}"},
	{group: "config: {max_msgs: 1000}"},
	{group: "config: {max_age: 10s}"},
	{group: "config: {persist_mode: async}", variants: onlyR1},
	{group: "config: {compression: s2}", variants: bothSyncs},
	{group: "size: 256KiB, config: {compression: s2, max_bytes: 1GiB}"},

	{group: "consumers: [{count: 100}]"},
	{group: "consumers: [{count: 10, fanout: 5}]"},
	{group: "consumers: [{count: 2, lag: 10m}]"},
	// A reader must leave its block within 30 s. A run otherwise evicts that block, and a server loads it again.
	{group: "rate: 2, size: 8KiB, stored: 10GiB, consumers: [{count: 10, replay_rate: 100}]"},
	{group: "consumers: [{count: 2, config: {ack_policy: none}}]", variants: bothSyncs},
	{group: "consumers: [{count: 2, config: {ack_policy: all}}]"},
	{group: "consumers: [{count: 2, config: {mem_storage: true}}]", variants: bothSyncs},
	{group: "consumers: [{count: 2, config: {num_replicas: 1}}]", variants: bothSyncs},

	{group: "count: 1, rate: 200, size: 1KiB, consumers: []", variants: []variant{{3, true}}, flush: 20 * time.Millisecond},
	{server: "sync_interval: 1s"},
	{server: "cipher: aes", group: "erase_rate: 1"},
	{server: "cipher: chacha", group: oneQueue, variants: syncAlways},
	{server: "cipher: chacha", group: oneBatcher, variants: onlyR1},
	{server: "version: 2.14.11", variants: syncAlways},
	{server: "version: 2.14.11", group: oneBatcher, variants: bothSyncs},
	{server: "version: 2.15.4", group: oneQueue, variants: syncAlways},
	{server: "version: 2.15.4", group: oneBatcher, variants: onlyR1},
	{
		server: "max_concurrent_io: 4, max_file_store: 1TiB, max_file_store_reported: true",
		group:  "config: {duplicate_window: 10s}, not_covered: [stream mirror]",
	},
	{group: "name: events", secondGroup: "name: jobs, size: 512, " + oneQueue},
	{group: "name: origins, consumers: [{count: 10}]", mirrored: true, variants: []variant{{3, false}}},
}

// releases has the linked release of nats-server, and one of each older minor version up to 2.12.
var releases = []string{"", "2.10.29", "2.11.17", "2.12.4"}

// releaseRows cause the operations that differ between releases. Each runs with all releases, on ext4 and on XFS.
var releaseRows = []demandRow{
	{group: "consumers: [{count: 10, fanout: 5}]", variants: []variant{{3, false}}},
	{group: "consumers: [{count: 60}]", variants: []variant{{3, false}}, periodic: true},
	{group: oneQueue, variants: syncAlways},
	{group: "erase_rate: 2", variants: []variant{{1, false}}},
	{group: "keys: 600, config: {max_msgs_per_subject: 1}", variants: []variant{{1, true}}},
}

// rowsOfReleases returns each of releaseRows for each release and file system, unless demandRows covers that.
func rowsOfReleases() (rows []demandRow) {
	for _, version := range releases {
		for _, row := range releaseRows {
			if version != "" {
				row.server = "version: " + version
				rows = append(rows, row)
			}
			row.onXFS = true
			rows = append(rows, row)
		}
	}
	return rows
}

// DemandCase is a workload on which the demand formula, the emulator and real servers must agree.
type DemandCase struct {
	Name     string // its differences from the base workload
	Workload workload.Workload
	// Mirrored reports that the last group of Workload stands for mirrors of the first, and the last consumers of the
	// first for their readers.
	Mirrored bool
	OnXFS    bool // instead of ext4
	Periodic bool // a short run misses many of its writes
	flush    time.Duration
}

// ClientLoad returns the part of the workload that clients cause. Real servers add the mirroring themselves.
func (c DemandCase) ClientLoad() workload.Workload {
	w := c.Workload.Clone()
	if c.Mirrored {
		w.Streams = w.Streams[:1]
		consumers := w.Streams[0].Consumers
		w.Streams[0].Consumers = consumers[:len(consumers)-1]
	}
	return w
}

// Faults returns those of the simulated volume on which c runs.
func (c DemandCase) Faults() []string {
	if c.flush == 0 {
		return nil
	}
	return []string{"flush " + c.flush.String()}
}

// Formula returns the demand on that volume of resolved, which is c.Workload as a run has recorded it.
func (c DemandCase) Formula(resolved workload.Workload) workload.Demand {
	const flushesPerFsync = 2 // ext4 flushes before and after a commit
	return resolved.DemandOn(cmp.Or(flushesPerFsync*c.flush.Seconds(), workload.TypicalFsyncSeconds))
}

// DemandCases returns the cases of lab demand, and of the tests that use its results. The first is the base workload.
func DemandCases() ([]DemandCase, error) {
	var cases []DemandCase
	for _, row := range slices.Concat(demandRows, rowsOfReleases()) {
		if row.variants == nil {
			row.variants = defaultSync
		}
		for _, v := range row.variants {
			w, err := row.workload(v)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", row.name(v), err)
			}
			cases = append(cases, DemandCase{row.name(v), w, row.mirrored, row.onXFS, row.periodic, row.flush})
		}
	}
	return cases, nil
}

func (r demandRow) name(v variant) string {
	name := fmt.Sprintf("R%d", v.replicas)
	if v.syncAlways {
		name += ", sync always"
	}
	for _, change := range []string{r.server, r.group, r.secondGroup} {
		if change != "" {
			name += "; " + change
		}
	}
	if r.mirrored {
		name += "; a mirror of each stream"
	}
	if r.flush > 0 {
		name += "; flushes of " + r.flush.String()
	}
	if r.onXFS {
		name += "; XFS"
	}
	return name
}

func (r demandRow) workload(v variant) (w workload.Workload, err error) {
	if err := decode(baseWorkload, &w); err != nil {
		return w, err
	}
	w.Streams[0].Replicas = v.replicas
	if v.syncAlways {
		w.Server.SyncInterval = workload.SyncAlways
	}
	err = errors.Join(decode(r.server, &w.Server), decode(r.group, &w.Streams[0]))
	if r.secondGroup != "" {
		w.Streams = append(w.Streams, workload.StreamGroup{})
		err = errors.Join(err, decode(r.secondGroup, &w.Streams[1]))
	}
	if r.mirrored {
		mirrors := w.Streams[0]
		mirrors.Name = "mirrors"
		mirrors.Consumers = nil
		w.Streams[0].Consumers = append(w.Streams[0].Consumers, workload.ConsumerGroup{Count: mirrors.Count, Config: workload.Watcher()})
		w.Streams = append(w.Streams, mirrors)
	}
	w.Normalize()
	for _, invalid := range w.Validate() {
		err = errors.Join(err, invalid)
	}
	return w, err
}

// decode sets the fields of target that a YAML mapping without its braces names.
func decode(fields string, target any) error {
	decoder := yaml.NewDecoder(strings.NewReader("{" + fields + "}"))
	decoder.KnownFields(true)
	return decoder.Decode(target)
}

// WriteProfile saves a profile in dir that runs only the workload step of c, and returns its path.
func (c DemandCase) WriteProfile(dir string, duration time.Duration) (string, error) {
	text, err := yaml.Marshal(map[string]any{
		"name": "demand", "workload": c.Workload, "steps": []string{"workload"}, "duration": duration.String(),
	})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "demand.yaml")
	return path, os.WriteFile(path, text, 0o644)
}

// MaxDemandFactor is the largest factor by which two descriptions of a workload's I/O may differ.
const MaxDemandFactor = 1.5

// IO is a demand as the utilizations of a verdict count it: reads and writes together.
type IO struct {
	IOPS       float64
	Throughput float64 // bytes per second
}

// NewIO adds the reads, in requests of workload.RequestSize, to the writes. Throughputs are in bytes per second.
func NewIO(writeIOPS, writeThroughput, readThroughput float64) IO {
	return IO{writeIOPS + readThroughput/workload.RequestSize, writeThroughput + readThroughput}
}

// String returns both rates with their units.
func (io IO) String() string { return fmt.Sprintf("%.1f IOPS, %.2f MB/s", io.IOPS, io.Throughput/1e6) }

// Factor returns the larger of the factors by which the two rates differ from those of other; it is at least 1.
func (io IO) Factor(other IO) float64 { return max(io.Excess(other), other.Excess(io)) }

// Excess returns the larger of the two rates, each as a multiple of that of other. Rates below 5 IOPS or 0.2 MB/s count
// as that much, because the file system's own writes dominate them.
func (io IO) Excess(other IO) float64 {
	ratio := func(a, b, floor float64) float64 { return max(a, floor) / max(b, floor) }
	return max(ratio(io.IOPS, other.IOPS, 5), ratio(io.Throughput, other.Throughput, 0.2e6))
}
