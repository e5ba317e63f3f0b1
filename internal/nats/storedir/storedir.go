// Package storedir reads a JetStream store directory: its streams, consumers and Raft groups,
// and the files that are damaged, missing or left over. It supports the formats of nats-server
// 2.10 to 2.15 (filestore.go, raft.go, store.go).
//
// It never opens a file for writing and follows no symbolic link. It is safe to use while a
// server runs: files that vanish or are being rewritten are not reported. Memory use grows with
// the number of streams, consumers and groups, and with [Options.Deep] also with the number of
// blocks and subjects of one stream.
package storedir

import (
	"path"
	"time"
)

// Store describes a store directory at the time it was read.
type Store struct {
	// Dir contains the accounts: STORE_DIR/jetstream.
	Dir    string    `json:"dir"`
	ReadAt time.Time `json:"read_at"`
	// Bytes and Files count all regular files.
	Bytes int64 `json:"bytes"`
	Files int64 `json:"files"`
	// Streams and Groups are ordered by size, largest first.
	Streams []Stream `json:"streams"`
	Groups  []Group  `json:"groups"`
	// Deep is nil unless Options.Deep was set.
	Deep *VerifyStats `json:"deep,omitempty"`

	// Damaged lists corrupt or missing files that nats-server cannot rebuild, such as a stream's
	// configuration, a key, a consumer's state or a Raft snapshot.
	Damaged List `json:"damaged,omitzero"`
	// DamagedBlocks lists blocks with an invalid record. It requires Options.Deep.
	DamagedBlocks List `json:"damaged_blocks,omitzero"`
	// DamagedStates lists corrupt state files (index.db), which nats-server rebuilds from the blocks.
	DamagedStates List `json:"damaged_states,omitzero"`
	// LostMeta lists evidence that the meta group or its snapshot is missing or corrupt.
	LostMeta List `json:"lost_meta,omitzero"`
	// Incomplete lists files in a state that both damage and a killed server can cause.
	Incomplete List `json:"incomplete,omitzero"`
	// IOErrors lists files that could not be read because of a device or file system error, and
	// Unreadable those that were not read for any other reason.
	IOErrors   List `json:"io_errors,omitzero"`
	Unreadable List `json:"unreadable,omitzero"`
	// Denied lists files that the server's user may not read or write, according to their owner
	// and mode. It is filled only on Linux.
	Denied List `json:"denied,omitzero"`
	// UserKnown is false if the server's user was inferred from file ownership.
	UserKnown bool `json:"user_known,omitempty"`
	// Leftovers lists files and directories that a healthy store does not keep.
	Leftovers List `json:"leftovers,omitzero"`
}

// Complete reports whether every file could be read. Only then is an unseen file known to be missing.
func (s *Store) Complete() bool { return s.Unreadable.Count == 0 && s.IOErrors.Count == 0 }

// Lists returns all lists of s.
func (s *Store) Lists() []*List {
	return []*List{&s.Damaged, &s.DamagedBlocks, &s.DamagedStates, &s.LostMeta, &s.Incomplete, &s.IOErrors, &s.Unreadable, &s.Denied, &s.Leftovers}
}

// maxItems limits the length of a List: a store may contain a million leftovers.
const maxItems = 1000

// List counts files and holds the first 1,000 of them.
type List struct {
	Count int64 `json:"count"`
	// Bytes is set only for leftovers.
	Bytes int64  `json:"bytes,omitempty"`
	Items []Item `json:"items,omitempty"`
}

// Item is a file or directory with a problem.
type Item struct {
	// Path is slash-separated and relative to Store.Dir.
	Path string `json:"path"`
	// Reason never contains a name or file content from the store.
	Reason string `json:"reason"`
}

// add counts a file, and lists it unless the list is full.
func (l *List) add(path, reason string) {
	l.Count++
	if len(l.Items) < maxItems {
		l.Items = append(l.Items, Item{path, reason})
	}
}

// Cipher is the encryption of a stream.
type Cipher string

// The ciphers of nats-server.
const (
	Plain   Cipher = ""
	ChaCha  Cipher = "chacha"
	AES     Cipher = "aes"
	Unknown Cipher = "unknown" // the key file has an unexpected size
)

// Asset identifies a stream or, if Consumer is set, a consumer.
type Asset struct {
	Account  string `json:"account"`
	Stream   string `json:"stream"`
	Consumer string `json:"consumer,omitempty"`
}

// String returns "ACCOUNT > STREAM > CONSUMER" as in nats-server's log, or "" for the zero Asset.
func (a Asset) String() string {
	switch {
	case a.Consumer != "":
		return a.Account + " > " + a.Stream + " > " + a.Consumer
	case a.Stream != "":
		return a.Account + " > " + a.Stream
	}
	return ""
}

// streamPath returns the stream's directory relative to the store.
func (a Asset) streamPath() string { return path.Join(a.Account, "streams", a.Stream) }

// Stream describes a stream's directory.
type Stream struct {
	Account string `json:"account"`
	Name    string `json:"name"`
	// Config is nil if meta.inf cannot be decoded. For an encrypted stream it comes from the meta
	// snapshot, if any, and may be outdated.
	Config *Config `json:"config,omitempty"`
	Cipher Cipher  `json:"cipher,omitempty"`
	// KeyRewritten is set if meta.key is newer than the meta.inf that it must decrypt.
	KeyRewritten bool `json:"key_rewritten,omitempty"`
	// Group is the name of the stream's Raft group, if known.
	Group string `json:"group,omitempty"`
	// Bytes and Files include the consumers.
	Bytes     int64      `json:"bytes"`
	Files     int64      `json:"files"`
	Log       Log        `json:"log"`
	Consumers []Consumer `json:"consumers,omitempty"`
}

