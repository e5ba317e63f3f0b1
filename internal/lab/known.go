//go:build linux

package main

import "slices"

// knownWrongPrediction is a wrong prediction that does not fail its experiment. The case still fails with any other
// grade, or an error.
type knownWrongPrediction struct {
	experiment string
	name       string // of the case, as --list prints it
	grade      grade
	reason     string
}

// gp3Prefix is the part of a setup's name that the volumes of gp3With share.
const gp3Prefix = "iops 3000 per 256KiB, flush 1ms, bandwidth "

// The reasons that several wrong predictions share.
const (
	fsyncTailReason = "The fsync p99 was once 11 to 16 ms against a threshold of 10 ms. Three more runs passed."
	syncReason      = "The periodic sync takes over 4 s. It blocks a stream only if it meets a state write, " +
		"which a real run of a few minutes rarely has."
	waitReason    = "The model has the wait behind the worst burst of writeback. Real pauses took up to half of it."
	controlReason = "With two CPUs, acks take over 1 s on unthrottled volumes too."

	stealReason = "The fsync p99 exceeded 10 ms while the hypervisor took 10% to 35% of the CPU time."

	worstPlacementReason = "The model has the most streams of each group that a server can get, and a margin. A real server has fewer."

	twoSnapshotsReason = "Without a slow operation in the logs, two snapshots decide. " +
		"They can fall between a server's waits for its disk."
)

