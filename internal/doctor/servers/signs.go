package servers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results/measure"
)

// server is one of those that were asked, with what the others say of it.
type server struct {
	Watched
	name    string
	cluster *Cluster
	others  []*server // of its cluster
	asked   []*server // all, of other clusters too
	streams map[string]stream
	served  map[string]*monitor.Cluster // the streams of all clusters, by the ids of their accounts
	sick    bool                        // a cause was found there already
}

// well says whether another server is not known to be sick; one that is not asked may be.
func (s *server) well(name string) bool {
	return !slices.ContainsFunc(s.others, func(o *server) bool { return o.name == name && o.sick })
}

// evidence is a sign of a server in words; empty where it does not show it.
type evidence func(*server) string

// From where on a figure is a sign. They were set by recordings of real clusters
// (testdata/checkups); healthy ones stayed below, on a busy machine too.
const (
	manyAtDisk    = 8                      // goroutines in calls on files at once
	slowOperation = 100 * time.Millisecond // of an operation on a file, with its slot
	manyForSlots  = 3                      // goroutines that wait for an I/O slot
	longForSlots  = 0.2                    // seconds waited for slots, of all operations, in each second
	slowAnswer    = time.Second            // of an endpoint
	timesSlower   = 10                     // the same, than those that take no lock
	farBehind     = 200                    // Raft entries that a replica lacks
	longSilent    = 5 * time.Second        // since a leader heard of a replica; a leader speaks every second
	longGone      = 30 * time.Second       // the same, of a server that did not answer
	slowRoute     = 100 * time.Millisecond // of a ping; servers of a cluster are under 10 ms apart
	starvedRoute  = 500 * time.Millisecond // the same, on a machine without processors, which answers late
	routeWaits    = 1 << 20                // bytes that wait for a route
	mostCPU       = 0.85                   // of the processors that the server may use
	littleCPU     = 10                     // percent of one processor
	manyRunnable  = 40                     // goroutines that have work and no processor, for each of these
	mostMemory    = 0.9                    // of GOMEMLIMIT
	fullStore     = 0.95                   // of max_file_store
	longQueue     = 5_000                  // messages that wait to be stored in a stream
	catchUpQueue  = 1_000                  // messages that a follower has fetched and not stored
	manyPending   = 100                    // requests that wait for the meta group
)

// Endpoints by what they wait for: some take no lock that a write may hold. Of the others,
// those with short answers take long for a lock alone; jsz and the raftz of an account may
// have very much to tell.
var (
	lockless = []string{"routez", "connz", "ipqueuesz"}
	locking  = []string{"varz", "raftz", "healthz"}
)

// late are those of some endpoints that took at least slowAnswer, and how long the slowest one
// took.
func late(l *monitor.Look, of []string) (names []string, longest time.Duration, hung bool) {
	for _, t := range l.Timings {
		if t.Behind != "" || t.Error != "" && !t.Hung || !slices.Contains(of, t.Endpoint) {
			continue
		}
		if longest = max(longest, t.Took); t.Took >= slowAnswer {
			names, hung = append(names, t.Endpoint), hung || t.Hung
		}
	}
	return names, longest, hung
}

func lateWords(endpoints []string, took time.Duration, hung bool) string {
	if hung {
		return fmt.Sprintf("%s gave no answer within %s", page.Names(endpoints), page.Duration(took))
	}
	return fmt.Sprintf("%s answered after %s", page.Names(endpoints), page.Duration(took))
}

// locksHeld: what takes locks answers late, or not at all, and what takes none answers at
// once. A lock is held for seconds by a write that takes as long. One answer that is late once may be the network's doing:
// there have to be two witnesses, or none that answers.
func locksHeld(s *server) string {
	if usedUpCPU(s) != "" {
		return ""
	}
	first, _, _ := late(s.Before, locking)
	second, _, _ := late(s.After, locking)
	for _, l := range []*monitor.Look{s.After, s.Before} {
		held, took, hung := late(l, locking)
		_, atOnce, _ := late(l, lockless)
		if len(held) > 0 && (hung || len(first)+len(second) > 1) && atOnce > 0 && took >= timesSlower*atOnce {
			return fmt.Sprintf("%s, and what takes no lock within %s: %s", lateWords(held, took, hung), page.Duration(atOnce), heldBy(held))
		}
	}
	return ""
}

// heldBy names whose lock it is by the endpoints that wait for it.
func heldBy(held []string) string {
	switch {
	case slices.Equal(held, []string{"varz"}):
		return "another request for varz hangs, as they are answered one by one"
	case slices.Contains(held, "varz") || slices.Contains(held, "raftz"):
		return "JetStream's own lock is held, or the meta group's"
	}
	return "a Raft group's lock is held"
}

// silent: it answers nothing at all, and others do.
func silent(s *server) string {
	return page.If(!s.Answered(), "no endpoint answered within %s, twice", page.Duration(s.After.Timing("routez").Took))
}

