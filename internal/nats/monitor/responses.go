package monitor

import (
	"cmp"
	"slices"
	"time"
)

// Varz is what a server says of itself (nats-server's Varz). Pointers are nil where its
// version does not tell.
type Varz struct {
	ID      string    `json:"server_id"`
	Name    string    `json:"server_name"`
	Version string    `json:"version"`
	Start   time.Time `json:"start"`
	Now     time.Time `json:"now"`
	Cluster struct {
		Name string `json:"name,omitempty"`
	} `json:"cluster"`
	System string `json:"system_account,omitempty"`

	Memory      int64   `json:"mem"`                  // resident, in bytes
	MemoryLimit *int64  `json:"gomemlimit,omitempty"` // GOMEMLIMIT in bytes; 2.10.28, 2.11.2; nil also where there is none
	CPU         float64 `json:"cpu"`                  // percent of one processor
	Processors  int     `json:"gomaxprocs"`

	InBytes int64 `json:"in_bytes"` // of messages that came over connections, since the start

	Connections    int   `json:"connections,omitempty"` // of clients
	MaxConnections int   `json:"max_connections,omitempty"`
	MaxPayload     int64 `json:"max_payload,omitempty"` // bytes

	JetStream struct {
		Config *JetStreamConfig `json:"config,omitempty"` // nil where JetStream is off
		Stats  *JetStreamStats  `json:"stats,omitempty"`
		Meta   *Meta            `json:"meta,omitempty"`
	} `json:"jetstream"`
	// DiskWait is of the I/O slots; 2.12.14, 2.14.4.
	DiskWait *DiskWait `json:"disk_io_wait_stats,omitempty"`
}

// JetStreamConfig is the part of a server's configuration that it tells.
type JetStreamConfig struct {
	MaxMemory    int64         `json:"max_memory,omitempty"` // bytes
	MaxStore     int64         `json:"max_storage"`          // bytes
	StoreDir     string        `json:"store_dir,omitempty"`
	SyncInterval time.Duration `json:"sync_interval,omitempty"`
	SyncAlways   bool          `json:"sync_always,omitempty"`
}

// JetStreamStats are bytes stored, and Raft groups.
type JetStreamStats struct {
	Memory uint64 `json:"memory,omitempty"`
	Store  uint64 `json:"storage"`
	Assets int    `json:"ha_assets"`
}

// DiskWait is how long operations on files waited for an I/O slot, since the start.
type DiskWait struct {
	Waiters int64         `json:"waiters"` // at this moment
	Waits   uint64        `json:"waits"`
	Time    time.Duration `json:"wait_time"`
}

// Meta is the meta group. Its leader alone tells of replicas.
type Meta struct {
	Leader   string    `json:"leader,omitempty"` // empty without one
	Size     int       `json:"cluster_size"`
	Replicas []Replica `json:"replicas,omitempty"`
	Pending  int       `json:"pending"` // Raft messages not processed
	// Requests are those that wait to change something; 2.14.0.
	Requests *int `json:"pending_requests,omitempty"`
}

// Replica is another server of a Raft group as its leader sees it.
type Replica struct {
	Name    string        `json:"name"`
	Current bool          `json:"current"`
	Offline bool          `json:"offline,omitempty"`
	Active  time.Duration `json:"active"`        // since it was heard of
	Lag     uint64        `json:"lag,omitempty"` // Raft entries that it is behind
}

// Cluster is a stream's or a consumer's Raft group as a server sees it.
type Cluster struct {
	Group    string    `json:"raft_group,omitempty"`
	Leader   string    `json:"leader,omitempty"`
	Replicas []Replica `json:"replicas,omitempty"`
	// Desired is there while it is moved or scaled; 2.15.0.
	Desired *struct {
		Created time.Time `json:"created,omitzero"`
	} `json:"desired,omitempty"`
}

// Jsz is JetStream on a server (nats-server's JSInfo).
type Jsz struct {
	JetStreamStats
	Now       time.Time       `json:"now,omitzero"`
	Config    JetStreamConfig `json:"config"`
	Disabled  bool            `json:"disabled,omitempty"`
	Streams   int             `json:"streams"`
	Consumers int             `json:"consumers"`
	Messages  uint64          `json:"messages"`
	Bytes     uint64          `json:"bytes"`
	Meta      *Meta           `json:"meta_cluster,omitempty"`
	Accounts  []Account       `json:"account_details,omitempty"`
	API       struct {
		Level int `json:"level,omitempty"` // the highest that a stream may need; 2.11.0
	} `json:"api,omitzero"`
	Limits struct {
		// Consumers is that of a stream, where neither it nor its account has one; 2.15.0.
		Consumers int `json:"default_max_consumers,omitempty"`
	} `json:"limits,omitzero"`
}

