package truth

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"storebench/results"
)

// sickness is what a volume does, in the figures that its right verdict follows from. One with
// none is healthy.
type sickness struct {
	fs        string        // its file system, where that matters
	flush     time.Duration // each flush takes so much longer
	stall     time.Duration // nothing is answered for so long, in the last part of each period
	spell     time.Duration // flush is there in the last part of each period only
	period    time.Duration
	iops      float64       // reads and writes in a second
	bandwidth float64       // MB/s, once a cache is full
	cache     int           // MB
	read      time.Duration // each read takes so much longer
	credit    int           // reads and writes before all of this begins
}

// faults are those of a volume that does so.
func (s sickness) faults() (all []string) {
	say := func(is bool, format string, values ...any) {
		if !is {
			return
		}
		text := fmt.Sprintf(format, values...)
		if s.credit > 0 {
			text = fmt.Sprintf("credit %d then %s", s.credit, text)
		}
		all = append(all, text)
	}
	say(s.flush > 0 && s.spell == 0, "flush %v", s.flush)
	say(s.flush > 0 && s.spell > 0, "spell %v every %v then flush %v", s.spell, s.period, s.flush)
	say(s.stall > 0, "stall %v every %v", s.stall, s.period)
	say(s.iops > 0, "iops %.0f", s.iops)
	say(s.bandwidth > 0 && s.cache == 0, "bandwidth %.0fMB/s", s.bandwidth)
	say(s.bandwidth > 0 && s.cache > 0, "bandwidth %.0fMB/s after %dMB", s.bandwidth, s.cache)
	say(s.read > 0, "read %v", s.read)
	return all
}

// between is where a figure of a volume lies: how a file system spreads its flushes and writes is
// not known to the last one.
type between struct{ low, high float64 }

// near is how close to a limit the truth may lie so that either answer is right.
const near = 1.2

// rule is a limit as the volume itself keeps it, whatever the program measures and judges. Figures are
// such that more is worse; bound is in their unit.
type rule struct {
	level  results.Status
	bound  float64
	figure func(sickness) between
}

// What an operation on these volumes costs, as counted and timed on them (accuracy.md).
const (
	flushesAppend = 2 // of a durable append, on each of the file systems
	// A flush may come while the journal commits for somebody else: then it waits for that, too.
	flushesShared = 2 * flushesAppend
	writesAppend  = 2 // at least
	writesShared  = 4 // at most
	// An election is two durable writes of a group's state, each with a flush of its file and one of its
	// directory. Groups share flushes, and wait for those of others.
	flushesElection = 8
	flushesStorm    = 4 * flushesElection
	// 174 groups were elected in 4 s at 400 operations a second. Fewer groups share more: 48 took 114 writes
	// on ext4 and 202 on xfs, by the device's own count.
	writesElection, leastElection = 9.2, 2.2
	// groups are those of 4 streams and 43 consumers, and the meta group.
	groups = 48
	// A restart with 4 streams read 46 times from the disk, and each group has up to 8 files.
	readsRestart, readsGroups = 46, 8 * groups
	// A group that starts writes its peers durably before the next one does: a flush of the file, and one of its directory.
	flushesStart = 2 * flushesAppend
	// healthy is what a durable append takes on a healthy one of these volumes, p99, at most.
	healthy = 1.5e-3
)

// The limits, in seconds or as a share: those of the built-in profiles (limits.md).
const (
	shortestTimeout = 4.0  // of an election
	longestWait     = 2.0  // of a flush, or a message
	appendP99       = 0.01 // of a durable append
	lostQuorum      = 10.0 // of a restart
	rareShare       = 0.01 // beyond p99
)

// bothRules hold for every profile.
var bothRules = []rule{
	{results.Fail, longestWait, func(s sickness) between { return s.slow(1, 1) }},
	{results.Fail, shortestTimeout, func(s sickness) between {
		storm := between{flushesElection * s.flush.Seconds(), flushesStorm*s.flush.Seconds() + s.stall.Seconds()}
		if s.spell > 0 { // which the storm need not meet
			storm.low = 0
		}
		if s.iops > 0 {
			storm.low, storm.high = storm.low+leastElection*groups/s.iops, storm.high+1.35*writesElection*groups/s.iops
		}
		return storm
	}},
	{results.Fail, .2, sickness.state},
	{results.Warn, .1, sickness.state},
}