// Asset returns the identity of s.
func (s Stream) Asset() Asset { return Asset{Account: s.Account, Stream: s.Name} }

// Config is a subset of nats-server's StreamConfig. Limits are unset unless positive.
type Config struct {
	Retention         string        `json:"retention"`
	Replicas          int           `json:"num_replicas"`
	Compression       string        `json:"compression"`
	MaxBytes          int64         `json:"max_bytes"`
	MaxMsgs           int64         `json:"max_msgs"`
	MaxMsgsPerSubject int64         `json:"max_msgs_per_subject"`
	MaxAge            time.Duration `json:"max_age"`
	Discard           string        `json:"discard"`
	AllowRollup       bool          `json:"allow_rollup_hdrs,omitempty"`
	PersistMode       string        `json:"persist_mode,omitempty"`

	// Only the presence of these matters. Their content can name other accounts.
	Mirror    *struct{}   `json:"mirror,omitempty"`
	Sources   *[]struct{} `json:"sources,omitempty"`
	Republish *struct{}   `json:"republish,omitempty"`

	AllowMsgTTL       bool          `json:"allow_msg_ttl,omitempty"`
	DeleteMarkerTTL   time.Duration `json:"subject_delete_marker_ttl,omitempty"`
	AllowMsgCounter   bool          `json:"allow_msg_counter,omitempty"`
	AllowMsgSchedules bool          `json:"allow_msg_schedules,omitempty"`
	AllowAtomic       bool          `json:"allow_atomic,omitempty"`
	AllowBatched      bool          `json:"allow_batched,omitempty"`
}

// Log describes the message blocks and the state file of a stream or a Raft group.
type Log struct {
	Blocks     int64 `json:"blocks"`
	BlockBytes int64 `json:"block_bytes"`
	// EmptyBlocks are too short for a record, or compressed and truncated. The last block, which is
	// still being filled, is not included.
	EmptyBlocks int64 `json:"empty_blocks,omitempty"`
	// AmbiguousBlocks are uncompressed, but the length of their first record equals the marker of
	// a compressed block. Finding them requires Options.Deep.
	AmbiguousBlocks int64 `json:"ambiguous_blocks,omitempty"`
	// EncryptedBlocks is the number of key files.
	EncryptedBlocks int64     `json:"encrypted_blocks"`
	FirstBlock      uint64    `json:"first_block"`
	LastBlock       uint64    `json:"last_block"`
	LastBlockBytes  int64     `json:"last_block_bytes"`
	LastWrite       time.Time `json:"last_write,omitzero"`
	// HasTimers is set if messages can have their own TTL or schedule (thw.db, sched.db).
	HasTimers bool `json:"has_timers,omitempty"`
	// Purging is set if a purge is in progress or was interrupted.
	Purging bool `json:"purging,omitempty"`
	// State is nil if the state file is missing, corrupt or unreadable.
	State *State `json:"state,omitempty"`
	// Counted is nil unless every block was read.
	Counted *Totals `json:"counted,omitempty"`
}

// Totals summarizes the messages of a log.
type Totals struct {
	Msgs  uint64 `json:"messages"`
	Bytes uint64 `json:"bytes"`
	First uint64 `json:"first_seq"` // Last + 1 if all messages were removed
	Last  uint64 `json:"last_seq"`
}

// Deleted returns the number of interior deletes.
func (t Totals) Deleted() uint64 {
	if t.Last <= t.First || t.Last-t.First+1 < t.Msgs {
		return 0
	}
	return t.Last - t.First + 1 - t.Msgs
}

// Gaps returns the number of blocks that are absent between the first and the last.
func (l Log) Gaps() int64 { return int64(l.LastBlock-l.FirstBlock) + min(l.Blocks, 1) - l.Blocks }

// Current reports whether the state file is known to match the blocks.
func (l Log) Current() bool { return l.State != nil && l.State.Decoded && !l.State.Stale }

// Totals returns the best available totals: those of a current state file, else those counted in
// the blocks, else those of a stale state file. It returns nil if there are none.
func (l Log) Totals() *Totals {
	switch {
	case l.Counted != nil && !l.Current():
		return l.Counted
	case l.State != nil && l.State.Decoded:
		return &l.State.Totals
	}
	return nil
}

// Consumer describes a consumer's directory.
type Consumer struct {
	Name string `json:"name"`
	// StateBytes is the size of o.dat.
	StateBytes int64 `json:"state_bytes"`
	// State is nil if o.dat is missing, encrypted or corrupt.
	State *ConsumerState `json:"state,omitempty"`
}

// MetaGroup is the name of the Raft group that holds the cluster's stream and consumer assignments.
const MetaGroup = "_meta_"

// Group describes a Raft group's directory.
type Group struct {
	// Account is the system account.
	Account string `json:"account"`
	Name    string `json:"name"`
	// Asset is what the group replicates. It is zero for the meta group, or if unknown.
	Asset Asset  `json:"asset,omitzero"`
	Term  uint64 `json:"term"`
	Peers int    `json:"peers"`
	Bytes int64  `json:"bytes"`
	Files int64  `json:"files"`
	Log   Log    `json:"log"`
	// Snapshot is nil if the newest snapshot is missing, corrupt or unreadable.
	Snapshot *Snapshot `json:"snapshot,omitempty"`
}