// Account is what an account has on a server.
type Account struct {
	Name string `json:"name"`
	ID   string `json:"id"` // by which raftz knows it
	// Store is what the server counts for the account's limit, in bytes: files of all replicas, on all servers.
	Store  uint64 `json:"storage,omitempty"`
	Memory uint64 `json:"memory,omitempty"`
	// MaxStore and MaxMemory are its limits: the largest number where it has none, 0 where it has them by tiers.
	MaxStore  uint64   `json:"reserved_storage,omitempty"`
	MaxMemory uint64   `json:"reserved_memory,omitempty"`
	Streams   []Stream `json:"stream_detail,omitempty"`
}

// Stream is a stream's copy on a server.
type Stream struct {
	Name      string        `json:"name"`
	Created   time.Time     `json:"created,omitzero"`
	Cluster   *Cluster      `json:"cluster,omitempty"` // nil of a server that is in no cluster
	Config    *StreamConfig `json:"config,omitempty"`
	State     StreamState   `json:"state"`
	Consumers []Consumer    `json:"consumer_detail,omitempty"`
	Group     string        `json:"stream_raft_group,omitempty"`
	// Mirror and Sources are what it copies; its leader alone tells.
	Mirror  *Origin  `json:"mirror,omitempty"`
	Sources []Origin `json:"sources,omitempty"`
}

// Origin is a stream that another one copies. The words of an error are not kept: they may hold subjects.
type Origin struct {
	Name     string        `json:"name"`
	External *struct{}     `json:"external,omitempty"` // it is of another account or domain
	Active   time.Duration `json:"active"`             // since it was heard of; below 0 for never
	Error    *struct {
		Code int `json:"err_code"`
	} `json:"error,omitempty"`
}

// Selection says by what a source leaves messages out.
type Selection struct {
	Filter     Given `json:"filter_subject,omitzero"`
	Transforms Given `json:"subject_transforms,omitzero"`
	Sequence   Given `json:"opt_start_seq,omitzero"`
	Time       Given `json:"opt_start_time,omitzero"`
}

// Given says that a value is not empty, and keeps nothing of it.
type Given bool

// UnmarshalJSON takes any value.
func (g *Given) UnmarshalJSON(value []byte) error {
	*g = Given(!slices.Contains([]string{"0", "false", "null", `""`, "[]"}, string(value)))
	return nil
}

// FlowControl says that an ack_policy is flow_control, as that of a consumer for a source or a mirror; 2.14.0.
type FlowControl bool

// UnmarshalJSON takes a policy, or what was kept of one.
func (f *FlowControl) UnmarshalJSON(value []byte) error {
	*f = string(value) == `"flow_control"` || string(value) == "true"
	return nil
}

// StreamConfig is the part of a stream's configuration that says what it costs and keeps.
type StreamConfig struct {
	Replicas     int           `json:"num_replicas"`
	Storage      string        `json:"storage"`
	MaxBytes     int64         `json:"max_bytes"`
	MaxMsgs      int64         `json:"max_msgs,omitempty"`
	MaxMsgsPer   int64         `json:"max_msgs_per_subject,omitempty"`
	MaxMsgSize   int64         `json:"max_msg_size,omitempty"`
	FirstSeq     uint64        `json:"first_seq,omitempty"`
	MaxAge       time.Duration `json:"max_age,omitempty"`
	MaxConsumers int           `json:"max_consumers,omitempty"`
	Sources      []Selection   `json:"sources,omitempty"`
	Discard      string        `json:"discard,omitempty"`
	Mirror       Given         `json:"mirror,omitzero"`
	Sealed       bool          `json:"sealed,omitempty"`
	Retention    string        `json:"retention,omitempty"`
	Compression  string        `json:"compression,omitempty"`
	Metadata     struct {
		Level string `json:"_nats.req.level,omitempty"` // of the API, that it needs
	} `json:"metadata,omitzero"`
}

