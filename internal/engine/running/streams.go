package running

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/nats/jsload"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// Three marks identify the streams of a run. With the random token AB, the first stream has:
//
//	name      STOREBENCH-AB-0
//	subjects  storebench.A.B.0.>
//	metadata  storebench.run=AB
const (
	namePrefix    = "STOREBENCH-"
	subjectPrefix = "storebench."
	ownerKey      = "storebench.run"
)

const (
	// maxAge is when the messages and the idle consumers of a killed run expire, if JetStream is running.
	maxAge = 5 * time.Minute
	// createAttempts limits the requests to create or update one stream.
	createAttempts = 5
	// removeTimeout limits the removal of all streams.
	removeTimeout = 20 * time.Second
	// timeoutPerStream extends the timeout of an operation on many streams, for each of them.
	timeoutPerStream = 100 * time.Millisecond
	// concurrentDeletes is the number of streams that are deleted at a time.
	concurrentDeletes = 16
)

// subjectOf returns the prefix of a run's subjects. Each character of the token is a level of its own, so
// that patterns such as *.*.*.* do not match them.
func subjectOf(token string) string {
	return subjectPrefix + strings.Join(strings.Split(token, ""), ".")
}

// limitAge returns the max_age for a stream of the run: the workload's, but at most maxAge. An age of 0 is
// unlimited.
func limitAge(age time.Duration) time.Duration {
	if age == 0 {
		return maxAge
	}
	return min(age, maxAge)
}

// createStream creates a stream with c.reserve as its max_bytes, and then lowers max_bytes to that of config.
// The meta leader therefore places the stream only on servers where c.reserve bytes are neither used nor
// reserved, by any account.
func (c *check) createStream(ctx context.Context, config jetstream.StreamConfig) (*stream, error) {
	config.Metadata = map[string]string{ownerKey: c.token}
	config.Placement = c.placement
	config.MaxAge = limitAge(config.MaxAge)
	c.created = append(c.created, config.Name)

	unanswered := false
	create := func(ctx context.Context, config jetstream.StreamConfig) (jetstream.Stream, error) {
		s, err := c.js.CreateStream(ctx, config)
		if ctx.Err() != nil {
			unanswered = true
		}
		return s, err
	}
	reserving := config
	reserving.MaxBytes = c.reserve
	s, err := configure(ctx, reserving, create)
	if err != nil {
		if unanswered { // a meta leader without a quorum may commit the request later
			c.leftover = fmt.Errorf("the cluster did not answer the creation of %s, which may still appear: %s",
				config.Name, cleanAdvice)
		}
		return nil, err
	}
	singleServer := s.CachedInfo().Cluster == nil
	footprintGiven := c.maxFootprint != 0
	if singleServer && !footprintGiven {
		return nil, cmderr.Usagef("a single server grants reservations whatever it already stores: "+
			"if %s are free on its volume and below its max_file_store, confirm with --max-footprint %v",
			(reserveFactor * DefaultFootprint).Human(), DefaultFootprint)
	}
	_, err = configure(ctx, config, c.js.UpdateStream)
	return s, err
}

const cleanAdvice = "run `storebench clean` once JetStream is available"

// configure creates or updates a stream by calling send. It retries, because a cluster that has just started
// drops some requests, and the meta leader may be the last to learn of a new stream or of released storage.
// Canceling ctx does not cancel a request in flight: the stream could otherwise appear after its removal.
func configure(
	ctx context.Context, config jetstream.StreamConfig,
	send func(context.Context, jetstream.StreamConfig) (jetstream.Stream, error),
) (*stream, error) {
	var lastErr error
	for attempt := 0; attempt < createAttempts && ctx.Err() == nil; attempt++ {
		request, cancel := context.WithTimeout(context.WithoutCancel(ctx), accountTimeout)
		created, err := send(request, config)
		cancel()
		if err == nil {
			return &stream{Stream: created, name: config.Name}, nil
		}
		lastErr = err
		if jsload.IsRejection(err) && !errors.Is(err, jetstream.ErrStreamNotFound) {
			break
		}
		time.Sleep(time.Second)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return nil, creationError(lastErr, config)
}

// creationError explains why a stream could not be created or updated, and what the user can do.
func creationError(err error, config jetstream.StreamConfig) error {
	switch code := jsload.APIError(err).ErrorCode; {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, jetstream.ErrStreamNotFound):
		return fmt.Errorf("create a stream: %w %d times", errSetupTimeout, createAttempts)
	case code == codeNoSpace, code == codeNoPeers && strings.Contains(err.Error(), "insufficient storage"):
		return fmt.Errorf("the servers cannot reserve %s of max_file_store, and the check requires %d times "+
			"--max-footprint: free up storage, or lower that flag if df shows enough free space",
			units.Size(config.MaxBytes).Human(), reserveFactor)
	case code == codeNoPeers, code == codeNotClustered:
		return fmt.Errorf("too few servers can take %d replicas: "+
			"start more, raise their max_ha_assets, or lower --replicas (%w)", config.Replicas, err)
	}
	return withLimitName(fmt.Errorf("create a stream: %w", err))
}

// removeStreams deletes the named streams with their consumers, even if ctx is done. It succeeds only once
// the meta leader no longer lists them: without a quorum, the leader answers "not found" for a delete that
// may never commit.
func removeStreams(ctx context.Context, js jetstream.JetStream, names []string) error {
	timeout := removeTimeout + time.Duration(len(names))*timeoutPerStream
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	for len(names) > 0 {
		requestDeletes(ctx, js, names)
		if listed, err := listNames(ctx, js); err == nil {
			names = slices.DeleteFunc(listed, func(name string) bool { return !slices.Contains(names, name) })
		}
		if len(names) > 0 && ctx.Err() != nil {
			return fmt.Errorf("the cluster did not confirm the removal of %s (%s*): %s",
				units.Plural(len(names), "stream"), namePrefix, cleanAdvice)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// requestDeletes sends one delete request for each stream. It ignores the responses, because only the list of
// streams shows the outcome.
func requestDeletes(ctx context.Context, js jetstream.JetStream, names []string) {
	var deletes errgroup.Group
	deletes.SetLimit(concurrentDeletes)
	for _, name := range names {
		deletes.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, accountTimeout) // a slow leader may never respond
			defer cancel()
			return js.DeleteStream(ctx, name)
		})
	}
	_ = deletes.Wait()
}

// listNames returns the names of the account's streams that begin with namePrefix.
func listNames(ctx context.Context, js jetstream.JetStream) (found []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, accountTimeout)
	defer cancel()
	list := js.StreamNames(ctx)
	for name := range list.Name() {
		if strings.HasPrefix(name, namePrefix) {
			found = append(found, name)
		}
	}
	return found, list.Err()
}