// standsStill: even what takes no lock answers late, in both looks.
func standsStill(s *server) string {
	_, first, _ := late(s.Before, lockless)
	endpoints, second, hung := late(s.After, lockless)
	return page.If(s.Answered() && min(first, second) >= slowAnswer, "%s, and take no lock", lateWords(endpoints, second, hung))
}

// noAnswer: an endpoint gave none.
func noAnswer(s *server) string {
	var hung []string
	for _, t := range s.After.Timings {
		if t.Hung {
			hung = append(hung, t.Endpoint)
		}
	}
	return page.If(hung != nil, "%s gave no answer: a store's lock is held, or there is very much to tell", page.Names(hung))
}

// atDisk: many goroutines are inside calls on files, each time one looks.
func atDisk(s *server) string {
	a, b := s.Before.Stacks, s.After.Stacks
	if a == nil || b == nil {
		return ""
	}
	first, _ := monitor.Sum(a.Disk)
	second, since := monitor.Sum(b.Disk)
	if min(first, second) < manyAtDisk {
		return ""
	}
	return fmt.Sprintf("%d, then %d goroutines stood in calls on files, most in %s (%s)", first, second, b.Disk[0].Function, b.Disk[0].Call) +
		page.If(since > 0, ", one for %s", page.Duration(since))
}

// atLog: each time one looks it writes a line of its log, and to no other file. A server that merely logs much uses its CPU.
func atLog(s *server) string {
	for _, l := range []*monitor.Look{s.Before, s.After} {
		if !l.Stacks.Logging() || l.Varz != nil && l.Varz.CPU >= littleCPU {
			return ""
		}
	}
	return page.If(fullDevice(s) == "" && frozen(s) == "", "in both looks it stood in the write of a line")
}

// noMoreClients: it has as many as it may.
func noMoreClients(s *server) string {
	if v := s.After.Varz; v != nil && v.MaxConnections > 0 && v.Connections >= v.MaxConnections {
		return "it has " + measure.Plural(v.Connections, "connection")
	}
	return ""
}

// slowOperations: many wait for the slots of a few, and each of these takes long. While an
// endpoint waited for a lock, all who were in line before it had their turn at most once.
func slowOperations(s *server) string {
	for _, l := range []*monitor.Look{s.After, s.Before} {
		if l.Stacks == nil {
			continue
		}
		atWork, _ := monitor.Sum(l.Stacks.Disk)
		inLine, _ := monitor.Sum(l.Stacks.Slots)
		_, waited, hung := late(l, locking)
		if !hung || atWork == 0 || inLine == 0 {
			continue
		}
		if each := waited * time.Duration(atWork) / time.Duration(atWork+inLine); each >= slowOperation {
			return fmt.Sprintf("%d goroutines wait for an I/O slot behind %d that are in calls on files, each of which takes %s or more", inLine, atWork, page.Duration(each))
		}
	}
	return ""
}

// forSlots: operations on files wait in line before the disk is even asked, and the disk is
// not what makes them wait.
func forSlots(s *server) string {
	if usedUpCPU(s) != "" || slowOperations(s) != "" || fullDevice(s) != "" || heldBack(s) != "" {
		return ""
	}
	if a, b := s.Before.Varz, s.After.Varz; a != nil && b != nil && a.DiskWait != nil && b.DiskWait != nil {
		waited, elapsed := (b.DiskWait.Time - a.DiskWait.Time).Seconds(), s.elapsed().Seconds()
		if elapsed > 0 && waited/elapsed >= longForSlots {
			return fmt.Sprintf("operations on files waited %s together for one of the I/O slots within %s, %s of them", page.Duration(b.DiskWait.Time-a.DiskWait.Time), page.Duration(s.elapsed()), measure.Comma(int64(b.DiskWait.Waits-a.DiskWait.Waits)))
		}
		if min(a.DiskWait.Waiters, b.DiskWait.Waiters) >= manyForSlots {
			return fmt.Sprintf("%d, then %d operations on files waited for an I/O slot", a.DiskWait.Waiters, b.DiskWait.Waiters)
		}
	}
	if a, b := s.Before.Stacks, s.After.Stacks; a != nil && b != nil {
		first, _ := monitor.Sum(a.Slots)
		if second, _ := monitor.Sum(b.Slots); min(first, second) >= manyForSlots {
			return fmt.Sprintf("%d, then %d goroutines waited for an I/O slot", first, second)
		}
	}
	return ""
}

func (s *server) elapsed() time.Duration { return s.After.At.Sub(s.Before.At) }

// shortOfCPU: it uses up its processors, or much waits for one.
func shortOfCPU(s *server) string {
	v := s.After.Varz
	if v == nil || v.Processors == 0 {
		return ""
	}
	if used := v.CPU / 100 / float64(v.Processors); used >= mostCPU {
		return fmt.Sprintf("it uses %.0f %% of its %s", 100*used, measure.Plural(v.Processors, "processor"))
	}
	if a := s.Before.Stacks; a != nil && a.Runnable >= manyRunnable*v.Processors {
		return fmt.Sprintf("%d goroutines had work and no processor (it has %d)", a.Runnable, v.Processors)
	}
	return ""
}

