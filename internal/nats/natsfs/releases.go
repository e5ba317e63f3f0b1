package natsfs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/upstream"
)

// cpuRuleText describes sizeForCores to the user.
const cpuRuleText = "one per CPU, 4 to 16 (half the CPU count above 32)"

// semaphoreRule describes the default I/O semaphore size of one minor version.
type semaphoreRule struct {
	// byCoresFrom is the first patch release whose size is sizeForCores. Earlier releases have a size of 4.
	byCoresFrom int
	// fixedFrom is the first patch release that has max_concurrent_io, with a fixed default.
	fixedFrom int
}

const (
	neverPatch  = 1 << 30        // a patch number that no release reaches
	newestPatch = neverPatch - 1 // stands for the newest release of a minor version
	noPatch     = -1             // the version was given without a patch number
)

// semaphoreRules is keyed by minor version, and was read from the source of the releases on both
// sides of each change: 2.10.25 and 2.10.26, 2.12.12 and 2.12.14, 2.14.3 and 2.14.4 (nats-server
// pull request 8336). There is no 2.13, and 2.12.13 is not available as a module.
var semaphoreRules = map[int]semaphoreRule{
	10: {byCoresFrom: 26, fixedFrom: neverPatch},
	11: {byCoresFrom: 0, fixedFrom: neverPatch},
	12: {byCoresFrom: 0, fixedFrom: 14},
	14: {byCoresFrom: 0, fixedFrom: 4},
	15: {byCoresFrom: 0, fixedFrom: 0},
}

// newestMinor is the newest minor version with a known rule.
var newestMinor = slices.Max(slices.Collect(maps.Keys(semaphoreRules)))

// newerThanRules reports whether v is newer than the minor versions in semaphoreRules.
func (v release) newerThanRules() bool {
	if v.major == 2 {
		return v.minor > newestMinor
	}
	return v.major > 2
}

// semaphoreRule returns the rule of v's minor version. Versions after newestMinor get the rule of
// newestMinor.
func (v release) semaphoreRule() (rule semaphoreRule, known bool) {
	if v.newerThanRules() {
		return semaphoreRules[newestMinor], true
	}
	rule, known = semaphoreRules[v.minor]
	return rule, known && v.major == 2
}

// DefaultSemaphoreSize returns the default I/O semaphore size of a nats-server version, 2.10 or newer
// ("2.12", "2.12.12", "v2.14.4"), with the given GOMAXPROCS. A version without a patch number means the
// newest patch. The note, if any, explains the assumptions made.
func DefaultSemaphoreSize(version string, cores int) (size int, note string, err error) {
	if cores < 1 {
		return 0, "", fmt.Errorf("invalid CPU count %d: must be at least 1", cores)
	}
	v, err := parseRelease(version)
	if err != nil {
		return 0, "", err
	}
	rule, known := v.semaphoreRule()
	switch {
	case !known:
		return 0, "", fmt.Errorf("nats-server version %q: the I/O semaphore size is known only for 2.10 to 2.%d "+
			"(there is no 2.13); set --io-semaphore", version, newestMinor)
	case v.newerThanRules():
		size, _ = rule.size(newestPatch, cores)
		note = fmt.Sprintf("%d.%d is treated as 2.%d, the latest known version", v.major, v.minor, newestMinor)
	case v.patch == noPatch:
		size, note = rule.newestSize(v.minor, cores)
	default:
		size, note = rule.size(v.patch, cores)
	}
	return size, note, nil
}

// size returns the default semaphore size of a patch release, and a note on how it is derived.
func (r semaphoreRule) size(patch, cores int) (size int, note string) {
	switch {
	case patch >= r.fixedFrom:
		return upstream.DefaultConcurrentIO, ""
	case patch >= r.byCoresFrom:
		return sizeForCores(cores), fmt.Sprintf("%s; a CPU count of %d is assumed", cpuRuleText, cores)
	default:
		return upstream.MinConcurrentIO, fmt.Sprintf("always %d", upstream.MinConcurrentIO)
	}
}

// newestSize is like size for the newest patch, and notes whether older patches differ.
func (r semaphoreRule) newestSize(minor, cores int) (size int, note string) {
	size, note = r.size(newestPatch, cores)
	becameFixed := r.fixedFrom > 0 && r.fixedFrom < neverPatch
	becameByCores := r.byCoresFrom > 0
	switch {
	case becameFixed:
		note = fmt.Sprintf("assuming the latest 2.%d patch release; before 2.%d.%d the size is %s",
			minor, minor, r.fixedFrom, cpuRuleText)
	case becameByCores:
		note += fmt.Sprintf("; assuming the latest 2.%d patch release; before 2.%d.%d the size is %d",
			minor, minor, r.byCoresFrom, upstream.MinConcurrentIO)
	}
	return size, note
}

