package monitor

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"storebench/internal/safejson"
)

// Watched is a server at two moments: what it did between them counts, not its totals
// since the start.
type Watched struct {
	Before *Look `json:"before"`
	After  *Look `json:"after"`
}

// Answered reports whether the server answered anything at either moment.
func (w Watched) Answered() bool { return w.Before.Answered() || w.After.Answered() }

// working is how many goroutines have to work on files, or wait for an I/O slot, for a
// server to be asked for its stacks once more: one look at them may come upon the moment of
// a periodic sync.
const working = 3

// Watch asks all servers at the same time, twice with an interval between, and waits for
// each answer for so long at most. Their stacks are in the first look, in the second only
// where the first shows much work on files, or a write to the log.
func Watch(ctx context.Context, servers []*Server, interval, wait time.Duration) []Watched {
	all := make([]Watched, len(servers))
	servers = Sharing(servers)
	each := func(do func(int, *Server)) {
		var asked sync.WaitGroup
		for i, s := range servers {
			asked.Go(func() { do(i, s) })
		}
		asked.Wait()
	}
	each(func(i int, s *Server) {
		all[i].Before = Take(ctx, s, wait)
		if all[i].Before.Answered() {
			all[i].Before.Stacks = stacksOf(ctx, s, wait)
		}
	})
	if len(servers) > 0 {
		pause(ctx, interval)
	}
	each(func(i int, s *Server) {
		var again *Stacks
		if first := all[i].Before.Stacks; first != nil {
			disk, _ := Sum(first.Disk)
			if slots, _ := Sum(first.Slots); disk+slots >= working || first.Logging() {
				again = stacksOf(ctx, s, wait)
			}
		}
		all[i].After = Take(ctx, s, wait)
		all[i].After.Stacks = again
	})
	each(func(i int, s *Server) { all[i].settle(ctx, s, interval/2, wait) })
	return all
}

// missing finds what /healthz says of a stream that is lost, and for a moment of one that is just made or deleted.
var missing = regexp.MustCompile(`could not be recovered|stream not found`)

// ofOne finds a complaint about one stream or consumer. After another, /healthz may not have looked at the streams.
var ofOne = regexp.MustCompile(`^JetStream (stream|consumer) `)

// settle asks a server again whose complaints may be of things that come and go. A stream is missing only if four more answers say so too.
// Of a server that was healthy, and has only consumers to blame now, one more answer that is all well takes the place of the second: 2.10
// blames each consumer that is just made or deleted.
func (w Watched) settle(ctx context.Context, s *Server, within, wait time.Duration) {
	again := func(times int, taken func(why []string) bool) {
		for range times {
			pause(ctx, within/time.Duration(times))
			ctx, stop := context.WithTimeout(ctx, wait)
			h, err := s.Healthz(ctx)
			stop()
			if err != nil {
				return
			}
			if taken(h.Reasons()) {
				w.After.Health = h
				return
			}
		}
	}
	switch why := w.After.Health.Reasons(); {
	case slices.ContainsFunc(why, missing.MatchString):
		again(4, func(why []string) bool {
			return !slices.ContainsFunc(why, func(text string) bool { return missing.MatchString(text) || !ofOne.MatchString(text) })
		})
	case why == nil, w.Before.Health == nil, w.Before.Health.Reasons() != nil:
	case !slices.ContainsFunc(why, func(text string) bool { return !strings.HasPrefix(text, "JetStream consumer ") }):
		again(1, func(why []string) bool { return why == nil })
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// Sharing are the same servers with memory for their answers: those that were named share it, and
// each that was found has a part of its own, of which it can take nothing from the others.
func Sharing(servers []*Server) []*Server {
	shared := safejson.NewMemory(mostKept)
	all := make([]*Server, len(servers))
	for i, s := range servers {
		one := *s
		if one.memory = shared; s.Found {
			one.memory = safejson.NewMemory(mostKept / int64(len(servers)))
		}
		all[i] = &one
	}
	return all
}

// stacksOf is nil where the server does not tell.
func stacksOf(ctx context.Context, s *Server, wait time.Duration) *Stacks {
	ctx, stop := context.WithTimeout(ctx, wait)
	defer stop()
	stacks, err := s.Stacksz(ctx)
	if err != nil {
		return nil
	}
	return stacks
}
