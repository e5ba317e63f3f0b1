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
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/nats-io/nats-server/v2/server"

	"storebench/internal/nats/natsfs"
)

// Config is what a nats.conf says about the disk.
type Config struct {
	// JetStream says whether the configuration turns JetStream on.
	JetStream bool
	// StoreDir is store_dir as written, empty if it is not set. The server keeps
	// its data in the directory jetstream below it.
	StoreDir   string
	SyncAlways bool
	// Slots is max_concurrent_io, 0 if it is not set. Servers before 2.12.14 and
	// 2.14.4 do not know it.
	Slots int
	// MaxFileStore is max_file_store in bytes, 0 if it is not set: a server then takes
	// 75 % of what is free at its start.
	MaxFileStore int64
	// Monitor is the port for monitoring, with its host where one is set and https:// where it
	// speaks TLS; empty if there is none. LogFile is where the log goes, as written.
	Monitor, LogFile string
	Name             string // server_name
	// Host is where it listens for clients, and for monitoring unless Monitor has a host. BasePath is http_base_path.
	Host, BasePath string
	// Cipher is the one in force: a cipher without a key encrypts nothing, and a
	// key without a cipher means chacha.
	Cipher natsfs.Cipher
	// Assumed says what Cipher was taken for, and why, where it hangs on a variable that is not
	// set here.
	Assumed []string
	// Notes are what the user should know of how nats-server reads the file.
	Notes []string
}

// Read reads a nats-server configuration file as nats-server does: included files,
// variables and the environment work as there. Only what stands in Config is looked at, so
// that certificates and the like need not be here. A variable that is not set, or an included
// file that cannot be read, is an error where a value of Config hangs on it, and else a note.
// Only that of a key is taken as set, since the server has it. With an error about one value
// the others are in Config all the same.
//
// No error and no note holds a value of the file, nor the name of a variable or
// of a file that could not be read: any of them may be a secret. They name the
// file, the line and the position instead.
func Read(path string) (Config, error) {
	return namedByUser.Read(path)
}

// Source is where a configuration comes from.
type Source struct {
	// Variable is one of the environment, such as that of the nats-server whose file it is.
	Variable func(name string) (value string, set bool)
	// Open opens the file and all that it includes, and refuses what is no regular file.
	Open func(name string) (*os.File, error)
	Most int64 // bytes of all these files
	// Files are texts by their names. Where there are some, nothing is opened.
	Files map[string]string
}

// Read is Read from there.
func (s Source) Read(path string) (Config, error) {
	tree := syntaxTree{Source: s}
	whole, err := tree.file(path)
	if unreadable, ok := errors.AsType[unreadableError](err); ok {
		return Config{}, fmt.Errorf("%s: %w", path, unreadable)
	}
	if err != nil {
		return Config{}, err
	}
	var r reader
	err = r.readTop(whole)
	cipher, cipherErr := r.cipherInForce()
	r.cfg.Cipher = cipher
	r.noteHoles(tree.holes)
	return r.cfg, cmp.Or(err, cipherErr)
}

// reader gathers the values while the keys are walked.
type reader struct {
	cfg        Config
	jetStream  string // the position of the setting that turns it on or off
	encryption encryption
	assumed    []hole // what they hide is taken for something, and a note says so
}

func (r *reader) note(format string, args ...any) {
	r.cfg.Notes = append(r.cfg.Notes, fmt.Sprintf(format, args...))
}

// assume notes what the value of a setting is taken for that is not known here.
func (r *reader) assume(s setting, h hole, what string) {
	r.assumed = append(r.assumed, h)
	r.cfg.Assumed = append(r.cfg.Assumed, fmt.Sprintf("%s: %s is %s: %s", s.position, s.key, h.reason, what))
}

// noteHoles says what could not be read and did not matter.
func (r *reader) noteHoles(holes []hole) {
	byReason := map[string][]string{}
	var reasons []string
	for _, h := range holes {
		if slices.Contains(r.assumed, h) {
			continue
		}
		if byReason[h.reason] == nil {
			reasons = append(reasons, h.reason)
		}
		byReason[h.reason] = append(byReason[h.reason], h.position)
	}
	for _, reason := range reasons {
		r.note("%s: %s; not needed here", strings.Join(byReason[reason], ", "), reason)
	}
}