// knownWrongPredictions has the wrong predictions of published runs. A reason says why each remains.
var knownWrongPredictions = []knownWrongPrediction{
	{"verdicts", "flush 15 ms, 2 CPU burners, sync always", undecided,
		"On saturated CPUs, check blames the device only if its requests take 20 ms. These take 16 ms."},
	{"verdicts", "5 MB/s behind a 500 MB cache", undecided,
		"If the cache runs out during the throughput step, that step times out. One of four runs did."},
	{"verdicts", "healthy, 2 CPU burners", needlessWarning,
		"CPU contention can raise the fsync latency by a few ms. check warns of that, but does not blame the volume."},
	{"verdicts", "500 IOPS", needlessWarning,
		"The workload uses 93% of the IOPS, which is too close to call. The fsync p99 also exceeds 10 ms in about half of the runs."},
	{"verdicts", "flush 1 ms, sync always", needlessWarning, fsyncTailReason},
	{"verdicts", "read 25 ms", needlessWarning, fsyncTailReason},
	{"verdicts", "gp3, btrfs", needlessWarning, stealReason},
	{"verdicts", "gp3, quota of 1 CPU", needlessWarning, stealReason},

	{"calibration", "ext4, " + gp3Prefix + "125MB/s: 1 × stream, R1, 1 consumers, 167 msg/s of 128KiB",
		falseFail, syncReason},
	{"calibration", "xfs, " + gp3Prefix + "125MB/s, short queue: 1 × stream, R1, 1 consumers, 334 msg/s of 128KiB",
		falseFail, syncReason},
	{"calibration", "ext4, " + gp3Prefix + "125MB/s, short queue: 4 × stream, R1, 4 consumers, 333 msg/s of 128KiB",
		falseFail, syncReason},
	{"calibration", "ext4, " + gp3Prefix + "125MB/s: 1 × stream, 1 consumers, 166 msg/s of 128KiB",
		falseFail, syncReason},
	{"calibration", "ext4, " + gp3Prefix + "125MB/s, short queue: 4 × stream, 68 msg/s of 512KiB",
		falseFail, syncReason},
	{"calibration", "xfs, " + gp3Prefix + "125MB/s, short queue: 4 × stream, 77 msg/s of 512KiB",
		falseFail, syncReason},
	{"calibration", "ext4, " + gp3Prefix + "125MB/s: 8 × stream, R1, 8 consumers, 428 msg/s of 128KiB", falseFail,
		"These streams sustain 90% of the throughput. The threshold is 80%, because random reads time out near it."},
	{"calibration", "xfs, bandwidth 24MB/s, short queue: 2 × stream, R1, 2 consumers, 18 msg/s of 512KiB, encrypted",
		falseFail, "The utilization of the throughput is 80.1% against a threshold of 80%."},
	{"calibration", "ext4, bandwidth 12MB/s: 4 × stream, R1, 20 msg/s of 128KiB", falseFail, waitReason},
	{"calibration", "ext4, bandwidth 12MB/s: 19 × stream, R1, 20 msg/s of 128KiB", falseFail, waitReason},
	{"calibration", "ext4, flush 15ms: 4 × stream, 43 consumers, 200 msg/s of 1KiB, sync always", falseFail,
		"The p99 of block writes is 598 ms. Real acks took 1.7 s, but over 2 s on other volumes with 300 ms."},
	{"calibration", "ext4, flush 2ms: 1 × stream, R1, 180 msg/s of 1KiB, sync always", falseFail,
		"The stream is 88% busy and keeps up. The threshold is 85%, because erasing deletes fall behind at 90%."},
	{"calibration", "ext4, " + gp3Prefix + "125MB/s: 32 × stream, 32 consumers, 128 msg/s of 128KiB",
		discarded, controlReason},
	{"calibration", "ext4, " + gp3Prefix + "250MB/s, short queue: 16 × stream, 16 consumers, 170 msg/s of 128KiB",
		discarded, controlReason},

	{"recheck", "18: xfs, bandwidth 24MB/s, short queue: 2 × stream, R1, 2 consumers, 18 msg/s of 512KiB, encrypted",
		falseFail, syncReason},
	{"recheck", "26: xfs, " + gp3Prefix + "150MB/s: 14 × stream, R1, 14 consumers, 209 msg/s of 256KiB", undecided,
		"The load uses 75% of the throughput, and 81% at the low end of its rates. The threshold is 80%."},
	{"recheck", "27: btrfs, " + gp3Prefix + "150MB/s: 31 × stream, R1, 31 consumers, 208 msg/s of 256KiB", falseFail,
		"The load uses 77% of the throughput, and its block writes and periodic sync are near their failure thresholds."},

	{"cells", "7: btrfs, " + gp3Prefix + "175MB/s, no writeback throttling: 5 × stream, 5 consumers, 37 msg/s of 512KiB",
		discarded, controlReason},

	{"cluster", "2: bandwidth 38MB/s --kind stream --rate 162 --size 8KiB --streams 3 --consumers 3", undecided,
		"The slowest block write varies: 0.2 and 1.0 s in two checks. The check can thus warn while a higher load passes."},

	{"random-reads", "fixed: kv, 35 msg/s, 0 gets/s, 200000 of 8KiB, R1, memory 1GiB, 125 MB/s", falseFail,
		"At a utilization of 89%, the server only just keeps up. Of three runs, one had acks within 2 s, and one had timeouts."},
	{"random-reads", "edge 5: kv, 16 msg/s, 9 gets/s, 1538061 of 512B, R1, memory 512MiB, 125 MB/s", falseFail,
		"The model reads a fifth more than this server, so the utilization is 85%. Other buckets read as much as it has."},

	{"doctor", "slow-one", undecided, twoSnapshotsReason},
	{"doctor", "slow-all", undecided, twoSnapshotsReason},
	{"doctor", "cpu-quota", undecided,
		"The monitoring ports do not show a quota, so doctor needs slow responses. One of 23 samples gave no cause."},

	{"placement", "even-r1", pessimistic, worstPlacementReason},
	{"placement", "even-r1 created slowly", pessimistic, worstPlacementReason},
	{"placement", "mixed", pessimistic, worstPlacementReason},
	{"placement", "even-r3", pessimistic, worstPlacementReason},
	{"placement", "lagging", pessimistic, worstPlacementReason},
	{"placement", "one-large", pessimistic, worstPlacementReason},
	{"placement", "uneven", pessimistic, worstPlacementReason},

	{"throughput", "ext4, flush 10ms, bandwidth 125MB/s", pessimistic,
		"check syncs its writes and fio does not, which costs 12% with slow flushes."},
	{"throughput", "ext4, iops 150 per 256KiB, data=journal", pessimistic,
		"The reference for writes is half of the device's limit. The journal's commits take another 14%."},
}

// knownReason returns the reason for which a list has a wrong prediction of a case. It has none for a wrong result,
// whatever it lists.
func knownReason(list []knownWrongPrediction, experiment, name string, g grade) (reason string, known bool) {
	i := slices.IndexFunc(list, func(k knownWrongPrediction) bool {
		return k.experiment == experiment && k.name == name && k.grade == g
	})
	if i < 0 || g == wrong {
		return "", false
	}
	return list[i].reason, true
}
