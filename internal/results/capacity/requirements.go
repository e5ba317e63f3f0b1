package capacity

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// bytesPerInode is the default of mkfs.ext4.
const bytesPerInode = 16 << 10

const gib = 1 << 30

// printedDigits is the number of significant digits of a required rate.
const printedDigits = 3

// Requirements is the volume to recommend for a workload. It comes from the formulas and the thresholds of a profile, and
// includes a margin, so it decides no verdict. The time of a restart only follows from it, unless the user sets a
// threshold on that.
type Requirements struct {
	IOPS       Requirement `json:"iops"`
	Throughput Requirement `json:"throughput"`    // bytes per second
	Size       Requirement `json:"size,omitzero"` // bytes; zero if the size of a stream is unknown
	// MinSize replaces Size in that case, and covers the other streams. It is zero if there are none.
	MinSize Requirement `json:"size_at_least,omitzero"`
	// FsyncLatency is a maximum, in seconds. It is zero unless messages wait for fsyncs, or votes for the I/O semaphore.
	FsyncLatency Requirement `json:"fsync_latency,omitzero"`
	// Memory is the bytes with which a server has no random reads. It is zero without gets and KV puts, or if
	// the size of a working set is unknown.
	Memory float64 `json:"memory_to_cache_bytes,omitempty"`
}

// Requirement is the strictest of the needs for one quantity.
type Requirement struct {
	Required  float64 `json:"required"`
	DecidedBy Purpose `json:"decided_by"`
	Needs     []Need  `json:"needs"`
}

// VolumeSize returns the bytes of the smallest new volume that holds the store of w, or 0 if the size of the
// store is unknown.
func VolumeSize(w workload.Workload) float64 {
	space := w.RequiredSpace()
	if space == 0 {
		return 0
	}
	return volumeOffering(space)
}

// volumeOffering returns the size of a new volume that has some bytes of free space.
func volumeOffering(space float64) float64 {
	return (space + evaluate.JournalSize) / (1 - evaluate.FileSystemFraction)
}

// ScratchSize returns the size of the smallest new volume that holds the bytes and files of a run
// besides its free-space reserve. As in the runner, the reserve is a size or else a fraction of the volume.
func ScratchSize(bytes, files, reserveBytes int64, reserveFraction float64) (float64, error) {
	usable := 1 - evaluate.FileSystemFraction
	reserveIsFraction := reserveBytes == 0
	if reserveIsFraction {
		usable -= reserveFraction
	}
	if usable <= 0 {
		return 0, errors.New("--min-free leaves no space on a new volume")
	}
	forData := float64(bytes + reserveBytes + evaluate.JournalSize)
	forInodes := float64(files) * bytesPerInode
	return max(forData, forInodes) / usable, nil
}

// Require returns what w needs to pass the thresholds that apply to it.
func Require(w workload.Workload, thresholds []profiles.Threshold) Requirements {
	return newSizing(w, thresholds).requirements()
}

// failing returns the thresholds that a volume must meet to be usable.
func failing(thresholds []profiles.Threshold) []profiles.Threshold {
	return slices.DeleteFunc(slices.Clone(thresholds), func(t profiles.Threshold) bool { return t.Level != profiles.LevelFail })
}

// Amounts are the required values of Requirements, without their reasons. One that is unknown is 0.
type Amounts struct {
	IOPS         float64 `json:"iops,omitempty"`
	Throughput   float64 `json:"throughput,omitempty"`
	Size         float64 `json:"size,omitempty"`
	MinSize      float64 `json:"size_at_least,omitempty"`
	FsyncLatency float64 `json:"fsync_latency,omitempty"`
}