// sorted returns the settings of a block in order, so that of two errors always the same
// one is told.
func (b *block) sorted() []setting {
	var all []setting
	for _, key := range slices.Sorted(maps.Keys(b.settings)) {
		all = append(all, b.settings[key])
	}
	return all
}

// wants says what the key takes, and nothing of what it has.
func (s setting) wants(what string) error {
	if h, ok := s.value.(hole); ok {
		return fmt.Errorf("%s: %s is needed, and its value is %s", s.position, s.key, h.reason)
	}
	return fmt.Errorf("%s: %s must be %s", s.position, s.key, what)
}

func (s setting) text() (string, error) {
	if v, ok := s.value.(string); ok {
		return v, nil
	}
	return "", s.wants("a string; put it in quotes")
}

func (s setting) bool() (bool, error) {
	if v, ok := s.value.(bool); ok {
		return v, nil
	}
	return false, s.wants("true or false")
}

// byteOrderMark begins a file that some editors of Windows write.
const byteOrderMark = "\ufeff"

func (r *reader) readTop(whole *block) error {
	var failed error // the first one; what comes after it is read as well
	for _, s := range whole.sorted() {
		var err error
		switch s.key {
		case "store_dir", "storedir":
			err = r.readStoreDir(s)
		case "http", "http_port", "monitor_port", "https", "https_port":
			r.cfg.Monitor = monitorAddress(s)
		case "host", "net":
			r.cfg.Host, _ = s.value.(string)
		case "listen":
			if host, _, err := net.SplitHostPort(fmt.Sprint(s.value)); err == nil {
				r.cfg.Host = host
			}
		case "http_base_path":
			r.cfg.BasePath, _ = s.value.(string)
		case "log_file", "logfile":
			r.cfg.LogFile, _ = s.value.(string)
		case "server_name":
			r.cfg.Name, _ = s.value.(string)
		case "jetstream":
			r.jetStream = s.position
			if s.twice {
				r.note("%s: jetstream is set more than once; nats-server takes the last one alone", s.position)
			}
			err = r.readJetStream(s)
		default:
			r.noteKey(s)
		}
		failed = cmp.Or(failed, err)
	}
	if failed != nil {
		return failed
	}
	if len(whole.holes) > 0 && r.jetStream == "" {
		return fmt.Errorf("%s: %s, and nothing else says whether JetStream is on", whole.holes[0].position, whole.holes[0].reason)
	}
	switch {
	case r.jetStream != "" && !r.cfg.JetStream:
		r.note("%s: this turns JetStream off", r.jetStream)
	case r.cfg.JetStream && r.cfg.StoreDir == "":
		r.note("%s: JetStream is on and has no store_dir: nats-server stores below the temporary directory, which is emptied from time to time", r.jetStream)
	}
	return nil
}

// monitorAddress is where a server is told to listen for monitoring; empty for a port that
// it chooses itself, and for what it would refuse.
func monitorAddress(s setting) string {
	address := fmt.Sprint(s.value)
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = "", address
	}
	if n, err := strconv.Atoi(port); err != nil || n <= 0 {
		return ""
	}
	address = net.JoinHostPort(host, port)
	if strings.HasPrefix(s.key, "https") {
		address = "https://" + address
	}
	return address
}

// noteKey warns of keys beside JetStream's that are not what somebody meant by them.
func (r *reader) noteKey(s setting) {
	switch {
	case strings.HasPrefix(s.key, byteOrderMark):
		r.note("%s: the file begins with a byte-order mark, which nats-server takes for a part of the first key: save it without", s.position)
	case s.key == "sync_always":
		r.note("%s: sync_always is no key of nats-server, which refuses the file: write sync_interval: always into the jetstream block", s.position)
	}
}

func (r *reader) readStoreDir(s setting) error {
	if r.cfg.StoreDir != "" {
		return fmt.Errorf("%s: %s is set twice; nats-server refuses that", s.position, s.key)
	}
	dir, err := s.text()
	if strings.ContainsFunc(dir, unicode.IsControl) {
		return fmt.Errorf(`%s: %s holds a control character: a \ within double quotes is an escape; write / or \\`, s.position, s.key)
	}
	r.cfg.StoreDir = dir
	return err
}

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
	return s.wants("true, false, enabled, disabled or a block in braces")
}

