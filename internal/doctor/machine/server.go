package machine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/natsfs"
	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/internal/sys/host"
	"storebench/results/measure"
	"storebench/results/system"
)

const (
	defaultStoreFraction = 0.75 // of the free space, if max_file_store is not set (diskAvailable in nats-server)
	smallSemaphore       = 16   // the largest default before 2.12.14 and 2.14.4 on up to 32 CPUs
	openFilesFraction    = 0.8  // of RLIMIT_NOFILE
)

var semaphoreAdvisory = advisory("small-io-semaphore", "The I/O semaphore is small")

func serverName(s host.Server) string {
	return fmt.Sprintf("%s (PID %d)", strings.TrimSpace("nats-server "+s.Version), s.PID)
}

func (a *analyzer) checkFrozen(s host.Server) {
	if !s.Frozen {
		return
	}
	f, dir := frozen, diagnosis.StoreDir
	if s.StoreDir != "" {
		dir = html.ShellJoin(s.HostPath(s.StoreDir))
	}
	f.Steps = diagnosis.ThawSteps(dir)
	a.report(f, "%s is blocked in a write to a frozen file system, as during a snapshot or backup.", serverName(s))
}

// checkServer evaluates the store location, I/O semaphore, open files and GOMEMLIMIT of a local server.
func (a *analyzer) checkServer(s host.Server) {
	name := serverName(s)
	a.details.Add("server", describeServer(s))
	a.checkStoreMount(s)
	a.checkStoreLimits(s)
	if s.IOSemaphore > 0 && s.IOSemaphore <= smallSemaphore {
		fix := "Remove max_concurrent_io from nats.conf."
		if !natsfs.HasMaxConcurrentIO(s.Version) {
			fix = "Versions 2.12.14, 2.14.4 and later allow 4,096."
		}
		a.report(semaphoreAdvisory, "%s allows %d concurrent disk operations, so Raft votes can time out. %s", name, s.IOSemaphore, fix)
	}
	if s.ConfigRejected {
		a.report(advisory("config-edited", "nats-server "+natsfs.TestedVersion+" would reject the nats.conf of a running server"), "Pass the file of %s to storebench doctor.", name)
	}
	if s.MaxFiles > 0 && float64(s.OpenFiles) >= openFilesFraction*float64(s.MaxFiles) {
		a.report(advisory("open-files", "A server is near its limit of open files"), "%s has %s of %s files open. At the limit, writes fail: raise LimitNOFILE.", name, measure.Comma(s.OpenFiles), measure.Comma(s.MaxFiles))
	}
	l, set := s.Limits, parseMemLimit(s.MemLimit)
	limited := l != nil && l.Memory > 0
	if limited && (set == 0 || set > l.Memory) {
		a.report(advisory("gomemlimit", "GOMEMLIMIT is not set below the memory limit"), "%s is killed at %s. Set GOMEMLIMIT=%dMiB.", name, page.Size(l.Memory), l.Memory*9/10>>20)
	}
}

// checkStoreMount reports a store that is not persistent, or that shares its volume with another server.
func (a *analyzer) checkStoreMount(s host.Server) {
	name, m, inspected := serverName(s), s.Mount, a.Volume.Path != ""
	switch {
	case m != nil && system.Volume{FileSystem: m.FileSystem}.InMemory():
		if !inspected {
			a.report(notPersistent, "%s stores in %s, on %s.", name, s.StoreDir, m.FileSystem)
		}
	case diagnosis.IsTemporary(s.StoreDir+"/") && (m == nil || !diagnosis.IsTemporary(m.MountPoint)):
		a.report(temporaryStore, "%s stores in %s, which is emptied at boot or periodically.", name, s.StoreDir)
	case m != nil && m.FileSystem == "overlay" && !inspected:
		a.report(containerLayer, "%s stores in %s, in its container's writable layer.", name, s.StoreDir)
	}
	sharesVolume := func(o host.Server) bool { return o.PID != s.PID && o.Mount != nil && o.Mount.Number == m.Number }
	if m != nil && slices.ContainsFunc(a.Host.Servers, sharesVolume) {
		a.report(advisory("shared-volume", "Several servers share one volume"), "%s stores in %s.", name, s.StoreDir)
	}
}

// checkStoreLimits compares max_file_store and the streams' max_bytes with the capacity of the volume.
func (a *analyzer) checkStoreLimits(s host.Server) {
	if s.Store == nil {
		return
	}
	name, used := serverName(s), s.Store.Used
	capacity, defaultLimit := used+s.Store.Available, int64(defaultStoreFraction*float64(s.Store.Available))
	a.detail("store", "%s used, %s available; max_bytes total %s, %s without max_bytes", page.Size(used), page.Size(s.Store.Available), page.Size(s.Store.TotalMaxBytes), measure.Plural(s.Store.UnboundedStreams, "stream"))
	if s.MaxFileStore > capacity {
		a.report(overcommitted, "%s has a max_file_store of %s, but the volume is full at %s.", name, page.Size(s.MaxFileStore), page.Size(capacity))
	}
	if s.Store.TotalMaxBytes > capacity {
		a.report(overcommitted, "The streams of %s may grow to %s (max_bytes), but the volume is full at %s.", name, page.Size(s.Store.TotalMaxBytes), page.Size(capacity))
	}
	// 2.15.3 counts the store itself as free space (finalizeDynamicMaxStore); earlier releases may not.
	if s.MaxFileStore == 0 && defaultLimit < used {
		f := limitShrinks
		if defaultStoreFraction*float64(capacity) >= float64(used) {
			f = advisory(f.ID, "On older versions, the store exceeds its limit after a restart")
		}
		a.report(f, "%s stores %s with %s free. Without max_file_store, the limit is %s of the space at startup.", name, page.Size(used), page.Size(s.Store.Available), percent(defaultStoreFraction))
	}
}

// parseMemLimit returns the bytes of a GOMEMLIMIT value, or 0 if it is off or invalid.
func parseMemLimit(text string) int64 {
	digits := strings.TrimRight(text, "KMGTiB")
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n << map[string]int{"KiB": 10, "MiB": 20, "GiB": 30, "TiB": 40}[text[len(digits):]]
}

// describeServer lists the known settings and resource usage of s.
func describeServer(s host.Server) string {
	parts := []string{serverName(s)}
	if s.StoreDir != "" {
		parts = append(parts, "store "+s.StoreDir)
	}
	if s.MaxFileStore > 0 {
		parts = append(parts, "max_file_store "+page.Size(s.MaxFileStore))
	}
	if s.IOSemaphore > 0 {
		parts = append(parts, fmt.Sprintf("I/O semaphore %d", s.IOSemaphore))
	}
	if s.MaxFiles > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d files open", s.OpenFiles, s.MaxFiles))
	}
	if s.Resident > 0 {
		parts = append(parts, "RSS "+page.Size(s.Resident))
	}
	if s.MemLimit != "" {
		parts = append(parts, "GOMEMLIMIT="+s.MemLimit)
	}
	if s.MaxProcs != "" {
		parts = append(parts, "GOMAXPROCS="+s.MaxProcs)
	}
	return page.JoinNonEmpty(parts...)
}
