package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"storebench/internal/cmderr"
	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/units"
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
	// accountTimeout limits a request to the meta leader. It is the default of JetStream clients.
	accountTimeout = 5 * time.Second
	// createAttempts limits the requests to create or update one stream.
	createAttempts = 5
	// listenerTimeout limits the wait for "no responders", which the connected server sends by itself.
	listenerTimeout = 3 * time.Second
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

// connect returns a client that reconnects. A server reports a missing permission, too many subscriptions and
// the reason for closing a connection only asynchronously, so the client passes those to abort.
func connect(ctx context.Context, login monitor.Login, abort context.CancelCauseFunc) (jetstream.JetStream, error) {
	denied := nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			abort(permissionError(err))
		} else if errors.Is(err, nats.ErrMaxSubscriptionsExceeded) {
			abort(errors.New("max_subscriptions is too low: the check needs one per consumer, and a few more"))
		}
	})
	closed := nats.ClosedHandler(func(nc *nats.Conn) { abort(closedError(nc)) })
	var js jetstream.JetStream
	err := cmderr.Interruptible(ctx, func() (err error) {
		js, err = monitor.ConnectJetStream(login, denied, closed, nats.NoCallbacksAfterClientClose())
		return err
	})
	if err != nil {
		return nil, err
	}
	if version := js.Conn().ConnectedServerVersion(); oldVersion.MatchString(version) {
		js.Conn().Close()
		return nil, fmt.Errorf("the server has version %s: %w", version, errOldServer)
	}
	return js, nil
}

// Servers before 2.10 drop the metadata by which Clean recognizes the streams of a run.
var (
	oldVersion   = regexp.MustCompile(`^2\.\d\.`)
	errOldServer = errors.New("nats-server 2.10 or newer is required")
)

// closedError returns the reason for which the server closed nc.
func closedError(nc *nats.Conn) error {
	return fmt.Errorf("the server closed the connection: %w", nc.LastError())
}

// permissionError rewords a server's permissions violation, and lists the permissions that a check needs.
func permissionError(err error) error {
	text := err.Error()
	_, lowercase, _ := strings.Cut(strings.ToLower(text), "violation for ")
	operation := text[len(text)-len(lowercase):] // in its original case
	return fmt.Errorf("the user has no permission: %s "+
		"(it must publish to %s>, $JS.API.> and $JS.ACK.>, and subscribe to its inbox)",
		operation, subjectPrefix)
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
		return nil, fmt.Errorf("no server responds to %s>: enable JetStream, or check --js-domain",
			jsload.APIPrefix(js))
	case errors.Is(err, context.DeadlineExceeded), jsload.APIError(err).ErrorCode == codeUnavailable:
		return nil, errors.New("JetStream is unavailable: the cluster has no meta leader, " +
			"as when a majority of its servers is down")
	}
	return nil, err
}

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
		codeMaxConsumers: "max_consumers", codeMaxStreams: "max_streams", codeNoResources: "max_ha_assets",
	}
	if name, ok := limits[jsload.APIError(err).ErrorCode]; ok {
		return fmt.Errorf("%s is too low for the workload: %w", name, err)
	}
	return err
}

// preflight refuses an account that is in use or too small, or whose user could not remove the streams
// again. It then chooses the placement and the byte limits of the streams.
func (c *check) preflight(ctx context.Context) error {
	if err := c.refuseListeners(ctx); err != nil {
		return err
	}
	info, err := accountInfo(ctx, c.js)
	if err != nil {
		return err
	}
	c.run.LiveData = info.Streams > 0
	if c.run.LiveData && !c.req.AllowLive {
		return cmderr.Usagef("the account has %s: use an empty one, or --allow-live to raise the load gradually "+
			"and stop when acks slow down (storebench clean removes the streams of a killed run)",
			units.Plural(info.Streams, "stream"))
	}
	if err := c.checkPermissions(); err != nil {
		return err
	}
	nc := c.js.Conn()
	if size := c.messageSize(); int64(size) > nc.MaxPayload() {
		return cmderr.Usagef("a message has %d bytes, and the server's max_payload is %d: lower --size",
			size, nc.MaxPayload())
	}
	// In a supercluster, a stream that does not fit would otherwise go to another cluster.
	enabled, _ := nc.ConnectedServerJetStream()
	usesLocalJetStream := enabled && jsload.APIPrefix(c.js) == jetstream.DefaultAPIPrefix
	if usesLocalJetStream && nc.ConnectedClusterName() != "" {
		c.placement = &jetstream.Placement{Cluster: nc.ConnectedClusterName()}
	}
	return c.fitAccount(info, nc.ConnectedClusterName() != "")
}

