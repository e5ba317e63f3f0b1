// Package storedir reads what lies in a JetStream store directory: accounts, streams,
// consumers, Raft groups, and what does not belong there. It opens no file for writing,
// follows no link out of the store, and holds no more in memory than a record for each
// stream, consumer and group, however many blocks there are; reading the blocks, also a
// few bytes for each block of the log at hand, the messages of one block (at most
// 2 million) and up to a million subjects. A file that vanishes while it reads is no
// error: a live server removes and renames files at any time.
//
// The layout and the formats are those of nats-server 2.10 to 2.15 (filestore.go,
// raft.go, store.go).
package storedir

import (
	"slices"
	"time"
)

// Store is what a store directory held when it was read.
type Store struct {
	// Dir is the directory that holds the accounts: STORE_DIR/jetstream.
	Dir    string    `json:"dir"`
	ReadAt time.Time `json:"read_at"`
	// Bytes and Files count every regular file seen.
	Bytes   int64    `json:"bytes"`
	Files   int64    `json:"files"`
	Streams []Stream `json:"streams"`
	Groups  []Group  `json:"groups"`
	// Leftovers are files and directories that a healthy store does not keep.
	Leftovers List `json:"leftovers"`
	// Mounts are directories of the store that are mounts of something else, which is read
	// all the same.
	Mounts List `json:"mounts"`
	// Foreign is what the server's user may not read or write, by owners and modes.
	Foreign List `json:"foreign,omitzero"`
	// OnlyUser was taken for the server's, as files are closed to the other members of the store's group; else 0.
	OnlyUser uint32 `json:"only_user,omitempty"`
	// Unread is what could not be read.
	Unread List `json:"unread"`
	// Deep is nil unless the blocks were read.
	Deep *Deep `json:"deep,omitempty"`
}

// Whole says that all could be read, damaged or not: only then what was not seen is not there.
func (s *Store) Whole() bool {
	return s.Unread.Count == int64(len(s.Unread.Items)) && !slices.ContainsFunc(s.Unread.Items, func(i Item) bool { return !i.Damaged })
}

// mostItems bounds a list: a store may hold a million leftovers.
const mostItems = 1000

// List is the first items of a list, and how many there are.
type List struct {
	Count int64  `json:"count"`
	Bytes int64  `json:"bytes,omitempty"`
	Items []Item `json:"items,omitempty"`
}

// Item is a path below the store and what is to be said of it.
type Item struct {
	Path string `json:"path"`
	Why  string `json:"why"`
	// Damaged says of what was not read that it is wrong or missing, for a server too.
	Damaged bool `json:"damaged,omitempty"`
}

func (l *List) add(path, why string, bytes int64) {
	l.Bytes += bytes
	l.note(Item{Path: path, Why: why})
}

func (l *List) note(item Item) {
	l.Count++
	if len(l.Items) < mostItems {
		l.Items = append(l.Items, item)
	}
}

// Cipher is what a file is encrypted with.
type Cipher string

// The ciphers that nats-server has; Plain is none.
const (
	Plain   Cipher = ""
	ChaCha  Cipher = "chacha"
	AES     Cipher = "aes"
	Unknown Cipher = "unknown" // encrypted, and the key file has no known length
)

// Stream is a stream's directory.
type Stream struct {
	Account string `json:"account"`
	Name    string `json:"name"`
	// Config is nil when meta.inf is missing, or cannot be read. Of an encrypted stream it
	// is the meta snapshot's, as of then, where there is one.
	Config *Config `json:"config,omitempty"`
	Cipher Cipher  `json:"cipher,omitempty"`
	// Configured is when meta.inf was written.
	Configured time.Time `json:"configured,omitzero"`
	// KeyRewritten says that meta.key is newer than the configuration that it opens.
	KeyRewritten bool `json:"key_rewritten,omitempty"`
	// Group is the Raft group that replicates it, empty when none is known.
	Group string `json:"group,omitempty"`
	// Bytes and Files count all below the stream's directory.
	Bytes     int64      `json:"bytes"`
	Files     int64      `json:"files"`
	Log       Log        `json:"log"`
	Consumers []Consumer `json:"consumers,omitempty"`
}

