package cli

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"storebench/internal/engine"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/worker"
	"storebench/internal/workload"
)

// presentTime is between the two looks that tell the present rate. Tests have less.
var presentTime = 5 * time.Second

const listWait = 10 * time.Second // for an answer with all streams of a server

// place is where a workload is looked for.
type place struct{ where, creds string }

// isDirectory and isMonitor say how it is written. Anything else is a way to log in.
func (p place) isDirectory() bool {
	host, _, _ := strings.Cut(p.where, "/")
	path := filepath.IsAbs(p.where) || strings.HasPrefix(p.where, ".") || filepath.Base(p.where) != p.where && !strings.Contains(host, ":")
	return path && filepath.Ext(p.where) != ".json" // that of a context
}

func (p place) isMonitor() bool {
	scheme, _, isURL := strings.Cut(p.where, "://")
	return !p.isDirectory() && (isURL && strings.HasPrefix(scheme, "http") || !isURL && strings.Contains(p.where, ":"))
}

// name is the place as a person may read it: without a password.
func (p place) name() string {
	switch server, err := monitor.At(p.where); {
	case p.isMonitor() && err == nil:
		return server.Name
	case p.isMonitor(), strings.Contains(p.where, "://"):
		return "the cluster"
	}
	return p.where
}

// look finds the workload there.
func (p place) look(ctx context.Context, say func(string, ...any)) (found workload.Found, err error) {
	switch {
	case p.isDirectory():
		found, err = lookAtStore(ctx, p.where, say)
	case p.isMonitor():
		var server *monitor.Server
		if server, err = monitor.At(p.where); err != nil {
			return found, asUsage(err)
		}
		found, err = lookAtServers(ctx, []*monitor.Server{server}, say)
	case strings.Contains(p.where, "://"):
		found, err = lookAtAccount(ctx, monitor.Login{URL: p.where, Creds: p.creds}, say)
	default:
		found, err = lookAtAccount(ctx, monitor.Login{Context: p.where}, say)
		if err != nil && strings.Contains(err.Error(), "unknown context") {
			err = usagef("the nats CLI has no context %s (a monitoring port is written as %[1]s:8222, a directory as ./%[1]s)", p.where)
		}
	}
	if err == nil && len(found.Streams) == 0 {
		err = errors.New("no streams are stored there: give the workload with --rate, --size and --streams")
	}
	if err == nil {
		lookHere(ctx, &found, say)
	}
	return found, cmp.Or(err, ctx.Err())
}