// checkPermissions returns an error unless the user may list and delete streams, delete and ack messages, and
// send the workload's gets. It publishes to each such subject: the server checks the permission even if
// nothing listens.
func (c *check) checkPermissions() error {
	nc := c.js.Conn()
	api := jsload.APIPrefix(c.js)
	// No stream ever gets this name, because the server may handle these requests after later ones.
	name := c.name + "-permissions"
	subjects := []string{
		api + "STREAM.NAMES",
		api + "STREAM.DELETE." + name,
		api + "STREAM.MSG.DELETE." + name,
		"$JS.ACK." + name + ".consumer-0.1.1.1.1.0",
	}
	for _, s := range c.layout.Streams {
		if s.Position == 0 && s.Group.GetRate > 0 {
			subjects = append(subjects, s.GetSubject(c.js, s.Subject(0)))
		}
	}
	var firstErr error
	for _, subject := range subjects {
		err := nc.Publish(subject, nil)
		firstErr = cmp.Or(firstErr, err)
	}
	flushErr := nc.FlushTimeout(accountTimeout)
	if err := cmp.Or(firstErr, flushErr); err != nil {
		return err
	}
	if errors.Is(nc.LastError(), nats.ErrPermissionViolation) {
		return permissionError(nc.LastError())
	}
	return nil
}

// messageSize returns the most bytes of payload and headers in a message of the workload.
func (c *check) messageSize() (largest int) {
	for _, g := range c.groups {
		size := int(g.Size)
		if g.AtomicBatch > 0 {
			size += jsload.BatchHeaderSize
		}
		largest = max(largest, size)
	}
	return largest
}

// maxReplicas returns the most replicas that a stream of the workload has.
func (c *check) maxReplicas() int {
	return slices.MaxFunc(c.groups, func(a, b *group) int { return a.Replicas - b.Replicas }).Replicas
}

// refuseListeners returns an error if anything would receive the messages of the run. The server knows the
// subscriptions of all routes, leaf nodes and JetStream domains, and answers "no responders" if none matches.
// Shorter subjects are tried too, because a stream on *.* would store the deliveries, and one on *.*.*.* the
// advisories. The requests are misaddressed, so that no stream stores them.
func (c *check) refuseListeners(ctx context.Context) error {
	levels := strings.Split(c.subject+".0.0.0", ".")
	for n := 2; n <= len(levels); n++ {
		subject := strings.Join(levels[:n], ".")
		request, cancel := context.WithTimeout(ctx, listenerTimeout)
		_, err := c.js.Conn().RequestMsgWithContext(request, misaddressed(subject))
		cancel()
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil, errors.Is(err, context.DeadlineExceeded): // a listener need not reply
			return fmt.Errorf("a stream or a subscriber listens on %s, possibly behind a leaf node, "+
				"and would get the test messages: use a different account", subject)
		case !errors.Is(err, nats.ErrNoResponders):
			return fmt.Errorf("look for listeners on %s: %w", subject, err)
		}
	}
	return nil
}

// misaddressed returns a message that any stream rejects before it replicates or stores anything,
// because its header expects a stream with the invalid name "*".
func misaddressed(subject string) *nats.Msg {
	return &nats.Msg{Subject: subject, Header: nats.Header{jetstream.ExpectedStreamHeader: {"*"}}}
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
	if singleServer && c.maxFootprint == 0 {
		return nil, cmderr.Usagef("a single server grants reservations whatever it already stores: "+
			"if %s are free on its volume and below its max_file_store, confirm with --max-footprint %v",
			(reserveFactor * DefaultFootprint).Human(), DefaultFootprint)
	}
	_, err = configure(ctx, config, c.js.UpdateStream)
	return s, err
}

const cleanAdvice = "run storebench clean once JetStream is available"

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

// Clean removes the streams that killed checks left in an account, and returns their names. It keeps those of
// a check that is still publishing, and returns them as active.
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
	time.Sleep(2 * probeInterval) // a running check publishes at least once per probeInterval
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

// listRuns returns, by token, the streams of each run and a counter that grows while the run is active. A
// stream belongs to a run only if its name, metadata and subject all have the token, which excludes a copy.
func listRuns(
	ctx context.Context, js jetstream.JetStream,
) (streams map[string][]string, activity map[string]uint64, _ error) {
	request, cancel := context.WithTimeout(ctx, jsload.RequestTimeout)
	defer cancel()
	streams = map[string][]string{}
	activity = map[string]uint64{}
	// ListStreams leaves out the streams that do not respond. Their names remain in unresponsive.
	unresponsive, err := listNames(request, js)
	list := js.ListStreams(request)
	for info := range list.Info() {
		unresponsive = slices.DeleteFunc(unresponsive, func(name string) bool { return name == info.Config.Name })
		token := info.Config.Metadata[ownerKey]
		suffix, named := strings.CutPrefix(info.Config.Name, namePrefix+token+"-")
		if named && slices.Equal(info.Config.Subjects, []string{subjectOf(token) + "." + suffix + ".>"}) {
			streams[token] = append(streams[token], info.Config.Name)
			activity[token] += 1 + info.State.LastSeq
		}
	}
	err = cmp.Or(context.Cause(ctx), err, list.Err())
	if err == nil && len(unresponsive) > 0 {
		err = fmt.Errorf("stream %s does not respond, so nothing was removed: try again once its servers are back",
			unresponsive[0])
	}
	return streams, activity, err
}
