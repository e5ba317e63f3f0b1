package capacity

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// Margin is the factor on every required rate that allows for the error of the demand formula.
const Margin = 1.25

// The space that a new file system does not offer to an unprivileged user, at the defaults of
// mkfs.ext4 and mkfs.xfs: a share for reserved blocks (5%) and inode tables, and a journal.
const (
	FileSystemShare = 0.08
	JournalSize     = 64 << 20
	bytesPerInode   = 16 << 10 // ext4
)

// fsyncWrites is the device writes of one fsync on ext4, and fsyncBytes their size: the data and a journal commit.
const fsyncWrites, fsyncBytes = 3, 24 << 10

// The bytes per second that a starting server processes if the volume is no limit. Three runs each on two
// virtual CPUs gave 381 to 797 MB/s, and 85 to 103 MB/s with encryption.
const plainRecoverySpeed, encryptedRecoverySpeed = 600e6, 100e6

// Requirements is what a workload needs from a volume: with less, check fails or finds it short of capacity. It
// comes from the demand formula and the thresholds of a profile, and involves no measurement.
type Requirements struct {
	IOPS       Requirement `json:"iops"`
	Throughput Requirement `json:"throughput"`    // bytes per second
	Size       Requirement `json:"size,omitzero"` // bytes; zero if the size of the store is unknown
	// FsyncLatency is a maximum, in seconds. It is zero unless messages wait for fsyncs.
	FsyncLatency Requirement `json:"fsync_latency,omitzero"`
	// Startup and CrashRecovery are the times to expect with IOPS and Throughput. The latter is zero if the size of
	// the store is unknown.
	Startup       StartupTime `json:"startup"`
	CrashRecovery StartupTime `json:"crash_recovery,omitzero"`
	// Memory is the alternative to the throughput for random reads: the bytes with which a server has none. It is zero
	// if there are none, or if the size of a working set is unknown.
	Memory float64 `json:"memory_to_cache_bytes,omitempty"`
	// Warmup is that to expect with Throughput. It is zero without gets and KV puts.
	Warmup      workload.Warmup `json:"warmup,omitzero"`
	VolumeTypes []VolumeType    `json:"volume_types"`
}

// StartupTime is the time of a start-up, and the part of it that a faster volume does not shorten.
type StartupTime struct {
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpu_seconds"`
	// Exceeds is the bound of a threshold that the time does not meet, in seconds, or 0.
	Exceeds float64 `json:"exceeds_seconds,omitempty"`
}

// Requirement is the strictest of the needs for one quantity.
type Requirement struct {
	Required  float64 `json:"required"`
	DecidedBy Purpose `json:"decided_by"`
	Needs     []Need  `json:"needs"`
}

// Need is how much of a quantity one purpose takes.
type Need struct {
	Purpose Purpose `json:"purpose"`
	// Demand is what the workload itself causes, if the need derives from that.
	Demand   float64 `json:"demand,omitempty"`
	Required float64 `json:"required"`
	// Threshold is the text of the threshold that decides Required, if one does.
	Threshold string `json:"threshold,omitempty"`
}

// Purpose is what a need is for.
type Purpose string

// The purposes.
const (
	ForSteadyLoad    Purpose = "steady_load"
	ForPublishRate   Purpose = "publish_rate" // the higher rate that check requires with sync always
	ForElection      Purpose = "election"
	ForFsync         Purpose = "fsync"
	ForThroughput    Purpose = "throughput" // the operations that the required throughput takes
	ForStartup       Purpose = "startup"
	ForCrashRecovery Purpose = "crash_recovery"
	ForBlockLoad     Purpose = "block_load"   // of a cold block, for which publishes wait
	ForRandomReads   Purpose = "random_reads" // the steady load with those of gets and KV puts
	ForWarmup        Purpose = "warmup"
	ForStore         Purpose = "store"
	ForReservation   Purpose = "reservation" // of max_bytes, where that exceeds the store
)

// VolumeType is the smallest volume of a vendor's type that meets the requirements, by its published limits.
type VolumeType struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Tier  string `json:"tier,omitempty"` // the vendor's name for the size, such as P10
	// These report whether IOPS and Throughput must be ordered. Otherwise they come with the volume.
	OrderIOPS       bool    `json:"order_iops,omitempty"`
	OrderThroughput bool    `json:"order_throughput,omitempty"`
	Size            int64   `json:"size,omitempty"`
	IOPS            float64 `json:"iops,omitempty"`
	// Throughput is in bytes per second. The vendor states it in multiples of ThroughputUnit.
	Throughput     float64      `json:"throughput,omitempty"`
	ThroughputUnit measure.Size `json:"throughput_unit"`
	// BurstIOPS and BurstThroughput are set if the volume relies on its burst credit.
	BurstIOPS       float64 `json:"burst_iops,omitempty"`
	BurstThroughput float64 `json:"burst_throughput,omitempty"`
	// Rejected is set if no size suffices.
	Rejected *Shortfall `json:"rejected,omitempty"`
}

