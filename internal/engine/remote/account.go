package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/cmderr"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/results/measure"
)

// The names and subjects of a run's streams begin with a prefix and a random token, which their
// metadata repeats under ownerKey.
const namePrefix, subjectPrefix, ownerKey = "STOREBENCH-", "storebench.", "storebench.run"

const (
	// maxAge is when the messages and the idle consumers of a killed run expire.
	maxAge = 5 * time.Minute
	// maxStored is the default limit of the bytes in all streams, and minStreamBytes the least for one.
	maxStored, minStreamBytes = 1 << 30, 1 << 20
	// recordOverhead is about what a stored message needs beyond its payload, in bytes.
	recordOverhead = 64
	// accountTimeout limits a request to the meta leader. It is the default of JetStream clients.
	accountTimeout = 5 * time.Second
	createAttempts = 5
	// removeTimeout limits the removal of the streams, beyond 100 ms for each.
	removeTimeout = 20 * time.Second
)

// connect returns a client that reconnects. A server reports a missing permission or too many subscriptions
// only asynchronously, so the client passes those to abort.
func connect(ctx context.Context, login monitor.Login, abort context.CancelCauseFunc) (jetstream.JetStream, error) {
	denied := nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			abort(permissionError(err))
		} else if errors.Is(err, nats.ErrMaxSubscriptionsExceeded) {
			abort(errors.New("the account's limit of subscriptions is too low: the check needs one per consumer, and a few more"))
		}
	})
	var js jetstream.JetStream
	err := cmderr.Interruptible(ctx, func() (err error) {
		js, err = monitor.ConnectJetStream(login, denied)
		return err
	})
	if err != nil {
		return nil, err
	}
	return js, nil
}

func permissionError(err error) error {
	_, operation, _ := strings.Cut(strings.ToLower(err.Error()), "violation for ")
	return fmt.Errorf("the user has no permission: %s (it must publish to %s>, $JS.API.> and $JS.ACK.>, and subscribe to its inbox)", err.Error()[len(err.Error())-len(operation):], subjectPrefix)
}

// accountInfo returns the limits and the usage of the account, which only a meta leader can confirm.
func accountInfo(ctx context.Context, js jetstream.JetStream) (*jetstream.AccountInfo, error) {
	request, cancel := context.WithTimeout(ctx, accountTimeout)
	defer cancel()
	info, err := js.AccountInfo(request)
	switch {
	case err == nil, ctx.Err() != nil:
		return info, context.Cause(ctx)
	case errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount):
		return nil, errors.New("JetStream is not enabled for this account")
	case errors.Is(err, jetstream.ErrJetStreamNotEnabled):
		return nil, fmt.Errorf("no server responds to %s>: enable JetStream, or check --js-domain", jsload.APIPrefix(js))
	case errors.Is(err, context.DeadlineExceeded), apiCode(err) == codeUnavailable:
		return nil, errors.New("JetStream is unavailable: the cluster has no meta leader, as when a majority of its servers is down")
	}
	return nil, err
}

// Error codes of the JetStream API, from nats-server's errors.json.
const (
	codeNoPeers      jetstream.ErrorCode = 10005
	codeUnavailable  jetstream.ErrorCode = 10008
	codeNoSpace      jetstream.ErrorCode = 10047
	codeOverlap      jetstream.ErrorCode = 10065
	codeNotClustered jetstream.ErrorCode = 10074
)

// apiCode returns the code of an error of the JetStream API, and 0 for any other.
func apiCode(err error) jetstream.ErrorCode {
	if apiErr, ok := errors.AsType[*jetstream.APIError](err); ok {
		return apiErr.ErrorCode
	}
	return 0
}

