package workload

import (
	"fmt"
	"math"

	"storebench/internal/text/units"
)

// OutageStored is the size that a check assumes for the catch-up of streams that grow without limit. In one outage,
// the catch-up of a stream this large took 77 GB of memory.
const OutageStored units.Size = 9e9

// CatchupLoad returns the streams that an empty server must copy, as the catch-up of a test cluster runs them. Those are
// the replicated streams, or all streams if none is replicated.
//
// Each group has its full size as Stored. The streams that grow without limit share unknownSize equally. No stream
// removes a message, and each consumer reads all of its stream.
func (w Workload) CatchupLoad(unknownSize units.Size) Workload {
	var copied []StreamGroup
	unboundedStreams := 0
	anyReplicated := w.Replicated()
	for _, g := range w.Streams {
		if anyReplicated && !g.Replicated() {
			continue
		}
		copied = append(copied, g)
		if _, known := g.FullSize(); !known {
			unboundedStreams += g.Count
		}
	}

	// Sync always is left out, because the streams would take too long to fill.
	load := Workload{Server: Server{Cipher: w.Server.Cipher, Semaphore: w.Server.Semaphore}}
	for _, g := range copied {
		stored, known := g.FullSize()
		if !known {
			stored = cappedSize(float64(unknownSize) * float64(g.Count) / float64(unboundedStreams))
		}
		plain := StreamGroup{
			Name: g.Name, Count: g.Count, Rate: g.Rate, Size: g.Size, Replicas: DefaultReplicas, Keys: g.EffectiveKeys(),
			Stored: stored, Config: StreamConfig{Compression: g.Config.Compression},
		}
		for _, c := range g.Consumers {
			config := ConsumerConfig{AckPolicy: c.Config.AckPolicy, MemStorage: c.Config.MemStorage}
			plain.Consumers = append(plain.Consumers, ConsumerGroup{Count: c.Count, Config: config})
		}
		plain.ReadWholeStreams()
		load.Streams = append(load.Streams, plain)
	}
	return load
}

// ReadWholeStreams sets the fan-out with which each consumer of g receives every message of its stream.
func (g *StreamGroup) ReadWholeStreams() {
	for i, c := range g.Consumers {
		g.Consumers[i].Fanout = math.Ceil(float64(c.Count) / float64(max(1, g.Count)))
	}
}

// Reductions returns a text such as "1 of 4 streams" for each quantity of which w has less than full. It returns nil
// if w is at least as large.
func (w Workload) Reductions(full Workload) (reductions []string) {
	add := func(reduced bool, part, whole string) {
		if reduced {
			reductions = append(reductions, fmt.Sprintf("%s of %s", part, whole))
		}
	}
	streams := w.StreamCount()
	consumers := w.ConsumerCount()
	add(w.Stored() < full.Stored(), w.Stored().Human(), full.Stored().Human())
	add(streams < full.StreamCount(), units.Comma(int64(streams)), units.Plural(full.StreamCount(), "stream"))
	add(consumers < full.ConsumerCount(), units.Comma(int64(consumers)), units.Plural(full.ConsumerCount(), "consumer"))
	add(w.Rate() < full.Rate(), units.FormatValue(w.Rate(), units.Count), units.FormatValue(full.Rate(), units.Count)+" msg/s")
	return reductions
}
