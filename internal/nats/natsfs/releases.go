package natsfs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// cpuRuleText describes sizeForCores to the user.
const cpuRuleText = "one per CPU, 4 to 16 (half the CPU count above 32)"

// semaphoreRule describes the default I/O semaphore size of one minor version.
type semaphoreRule struct {
	// The size is 4 before patch byCoresFrom, and sizeForCores before patch fixedFrom. After that
	// it is DefaultConcurrentIO, and max_concurrent_io exists.
	byCoresFrom, fixedFrom int
}

const (
	neverPatch  = 1 << 30 // a patch number that no release reaches
	newestPatch = neverPatch - 1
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

// ruleFor returns the rule of a minor version. Versions after newestMinor use its rule.
func ruleFor(major, minor int) (rule semaphoreRule, newer, known bool) {
	if major > 2 || major == 2 && minor > newestMinor {
		return semaphoreRules[newestMinor], true, true
	}
	rule, known = semaphoreRules[minor]
	return rule, false, known && major == 2
}

// DefaultSemaphoreSize returns the default I/O semaphore size of a nats-server version, 2.10 or newer ("2.12",
// "2.12.12", "v2.14.4"), with the given GOMAXPROCS. A version without a patch number means the
// newest patch. The note, if any, explains the assumptions made.
func DefaultSemaphoreSize(version string, cores int) (size int, note string, err error) {
	if cores < 1 {
		return 0, "", fmt.Errorf("invalid CPU count %d: must be at least 1", cores)
	}
	major, minor, patch, err := parseServerVersion(version)
	if err != nil {
		return 0, "", err
	}
	rule, newer, known := ruleFor(major, minor)
	switch {
	case !known:
		return 0, "", fmt.Errorf("nats-server version %q: the I/O semaphore size is known only for 2.10 to 2.%d (there is no 2.13); set --io-semaphore", version, newestMinor)
	case newer:
		size, _ = rule.size(newestPatch, cores)
		note = fmt.Sprintf("%d.%d is treated as 2.%d, the latest known version", major, minor, newestMinor)
	case patch < 0:
		size, note = rule.newestSize(minor, cores)
	default:
		size, note = rule.size(patch, cores)
	}
	return size, note, nil
}

// size returns the default semaphore size of a patch release, and a note on how it is derived.
func (r semaphoreRule) size(patch, cores int) (size int, note string) {
	switch {
	case patch >= r.fixedFrom:
		return DefaultConcurrentIO, ""
	case patch >= r.byCoresFrom:
		return sizeForCores(cores), fmt.Sprintf("%s; %d CPUs assumed", cpuRuleText, cores)
	default:
		return MinConcurrentIO, fmt.Sprintf("always %d", MinConcurrentIO)
	}
}

// newestSize is like size for the newest patch, and notes whether older patches differ.
func (r semaphoreRule) newestSize(minor, cores int) (size int, note string) {
	size, note = r.size(newestPatch, cores)
	switch {
	case r.fixedFrom > 0 && r.fixedFrom < neverPatch:
		note = fmt.Sprintf("assuming the latest 2.%d patch release; before 2.%d.%d the size is %s", minor, minor, r.fixedFrom, cpuRuleText)
	case r.byCoresFrom > 0:
		note += fmt.Sprintf("; assuming the latest 2.%d patch release; before 2.%d.%d the size is %d", minor, minor, r.byCoresFrom, MinConcurrentIO)
	}
	return size, note
}

// sizeForCores returns the I/O semaphore size of releases without max_concurrent_io (filestore.go).
func sizeForCores(cores int) int {
	if cores > 32 {
		return cores / 2
	}
	return min(16, max(MinConcurrentIO, cores))
}

// parseServerVersion parses a version. patch is -1 if absent. Suffixes such as "-RC.1" and "+ds"
// are ignored.
func parseServerVersion(version string) (major, minor, patch int, err error) {
	errSyntax := fmt.Errorf("invalid nats-server version %q: use a form such as 2.12 or 2.12.14", version)
	core := strings.TrimPrefix(strings.TrimSpace(version), "v")
	if end := strings.IndexAny(core, "-+"); end >= 0 {
		core = core[:end]
	}
	parts := strings.Split(core, ".")
	if len(parts) < 2 || len(parts) > 3 {
		return 0, 0, 0, errSyntax
	}
	numbers := []int{0, 0, -1}
	for i, p := range parts {
		n, err := strconv.ParseUint(p, 10, 16)
		if err != nil {
			return 0, 0, 0, errSyntax
		}
		numbers[i] = int(n)
	}
	return numbers[0], numbers[1], numbers[2], nil
}

// ValidateVersion returns an error if version is not a nats-server version number.
func ValidateVersion(version string) error {
	_, _, _, err := parseServerVersion(version)
	return err
}

// atLeast reports whether version is 2.minor.patch or newer. A version without a patch number means
// the newest patch.
func atLeast(version string, minor, patch int) bool {
	gotMajor, gotMinor, gotPatch, err := parseServerVersion(version)
	if gotPatch < 0 {
		gotPatch = newestPatch
	}
	return err == nil && slices.Compare([]int{gotMajor, gotMinor, gotPatch}, []int{2, minor, patch}) >= 0
}

// BatchesFsyncs reports whether a replicated stream with sync_interval: always batches fsyncs.
// Before 2.15.0, the stream's file store fsyncs every message.
func BatchesFsyncs(version string) bool { return atLeast(version, 15, 0) }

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
	major, minor, patch, err := parseServerVersion(version)
	if patch < 0 {
		patch = newestPatch
	}
	rule, _, known := ruleFor(major, minor)
	return err == nil && known && patch >= rule.fixedFrom
}
