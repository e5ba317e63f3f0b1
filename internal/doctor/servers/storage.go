package servers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// Thresholds for slow storage.
const (
	manyInIO          = 8                      // goroutines in file I/O at once
	manyAtSemaphore   = 3                      // goroutines waiting for the I/O semaphore
	semaphoreWaitRate = 0.2                    // seconds of waiting per second, summed over all operations
	slowOperation     = 100 * time.Millisecond // one file operation
	slowResponse      = time.Second            // one monitoring request
	lockLatencyRatio  = 10                     // latency of locking endpoints relative to lock-free ones
	idleCPU           = 10                     // percent of one CPU
)

// Thresholds for full storage.
const (
	minFreeFraction = 0.03
	minFreeInodes   = 1000    // each stream and consumer needs several
	minFreeBytes    = 1 << 20 // with less, writes are about to fail
	nearStoreLimit  = 0.95    // fraction of max_file_store
	atStoreLimit    = 0.99
)

// Endpoints by whether they take a lock that is held during disk I/O. jsz and the raftz of an
// account are in neither list, because a large response can also make them slow.
var (
	lockFreeEndpoints = []string{"routez", "connz", "ipqueuesz"}
	lockingEndpoints  = []string{"varz", "raftz", "healthz"}
)

// latency summarizes the response times of a set of endpoints.
type latency struct {
	slow []string // paths of those that took at least slowResponse
	max  time.Duration
	hung bool
}

// latencyOf summarizes the response times of the given endpoints in one snapshot.
func latencyOf(snap *monitor.Snapshot, endpoints []string) (l latency) {
	for _, t := range snap.Timings {
		failed := t.Error != "" && !t.Hung
		if t.BlockedBy != "" || failed || !slices.Contains(endpoints, t.Endpoint) {
			continue
		}
		if l.max = max(l.max, t.Took); t.Took >= slowResponse {
			l.slow, l.hung = append(l.slow, "/"+t.Endpoint), l.hung || t.Hung
		}
	}
	return l
}

func (l latency) String() string {
	verb := "took"
	if l.hung {
		verb = "timed out after"
	}
	return fmt.Sprintf("%s %s %s", page.JoinNames(l.slow), verb, page.Duration(l.max))
}

// locksHeld detects that locking endpoints are slow while lock-free ones are fast. A single slow
// response could be due to the network, so it takes two, or a timeout.
func locksHeld(s *server) string {
	if cpuQuotaExhausted(s) != "" { // a throttled goroutine keeps its locks
		return ""
	}
	slow := len(latencyOf(s.Before, lockingEndpoints).slow) + len(latencyOf(s.After, lockingEndpoints).slow)
	for _, snap := range []*monitor.Snapshot{s.After, s.Before} {
		locking, free := latencyOf(snap, lockingEndpoints), latencyOf(snap, lockFreeEndpoints)
		lockingSlow := locking.slow != nil && (locking.hung || slow > 1)
		if lockingSlow && free.max > 0 && locking.max >= lockLatencyRatio*free.max {
			return fmt.Sprintf("On %s, %s, waiting for locks that are held during disk writes; lock-free endpoints took %s.", s.label, locking, page.Duration(free.max))
		}
	}
	return ""
}

// goroutinesInIO detects many goroutines blocked in file I/O in both snapshots.
func goroutinesInIO(s *server) string {
	a, b := s.Before.Stacks, s.After.Stacks
	if a == nil || b == nil || min(a.Disk.Count(), b.Disk.Count()) < manyInIO {
		return ""
	}
	return fmt.Sprintf("On %s, %d and then %d goroutines were blocked in file I/O (normal: under %d), most in %s.",
		s.label, a.Disk.Count(), b.Disk.Count(), manyInIO, b.Disk[0].Function)
}

// noIOWait matches if few goroutines are in file I/O or waiting for it, which is evidence against a
// storage problem.
func noIOWait(s *server) string {
	stacks := s.Before.Stacks
	if stacks == nil {
		return ""
	}
	n := stacks.Disk.Count() + stacks.Semaphore.Count()
	if n < manyInIO {
		return fmt.Sprintf("On %s, %d of %d goroutines were in file I/O or waiting for it.", s.label, n, stacks.Goroutines)
	}
	return ""
}

// ioUnobserved matches if neither stacks nor device statistics could have shown a slow disk.
func ioUnobserved(s *server) string {
	if s.Before.Stacks == nil && s.device().Name == "" {
		return fmt.Sprintf("The I/O of %s could not be observed.", s.label)
	}
	return ""
}

