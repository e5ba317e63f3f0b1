package engine

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/units"
	"storebench/probes"
	"storebench/profiles"
	"storebench/profiles/workload"
)

// stepKind is a step that a profile can name.
type stepKind struct {
	name string
	// quick applies to a screening profile, and soak to one that repeats its rounds for hours.
	// Both default to full.
	full, quick, soak rounds
	setup             time.Duration // see runner.Step
	// only, if set, restricts the step to some workloads. It then adds to the duration of its profile.
	only  func(workload.Workload) bool
	probe func(Request) probes.Probe
}

// rounds says how often and how long a step measures, before that is scaled to the duration of the run.
type rounds struct {
	count            int
	duration, warmup time.Duration
}

const ms = time.Millisecond

// stepKinds has every step of check and plan.
var stepKinds = []stepKind{
	{name: "canary", probe: func(Request) probes.Probe { return &probes.Canary{} }},
	{
		name: "fsync", probe: fsyncProbe,
		full: rounds{5, 1200 * ms, 50 * ms}, quick: rounds{3, 700 * ms, 50 * ms},
		soak: rounds{60, 10 * time.Second, 50 * ms},
	},
	{
		name: "dir-sync", probe: func(Request) probes.Probe { return &probes.DirSync{} },
		full: rounds{1, 200 * ms, 0}, quick: rounds{1, 100 * ms, 0},
	},
	{
		name: "write-iops", probe: func(Request) probes.Probe { return &probes.WriteIOPS{} },
		full: rounds{5, 400 * ms, 150 * ms}, quick: rounds{3, 400 * ms, 150 * ms},
	},
	{
		name: "throughput", probe: func(Request) probes.Probe { return &probes.Throughput{} },
		full: rounds{5, time.Second, 0}, quick: rounds{3, 500 * ms, 250 * ms}, setup: 200 * ms,
	},
	{
		name: "last-checksum", probe: lastChecksumProbe,
		full: rounds{1, 3 * time.Second, 0}, soak: rounds{6, time.Second, 0},
	},
	{
		name: "write-full-state", probe: writeFullStateProbe,
		full: rounds{1, 400 * ms, 0}, quick: rounds{1, 200 * ms, 0}, soak: rounds{6, 400 * ms, 0},
	},
	{name: "write-full-state-stall", probe: stallProbe, full: rounds{3, 700 * ms, 0}},
	{
		name: "workload", probe: func(r Request) probes.Probe { return &probes.Workload{Emulation: emulationOf(r)} },
		full: rounds{1, 40 * time.Second, 0}, quick: rounds{1, 8 * time.Second, 0},
		soak: rounds{60, 45 * time.Second, 0}, setup: 2 * time.Second,
	},
	{
		name: "failover", probe: func(r Request) probes.Probe { return &probes.Failover{Emulation: emulationOf(r)} },
		full: rounds{1, time.Second, 0}, soak: rounds{6, time.Second, 0}, setup: 2 * time.Second,
	},
	{
		// Its samples take as long as they do.
		name: "startup", probe: startupProbe,
		full: rounds{1, ms, 0}, setup: 3 * time.Second,
	},
	{
		name: "cluster", probe: clusterProbe,
		full: rounds{1, 4 * time.Second, 300 * ms}, quick: rounds{1, 3 * time.Second, 300 * ms}, setup: clusterSetup,
	},
	{
		// The cluster of a profile that needs one only where real servers decide the rate.
		name: "publish-rate", probe: clusterProbe, only: workload.Workload.WaitsForFsync,
		full: rounds{1, 3 * time.Second, 300 * ms}, setup: clusterSetup,
	},
	// A catch-up takes as long as it does. Its stream shrinks until it is expected to fit the round.
	{name: "catchup", probe: catchupProbe, full: rounds{3, 95 * time.Second, 500 * ms}, setup: clusterSetup},
}

// clusterSetup is the time to form a cluster and create its streams on a healthy volume.
const clusterSetup = 2500 * ms