// StreamState is what a server holds of a stream.
type StreamState struct {
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"`
	First    uint64 `json:"first_seq"`
	Last     uint64 `json:"last_seq"`
	// FirstTime and LastTime are when the first and the last message were stored.
	FirstTime time.Time `json:"first_ts,omitzero"`
	LastTime  time.Time `json:"last_ts,omitzero"`
	Consumers int       `json:"consumer_count,omitempty"` // of all servers, where a stream's leader tells
}

// Consumer is a consumer's copy on a server.
type Consumer struct {
	Name    string   `json:"name"`
	Cluster *Cluster `json:"cluster,omitempty"`
	Config  struct {
		MaxPending int         `json:"max_ack_pending,omitempty"`
		MaxDeliver int         `json:"max_deliver,omitempty"`
		Durable    Given       `json:"durable_name,omitzero"`
		Filter     Given       `json:"filter_subject,omitzero"`
		Filters    Given       `json:"filter_subjects,omitzero"`
		Sourcing   FlowControl `json:"ack_policy,omitzero"`
	} `json:"config,omitzero"`
	Delivered Position `json:"delivered,omitzero"`
	Acked     Position `json:"ack_floor,omitzero"`
	// Pending messages wait for their acknowledgement, Again of them after more than one delivery; Left for a delivery.
	Pending int32  `json:"num_ack_pending,omitempty"`
	Again   int32  `json:"num_redelivered,omitempty"`
	Left    uint64 `json:"num_pending,omitempty"`
}

// Position is how far a consumer is: in deliveries, and in its stream.
type Position struct {
	Count uint64 `json:"consumer_seq"`
	Last  uint64 `json:"stream_seq"`
}

// Group is a Raft group as one server sees it (nats-server's RaftzGroup).
type Group struct {
	ID         string `json:"id"`     // the server's own name inside Raft
	Leader     string `json:"leader"` // that of the leader; empty without one
	State      string `json:"state"`
	Term       uint64 `json:"term"`
	PIndex     uint64 `json:"pindex"`    // the last entry in its log
	Committed  uint64 `json:"committed"` // the last one that a majority has
	Applied    uint64 `json:"applied"`   // the last one that it has carried out
	CatchingUp bool   `json:"catching_up,omitempty"`
	Paused     bool   `json:"paused,omitempty"`
	Proposals  uint64 `json:"ipq_proposal_len"`    // messages that wait to be put into its log, of a leader
	WriteError any    `json:"wal_error,omitempty"` // its presence counts: most errors are printed as {}
	WAL        struct {
		Bytes uint64 `json:"bytes"`
	} `json:"wal"`
}

// Health is what a server answers a probe of its health.
type Health struct {
	Status string `json:"status"` // ok, or another word
	Error  string `json:"error,omitempty"`
	Errors []struct {
		Account  string `json:"account,omitempty"`
		Stream   string `json:"stream,omitempty"`
		Consumer string `json:"consumer,omitempty"`
		Error    string `json:"error,omitempty"`
	} `json:"errors,omitempty"`
}

// Reasons are why the server is not healthy, in its own words and in order; none where it is, or did
// not tell.
func (h *Health) Reasons() (why []string) {
	if h == nil {
		return nil
	}
	for _, e := range h.Errors {
		why = append(why, e.Error)
	}
	switch {
	case h.Error != "":
		why = append(why, h.Error)
	case why == nil && h.Status != "ok":
		why = append(why, "its status is "+cmp.Or(h.Status, "missing"))
	}
	slices.Sort(why)
	return why
}

// Queue is a queue inside a server.
type Queue struct {
	Pending int `json:"pending"`
}

// Routez is what a server says of its routes. It takes no lock that a slow disk holds, and
// so names the server when Varz does not.
type Routez struct {
	Name   string  `json:"server_name"`
	Routes []Route `json:"routes"`
}

// To reports whether the server has a route to another one; not where it did not tell its routes.
func (r *Routez) To(name string) bool {
	return r != nil && slices.ContainsFunc(r.Routes, func(one Route) bool { return one.Remote == name })
}

// Route is a connection to another server of the cluster.
type Route struct {
	ID       uint64 `json:"rid"`
	Remote   string `json:"remote_name"`
	RemoteID string `json:"remote_id"`
	RTT      string `json:"rtt,omitempty"` // a duration, of the last ping
	Pending  int64  `json:"pending_size"`  // bytes that wait to be sent
	InBytes  int64  `json:"in_bytes"`
	OutBytes int64  `json:"out_bytes"`
}