// state is how long a consumer takes for its state behind those of all others. On ext4 that is a write of the disk;
// on the others it need not be.
func (s sickness) state() between {
	const consumers = 43
	if s.iops == 0 || s.iops > 10*consumers { // no queue
		return between{}
	}
	if s.fs == "ext4" {
		return between{consumers / s.iops, consumers / s.iops}
	}
	return between{0, consumers / s.iops}
}

// rulesOf are the further ones of a profile.
var rulesOf = map[string][]rule{
	// 200 messages a second, each of which waits for a flush.
	syncAlways: {
		{results.Fail, appendP99, func(s sickness) between { return s.often(s.slow(1, 2)) }},
		{results.Fail, 1, func(s sickness) between { // share of the volume's operations that the messages need
			if s.iops == 0 {
				return between{}
			}
			return between{200 * writesAppend / 1.25 / s.iops, 200 * writesShared / s.iops}
		}},
		{results.Warn, .1, func(s sickness) between { return between{0, s.stall.Seconds()} }}, // a sync that meets it
	},
	"quick": byCache,
	"raft": slices.Concat(byCache, []rule{
		// Ten minutes of real groups: publishers waited 7.3 s at 10 MB/s, 0.8 s at 25, and 2 s somewhere between.
		{results.Fail, 1. / 10, func(s sickness) between { return between{s.perMB(), 2.5 * s.perMB()} }},
		{results.Warn, 1. / 25, func(s sickness) between { return between{s.perMB(), 4 * s.perMB()} }},
		{results.Fail, lostQuorum, func(s sickness) between {
			return between{readsRestart * s.read.Seconds(), readsGroups*s.read.Seconds() + groups*flushesStart*s.flush.Seconds()}
		}},
		// A read of 10 ms is one of a disk that turns.
		{results.Warn, .01, func(s sickness) between { return between{s.read.Seconds(), 4 * s.read.Seconds()} }},
	}),
}

// byCache are the rules where messages wait for the page cache alone.
var byCache = []rule{
	{results.Warn, appendP99, func(s sickness) between { return s.often(s.slow(1, 1)) }},
	// Leaders moved to real servers at flushes of 50 ms, and mostly not at 100 ms. In spells and stalls it
	// depends on which flush holds whom.
	{results.Fail, .075, func(s sickness) between {
		if s.spell > 0 {
			return between{0, s.flush.Seconds()}
		}
		return between{s.flush.Seconds(), s.flush.Seconds()}
	}},
	{results.Fail, appendP99, func(s sickness) between { return s.often(between{0, s.stall.Seconds()}) }},
	{results.Warn, .1, func(s sickness) between { return between{0, s.stall.Seconds()} }}, // a sync that meets it
}

// perMB is how long a MB takes in the long run.
func (s sickness) perMB() float64 {
	if s.bandwidth == 0 {
		return 0
	}
	return 1 / s.bandwidth
}

// slow is what a durable append takes while the volume is ill: alone, or beside so many others' at
// the most.
func (s sickness) slow(least, most float64) between {
	b := between{flushesAppend * s.flush.Seconds(), most*flushesAppend*s.flush.Seconds() + healthy}
	if s.stall > 0 {
		b = between{s.stall.Seconds(), s.stall.Seconds() + healthy}
	}
	if s.iops > 0 { // the disk works while it waits for the next operation
		b.low, b.high = max(b.low, least*writesAppend/s.iops), max(b.high, most*writesShared/s.iops)
	}
	return b
}

// often is the p99 over all of the time of what is slow while the volume is ill.
func (s sickness) often(slow between) between {
	ill := s.stall + s.spell
	if ill == 0 {
		return slow
	}
	share := ill.Seconds() / s.period.Seconds()
	if s.stall > 0 { // who comes late in a stall waits for less of it
		slow.low *= max(0, 1-near*rareShare/share)
	}
	switch {
	case share < rareShare/near:
		return between{0, healthy}
	case share < rareShare*near:
		return between{0, slow.high}
	}
	return slow
}

