package workload

import (
	"cmp"
	"slices"

	"storebench/internal/text/units"
)

// NoStorage stands for a storage limit of 0 in nats.conf, with which nats-server refuses every stream (checkBytesLimits in
// jetstream.go). In a workload, 0 means that there is no limit, and one byte admits no message either.
const NoStorage = 1

// Account is an account whose storage is limited.
type Account struct {
	Name string `yaml:"name,omitempty" json:"name,omitempty"` // empty if the source does not report it
	// MaxFile is the account's max_file. It applies to the whole cluster, so every replica counts
	// (accountReservation in nats-server's jetstream.go).
	MaxFile units.Size `yaml:"max_file" json:"max_file"`
	// Streams has, by the name of a group, how many of its streams are in the account. It is nil if all streams are.
	Streams map[string]int `yaml:"streams,omitempty,flow" json:"streams,omitempty"`
	// ReservedElsewhere and FullElsewhere are as in StorageUse, for the account's streams that the workload does not have,
	// as if it was read from one server of a cluster.
	ReservedElsewhere units.Size `yaml:"reserved_elsewhere,omitempty" json:"reserved_elsewhere,omitempty"`
	FullElsewhere     units.Size `yaml:"full_elsewhere,omitempty" json:"full_elsewhere,omitempty"`
}

// copies returns how many times the bytes of g count against a. That is a fraction if only some streams are in a.
func (a Account) copies(g StreamGroup) float64 {
	streams := g.Count
	if a.Streams != nil {
		streams = min(g.Count, a.Streams[g.Name])
	}
	return float64(g.Replicas) * float64(streams) / float64(g.Count)
}

// StorageUse is the bytes of a workload that count against the server's max_file_store or an account's max_file.
// Only messages count, not Raft logs or deleted messages (wouldExceedLimits and checkBytesLimits in nats-server's
// jetstream.go).
type StorageUse struct {
	Account *Account // nil for max_file_store
	Limit   units.Size
	// Reserved is the sum of max_bytes. A server refuses to create a stream that would take this sum over Limit.
	Reserved units.Size
	// Full is the sum of StreamGroup.PeakSize. It leaves out streams of unknown size.
	Full units.Size
	// Backlog is the part of Full that queues hold only while their consumers are stopped.
	Backlog units.Size
}

// Required returns the smallest limit that admits the streams of known size.
func (u StorageUse) Required() units.Size { return max(u.Reserved, u.Full) }

// Outgrown reports whether the streams of known size need more than the limit.
func (u StorageUse) Outgrown() bool { return u.Required() > u.Limit }

// total adds up the bytes of the groups of w as they count against the limit.
func (u StorageUse) total(w Workload, bytes func(StreamGroup) units.Size) units.Size {
	if u.Account != nil {
		w = w.Whole()
	}
	return cappedSize(Sum(w, func(g StreamGroup) float64 {
		if u.Account == nil {
			return float64(bytes(g))
		}
		return u.Account.copies(g) * float64(bytes(g))
	}))
}

// of returns u with the bytes of the groups of w added.
func (u StorageUse) of(w Workload) StorageUse {
	// Both sizes are 0 for streams without limits.
	peak := u.total(w, func(g StreamGroup) units.Size {
		size, _ := g.PeakSize()
		return size
	})
	steady := u.total(w, func(g StreamGroup) units.Size {
		size, _ := g.FullSize()
		return size
	})
	u.Reserved += u.total(w, StreamGroup.Reserved)
	u.Full += peak
	u.Backlog = peak - steady
	oneMessageEach := u.total(w, func(g StreamGroup) units.Size { return g.Size })
	if oneMessageEach > u.Limit { // such a limit is too low even for streams of unknown size
		u.Full = max(u.Full, oneMessageEach)
	}
	if u.Account == nil && w.FitsMaxFileStore {
		u.Reserved = min(u.Reserved, u.Limit)
		u.Full = min(u.Full, u.Limit)
		u.Backlog = min(u.Backlog, u.Full)
	}
	return u
}