// StepNames returns the names of the steps that a profile can have.
func StepNames() (names []string) {
	for _, k := range stepKinds {
		names = append(names, k.name)
	}
	return names
}

// indexOfName finds a step or a probe. It ignores case, dashes and underscores, so that the name of a
// metric or of a function of nats-server, such as WriteFullState, also matches.
func indexOfName(names []string, name string) int {
	fold := strings.NewReplacer("-", "", "_", "", " ", "")
	return slices.IndexFunc(names, func(known string) bool {
		return strings.EqualFold(fold.Replace(known), fold.Replace(name))
	})
}

// step returns the step for a request, with the unscaled rounds of its profile.
func (k stepKind) step(req Request) runner.Step {
	r := k.full
	if req.Profile.Soak {
		r = cmp.Or(k.soak, r)
	} else if profiles.Screening(req.Profile.Duration) {
		r = cmp.Or(k.quick, r)
	}
	return runner.Step{
		Name: k.name, Probe: k.probe(req), Rounds: r.count, Duration: r.duration, Warmup: r.warmup, Setup: k.setup,
		Shrink: true,
	}
}

// The fsyncs per second of each writer, and the most of all writers together beside live data. A soak uses
// few, so that it is the workload that spends the volume's burst credit.
const fsyncRate, soakFsyncRate, maxLiveFsyncRate = 200, 20, 100

func fsyncProbe(req Request) probes.Probe {
	p := &probes.Fsync{Size: probes.SmallWrite, Concurrency: req.concurrency(), Rate: fsyncRate}
	if req.Profile.Soak {
		p.Rate = soakFsyncRate
	}
	if p.Rate *= float64(p.Concurrency); req.AllowLive {
		p.Rate = min(p.Rate, maxLiveFsyncRate)
	}
	return p
}

// lastChecksumProbe always encrypts: without a cipher, lastChecksum reads only 8 bytes.
func lastChecksumProbe(req Request) probes.Probe {
	w := req.Profile.Workload
	w.Server.Cipher = cmp.Or(w.Server.Cipher, workload.CipherChaCha)
	return &probes.LastChecksum{Server: w.Server, Concurrency: req.concurrency(), BlockSize: probes.LargestBlockSize(w)}
}

// stateMessageSize is the largest size of the messages in the stores whose state files are timed.
const stateMessageSize = 1 << 10

func writeFullStateProbe(req Request) probes.Probe {
	stores := probes.Stores{Server: req.Profile.Workload.Server, Streams: req.concurrency(), Size: stateMessageSize}
	return &probes.WriteFullState{Stores: stores, Subjects: probes.MostSubjects(req.Profile.Workload)}
}

// stallProbe does not encrypt, so that the state file is as small as the one in the outage.
func stallProbe(req Request) probes.Probe {
	w := req.Profile.Workload
	stores := probes.Stores{Server: w.Server, Streams: min(w.StreamCount(), 4), Size: stateMessageSize}
	stores.Server.Cipher = ""
	return &probes.WriteFullStateStall{Stores: stores}
}

func emulationOf(req Request) probes.Emulation {
	return probes.Emulation{Workload: req.Profile.Workload.Clone(), BesideLiveData: req.AllowLive}
}

func startupProbe(req Request) probes.Probe {
	return &probes.Startup{Workload: req.Profile.Workload.Clone()}
}

// clusterProbe keeps the streams small, because two of its servers store in memory.
func clusterProbe(req Request) probes.Probe {
	return &probes.Cluster{Workload: req.Profile.Workload.Clone(), MaxStored: 32 << 20, Maintenance: true}
}

// outageStreamSize is that of the stream whose catch-up took 77 GB of memory.
const outageStreamSize units.Size = 9e9

func catchupProbe(req Request) probes.Probe {
	w := req.Profile.Workload.Clone()
	return &probes.Catchup{Workload: w, StreamSize: cmp.Or(w.Stored(), outageStreamSize)}
}
