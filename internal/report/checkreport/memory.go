package checkreport

import (
	"fmt"
	"math"
	"strings"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/prose"
	"storebench/internal/text/units"
)

// DescribeMemory states the server's memory, the assumed access pattern, and the resulting cache misses. It
// returns "" for a workload without random reads, for which the memory does not matter.
func DescribeMemory(w workload.Workload) string {
	if !w.HasRandomReads() {
		return ""
	}
	memory := prose.FormatBytes(int64(w.Server.Memory)) + " per server"
	switch {
	case w.Server.Memory == 0:
		memory = "unknown size, assumed to be enough (set --memory-limit)"
	case w.Server.MemoryAssumed:
		memory += ", as in this machine or container (set --memory-limit)"
	}
	reads := w.RandomReads()
	misses := PerGroup(w, func(i int) []string {
		if reads[i].Rate() == 0 {
			return nil
		}
		return []string{describeCacheMisses(w.Streams[i], reads[i])}
	})
	clauses := append([]string{memory}, misses...)
	if w.RandomReadThroughput() > 0 {
		clauses = append(clauses, workingSetAdvice)
	}
	return strings.Join(clauses, "; ")
}

// workingSetAdvice names the setting that replaces the assumption of uniform access.
const workingSetAdvice = "if clients use only a part of the data, or write their keys in turn, " +
	"set working_set in a profile"

// describeCacheMisses returns a text such as "with uniform access to 1.5 GiB, 60% of the puts read a block of 4.0
// MiB".
func describeCacheMisses(g workload.StreamGroup, reads workload.RandomReads) string {
	size, known := g.WorkingSetSize()
	data := prose.FormatBytes(int64(size))
	switch {
	case !known:
		data = "streams of unknown size (set --stored)"
	case size == g.WorkingSet:
		data = "a working set of " + data
	}
	if reads.CacheMissRatio == 0 {
		return fmt.Sprintf("with uniform access to %s, all blocks stay cached", data)
	}
	operations := "gets and overwrites"
	switch {
	case reads.Gets == 0:
		operations = "overwrites"
	case reads.Overwrites == 0:
		operations = "gets"
	}
	return fmt.Sprintf("with uniform access to %s, %.0f%% of the %s read a block of %s",
		data, math.Ceil(100*reads.CacheMissRatio), operations, prose.FormatBytes(int64(reads.BlockBytes)))
}

// randomReadNotes returns what the model of random reads assumes besides DescribeMemory.
func randomReadNotes(w workload.Workload) (notes []string) {
	for i, g := range w.Streams {
		if g.ServerGetRate() < g.GetRate {
			note := fmt.Sprintf("this server answers %s of the %s gets/s, as it does while one replica is down",
				units.Number(g.ServerGetRate()), units.Number(g.GetRate))
			notes = append(notes, prose.WithScope(w.Scope(i), note))
		}
	}
	indexFillsMemory := w.PageCache() == 0
	if indexFillsMemory {
		index := workload.Sum(w, workload.StreamGroup.IndexMemory)
		notes = append(notes, fmt.Sprintf("the index of the keys alone needs about %s of memory, "+
			"so a server with %s may run out of it, whatever its volume", index.Human(), w.Server.Memory.Human()))
	}
	return notes
}
