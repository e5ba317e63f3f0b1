package monitor

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"
)

// Varz is a subset of the /varz response. A pointer is nil if the server's version lacks the field.
type Varz struct {
	ID      string    `json:"server_id"`
	Name    string    `json:"server_name"`
	Version string    `json:"version"`
	Start   time.Time `json:"start"`
	Now     time.Time `json:"now"`
	Cluster struct {
		Name string `json:"name,omitempty"`
	} `json:"cluster"`

	Memory      int64   `json:"mem"`                  // resident bytes
	MemoryLimit *int64  `json:"gomemlimit,omitempty"` // bytes, if set; since 2.10.28 and 2.11.2
	CPU         float64 `json:"cpu"`                  // percent of one CPU
	Processors  int     `json:"gomaxprocs"`

	JetStream struct {
		Config *JetStreamConfig `json:"config,omitempty"` // nil if JetStream is disabled
	} `json:"jetstream"`
	DiskWait *DiskWait `json:"disk_io_wait_stats,omitempty"` // since 2.12.14 and 2.14.4
}

// JetStreamConfig is a subset of the server's JetStream configuration.
type JetStreamConfig struct {
	MaxStore     int64         `json:"max_storage"` // bytes
	StoreDir     string        `json:"store_dir,omitempty"`
	SyncInterval time.Duration `json:"sync_interval,omitempty"`
	SyncAlways   bool          `json:"sync_always,omitempty"`
	UniqueTag    string        `json:"unique_tag,omitempty"`
}

// DiskWait counts waits for the I/O semaphore since the server started.
type DiskWait struct {
	Waiters int64         `json:"waiters"` // currently waiting
	Waits   uint64        `json:"waits"`
	Time    time.Duration `json:"wait_time"`
}

// Meta is a server's view of the JetStream meta group. Only its leader knows whether the Replicas are current.
type Meta struct {
	Name     string    `json:"name,omitempty"` // of the cluster
	Leader   string    `json:"leader,omitempty"`
	Size     int       `json:"cluster_size"`
	Replicas []Replica `json:"replicas,omitempty"`
	Requests int       `json:"pending_requests,omitempty"` // queued API requests; since 2.14.0
}

// Replica is a leader's view of a peer in a Raft group.
type Replica struct {
	Name    string        `json:"name"`
	Current bool          `json:"current"`
	Offline bool          `json:"offline,omitempty"`
	Active  time.Duration `json:"active"`        // time since the last contact
	Lag     uint64        `json:"lag,omitempty"` // Raft entries
}

// RaftGroup is a server's view of the Raft group of a stream or consumer.
type RaftGroup struct {
	Group       string    `json:"raft_group,omitempty"`
	Leader      string    `json:"leader,omitempty"`
	LeaderSince time.Time `json:"leader_since,omitzero"` // only the leader reports it, and older versions do not
	Replicas    []Replica `json:"replicas,omitempty"`
}

// Jsz is a subset of the /jsz response (JSInfo in nats-server).
type Jsz struct {
	Now      time.Time       `json:"now,omitzero"`
	Config   JetStreamConfig `json:"config"`
	Disabled bool            `json:"disabled,omitempty"`
	Store    uint64          `json:"storage"`   // bytes in file storage
	Assets   int             `json:"ha_assets"` // Raft groups
	Streams  int             `json:"streams"`
	Meta     *Meta           `json:"meta_cluster,omitempty"`
	Accounts []Account       `json:"account_details,omitempty"`

	Limits struct {
		MaxHAAssets int `json:"max_ha_assets,omitempty"`
	} `json:"limits,omitzero"`
}

// Account holds an account's streams on one server.
type Account struct {
	Name    string   `json:"name"` // in operator mode, several accounts can have the same
	ID      string   `json:"id"`   // is unique, and identifies the account in raftz
	Streams []Stream `json:"stream_detail,omitempty"`
	// Limit is max_file, despite its key. Without one, it is 0, or -1 as an unsigned integer.
	Limit float64 `json:"reserved_storage,omitempty"`
}

// MaxFile returns the account's storage limit in bytes, or 0 if it has none or one for each number of replicas.
func (a Account) MaxFile() int64 {
	if a.Limit < 0 || a.Limit >= math.MaxInt64 {
		return 0
	}
	return int64(a.Limit)
}

// Stream is one replica of a stream.
type Stream struct {
	Name      string        `json:"name"`
	Created   time.Time     `json:"created,omitzero"`
	Cluster   *RaftGroup    `json:"cluster,omitempty"` // nil on a standalone server
	Config    *StreamConfig `json:"config,omitempty"`
	State     StreamState   `json:"state"`
	Consumers []Consumer    `json:"consumer_detail,omitempty"`
	Group     string        `json:"stream_raft_group,omitempty"`
	Mirror    Origin        `json:"mirror,omitzero"`
	Sources   []Origin      `json:"sources,omitempty"`
}