// right are the verdicts that are right for such a volume. How busy the machine is changes nothing of
// them.
func (s sickness) right(profile string) []results.Status {
	sure, may := results.Pass, results.Pass
	for _, r := range slices.Concat(bothRules, rulesOf[profile]) {
		figure := r.figure(s)
		if figure.low > near*r.bound {
			sure = max(sure, r.level)
		}
		if figure.high > r.bound/near {
			may = max(may, r.level)
		}
	}
	if s.credit > 0 { // it got slower for good, which is told
		may = max(may, results.Warn)
	}
	var all []results.Status
	for _, status := range []results.Status{results.Pass, results.Warn, results.Fail} {
		if status >= sure && status <= max(sure, may) {
			all = append(all, status)
		}
	}
	return all
}

// TestOracle holds the rules to volumes whose right verdicts are known otherwise: from real groups,
// and from the arithmetic of their faults.
func TestOracle(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name, profile string
		ill           sickness
		want          []results.Status
	}{
		{"healthy", "raft", sickness{}, passes},
		{"healthy", syncAlways, sickness{}, passes},
		{"flush 1 ms", syncAlways, sickness{flush: ms}, passes},
		{"flush 15 ms", "raft", sickness{flush: 15 * ms}, warns},
		{"flush 15 ms", syncAlways, sickness{flush: 15 * ms}, fails},
		{"flush 5 ms, as long as the limit", syncAlways, sickness{flush: 5 * ms}, anyVerdict},
		{"flush 50 ms", "quick", sickness{flush: 50 * ms}, warns},
		{"flush 100 ms", "quick", sickness{flush: 100 * ms}, fails},
		{"flush 2 s", "quick", sickness{flush: 2 * time.Second}, fails},
		{"5 ms longer in a fifth of the time", syncAlways, sickness{flush: 7 * ms, spell: 400 * ms, period: 2 * time.Second}, fails},
		{"20 ms longer in a fifth of the time", "quick", sickness{flush: 20 * ms, spell: 400 * ms, period: 2 * time.Second}, warns},
		{"20 ms longer in 1 of 200 s", syncAlways, sickness{flush: 20 * ms, spell: time.Second, period: 200 * time.Second}, passes},
		{"2.5 s in every 20 s", "quick", sickness{stall: 2500 * ms, period: 20 * time.Second}, fails},
		{"300 ms in every 10 s", syncAlways, sickness{stall: 300 * ms, period: 10 * time.Second}, fails},
		{"1.5 s in every 60 s", "quick", sickness{stall: 1500 * ms, period: time.Minute}, atLeastWarns},
		{"50 IOPS", "quick", sickness{iops: 50}, atLeastWarns},
		{"100 IOPS below ext4", "quick", sickness{iops: 100, fs: "ext4"}, fails},
		{"500 IOPS", "raft", sickness{iops: 500}, passes},
		{"100 IOPS", syncAlways, sickness{iops: 100}, fails},
		{"5 MB/s", "raft", sickness{bandwidth: 5}, fails},
		{"15 MB/s", "raft", sickness{bandwidth: 15}, atLeastWarns},
		{"125 MB/s", "raft", sickness{bandwidth: 125}, passes},
		{"reads of 25 ms", "raft", sickness{read: 25 * ms}, atLeastWarns},
		{"reads of 300 ms", "raft", sickness{read: 300 * ms}, fails},
		{"15 ms after a credit", "raft", sickness{flush: 15 * ms, credit: 500}, warns},
		{"1 ms after a credit", "raft", sickness{flush: ms, credit: 500}, []results.Status{results.Pass, results.Warn}},
	} {
		if got := tt.ill.right(tt.profile); !slices.Equal(got, tt.want) {
			t.Errorf("%s, %s: %v, want %v", tt.name, tt.profile, got, tt.want)
		}
	}
}
