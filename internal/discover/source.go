package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/nats/monitor"
)

// SampleInterval is the time between the two samples that give the current rate. Tests shorten it.
var SampleInterval = 5 * time.Second

// Timeouts of requests to servers.
const (
	listTimeout      = 10 * time.Second // for all streams of a server
	varzTimeout      = 4 * time.Second
	discoveryTimeout = 3 * time.Second // for the servers that the system account knows
)

// Source is where to discover a workload: a monitoring address, a NATS URL or a
// context of the nats CLI.
type Source struct{ Location, Creds string }

// isDirectory reports whether the location is written like a path.
func (src Source) isDirectory() bool {
	host, _, _ := strings.Cut(src.Location, "/")
	relativePath := filepath.Base(src.Location) != src.Location && !strings.Contains(host, ":")
	explicitPath := filepath.IsAbs(src.Location) || strings.HasPrefix(src.Location, ".")
	path := explicitPath || relativePath
	return path && filepath.Ext(src.Location) != ".json" // a context file
}

// isMonitor reports whether the location is an HTTP URL or a host:port monitoring address.
func (src Source) isMonitor() bool {
	scheme, _, isURL := strings.Cut(src.Location, "://")
	httpURL := isURL && strings.HasPrefix(scheme, "http")
	hostAndPort := !isURL && strings.Contains(src.Location, ":")
	return !src.isDirectory() && (httpURL || hostAndPort)
}

// Name returns the source without credentials.
func (src Source) Name() string {
	switch server, err := monitor.NewServer(src.Location); {
	case src.isMonitor() && err == nil:
		return server.Name
	case src.isMonitor(), strings.Contains(src.Location, "://"):
		return "the cluster"
	}
	return src.Location
}

// Find discovers the workload, and calls report with progress messages.
func (src Source) Find(ctx context.Context, report func(string, ...any)) (found Found, err error) {
	switch {
	case src.isDirectory():
		err = cmderr.Usagef("%s is a path: specify a monitoring port such as nats-0:8222, "+
			"a nats CLI context or nats://HOST", src.Location)
	case src.isMonitor():
		var server *monitor.Server
		if server, err = monitor.NewServer(src.Location); err != nil {
			return found, cmderr.AsUsage(err)
		}
		found, err = fromServers(ctx, []*monitor.Server{server}, report)
	case strings.Contains(src.Location, "://"):
		found, err = fromAccount(ctx, monitor.Login{URL: src.Location, Creds: src.Creds}, report)
	default:
		found, err = fromAccount(ctx, monitor.Login{Context: src.Location}, report)
		if err != nil && strings.Contains(err.Error(), "unknown context") {
			err = cmderr.Usagef("the nats CLI has no context %s (use %[1]s:8222 for a monitoring port)", src.Location)
		}
	}
	if err == nil && len(found.Streams) == 0 {
		err = errors.New("no streams found: specify the workload with --rate, --size and --streams")
	}
	return found, cmp.Or(err, ctx.Err())
}

// fromServers samples the servers and returns the busiest of those that respond.
func fromServers(
	ctx context.Context, endpoints []*monitor.Server, report func(string, ...any),
) (found Found, err error) {
	report("sampling streams for %v", SampleInterval)
	servers, errs := make([]Server, len(endpoints)), make([]error, len(endpoints))
	var wg sync.WaitGroup
	for i, s := range endpoints {
		wg.Go(func() { servers[i], errs[i] = fromServer(ctx, s) })
	}
	wg.Wait()
	found = chooseBusiest(servers, time.Now())
	if len(found.Streams) == 0 {
		return found, errors.Join(errs...)
	}
	for _, err := range errs {
		if err != nil {
			found.Notes = append(found.Notes, "skipped a server: "+err.Error())
		}
	}
	return found, nil
}

// fromServer samples one server's jsz twice, SampleInterval apart. It returns the zero Server if
// there are no streams.
func fromServer(ctx context.Context, s *monitor.Server) (found Server, err error) {
	jsz := func() (*monitor.Jsz, error) {
		ctx, cancel := context.WithTimeout(ctx, listTimeout)
		defer cancel()
		return s.Jsz(ctx)
	}
	before, err := jsz()
	if err != nil || before.Streams == 0 {
		return found, err
	}
	sleep(ctx, SampleInterval)
	after, err := jsz()
	if err != nil {
		return found, err
	}
	varzCtx, cancel := context.WithTimeout(ctx, varzTimeout)
	defer cancel()
	varz, err := s.Varz(varzCtx)
	if err != nil { // continue without the version
		varz = &monitor.Varz{Name: s.Name}
	}
	return fromMonitoring(varz, before, after), nil
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// fromAccount samples all servers if login is for the system account, and otherwise the account's
// streams.
func fromAccount(ctx context.Context, login monitor.Login, report func(string, ...any)) (found Found, err error) {
	client, err := monitor.Connect(login)
	if err != nil {
		return found, err
	}
	defer client.Close()
	discoveryCtx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	switch servers, err := client.Servers(discoveryCtx); {
	case err == nil:
		return fromServers(ctx, servers, report)
	case errors.Is(err, monitor.ErrRefused):
		return fromStreams(ctx, client, report)
	default:
		return found, err
	}
}

// fromStreams samples the streams of the client's account, which do not reveal server settings.
func fromStreams(ctx context.Context, client *monitor.Conn, report func(string, ...any)) (found Found, err error) {
	report("sampling streams for %v", SampleInterval)
	streams := func(consumers bool) ([]monitor.AccountStream, []string, error) {
		ctx, cancel := context.WithTimeout(ctx, listTimeout)
		defer cancel()
		return client.Streams(ctx, consumers)
	}
	start := time.Now()
	before, _, err := streams(false)
	if err != nil {
		return found, err
	}
	sleep(ctx, SampleInterval)
	elapsed := time.Since(start)
	after, unreachable, err := streams(true)
	if err != nil {
		return found, err
	}
	name, version := client.ConnectedServer()
	found = chooseBusiest(accountServers(name, version, before, after, elapsed), time.Now())
	if len(unreachable) > 0 {
		found.Notes = append(found.Notes, "skipped, not responding: "+strings.Join(unreachable, ", "))
	}
	found.Notes = append(found.Notes,
		"only this account's streams are visible: use a system account context to include all accounts")
	return found, nil
}

// WrapError adds advice to an error of Find.
func (src Source) WrapError(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%s timed out: try another server, diagnose this one with storebench doctor, "+
			"or specify the workload with --rate, --size and --streams", src.Name())
	}
	return fmt.Errorf("--workload-from: %w", err)
}