// Shortfall is the most that a volume type offers of a quantity, and what is required.
type Shortfall struct {
	Quantity string  `json:"quantity"` // iops, throughput, size or fsync_latency
	Offered  float64 `json:"offered"`
	Required float64 `json:"required"`
}

// VolumeSize returns the size of the smallest new volume that holds the store of w, or 0 if the size of that is
// unknown.
func VolumeSize(w workload.Workload) float64 {
	space := w.Demand().Space
	if space == 0 {
		return 0
	}
	return (space + JournalSize) / (1 - FileSystemShare)
}

// ScratchSize returns the size of the smallest new volume that holds the bytes and files of a run
// besides its free-space reserve. As in the runner, the reserve is a size or else a fraction of the volume.
func ScratchSize(bytes, files, reserveBytes int64, reserveFraction float64) (float64, error) {
	usable := 1 - FileSystemShare
	if reserveBytes == 0 {
		usable -= reserveFraction
	}
	if usable <= 0 {
		return 0, errors.New("--min-free leaves no space on a new volume")
	}
	return max(float64(bytes+reserveBytes+JournalSize), float64(files)*bytesPerInode) / usable, nil
}

// Require returns what w needs to pass the thresholds that apply to it.
func Require(w workload.Workload, thresholds []profiles.Threshold) Requirements {
	s := sizing{w, thresholds, w.Demand()}
	r := Requirements{Throughput: s.throughput(), Size: s.size(), FsyncLatency: s.fsyncLatency()}
	r.IOPS = s.iops(r.Throughput.Required)
	if r.Startup = s.startup(r, measure.Startup, s.demand.StartupReads); s.demand.RecoveryReads > 0 {
		r.CrashRecovery = s.startup(r, measure.CrashRecovery, max(s.demand.RecoveryReads, s.demand.StartupReads))
	}
	r.Memory = s.memory()
	if w.HasRandomReads() {
		r.Warmup = w.Warmup(workload.ReadCapacity{Volume: r.Throughput.Required - s.sequentialLoad()})
	}

	// The other purposes are short, so they may use burst credits.
	need := volumetype.Need{FsyncLatency: r.FsyncLatency.Required}
	need.Sustained.Writes = r.IOPS.Of(ForSteadyLoad)
	need.Sustained.Bytes = max(r.Throughput.Of(ForSteadyLoad), r.Throughput.Of(ForRandomReads),
		r.Throughput.Of(ForStartup), r.Throughput.Of(ForCrashRecovery))
	need.WorstMinute = volumetype.Load{Writes: r.IOPS.Required, Bytes: r.Throughput.Required}
	for _, t := range volumetype.All() {
		v := orderVolume(t, need, r)
		// The baseline of a type comes right before it, and provisioning adds nothing to one that suffices.
		last := len(r.VolumeTypes) - 1
		if last < 0 || t.Name != r.VolumeTypes[last].Name+"-provisioned" || r.VolumeTypes[last].Rejected != nil {
			r.VolumeTypes = append(r.VolumeTypes, v)
		}
	}
	return r
}

// orderVolume returns the smallest volume of type t that meets need and the size of r.
func orderVolume(t volumetype.Type, need volumetype.Need, r Requirements) VolumeType {
	order, short := t.Order(need, int64(r.Size.Required))
	v := VolumeType{
		Name: t.Name, Title: t.Title, Tier: order.Limits.Name, ThroughputUnit: t.ThroughputUnit,
		OrderIOPS: t.Provisioned != nil, OrderThroughput: slices.Contains(t.Provisioned, volumetype.Throughput),
		Size: order.Size, IOPS: order.Limits.Writes.Sustained, Throughput: order.Limits.Throughput.Sustained,
	}
	if short != nil {
		v.Rejected = &Shortfall{string(short.Quantity), short.Offered, short.Required}
	}
	if v.IOPS < r.IOPS.Required {
		v.BurstIOPS = order.Limits.Writes.OneMinuteRate()
	}
	if v.Throughput < r.Throughput.Required {
		v.BurstThroughput = order.Limits.Throughput.OneMinuteRate()
	}
	return v
}

// Of returns what a purpose requires, or 0.
func (r Requirement) Of(purpose Purpose) float64 {
	for _, n := range r.Needs {
		if n.Purpose == purpose {
			return n.Required
		}
	}
	return 0
}

