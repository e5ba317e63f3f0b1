package monitor

import (
	"cmp"
	"context"
	"errors"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Look is what a server answered at one time. What it did not answer is nil, and Timings
// say why.
type Look struct {
	Server  string           `json:"server"` // as Server.Name
	At      time.Time        `json:"at"`
	Timings []Timing         `json:"timings"` // in the order in which the endpoints were asked
	Varz    *Varz            `json:"varz,omitempty"`
	Jsz     *Jsz             `json:"jsz,omitempty"`
	Groups  map[string]Group `json:"raftz,omitempty"` // of all accounts that were asked for
	Health  *Health          `json:"healthz,omitempty"`
	Queues  map[string]Queue `json:"ipqueuesz,omitempty"`
	Routes  *Routez          `json:"routez,omitempty"`
	Stacks  *Stacks          `json:"stacksz,omitempty"`
	// Unloaded is as Server.Unloaded has it.
	Unloaded map[string]uint64 `json:"unloaded,omitempty"`
}

// Timing is how an endpoint answered.
type Timing struct {
	Endpoint string        `json:"endpoint"` // "raftz" is that of the meta group, "raftz ACCOUNT" an account's
	Took     time.Duration `json:"took_ns"`  // from the connection until the answer, or until it was given up
	Hung     bool          `json:"hung,omitempty"`
	Error    string        `json:"error,omitempty"`
	// Behind names a hung endpoint for which this one was not asked.
	Behind string `json:"behind,omitempty"`
}

// mostAccounts is for how many accounts, those with the most streams, Raft groups are asked
// for.
const mostAccounts = 8

// Take asks a server for everything at once and waits for each answer for so long at most.
// Where its answers are queued it asks for one after the other, those that may hang last,
// and for nothing behind one that does. Stacks are not part of it: see Stacksz.
func Take(ctx context.Context, s *Server, wait time.Duration) *Look {
	l := &Look{Server: s.Name, At: time.Now()}
	t := &taking{server: s, look: l, wait: wait}
	t.ask(ctx, "routez", into(s.Routez, &l.Routes))
	t.ask(ctx, "ipqueuesz", into(s.Ipqueuesz, &l.Queues))
	t.ask(ctx, "connz", func(ctx context.Context) (func(), error) { return func() {}, s.Connz(ctx) })
	t.ask(ctx, "varz", into(s.Varz, &l.Varz))
	t.ask(ctx, "jsz", into(s.Jsz, &l.Jsz))
	t.ask(ctx, "raftz", t.groups(""))
	t.ask(ctx, "healthz", into(s.Healthz, &l.Health))
	t.all.Wait()
	for _, account := range accounts(l.Jsz) {
		t.ask(ctx, "raftz "+account, t.groups(account))
	}
	if v, j := l.Varz, l.Jsz; v != nil && v.System != "" && j != nil && j.Meta != nil && j.API.Level > 0 {
		t.ask(ctx, "subsz", into(func(ctx context.Context) (map[string]uint64, error) { return s.Unloaded(ctx, v.System, j) }, &l.Unloaded))
	}
	t.all.Wait()
	return l
}

// taking is a look under way.
type taking struct {
	server *Server
	wait   time.Duration
	all    sync.WaitGroup
	mu     sync.Mutex
	look   *Look
}

// asking asks an endpoint and returns how its answer is kept.
type asking func(context.Context) (keep func(), err error)

func into[T any](ask func(context.Context) (T, error), to *T) asking {
	return func(ctx context.Context) (func(), error) {
		v, err := ask(ctx)
		return func() { *to = v }, err
	}
}

func (t *taking) groups(account string) asking {
	return func(ctx context.Context) (func(), error) {
		groups, err := t.server.Raftz(ctx, account)
		return func() { t.look.Groups = joined(t.look.Groups, groups) }, err
	}
}

// ask asks an endpoint, beside the others where the server answers them at once.
func (t *taking) ask(ctx context.Context, endpoint string, ask asking) {
	t.mu.Lock()
	defer t.mu.Unlock()
	timing := Timing{Endpoint: endpoint}
	hung := slices.IndexFunc(t.look.Timings, func(o Timing) bool { return o.Hung })
	if t.server.Queued && hung >= 0 {
		timing.Behind = t.look.Timings[hung].Endpoint
	}
	t.look.Timings = append(t.look.Timings, timing)
	if timing.Behind != "" {
		return
	}
	place := len(t.look.Timings) - 1
	t.all.Go(func() { t.await(ctx, place, ask) })
	if t.server.Queued {
		t.mu.Unlock()
		t.all.Wait()
		t.mu.Lock()
	}
}

// await waits for an answer and keeps it, or says why there is none.
func (t *taking) await(ctx context.Context, place int, ask asking) {
	ctx, cancel := context.WithTimeout(ctx, t.wait)
	defer cancel()
	begin := time.Now()
	var connecting atomic.Int64 // which is the network's doing
	keep, err := ask(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connecting.Store(int64(time.Since(begin))) }}))
	t.mu.Lock()
	defer t.mu.Unlock()
	timing := &t.look.Timings[place]
	timing.Took = time.Since(begin)
	if err == nil {
		timing.Took -= time.Duration(connecting.Load())
		keep()
		return
	}
	timing.Hung, timing.Error = errors.Is(err, context.DeadlineExceeded), err.Error()
}

// accounts are those whose Raft groups are asked for.
func accounts(j *Jsz) (ids []string) {
	if j == nil {
		return nil
	}
	most := slices.SortedStableFunc(slices.Values(j.Accounts), func(a, b Account) int { return cmp.Compare(len(b.Streams), len(a.Streams)) })
	for _, a := range most[:min(len(most), mostAccounts)] {
		if len(a.Streams) > 0 {
			ids = append(ids, cmp.Or(a.ID, a.Name))
		}
	}
	return ids
}

// Timing is that of an endpoint; it has no name where that was not asked.
func (l *Look) Timing(endpoint string) Timing {
	for _, t := range l.Timings {
		if t.Endpoint == endpoint {
			return t
		}
	}
	return Timing{}
}

// Answered reports whether the server answered anything. An answer of health may be that of something before
// the server.
func (l *Look) Answered() bool {
	return slices.ContainsFunc(l.Timings, func(t Timing) bool { return t.Error == "" && t.Behind == "" && t.Endpoint != "healthz" })
}
