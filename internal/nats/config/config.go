// Package config reads the storage settings of a nats.conf. It uses nats-server's own lexer, but
// tolerates unset variables and missing includes where they do not affect those settings, and its
// errors never quote the file, which may contain secrets.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/suggest"
	"storebench/internal/upstream"
)

// Config holds the storage settings of a nats.conf.
type Config struct {
	// JetStream reports whether JetStream is enabled.
	JetStream bool
	// StoreDir is store_dir as written, empty if it is not set. The server keeps
	// its data in its jetstream subdirectory.
	StoreDir string
	// StoreDirUnknown gives the position and the reason if store_dir is an unresolved variable. StoreDir is then
	// empty, although the server has one.
	StoreDirUnknown string
	SyncAlways      bool // sync_interval: always
	// SyncInterval is sync_interval, or 0 if it is always or not set.
	SyncInterval time.Duration
	// MaxConcurrentIO is max_concurrent_io, or 0 if it is not set. It was added in 2.12.14 and 2.14.4.
	MaxConcurrentIO int
	// MaxFileStore is max_file_store in bytes. It is 0 if that is not set or is negative, and workload.NoStorage if it is 0.
	MaxFileStore int64
	// MaxHAAssets is max_ha_assets of the limits block. It is 0 if that is not set, or is not positive.
	MaxHAAssets int
	// MaxCatchup is max_outstanding_catchup in bytes, or 0 if it is not set or cannot be read.
	MaxCatchup int64
	// RoutePort is the port of the cluster block, or 0 if it is not set or cannot be read. Nothing else of that block is read.
	RoutePort int
	// UniqueTag is unique_tag, or empty if it is not set.
	UniqueTag string
	// Accounts are those of the accounts block that have JetStream, by name.
	Accounts []Account
	// Cipher is the effective cipher: none without a key, and chacha if only a key is set.
	Cipher natsfs.Cipher
	// Assumed explains how Cipher was guessed if it depends on an unset variable.
	Assumed []string
	// Notes are warnings about how nats-server interprets the file.
	Notes []string
	// UnreadInclude gives the position and the reason if an include at the top level cannot be read. That file may
	// replace the jetstream block, so the caller must not rely on the sync interval and the cipher.
	UnreadInclude string
	// Includes are the paths of the included files.
	Includes []string
}

// Read parses a nats-server configuration file, including variables and includes. It interprets
// only the settings in Config, so certificates and other referenced files need not exist. It returns an error if
// the file has no storage settings, or one that cannot be read: the defaults would understate the load. An unset
// variable or unreadable include elsewhere is only a note, and an unset variable for the encryption key is assumed to
// be set for the server.
//
// Errors and notes give a file position. They never contain a value, or the name of a variable or
// unreadable file, because those may be secrets.
func Read(path string) (Config, error) { return new(loader).read(path) }

// ReadPipe is like Read for a file that may be a pipe, and may therefore block.
func ReadPipe(path string) (Config, error) { return (&loader{allowsPipe: true}).read(path) }

func (l *loader) read(path string) (Config, error) {
	r, err := l.interpret(path)
	switch {
	case err != nil:
	case r.isEmpty:
		err = fmt.Errorf("%s: the configuration is empty: %s", path, noSettingsAdvice)
	case r.jetStreamPos == "" && !r.hasStoreDir():
		err = fmt.Errorf("%s: the configuration has no jetstream block: %s", path, noSettingsAdvice)
	default:
		err = cmp.Or(r.limitErr, r.misplacedErr)
	}
	return r.cfg, err
}

const noSettingsAdvice = "pass the file with the storage settings, or use --sync and --cipher instead"

// interpret is read without the errors that leave no doubt about where the server has its store.
func (l *loader) interpret(path string) (reader, error) {
	root, err := l.load(path)
	if unreadable, ok := errors.AsType[unreadableError](err); ok {
		return reader{}, fmt.Errorf("%s: %w", path, unreadable)
	}
	if err != nil {
		return reader{}, err
	}
	r := reader{cfg: Config{Includes: l.included}, isEmpty: len(root.settings) == 0}
	err = r.readRoot(root)
	r.misplacedErr = checkNestedBlocks(root)
	cipher, cipherErr := r.effectiveCipher()
	r.cfg.Cipher = cipher
	r.noteUnresolved(l.unresolved)
	return r, cmp.Or(err, cipherErr)
}