// largest returns the requirement that covers all needs, and omits those that require nothing.
func largest(needs ...Need) Requirement {
	needs = slices.DeleteFunc(needs, func(n Need) bool { return n.Required == 0 })
	if len(needs) == 0 {
		return Requirement{}
	}
	decides := slices.MaxFunc(needs, func(a, b Need) int { return cmp.Compare(a.Required, b.Required) })
	return Requirement{decides.Required, decides.Purpose, needs}
}

// sizing derives needs from a workload and its thresholds.
type sizing struct {
	workload   workload.Workload
	thresholds []profiles.Threshold
	demand     workload.Demand
}

// need returns the need of the thresholds with the given ID. rate returns the rate at which a volume
// just meets a bound, which is absolute.
func (s sizing) need(purpose Purpose, demand float64, id string, rate func(bound float64) float64) Need {
	n := Need{Purpose: purpose, Demand: demand}
	for _, t := range s.thresholds {
		if t.ID() != id || t.Value == 0 {
			continue
		}
		if required := withMargin(rate(t.Absolute(s.workload.Rate()).Value)); required > n.Required {
			n.Required, n.Threshold = required, t.String()
		}
	}
	return n
}

// steady returns the need to keep up with a demand.
func steady(demand float64) Need {
	return Need{Purpose: ForSteadyLoad, Demand: demand, Required: withMargin(demand)}
}

// share returns the need of a demand that may use a share of the volume, or all of it if no threshold bounds that.
func (s sizing) share(demand float64, metric measure.Metric) Need {
	n := s.need(ForSteadyLoad, demand, string(metric), func(share float64) float64 { return demand / share })
	if n.Required == 0 {
		return steady(demand)
	}
	return n
}

// withMargin adds the margin to x, and rounds up to the three digits that reports print.
func withMargin(x float64) float64 {
	if x <= 0 {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(Margin*x))-2)
	return math.Ceil(Margin*x/unit) * unit
}

// underLoad returns the rate that completes an amount of work in time, besides a steady load.
func underLoad(load, work float64) func(seconds float64) float64 {
	return func(seconds float64) float64 {
		if work == 0 {
			return 0
		}
		return load + work/seconds
	}
}

// blockLoad returns the need to read a cold block, which is so much work, while writes wait. If the streams do that
// all the time, it delays more than 1% of the writes.
func (s sizing) blockLoad(load, work float64) Need {
	n := s.need(ForBlockLoad, load, "block_write.max", underLoad(load, work))
	often := s.need(ForBlockLoad, load, "block_write.p99", underLoad(load, work))
	if s.demand.ReadThroughput > 0 && often.Required > n.Required {
		return often
	}
	return n
}

// atRate returns the workload with its total rate changed, and nothing else.
func (s sizing) atRate(rate float64) workload.Workload {
	w := s.workload.Clone()
	for i := range w.Streams {
		w.Streams[i].Rate *= rate / s.workload.Rate()
	}
	return w
}

func (s sizing) iops(throughput float64) Requirement {
	load := s.demand.WriteIOPS + s.demand.ReadIOPS
	atRate := func(rate float64) float64 { return s.atRate(rate).Demand().WriteIOPS }
	// On a volume with one queue, operations have only the time that the transfer of their bytes leaves.
	spare := throughput - s.demand.WriteThroughput - s.demand.ReadThroughput
	left := func(seconds, bytes float64) float64 { return max(seconds-bytes/spare, seconds/5) }
	startup := func(bound float64) float64 { return s.demand.StartupOperations / left(bound, s.demand.StartupReads) }
	fsync := func(bound float64) float64 { return fsyncWrites / left(bound/Margin, fsyncBytes) }
	needs := []Need{
		s.share(load, measure.IOPSShare),
		s.need(ForPublishRate, load, "publish_rate", atRate),
		s.need(ForElection, load, "election.max", underLoad(load, s.demand.ElectionWrites)),
		s.need(ForStartup, 0, "startup", startup),
		s.blockLoad(load, s.demand.BlockLoad/workload.RequestSize),
		s.need(ForFsync, 0, s.fsyncStatistic(), fsync),
		{Purpose: ForThroughput, Required: throughput / workload.RequestSize},
	}
	for i := range needs {
		needs[i].Required = math.Ceil(needs[i].Required)
	}
	return largest(needs...)
}