// Config is the part of a stream's configuration that decides what it costs.
type Config struct {
	Retention   string `json:"retention"`
	Replicas    int    `json:"replicas"`
	Compression string `json:"compression"`
	MaxBytes    int64  `json:"max_bytes"`
	MaxMsgs     int64  `json:"max_msgs"`
	MaxMsgsPer  int64  `json:"max_msgs_per_subject"`
	MaxMsgSize  int64  `json:"max_msg_size"`
	FirstSeq    uint64 `json:"first_seq,omitempty"`
	DenyDelete  bool   `json:"deny_delete,omitempty"`
	// Discard is "old" when messages over max_bytes or max_msgs drop the first ones.
	Discard string `json:"discard"`
	// Rollup says that a message may replace others, as in buckets of keys and of objects.
	Rollup bool `json:"allow_rollup_hdrs,omitempty"`
	// Persist is "async" where a stream without replicas is written later.
	Persist string `json:"persist_mode,omitempty"`

	MaxAge time.Duration `json:"max_age"` // ns; 0 for no limit
}

// Log is a directory of message blocks, a stream's or a Raft group's, with its state file.
type Log struct {
	Blocks int64 `json:"blocks"`
	// BlockBytes is the sum of the blocks' sizes, Largest the largest of them.
	BlockBytes int64 `json:"block_bytes"`
	Largest    int64 `json:"largest_block"`
	// BlockSize is the size at which this log starts a new block, 0 when unknown.
	BlockSize int64 `json:"block_size"`
	// Small are blocks under a tenth of BlockSize but for the last, Oversized those
	// larger than any block and a message together can be.
	Small     int64 `json:"small_blocks"`
	Oversized int64 `json:"oversized_blocks"`
	// Empty are blocks too small for a record, or compressed and cut short, that are not the last one: what stood there is lost.
	Empty int64 `json:"empty_blocks,omitempty"`
	// EmptyLast says that a stream's last block stays empty, and is not the 1.blk of a new one.
	EmptyLast bool `json:"empty_last_block,omitempty"`
	// LikeCompressed are blocks that begin as a compressed one does, and are none: the length of their first record
	// makes it so. It is known where every block was read.
	LikeCompressed int64 `json:"blocks_like_compressed,omitempty"`
	// EncryptedBlocks have a key file beside them.
	EncryptedBlocks int64     `json:"encrypted_blocks"`
	FirstBlock      uint64    `json:"first_block"`
	LastBlock       uint64    `json:"last_block"`
	LastWrite       time.Time `json:"last_write,omitzero"`
	LastBlockBytes  int64     `json:"last_block_bytes"`
	// SideBytes is the size of thw.db, sched.db and sources.db together.
	SideBytes int64 `json:"side_bytes"`
	// Expiries are the messages with a TTL of their own (thw.db, since nats-server 2.11),
	// Schedules those to be sent later (sched.db, 2.12), Sources the streams that this one
	// copies (sources.db, 2.15). Each is nil when there is no such file.
	Expiries  *Index `json:"expiries,omitempty"`
	Schedules *Index `json:"schedules,omitempty"`
	Sources   *Index `json:"sources,omitempty"`
	// State is nil when there is no state file.
	State *State `json:"state,omitempty"`
	// Counted is nil unless every block was read.
	Counted *Counted `json:"counted,omitempty"`
}

// Consumer is a consumer's directory below a stream.
type Consumer struct {
	Name string `json:"name"`
	// StateBytes is the size of o.dat, 0 when there is none yet.
	StateBytes int64 `json:"state_bytes"`
	// Unsummed says that meta.inf does not fit meta.sum, which servers before 2.14.11 and 2.15.4 do not look at.
	Unsummed bool `json:"unsummed,omitempty"`
	// State is nil when there is no o.dat, or it is encrypted or damaged.
	State *ConsumerState `json:"state,omitempty"`
}

// Group is a Raft group's directory.
type Group struct {
	Account string `json:"account"`
	Name    string `json:"name"`
	// Kind is stream, consumer or meta, empty when it is not known.
	Kind string `json:"kind,omitempty"`
	// Asset is ACCOUNT > STREAM [> CONSUMER], empty when it is not known.
	Asset string `json:"asset,omitempty"`
	// Term and Voted are those of tav.idx, 0 and empty when there is none.
	Term  uint64 `json:"term"`
	Voted string `json:"voted_for,omitempty"`
	Peers int    `json:"peers"`
	// Entries is how many the log holds by its blocks or its state file; nil when neither
	// could be read.
	Entries  *uint64   `json:"entries,omitempty"`
	Bytes    int64     `json:"bytes"`
	Files    int64     `json:"files"`
	Log      Log       `json:"log"`
	Snapshot *Snapshot `json:"snapshot,omitempty"`
}

// Meta says whether it is the group that holds the cluster's assignments.
func (g Group) Meta() bool { return g.Name == metaGroup }
