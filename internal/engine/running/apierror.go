package running

import (
	"fmt"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/results"
)

// Error codes of the JetStream API, from nats-server's errors.json.
const (
	codeAccountFull  jetstream.ErrorCode = 10002
	codeNoPeers      jetstream.ErrorCode = 10005
	codeUnavailable  jetstream.ErrorCode = 10008
	codeNoResources  jetstream.ErrorCode = 10023
	codeMaxConsumers jetstream.ErrorCode = 10026
	codeMaxStreams   jetstream.ErrorCode = 10027
	codeNoSpace      jetstream.ErrorCode = 10047
	codeNotClustered jetstream.ErrorCode = 10074
)

// withLimitName adds the name of the setting behind a server's refusal to create a stream or a consumer.
func withLimitName(err error) error {
	limits := map[jetstream.ErrorCode]string{
		codeMaxConsumers: "the account's max_consumers", // the streams of a run override default_max_consumers
		codeMaxStreams:   "the account's max_streams",
		codeNoResources:  "the servers' max_ha_assets",
	}
	if name, ok := limits[jsload.APIError(err).ErrorCode]; ok {
		return fmt.Errorf("%s is too low for the workload: %w", name, err)
	}
	return err
}

// isStoreFull reports whether a publish was rejected because a server, its volume or the account is full.
func isStoreFull(err error) bool {
	response := jsload.APIError(err)
	return response.ErrorCode == codeNoResources || response.ErrorCode == codeAccountFull ||
		strings.Contains(response.Description, "no space left")
}

// stopForRejection ends the load because a server answered with an error.
func (c *check) stopForRejection(err error) {
	kind := results.Rejected
	if isStoreFull(err) {
		kind = results.StoreFull
	}
	if response := jsload.APIError(err); response.ErrorCode != 0 {
		request, _, _ := strings.Cut(err.Error(), ":") // such as "publish"
		err = fmt.Errorf("%s: %s (error %d)", request, response.Description, response.ErrorCode)
	}
	c.abort(incident{err, kind})
}
