package probes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/internal/load"
)

// schedDelayHelp is the help text of the cluster probes' _sched_delay metrics.
const schedDelayHelp = "scheduling delay of the load generator, excluded from other metrics (open loop)"

const (
	// publishTimeout is the default of JetStream clients.
	publishTimeout = 5 * time.Second
	// maxInFlight limits the unacknowledged publishes of an open loop. It allows a lag of 256 in
	// each of four stalled streams.
	maxInFlight = 1024
)

// newPublishClock returns the clock of a publish load. The precise clock sleeps in the kernel and
// holds a P, which the goroutines that read the acknowledgements need.
func newPublishClock() load.Clock { return load.NewTimerClock() }

// batchSize returns the messages per publish.
func (s clusterSpec) batchSize() int64 { return int64(max(1, s.AtomicBatch)) }

// openLoop returns a pacer of publishes at the configured message rate.
func (rc *raftCluster) openLoop() load.Pacer {
	return load.Open{Rate: rc.spec.Rate / float64(rc.spec.batchSize())}
}

// locate returns the stream of publish n, and the number of its first message in that stream.
func (rc *raftCluster) locate(n int64) (stream int, first int64) {
	streams := int64(len(rc.names))
	return int(n % streams), n / streams * rc.spec.batchSize()
}

// subject returns the subject of a stream's message n.
func (rc *raftCluster) subject(stream int, n int64) string {
	subject, _ := rc.routes[stream].message(n)
	return subject
}

// publish sends message or atomic batch n and returns the acknowledgement, which arrives once a
// quorum has it.
func (rc *raftCluster) publish(n int64) (ack []byte, err error) {
	stream, first := rc.locate(n)
	rc.inFlight[stream].Add(1)
	defer rc.inFlight[stream].Add(-1)
	var request *nats.Msg
	if rc.spec.AtomicBatch == 0 {
		request = &nats.Msg{Subject: rc.subject(stream, first), Data: rc.payload}
	} else if request, err = rc.stageBatch(stream, first); err != nil {
		return nil, fmt.Errorf("publish: %w", err)
	}
	reply, err := rc.nc.RequestMsg(request, publishTimeout)
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return nil, errors.New("publish rejected: no leader")
	case err != nil:
		return nil, fmt.Errorf("publish: %w", err)
	case !isAck(reply.Data):
		return nil, errors.New("publish rejected: " + errorText(reply.Data))
	}
	return reply.Data, nil
}

// stageBatch sends an atomic batch except for its last message, which it returns. That one commits
// the batch. Batches are sent one at a time, because a stream accepts only 50 open ones.
func (rc *raftCluster) stageBatch(stream int, first int64) (commit *nats.Msg, err error) {
	rc.batchMu.Lock()
	defer rc.batchMu.Unlock()
	rc.batches++
	id := strconv.FormatInt(rc.batches, 10)
	message := func(i int64) *nats.Msg {
		header := nats.Header{"Nats-Batch-Id": {id}, "Nats-Batch-Sequence": {strconv.FormatInt(i+1, 10)}}
		return &nats.Msg{Subject: rc.subject(stream, first+i), Header: header, Data: rc.payload}
	}
	last := rc.spec.batchSize() - 1
	for i := range last {
		if err := rc.nc.PublishMsg(message(i)); err != nil {
			return nil, err
		}
	}
	commit = message(last)
	commit.Header.Set("Nats-Batch-Commit", "1")
	return commit, nil
}

// erase deletes, with erasure, the messages of publish n that the routing selects. A rejection is
// ignored, since an ack or a limit may have removed the message already.
func (rc *raftCluster) erase(n int64, ack []byte) {
	last, err := ackSequence(ack)
	if err != nil {
		rc.failedErases.Add(1)
		return
	}
	stream, first := rc.locate(n)
	size := rc.spec.batchSize()
	for i := range size {
		if !rc.routes[stream].erases(first + i) {
			continue
		}
		request := fmt.Appendf(nil, `{"seq":%d}`, last-uint64(size-1-i))
		if _, err := rc.nc.Request("$JS.API.STREAM.MSG.DELETE."+rc.names[stream], request, publishTimeout); err != nil {
			rc.failedErases.Add(1)
		}
	}
}

// maxStreamInFlight returns the most unacknowledged publishes of any stream.
func (rc *raftCluster) maxStreamInFlight() (peak uint64) {
	for i := range rc.inFlight {
		peak = max(peak, uint64(rc.inFlight[i].Load()))
	}
	return peak
}

// isAck reports whether the response to a publish is a success.
func isAck(response []byte) bool { return !bytes.Contains(response, []byte(`"error"`)) }

// ackSequence returns the stream sequence of the last message that ack covers.
func ackSequence(ack []byte) (uint64, error) {
	var parsed struct {
		Sequence uint64 `json:"seq"`
	}
	if err := json.Unmarshal(ack, &parsed); err != nil {
		return 0, fmt.Errorf("parse publish ack: %w", err)
	}
	return parsed.Sequence, nil
}

// errorText extracts the description from an error response.
func errorText(response []byte) string {
	_, text, _ := strings.Cut(string(response), `"description":"`)
	text, _, _ = strings.Cut(text, `"`)
	return cmp.Or(text, "unknown error")
}
