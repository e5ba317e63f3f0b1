// Package monitor queries the monitoring endpoints of nats-server over HTTP or through the
// system account. Requests do not modify a server, and the response types hold no credentials,
// subjects or payloads.
package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
)

// Server is a client for one nats-server. Its methods are safe for concurrent use, return when
// ctx ends, and fail with a *RequestError.
type Server struct {
	// Name is the address without credentials, or the server name.
	Name string

	send func(context.Context, request) (io.ReadCloser, error)
}

// request is an endpoint with its options for HTTP (query) and the system account (body).
type request struct {
	endpoint string
	query    url.Values
	body     map[string]any
}

// RequestError is a failed request to an endpoint.
type RequestError struct {
	Server, Endpoint string
	Err              error
}

func (e *RequestError) Error() string {
	return fmt.Sprintf("get %s from %s: %v", e.Endpoint, e.Server, e.Err)
}

func (e *RequestError) Unwrap() error { return e.Err }

// ErrNoEndpoint means that the server is too old for an endpoint, or that JetStream is disabled.
var ErrNoEndpoint = errors.New("no such endpoint (404): check the port")

const (
	// maxResponseBytes limits the bytes read from a response. 1,000 Raft groups take under 1 MB.
	maxResponseBytes = 256 << 20
	// maxAccounts replaces the default page size of jsz, which is 1,024 accounts.
	maxAccounts = 100_000
)

// get sends req and decodes the JSON response into v. Errors are of type *RequestError.
func (s *Server) get(ctx context.Context, req request, v any) error {
	body, err := s.send(ctx, req)
	if err == nil {
		defer body.Close()
		err = decode(body, v)
	}
	if ctx.Err() != nil { // the response may be truncated
		err = context.Cause(ctx)
	}
	if err != nil {
		return &RequestError{s.Name, req.endpoint, err}
	}
	return nil
}

// decode decodes a JSON response of at most maxResponseBytes into v.
func decode(body io.Reader, v any) error {
	limited := &io.LimitedReader{R: body, N: maxResponseBytes}
	switch err := json.NewDecoder(limited).Decode(v); {
	case err == nil:
		return nil
	case limited.N == 0:
		return fmt.Errorf("the response is larger than %d MiB", maxResponseBytes>>20)
	}
	return errNotMonitoring
}

// Varz returns general server state. It takes the server lock and, since 2.11, the JetStream lock.
func (s *Server) Varz(ctx context.Context) (*Varz, error) {
	v := &Varz{}
	if err := s.get(ctx, request{endpoint: "varz"}, v); err != nil {
		return nil, err
	}
	if v.ID == "" {
		return nil, &RequestError{s.Name, "varz", errNotMonitoring}
	}
	return v, nil
}

// Jsz returns all streams and consumers on the server. It takes the lock of each store.
func (s *Server) Jsz(ctx context.Context) (*Jsz, error) {
	v := &Jsz{}
	err := s.get(ctx, request{
		"jsz",
		url.Values{"accounts": {"true"}, "streams": {"true"}, "consumers": {"true"}, "config": {"true"}, "raft": {"true"}, "limit": {strconv.Itoa(maxAccounts)}},
		map[string]any{"accounts": true, "streams": true, "consumer": true, "config": true, "raft": true, "limit": maxAccounts},
	}, v)
	if err == nil && v.Now.IsZero() { // unrelated JSON would decode as a server without streams
		err = &RequestError{s.Name, "jsz", errNotMonitoring}
	}
	return v, err
}

// Meta returns the server's view of the meta group, or nil if it is not a member.
func (s *Server) Meta(ctx context.Context) (*Meta, error) {
	var v Jsz
	err := s.get(ctx, request{endpoint: "jsz"}, &v)
	return v.Meta, err
}

// Raftz returns the Raft groups of an account by name, or the meta group if account is empty. It
// takes the lock of each group. Servers before 2.10.18 or without such a group return ErrNoEndpoint.
func (s *Server) Raftz(ctx context.Context, account string) (map[string]Group, error) {
	req := request{endpoint: "raftz"}
	if account != "" {
		req.query = url.Values{"acc": {account}}
	}
	var byAccount map[string]map[string]Group
	if err := s.get(ctx, req, &byAccount); err != nil {
		return nil, err
	}
	var groups map[string]Group
	for _, more := range byAccount {
		groups = mergeGroups(groups, more)
	}
	return groups, nil
}

// mergeGroups adds src to dst. If dst is empty, it returns src without copying it.
func mergeGroups(dst, src map[string]Group) map[string]Group {
	if len(dst) == 0 {
		return src
	}
	maps.Copy(dst, src)
	return dst
}

// Healthz runs the server's health check. The server logs a warning for each failure.
//
// A server that is descheduled for the millisecond in which it checks its listeners reports a
// failure without naming a listener (readyForConnections in server.go). Healthz retries that once.
func (s *Server) Healthz(ctx context.Context) (v *Health, err error) {
	for range 2 {
		v = &Health{}
		err = s.get(ctx, request{endpoint: "healthz", query: url.Values{"details": {"true"}}}, v)
		if !slices.Contains(v.Reasons(), "failed to be ready for connections after 1ms: ") {
			break
		}
	}
	return v, err
}

// Ipqueuesz returns the server's non-empty internal queues by name.
func (s *Server) Ipqueuesz(ctx context.Context) (map[string]Queue, error) {
	var v map[string]Queue
	err := s.get(ctx, request{endpoint: "ipqueuesz"}, &v)
	return v, err
}

// Routez returns the connections to the other servers of the cluster, several for each.
func (s *Server) Routez(ctx context.Context) (*Routez, error) {
	v := &Routez{}
	return v, s.get(ctx, request{endpoint: "routez"}, v)
}
