package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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

// Source is where to discover a workload. Locations are files, or else one of a monitoring address, a NATS URL
// and a context of the nats CLI.
type Source struct {
	Locations []string
	Creds     string
}

// IsURL reports whether the source is a URL.
func (src Source) IsURL() bool {
	return len(src.Locations) == 1 && strings.Contains(src.Locations[0], "://")
}

// isFiles reports whether the locations exist as files, or are written like paths.
func (src Source) isFiles() bool {
	location := src.Locations[0]
	info, err := os.Stat(location)
	host, _, hasSlash := strings.Cut(location, "/")
	isPath := hasSlash && !strings.Contains(host, ":") || filepath.Ext(location) == ".json" && !src.IsURL()
	return len(src.Locations) > 1 || err == nil && !info.IsDir() || isPath
}

// isMonitor reports whether the location is an HTTP URL or a host:port monitoring address.
func (src Source) isMonitor() bool {
	location := src.Locations[0]
	return src.IsURL() && strings.HasPrefix(location, "http") || !src.IsURL() && strings.Contains(location, ":")
}

// Name returns the source without credentials.
func (src Source) Name() string {
	switch server, err := monitor.NewServer(src.Locations[0]); {
	case len(src.Locations) > 1:
		return "the set of files"
	case src.isMonitor() && err == nil && !src.isFiles():
		return server.Name
	case src.isMonitor(), src.IsURL():
		return "the cluster"
	}
	return src.Locations[0]
}

// Find discovers the workload, and calls report with progress messages.
func (src Source) Find(ctx context.Context, report func(string, ...any)) (found Found, err error) {
	location := src.Locations[0]
	isAddress := func(location string) bool {
		return strings.Contains(location, "://") || strings.Contains(location, "@")
	}
	switch {
	case len(src.Locations) > 1 && slices.ContainsFunc(src.Locations, isAddress):
		err = cmderr.Usagef("only files can be combined: the system account shows all servers of a cluster")
	case src.isFiles():
		if found, err = fromFiles(src.Locations); !errors.Is(err, errContext) || len(src.Locations) > 1 {
			return found, cmderr.AsUsage(err)
		}
		found, err = fromAccount(ctx, monitor.Login{Context: location}, report)
	case src.isMonitor():
		var server *monitor.Server
		if server, err = monitor.NewServer(location); err != nil {
			return found, cmderr.AsUsage(err)
		}
		found, err = fromServers(ctx, []*monitor.Server{server}, report)
	case src.IsURL():
		found, err = fromAccount(ctx, monitor.Login{URL: location, Creds: src.Creds}, report)
	default:
		found, err = fromAccount(ctx, monitor.Login{Context: location}, report)
		if err != nil && strings.Contains(err.Error(), "unknown context") {
			err = cmderr.Usagef("%s is neither a file nor a context of the nats CLI (use %[1]s:8222 for a monitoring port)",
				location)
		}
	}
	return found, cmp.Or(err, ctx.Err())
}

// fromServers samples the servers and returns the busiest of those that respond.
func fromServers(ctx context.Context, endpoints []*monitor.Server, report func(string, ...any)) (Found, error) {
	report("sampling streams for %v", SampleInterval)
	servers, errs := make([]Server, len(endpoints)), make([]error, len(endpoints))
	var wg sync.WaitGroup
	for i, s := range endpoints {
		wg.Go(func() { errs[i] = servers[i].sample(ctx, s) })
	}
	wg.Wait()
	sampled := cluster{}
	for i, s := range servers {
		if errs[i] == nil {
			sampled[s.Name] = &s
		}
	}
	found, err := sampled.busiest()
	if err != nil {
		return found, cmp.Or(errors.Join(errs...), err)
	}
	for _, err := range errs {
		if err != nil {
			found.Notes = append(found.Notes, "skipped a server: "+err.Error())
		}
	}
	return found, nil
}

// sample reads a server's jsz twice, SampleInterval apart, unless it has no streams.
func (s *Server) sample(ctx context.Context, endpoint *monitor.Server) error {
	s.Name = endpoint.Name
	for _, wait := range []time.Duration{0, SampleInterval} {
		sleep(ctx, wait)
		listCtx, cancel := context.WithTimeout(ctx, listTimeout)
		jsz, err := endpoint.Jsz(listCtx)
		if cancel(); err != nil || jsz.Streams == 0 {
			return err
		}
		s.addJsz(jsz)
	}
	ctx, cancel := context.WithTimeout(ctx, varzTimeout)
	defer cancel()
	if varz, err := endpoint.Varz(ctx); err == nil { // otherwise the version is unknown
		s.Name = varz.Name
		s.setVersion(varz.Version, varz.Processors)
	}
	return nil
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
	name, version := client.ConnectedServer()
	sampled := cluster{}
	var unreachable []string
	for _, wait := range []time.Duration{0, SampleInterval} {
		sleep(ctx, wait)
		listCtx, cancel := context.WithTimeout(ctx, listTimeout)
		at := time.Now()
		streams, missing, err := client.Streams(listCtx)
		if cancel(); err != nil {
			return found, err
		}
		sampled.addAccount(name, streams, at)
		unreachable = missing
	}
	for _, s := range sampled {
		s.Version = version
	}
	if found, err = sampled.busiest(); err != nil {
		return found, err
	}
	found.noteNames("skipped, not responding", unreachable)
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