// Origin is a stream from which another one copies messages.
type Origin struct {
	Lag uint64 `json:"lag,omitempty"` // messages that are not copied yet; only the leader counts them
}

// StreamConfig is a stream's configuration.
type StreamConfig struct {
	Name      string        `json:"name,omitempty"`
	Replicas  int           `json:"num_replicas"`
	Storage   string        `json:"storage"`
	MaxAge    time.Duration `json:"max_age,omitempty"`
	Retention string        `json:"retention,omitempty"`
	// Settings has all its keys as the server sent them. They can name other accounts, so they are never encoded.
	Settings map[string]json.RawMessage `json:"-"`
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *StreamConfig) UnmarshalJSON(data []byte) error {
	type fields StreamConfig // without this method
	return errors.Join(json.Unmarshal(data, (*fields)(c)), json.Unmarshal(data, &c.Settings))
}

// StreamState describes the messages in one replica of a stream.
type StreamState struct {
	Messages  uint64    `json:"messages"`
	Bytes     uint64    `json:"bytes"`
	First     uint64    `json:"first_seq"`
	Last      uint64    `json:"last_seq"`
	FirstTime time.Time `json:"first_ts,omitzero"`
	LastTime  time.Time `json:"last_ts,omitzero"`
	Consumers int       `json:"consumer_count,omitempty"` // on all servers, if the leader reports it
	Subjects  int       `json:"num_subjects,omitempty"`
}

// Consumer is one replica of a consumer.
type Consumer struct {
	Name      string     `json:"name"`
	Created   time.Time  `json:"created,omitzero"`
	Cluster   *RaftGroup `json:"cluster,omitempty"`
	Delivered struct {
		Count    uint64 `json:"consumer_seq"`
		Sequence uint64 `json:"stream_seq"`
	} `json:"delivered,omitzero"`
	Pending    uint64         `json:"num_pending,omitempty"`     // undelivered messages; only the leader counts them
	AckPending int            `json:"num_ack_pending,omitempty"` // delivered messages that await an ack
	Config     ConsumerConfig `json:"config,omitzero"`
}

// ConsumerConfig is a consumer's configuration.
type ConsumerConfig struct {
	// Settings are as in StreamConfig.
	Settings map[string]json.RawMessage `json:"-"`
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *ConsumerConfig) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &c.Settings) }

// Group is one server's view of a Raft group: a subset of nats-server's RaftzGroup.
type Group struct {
	ID         string `json:"id"`     // this server's peer ID
	Leader     string `json:"leader"` // the leader's peer ID, if there is one
	State      string `json:"state"`
	Term       uint64 `json:"term"`
	PIndex     uint64 `json:"pindex"` // last entry in the WAL
	Committed  uint64 `json:"committed"`
	Applied    uint64 `json:"applied"`
	CatchingUp bool   `json:"catching_up,omitempty"`
	Paused     bool   `json:"paused,omitempty"`
	Proposals  uint64 `json:"ipq_proposal_len"`    // queued on the leader, not yet in the WAL
	WriteError any    `json:"wal_error,omitempty"` // only its presence matters: most errors encode as {}
	WAL        struct {
		Bytes uint64 `json:"bytes"`
	} `json:"wal"`
}

// Health is the response of /healthz.
type Health struct {
	Status string `json:"status"`
	Error  string `json:"error,omitempty"`
	Errors []struct {
		Error string `json:"error,omitempty"`
	} `json:"errors,omitempty"`
}

// Reasons returns the sorted errors of a failed health check. It returns nil if the check passed or h is nil.
func (h *Health) Reasons() (reasons []string) {
	if h == nil {
		return nil
	}
	for _, e := range h.Errors {
		reasons = append(reasons, e.Error)
	}
	switch {
	case h.Error != "":
		reasons = append(reasons, h.Error)
	case reasons == nil && h.Status != "ok":
		reasons = append(reasons, "status "+cmp.Or(h.Status, "missing"))
	}
	slices.Sort(reasons)
	return reasons
}

// Queue is an internal queue of the server, from /ipqueuesz.
type Queue struct {
	Pending int `json:"pending"`
}

// Routez is the response of /routez. It needs no lock that is held during disk I/O, so it
// identifies a server whose /varz hangs.
type Routez struct {
	Name   string  `json:"server_name"`
	Routes []Route `json:"routes"`
}

// HasRoute reports whether there is a route to the named server. r may be nil.
func (r *Routez) HasRoute(name string) bool {
	return r != nil && slices.ContainsFunc(r.Routes, func(route Route) bool { return route.Remote == name })
}

// Route is one connection to another server of the cluster.
type Route struct {
	ID       uint64 `json:"rid"`
	Remote   string `json:"remote_name"`
	RemoteID string `json:"remote_id"`
	RTT      string `json:"rtt,omitempty"` // of the last ping, in time.Duration syntax
	Pending  int64  `json:"pending_size"`  // bytes in the send buffer
	InBytes  int64  `json:"in_bytes"`
	OutBytes int64  `json:"out_bytes"`
}
