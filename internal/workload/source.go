package workload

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
	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/worker"
)

// SampleInterval is the time between the two samples that give the current rate. Tests shorten it.
var SampleInterval = 5 * time.Second

// Timeouts of requests to servers.
const (
	listTimeout      = 10 * time.Second // for all streams of a server
	varzTimeout      = 4 * time.Second
	discoveryTimeout = 3 * time.Second // for the servers that the system account knows
)

// Source is where to discover a workload: a store directory, a monitoring address, a NATS URL or a
// context of the nats CLI.
type Source struct{ Location, Creds string }

// isDirectory and isMonitor say how it is written. Anything else is a way to log in.
func (p Source) isDirectory() bool {
	host, _, _ := strings.Cut(p.Location, "/")
	path := filepath.IsAbs(p.Location) || strings.HasPrefix(p.Location, ".") || filepath.Base(p.Location) != p.Location && !strings.Contains(host, ":")
	return path && filepath.Ext(p.Location) != ".json" // that of a context
}

func (p Source) isMonitor() bool {
	scheme, _, isURL := strings.Cut(p.Location, "://")
	return !p.isDirectory() && (isURL && strings.HasPrefix(scheme, "http") || !isURL && strings.Contains(p.Location, ":"))
}

// Name returns the source without credentials.
func (p Source) Name() string {
	switch server, err := monitor.At(p.Location); {
	case p.isMonitor() && err == nil:
		return server.Name
	case p.isMonitor(), strings.Contains(p.Location, "://"):
		return "the cluster"
	}
	return p.Location
}

// Find discovers the workload, and calls report with progress messages.
func (p Source) Find(ctx context.Context, report func(string, ...any)) (found Found, err error) {
	switch {
	case p.isDirectory():
		found, err = fromStore(ctx, p.Location, report)
	case p.isMonitor():
		var server *monitor.Server
		if server, err = monitor.At(p.Location); err != nil {
			return found, cmderr.AsUsage(err)
		}
		found, err = fromServers(ctx, []*monitor.Server{server}, report)
	case strings.Contains(p.Location, "://"):
		found, err = fromAccount(ctx, monitor.Login{URL: p.Location, Creds: p.Creds}, report)
	default:
		found, err = fromAccount(ctx, monitor.Login{Context: p.Location}, report)
		if err != nil && strings.Contains(err.Error(), "unknown context") {
			err = cmderr.Usagef("the nats CLI has no context %s (a monitoring port is written as %[1]s:8222, a directory as ./%[1]s)", p.Location)
		}
	}
	if err == nil && len(found.Streams) == 0 {
		err = errors.New("no streams are stored there: give the workload with --rate, --size and --streams")
	}
	if err == nil {
		addLocalSettings(ctx, &found, report)
	}
	return found, cmp.Or(err, ctx.Err())
}

// fromServers takes the server that writes the most of those that answer.
func fromServers(ctx context.Context, asked []*monitor.Server, report func(string, ...any)) (found Found, err error) {
	report("looking at the streams for %v", SampleInterval)
	servers, errs := make([]Server, len(asked)), make([]error, len(asked))
	var all sync.WaitGroup
	for i, s := range monitor.Sharing(asked) {
		all.Go(func() { servers[i], errs[i] = fromServer(ctx, s) })
	}
	all.Wait()
	found = Choose(servers, time.Now())
	if len(found.Streams) == 0 {
		return found, errors.Join(errs...)
	}
	for _, err := range errs {
		if err != nil {
			found.Notes = append(found.Notes, "not seen: "+err.Error())
		}
	}
	return found, nil
}