// Amounts returns the required values of r.
func (r Requirements) Amounts() Amounts {
	return Amounts{r.IOPS.Required, r.Throughput.Required, r.Size.Required, r.MinSize.Required, r.FsyncLatency.Required}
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

// strictest returns the requirement that covers all needs. It keeps the highest need for each purpose, and omits those
// that require nothing.
func strictest(needs []Need) Requirement {
	var highest []Need
	for _, n := range needs {
		i := slices.IndexFunc(highest, func(other Need) bool { return other.Purpose == n.Purpose })
		switch {
		case i < 0 && n.Required > 0:
			highest = append(highest, n)
		case i >= 0 && n.Required > highest[i].Required:
			highest[i] = n
		}
	}
	if len(highest) == 0 {
		return Requirement{}
	}
	decides := slices.MaxFunc(highest, func(a, b Need) int { return cmp.Compare(a.Required, b.Required) })
	return Requirement{Required: decides.Required, DecidedBy: decides.Purpose, Needs: highest}
}

// sizing derives the needs of each real server of a workload from the thresholds, and takes the worst.
type sizing struct {
	workload   workload.Workload
	thresholds []profiles.Threshold
	servers    []serverSizing // without their thresholds; see each
	// demand is that of the server whose I/O has the largest fraction of reads, of which some volume types allow fewer.
	demand workload.Demand
}

// serverSizing derives the needs of one server.
type serverSizing struct {
	workload   workload.Workload
	thresholds []profiles.Threshold
	demand     workload.Demand
	burst      float64 // bytes; see workload.WritebackBurst
	// replacement has the reads for which a publish waits during a replacement, without the steady load.
	replacement workload.CatchupWaits
	// sharingVolumes is the number of volumes that provide those reads together, or 0 for a separate volume.
	sharingVolumes float64
	// quieter is the workload at the highest rates at which its streams read from the volume. A small stream stays in the
	// page cache only while it is busy, and its volume must also serve the quieter hours.
	quieter workload.Workload
}

// newSizing returns the sizing for a device that limits its queue of writeback.
func newSizing(w workload.Workload, thresholds []profiles.Threshold) sizing {
	s := sizing{workload: w, thresholds: thresholds}
	for _, server := range w.EachServer() {
		if !slices.ContainsFunc(s.servers, func(other serverSizing) bool { return holdTheSame(server, other.workload) }) {
			s.servers = append(s.servers, newServerSizing(server))
		}
	}
	s.demand = slices.MaxFunc(s.servers, byReadFraction).demand
	return s
}

// withLongQueue returns s for a device that does not limit its queue of writeback, on a kernel that lets dirty pages reach an age.
func (s sizing) withLongQueue(age time.Duration) sizing {
	s.servers = slices.Clone(s.servers)
	for i, server := range s.servers {
		s.servers[i].burst = max(server.workload.LongQueueBurst(age), server.quieter.LongQueueBurst(age))
	}
	return s
}

// holdTheSame reports whether two servers of one cluster have equally many streams of each group.
func holdTheSame(a, b workload.Workload) bool {
	return slices.EqualFunc(a.Streams, b.Streams, func(a, b workload.StreamGroup) bool { return a.Name == b.Name && a.Count == b.Count })
}

func byReadFraction(a, b serverSizing) int {
	return cmp.Compare(a.demand.ReadIOPS/a.demand.IOPS(), b.demand.ReadIOPS/b.demand.IOPS()) // NaN is the lowest
}

// each returns the real servers, each with the thresholds that apply to its streams.
func (s sizing) each() []serverSizing {
	servers := slices.Clone(s.servers)
	for i, server := range servers {
		servers[i].thresholds = s.thresholds
		if server.workload.Member != "" {
			servers[i].thresholds = applyingTo(server.workload, s.thresholds)
		}
	}
	return servers
}

// applyingTo returns the thresholds whose conditions hold for w.
func applyingTo(w workload.Workload, thresholds []profiles.Threshold) []profiles.Threshold {
	return slices.DeleteFunc(slices.Clone(thresholds), func(t profiles.Threshold) bool { return !t.When.Holds(w) })
}

// most returns the highest amount that any real server needs.
func (s sizing) most(amount func(serverSizing) float64) (most float64) {
	for _, server := range s.each() {
		most = max(most, amount(server))
	}
	return most
}

// modelOf returns the sizing of w without thresholds, for exactly its rates.
func modelOf(w workload.Workload) serverSizing {
	return serverSizing{workload: w, demand: w.Demand(), burst: w.WritebackBurst().Limited, replacement: w.CatchupWaits(0), quieter: w}
}

// newServerSizing is like modelOf, but has the cold reads of the quieter hours if those are more.
func newServerSizing(w workload.Workload) serverSizing {
	s := modelOf(w)
	if !slices.ContainsFunc(w.Streams, workload.StreamGroup.StaysInPageCache) {
		return s
	}
	s.quieter = w.Clone()
	for i, g := range w.Streams {
		size, _ := g.FullSize() // 0 for streams without limits
		if g.StaysInPageCache() && size > 0 {
			// At this rate, a message is written back just before it is deleted.
			factor := float64(size-1) / g.KeptBytes(workload.WritebackAge)
			s.quieter.Streams[i].Rate *= factor
			s.quieter.Streams[i].EraseRate *= factor
		}
	}
	s.demand.ReadThroughput = s.demand.RandomReads + workload.Sum(s.quieter, workload.StreamGroup.ColdReadThroughput)
	s.demand.ReadIOPS = s.demand.ReadThroughput / workload.RequestSize
	s.demand.BlockLoad = s.quieter.LargestBlockLoad()
	s.burst = max(s.burst, s.quieter.WritebackBurst().Limited)
	inQuietHours := s.quieter.CatchupWaits(0)
	s.replacement.Turns.Work = max(s.replacement.Turns.Work, inQuietHours.Turns.Work)
	s.replacement.Backlogs = append(s.replacement.Backlogs, inQuietHours.Backlogs...)
	return s
}

// requirements returns the strictest need of any server for each quantity.
func (s sizing) requirements() Requirements {
	var iops, throughput, fsyncRates []Need
	for _, server := range s.each() {
		own := server.needs()
		transfers := server.transferNeed(strictest(own[volumetype.Throughput]).Required)
		iops = append(iops, server.named(append(own[volumetype.IOPS], transfers))...)
		throughput = append(throughput, server.named(own[volumetype.Throughput])...)
		fsyncRates = append(fsyncRates, server.named(own[volumetype.FsyncLatency])...)
	}
	r := Requirements{
		IOPS:         strictest(iops),
		Throughput:   strictest(throughput),
		FsyncLatency: asLatency(strictest(fsyncRates)),
		Memory:       s.workload.RequiredMemory(),
	}
	if s.workload.HasUnboundedStream() {
		r.MinSize = s.size()
	} else {
		r.Size = s.size()
	}
	return r
}

// withMargin adds the margin to x, and rounds up to the digits that reports print.
func withMargin(x float64) float64 { return units.RoundUp(workload.Margin*x, printedDigits) }

// named returns needs with the name of the server.
func (s serverSizing) named(needs []Need) []Need {
	for i := range needs {
		needs[i].Server = s.workload.Member
	}
	return needs
}

// hasBoundedStream reports whether any stream has a known size.
func (s sizing) hasBoundedStream() bool { return slices.ContainsFunc(s.workload.Streams, isBounded) }

func isBounded(g workload.StreamGroup) bool { return g.SizeBasis() != workload.Unbounded }

// fullest returns the server that needs the most space.
func (s sizing) fullest() serverSizing {
	return slices.MaxFunc(s.servers, func(a, b serverSizing) int { return cmp.Compare(a.demand.Space, b.demand.Space) })
}

// size returns the size of the volume in whole GiB, as bytes. It is zero if no stream has a known size.
func (s sizing) size() Requirement {
	if !s.hasBoundedStream() {
		return Requirement{}
	}
	fullest := s.fullest()
	w := fullest.workload
	allocated := workload.Sum(w, workload.StreamGroup.Allocation)
	need := Need{Purpose: ForStore, Demand: float64(allocated), Required: max(1, math.Ceil(VolumeSize(w)/gib)) * gib}
	if w.ReservesMoreThanStored() {
		need.Purpose = ForReservation
	}
	return strictest(fullest.named([]Need{need}))
}

// asLatency turns a required rate of consecutive fsyncs into the highest latency that suffices, in seconds.
func asLatency(r Requirement) Requirement {
	r.Required = inverse(r.Required)
	for i := range r.Needs {
		n := &r.Needs[i]
		n.Demand = 0 // a rate of fsyncs does not belong in a need for a latency
		n.Required = inverse(n.Required)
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
