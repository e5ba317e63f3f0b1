package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/probes"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/suggest"
)

// stepKind is a step that a profile can name.
type stepKind struct {
	name string
	// full has the rounds of an ordinary profile, quick those of a short one (see profiles.Screening), and soak
	// those of one hour of a soak (see runner.Runner.Soak). quick and soak default to full.
	full, quick, soak rounds
	setup             time.Duration // see runner.ProbeStep
	// final marks a step that measures a capacity. A soak runs it only once, at its end; see runner.ProbeStep.
	final bool
	// saturates marks a step that measures the IOPS or the throughput; see runner.ProbeStep.
	saturates bool
	// appliesTo, if set, restricts the step to some workloads. The step's time then adds to the profile's
	// duration.
	appliesTo func(workload.Workload) bool
	probe     func(Request) probes.Probe
}

// rounds is how often and how long a step measures, before that is scaled to the duration of the run.
type rounds struct {
	count            int
	duration, warmup time.Duration
}

const ms = time.Millisecond

// stepKinds has every step of check and plan. Rounds are written as {count, duration, warm-up}.
var stepKinds = []stepKind{
	{name: "canary", probe: func(Request) probes.Probe { return &probes.Canary{} }},
	{
		name: "fsync", probe: fsyncProbe,
		full: rounds{3, 600 * ms, 50 * ms}, soak: rounds{60, 10 * time.Second, 50 * ms},
	},
	{
		name: "dir-sync", probe: func(Request) probes.Probe { return &probes.DirSync{} },
		full: rounds{1, 200 * ms, 0}, quick: rounds{1, 100 * ms, 0}, soak: rounds{1, time.Second, 0},
	},
	{
		name: "write-iops", probe: func(Request) probes.Probe { return &probes.WriteIOPS{} },
		full: rounds{1, saturationTime, 100 * ms}, setup: 250 * ms, final: true, saturates: true,
	},
	{
		name: "throughput", probe: func(Request) probes.Probe { return &probes.Throughput{} },
		full:  rounds{1, 2 * saturationTime, 0}, // for the writes and the reads
		setup: 200 * ms, final: true, saturates: true,
	},
	{
		name: "last-checksum", probe: lastChecksumProbe,
		full: rounds{1, 2 * time.Second, 0}, soak: rounds{6, 3 * time.Second, 0},
	},
	{
		name: "write-full-state", probe: writeFullStateProbe,
		full: rounds{1, 400 * ms, 0}, quick: rounds{1, 200 * ms, 0}, soak: rounds{6, 400 * ms, 0},
	},
	{name: "write-full-state-stall", probe: stallProbe, full: rounds{3, 700 * ms, 0}},
	{
		name: "workload", probe: func(r Request) probes.Probe { return &probes.Workload{Emulation: emulationOf(r)} },
		full: rounds{1, 33 * time.Second, 0}, quick: rounds{1, 8 * time.Second, 0},
		soak: rounds{60, 45 * time.Second, 0}, setup: emulationSetup,
	},
	{
		// Outside a soak, the step workload runs this one at its end; see joinFailover.
		name: "failover", probe: failoverProbe,
		full: rounds{1, time.Second, 0}, soak: rounds{6, time.Second, 0}, setup: emulationSetup,
	},
	{
		// The probe does a fixed amount of work, so the duration of its round is only nominal.
		name: "startup", probe: startupProbe,
		full: rounds{1, ms, 0}, setup: 3 * time.Second,
	},
	{
		name: "cluster", probe: clusterProbe, final: true,
		full: rounds{1, 4 * time.Second, 300 * ms}, quick: rounds{1, 3 * time.Second, 300 * ms}, setup: clusterSetup,
	},
	{
		// This replaces the cluster step in a profile that runs real servers only if messages wait for
		// fsyncs.
		name: "publish-rate", probe: clusterProbe, final: true, appliesTo: workload.Workload.WaitsForFsync,
		full: rounds{1, 3 * time.Second, 300 * ms}, setup: clusterSetup,
	},
	// A catch-up runs to its end. Its streams are shrunk until the catch-up is expected to fit the round. It has only
	// one round, because one catch-up at full size can pass its thresholds, and three smaller ones cannot.
	{name: "catchup", probe: catchupProbe, full: rounds{1, 285 * time.Second, 0}, setup: clusterSetup},
}

// saturationTime is the least time for which a rate is measured.
const saturationTime = 3 * time.Second

