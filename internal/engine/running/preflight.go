package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

const (
	// accountTimeout limits a request to the meta leader. It is the default of JetStream clients.
	accountTimeout = 5 * time.Second
	// listenerTimeout limits the wait for "no responders", which the connected server sends by itself.
	listenerTimeout = 3 * time.Second
)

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
	clustered := nc.ConnectedClusterName() != ""
	if usesLocalJetStream && clustered {
		c.placement = &jetstream.Placement{Cluster: nc.ConnectedClusterName()}
	}
	return c.fitAccount(info, clustered)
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
		firstOfGroup := s.Position == 0
		if firstOfGroup && s.Group.GetRate > 0 {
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
