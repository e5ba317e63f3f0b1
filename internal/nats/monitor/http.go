package monitor

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"

	"storebench/internal/safejson"
)

// DefaultPort is where nats-servers are mostly told to listen for monitoring.
const DefaultPort = "8222"

// At is the server with this monitoring port, such as http://127.0.0.1:8222; a scheme and
// a port may be left out. A path is that of http_base_path; the name of an endpoint in it
// is left out. It says of what is no such address how to write one.
func At(address string) (*Server, error) { return through(client, address) }

// Found is like At for an address discovered from a local process. The address is
// untrusted: requests fail unless it resolves to an IP of this machine.
func Found(address string) (*Server, error) { return through(local, address) }

func through(c *http.Client, address string) (*Server, error) {
	at, err := parse(address)
	if err != nil {
		return nil, err
	}
	return &Server{Name: place(at), Found: c == local, ask: func(ctx context.Context, q question) (io.ReadCloser, error) {
		to := at.JoinPath(q.endpoint)
		to.RawQuery = q.query.Encode()
		return fetch(ctx, c, to, q.endpoint == "healthz")
	}}, nil
}

// endpoint finds /varz and its like at the end of a path.
var endpoint = regexp.MustCompile(`/(var|js|health|conn|route|subs|subscriptions|gateway|leaf|account|accstat|raft|stacks|ipqueues|expvar)z$`)

func parse(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	at, err := url.Parse(address)
	if strings.Contains(address, "@") && (err != nil || strings.Contains(at.Path+at.RawQuery+at.Fragment, "@")) {
		return nil, errAddress // a part of the password would be taken for the host
	}
	if err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Hostname() == "" {
		return nil, errors.New("it takes the URL of a monitoring port (http_port in nats.conf), such as http://127.0.0.1:8222")
	}
	if at.Port() == "" && at.Scheme == "http" {
		at.Host = net.JoinHostPort(at.Hostname(), DefaultPort)
	}
	if endpoint.MatchString(at.Path) {
		at.Path = path.Dir(at.Path)
	}
	at.RawQuery, at.Fragment = "", ""
	return at, nil
}

// place is an address as a person may read it: without a password or a query.
func place(at *url.URL) string {
	return (&url.URL{Scheme: at.Scheme, Host: at.Host, Path: strings.TrimSuffix(at.Path, "/")}).String()
}

// Fetch asks any port of a server over HTTP and gives the answer to read, such as a
// profile's. An error names the address without what is secret in it.
func Fetch(ctx context.Context, at *url.URL, read func(io.Reader) error) error {
	answer, err := fetch(ctx, client, at, false)
	if err != nil {
		return fmt.Errorf("ask %s: %w", place(at), err)
	}
	defer answer.Close()
	return read(io.LimitReader(answer, maxAnswer))
}

// client reuses connections, as an engine's probes ask many times a second. It asks nobody but
// who was named.
var client = newClient(&http.Transport{Proxy: http.ProxyFromEnvironment})

// newClient sets the connection limits of t and returns a client that uses it
// and does not follow redirects.
func newClient(t *http.Transport) *http.Client {
	t.MaxIdleConnsPerHost = 8
	t.IdleConnTimeout = 10 * time.Second
	t.MaxResponseHeaderBytes = 64 << 10
	return &http.Client{
		Transport:     t,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// fetch returns the body of an answer. One of health has one whatever its status, but where there is no such
// endpoint.
func fetch(ctx context.Context, c *http.Client, at *url.URL, health bool) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return nil, errNotMonitoring // an error would name the whole address
	}
	answer, err := c.Do(request)
	if err != nil {
		return nil, explain(err)
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	defer answer.Body.Close()
	if to, err := answer.Location(); err == nil {
		return nil, fmt.Errorf("it sends on to %s: name that address, if it is the server's", place(to))
	}
	if health && answer.StatusCode != http.StatusNotFound {
		return unhealthy(answer)
	}
	said, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10))
	switch {
	case answer.StatusCode == http.StatusNotFound:
		return nil, ErrNoEndpoint
	case strings.Contains(string(said), "HTTP request to an HTTPS server"):
		return nil, errNeedsTLS
	case answer.StatusCode == http.StatusUnauthorized, answer.StatusCode == http.StatusForbidden:
		return nil, fmt.Errorf("it is refused (%s): something before the server wants a user and a password (http://USER:PASSWORD@HOST)", answer.Status)
	}
	return nil, fmt.Errorf("it answers %s; is it the port that was meant?", answer.Status)
}

// unhealthy is an answer of health that is an error. Where its body gives no reason, as that of something before
// the server, the status is the reason.
func unhealthy(answer *http.Response) (io.ReadCloser, error) {
	var said Health
	err := safejson.NewMemory(mostReasons).Decode(io.LimitReader(answer.Body, maxAnswer), &said)
	if said.Errors == nil && (err != nil || said.Reasons() == nil) { // of many reasons the first are enough
		said = Health{Status: "error", Error: "it answers " + answer.Status}
	}
	body, err := json.Marshal(said)
	return io.NopCloser(bytes.NewReader(body)), err
}

// mostReasons bounds the reasons of bad health, in bytes: some 20,000.
const mostReasons = 4 << 20

var (
	errNotMonitoring = errors.New("what answers there is no monitoring port of a nats-server (http_port in nats.conf, mostly 8222; 4222 is for clients)")
	errAddress       = errors.New("the address is not valid: in a password write / as %2F, and so for ? # @ % , and blanks")
	errNeedsTLS      = errors.New("the port speaks TLS: write https://")
)

// explain says of an error what to do about it. None names the address, which may hold a
// password.
func explain(err error) error {
	var inner *url.Error
	if errors.As(err, &inner) {
		err = inner.Err
	}
	var record tls.RecordHeaderError
	var dns *net.DNSError
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	text := err.Error()
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &dns):
		return fmt.Errorf("the name %s is not known here: %w", dns.Name, ErrUnreachable)
	case strings.Contains(text, "connection refused"), strings.Contains(text, "actively refused"):
		return fmt.Errorf("nothing listens there: %w; is monitoring on (http_port: 8222 in nats.conf, or -m 8222)?", ErrUnreachable)
	case errors.As(err, &record), strings.Contains(text, "HTTP response to HTTPS client"):
		return errors.New("the port does not speak TLS: write http://")
	case errors.As(err, &authority):
		return fmt.Errorf("its certificate is of an unknown authority: name the authority's file in SSL_CERT_FILE")
	case errors.As(err, &host):
		return fmt.Errorf("its certificate is for another name: %w", host)
	case strings.Contains(text, "malformed HTTP"), errors.Is(err, io.EOF),
		strings.Contains(text, "readLoopPeekFailLocked"): // it spoke before it was asked, as the port for clients does
		return errNotMonitoring
	}
	return err
}

// ErrUnreachable is of a server that cannot be reached: it is down, or its monitoring is off.
var ErrUnreachable = errors.New("no connection")
