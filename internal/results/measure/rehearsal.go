package measure

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"
)

// Rehearsal is what real servers did on the hosts of a check, one on each volume. A server is identified by the index of its
// volume, and times are in seconds since the load began.
type Rehearsal struct {
	Started time.Time `json:"started,omitzero"` // of the load, by the clock of the host that generated it
	// Server is the version of nats-server, or empty for the embedded one.
	Server string `json:"nats_server,omitempty"`
	// MemoryLimit and GoMemLimit are those of each server in bytes, or 0 if it had none.
	MemoryLimit int64 `json:"memory_limit_bytes,omitempty"`
	GoMemLimit  int64 `json:"gomemlimit_bytes,omitempty"`
	// Links has each direction between two hosts. It is empty for one volume.
	Links []Link `json:"links,omitempty"`
	// Target is the server that was killed, restarted and replaced.
	Target int `json:"target"`
	// FullBytes is what Target would hold of the replicated streams at their real size, or 0 if that is unknown. Reduced
	// reports that some streams were smaller.
	FullBytes int64 `json:"full_bytes,omitempty"`
	Reduced   bool  `json:"reduced,omitempty"`
	// Gaps are the ways in which the rehearsal was easier than production, apart from its size.
	Gaps []Gap `json:"gaps,omitempty"`
	// Phases has those that have ended, in their order.
	Phases []Phase `json:"phases,omitempty"`
	// Acks has an element for each second.
	Acks  []AckSecond     `json:"acks,omitempty"`
	Hosts []RehearsedHost `json:"hosts,omitempty"`
	// Verification is nil unless the rehearsal ran to its end.
	Verification *Verification `json:"verification,omitempty"`
	// Problem is why it did not, unless the last phase shows that.
	Problem string `json:"problem,omitempty"`
}

// Link is the network from one host to another, through TLS.
type Link struct {
	From       int     `json:"from"`
	To         int     `json:"to"`
	RoundTrip  float64 `json:"round_trip_seconds"`
	Throughput float64 `json:"throughput"` // bytes per second
	Loopback   bool    `json:"loopback,omitempty"`
	Address    string  `json:"address,omitempty"` // of From
}

// Gap is a part of production that a rehearsal did not have.
type Gap string

// The gaps.
const (
	SmallStreams Gap = "small-streams" // a stream was too small for its cold blocks, or a bucket for all its values
	FewColdLoads Gap = "few-cold-loads"
	FewerStreams Gap = "fewer-streams" // the replaced server held fewer streams than the busiest one may
	NoOldReads   Gap = "no-old-reads"  // gets and puts found their blocks in the page cache, or a replay ran out of old messages
	NoBacklog    Gap = "no-backlog"    // a queue did not keep its backlog
)

// PhaseName identifies a phase of a rehearsal.
type PhaseName string

// The phases, in their order. Only a workload with three or more replicas has the last one.
const (
	SteadyPhase  PhaseName = "steady"
	KillPhase    PhaseName = "kill"
	RestartPhase PhaseName = "restart"
	ReplacePhase PhaseName = "replace"
)

// Phase is what clients and servers did in one part of a rehearsal.
type Phase struct {
	Name PhaseName `json:"name"`
	From float64   `json:"from_seconds"`
	To   float64   `json:"to_seconds"`
	// Acks has the publishes that were due in the phase. Those that got no ack count as failed.
	Acks *Distribution `json:"acks"`
	// FailedOver counts the publishes that failed because their leader was the killed server. They are not among Acks.
	FailedOver int64 `json:"failed_over,omitempty"`
	// LeadersLost counts the streams whose leader changed although its server kept running.
	LeadersLost int `json:"leaders_lost,omitempty"`
	// Took is the time until all streams had a leader again, or until the server had caught up. ConsumersTook is the time
	// until all consumers had a leader. TimedOut reports that the phase ended first.
	Took          float64 `json:"took_seconds,omitempty"`
	ConsumersTook float64 `json:"consumers_took_seconds,omitempty"`
	TimedOut      bool    `json:"timed_out,omitempty"`
	// Copied is the bytes that the new server has received.
	Copied int64 `json:"copied_bytes,omitempty"`
	// Served has the bytes of the streams that each server led when the copy began.
	Served []int64 `json:"served_bytes,omitempty"`
	// Copying is the part of Took from the first block that the new server received until it had caught up.
	Copying float64 `json:"copying_seconds,omitempty"`
	// ColdLoads is how often a stream had to load an old block from its volume meanwhile, in order to delete a message.
	ColdLoads int `json:"cold_loads,omitempty"`
	// OutOfMemory has the servers that were killed for their memory, which ends the rehearsal.
	OutOfMemory []int `json:"out_of_memory,omitempty"`
}

