package workload

import (
	"storebench/internal/units"
)

// FileStoreUse is the bytes of a workload that count against the server's max_file_store. Only messages
// count, not Raft logs or deleted messages (wouldExceedLimits and checkBytesLimits in nats-server's
// jetstream.go).
type FileStoreUse struct {
	// Reserved is the sum of max_bytes. A server refuses to create a stream that would take this sum over
	// max_file_store.
	Reserved units.Size
	// Full is the sum of StreamGroup.PeakSize. It leaves out streams of unknown size.
	Full units.Size
	// Backlog is the part of Full that queues hold only while their consumers are stopped.
	Backlog units.Size
	// FillSeconds is the time in which the streams grow from empty to max_file_store. Streams of unknown size
	// count too. It is 0 if the streams never grow that large, or if max_file_store is not set.
	FillSeconds float64
}

// Required returns the smallest max_file_store that admits the streams of known size.
func (u FileStoreUse) Required() units.Size { return max(u.Reserved, u.Full) }

// FileStoreUse returns what w counts against max_file_store.
func (w Workload) FileStoreUse() FileStoreUse {
	use := FileStoreUse{Reserved: Sum(w, StreamGroup.Reserved)}
	for _, g := range w.Streams {
		peak, _ := g.PeakSize()   // 0 for streams without limits
		steady, _ := g.FullSize() // 0 for streams without limits
		use.Full += peak
		use.Backlog += peak - steady
	}
	isFullAfter := func(seconds float64) bool {
		stored := Sum(w, func(g StreamGroup) float64 { return g.sizeAfter(seconds) })
		return stored > float64(w.Server.MaxFileStore)
	}
	if w.Server.MaxFileStore > 0 && isFullAfter(longestSeconds) {
		use.FillSeconds = Bisect(shortestSeconds, longestSeconds, isFullAfter)
	}
	return use
}

// OutgrowsFileStore reports whether the streams of known size need more than the server's max_file_store.
func (w Workload) OutgrowsFileStore() bool {
	return w.Server.MaxFileStore > 0 && w.FileStoreUse().Required() > w.Server.MaxFileStore
}

// sizeAfter returns the most bytes that the streams of g hold a number of seconds after they were empty.
func (g StreamGroup) sizeAfter(seconds float64) float64 {
	published := g.keptRate() * float64(g.RecordSize()) * seconds
	if peak, known := g.PeakSize(); known {
		return min(published, float64(peak))
	}
	return published
}