func shortOfMemory(s *server) string {
	v := s.After.Varz
	if v == nil || v.MemoryLimit == nil || float64(v.Memory) < mostMemory*float64(*v.MemoryLimit) {
		return ""
	}
	return fmt.Sprintf("it takes %s of a GOMEMLIMIT of %s: the garbage collector works without end", page.Size(v.Memory), page.Size(*v.MemoryLimit))
}

// replica is a server as the leaders of groups see it.
type replica struct {
	groups, behind int
	most           uint64
	silent         time.Duration
}

// seenAs adds up what other servers say of this one in a look.
func (s *server) seenAs(look func(Watched) *monitor.Look) (r replica) {
	add := func(all []monitor.Replica) {
		for _, one := range all {
			if one.Name != s.name {
				continue
			}
			r.groups++
			if one.Lag >= farBehind || one.Active >= longSilent {
				r.behind++
			}
			r.most, r.silent = max(r.most, one.Lag), max(r.silent, one.Active)
		}
	}
	for _, o := range s.others {
		j := look(o.Watched).Jsz
		if j == nil {
			continue
		}
		if j.Meta != nil {
			add(j.Meta.Replicas)
		}
		for _, a := range j.Accounts {
			for _, stream := range a.Streams {
				if stream.Cluster != nil && stream.Cluster.Leader == o.name {
					add(stream.Cluster.Replicas)
				}
			}
		}
	}
	return r
}

func before(w Watched) *monitor.Look { return w.Before }
func after(w Watched) *monitor.Look  { return w.After }

// behindOthers: leaders on other servers wait for this one's replicas.
func behindOthers(s *server) string {
	a, b := s.seenAs(before), s.seenAs(after)
	if b.behind == 0 || a.behind == 0 {
		return ""
	}
	return fmt.Sprintf("its replicas of %d of %s are behind", b.behind, measure.Plural(b.groups, "group")) +
		page.If(b.most > 0, ", up to %s entries", measure.Comma(int64(b.most))) +
		page.If(b.silent >= longSilent, ", not heard of for %s", page.Duration(b.silent))
}

// off says whether JetStream is off on a server that others count on.
func (s *server) off() bool {
	return s.disabled() && s.seenAs(after).groups > 0
}

func (s *server) disabled() bool { return s.After.Jsz != nil && s.After.Jsz.Disabled }

// wentOff: JetStream turned itself off. /healthz says so unless the server stops, or is not to have it.
func wentOff(s *server) string {
	h := s.After.Health
	return page.If(s.off() && (h == nil || slices.ContainsFunc(h.Reasons(), lostStream.MatchString)), "JetStream is disabled on it, and other servers count on its replicas")
}

// turnedOff: it is healthy without JetStream.
func turnedOff(s *server) string {
	return page.If(s.off() && s.After.Health != nil && s.After.Health.Reasons() == nil, "JetStream is not enabled in its configuration, and other servers count on its replicas")
}

// limitReached: JetStream works, and may store no more.
func limitReached(s *server) string {
	j := s.After.Jsz
	if j == nil || j.Disabled {
		return ""
	}
	// Memory is refused only above the limit, and a stream whose max_bytes is all of it stays just below.
	return cmp.Or(usedUp(j.Store, j.Config.MaxStore, fullStore, "max_file_store"), usedUp(j.Memory, j.Config.MaxMemory, 1, "max_memory_store"))
}

// usedUp tells of a limit of which a share is used.
func usedUp(used uint64, limit int64, share float64, name string) string {
	return page.If(limit > 0 && float64(used) >= share*float64(limit), "%s of its %s of %s are used", page.Size(int64(used)), name, page.Size(limit))
}

// What an account is counted above its streams before it is a sign: servers tell each other of it with a delay.
const (
	miscountedTimes = 1.5
	miscountedBytes = 64 << 20
)

// miscounted: it counts an account far above what all servers of its cluster store of it.
func miscounted(s *server) string {
	if s.After.Jsz == nil || s.After.Jsz.Meta != nil && s.After.Jsz.Meta.Size > s.members(s.others) {
		return "" // others may store the rest
	}
	held := map[string]uint64{}
	for _, o := range append([]*server{s}, s.others...) {
		if o.After.Jsz == nil {
			return ""
		}
		for _, a := range o.After.Jsz.Accounts {
			for _, stream := range a.Streams {
				held[a.Name] += stream.State.Bytes
			}
		}
	}
	var found []string
	for _, a := range s.After.Jsz.Accounts {
		if float64(a.Store) > miscountedTimes*float64(held[a.Name])+miscountedBytes {
			found = append(found, fmt.Sprintf("it counts %s for the account %s, whose streams hold %s", page.Size(int64(a.Store)), a.Name, page.Size(int64(held[a.Name]))))
		}
	}
	return strings.Join(found, "; ")
}

// failedWrites: a Raft group keeps the error of its log and goes no further.
func failedWrites(s *server) string {
	n := 0
	for _, g := range s.After.Groups {
		if g.WriteError != nil {
			n++
		}
	}
	return page.If(n > 0, "%s stopped at a write error (wal_error in raftz)", measure.Plural(n, "Raft group"))
}
