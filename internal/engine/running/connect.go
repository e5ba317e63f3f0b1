package running

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/monitor"
	"storebench/internal/text/cmderr"
)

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

// connect opens one connection each for the API, the publishers, the consumers and any gets.
func (c *check) connect(ctx context.Context) error {
	var err error
	c.js, err = connect(ctx, c.login, c.abort)
	if err != nil {
		return err
	}
	for _, clients := range []*[]jetstream.JetStream{&c.publisher.Clients, &c.consumers.Clients} {
		js, err := connect(ctx, c.login, c.abort)
		if err != nil {
			return err
		}
		*clients = append(*clients, js)
	}
	if c.run.Workload.GetRate() > 0 {
		c.getClient, err = connect(ctx, c.login, c.abort)
		if err != nil {
			return err
		}
	}
	nc := c.js.Conn()
	c.run.Cluster.Version = nc.ConnectedServerVersion()
	c.addresses = nc.Servers()
	if u, err := url.Parse(nc.ConnectedUrl()); err == nil {
		c.run.Volume.Path = u.Scheme + "://" + u.Host // without credentials
	}
	return nil
}

// clients returns the clients that connect has opened. The first is nil if it could open none.
func (c *check) clients() []jetstream.JetStream {
	clients := slices.Concat([]jetstream.JetStream{c.js}, c.publisher.Clients, c.consumers.Clients)
	if c.getClient != nil {
		clients = append(clients, c.getClient)
	}
	return clients
}

// abortIfClosed aborts the check with the server's reason if it has closed a connection. A request on such a
// connection fails before the connection's handler reports that reason.
func (c *check) abortIfClosed() {
	for _, js := range c.clients() {
		if js.Conn().IsClosed() {
			c.abort(closedError(js.Conn()))
		}
	}
}

func (c *check) disconnect() {
	for _, js := range c.clients() {
		if js != nil {
			js.Conn().Close()
		}
	}
}