// preflight refuses an account that is in use or too small, or whose user could not remove the streams
// again. It then sets their byte limit.
func (c *check) preflight(ctx context.Context) error {
	info, err := accountInfo(ctx, c.js)
	if err != nil {
		return err
	}
	c.run.LiveData = info.Streams > 0
	if c.run.LiveData && !c.req.AllowLive {
		return cmderr.Usagef("the account has %s: use an empty one, or --allow-live to raise the load gradually and stop when acks slow down (storebench clean removes the streams of a killed run)", measure.Plural(info.Streams, "stream"))
	}
	// The server checks the permission for a subject even if nothing listens to it. The subjects of the workload
	// cannot be tried yet: only the creation of its streams shows that no other stream would store the message.
	nc, api, name := c.js.Conn(), jsload.APIPrefix(c.js), c.w.StreamName(0)
	for _, subject := range []string{api + "STREAM.DELETE." + name, api + "STREAM.MSG.DELETE." + name, "$JS.ACK." + name + ".consumer-0.1.1.1.1.0"} {
		err = cmp.Or(err, nc.Publish(subject, nil))
	}
	if err := cmp.Or(err, nc.FlushTimeout(accountTimeout)); err != nil {
		return err
	}
	if errors.Is(nc.LastError(), nats.ErrPermissionViolation) {
		return permissionError(nc.LastError())
	}
	if size := int64(len(c.publisher.Payload)); size > nc.MaxPayload() {
		return cmderr.Usagef("--size %v exceeds the server's max_payload of %v", measure.Size(size).Human(), measure.Size(nc.MaxPayload()).Human())
	}
	return c.fitAccount(info)
}

// fitAccount limits each stream to what the run publishes, to its share of --stored, and to its share of
// half of the account's free storage.
func (c *check) fitAccount(info *jetstream.AccountInfo) error {
	w, tier, copies := &c.w, info.Tier, int64(c.w.Stream.Replicas)
	if len(info.Tiers) > 0 { // the limits of a tier count each byte once
		var ok bool
		if tier, ok = info.Tiers[fmt.Sprint("R", copies)]; !ok {
			return fmt.Errorf("the account has no storage for streams with %d replicas: change --replicas", copies)
		}
		copies = 1
	}
	limits, streams := tier.Limits, int64(w.Streams)
	if needed := w.Streams + 2*w.Stream.Replicas; limits.MaxStreams > 0 && tier.Streams+needed > limits.MaxStreams {
		return fmt.Errorf("the account allows %d more streams, and the check needs at least %d, including two probes per server", limits.MaxStreams-tier.Streams, needed)
	}
	record := int64(len(c.publisher.Payload)) + recordOverhead
	least := max(minStreamBytes, 2*record*w.BatchSize())
	published := int64(w.Rate * float64(record) * min(w.Stream.MaxAge, c.req.MaxDuration+rampTime).Seconds())
	wanted := max(least, min(published, cmp.Or(int64(c.req.Profile.Workload.Stored), maxStored))/streams)
	allowed := int64(math.MaxInt64)
	if limits.MaxStore >= 0 {
		allowed = (limits.MaxStore - max(int64(tier.Store), int64(tier.ReservedStore)*copies)) / 2 / copies / streams
	}
	if limits.StoreMaxStreamBytes > 0 {
		allowed = min(allowed, limits.StoreMaxStreamBytes)
	}
	if allowed < least {
		return fmt.Errorf("the account has too little file storage: each of %d streams needs %s, and at most half of what is free is used", streams, measure.Size(least).Human())
	}
	limit := min(wanted, allowed)
	// Linux writes back dirty pages after 30 s. Blocks that are removed before never reach the disk.
	if kept := float64(limit*streams) / (w.Rate * float64(record)); limit < published/streams && kept < 30 {
		c.run.Notes = append(c.run.Notes, fmt.Sprintf("the streams keep only %.0f s of messages, which may never reach the disks; raise --stored or the account's limit", kept))
	}
	w.Stream.MaxBytes = min(cmp.Or(w.Stream.MaxBytes, limit), limit)
	return nil
}

