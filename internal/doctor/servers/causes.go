package servers

import (
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
)

// reason is a cause of trouble and how it is told from others. A server has it where one of its proofs
// is seen and none of its excuses.
type reason struct {
	about   *finding.About
	certain bool // its proofs are the server's own words
	effect  bool // others have it as a consequence: it is asked of servers without another cause alone

	proofs  []evidence // each is enough
	excuses []evidence // each says that something else is to blame there
	beside  []evidence // speak for it, and prove nothing
	against []evidence // speak against it, and exclude nothing

	alike  []*finding.About // what logs, a store and the machine show of the same
	byLogs bool             // it is the logs that say what to do

	others func(*server) []string // whom such a server tells of: %o is their names
	all    string                 // what it is where every server has it, and there are several
}

// mayLag are signs that the replicas of a server may still get what they lack.
var mayLag = []evidence{behindOthers, cutOff, locksHeld, atDisk}

// reasons are asked in this order; the first that a server shows is its likely cause. What
// names itself comes first. Slots come before the disk, since behind few of them any disk
// looks slow; the disk before the processor, which a slow disk leaves idle; what follows from
// the others comes last.
var reasons = []reason{
	{about: finding.OutOfSpace, proofs: []evidence{littleRoom}, beside: []evidence{wentOff}, alike: []*finding.About{finding.OutOfSpace, finding.VolumeFull}},
	{about: finding.WentOff, certain: true, proofs: []evidence{wentOff}, excuses: []evidence{littleRoom}, alike: []*finding.About{finding.OutOfSpace}},
	{about: finding.LimitReached, proofs: []evidence{limitReached}, alike: []*finding.About{finding.LimitReached, finding.MaxFileStore, finding.PromisedMore}},
	{about: finding.RemovedFromCluster, proofs: []evidence{says(finding.RemovedFromCluster)}, alike: []*finding.About{finding.RemovedFromCluster}},
	{
		about: finding.WriteFailed, certain: true, proofs: []evidence{failedWrites, says(finding.WriteFailed)},
		alike: []*finding.About{finding.WriteFailed, finding.IOError, finding.ReadOnly, finding.StaleHandle, finding.Corruption},
	},
	{
		about: finding.StreamsLost, certain: true, proofs: []evidence{says(finding.StreamsLost), turnedOff}, excuses: []evidence{wentOff}, byLogs: true,
		alike: []*finding.About{finding.Corruption, finding.EncryptionKey, finding.Permission, finding.StoreRemoved, finding.EmptyVolume, finding.IOError, finding.ReadOnly, finding.StaleHandle},
	},
	{about: finding.StoreRemoved, certain: true, proofs: []evidence{storeGone}, alike: []*finding.About{finding.StoreRemoved}},
	{about: finding.LogBlocked, proofs: []evidence{atLog}, beside: []evidence{locksHeld}},
	{about: finding.Frozen, certain: true, proofs: []evidence{frozen}, beside: []evidence{locksHeld, idleDevice}, alike: []*finding.About{finding.Frozen, finding.SlowStorage, finding.Unknown}},
	{about: finding.Offline, proofs: []evidence{offline}, alike: []*finding.About{finding.Offline}},
	{
		about: finding.Slots, proofs: []evidence{forSlots}, beside: []evidence{locksHeld, behindOthers}, against: []evidence{atDisk},
		alike: []*finding.About{finding.GroupsForSlots, finding.SlotsFew},
	},
	{
		about: finding.Throttle, proofs: []evidence{heldBack}, beside: []evidence{atDisk, locksHeld, behindOthers},
		alike: []*finding.About{finding.SlowStorage, finding.Unknown, finding.IOLimit},
	},
	{
		about: finding.Device, proofs: []evidence{atDisk, slowOperations, locksHeld, fullDevice}, excuses: []evidence{forSlots, heldBack, frozen, atLog},
		beside: []evidence{behindOthers, catchingUp}, against: []evidence{idleDevice, shortOfCPU, withheldCPU, slowRoutes},
		alike: []*finding.About{
			finding.SlowStorage, finding.Unknown, finding.VolumeSilent, finding.DeviceErrors, finding.FileSystemErrors, finding.DiskHealth, finding.IOPressed, finding.IOLimit,
			finding.RAIDDegraded, finding.RAIDSyncing, finding.WriteBack, finding.NetworkFileSystem, finding.NetworkDevice, finding.HardDisk, finding.CopyOnWrite, finding.FUSE,
		},
		all: "the storage under all servers (%s) is too slow: a backend that they share, the same kind of volume, or their load",
	},
	{
		about: finding.CPU, proofs: []evidence{standsStill, shortOfCPU, usedUpCPU}, excuses: []evidence{atDisk, forSlots, locksHeld, fullDevice},
		beside: []evidence{throttledAtTimes, withheldCPU, behindOthers, slowRoutes},
		alike:  []*finding.About{finding.CPU, finding.ProcessPause, finding.CPUThrottled, finding.CPUPressed, finding.MaxProcs},
	},
	{
		about: finding.Memory, proofs: []evidence{shortOfMemory}, beside: []evidence{catchingUp, shortOfCPU},
		alike: []*finding.About{finding.NoMemLimit, finding.MemoryHigh, finding.MemoryPressed, finding.KilledForMemory},
	},
	{
		about: finding.StreamLoad, proofs: []evidence{overloadedStream}, excuses: []evidence{atDisk, forSlots, locksHeld, fullDevice}, beside: []evidence{shortOfCPU},
	},
	{about: finding.NoAnswer, proofs: []evidence{silent}, beside: []evidence{behindOthers}},
	{about: finding.NotReady, certain: true, proofs: []evidence{says(finding.NotReady)}},
	{about: finding.Renamed, proofs: []evidence{newName}, others: oldNames, alike: []*finding.About{finding.Renamed}},
	{about: finding.ServerGone, proofs: []evidence{goneServers}, others: namesOfLost},
	{about: finding.NoMajority, certain: true, proofs: []evidence{ofStreams(noMajority)}, beside: []evidence{goneServers}},
	{about: finding.Network, effect: true, proofs: []evidence{cutRoutes, slowRoutes}, beside: []evidence{behindOthers}, against: []evidence{withheldCPU}, alike: []*finding.About{finding.Network}},
	{about: finding.MetaLayer, effect: true, proofs: []evidence{leaderlessMeta}, alike: []*finding.About{finding.MetaLayer}},
	{about: finding.NoMember, effect: true, certain: true, proofs: []evidence{noMember}},
	{about: finding.Miscounted, proofs: []evidence{miscounted}},
	{about: finding.CatchUp, effect: true, proofs: []evidence{catchingUp}, alike: []*finding.About{finding.CatchUp, finding.ApplyQueue, finding.Ingest}},
	{about: finding.Behind, effect: true, proofs: []evidence{behindOthers}},
	{about: finding.Unknown, effect: true, proofs: []evidence{noAnswer}},
	{about: finding.Degraded, effect: true, certain: true, proofs: []evidence{ofStreams(degraded), ofConsumers(degradedConsumer)}},
	{about: finding.MaybeOffline, effect: true, certain: true, proofs: []evidence{maybeOffline}},
	{about: finding.Moving, effect: true, certain: true, proofs: []evidence{ofStreams(moving)}},
	{about: finding.ReplicasDiffer, certain: true, proofs: []evidence{ofStreams(fewerMessages)}, excuses: mayLag},
	{about: finding.ConsumerAhead, certain: true, proofs: []evidence{ofConsumers(ahead)}, excuses: mayLag},
	{about: finding.ConsumersDiffer, certain: true, proofs: []evidence{ofConsumers(otherPosition)}, excuses: append(mayLag, catchingUp)},
	{about: finding.ConsumerStuck, certain: true, proofs: []evidence{ofConsumers(stuck)}},
	{about: finding.Overtaken, certain: true, proofs: []evidence{ofConsumers(overtaken)}},
	{about: finding.NotCopying, certain: true, proofs: []evidence{ofStreams(notCopying)}},
	{about: finding.MaxConnections, certain: true, proofs: []evidence{noMoreClients}},
	{about: finding.AccountLimit, certain: true, proofs: []evidence{accountFull, ofStreams(refuses), ofStreams(crowded)}, alike: []*finding.About{finding.AccountLimit}},
}

