package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/synadia-io/orbit.go/natscontext"
)

// Login identifies a NATS connection: a nats CLI context, or a URL with an optional credentials file.
type Login struct {
	Context string // name or path; the selected context if both Context and URL are empty
	URL     string
	Creds   string // path of a credentials file
}

// Conn is a NATS connection. In the system account it can query all servers, and in any other
// account only the streams of that account.
type Conn struct {
	nc  *nats.Conn
	api string // subject prefix of the JetStream API
}

// ErrRefused means that the credentials are invalid or lack permission.
var ErrRefused = errors.New("refused")

// connectTimeout applies to each server that the client tries.
const connectTimeout = 5 * time.Second

// Connect opens a connection, which the caller must close. Errors contain no credentials.
func Connect(login Login) (*Conn, error) {
	ignoreErrors := func(*nats.Conn, *nats.Subscription, error) {} // requests report their own errors
	options := []nats.Option{nats.Name("storebench"), nats.Timeout(connectTimeout), nats.NoReconnect(), nats.ErrorHandler(ignoreErrors)}
	var nc *nats.Conn
	var err error
	api := "$JS.API."
	if login.URL != "" {
		if login.Creds != "" {
			options = append(options, nats.UserCredentials(login.Creds))
		}
		nc, err = nats.Connect(login.URL, options...)
	} else {
		var settings natscontext.Settings
		nc, settings, err = natscontext.Connect(login.Context, options...)
		if settings.JSDomain != "" {
			api = "$JS." + settings.JSDomain + ".API."
		}
		if settings.JSAPIPrefix != "" {
			api = strings.TrimSuffix(settings.JSAPIPrefix, ".") + "."
		}
	}
	if err != nil {
		return nil, explainConnectError(err)
	}
	return &Conn{nc, api}, nil
}

// explainConnectError adds a remedy to a connection error, and removes text that may contain a password.
func explainConnectError(err error) error {
	text := strings.ToLower(err.Error())
	switch {
	case strings.Contains(text, "authorization violation"), strings.Contains(text, "authentication"):
		return fmt.Errorf("log in: %w: the server rejected the credentials", ErrRefused)
	case strings.Contains(text, "maximum connections"), strings.Contains(text, "broken pipe"), strings.Contains(text, "connection reset"):
		return errors.New("log in: the server closed the connection immediately, as it does at max_connections: use its monitoring port or another server")
	case errors.Is(err, nats.ErrNoServers), strings.Contains(text, "connection refused"):
		return fmt.Errorf("log in: %w: connection refused (use the client port, usually 4222)", ErrUnreachable)
	case errors.Is(err, nats.ErrSecureConnRequired), strings.Contains(text, "tls"):
		return errors.New("log in: the server requires TLS or a client certificate (set them in a nats CLI context)")
	case errors.As(err, new(*url.Error)), errors.As(err, new(*net.AddrError)): // these and DNS errors may quote a password
		return fmt.Errorf("log in: %w", errInvalidAddress)
	case errors.As(err, new(*net.DNSError)):
		return fmt.Errorf("log in: %w: cannot resolve the host name", ErrUnreachable)
	}
	return fmt.Errorf("log in: %w", err)
}

// Close closes the connection.
func (s *Conn) Close() { s.nc.Close() }

// statszResponse is the subset of a STATSZ response that identifies the server.
type statszResponse struct {
	Server struct {
		Name string `json:"name"`
		ID   string `json:"id"`
	} `json:"server"`
	Stats struct {
		Servers int `json:"active_servers"`
	} `json:"statsz"`
}

// replyTimeout is how long to wait for further replies. Responsive servers reply immediately.
const replyTimeout = time.Second

// Servers returns the servers that respond to a ping, and those to which they have a route.
func (s *Conn) Servers(ctx context.Context) ([]*Server, error) {
	all, err := s.ping(ctx)
	if err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	routes := make(chan Route)
	for _, server := range all {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, replyTimeout)
			defer cancel()
			if z, err := server.Routez(ctx); err == nil {
				for _, r := range z.Routes {
					routes <- r
				}
			}
		})
	}
	go func() { wg.Wait(); close(routes) }()
	for r := range routes {
		if r.RemoteID != "" && all[r.RemoteID] == nil {
			all[r.RemoteID] = s.server(r.Remote, r.RemoteID)
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *Server) int { return strings.Compare(a.Name, b.Name) }), nil
}

// ping returns the responsive servers by ID. STATSZ has its own queue in each server, so a hung
// request does not block it.
func (s *Conn) ping(ctx context.Context) (map[string]*Server, error) {
	replies := make(chan *nats.Msg, 1024)
	inbox := s.nc.NewInbox()
	sub, err := s.nc.ChanSubscribe(inbox, replies)
	if err != nil {
		return nil, err
	}
	defer func() { _ = sub.Unsubscribe() }()
	if err := s.nc.PublishRequest("$SYS.REQ.SERVER.PING.STATSZ", inbox, nil); err != nil {
		return nil, err
	}
	servers := map[string]*Server{}
	var timeout <-chan time.Time // set by the first reply
	for expected := 1; len(servers) < expected; {
		select {
		case <-timeout:
			return servers, nil
		case <-ctx.Done():
			if len(servers) == 0 {
				return nil, fmt.Errorf("no server responded in the system account: %w", context.Cause(ctx))
			}
			return servers, nil
		case m := <-replies:
			if m.Header.Get("Status") == "503" {
				return nil, fmt.Errorf("%w: the user is not in the system account (system_account in nats.conf)", ErrRefused)
			}
			var reply statszResponse
			if err := json.Unmarshal(m.Data, &reply); err != nil || reply.Server.ID == "" {
				continue
			}
			expected, timeout = max(expected, reply.Stats.Servers), time.After(replyTimeout)
			servers[reply.Server.ID] = s.server(reply.Server.Name, reply.Server.ID)
		}
	}
	return servers, nil
}

// server returns a Server that is queried through the system account by its server ID.
func (s *Conn) server(name, id string) *Server {
	return &Server{Name: name, Sequential: true, send: func(ctx context.Context, req request) (io.ReadCloser, error) {
		endpoint := strings.ToUpper(req.endpoint)
		if req.endpoint == "stacksz" {
			endpoint = "PROFILEZ" // not queued behind other requests
		}
		var body []byte
		if req.body != nil {
			body, _ = json.Marshal(req.body) // cannot fail for these types
		}
		reply, err := s.nc.RequestWithContext(ctx, "$SYS.REQ.SERVER."+id+"."+endpoint, body)
		if errors.Is(err, nats.ErrNoResponders) {
			return nil, ErrNoEndpoint
		}
		if err != nil {
			return nil, err
		}
		return unwrapReply(reply.Data, req.endpoint == "stacksz")
	}}
}

// unwrapReply removes the envelope from a response of the system account.
func unwrapReply(reply []byte, profile bool) (io.ReadCloser, error) {
	var a struct {
		Data  json.RawMessage `json:"data"`
		Error *struct {
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(reply, &a); err != nil {
		return nil, errNotMonitoring
	}
	if a.Error != nil {
		return nil, errors.New(a.Error.Description)
	}
	if profile {
		var p struct {
			Profile []byte `json:"profile"`
			Error   string `json:"error"`
		}
		if err := json.Unmarshal(a.Data, &p); err != nil || p.Error != "" {
			return nil, fmt.Errorf("no profile: %s", p.Error)
		}
		a.Data = p.Profile
	}
	return io.NopCloser(bytes.NewReader(a.Data)), nil
}
