package monitor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/synadia-io/orbit.go/natscontext"
)

// Login identifies a NATS connection: a nats CLI context, a URL, or both. The other fields override
// the context.
type Login struct {
	Context string // name or path; the selected context if both Context and URL are empty
	URL     string

	Creds, NKey           string // paths of a credentials file and of a seed
	User, Password, Token string // a user without a password is a token, as in the nats CLI
	Cert, Key, CA         string // paths of TLS files
	TLSFirst              bool
	Domain                string // of JetStream
	InboxPrefix           string
}

// options returns the options for the fields that are set.
func (l Login) options() (all []nats.Option) {
	add := func(set bool, option nats.Option) {
		if set {
			all = append(all, option)
		}
	}
	add(l.URL != "" && l.Context != "", func(o *nats.Options) error { o.Servers = strings.Split(l.URL, ","); return nil })
	add(l.Creds != "", nats.UserCredentials(l.Creds))
	add(l.NKey != "", func(o *nats.Options) error {
		option, err := nats.NkeyOptionFromSeed(l.NKey)
		if err != nil {
			return err
		}
		return option(o)
	})
	add(l.Password != "", nats.UserInfo(l.User, l.Password))
	add(l.Password == "" && l.Token+l.User != "", nats.Token(cmp.Or(l.Token, l.User)))
	add(l.Cert+l.Key != "", nats.ClientCert(l.Cert, l.Key))
	add(l.CA != "", nats.RootCAs(l.CA))
	add(l.TLSFirst, nats.TLSHandshakeFirst())
	add(l.InboxPrefix != "", nats.CustomInboxPrefix(l.InboxPrefix))
	return all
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
	return connect(login, nats.NoReconnect(), nats.ErrorHandler(ignoreErrors))
}

// ConnectJetStream is like Connect, for a JetStream client that reconnects until it is closed.
func ConnectJetStream(login Login, options ...nats.Option) (jetstream.JetStream, error) {
	c, err := connect(login, append(options, nats.MaxReconnects(-1), nats.ReconnectWait(250*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	return jetstream.NewWithAPIPrefix(c.nc, c.api)
}

func connect(login Login, options ...nats.Option) (*Conn, error) {
	options = slices.Concat([]nats.Option{nats.Name("storebench"), nats.Timeout(connectTimeout)}, options, login.options())
	for _, file := range [][2]string{{"credentials", login.Creds}, {"NKey", login.NKey}, {"TLS key", login.Key}} {
		if _, err := os.Stat(file[1]); err != nil && file[1] != "" { // the name may be the secret itself
			return nil, fmt.Errorf("log in: cannot read the %s file: %w", file[0], errors.Unwrap(err))
		}
	}
	var nc *nats.Conn
	var settings natscontext.Settings
	var err error
	if strings.HasSuffix(login.Context, ".json") {
		login.Context, _ = filepath.Abs(login.Context) // only then is it read as a file
	}
	if login.URL != "" && login.Context == "" {
		nc, err = nats.Connect(login.URL, options...)
	} else {
		nc, settings, err = natscontext.Connect(login.Context, options...)
	}
	if err != nil {
		return nil, explainConnectError(err)
	}
	api := jetstream.DefaultAPIPrefix
	if domain := cmp.Or(login.Domain, settings.JSDomain); domain != "" {
		api = "$JS." + domain + ".API."
	}
	if settings.JSAPIPrefix != "" && login.Domain == "" {
		api = strings.TrimSuffix(settings.JSAPIPrefix, ".") + "."
	}
	return &Conn{nc, api}, nil
}

// explainConnectError adds a remedy to a connection error, and removes text that may contain a password.
func explainConnectError(err error) error {
	text := strings.ToLower(err.Error())
	switch {
	case strings.Contains(text, "authorization violation"), strings.Contains(text, "authentication"):
		return fmt.Errorf("log in: %w: the server rejected the credentials, or got none", ErrRefused)
	case strings.Contains(text, "maximum account active connections"):
		return errors.New("log in: the account is at its limit of connections (a check needs three)")
	case strings.Contains(text, "maximum connections"), strings.Contains(text, "broken pipe"), strings.Contains(text, "connection reset"):
		return errors.New("log in: the server closed the connection immediately, as it does at max_connections or without a required client certificate")
	case errors.Is(err, nats.ErrNoServers), strings.Contains(text, "connection refused"):
		return fmt.Errorf("%w: connection refused; is the server running, and is this its client port (usually 4222)?", ErrUnreachable)
	case errors.As(err, new(*fs.PathError)), errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("log in: %w", err)
	case errors.Is(err, nats.ErrSecureConnRequired), strings.Contains(text, "tls"):
		return errors.New("log in: the server requires TLS or a client certificate (set them as for the nats CLI)")
	case errors.As(err, new(*url.Error)), errors.As(err, new(*net.AddrError)): // these and DNS errors may quote a password
		return fmt.Errorf("log in: %w", errInvalidAddress)
	case errors.As(err, new(*net.DNSError)):
		return fmt.Errorf("%w: cannot resolve the host name", ErrUnreachable)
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
			expected = max(expected, reply.Stats.Servers)
			timeout = time.After(replyTimeout)
			servers[reply.Server.ID] = s.server(reply.Server.Name, reply.Server.ID)
		}
	}
	return servers, nil
}

// server returns a Server that is queried through the system account by its server ID.
func (s *Conn) server(name, id string) *Server {
	return &Server{Name: name, send: func(ctx context.Context, req request) (io.ReadCloser, error) {
		var body []byte
		if req.body != nil {
			body, _ = json.Marshal(req.body) // cannot fail for these types
		}
		reply, err := s.nc.RequestWithContext(ctx, "$SYS.REQ.SERVER."+id+"."+strings.ToUpper(req.endpoint), body)
		if errors.Is(err, nats.ErrNoResponders) {
			return nil, ErrNoEndpoint
		}
		if err != nil {
			return nil, err
		}
		return unwrapReply(reply.Data)
	}}
}

// unwrapReply removes the envelope from a response of the system account.
func unwrapReply(reply []byte) (io.ReadCloser, error) {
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
	return io.NopCloser(bytes.NewReader(a.Data)), nil
}