// slowOperations derives a lower bound for the latency of a file operation when a small semaphore
// hides a slow disk: while an endpoint waited for a lock, each queued operation ran at most once.
func slowOperations(s *server) string {
	for _, snap := range []*monitor.Snapshot{s.After, s.Before} {
		locking := latencyOf(snap, lockingEndpoints)
		if snap.Stacks == nil || !locking.hung {
			continue
		}
		active, queued := snap.Stacks.Disk.Count(), snap.Stacks.Semaphore.Count()
		if active <= 0 || queued <= 0 {
			continue
		}
		if each := time.Duration(float64(locking.max) * float64(active) / (float64(active) + float64(queued))); each >= slowOperation {
			return fmt.Sprintf("On %s, %d goroutines waited for the I/O semaphore behind %d file operations that took at least %s each.", s.label, queued, active, page.Duration(each))
		}
	}
	return ""
}

// semaphoreWaits detects queuing for the I/O semaphore, from the counters of /varz or from goroutine
// stacks.
func semaphoreWaits(s *server) string {
	var first, second int
	a, b := s.Before.Varz, s.After.Varz
	hasDiskWait := func(v *monitor.Varz) bool { return v != nil && v.DiskWait != nil }
	if hasDiskWait(a) && hasDiskWait(b) {
		if waited := b.DiskWait.Time - a.DiskWait.Time; s.elapsed() > 0 && waited.Seconds() >= semaphoreWaitRate*s.elapsed().Seconds() {
			return fmt.Sprintf("On %s, %s waited a total of %s for the I/O semaphore within %s (normal: no waiting).",
				s.label, measure.Plural(int64(b.DiskWait.Waits-a.DiskWait.Waits), "file operation"), page.Duration(waited), page.Duration(s.elapsed()))
		}
		first, second = int(a.DiskWait.Waiters), int(b.DiskWait.Waiters)
	}
	if a, b := s.Before.Stacks, s.After.Stacks; a != nil && b != nil && min(first, second) < manyAtSemaphore {
		first, second = a.Semaphore.Count(), b.Semaphore.Count()
	}
	if min(first, second) >= manyAtSemaphore {
		return fmt.Sprintf("On %s, %d and then %d file operations were waiting for the I/O semaphore (normal: none).", s.label, first, second)
	}
	return ""
}

// blockedOnLog detects a server that is blocked writing its log. It requires an idle CPU, which excludes a
// server that merely logs a lot.
func blockedOnLog(s *server) string {
	for _, snap := range []*monitor.Snapshot{s.Before, s.After} {
		if !snap.Stacks.Logging() || snap.Varz != nil && snap.Varz.CPU >= idleCPU {
			return ""
		}
	}
	return fmt.Sprintf("In both snapshots, %s was blocked in a write to its log, and in no other file I/O.", s.label)
}

// device returns the statistics of the store's device, or the zero value if they are unknown.
func (s *server) device() measure.Device {
	if s.System == nil || s.System.Device == nil {
		return measure.Device{}
	}
	return *s.System.Device
}

// deviceLoad matches if the device reaches both a utilization and a mean latency in seconds.
func deviceLoad(s *server, utilization, seconds float64) string {
	d := s.device()
	loaded := d.Busy >= utilization && max(d.FlushSeconds, d.WriteSeconds, d.ReadSeconds) >= seconds
	if !loaded {
		return ""
	}
	var read string
	if d.ReadSeconds >= seconds {
		read = ", a read " + page.Seconds(d.ReadSeconds)
	}
	return fmt.Sprintf("Device %s of %s was at %s utilization; a write took %s and a cache flush %s%s (normal: under %s).", d.Name, s.label, percent(d.Busy),
		page.Seconds(d.WriteSeconds), page.Seconds(d.FlushSeconds), read, page.Seconds(cause.DeviceSlow))
}

// busyDevice matches if the device is slow, but short of saturatedDevice.
func busyDevice(s *server) string {
	if saturatedDevice(s) == "" {
		return deviceLoad(s, cause.DeviceBusy, cause.DeviceSlow)
	}
	return ""
}

// saturatedDevice matches if the store's device is fully utilized and has a high latency.
func saturatedDevice(s *server) string {
	return deviceLoad(s, cause.DeviceSaturated, cause.DeviceStall)
}

// hungDevice matches if the store's device is fully utilized but completes no request.
func hungDevice(s *server) string {
	d := s.device()
	if d.Busy >= cause.DeviceSaturated && d.Reads+d.Writes+d.Flushes == 0 {
		return fmt.Sprintf("Device %s of %s was at %s utilization and completed no request.", d.Name, s.label, percent(d.Busy))
	}
	return ""
}

// idleDevice matches if the store's device has a low utilization, which is evidence against a storage
// problem.
func idleDevice(s *server) string {
	d := s.device()
	if d.Name != "" && d.Busy < cause.DeviceBusy {
		return fmt.Sprintf("Device %s of %s was at only %s utilization.", d.Name, s.label, percent(d.Busy))
	}
	return ""
}

// frozen matches if the server is blocked on a frozen file system.
func frozen(s *server) string {
	if s.Process != nil && s.Process.Frozen {
		return fmt.Sprintf("The kernel reports that a thread of %s is waiting for a frozen file system.", s.label)
	}
	return ""
}