// createStream creates a stream and remembers it for removal. A request outlasts ctx, because the stream could
// otherwise appear after its removal. It is repeated, since a cluster that has just started drops or rejects some.
func (c *check) createStream(ctx context.Context, config jetstream.StreamConfig) (_ *stream, err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	c.mu.Lock()
	c.created = append(c.created, config.Name)
	c.mu.Unlock()
	for attempt := 0; attempt < createAttempts && ctx.Err() == nil; attempt++ {
		request, cancel := context.WithTimeout(context.WithoutCancel(ctx), accountTimeout)
		var created jetstream.Stream
		created, err = c.js.CreateStream(request, config)
		cancel()
		if err == nil {
			return &stream{Stream: created, name: config.Name}, nil
		}
		serverMissing := apiCode(err) == codeUnavailable || apiCode(err) == codeNoPeers && !strings.Contains(err.Error(), "insufficient")
		if !serverMissing && !errors.Is(err, context.DeadlineExceeded) {
			break
		}
		time.Sleep(500 * time.Millisecond)
	}
	switch code := apiCode(err); {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("create a stream: %w %d times after %v", errSetup, createAttempts, accountTimeout)
	case code == codeNoSpace, code == codeNoPeers && strings.Contains(err.Error(), "insufficient storage"):
		return nil, fmt.Errorf("the servers cannot reserve %s for each stream: lower --stored", measure.Size(config.MaxBytes).Human())
	case code == codeOverlap:
		return nil, fmt.Errorf("another stream listens on %s: use a different account", config.Subjects[0])
	case code == codeNoPeers, code == codeNotClustered:
		return nil, fmt.Errorf("too few servers for %d replicas: start more, or lower --replicas (%w)", config.Replicas, err)
	}
	return nil, fmt.Errorf("create a stream: %w", err)
}

// removeStreams deletes the named streams with their consumers, even if ctx is done.
func removeStreams(ctx context.Context, js jetstream.JetStream, names []string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeTimeout+time.Duration(len(names))*100*time.Millisecond)
	defer cancel()
	var all errgroup.Group
	all.SetLimit(16)
	for _, name := range names {
		all.Go(func() error {
			return jsload.Retry(ctx, func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(ctx, accountTimeout) // a slow leader may never respond
				defer cancel()
				if err := js.DeleteStream(ctx, name); !errors.Is(err, jetstream.ErrStreamNotFound) {
					return err
				}
				return nil
			})
		})
	}
	if err := all.Wait(); err != nil {
		return fmt.Errorf("cannot remove the streams %s* (%w): their messages expire within %.0f min, and storebench clean removes the rest", namePrefix, err, maxAge.Minutes())
	}
	// The deletes are committed, but a slow meta leader lists the streams until it has applied them, which
	// would make the next check refuse the account.
	for listed := len(names) > 0; listed && ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		listed = false
		for name := range js.StreamNames(ctx).Name() {
			listed = listed || slices.Contains(names, name)
		}
	}
	return nil
}

// Clean removes the streams that killed checks left in an account, and returns their names. It keeps those of a
// check that is still publishing, and returns them as active.
func Clean(ctx context.Context, login monitor.Login) (removed, active []string, err error) {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	js, err := connect(ctx, login, abort)
	if err != nil {
		return nil, nil, err
	}
	defer js.Conn().Close()
	if _, err := accountInfo(ctx, js); err != nil {
		return nil, nil, err
	}
	_, before, err := listRuns(ctx, js)
	if err != nil || len(before) == 0 {
		return nil, nil, err
	}
	time.Sleep(2 * probeInterval)
	streams, after, err := listRuns(ctx, js)
	if err != nil {
		return nil, nil, err
	}
	for token, names := range streams {
		if after[token] == before[token] {
			removed = append(removed, names...)
		} else {
			active = append(active, names...)
		}
	}
	if err := removeStreams(ctx, js, removed); err != nil {
		return nil, nil, cmp.Or(context.Cause(ctx), err)
	}
	return slices.Sorted(slices.Values(removed)), slices.Sorted(slices.Values(active)), nil
}

// listRuns returns, by token, the streams of each run and a number that grows while it is active. A stream
// belongs to a run only if its name, its metadata and its subject agree, which those of a copy do not.
func listRuns(ctx context.Context, js jetstream.JetStream) (streams map[string][]string, activity map[string]uint64, _ error) {
	request, cancel := context.WithTimeout(ctx, jsload.RequestTimeout)
	defer cancel()
	streams, activity = map[string][]string{}, map[string]uint64{}
	list := js.ListStreams(request)
	for info := range list.Info() {
		token := info.Config.Metadata[ownerKey]
		suffix, named := strings.CutPrefix(info.Config.Name, namePrefix+token+"-")
		if named && slices.Equal(info.Config.Subjects, []string{subjectPrefix + token + "." + suffix + ".>"}) {
			streams[token] = append(streams[token], info.Config.Name)
			activity[token] += 1 + info.State.LastSeq
		}
	}
	return streams, activity, cmp.Or(context.Cause(ctx), list.Err())
}
