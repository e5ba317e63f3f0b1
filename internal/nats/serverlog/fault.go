package serverlog

import (
	"math/bits"
	"regexp"
	"strings"
)

// Fault is the reason for a failed operation on the store, or an exhausted resource.
type Fault string

// Faults, with the errors or limits that cause them.
const (
	NoSpace      Fault = "no-space"      // ENOSPC, EDQUOT, EFBIG
	StoreLimit   Fault = "store-limit"   // max_file_store
	AccountLimit Fault = "account-limit" // an account's JetStream limit
	IOFailure    Fault = "io-failure"    // EIO, ESTALE, a lost device or mount
	OSError      Fault = "os-error"      // any other error of a file operation
	ReadOnly     Fault = "read-only"     // EROFS
	Permission   Fault = "permission"    // EACCES, EPERM
	Missing      Fault = "missing"       // ENOENT
	Corrupt      Fault = "corrupt"
	BadKey       Fault = "bad-key"      // the store cannot be decrypted
	MemoryLimit  Fault = "memory-limit" // max_memory_store
	NoMemory     Fault = "no-memory"    // ENOMEM
	NoFiles      Fault = "no-files"     // EMFILE, ENFILE
)

// faultScope is the evidence that a fault's text needs before it is attributed to the store.
type faultScope int

const (
	always      faultScope = iota
	unlessOther            // unless the message is about another file or a socket
	storeOnly              // only if the message is about the store
)

// faultTexts are error strings of Linux, macOS, Windows and nats-server. The first match wins.
var faultTexts = []struct {
	text  string
	fault Fault
	scope faultScope
}{
	{"no space left on device", NoSpace, unlessOther},
	{"not enough space on the disk", NoSpace, unlessOther},
	{"disk is full", NoSpace, unlessOther},
	{"disk quota exceeded", NoSpace, unlessOther},
	{"disc quota exceeded", NoSpace, unlessOther},
	{": file too large", NoSpace, storeOnly},
	{"input/output error", IOFailure, unlessOther},
	{"i/o device error", IOFailure, unlessOther},
	{"cyclic redundancy check", IOFailure, unlessOther},
	{"device is not ready", IOFailure, unlessOther},
	{"stale nfs file handle", IOFailure, unlessOther},
	{"stale file handle", IOFailure, unlessOther},
	{"structure needs cleaning", IOFailure, unlessOther},
	{"transport endpoint is not connected", IOFailure, storeOnly},
	{": no such device", IOFailure, storeOnly},
	{"host is down", IOFailure, storeOnly},
	{"read-only file system", ReadOnly, unlessOther},
	{"media is write protected", ReadOnly, unlessOther},
	{"permission denied", Permission, unlessOther},
	{"operation not permitted", Permission, unlessOther},
	{"access is denied", Permission, unlessOther},
	{"being used by another process", Permission, storeOnly},
	{"directory is not writable", Permission, storeOnly},
	{"directory is not a directory", OSError, storeOnly}, // also if stat fails
	{"directory not readable", OSError, storeOnly},
	{"too many open files", NoFiles, always},
	{"cannot allocate memory", NoMemory, always},
	{"out of memory", NoMemory, always},
	{"paging file is too small", NoMemory, always},
	{"insufficient storage", StoreLimit, always},
	{"insufficient memory resources", MemoryLimit, always},
	{"resource limits exceeded for account", AccountLimit, always},
	{"account resources exceeded", AccountLimit, always},
	{"message authentication failed", BadKey, storeOnly},
	{"unable to recover keys", BadKey, always},
	{"encryption bad key size", BadKey, always},
	{"encryption not enabled", BadKey, storeOnly},
	{"with no main key", BadKey, always},
	{"no such file or directory", Missing, storeOnly},
	{"system cannot find the", Missing, storeOnly},
	{"malformed or corrupt message", Corrupt, always},
	{"corrupt state file", Corrupt, always},
	{"message block data missing", Corrupt, always},
	{"checksum did not match", Corrupt, unlessOther},
	{"checksums do not match", Corrupt, unlessOther},
	{"invalid checksum", Corrupt, storeOnly},
	{"corrupt", Corrupt, storeOnly},
}

// faultFilter finds candidates among faultTexts: bit i stands for faultTexts[i].
var faultFilter = func() *prefilter {
	var words []string
	for _, f := range faultTexts {
		words = append(words, f.text)
	}
	return newPrefilter(words...)
}()

// These patterns decide whether a lowercase message is about the store or another resource.
var (
	storePath     = regexp.MustCompile(`[/\\]jetstream(?:[/\\:"]|$)|\.blk\b|index\.db|tav\.idx|storage (?:streams )?directory`)
	storeWords    = regexp.MustCompile(`\b(?:jetstream|stream|consumer|filestore|store|wal|snapshot|(?:msg|message) block)\b`)
	otherResource = regexp.MustCompile(`\.(?:pem|crt|key|conf|pid|creds|jwt|log|ports|sock)\b|/dev/std|/etc/|\b(?:pid ?file|ports file|log ?file|` +
		`certificate|x509|tls|ocsp|tpm|resolver|dirresolver|config(?:uration)? file|callout|syslog|listen|dial|bind|socket|tcp|udp|unix)\b`)
)

// pathError matches Go's "op path: error". A rename has two paths.
var pathError = regexp.MustCompile(`\b(?:(?:open|mkdir|unlink|rename|f?stat)(?:at)?|read(?:at|dir|dirent|link)?|write(?:at)?|f?sync|close|remove|lstat|seek|truncate|chmod|` +
	`(?:sym)?link|fdopendir|createtemp|CreateFile|GetFileAttributesEx) (?:[A-Za-z]:)?[^\s:"]*[/\\.](?:[^:]|:[/\\])*: \S`)

// findFault returns the fault that message reports, or "". If inStore is true, the message is known
// to come from the storage layer.
func findFault(message string, comp component, inStore bool) Fault {
	candidates := faultFilter.scan(message)
	failedOnFile := (inStore || strings.ContainsAny(message, `/\`)) && pathError.MatchString(message)
	if candidates == 0 && !failedOnFile {
		return ""
	}
	lower := strings.ToLower(message)
	inStore = inStore || storePath.MatchString(lower)
	for ; candidates != 0; candidates &= candidates - 1 {
		f := faultTexts[bits.TrailingZeros64(candidates)]
		switch {
		case !strings.Contains(lower, f.text):
		case f.fault == Corrupt && containsAny(lower, "corrupt entry", "ment corrupt", "corrupt remote"): // received from a peer
		case f.scope == always, inStore:
			return f.fault
		case otherResource.MatchString(lower):
		case f.scope == unlessOther && (comp != connection || f.fault != Permission), storeWords.MatchString(lower):
			return f.fault
		}
	}
	aboutStore := inStore || storeWords.MatchString(lower) && !otherResource.MatchString(lower)
	if failedOnFile && aboutStore {
		return OSError
	}
	return ""
}