// ioThrottled detects slow I/O on a device that has spare capacity and a cgroup limit.
func ioThrottled(s *server) string {
	d := s.device()
	if s.Process == nil || d.Name == "" {
		return ""
	}
	deviceLoaded := busyDevice(s)+saturatedDevice(s)+hungDevice(s) != ""
	waitsForIO := goroutinesInIO(s)+locksHeld(s) != ""
	if deviceLoaded || !waitsForIO {
		return ""
	}
	limit := s.Process.Limits.IOLimitOn(d.Name)
	if limit == nil {
		return ""
	}
	return fmt.Sprintf("The cgroup of %s limits device %s (%s), which was at only %s utilization.", s.label, d.Name, results.FormatIOLimit(*limit), percent(d.Busy))
}

func lowFreeSpace(s *server) string {
	if s.Process == nil || s.Process.Store == nil {
		return ""
	}
	store := s.Process.Store
	if store.InodesKnown && store.Inodes < minFreeInodes {
		return fmt.Sprintf("The volume of %s has %s.", s.label, measure.Plural(store.Inodes, "free inode"))
	}
	size := cmp.Or(store.VolumeSize, store.Used+store.Available)
	if float64(store.Available) < minFreeFraction*float64(size) {
		return fmt.Sprintf("The volume of %s has %s free of %s.", s.label, page.Size(store.Available), page.Size(size))
	}
	return ""
}

// noFreeSpace matches if free space is exhausted, or low while writes have failed.
func noFreeSpace(s *server) string {
	low := lowFreeSpace(s)
	if low == "" {
		return ""
	}
	store := s.Process.Store
	exhausted := store.Available < minFreeBytes || store.InodesKnown && store.Inodes == 0
	if exhausted || jetStreamDisabled(s)+walErrors(s) != "" {
		return low
	}
	return ""
}

// storeLimit returns a check that matches if at least fraction of max_file_store is used.
func storeLimit(fraction float64) check {
	return func(s *server) string {
		j := s.After.Jsz
		limited := j != nil && !j.Disabled && j.Config.MaxStore > 0
		if !limited || float64(j.Store) < fraction*float64(j.Config.MaxStore) {
			return ""
		}
		return fmt.Sprintf("%s stores %s, and rejects messages at its max_file_store of %s.", s.label, page.Size(int64(j.Store)), page.Size(j.Config.MaxStore))
	}
}

// jetStreamDisabled detects that JetStream shut itself down. It excludes servers that are configured
// without JetStream, are shutting down, or were removed from the meta group.
func jetStreamDisabled(s *server) string {
	if s.After.Jsz == nil || !s.After.Jsz.Disabled {
		return ""
	}
	_, lag := s.lag()
	unexpected := slices.ContainsFunc(s.After.Health.Reasons(), func(r string) bool { return strings.Contains(r, "JetStream not enabled") })
	removed := lag.groups == 0 && len(s.cluster.lagAfter) > 0 // leaders list other followers only
	expectedByPeers := s.After.Health == nil && lag.groups > 0
	if unexpected && !removed || expectedByPeers {
		return fmt.Sprintf("JetStream is configured on %s but disabled. nats-server does this when its volume is full or not writable.", s.label)
	}
	return ""
}

// walErrors detects Raft groups that stopped after a write error.
func walErrors(s *server) string {
	n := 0
	for _, g := range s.After.Groups {
		if g.WriteError != nil {
			n++
		}
	}
	if n > 0 {
		return fmt.Sprintf("On %s, %s stopped after a write error (wal_error in /raftz).", s.label, measure.Plural(n, "Raft group"))
	}
	return ""
}

// storeMissing detects streams that hold data although the store directory has no files. The
// directory is read separately from the snapshots, so new streams do not count.
func storeMissing(s *server) string {
	p := s.Process
	storeEmpty := p != nil && p.Store != nil && p.Store.Empty
	if !storeEmpty || !s.usesStoreDir(p.StoreDir) {
		return ""
	}
	var stored uint64
	for _, r := range s.streams {
		if r.Config != nil && r.Config.Storage == "file" && s.Before.Jsz.Now.Sub(r.Created) > minInterval {
			stored += r.State.Bytes
		}
	}
	if stored > 0 {
		return fmt.Sprintf("%s reports %s in file streams, but %s has no files.", s.label, page.Size(int64(stored)), p.StoreDir)
	}
	return ""
}

// temporaryStore detects a store in a temporary directory, unless a volume is mounted there.
func temporaryStore(s *server) string {
	dir := s.node().StoreDir
	mounted := s.Process != nil && s.Process.Mount != nil && diagnosis.IsTemporary(s.Process.Mount.MountPoint)
	if diagnosis.IsTemporary(dir+"/") && !mounted {
		return fmt.Sprintf("%s stores its data in %s, which a reboot or a periodic cleanup can erase.", s.label, dir)
	}
	return ""
}