// UnmarshalJSON implements json.Unmarshaler. It never leaves Acks nil.
func (p *Phase) UnmarshalJSON(data []byte) error {
	type plain Phase
	err := json.Unmarshal(data, (*plain)(p))
	p.Acks = cmp.Or(p.Acks, &Distribution{})
	return err
}

// AckSecond describes the publishes that were due in one second.
type AckSecond struct {
	Mean float64 `json:"mean_seconds"`
	Max  float64 `json:"max_seconds"`
	Lost int     `json:"lost,omitempty"`
}

// RehearsedHost is the host of one server.
type RehearsedHost struct {
	// LimitEnforced reports that a cgroup held the server to its memory limit.
	LimitEnforced bool `json:"limit_enforced,omitempty"`
	// Seconds has an element for each second.
	Seconds []HostSecond `json:"seconds"`
}

// HostSecond is what a host did in one second. Rates are in bytes per second, and ratios from 0 to 1.
type HostSecond struct {
	// Memory is the peak of the server's memory that the kernel cannot reclaim, in bytes.
	Memory int64 `json:"memory_bytes"`
	// These are 0 if the volume's device is not visible. DiskLatency is the mean of its slowest kind of request.
	Read        float64 `json:"read,omitempty"`
	Written     float64 `json:"written,omitempty"`
	DiskBusy    float64 `json:"disk_busy_ratio,omitempty"`
	DiskLatency float64 `json:"disk_latency_seconds,omitempty"`

	CPUBusy   float64 `json:"cpu_busy_ratio"`
	Throttled float64 `json:"throttled_ratio,omitempty"`
	// Sent and Received are of the interface that has the routes. They are 0 for loopback.
	Sent     float64 `json:"sent,omitempty"`
	Received float64 `json:"received,omitempty"`
}

// Rounded returns s without the digits that would only enlarge a result file.
func (s HostSecond) Rounded() HostSecond {
	for _, rate := range []*float64{&s.Read, &s.Written, &s.Sent, &s.Received} {
		*rate = math.Round(*rate)
	}
	for _, small := range []*float64{&s.DiskBusy, &s.DiskLatency, &s.CPUBusy, &s.Throttled} {
		*small = math.Round(*small*1e4) / 1e4
	}
	return s
}

// Verification compares the replicas with the acks, after the load has ended.
type Verification struct {
	Acked int64 `json:"acked"` // messages
	// Missing has, for each server, the messages that its replicas should have and lack.
	Missing []int64 `json:"missing"`
	// Undelivered is the messages that consumers had still not received.
	Undelivered int64 `json:"undelivered,omitempty"`
}

// Phase returns the phase with a name, or nil if it has not ended. r may be nil.
func (r *Rehearsal) Phase(name PhaseName) *Phase {
	if r == nil {
		return nil
	}
	if i := slices.IndexFunc(r.Phases, func(p Phase) bool { return p.Name == name }); i >= 0 {
		return &r.Phases[i]
	}
	return nil
}

// AddGaps adds those of the gaps that r does not have yet.
func (r *Rehearsal) AddGaps(gaps ...Gap) {
	for _, gap := range gaps {
		if !slices.Contains(r.Gaps, gap) {
			r.Gaps = append(r.Gaps, gap)
		}
	}
}

// During returns the seconds that overlap an interval.
func (h RehearsedHost) During(from, to float64) []HostSecond {
	end := clamp(int64(to)+1, 0, int64(len(h.Seconds)))
	return h.Seconds[clamp(int64(from), 0, end):end]
}

// PeakMemory returns the most memory that any server had during a phase, and that server.
func (r *Rehearsal) PeakMemory(p Phase) (bytes int64, server int) {
	for i, h := range r.Hosts {
		for _, s := range h.During(p.From, p.To) {
			if s.Memory > bytes {
				bytes = s.Memory
				server = i
			}
		}
	}
	return bytes, server
}
