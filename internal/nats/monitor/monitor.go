// Package monitor asks nats-servers how they are: at the monitoring port over HTTP, or
// through the system account as the nats CLI does. What a server's version does not tell
// is absent from its answer, never zero. Nothing here changes a server, and no answer
// keeps credentials.
package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"storebench/internal/safejson"
)

// Server is one nats-server that can be asked. Its methods are safe for concurrent use,
// return when ctx ends, and give an error that names the server.
type Server struct {
	// Name is what a person knows it by: its address without password, or its name in
	// the cluster.
	Name string
	// Queued says that the server answers one question after another, as it does for the
	// system account: one that hangs keeps back all behind it, those of others too.
	Queued bool
	// Found says that nobody named it: anybody may have started what answers there.
	Found bool

	memory *safejson.Memory // for its answers; nil for as much as one may take
	ask    func(context.Context, question) (io.ReadCloser, error)
}

// question is an endpoint with its options, as HTTP takes them and as the system account
// does.
type question struct {
	endpoint string
	query    url.Values
	body     map[string]any
}

// ErrNoEndpoint is of a server that has nothing at an endpoint: its version is older than
// that, or JetStream is off.
var ErrNoEndpoint = errors.New("there is no such endpoint (404): is it the port that was meant?")

// maxAnswer bounds what is read of an answer. 1,000 groups take under 1 MB; the stacks of a
// server with 100,000 goroutines 100 MB.
const maxAnswer = 256 << 20

// mostKept bounds what answers are once they are read, in bytes. One look at a server takes some
// 55 MB for 10,000 replicated streams of three consumers, most of it for their 40,000 Raft groups.
const mostKept = 384 << 20

// get asks and decodes the answer, which is JSON.
func (s *Server) get(ctx context.Context, q question, into any) error {
	return s.read(ctx, q, func(answer io.Reader) error {
		memory := s.memory
		if memory == nil {
			memory = safejson.NewMemory(mostKept)
		}
		err := memory.Decode(answer, into)
		if tooMany := new(safejson.BudgetError); err == nil || ctx.Err() != nil || errors.As(err, &tooMany) {
			return err
		}
		return errNotMonitoring
	})
}

func (s *Server) read(ctx context.Context, q question, read func(io.Reader) error) error {
	answer, err := s.ask(ctx, q)
	if err == nil {
		defer answer.Close()
		err = read(io.LimitReader(answer, maxAnswer))
	}
	if ctx.Err() != nil { // whatever that made of the answer
		err = context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("ask %s for %s: %w", s.Name, q.endpoint, err)
	}
	return nil
}

// Varz is what the server says of itself. It takes the server's own lock and, from 2.11 on,
// JetStream's.
func (s *Server) Varz(ctx context.Context) (*Varz, error) {
	v := &Varz{}
	if err := s.get(ctx, question{endpoint: "varz"}, v); err != nil {
		return nil, err
	}
	if v.ID == "" {
		return nil, fmt.Errorf("ask %s for varz: %w", s.Name, errNotMonitoring)
	}
	return v, nil
}

// allAccounts and allSubs are how many a server is to tell of, which are 1,024 where nobody says.
const allAccounts, allSubs = "100000", "1000000"

// Jsz is JetStream with every stream and consumer on the server. It takes the lock of each
// store.
func (s *Server) Jsz(ctx context.Context) (*Jsz, error) {
	v := &Jsz{}
	err := s.get(ctx, question{
		"jsz",
		url.Values{"accounts": {"true"}, "streams": {"true"}, "consumers": {"true"}, "config": {"true"}, "raft": {"true"}, "limit": {allAccounts}},
		map[string]any{"accounts": true, "streams": true, "consumer": true, "config": true, "raft": true, "limit": json.Number(allAccounts)},
	}, v)
	if err == nil && v.Now.IsZero() { // any other JSON would be a server without streams
		err = fmt.Errorf("ask %s for jsz: %w", s.Name, errNotMonitoring)
	}
	return v, err
}

// Meta is the meta group as the server sees it; nil where it is in none.
func (s *Server) Meta(ctx context.Context) (*Meta, error) {
	var v Jsz
	err := s.get(ctx, question{endpoint: "jsz"}, &v)
	return v.Meta, err
}