// emulationSetup is the time to create and fill the stores of a workload on a healthy volume.
const emulationSetup = 2 * time.Second

// clusterSetup is the time to form a cluster and create its streams on a healthy volume.
const clusterSetup = 2500 * ms

// StepNames returns the names of the steps that a profile can have.
func StepNames() (names []string) {
	for _, k := range stepKinds {
		names = append(names, k.name)
	}
	return names
}

// findStepKind returns the step with exactly the given name.
func findStepKind(name string) (stepKind, error) {
	names := StepNames()
	i := slices.Index(names, name)
	if i < 0 {
		return stepKind{}, fmt.Errorf("unknown step %q%s; expected one of %s",
			name, suggest.Hint(name, names), strings.Join(names, ", "))
	}
	return stepKinds[i], nil
}

// indexOfName returns the index of a step or a probe in names, or -1. It ignores case, dashes, underscores
// and spaces, so that the name of a metric or of a function of nats-server, such as WriteFullState, also
// matches.
func indexOfName(names []string, name string) int {
	fold := strings.NewReplacer("-", "", "_", "", " ", "")
	return slices.IndexFunc(names, func(known string) bool {
		return strings.EqualFold(fold.Replace(known), fold.Replace(name))
	})
}

// step returns the step for a request, with the unscaled rounds of its profile.
func (k stepKind) step(req Request) runner.ProbeStep {
	r := k.full
	if req.Profile.Soak {
		r = cmp.Or(k.soak, r)
	} else if profiles.Screening(req.Profile.Duration) {
		r = cmp.Or(k.quick, r)
	}
	return runner.ProbeStep{
		Name: k.name, Probe: k.probe(req), Rounds: r.count, Duration: r.duration, Warmup: r.warmup, Setup: k.setup,
		Shrink: true, Final: k.final && req.Profile.Soak && slices.Contains(req.Profile.Steps, "workload"),
		Saturates: k.saturates,
	}
}

// Rates of the fsync step, in fsyncs per second.
const (
	// fsyncRate is the rate of each writer.
	fsyncRate = 200
	// soakFsyncRate replaces fsyncRate in a soak. It is low, so that the workload spends the volume's burst
	// credit rather than this step.
	soakFsyncRate = 20
	// maxLiveFsyncRate limits all writers together beside live data.
	maxLiveFsyncRate = 100
)

func fsyncProbe(req Request) probes.Probe {
	p := &probes.Fsync{Size: probes.SmallWrite, Concurrency: req.concurrency(), Rate: fsyncRate}
	if req.Profile.Soak {
		p.Rate = soakFsyncRate
	}
	p.Rate *= float64(p.Concurrency)
	if req.AllowLive {
		p.Rate = min(p.Rate, maxLiveFsyncRate)
	}
	return p
}

// lastChecksumProbe returns a probe that encrypts even if the workload does not: without a cipher,
// lastChecksum reads only 8 bytes.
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

// maxStallStreams limits the stores of the write-full-state-stall step.
const maxStallStreams = 4

// stallProbe returns the probe of the write-full-state-stall step. The probe does not encrypt, so that the
// state file is as small as in the outage that the step reproduces.
func stallProbe(req Request) probes.Probe {
	w := req.Profile.Workload
	stores := probes.Stores{Server: w.Server, Streams: min(w.StreamCount(), maxStallStreams), Size: stateMessageSize}
	stores.Server.Cipher = ""
	return &probes.WriteFullStateStall{Stores: stores}
}

func emulationOf(req Request) probes.Emulation {
	return probes.Emulation{Workload: req.Profile.Workload.Clone(), BesideLiveData: req.AllowLive}
}

func failoverProbe(req Request) probes.Probe {
	p := &probes.Failover{Emulation: emulationOf(req)}
	p.CatchupVolumes = max(1, len(req.Volumes))
	return p
}

func startupProbe(req Request) probes.Probe {
	return &probes.Startup{Workload: req.Profile.Workload.Clone()}
}

// clusterProbe returns a probe that runs the workload on three real servers. Its streams are kept small,
// because two of the servers store in memory.
func clusterProbe(req Request) probes.Probe {
	return &probes.RealCluster{Workload: req.Profile.Workload.Clone(), MaxStored: 32 << 20, Maintenance: true}
}

func catchupProbe(req Request) probes.Probe {
	return &probes.Catchup{Workload: req.Profile.Workload.Clone(), DefaultStored: workload.OutageStored}
}
