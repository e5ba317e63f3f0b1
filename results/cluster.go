package results

import "storebench/results/measure"

// Cluster is a running cluster that was checked as a client. Of the run's Volume only Path is set,
// to the address.
type Cluster struct {
	Name    string `json:"name,omitempty"` // empty for a single server
	Version string `json:"nats_server"`    // of the server that the client connected to
	// Servers are the names of those that were tested, sorted. A client sees only the servers that get a
	// replica of its streams.
	Servers []string `json:"servers"`
	// Seconds is how long the whole workload ran.
	Seconds float64 `json:"seconds"`
	// Footprint is the estimate of the most that the run stored on one server, in bytes.
	Footprint int64 `json:"footprint_bytes"`
	// BlockSeconds is set if the footprint made the streams delete their blocks before the kernel would have written
	// them back. It is the lifetime of a block.
	BlockSeconds float64 `json:"block_seconds,omitempty"`
	// MaxAckPending is the value that the servers gave the consumers' max_ack_pending; 0 if they have none.
	MaxAckPending int `json:"max_ack_pending,omitempty"`
}

// ServerLabel is the label that names the server of a measurement.
const ServerLabel = "server"

// ServerRounds returns the rounds of the metric with the given ID on a server of a running cluster. The
// empty name selects a metric without a server.
func (run *Run) ServerRounds(id, server string) []measure.Round {
	for _, m := range run.Measurements() {
		if m.ID == id && m.Labels[ServerLabel] == server {
			return m.Rounds
		}
	}
	return nil
}

// Subject returns what the run is about: "volume" or "cluster".
func (run *Run) Subject() string {
	if run.Cluster != nil {
		return "cluster"
	}
	return "volume"
}
