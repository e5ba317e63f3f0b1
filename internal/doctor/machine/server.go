package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/natsfs"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results"
	"storebench/results/measure"
)

// goBytes reads a size as Go's runtime takes it (GOMEMLIMIT); 0 for off and what it refuses.
func goBytes(text string) int64 {
	digits := strings.TrimRight(text, "KMGTiB")
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return 0
	}
	shift := map[string]int{"": 0, "B": 0, "KiB": 10, "MiB": 20, "GiB": 30, "TiB": 40}[text[len(digits):]]
	return n << shift
}

func memoryLimit(e *examining) {
	for _, l := range limits(e.machine) {
		if l.OOMKills > 0 {
			e.find(finding.KilledForMemory.Says("in the cgroup of %s the kernel killed a process for its memory %s", l.who, measure.Plural(l.OOMKills, "time")))
		}
		if l.MemoryHigh > 0 && float64(l.MemoryUsed) > finding.NearHigh.Value*float64(l.MemoryHigh) {
			e.find(finding.MemoryHigh.Says("%s takes %s with its page cache, and is slowed down above %s (memory.high)", l.who, page.Size(l.MemoryUsed), page.Size(l.MemoryHigh)))
		}
	}
}

func memLimit(e *examining, s host.Server, pid string) {
	if s.Limits == nil {
		return
	}
	limit, set := s.Limits.Memory, goBytes(s.MemLimit)
	f := finding.NoMemLimit.On(fmt.Sprintf("%dMiB", limit*9/10>>20)).Says("%s may take %s and has no GOMEMLIMIT", nameOf(s), page.Size(limit))
	if set > limit {
		f.Says("%s may take %s, but its GOMEMLIMIT is %s", nameOf(s), page.Size(limit), s.MemLimit)
	}
	if limit == 0 {
		e.isFine("none", pid)
	} else {
		e.judge(set > 0 && set <= limit, fmt.Sprintf("GOMEMLIMIT is %s of a limit of %s", s.MemLimit, page.Size(limit)), pid, f)
	}
}

func serverSlots(e *examining, s host.Server, pid string) {
	change := "remove max_concurrent_io from nats.conf: the default of this version is 4,096"
	if !natsfs.HasMaxConcurrentIO(s.Version) {
		change = "nats-server 2.12.14 or 2.14.4 and later, which has 4,096"
	}
	if slots := measure.Plural(s.Slots, "I/O slot"); s.Slots > 0 {
		e.judge(float64(s.Slots) > finding.FewSlots.Value, slots, pid, finding.SlotsFew.On(change).Says("%s has %s", nameOf(s), slots))
	}
}

func processors(e *examining, s host.Server, pid string) {
	if procs, err := strconv.Atoi(s.MaxProcs); s.CPUs > 0 {
		e.judge(err != nil || float64(procs) <= s.CPUs+1, fmt.Sprintf("%s of %.3g CPUs", cmp.Or(s.MaxProcs, "not set: all"), s.CPUs), pid,
			finding.MaxProcs.Says("%s runs on %d CPUs (GOMAXPROCS) and may use %.3g", nameOf(s), procs, s.CPUs))
	}
}

func openFiles(e *examining, s host.Server, pid string) {
	if what := fmt.Sprintf("%s open of %s", measure.Plural(s.OpenFiles, "file"), measure.Comma(s.MaxFiles)); s.MaxFiles > 0 {
		e.judge(float64(s.OpenFiles) < finding.ManyOpen.Value*float64(s.MaxFiles), what, pid, finding.OpenFiles.Says("%s has %s", nameOf(s), what))
	}
}

func storeMounts(e *examining, s host.Server, pid string) {
	if own := s.Mount != nil && strings.HasPrefix(s.Mount.Point, "/tmp/"); strings.HasPrefix(s.StoreDir+"/", "/tmp/") && !own {
		e.find(finding.TemporaryStore.Says("%s stores in %s, which is lost at the next reboot", nameOf(s), s.StoreDir))
	} else if on := s.Mount; on != nil {
		e.judge(on.Point != "/" && on.Point != "/tmp" && on.FileSystem != "tmpfs", fmt.Sprintf("%s (%s)", on.Point, on.FileSystem), pid,
			finding.StoreWithoutVolume.Says("%s stores in %s, on %s (%s): no volume of its own", nameOf(s), s.StoreDir, on.Point, on.FileSystem))
	}
}

// sharedVolumes finds servers that store on one file system.
func sharedVolumes(e *examining) {
	mounted := slices.DeleteFunc(slices.Clone(e.machine.Servers), func(s host.Server) bool { return s.Mount == nil })
	for _, servers := range results.GroupBy(mounted, func(s host.Server) string { return s.Mount.Number }) {
		if len(servers) == 1 {
			e.isFine("alone on the volume", strconv.Itoa(servers[0].PID))
			continue
		}
		f := finding.SharedVolume.Says("%d servers store on one volume", len(servers))
		for _, s := range servers {
			f.Where = append(f.Where, nameOf(s)+": "+s.StoreDir)
		}
		e.find(f)
	}
}

func fileStoreLimit(e *examining, s host.Server, pid string) {
	if s.Store == nil {
		return
	}
	room, next := s.Store.Used+s.Store.Available, int64(finding.FileStoreShare.Value*float64(s.Store.Available))
	f := finding.MaxFileStore.Says("%s has no max_file_store known here: its next start would take %s, and it stores %s already", nameOf(s), page.Size(next), page.Size(s.Store.Used))
	if s.MaxFileStore > room {
		f.Says("%s may store %s (max_file_store), and its volume has room for %s", nameOf(s), page.Size(s.MaxFileStore), page.Size(room))
		f.Threshold, f.Reason = "", "the volume is full before the limit is reached, and a full volume turns JetStream off"
		f.After = []string{"max_file_store below the size of the volume, or a larger volume"}
	}
	e.judge(s.MaxFileStore <= room && (s.MaxFileStore > 0 || next >= s.Store.Used), fmt.Sprintf("%s stored, room for %s more; max_bytes of the streams add up to %s, %s without", page.Size(s.Store.Used),
		page.Size(s.Store.Available), page.Size(s.Store.Promised), measure.Plural(s.Store.Unbounded, "stream")), pid, f)
	if s.Store.Promised > room {
		e.find(finding.PromisedMore.Says("the streams of %s may grow to %s (max_bytes), and its volume has room for %s", nameOf(s), page.Size(s.Store.Promised), page.Size(room)))
	}
}