func (r *reader) readJetStreamBlock(b *block) error {
	var failed error
	if len(b.holes) > 0 {
		failed = fmt.Errorf("%s: %s, and it belongs to the jetstream block", b.holes[0].position, b.holes[0].reason)
	}
	for _, s := range b.sorted() {
		failed = cmp.Or(failed, r.readJetStreamKey(s))
	}
	return failed
}

// jetStreamKeys are those of the jetstream block that say nothing of what is read here
// (parseJetStream in nats-server's opts.go).
var jetStreamKeys = []string{
	"strict", "max_memory_store", "max_mem_store", "max_mem", "domain",
	"prev_key", "prev_ek", "prev_encryption_key", "extension_hint", "limits", "unique_tag",
	"max_outstanding_catchup", "max_buffered_size", "max_buffered_msgs", "request_queue_limit", "info_queue_limit",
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
		return r.readSlots(s)
	case "max_file_store", "max_file":
		return r.readMaxFile(s)
	case "key", "ek", "encryption_key":
		r.encryption.keys = append(r.encryption.keys, s)
	case "cipher":
		r.encryption.ciphers = append(r.encryption.ciphers, s)
	case "tpm":
		return r.encryption.readTPM(s)
	default:
		r.noteJetStreamKey(s)
	}
	return err
}

// noteJetStreamKey warns of keys that nats-server refuses.
func (r *reader) noteJetStreamKey(s setting) {
	switch {
	case slices.Contains(jetStreamKeys, s.key):
	case s.key == "sync_always":
		r.note("%s: sync_always is no key of nats-server, which refuses the file: write sync_interval: always", s.position)
	case strings.HasPrefix(s.key, "{"):
		r.note("%s: this looks like a template that was not rendered: render it first (helm template), or take the file from the running pod", s.position)
	default:
		r.note("%s: nats-server v%s does not know the key here, and refuses the jetstream block", s.position, server.VERSION) // nor is it shown: see noValue
	}
}

// readSync follows nats-server: a string is "always" or a duration, a number is
// seconds.
func (r *reader) readSync(s setting) error {
	const wanted = `"always" or a positive duration such as "2m", in quotes`
	switch v := s.value.(type) {
	case string:
		if strings.EqualFold(v, "always") {
			r.cfg.SyncAlways = true
			return nil
		}
		// Its error would show the value.
		d, err := time.ParseDuration(v)
		if err != nil || d < 0 {
			return s.wants(wanted)
		}
	case int64:
		if v < 0 || v > math.MaxInt64/int64(time.Second) {
			return s.wants(wanted)
		}
		r.note("%s: %s is not in quotes, so nats-server takes it as a number of seconds (an m means a million)", s.position, s.key)
	default:
		return s.wants(wanted)
	}
	return nil
}

func (r *reader) readSlots(s setting) error {
	n, ok := s.value.(int64)
	if !ok || n < natsfs.MinSlots || n > natsfs.MaxSlots {
		return s.wants(fmt.Sprintf("a whole number from %d to %d", natsfs.MinSlots, natsfs.MaxSlots))
	}
	r.cfg.Slots = int(n)
	return nil
}

// readMaxFile follows nats-server: a number, or one in quotes that ends in K, M, G or T
// (getStorageSize in its opts.go).
func (r *reader) readMaxFile(s setting) error {
	switch v := s.value.(type) {
	case hole: // nothing that is measured hangs on it
		return nil
	case int64:
		r.cfg.MaxFileStore = max(0, v)
		return nil
	case string:
		if v == "" {
			return nil
		}
		n, err := strconv.ParseInt(v[:len(v)-1], 10, 64)
		unit := strings.IndexByte("KMGT", v[len(v)-1])
		if err == nil && unit >= 0 {
			r.cfg.MaxFileStore = max(0, n<<(10*(unit+1)))
			return nil
		}
	}
	return s.wants(`a number of bytes, or in quotes a whole number with K, M, G or T behind it`)
}