// reader builds a Config from parsed settings.
type reader struct {
	cfg          Config
	isEmpty      bool
	limitErr     error  // of the first storage limit that cannot be read
	misplacedErr error  // of the first storage setting in a block where it does not belong
	jetStreamPos string // position of the jetstream setting
	encryption   encryption
	assumed      []unresolved // references that are already reported in Config.Assumed
}

// note adds a warning to Config.Notes.
func (r *reader) note(format string, args ...any) {
	r.cfg.Notes = append(r.cfg.Notes, fmt.Sprintf(format, args...))
}

// assume records an assumption about a setting with an unresolved value.
func (r *reader) assume(s setting, u unresolved, detail string) {
	r.assumed = append(r.assumed, u)
	r.cfg.Assumed = append(r.cfg.Assumed, fmt.Sprintf("%s: %s is %s: %s", s.position, s.key, u.reason, detail))
}

// noteUnresolved reports the unresolved references that did not affect the result. A variable may be
// set for the server, but a missing include is missing for it too.
func (r *reader) noteUnresolved(unresolved []unresolved) {
	byReason := map[string][]string{}
	for _, u := range unresolved {
		if strings.Contains(u.reason, syscall.ENOENT.Error()) {
			r.note("%s: %s", u.position, u.reason)
		} else if !slices.Contains(r.assumed, u) {
			byReason[u.reason] = append(byReason[u.reason], u.position)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		r.note("%s: %s; ignored here, but nats-server must be able to resolve it", strings.Join(byReason[reason], ", "), reason)
	}
}

// sorted returns the settings ordered by key, so that errors are deterministic.
func (b *block) sorted() []setting {
	var all []setting
	for _, key := range slices.Sorted(maps.Keys(b.settings)) {
		all = append(all, b.settings[key])
	}
	return all
}

// typeError returns an error that describes the expected value without quoting the actual one.
func (s setting) typeError(detail string) error {
	if u, ok := s.value.(unresolved); ok {
		return fmt.Errorf("%s: %s is required, but its value is %s", s.position, s.key, u.reason)
	}
	return fmt.Errorf("%s: %s must be %s", s.position, s.key, detail)
}

// text returns the value if it is a string, and a typeError otherwise.
func (s setting) text() (string, error) {
	if v, ok := s.value.(string); ok {
		return v, nil
	}
	return "", s.typeError("a string; put it in quotes")
}

func (s setting) bool() (bool, error) {
	if v, ok := s.value.(bool); ok {
		return v, nil
	}
	return false, s.typeError("true or false")
}

// readRoot reads all top-level settings into r.cfg and returns the first error.
func (r *reader) readRoot(root *block) error {
	var firstErr error
	for _, s := range root.sorted() {
		var err error
		switch s.key {
		case "store_dir", "storedir":
			err = r.readStoreDir(s)
		case "jetstream":
			r.jetStreamPos = s.position
			if s.duplicate {
				r.note("%s: jetstream is set more than once; nats-server uses only the last one", s.position)
			}
			err = r.readJetStream(s)
		case "cluster":
			r.cfg.RoutePort = routePort(s)
			err = s.checkOutsideJetStream()
		case "accounts":
			r.readAccounts(s)
		case "operator", "operators":
			r.note("%s: in operator mode, the limits of accounts are in their JWTs, and are not checked", s.position)
		default:
			err = s.checkOutsideJetStream()
		}
		firstErr = cmp.Or(firstErr, err)
	}
	if firstErr != nil {
		return firstErr
	}
	if len(root.unresolved) > 0 {
		r.cfg.UnreadInclude = root.unresolved[0].position + ": " + root.unresolved[0].reason
	}
	switch {
	case r.jetStreamPos == "" && r.cfg.UnreadInclude != "":
		return fmt.Errorf("%s; cannot determine whether JetStream is enabled", r.cfg.UnreadInclude)
	case r.jetStreamPos == "" && r.hasStoreDir():
		r.note("the configuration has no jetstream setting, so the default storage settings are used")
	case r.jetStreamPos == "":
	case !r.cfg.JetStream:
		r.note("%s: JetStream is disabled", r.jetStreamPos)
	case !r.hasStoreDir():
		r.note("%s: store_dir is not set, so JetStream uses the temporary directory, which may be cleaned up at any time", r.jetStreamPos)
	}
	return nil
}

// storageKeys are the keys of the jetstream block that Config reads, without those whose names are too short to tell
// a typo from another key.
var storageKeys = []string{"sync_interval", "max_concurrent_io", "max_file_store", "store_dir", "encryption_key", "cipher"}

// checkInJetStream returns an error if an unknown key of the jetstream block was meant as a storage setting. Any other
// key may be valid in a newer nats-server.
func (s setting) checkInJetStream() error {
	if near := suggest.Nearest(s.key, storageKeys); near != "" {
		return s.rejected("did you mean " + near + "?")
	}
	return s.checkKnownMistakes()
}

func (s setting) checkKnownMistakes() error {
	switch {
	case s.key == "sync_always":
		return s.rejected("instead of sync_always, use sync_interval: always in the jetstream block")
	case strings.HasPrefix(s.key, "{"):
		return s.rejected("this looks like an unrendered template; render it first (helm template), " +
			"or copy the file from the running pod")
	}
	return nil
}

// rejected returns the error for a key that nats-server does not accept. It never quotes the key, which may be a
// secret: see missingValueError.
func (s setting) rejected(hint string) error {
	return fmt.Errorf("%s: nats-server rejects this key: %s", s.position, hint)
}

func (r *reader) hasStoreDir() bool { return r.cfg.StoreDir != "" || r.cfg.StoreDirUnknown != "" }

// readStoreDir reads store_dir, which may be set at the top level or in the jetstream block, but not both.
func (r *reader) readStoreDir(s setting) error {
	if r.hasStoreDir() {
		return fmt.Errorf("%s: %s is set twice, which nats-server rejects", s.position, s.key)
	}
	if u, isUnresolved := s.value.(unresolved); isUnresolved {
		r.cfg.StoreDirUnknown = fmt.Sprintf("%s: %s is %s", s.position, s.key, u.reason)
		return nil
	}
	dir, err := s.text()
	if strings.ContainsFunc(dir, unicode.IsControl) {
		return fmt.Errorf(`%s: %s contains a control character: \ starts an escape sequence in double quotes; use / or \\`, s.position, s.key)
	}
	r.cfg.StoreDir = dir
	return err
}

// readJetStream reads the jetstream setting: a boolean, "enabled", "disabled" or a block.
func (r *reader) readJetStream(s setting) error {
	switch v := s.value.(type) {
	case bool:
		r.cfg.JetStream = v
		return nil
	case string:
		switch strings.ToLower(v) {
		case "enabled", "enable":
			r.cfg.JetStream = true
			return nil
		case "disabled", "disable":
			r.cfg.JetStream = false
			return nil
		}
	case *block:
		r.cfg.JetStream = true
		return r.readJetStreamBlock(v)
	}
	return s.typeError("true, false, enabled, disabled or a block in braces")
}

func (r *reader) readJetStreamBlock(b *block) error {
	var firstErr error
	if len(b.unresolved) > 0 {
		firstErr = fmt.Errorf("%s: %s; the jetstream block is incomplete", b.unresolved[0].position, b.unresolved[0].reason)
	}
	for _, s := range b.sorted() {
		firstErr = cmp.Or(firstErr, r.readJetStreamKey(s))
	}
	return firstErr
}

// ignoredJetStreamKeys are the valid keys of the jetstream block that Config does not need
// (parseJetStream in nats-server's opts.go).
var ignoredJetStreamKeys = []string{
	"strict", "max_memory_store", "max_mem_store", "max_mem", "domain",
	"prev_key", "prev_ek", "prev_encryption_key", "extension_hint",
	"max_buffered_size", "max_buffered_msgs", "request_queue_limit", "info_queue_limit",
	"meta_compact", "meta_compact_size", "meta_compact_sync",
}

func (r *reader) readJetStreamKey(s setting) (err error) {
	switch s.key {
	case "store", "store_dir", "storedir":
		return r.readStoreDir(s)
	case "enable", "enabled":
		r.cfg.JetStream, err = s.bool()
	case "sync", "sync_interval":
		return r.readSync(s)
	case "max_concurrent_io":
		return r.readConcurrentIO(s)
	case "max_file_store", "max_file":
		r.cfg.MaxFileStore = r.readStorageLimit(s)
	case "max_outstanding_catchup":
		if size, valid := storageSize(s.value); valid {
			r.cfg.MaxCatchup = max(0, size)
		}
	case "limits":
		r.readLimits(s)
	case "unique_tag":
		return r.readUniqueTag(s)
	case "key", "ek", "encryption_key":
		r.encryption.keys = append(r.encryption.keys, s)
	case "cipher":
		r.encryption.ciphers = append(r.encryption.ciphers, s)
	case "tpm":
		return r.encryption.readTPM(s)
	default:
		if s.used || slices.Contains(ignoredJetStreamKeys, s.key) {
			return nil
		}
		if err := s.checkInJetStream(); err != nil {
			return err
		}
		r.note("%s: storebench does not know this key, and ignores it: it may be misspelled, "+
			"or newer than nats-server %s", s.position, natsfs.TestedVersion)
	}
	return err
}

// routePort returns the port in a cluster block, or 0. It is the value of port, or that of listen, which may have a host.
func routePort(cluster setting) int {
	b, isBlock := cluster.value.(*block)
	if !isBlock {
		return 0
	}
	for _, key := range []string{"port", "listen"} {
		text := fmt.Sprint(b.settings[key].value)
		afterHost := text[strings.LastIndex(text, ":")+1:]
		if port, err := strconv.ParseUint(afterHost, 10, 16); err == nil {
			return int(port)
		}
	}
	return 0
}

// readUniqueTag takes an unresolved variable for a tag that is set, because that needs the larger volume.
func (r *reader) readUniqueTag(s setting) error {
	if _, isUnresolved := s.value.(unresolved); isUnresolved {
		r.cfg.UniqueTag = "unknown"
		return nil
	}
	tag, err := s.text()
	r.cfg.UniqueTag = strings.TrimSpace(tag)
	return err
}

// readSync accepts what nats-server does: "always", a duration, or a number of seconds.
func (r *reader) readSync(s setting) error {
	const expected = `"always" or a positive duration such as "2m", in quotes`
	switch v := s.value.(type) {
	case string:
		if strings.EqualFold(v, "always") {
			r.cfg.SyncAlways = true
			return nil
		}
		// Do not wrap the error, which quotes the value.
		d, err := time.ParseDuration(v)
		if err != nil || d < 0 {
			return s.typeError(expected)
		}
		r.cfg.SyncInterval = d
	case int64:
		if v < 0 || v > math.MaxInt64/int64(time.Second) {
			return s.typeError(expected)
		}
		r.cfg.SyncInterval = time.Duration(v) * time.Second
		r.note("%s: %s is not in quotes, so nats-server reads it as a number of seconds (m means million)", s.position, s.key)
	default:
		return s.typeError(expected)
	}
	return nil
}

// readConcurrentIO reads max_concurrent_io and checks its range.
func (r *reader) readConcurrentIO(s setting) error {
	n, ok := s.value.(int64)
	if !ok || n < upstream.MinConcurrentIO || n > upstream.MaxConcurrentIO {
		return s.typeError(fmt.Sprintf("an integer from %d to %d", upstream.MinConcurrentIO, upstream.MaxConcurrentIO))
	}
	r.cfg.MaxConcurrentIO = int(n)
	return nil
}

// readLimits reads max_ha_assets from the limits block of JetStream.
func (r *reader) readLimits(s setting) {
	limits, isBlock := s.value.(*block)
	if !isBlock {
		r.limitErr = cmp.Or(r.limitErr, s.typeError("a block in braces"))
		return
	}
	assets, isSet := limits.settings["max_ha_assets"]
	if !isSet {
		return
	}
	n, isInteger := assets.value.(int64)
	if !isInteger {
		r.limitErr = cmp.Or(r.limitErr, assets.typeError("an integer, without quotes"))
	}
	r.cfg.MaxHAAssets = int(max(0, n))
}

// readStorageLimit returns the bytes of max_file_store or of an account's max_file, or 0 if it sets no limit.
func (r *reader) readStorageLimit(s setting) int64 {
	size, valid := storageSize(s.value)
	if !valid {
		r.limitErr = cmp.Or(r.limitErr, s.typeError("a size such as 10GB, without quotes"))
		return 0
	}
	if size == 0 {
		r.note("%s: %s is 0, so nats-server stores no messages in files", s.position, s.key)
		return workload.NoStorage
	}
	return max(0, size) // a negative size selects the default
}

// storageSize returns the bytes of a number, or of a string that ends in K, M, G or T, which are powers of 1024 there
// (getStorageSize in nats-server's opts.go).
func storageSize(value any) (bytes int64, valid bool) {
	text, isText := value.(string)
	if !isText {
		bytes, valid = value.(int64)
		return bytes, valid
	}
	for i, suffix := range []string{"K", "M", "G", "T"} {
		if digits, found := strings.CutSuffix(text, suffix); found {
			number, err := strconv.ParseInt(digits, 10, 64)
			return number << (10 * (i + 1)), err == nil
		}
	}
	return 0, text == ""
}
