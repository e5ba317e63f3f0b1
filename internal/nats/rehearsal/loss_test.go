package rehearsal

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
)

// TestLosses: what a start does not have is a loss, unless a limit, a consumer, a client or the
// time has removed it.
func TestLosses(t *testing.T) {
	now := time.Now()
	// stream has 1,000 messages, one a second, and its server was stopped an hour ago.
	stream := func(change func(*storedir.Stream)) storedir.Stream {
		s := storedir.Stream{Account: "$G", Name: "ORDERS", Config: &storedir.Config{Retention: "limits"}, Consumers: []storedir.Consumer{{Name: "C"}}, Log: storedir.Log{State: &storedir.State{
			Known: true, Intact: true, Written: now.Add(-time.Hour), Msgs: 1000, First: 1, Last: 1000, FirstTime: now.Add(-time.Hour - 1000*time.Second), LastTime: now.Add(-time.Hour),
		}}}
		change(&s)
		return s
	}
	// start has so many messages, the last ones.
	start := func(kind Kind, messages uint64, change func(*Start, *Stream)) Start {
		s := Start{Kind: kind, At: now, Streams: map[string]Stream{}}
		restored := Stream{StreamState: monitor.StreamState{Messages: messages, First: 1001 - messages, Last: 1000, FirstTime: now.Add(-time.Hour - time.Duration(messages)*time.Second), LastTime: now.Add(-time.Hour)}, Consumers: []string{"C"}}
		if change(&s, &restored); restored.Last > 0 {
			s.Streams[orders] = restored
		}
		return s
	}
	same := func(*Start, *Stream) {}
	whole := start(Next, 1000, same)
	gone := func(_ *Start, s *Stream) { s.Last = 0 }
	read := func(n uint64) func(*Start, *Stream) {
		return func(_ *Start, s *Stream) { s.Read, s.Consumers = &n, nil }
	}
	later := func(s *Start, _ *Stream) { s.At = now.Add(10 * time.Second) }
	tests := []struct {
		name   string
		files  func(*storedir.Stream)
		starts []Start
		busy   bool
		want   []Loss
	}{
		{"all there", func(*storedir.Stream) {}, []Start{whole, start(Crashed, 1000, same), start(Again, 1000, read(1000))}, false, nil},
		{"fewer than the files say", func(*storedir.Stream) {}, []Start{start(Next, 900, same), start(Crashed, 900, same)}, false, []Loss{{orders, Next, Messages, 1000, 900}}},
		{"fewer once all blocks are read", func(*storedir.Stream) {}, []Start{whole, start(Crashed, 900, same)}, false, []Loss{{orders, Crashed, Messages, 1000, 900}}},
		{"not restored, told once", func(*storedir.Stream) {}, []Start{start(Next, 0, gone), start(Crashed, 0, gone)}, false, []Loss{{orders, Next, Gone, 0, 0}}},
		{"deleted", func(*storedir.Stream) {}, []Start{start(Next, 0, func(start *Start, s *Stream) { s.Last, start.Deleted = 0, []string{orders} })}, false, []Loss{{orders, Next, Deleted, 0, 0}}},
		{"consumer not restored", func(*storedir.Stream) {}, []Start{start(Next, 1000, func(_ *Start, s *Stream) { s.Consumers = nil })}, false, []Loss{{orders, Next, Consumers, 1, 0}}},
		{"unreadable", func(*storedir.Stream) {}, []Start{whole, start(Crashed, 1000, same), start(Again, 1000, read(999))}, false, []Loss{{orders, Again, Unreadable, 1000, 999}}},
		{"lost on the way to another version and back", func(*storedir.Stream) {}, []Start{whole, start(Other, 1000, same), start(Back, 0, gone)}, false, []Loss{{orders, Back, Gone, 0, 0}}},
		{"a server that does not start says nothing of streams", func(*storedir.Stream) {}, []Start{{Kind: Next, Failed: "panic"}, start(Crashed, 900, same)}, false, []Loss{{orders, Crashed, Messages, 1000, 900}}},

		{"old messages expired since", func(s *storedir.Stream) { s.Config.MaxAge = time.Hour + 900*time.Second }, []Start{start(Next, 900, same)}, false, nil},
		{"no message is old enough", func(s *storedir.Stream) { s.Config.MaxAge = 24 * time.Hour }, []Start{start(Next, 900, same)}, false, []Loss{{orders, Next, Messages, 1000, 900}}},
		{"some expire between two starts", func(s *storedir.Stream) { s.Config.MaxAge = time.Hour + 1000*time.Second }, []Start{whole, start(Crashed, 990, later)}, false, nil},
		{"more are gone than can expire in that time", func(s *storedir.Stream) { s.Config.MaxAge = time.Hour + 1000*time.Second }, []Start{whole, start(Crashed, 500, later)}, false, []Loss{{orders, Crashed, Messages, 1000, 500}}},
		{"messages with a time of their own", func(s *storedir.Stream) { s.Log.Expiries = &storedir.Index{Count: 100, Next: now.Add(-time.Minute)} }, []Start{start(Next, 900, same)}, false, nil},
		{"acknowledged by every consumer", func(s *storedir.Stream) { s.Config.Retention = "interest" }, []Start{start(Next, 900, same)}, false, nil},
		{"killed, and a limit dropped some since", func(s *storedir.Stream) { s.Log.State.Outdated, s.Config.MaxMsgs = "behind", 900 }, []Start{start(Next, 900, same)}, false, nil},
		{"killed, and nothing drops any", func(s *storedir.Stream) { s.Log.State.Outdated = "behind" }, []Start{start(Next, 900, same)}, false, []Loss{{orders, Next, Fewer, 1000, 900}}},
		{"killed, and its last block is gone", func(s *storedir.Stream) { s.Log.State.Lost, s.Config.MaxMsgs = 1, 1000 }, []Start{start(Next, 900, same)}, false, []Loss{{orders, Next, Messages, 1000, 900}}},
		{"consumers of a live queue go on", func(s *storedir.Stream) { s.Config.Retention = "workqueue" }, []Start{whole, start(Crashed, 900, same)}, true, nil},
		{"the files tell nothing", func(s *storedir.Stream) { s.Log.State, s.Config = nil, nil }, []Start{start(Next, 900, same), start(Crashed, 500, same)}, false, []Loss{{orders, Crashed, Messages, 900, 500}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := &Report{Starts: test.starts}
			if test.busy {
				r.Changed = []string{orders}
			}
			got := losses(&storedir.Store{Streams: []storedir.Stream{stream(test.files)}}, r)
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// A live stream that no start restores makes the rehearsal incomplete. It is not a loss.
func TestUnreadLiveStream(t *testing.T) {
	r := &Report{Starts: []Start{{Kind: Next}, {Kind: Crashed}}, Changed: []string{orders}}
	got := losses(&storedir.Store{Streams: []storedir.Stream{{Account: "$G", Name: "ORDERS"}}}, r)
	if got != nil || !strings.Contains(r.Stopped, orders) {
		t.Errorf("losses %v and stop reason %q, want no loss and a reason that names the stream", got, r.Stopped)
	}
}

// orders is the stream of every store here.
const orders = "$G > ORDERS"
