package monitor

import (
	"cmp"
	"context"
	"errors"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Snapshot holds a server's responses at one time. A field is nil if its request failed; see Timings.
type Snapshot struct {
	Server  string           `json:"server"` // Server.Name
	At      time.Time        `json:"at"`
	Timings []Timing         `json:"timings"` // in request order
	Varz    *Varz            `json:"varz,omitempty"`
	Jsz     *Jsz             `json:"jsz,omitempty"`
	Groups  map[string]Group `json:"raftz,omitempty"` // the meta group and those of the largest accounts
	Health  *Health          `json:"healthz,omitempty"`
	Queues  map[string]Queue `json:"ipqueuesz,omitempty"`
	Routes  *Routez          `json:"routez,omitempty"`
}

// Timing is the outcome of one request.
type Timing struct {
	Endpoint string        `json:"endpoint"`       // "raftz" for the meta group, "raftz ACCOUNT" for an account
	Took     time.Duration `json:"took_ns"`        // excludes connection setup if the request succeeded
	Hung     bool          `json:"hung,omitempty"` // the request timed out
	Error    string        `json:"error,omitempty"`
}

// maxRaftzAccounts limits the accounts whose Raft groups a snapshot includes.
const maxRaftzAccounts = 8

// TakeSnapshot queries all endpoints concurrently, each with the given timeout.
func TakeSnapshot(ctx context.Context, s *Server, timeout time.Duration) *Snapshot {
	snap := &Snapshot{Server: s.Name, At: time.Now()}
	b := &batch{server: s, snapshot: snap, timeout: timeout}
	b.start(ctx, "routez", assign(s.Routez, &snap.Routes))
	b.start(ctx, "ipqueuesz", assign(s.Ipqueuesz, &snap.Queues))
	b.start(ctx, "connz", func(ctx context.Context) (func(), error) { // only its latency is used
		return func() {}, s.get(ctx, request{endpoint: "connz", query: url.Values{"limit": {"1"}}}, &struct{}{})
	})
	b.start(ctx, "varz", assign(s.Varz, &snap.Varz))
	b.start(ctx, "jsz", assign(s.Jsz, &snap.Jsz))
	b.start(ctx, "raftz", b.raftz(""))
	b.start(ctx, "healthz", assign(s.Healthz, &snap.Health))
	b.wg.Wait()
	for _, account := range largestAccounts(snap.Jsz) {
		b.start(ctx, "raftz "+account, b.raftz(account))
	}
	b.wg.Wait()
	return snap
}

// batch is the set of requests of one snapshot.
type batch struct {
	server   *Server
	timeout  time.Duration
	wg       sync.WaitGroup
	mu       sync.Mutex // guards snapshot
	snapshot *Snapshot
}

// fetcher sends a request and returns a function that stores the response in the snapshot.
type fetcher func(context.Context) (store func(), err error)

// assign returns a fetcher that stores the result of get in field.
func assign[T any](get func(context.Context) (T, error), field *T) fetcher {
	return func(ctx context.Context) (func(), error) {
		v, err := get(ctx)
		return func() { *field = v }, err
	}
}

// raftz returns a fetcher that adds the Raft groups of account to the snapshot.
func (b *batch) raftz(account string) fetcher {
	return func(ctx context.Context) (func(), error) {
		groups, err := b.server.Raftz(ctx, account)
		return func() { b.snapshot.Groups = mergeGroups(b.snapshot.Groups, groups) }, err
	}
}

// start runs f in the background.
func (b *batch) start(ctx context.Context, endpoint string, f fetcher) {
	b.mu.Lock()
	index := len(b.snapshot.Timings)
	b.snapshot.Timings = append(b.snapshot.Timings, Timing{Endpoint: endpoint})
	b.mu.Unlock()
	b.wg.Go(func() { b.run(ctx, index, f) })
}

// run calls f and records the outcome in Timings[index].
func (b *batch) run(ctx context.Context, index int, f fetcher) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	start := time.Now()
	var setup atomic.Int64
	store, err := f(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { setup.Store(int64(time.Since(start))) }}))
	b.mu.Lock()
	defer b.mu.Unlock()
	timing := &b.snapshot.Timings[index]
	timing.Took = time.Since(start)
	if err != nil {
		timing.Hung = errors.Is(err, context.DeadlineExceeded)
		timing.Error = errors.Unwrap(err).Error() // a *RequestError
		return
	}
	timing.Took -= time.Duration(setup.Load())
	store()
}

// largestAccounts returns the IDs of the accounts with the most streams.
func largestAccounts(j *Jsz) (ids []string) {
	if j == nil {
		return nil
	}
	sorted := slices.SortedStableFunc(slices.Values(j.Accounts), func(a, b Account) int { return cmp.Compare(len(b.Streams), len(a.Streams)) })
	for _, a := range sorted[:min(len(sorted), maxRaftzAccounts)] {
		if len(a.Streams) > 0 {
			ids = append(ids, cmp.Or(a.ID, a.Name))
		}
	}
	return ids
}

// Timing returns the outcome of the request to endpoint, or the zero value if there was none.
func (s *Snapshot) Timing(endpoint string) Timing {
	for _, t := range s.Timings {
		if t.Endpoint == endpoint {
			return t
		}
	}
	return Timing{}
}

// Responded reports whether any request succeeded. It ignores healthz, whose response may come from a proxy.
func (s *Snapshot) Responded() bool {
	return slices.ContainsFunc(s.Timings, func(t Timing) bool { return t.Error == "" && t.Endpoint != "healthz" })
}
