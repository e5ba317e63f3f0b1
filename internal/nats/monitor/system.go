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

// Login is how a client gets into an account, mostly the system account: by a context of the nats
// CLI, or by a server's URL and a credentials file.
type Login struct {
	Context string // its name, or the path of its file; "" with no URL is the one selected
	URL     string
	Creds   string // a file; may be empty, as where the URL has user and password
}

// System is a client in the system account, from which all servers can be asked. One in another account
// can ask for that account's streams alone.
type System struct {
	nc  *nats.Conn
	api string // what the subjects of JetStream's API begin with
}

// ErrRefused is of a login that the server, or the system account, does not take.
var ErrRefused = errors.New("refused")

// connectWait bounds how long one server may take to let a client in.
const connectWait = 5 * time.Second

// Connect connects a client. It is for the caller to close.
func Connect(login Login) (*System, error) {
	silent := func(*nats.Conn, *nats.Subscription, error) {} // what fails is told by who asked
	options := []nats.Option{nats.Name("storebench"), nats.Timeout(connectWait), nats.NoReconnect(), nats.ErrorHandler(silent)}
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
		return nil, explainLogin(err)
	}
	return &System{nc, api}, nil
}

func explainLogin(err error) error {
	text := strings.ToLower(err.Error())
	switch {
	case strings.Contains(text, "authorization violation"), strings.Contains(text, "authentication"):
		return fmt.Errorf("log in: %w: the server does not take these credentials", ErrRefused)
	case strings.Contains(text, "maximum connections"), strings.Contains(text, "broken pipe"), strings.Contains(text, "connection reset"):
		return errors.New("log in: the server closed the connection at once, as it does at max_connections: name its monitoring port, or another server")
	case errors.Is(err, nats.ErrNoServers), strings.Contains(text, "connection refused"):
		return fmt.Errorf("log in: %w: no server listens at the address given (it is that of clients, mostly port 4222)", ErrUnreachable)
	case errors.Is(err, nats.ErrSecureConnRequired), strings.Contains(text, "tls"):
		return errors.New("log in: the server wants TLS, with a certificate that it knows (a context of the nats CLI names both)")
	case errors.As(err, new(*url.Error)), errors.As(err, new(*net.AddrError)): // these, and the next, may quote a password
		return fmt.Errorf("log in: %w", errAddress)
	case errors.As(err, new(*net.DNSError)):
		return fmt.Errorf("log in: the name of the server is not known here: %w", ErrUnreachable)
	}
	return fmt.Errorf("log in: %w", err)
}

// Close ends the connection.
func (s *System) Close() { s.nc.Close() }

// named is the part of an answer that names the server.
type named struct {
	Server struct {
		Name string `json:"name"`
		ID   string `json:"id"`
	} `json:"server"`
	Stats struct {
		Servers int `json:"active_servers"`
	} `json:"statsz"`
}

// quiet is how long after an answer the next one may come: servers that live give theirs
// at once.
const quiet = time.Second

// Servers are all that answer, and those that do not though others have a route to them.
func (s *System) Servers(ctx context.Context) ([]*Server, error) {
	all, err := s.answering(ctx)
	if err != nil {
		return nil, err
	}
	var asked sync.WaitGroup
	routes := make(chan Route)
	for _, one := range all {
		asked.Go(func() {
			ctx, stop := context.WithTimeout(ctx, quiet)
			defer stop()
			if z, err := one.Routez(ctx); err == nil {
				for _, r := range z.Routes {
					routes <- r
				}
			}
		})
	}
	go func() { asked.Wait(); close(routes) }()
	for r := range routes {
		if r.RemoteID != "" && all[r.RemoteID] == nil {
			all[r.RemoteID] = s.server(r.Remote, r.RemoteID)
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *Server) int { return strings.Compare(a.Name, b.Name) }), nil
}

// answering are the servers that answer, by their ids. This question has a queue of its own
// in each server, so that no hung one keeps it back.
func (s *System) answering(ctx context.Context) (map[string]*Server, error) {
	answers := make(chan *nats.Msg, 1024)
	inbox := s.nc.NewInbox()
	sub, err := s.nc.ChanSubscribe(inbox, answers)
	if err != nil {
		return nil, err
	}
	defer func() { _ = sub.Unsubscribe() }()
	if err := s.nc.PublishRequest("$SYS.REQ.SERVER.PING.STATSZ", inbox, nil); err != nil {
		return nil, err
	}
	servers := map[string]*Server{}
	var late <-chan time.Time // once one has answered
	for all := 1; len(servers) < all; {
		select {
		case <-late:
			return servers, nil
		case <-ctx.Done():
			if len(servers) == 0 {
				return nil, fmt.Errorf("no server answers in the system account within the time: %w", context.Cause(ctx))
			}
			return servers, nil
		case m := <-answers:
			if m.Header.Get("Status") == "503" {
				return nil, fmt.Errorf("%w: the user is not one of the system account (system_account in nats.conf)", ErrRefused)
			}
			var one named
			if err := json.Unmarshal(m.Data, &one); err != nil || one.Server.ID == "" {
				continue
			}
			all, late = max(all, one.Stats.Servers), time.After(quiet)
			servers[one.Server.ID] = s.server(one.Server.Name, one.Server.ID)
		}
	}
	return servers, nil
}

// server is one that is asked through the system account.
func (s *System) server(name, id string) *Server {
	return &Server{Name: name, Queued: true, ask: func(ctx context.Context, q question) (io.ReadCloser, error) {
		endpoint := strings.ToUpper(q.endpoint)
		if q.endpoint == "stacksz" {
			endpoint = "PROFILEZ" // which has a goroutine of its own
		}
		var body []byte
		if q.body != nil {
			body, _ = json.Marshal(q.body) // of strings, numbers and truths
		}
		reply, err := s.nc.RequestWithContext(ctx, "$SYS.REQ.SERVER."+id+"."+endpoint, body)
		if errors.Is(err, nats.ErrNoResponders) {
			return nil, ErrNoEndpoint
		}
		if err != nil {
			return nil, err
		}
		return unwrap(reply.Data, q.endpoint == "stacksz")
	}}
}

// unwrap takes the data out of an answer of the system account.
func unwrap(answer []byte, profile bool) (io.ReadCloser, error) {
	var a struct {
		Data  json.RawMessage `json:"data"`
		Error *struct {
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(answer, &a); err != nil {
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