func (s sizing) throughput() Requirement {
	load := s.demand.WriteThroughput + s.demand.ReadThroughput
	return largest(
		s.share(s.sequentialLoad(), measure.ThroughputShare),
		s.randomReads(load),
		s.need(ForWarmup, 0, string(measure.WarmupWait), s.toWarmUpIn),
		s.blockLoad(load, s.demand.BlockLoad),
		s.need(ForStartup, 0, "startup", s.toStartIn(s.demand.StartupReads)),
		s.need(ForCrashRecovery, 0, "crash_recovery", s.toStartIn(s.demand.RecoveryReads)),
	)
}

// sequentialLoad returns the bytes per second that the workload writes and reads, without its random reads.
func (s sizing) sequentialLoad() float64 {
	return s.demand.WriteThroughput + s.demand.ReadThroughput - s.demand.RandomReads
}

// randomReads returns the need of a load in bytes per second that includes random reads, if there are any.
func (s sizing) randomReads(load float64) Need {
	if s.demand.RandomReads == 0 {
		return Need{}
	}
	n := s.share(load, measure.TotalThroughputShare)
	n.Purpose = ForRandomReads
	return n
}

// toWarmUpIn returns the throughput with which no request waits for more than maxWait seconds during a warm-up.
func (s sizing) toWarmUpIn(maxWait float64) float64 {
	const slowest, fastest = 1, 1e15 // bytes per second
	return s.sequentialLoad() + workload.Bisect(slowest, fastest, func(throughput float64) bool {
		return s.workload.Warmup(workload.ReadCapacity{Volume: throughput}).MaxWait < maxWait
	})
}

// memory returns Requirements.Memory, in whole GiB.
func (s sizing) memory() float64 {
	const gib = 1 << 30
	bytes, known := s.workload.MemoryToCache()
	if !known || s.demand.RandomReads == 0 {
		return 0
	}
	return math.Ceil(Margin*bytes/gib) * gib
}

// recoverySpeed returns the bytes per second that the CPUs of a starting server process.
func (s sizing) recoverySpeed() float64 {
	if s.workload.Server.Encrypted() {
		return encryptedRecoverySpeed
	}
	return plainRecoverySpeed
}

// toStartIn returns the throughput with which a server reads and processes bytes in time. It asks for no more than
// the speed of the CPUs, beyond which most of the time is theirs.
func (s sizing) toStartIn(bytes float64) func(seconds float64) float64 {
	cpuSeconds := bytes / s.recoverySpeed()
	return func(seconds float64) float64 { return bytes / max(seconds-cpuSeconds, cpuSeconds) }
}

// startup returns the time of a start-up that reads so many bytes from a volume that just meets r.
func (s sizing) startup(r Requirements, metric measure.Metric, bytes float64) StartupTime {
	cpu, operations := bytes/s.recoverySpeed(), s.demand.StartupOperations
	expected := StartupTime{Seconds: cpu + bytes/r.Throughput.Required + operations/r.IOPS.Required, CPUSeconds: cpu}
	for _, t := range s.thresholds {
		if t.Metric == metric && !t.Passes(expected.Seconds) {
			expected.Exceeds = t.Value
		}
	}
	return expected
}

func (s sizing) size() Requirement {
	const gib = 1 << 30
	required := math.Ceil(VolumeSize(s.workload)/gib) * gib
	store := s.workload.StoreSize()
	if allocated := workload.Sum(s.workload, workload.StreamGroup.Allocation); allocated > store {
		return largest(Need{Purpose: ForReservation, Demand: float64(allocated), Required: required})
	}
	return largest(Need{Purpose: ForStore, Demand: float64(store), Required: required})
}

// fsyncStatistic returns the ID of the thresholds that fsyncs must meet. Unless messages wait for them, the order
// accepts a warning about their p99.
func (s sizing) fsyncStatistic() string {
	if s.workload.WaitsForFsync() {
		return "fsync.p99"
	}
	return "fsync.p50"
}

// fsyncLatency finds the required rate of consecutive fsyncs, and returns its inverse.
func (s sizing) fsyncLatency() Requirement {
	w := s.workload
	atRate := func(rate float64) float64 { return s.atRate(rate).SerialFsyncs() }
	needs := []Need{s.share(w.SerialFsyncs(), measure.StreamUtilization), s.need(ForPublishRate, 0, "publish_rate", atRate)}
	if w.WaitsForFsync() {
		needs = append(needs, s.need(ForFsync, 0, s.fsyncStatistic(), inverse))
	}
	r := largest(needs...)
	r.Required = inverse(r.Required)
	for i := range r.Needs {
		n := &r.Needs[i]
		n.Demand, n.Required = 0, inverse(n.Required)
	}
	return r
}

// inverse returns 1/x, or 0 for 0.
func inverse(x float64) float64 {
	if x == 0 {
		return 0
	}
	return 1 / x
}
