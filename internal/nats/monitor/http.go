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
)

// DefaultPort is the conventional monitoring port.
const DefaultPort = "8222"

// NewServer returns the server at a monitoring address such as http://127.0.0.1:8222. The scheme and port are
// optional. A path is taken as http_base_path, without a trailing endpoint name.
func NewServer(address string) (*Server, error) {
	u, err := parseAddress(address)
	if err != nil {
		return nil, err
	}
	return &Server{Name: displayURL(u), send: func(ctx context.Context, req request) (io.ReadCloser, error) {
		to := u.JoinPath(req.endpoint)
		to.RawQuery = req.query.Encode()
		return fetch(ctx, to, req.endpoint == "healthz")
	}}, nil
}

// endpointSuffix matches an endpoint name at the end of a path.
var endpointSuffix = regexp.MustCompile(`/(var|js|health|conn|route|subs|subscriptions|gateway|leaf|account|accstat|raft|stacks|ipqueues|expvar)z$`)

// parseAddress returns the base URL of a monitoring address, adding the default scheme and port.
func parseAddress(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if strings.Contains(address, "@") && (err != nil || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@")) {
		return nil, errInvalidAddress // part of the password would be parsed as the host
	}
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Hostname() == "" {
		return nil, errors.New("expected the URL of a monitoring port (http_port in nats.conf), such as http://127.0.0.1:8222")
	}
	if u.Port() == "" && u.Scheme == "http" {
		u.Host = net.JoinHostPort(u.Hostname(), DefaultPort)
	}
	if endpointSuffix.MatchString(u.Path) {
		u.Path = path.Dir(u.Path)
	}
	u.RawQuery, u.Fragment = "", ""
	return u, nil
}

// displayURL formats u without its credentials and query.
func displayURL(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(u.Path, "/")}).String()
}

// Fetch sends a GET request to u, such as a profiling URL, and passes the response body to read.
// Errors omit the credentials and query of u.
func Fetch(ctx context.Context, u *url.URL, read func(io.Reader) error) error {
	resp, err := fetch(ctx, u, false)
	if err != nil {
		return fmt.Errorf("get %s: %w", displayURL(u), err)
	}
	defer resp.Close()
	return read(io.LimitReader(resp, maxResponseBytes))
}

// httpClient reuses connections, since probes poll many times per second. It does not follow redirects.
var httpClient = &http.Client{
	Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 8, IdleConnTimeout: 10 * time.Second, MaxResponseHeaderBytes: 64 << 10},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// fetch returns the response body. If health is set, any status but a redirect or 404 is a result, not an error.
func fetch(ctx context.Context, u *url.URL, health bool) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, errNotMonitoring // err contains the full URL
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return nil, explainHTTPError(err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	if to, err := resp.Location(); err == nil {
		return nil, fmt.Errorf("redirected to %s: use that address if it is the server", displayURL(to))
	}
	if health && resp.StatusCode != http.StatusNotFound {
		return failedHealth(resp)
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return nil, ErrNoEndpoint
	case strings.Contains(string(body), "HTTP request to an HTTPS server"):
		return nil, errNeedsTLS
	case resp.StatusCode == http.StatusUnauthorized, resp.StatusCode == http.StatusForbidden:
		return nil, fmt.Errorf("access denied (%s): a proxy requires credentials (http://USER:PASSWORD@HOST)", resp.Status)
	}
	return nil, fmt.Errorf("unexpected status %s: check the port", resp.Status)
}

// failedHealth returns the body of a failed health check. If the body has no reason, as that of a
// proxy, the HTTP status is the reason.
func failedHealth(resp *http.Response) (io.ReadCloser, error) {
	var health Health
	if err := decode(resp.Body, &health); err != nil || health.Reasons() == nil {
		health = Health{Status: "error", Error: "status " + resp.Status}
	}
	body, err := json.Marshal(health)
	return io.NopCloser(bytes.NewReader(body)), err
}

var (
	errNotMonitoring  = errors.New("not a nats-server monitoring port (http_port in nats.conf, usually 8222; 4222 is for clients)")
	errInvalidAddress = errors.New("invalid address: percent-encode / ? # @ % , and spaces in a password")
	errNeedsTLS       = errors.New("the port requires TLS: use https://")
)

// explainHTTPError adds a remedy to a transport error, and removes the URL, which may contain a password.
func explainHTTPError(err error) error {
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
		return fmt.Errorf("%w: cannot resolve %s", ErrUnreachable, dns.Name)
	case strings.Contains(text, "connection refused"), strings.Contains(text, "actively refused"):
		return fmt.Errorf("%w: connection refused; is monitoring enabled (http_port: 8222 in nats.conf, or -m 8222)?", ErrUnreachable)
	case errors.As(err, &record), strings.Contains(text, "HTTP response to HTTPS client"):
		return errors.New("the port does not support TLS: use http://")
	case errors.As(err, &authority):
		return errors.New("the certificate is signed by an unknown authority: set SSL_CERT_FILE to the CA file")
	case errors.As(err, &host):
		return fmt.Errorf("the certificate is for another host: %w", host)
	case strings.Contains(text, "malformed HTTP"), errors.Is(err, io.EOF),
		strings.Contains(text, "readLoopPeekFailLocked"): // the client port sends INFO before any request
		return errNotMonitoring
	}
	return err
}

// ErrUnreachable means that the server is down or its monitoring port is disabled.
var ErrUnreachable = errors.New("unreachable")