// Cause is a finding of servers, with what others may say of the same.
type Cause struct {
	*finding.Finding
	Of     *Cluster
	Alike  []*finding.About // what logs, a store and a machine show of the same
	ByLogs bool             // it is the logs that say what to do
}

// Guessed says that JetStream is off on all servers of the cause, which do not show why.
func (c Cause) Guessed() bool {
	return c.Is(finding.StreamsLost, finding.WentOff) && !slices.ContainsFunc(c.Of.servers, func(s *server) bool { return slices.Contains(c.Nodes, s.name) && !s.disabled() })
}

// Find finds the causes in each cluster, and why servers there are not healthy. To each cause others may add.
func Find(clusters []*Cluster, at time.Time, add func(Cause)) (found []*finding.Finding) {
	for _, r := range reasons {
		for _, of := range clusters {
			if f := r.find(of.servers); f != nil {
				f.Since = at
				add(Cause{f, of, r.alike, r.byLogs})
				if r.certain {
					f.Certainty = finding.Certain
				}
				found = append(found, f)
			}
		}
	}
	for _, of := range clusters {
		if f := of.unhealthy(at); f != nil {
			found = append(found, f)
			of.leaderless(found)
		}
	}
	return found
}

// find is the finding of a cause in a cluster, nil where no server shows it.
func (r reason) find(servers []*server) *finding.Finding {
	var nodes, for_, against []string
	certainty := finding.Possible
	say := func(list *[]string, s *server, signs []evidence) (said int) {
		for _, sign := range signs {
			if text := sign(s); text != "" {
				*list = append(*list, s.name+": "+text)
				said++
			}
		}
		return said
	}
	for _, s := range servers {
		if r.effect && s.sick || say(new([]string), s, r.excuses) > 0 {
			continue
		}
		proofs := say(&for_, s, r.proofs)
		if proofs == 0 {
			continue
		}
		nodes = append(nodes, s.name)
		if proofs+say(&for_, s, r.beside) > 1 {
			certainty = finding.Likely
		}
		say(&against, s, r.against)
	}
	if nodes == nil {
		return nil
	}
	f := r.about.On(page.Names(nodes))
	if r.all != "" && len(servers) > 1 && len(nodes) == len(servers) {
		f.What = strings.ReplaceAll(r.all, "%s", page.Names(nodes))
	}
	f.Nodes, f.Cluster, f.Certainty, f.For, f.Against = nodes, servers[0].cluster.name, certainty, for_, against
	var lost, said []string
	for _, s := range servers {
		if slices.Contains(nodes, s.name) {
			s.sick, said = true, append(said, strings.Split(says(r.about)(s), "; ")...)
			if r.others != nil {
				lost = append(lost, r.others(s)...)
			}
		}
	}
	exactly(f, said)
	others := page.Names(slices.Compact(slices.Sorted(slices.Values(lost))))
	f.What = strings.ReplaceAll(f.What, "%o", others)
	for i, text := range f.Now {
		f.Now[i] = exact(strings.ReplaceAll(text, "%o", others), nodes, servers)
	}
	f.Now = append(f.Now, ofPods(r.about.Pod, nodes, servers)...)
	return f
}