// Raftz are the Raft groups of an account by name, an empty one is the system account with
// the meta group. It takes each group's lock, so how long it takes shows for how long that
// is held. Servers before 2.10.18 return ErrNoEndpoint, as do those without such a group.
func (s *Server) Raftz(ctx context.Context, account string) (map[string]Group, error) {
	q := question{endpoint: "raftz"}
	if account != "" {
		q.query, q.body = url.Values{"acc": {account}}, map[string]any{"account": account}
	}
	var all map[string]map[string]Group
	if err := s.get(ctx, q, &all); err != nil {
		return nil, err
	}
	var groups map[string]Group
	for _, of := range all { // mostly one
		groups = joined(groups, of)
	}
	return groups, nil
}

// joined adds more groups to some, and copies none where there were none.
func joined(groups, more map[string]Group) map[string]Group {
	if len(groups) == 0 {
		return more
	}
	maps.Copy(groups, more)
	return groups
}

// Healthz is what the server answers a probe of its health. Each answer that is not ok is
// a warning in the server's log. A server that had no CPU for the millisecond in which it looks at its listeners says
// that it is not ready, and names none (readyForConnections in server.go): it is asked once more.
func (s *Server) Healthz(ctx context.Context) (v *Health, err error) {
	for range 2 {
		v = &Health{}
		err = s.get(ctx, question{"healthz", url.Values{"details": {"true"}}, map[string]any{"details": true}}, v)
		if !slices.Contains(v.Reasons(), "failed to be ready for connections after 1ms: ") {
			break
		}
	}
	return v, err
}

// Ipqueuesz are the queues inside the server that hold something, by name.
func (s *Server) Ipqueuesz(ctx context.Context) (map[string]Queue, error) {
	var v map[string]Queue
	err := s.get(ctx, question{endpoint: "ipqueuesz"}, &v)
	return v, err
}

// Unloaded are the streams, as ACCOUNT > STREAM, for which a server of a cluster answers others, and which are not in its jsz.
// Those that need a newer server show in this alone (setupInfoSub in jetstream_cluster.go). No other subject is kept.
// One that is made at this moment looks the same. Each has the number of the client that answers for it: one that is made anew gets another.
func (s *Server) Unloaded(ctx context.Context, system string, j *Jsz) (map[string]uint64, error) {
	var v struct {
		Subs []struct {
			Subject string `json:"subject"`
			Client  uint64 `json:"cid"`
		} `json:"subscriptions_list"`
	}
	own := Server{Name: s.Name, ask: s.ask, memory: safejson.NewMemory(mostKept / 8)} // several for each Raft group, which are not kept
	err := own.get(ctx, question{
		"subsz", url.Values{"subs": {"true"}, "acc": {system}, "limit": {allSubs}},
		map[string]any{"subscriptions": true, "account": system, "limit": json.Number(allSubs)},
	}, &v)
	has, names := map[string]bool{}, map[string]uint64{}
	for _, a := range j.Accounts {
		for _, stream := range a.Streams {
			has[a.ID+"."+stream.Name] = true
		}
	}
	for _, sub := range v.Subs {
		if name, is := strings.CutPrefix(sub.Subject, "$JSC.SI."); is && !has[name] && !strings.ContainsAny(name, "*>") {
			names[strings.Replace(name, ".", " > ", 1)] = sub.Client
		}
	}
	return names, err
}

// Routez are the connections to the other servers of the cluster, several to each.
func (s *Server) Routez(ctx context.Context) (*Routez, error) {
	v := &Routez{}
	return v, s.get(ctx, question{endpoint: "routez"}, v)
}

// Connz asks for one client. It counts how long that takes; nothing is kept of the answer.
func (s *Server) Connz(ctx context.Context) error {
	return s.get(ctx, question{"connz", url.Values{"limit": {"1"}}, map[string]any{"limit": 1}}, &struct{}{})
}

// Stacksz is what every goroutine of the server does. It takes no lock, and so answers when
// nothing else does; but it stops the server for a moment: some milliseconds for each 1,000
// goroutines.
func (s *Server) Stacksz(ctx context.Context) (*Stacks, error) {
	var v *Stacks
	err := s.read(ctx, question{"stacksz", nil, map[string]any{"name": "goroutine", "debug": 2}}, func(answer io.Reader) (err error) {
		v, err = readStacks(answer)
		return err
	})
	return v, err
}
