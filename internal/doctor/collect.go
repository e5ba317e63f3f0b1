package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/checkup"
	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/servers"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
	"storebench/profiles"
	"storebench/results/measure"
)

// Bounds of a look, for which an engineer waits.
const (
	endpointWait = 4 * time.Second  // for an answer of one endpoint
	findWait     = 3 * time.Second  // for the servers that the system account knows
	storeWait    = 30 * time.Second // for a store that is large, or slow
)

// collector is a look under way.
type collector struct {
	*Options
	seen      *checkup.Seen
	processes []host.Server // nats-servers on this machine
	paths     []paths       // of each
	found     []string      // their logs
	dir       string        // the store to be read, as this process reaches it
	root      string        // what of that a server does not see

	stores map[int]*host.Store // by the process; complete when all parts have ended
	late   []func() error      // ends of the parts that were not waited for
}

// Collect looks at all that was asked for, or at the servers of this machine. What fails is
// named in the answer; it is an error when nothing is left.
func (f *Options) Collect(ctx context.Context) (*checkup.Seen, error) {
	l := collector{Options: f, seen: &checkup.Seen{At: time.Now().UTC()}, stores: map[int]*host.Store{}}
	asked, err := l.servers(ctx)
	if err != nil {
		return nil, err
	}
	parts := []func(*collector) error{
		l.machine(ctx),
		func(l *collector) error { return l.read(ctx, len(asked) > 0) },
		func(l *collector) error { return l.watch(ctx, asked) },
		func(l *collector) error { return l.inspect(ctx) },
		func(l *collector) error { return l.settings(ctx) },
	}
	if !f.named() || f.storeAlone() {
		asked = l.local()
	}
	past := len(asked) > 0 && len(asked) == len(f.archived) // an archive does not change
	if past {
		f.Interval = 0
	}
	for _, do := range parts {
		if err := l.begin(do); err != nil {
			return nil, err
		}
	}
	for _, end := range l.late {
		if err := end(); err != nil {
			return nil, err
		}
	}
	l.seen.SetStores(l.stores)
	if past && len(l.seen.Servers) > 0 && l.seen.Servers[0].After.Varz != nil {
		l.seen.At = l.seen.Servers[0].After.Varz.Now
	}
	if f.Probe > 0 {
		l.flush(ctx)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return l.seen, l.empty()
}

// begin does a part of the look, and returns when it is done, so that no part is a load that
// the next one sees. Once something has given no answer for a while it does not wait: an
// engineer who waits for a volume that hangs gets the other parts meanwhile.
func (l *collector) begin(do func(*collector) error) error {
	part := *l
	part.seen = &checkup.Seen{At: l.seen.At}
	ended := make(chan error, 1)
	go func() { ended <- do(&part) }()
	join := func(err error) error {
		l.seen.Add(part.seen)
		return err
	}
	select {
	case err := <-ended:
		return join(err)
	case <-l.Waiting:
		l.late = append(l.late, func() error { return join(<-ended) })
		return nil
	}
}

// read reads the logs that are named, or the last day of those that were found, of which none
// need have a line.
func (l *collector) read(ctx context.Context, besideServers bool) error {
	lines := &logs.Lines{Discreet: true, Whole: besideServers || len(l.Logs) == 0}
	if len(l.Logs) > 0 {
		silent := false
		files := logFiles{names: l.Logs, stdin: os.Stdin, hung: func(err error) {
			silent = true
			l.miss("a log", err, true)
		}}
		err := files.read(ctx, lines)
		if err == nil && !silent {
			err = recognised(lines, l.Logs)
		}
		if cmderr.IsUsage(err) || errors.Is(err, cmderr.ErrInterrupted) {
			return err
		}
		if err != nil {
			l.miss("a log", err, true)
		}
	} else {
		lines.Since = l.seen.At.Add(-24 * time.Hour)
		l.readFound(ctx, lines)
	}
	if ours, _ := lines.Recognised(); ours > 0 {
		l.seen.Logs = lines.Diagnose()
	}
	return nil
}

// empty is the error of a look that found nothing.
func (l *collector) empty() error {
	hangs := func(m checkup.Missed) bool { return m.Hangs }
	if s := l.seen; slices.ContainsFunc(s.Missed, hangs) || len(s.Servers) > 0 || s.Logs != nil || s.Store != nil || s.Flushes != nil || s.Facts != nil || s.Configured != nil {
		return nil
	}
	var why []string
	for _, m := range l.seen.Missed {
		why = append(why, m.What+": "+m.Why)
	}
	if why == nil {
		return cmderr.Usagef("there is nothing to look at: name servers with --monitor, --context or --server, or --log, or --store")
	}
	if !l.named() {
		why = append(why, "or name servers with --monitor, --context or --server")
	}
	return errors.New("nothing could be looked at: " + strings.Join(why, "; "))
}

// miss keeps what could not be looked at; named says that somebody asked for it.
func (l *collector) miss(what string, err error, named bool) {
	as := func(text string) string { return strings.ReplaceAll(text, l.root+"/", "/") } // a server sees it
	why := cmderr.Message(err)
	if name, rest, has := strings.Cut(why, ": "); has && strings.HasSuffix(what, " "+name) { // it is said once
		why = rest
	}
	l.seen.Missed = append(l.seen.Missed, checkup.Missed{What: as(what), Why: as(why), Named: named, Hangs: errors.Is(err, worker.ErrTimeout)})
}

// servers are those to be asked.
func (l *collector) servers(ctx context.Context) (asked []*monitor.Server, err error) {
	asked = l.archived
	for _, address := range l.Monitors {
		s, err := monitor.At(address)
		if err != nil {
			return nil, cmderr.Usagef("--monitor: %w", err)
		}
		asked = append(asked, s)
	}
	if l.Server == "" && l.Context == "" {
		return asked, nil
	}
	system, err := monitor.Connect(monitor.Login{Context: l.Context, URL: l.Server, Creds: l.Creds})
	if err != nil {
		l.miss("the servers of the system account", err, true)
		return asked, nil
	}
	context.AfterFunc(ctx, system.Close)
	ctx, stop := context.WithTimeout(ctx, findWait)
	defer stop()
	all, err := system.Servers(ctx)
	if err != nil {
		l.miss("the servers of the system account", err, true)
	}
	return append(asked, all...), nil
}

// watch asks all servers, and names those that gave no answer.
func (l *collector) watch(ctx context.Context, asked []*monitor.Server) error {
	samplers := make([]*measure.ContextSampler, len(l.processes))
	for i, p := range l.processes {
		samplers[i] = measure.StartContext([]string{deviceBelow(p)}, p.PID)
	}
	answers := monitor.Watch(ctx, asked, l.Interval, endpointWait)
	around := make([]measure.Context, len(samplers))
	for i, s := range samplers {
		all := s.Stop()
		around[i] = measure.Context{Device: all.Device, Pressure: all.Pressure, CPU: all.CPU}
	}
	someAnswer := slices.ContainsFunc(answers, func(w monitor.Watched) bool { return w.Answered() })
	for i, answer := range answers {
		w := servers.Watched{Watched: answer}
		if !w.Answered() {
			first := w.After.Timings[0]
			why := strings.TrimPrefix(first.Error, fmt.Sprintf("ask %s for %s: ", asked[i].Name, first.Endpoint))
			if first.Hung {
				why = fmt.Sprintf("no answer within %v", endpointWait)
			}
			if asked[i].Queued && why == monitor.ErrNoEndpoint.Error() {
				why = "nobody answers for it in the system account: it has ended, or its routes are cut"
			}
			sign := first.Hung && (someAnswer || asked[i].Found) // of the server, not of the way to it
			l.miss(asked[i].Name, errors.New(why), !sign)
			if !sign {
				continue
			}
		}
		l.refused(w)
		if at := w.Among(l.processes); at >= 0 {
			w.Process, w.Around = &l.processes[at], &around[at]
		}
		l.seen.Servers = append(l.seen.Servers, w)
	}
	return nil
}

// refused names what a server that answers did not tell of its health, its streams and its groups: a
// proxy may let only some requests through. Only /raftz is missing by itself: before 2.10.18, and without groups.
func (l *collector) refused(w servers.Watched) {
	if w.Before.Answered() && !w.After.Answered() && !w.After.Timings[0].Hung {
		l.miss(w.Name(), errors.New("it answered the first look and is gone in the second: it has ended, or restarts"), true)
		return
	}
	for _, look := range []*monitor.Look{w.After, w.Before} {
		missed := len(l.seen.Missed)
		for _, t := range look.Timings {
			endpoint, _, _ := strings.Cut(t.Endpoint, " ") // before an account
			needed := slices.Contains([]string{"varz", "jsz", "healthz", "subsz"}, endpoint) || endpoint == "raftz" && !strings.Contains(t.Error, monitor.ErrNoEndpoint.Error())
			if needed && t.Error != "" && !t.Hung {
				_, why, _ := strings.Cut(t.Error, " for "+endpoint+": ")
				l.miss("/"+t.Endpoint+" of "+w.Name()+page.If(look == w.Before, " in the first look"), errors.New(cmp.Or(why, t.Error)), true)
			}
		}
		if len(l.seen.Missed) > missed {
			return
		}
	}
}

// inspect reads the store, for no longer than an engineer waits.
func (l *collector) inspect(ctx context.Context) error {
	if l.dir == "" || l.volume {
		return nil
	}
	large := fmt.Errorf("it was not read within %v: it is large, or its volume is slow; storebench inspect takes its time", storeWait)
	within, stop := context.WithTimeoutCause(ctx, storeWait, large)
	defer stop()
	task := StoreTask{Dir: l.dir, Servers: l.processes}
	store, err := task.Inspect(within, func(string, ...any) {})
	if err != nil {
		l.miss("the store "+l.dir, err, l.Store != "")
		return nil
	}
	store.Store.Dir = strings.TrimPrefix(store.Store.Dir, l.root)
	l.seen.Store = store
	return nil
}

// flush has small writes flushed beside the store, at a low rate; the engine stops them
// when that hurts.
func (l *collector) flush(ctx context.Context) {
	profile, err := profiles.Load("quick")
	if err == nil {
		profile.Resolve(false)
		req := engine.Request{Dir: l.Store, Tool: l.Tool, Host: sysinfo.Host(), Seed: 1, Reserve: runner.Reserve{Fraction: 0.05}}
		req.Profile, req.Only, req.Budget, req.AllowLive, req.CPUs = profile, []string{"fsync"}, l.Probe, true, runtime.NumCPU()
		l.seen.Flushes, err = engine.Run(ctx, req)
	}
	if err != nil {
		l.miss("flushes beside the store", err, true)
		return
	}
	l.seen.Flushes.Volume.Path = l.Store // by the name that the rest of the checkup uses
}