func fromServer(ctx context.Context, s *monitor.Server) (found Server, err error) {
	jsz := func() (*monitor.Jsz, error) {
		ctx, stop := context.WithTimeout(ctx, listTimeout)
		defer stop()
		return s.Jsz(ctx)
	}
	before, err := jsz()
	if err != nil || before.Streams == 0 {
		return found, err
	}
	pause(ctx, SampleInterval)
	after, err := jsz()
	if err != nil {
		return found, err
	}
	within, stop := context.WithTimeout(ctx, varzTimeout)
	defer stop()
	varz, err := s.Varz(within)
	if err != nil { // its version is asked for, then
		varz = &monitor.Varz{Name: s.Name}
	}
	return OfServer(varz, before, after), nil
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// fromAccount looks at all servers through the system account, or at the streams of any other account.
func fromAccount(ctx context.Context, login monitor.Login, report func(string, ...any)) (found Found, err error) {
	client, err := monitor.Connect(login)
	if err != nil {
		return found, err
	}
	defer client.Close()
	within, stop := context.WithTimeout(ctx, discoveryTimeout)
	defer stop()
	switch servers, err := client.Servers(within); {
	case err == nil:
		return fromServers(ctx, servers, report)
	case errors.Is(err, monitor.ErrRefused):
		return fromStreams(ctx, client, report)
	default:
		return found, err
	}
}

// fromStreams looks at those of the account that a client is in. They tell nothing of how servers are set up.
func fromStreams(ctx context.Context, client *monitor.System, report func(string, ...any)) (found Found, err error) {
	report("looking at the streams for %v", SampleInterval)
	streams := func(consumers bool) ([]monitor.AccountStream, []string, error) {
		ctx, stop := context.WithTimeout(ctx, listTimeout)
		defer stop()
		return client.Streams(ctx, consumers)
	}
	began := time.Now()
	before, _, err := streams(false)
	if err != nil {
		return found, err
	}
	pause(ctx, SampleInterval)
	between := time.Since(began)
	after, silent, err := streams(true)
	if err != nil {
		return found, err
	}
	name, version := client.Connected()
	found = Choose(OfAccount(name, version, before, after, between), time.Now())
	if len(silent) > 0 {
		found.Notes = append(found.Notes, "not seen, as they gave no answer: "+strings.Join(silent, ", "))
	}
	found.Notes = append(found.Notes, "streams of other accounts are not seen: a context of the system account sees all")
	return found, nil
}

// storeWorkload is the name of the worker handler.
const storeWorkload = "store-workload"

func fromStore(ctx context.Context, dir string, report func(string, ...any)) (Found, error) {
	found, err := worker.CallWithProgress[Found](ctx, dir, storeWorkload, dir, 0, report)
	if found == nil {
		return Found{}, err
	}
	return *found, err
}

// sendStoreWorkload is the worker's side.
func sendStoreWorkload(ctx context.Context, dir string, out *worker.Encoder) error {
	store, err := storedir.Find(dir)
	if err != nil {
		return cmderr.AsUsage(err)
	}
	if whole, err := filepath.EvalSymlinks(store); err == nil {
		store = whole
	}
	server, err := ReadStore(ctx, store, (&worker.Progress{Out: out}).ReportFiles)
	if err != nil {
		return err
	}
	server.Name = dir
	out.Send(worker.ProgressEvent[Found]{Result: &Found{Server: server, Of: 1, At: time.Now()}})
	return nil
}

// addLocalSettings adds what this machine tells of the server that was found, if it runs here: its process the version and
// the I/O slots, its store the cipher, and its monitoring port the sync mode.
func addLocalSettings(ctx context.Context, found *Found, report func(string, ...any)) {
	if found.StoreDir == "" {
		return
	}
	machine, _ := sysinfo.Machine(ctx, "")
	for _, p := range machine.Servers {
		dir := filepath.Join(p.StoreDir, "jetstream")
		if p.StoreDir == "" || dir != found.StoreDir {
			continue
		}
		server, err := monitor.Found(p.Monitor)
		switch ofStore := found.Cipher != ""; {
		case ofStore && err == nil:
			if live, err := fromServer(ctx, server); err == nil && len(live.Streams) > 0 {
				live.Cipher = found.Cipher
				found.Server = live
			}
		case ofStore:
		case err != nil || !isServer(ctx, server, found.ID):
			continue // one of another machine has a store of that name
		default:
			store, err := fromStore(ctx, p.Reach(dir), report)
			if err != nil {
				found.Notes = append(found.Notes, "its store was not read: "+strings.ReplaceAll(cmderr.Message(err), p.Reach(""), ""))
			}
			found.Cipher = store.Cipher
		}
		found.Slots, found.Version = p.Slots, cmp.Or(found.Version, p.Version)
		return
	}
}

func isServer(ctx context.Context, s *monitor.Server, id string) bool {
	ctx, stop := context.WithTimeout(ctx, varzTimeout)
	defer stop()
	varz, err := s.Varz(ctx)
	return err == nil && varz.ID == id
}

// Explain adds advice to an error of Find.
func (p Source) Explain(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%s gives no answer in time: name another server, see what is wrong with this one (storebench doctor), or give the workload with --rate, --size and --streams", p.Name())
	}
	return fmt.Errorf("--workload-from: %w", err)
}

// Handlers are the worker handlers that a program using this package must serve.
var Handlers = map[string]worker.Handler{storeWorkload: worker.Handle(sendStoreWorkload)}