// StorageUses returns what w counts against each of its limits, the fullest first. For max_file_store, that is the use of
// its fullest real server.
func (w Workload) StorageUses() (uses []StorageUse) {
	if w.Server.MaxFileStore > 0 {
		var onServers []StorageUse
		for _, server := range w.EachServer() {
			onServers = append(onServers, StorageUse{Limit: w.Server.MaxFileStore}.of(server))
		}
		uses = append(uses, slices.MaxFunc(onServers, func(a, b StorageUse) int { return cmp.Compare(a.Required(), b.Required()) }))
	}
	for _, a := range w.Whole().Accounts {
		uses = append(uses, StorageUse{Account: &a, Limit: a.MaxFile, Reserved: a.ReservedElsewhere, Full: a.FullElsewhere}.of(w))
	}
	fraction := func(u StorageUse) float64 { return float64(u.Required()) / float64(u.Limit) }
	slices.SortStableFunc(uses, func(a, b StorageUse) int { return cmp.Compare(fraction(b), fraction(a)) })
	return uses
}

// OutgrownLimits returns the StorageUses that are outgrown, or nil.
func (w Workload) OutgrownLimits() (outgrown []StorageUse) {
	for _, u := range w.StorageUses() {
		if u.Outgrown() {
			outgrown = append(outgrown, u)
		}
	}
	return outgrown
}

// HAAssets returns the most streams and consumers on a server that count against max_ha_assets. Those are the replicated
// ones (exceedsMaxHAAssets in nats-server's jetstream_cluster.go).
func (w Workload) HAAssets() int {
	const metaGroups = 1
	return Most(w, Workload.RaftGroups) - metaGroups
}

// FillSeconds returns the time in which the streams grow from empty to the limit of u, or 0 if they never do.
// Streams of unknown size count too, and those on other servers as full.
func (w Workload) FillSeconds(u StorageUse) (earliest float64) {
	if u.Account != nil {
		return w.fillSeconds(u)
	}
	for _, server := range w.EachServer() {
		seconds := server.fillSeconds(u)
		if earliest == 0 || seconds > 0 && seconds < earliest {
			earliest = seconds
		}
	}
	return earliest
}

// fillSeconds is FillSeconds for one server, or for an account.
func (w Workload) fillSeconds(u StorageUse) float64 {
	free := u.Limit
	if u.Account != nil {
		free -= u.Account.FullElsewhere
	}
	isFullAfter := func(seconds float64) bool {
		return u.total(w, func(g StreamGroup) units.Size { return g.sizeAfter(seconds) }) > free
	}
	isUnbounded := func(g StreamGroup) bool { return g.SizeBasis() == Unbounded }
	fits := u.Account == nil && w.FitsMaxFileStore && !slices.ContainsFunc(w.Streams, isUnbounded)
	if fits || free <= 0 || !isFullAfter(longestSeconds) {
		return 0
	}
	return Bisect(shortestSeconds, longestSeconds, isFullAfter)
}

// sizeAfter returns the most bytes that the streams of g hold a number of seconds after they were empty.
func (g *StreamGroup) sizeAfter(seconds float64) units.Size {
	published := cappedSize(g.keptRate() * float64(g.RecordSize()) * seconds)
	if peak, known := g.PeakSize(); known {
		return min(published, peak)
	}
	return published
}

// Setting names the limit, such as "max_file of account APP".
func (u StorageUse) Setting() string {
	switch {
	case u.Account == nil:
		return "max_file_store"
	case u.Account.Name == "":
		return "max_file of the account"
	}
	return "max_file of account " + u.Account.Name
}

// TakeLimits gives w the limits of other on the memory, the storage and the assets. Those change a verdict, but not the load.
func (w *Workload) TakeLimits(other Workload) {
	s, limits := &w.Server, other.Server
	if limits.HasMemoryLimit() && (limits.Memory != s.Memory || s.MemoryAssumed) {
		s.SetMemory(limits.Memory)
	}
	if limits.MaxFileStore != s.MaxFileStore {
		s.MaxFileStore = limits.MaxFileStore
		s.MaxFileStoreReported = limits.MaxFileStoreReported
		s.StoreFraction = limits.StoreFraction
	}
	s.GoMemLimit = limits.GoMemLimit
	s.MaxHAAssets = limits.MaxHAAssets
	w.Accounts = other.Accounts
	if w.Cluster != nil {
		cluster := *w.Cluster
		cluster.Server = w.Server
		cluster.Accounts = other.Whole().Accounts
		w.Cluster = &cluster
	}
}