// lookAtServers takes the server that writes the most of those that answer.
func lookAtServers(ctx context.Context, asked []*monitor.Server, say func(string, ...any)) (found workload.Found, err error) {
	say("looking at the streams for %v", presentTime)
	servers, errs := make([]workload.Server, len(asked)), make([]error, len(asked))
	var all sync.WaitGroup
	for i, s := range monitor.Sharing(asked) {
		all.Go(func() { servers[i], errs[i] = lookAtServer(ctx, s) })
	}
	all.Wait()
	found = workload.Choose(servers, time.Now())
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

func lookAtServer(ctx context.Context, s *monitor.Server) (found workload.Server, err error) {
	jsz := func() (*monitor.Jsz, error) {
		ctx, stop := context.WithTimeout(ctx, listWait)
		defer stop()
		return s.Jsz(ctx)
	}
	before, err := jsz()
	if err != nil || before.Streams == 0 {
		return found, err
	}
	pause(ctx, presentTime)
	after, err := jsz()
	if err != nil {
		return found, err
	}
	within, stop := context.WithTimeout(ctx, endpointWait)
	defer stop()
	varz, err := s.Varz(within)
	if err != nil { // its version is asked for, then
		varz = &monitor.Varz{Name: s.Name}
	}
	return workload.OfServer(varz, before, after), nil
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// lookAtAccount looks at all servers through the system account, or at the streams of any other account.
func lookAtAccount(ctx context.Context, login monitor.Login, say func(string, ...any)) (found workload.Found, err error) {
	client, err := monitor.Connect(login)
	if err != nil {
		return found, err
	}
	defer client.Close()
	within, stop := context.WithTimeout(ctx, findWait)
	defer stop()
	switch servers, err := client.Servers(within); {
	case err == nil:
		return lookAtServers(ctx, servers, say)
	case errors.Is(err, monitor.ErrRefused):
		return lookAtStreams(ctx, client, say)
	default:
		return found, err
	}
}

// lookAtStreams looks at those of the account that a client is in. They tell nothing of how servers are set up.
func lookAtStreams(ctx context.Context, client *monitor.System, say func(string, ...any)) (found workload.Found, err error) {
	say("looking at the streams for %v", presentTime)
	streams := func(consumers bool) ([]monitor.AccountStream, []string, error) {
		ctx, stop := context.WithTimeout(ctx, listWait)
		defer stop()
		return client.Streams(ctx, consumers)
	}
	began := time.Now()
	before, _, err := streams(false)
	if err != nil {
		return found, err
	}
	pause(ctx, presentTime)
	between := time.Since(began)
	after, silent, err := streams(true)
	if err != nil {
		return found, err
	}
	name, version := client.Connected()
	found = workload.Choose(workload.OfAccount(name, version, before, after, between), time.Now())
	if len(silent) > 0 {
		found.Notes = append(found.Notes, "not seen, as they gave no answer: "+strings.Join(silent, ", "))
	}
	found.Notes = append(found.Notes, "streams of other accounts are not seen: a context of the system account sees all")
	return found, nil
}

// storeWorkload is the name of the work.
const storeWorkload = "store-workload"

func lookAtStore(ctx context.Context, dir string, say func(string, ...any)) (workload.Found, error) {
	found, err := askAtLength[workload.Found](ctx, dir, storeWorkload, dir, 0, say)
	if found == nil {
		return workload.Found{}, err
	}
	return *found, err
}

// sendStoreWorkload is the worker's side.
func sendStoreWorkload(ctx context.Context, dir string, out *worker.Encoder) error {
	store, err := storedir.Find(dir)
	if err != nil {
		return asUsage(err)
	}
	if whole, err := filepath.EvalSymlinks(store); err == nil {
		store = whole
	}
	server, err := workload.ReadStore(ctx, store, (&reporter{out: out}).seen)
	if err != nil {
		return err
	}
	server.Name = dir
	out.Send(news[workload.Found]{Found: &workload.Found{Server: server, Of: 1, At: time.Now()}})
	return nil
}

// lookHere adds what this machine tells of the server that was found, if it runs here: its process the version and
// the I/O slots, its store the cipher, and its monitoring port the sync mode.
func lookHere(ctx context.Context, found *workload.Found, say func(string, ...any)) {
	if found.StoreDir == "" {
		return
	}
	machine, _ := engine.Machine(ctx, "")
	for _, p := range machine.Servers {
		dir := filepath.Join(p.StoreDir, "jetstream")
		if p.StoreDir == "" || dir != found.StoreDir {
			continue
		}
		server, err := monitor.Found(p.Monitor)
		switch ofStore := found.Cipher != ""; {
		case ofStore && err == nil:
			if told, err := lookAtServer(ctx, server); err == nil && len(told.Streams) > 0 {
				told.Cipher = found.Cipher
				found.Server = told
			}
		case ofStore:
		case err != nil || !isServer(ctx, server, found.ID):
			continue // one of another machine has a store of that name
		default:
			store, err := lookAtStore(ctx, p.Reach(dir), say)
			if err != nil {
				found.Notes = append(found.Notes, "its store was not read: "+strings.ReplaceAll(errorText(err), p.Reach(""), ""))
			}
			found.Cipher = store.Cipher
		}
		found.Slots, found.Version = p.Slots, cmp.Or(found.Version, p.Version)
		return
	}
}

func isServer(ctx context.Context, s *monitor.Server, id string) bool {
	ctx, stop := context.WithTimeout(ctx, endpointWait)
	defer stop()
	varz, err := s.Varz(ctx)
	return err == nil && varz.ID == id
}