// sizeForCores returns the I/O semaphore size of releases without max_concurrent_io (filestore.go).
// cpuRuleText has the rule in words.
func sizeForCores(cores int) int {
	if cores > 32 {
		return cores / 2
	}
	size := max(upstream.MinConcurrentIO, cores)
	return min(size, 16)
}

// release is a nats-server version number.
type release struct {
	major, minor int
	patch        int // may be noPatch
}

// effectivePatch returns the patch number of v, or newestPatch if v has none.
func (v release) effectivePatch() int {
	if v.patch == noPatch {
		return newestPatch
	}
	return v.patch
}

// parseRelease parses a version such as 2.12 or v2.12.14. Suffixes such as "-RC.1" and "+ds" are ignored.
func parseRelease(version string) (release, error) {
	errSyntax := fmt.Errorf("invalid nats-server version %q: use a form such as 2.12 or 2.12.14", version)
	core := strings.TrimPrefix(strings.TrimSpace(version), "v")
	if end := strings.IndexAny(core, "-+"); end >= 0 {
		core = core[:end]
	}
	parts := strings.Split(core, ".")
	if len(parts) < 2 || len(parts) > 3 {
		return release{}, errSyntax
	}
	numbers := []int{0, 0, noPatch}
	for i, p := range parts {
		n, err := strconv.ParseUint(p, 10, 16)
		if err != nil {
			return release{}, errSyntax
		}
		numbers[i] = int(n)
	}
	return release{major: numbers[0], minor: numbers[1], patch: numbers[2]}, nil
}

// ValidateVersion returns an error if version is not a nats-server version number.
func ValidateVersion(version string) error {
	_, err := parseRelease(version)
	return err
}

// atLeast reports whether version is 2.minor.patch or newer. A version without a patch number means
// the newest patch. An invalid version gives false.
func atLeast(version string, minor, patch int) bool {
	v, err := parseRelease(version)
	if err != nil {
		return false
	}
	return slices.Compare([]int{v.major, v.minor, v.effectivePatch()}, []int{2, minor, patch}) >= 0
}

// BatchesFsyncs reports whether a replicated stream with sync_interval: always batches fsyncs.
// Before 2.15.0, the stream's file store fsyncs every message.
func BatchesFsyncs(version string) bool { return atLeast(version, 15, 0) }

// SyncsNewFiles reports whether a store that syncs its writes also syncs the directory of each new file.
func SyncsNewFiles(version string) bool {
	backported := atLeast(version, 14, 11) && !atLeast(version, 15, 0)
	return backported || atLeast(version, 15, 4)
}

// OverwritesFiles reports whether version writes a consumer's state and a Raft snapshot directly to its file. Since
// 2.11.11 and 2.12.1, nats-server renames a temporary file, and syncs the directory if it has synced that file.
func OverwritesFiles(version string) bool {
	backported := atLeast(version, 11, 11) && !atLeast(version, 12, 0)
	return !backported && !atLeast(version, 12, 1)
}

// ErasesInPlace reports whether an erase overwrites only its message. Since 2.11.7, it rewrites the whole block.
func ErasesInPlace(version string) bool { return !atLeast(version, 11, 7) }

// ReusesWriteBuffers reports whether a store writes each new block with the buffer of the one before. Since 2.12.0, it
// keeps the buffer of a full block until that expires.
func ReusesWriteBuffers(version string) bool { return !atLeast(version, 12, 0) }

// TooOld reports whether version is older than 2.10, the oldest whose log format is supported.
func TooOld(version string) bool { return ValidateVersion(version) == nil && !atLeast(version, 10, 0) }

// HasPreferredLeader reports whether version honors the preferred server in a stepdown request.
func HasPreferredLeader(version string) bool { return atLeast(version, 11, 0) }

// HasPersistMode reports whether streams have the persist_mode setting.
func HasPersistMode(version string) bool { return atLeast(version, 12, 0) }

// HasAtomicBatches reports whether streams accept atomic batches.
func HasAtomicBatches(version string) bool { return atLeast(version, 12, 0) }

// HasRaftz reports whether version has the /raftz endpoint.
func HasRaftz(version string) bool { return atLeast(version, 10, 18) }

// HasMaxConcurrentIO reports whether version accepts max_concurrent_io. Older servers reject a
// configuration that sets it. A version without a patch number means the newest patch.
func HasMaxConcurrentIO(version string) bool {
	v, err := parseRelease(version)
	if err != nil {
		return false
	}
	rule, known := v.semaphoreRule()
	return known && v.effectivePatch() >= rule.fixedFrom
}
