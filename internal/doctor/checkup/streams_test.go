package checkup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/doctor/servers"
	"storebench/internal/nats/monitor"
	"storebench/results"
)

// answers changes what a server says in a look, 0 or 1, and of its stream S.
type answers func(server string, look uint64, l *monitor.Look, s *monitor.Stream)

// threeServers are n0, which leads everything, n1 and n2, with a stream of 100 messages; the first ones are asked.
func threeServers(asked int, change answers) *Seen {
	seen, names := &Seen{At: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}, []string{"n0", "n1", "n2"}
	for _, name := range names[:asked] {
		var looks [2]*monitor.Look
		for i := range looks {
			at := seen.At.Add(time.Duration(i) * 5 * time.Second)
			l := &monitor.Look{
				At: at, Timings: []monitor.Timing{{Endpoint: "varz"}}, Varz: &monitor.Varz{ID: name, Name: name}, Health: &monitor.Health{Status: "ok"},
				Routes: &monitor.Routez{}, Jsz: &monitor.Jsz{Now: at, Meta: &monitor.Meta{Leader: "n0", Size: 3}},
			}
			l.Varz.Cluster.Name = "C"
			s := monitor.Stream{Name: "S", Cluster: &monitor.Cluster{Leader: "n0"}, Config: &monitor.StreamConfig{Replicas: 3, Storage: "file"}, State: monitor.StreamState{Messages: 100, First: 1, Last: 100}}
			for _, other := range names {
				if other != name {
					l.Routes.Routes = append(l.Routes.Routes, monitor.Route{Remote: other})
					s.Cluster.Replicas = append(s.Cluster.Replicas, monitor.Replica{Name: other, Current: true})
				}
			}
			l.Jsz.Accounts = []monitor.Account{{Name: "A", Streams: []monitor.Stream{s}}}
			change(name, uint64(i), l, &l.Jsz.Accounts[0].Streams[0])
			looks[i] = l
		}
		seen.Servers = append(seen.Servers, servers.Watched{Watched: monitor.Watched{Before: looks[0], After: looks[1]}})
	}
	return seen
}

// says has a server, or all, tell this of the stream in both looks.
func says(who, text string) answers {
	return func(server string, _ uint64, _ *monitor.Look, s *monitor.Stream) {
		if who == "" || who == server {
			if err := json.Unmarshal([]byte(text), s); err != nil {
				panic(err)
			}
		}
	}
}

// TestStreams: what /healthz does not know of streams is found, and what only looks like it is not.
func TestStreams(t *testing.T) {
	lost := func(n int, leader string) answers { // the last servers
		return func(_ string, _ uint64, l *monitor.Look, s *monitor.Stream) {
			l.Routes.Routes, s.Cluster.Leader = l.Routes.Routes[:2-n], leader
			for i := range n {
				s.Cluster.Replicas[1-i].Current = false
			}
		}
	}
	cutOff := func(server string, _ uint64, l *monitor.Look, s *monitor.Stream) {
		if server == "n2" {
			l.Routes.Routes, s.State.Messages, s.State.Last = l.Routes.Routes[1:], 60, 60
		}
	}
	busy := func(lacks uint64) answers { // each answers at another moment
		return func(server string, look uint64, _ *monitor.Look, s *monitor.Stream) {
			s.State.Last += 50*look + uint64('2'-server[1])
			if s.State.Messages = s.State.Last; server == "n2" {
				s.State.Messages -= lacks
			}
		}
	}
	filled := func(lacks, acked uint64) answers { // n2 is empty in the first look; acked between the looks
		return func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			busy(lacks)(server, look, l, s)
			if s.State.Messages -= acked * look; server == "n2" && look == 0 {
				s.State = monitor.StreamState{}
			}
		}
	}
	moves := func(retention string, by, older, first, gap uint64) answers { // n2 keeps older ones, lacks the first, or has a gap
		return func(server string, look uint64, _ *monitor.Look, s *monitor.Stream) {
			at := 1000 + by*look + uint64(server[1]-'0')
			if s.Config.Retention, s.State = retention, (monitor.StreamState{Messages: 500, First: at + 1, Last: at + 500}); server == "n2" {
				s.State.First, s.State.Messages = s.State.First+first-older, 500+older-first-gap
			}
		}
	}
	states := func(of ...monitor.StreamState) answers { // of the others in both looks, then of n2
		return func(server string, look uint64, _ *monitor.Look, s *monitor.Stream) {
			if server == "n2" {
				look += 2
			}
			s.Config.Retention, s.State = "limits", of[look]
		}
	}
	has := func(n, first, last uint64) monitor.StreamState {
		return monitor.StreamState{Messages: n, First: first, Last: last}
	}
	drains := func(slow string) answers { // n2 is late with acknowledgements, in this group
		return func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			done := 40 + 10*look
			if server == "n2" {
				done -= 30
			}
			s.Group, s.State, s.Consumers = "S", has(100-done, done+1, 100), []monitor.Consumer{{Name: "C", Cluster: &monitor.Cluster{Group: "C"}}}
			l.Groups = map[string]monitor.Group{slow: {Leader: "n0", Applied: done, Committed: done, PIndex: done}}
		}
	}
	expired := func(age time.Duration) answers {
		return func(server string, _ uint64, l *monitor.Look, s *monitor.Stream) {
			if s.Config.MaxAge, s.State.FirstTime = time.Hour, l.At.Add(-age); server == "n2" {
				s.State.First, s.State.Messages = 11, 90
			}
		}
	}
	off := func(health monitor.Health) answers {
		return func(server string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			if server == "n2" {
				l.Jsz, l.Health = &monitor.Jsz{Disabled: true}, &health
			}
		}
	}
	catchingUp := func(group string) answers {
		return func(server string, _ uint64, l *monitor.Look, s *monitor.Stream) {
			if server == "n2" {
				s.Group, s.State.Messages, l.Groups = "G", 60, map[string]monitor.Group{"G": {}, group: {CatchingUp: true}}
			}
		}
	}
	mirror := func(messages, last uint64) answers {
		return func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			a := &l.Jsz.Accounts[0]
			a.Streams = append(a.Streams, monitor.Stream{Name: "M", Mirror: &monitor.Origin{Name: "S"}, State: monitor.StreamState{Messages: messages, Last: last}})
		}
	}
	consumer := func(of func(server string, look uint64) monitor.Position) answers {
		return func(server string, look uint64, _ *monitor.Look, s *monitor.Stream) {
			s.Consumers = []monitor.Consumer{{Name: "SECRET", Cluster: &monitor.Cluster{Leader: "n0"}, Delivered: of(server, look)}}
		}
	}
	lags := func(step uint64) answers { // on n2
		return consumer(func(server string, look uint64) monitor.Position {
			at := map[string]uint64{"n0": 50, "n1": 50, "n2": 45}[server] + step*look
			return monitor.Position{Count: at, Last: at}
		})
	}
	pending := func(again, deliveries int) answers {
		return says("n0", fmt.Sprintf(`{"consumer_detail":[{"config":{"max_ack_pending":10},"delivered":{"consumer_seq":%d,"stream_seq":10},
			"num_ack_pending":10,"num_redelivered":%d,"num_pending":90}]}`, deliveries, again))
	}
	givesUp := func(more int) answers { // deliveries between the looks
		return func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			pending(10, 40+more*int(look))(server, look, l, s)
			for i := range s.Consumers {
				s.Consumers[i].Config.MaxDeliver = 3
			}
		}
	}
	consumers := func(durable string) answers {
		return func(server string, _ uint64, _ *monitor.Look, s *monitor.Stream) { // one on each
			s.Config.MaxConsumers, s.Consumers = 3, []monitor.Consumer{{Name: server}}
			s.Consumers[0].Config.Durable = durable != ""
		}
	}
	behind := func(config, consumer string) answers {
		return says("", fmt.Sprintf(`{"config":{"max_msgs":50,"retention":"limits"%s},"state":{"messages":50,"first_seq":51},
			"consumer_detail":[{"cluster":{"leader":"n0"},"config":{"durable_name":"SECRET"%s},"delivered":{"consumer_seq":5,"stream_seq":5},"num_pending":50}]}`, config, consumer))
	}
	ephemerals := func(each, most int) answers { // on each server; its default is 9
		return func(server string, _ uint64, l *monitor.Look, s *monitor.Stream) {
			l.Jsz.Limits.Consumers, s.Config.MaxConsumers = 9, most
			for i := range each {
				s.Consumers = append(s.Consumers, monitor.Consumer{Name: fmt.Sprint(server, i)})
			}
		}
	}
	source := func(younger time.Duration, more string) answers { // than the last message of the copy
		return func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			s.Created = time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
			all := monitor.Stream{Name: "ALL", State: monitor.StreamState{Messages: 500, Last: 500, LastTime: s.Created.Add(-younger)}}
			says("", `{"sources":[{"name":"S"}],"config":{"sources":[{"name":"S"`+more+`}]}}`)(server, look, l, &all)
			l.Jsz.Accounts[0].Streams = append(l.Jsz.Accounts[0].Streams, all)
		}
	}
	account := func(used uint64, maxBytes int64) answers {
		return func(_ string, _ uint64, l *monitor.Look, s *monitor.Stream) {
			l.Jsz.Accounts[0].Store, l.Jsz.Accounts[0].MaxStore, s.Config.MaxBytes = used, 1000, maxBytes
		}
	}
	unheard := func(since uint64) answers { // n2 has no replica, and n0 leads since a look
		return func(_ string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Jsz.Accounts, l.Routes.Routes, l.Jsz.Meta.Replicas = nil, l.Routes.Routes[:1], []monitor.Replica{{Name: "n2"}}
			if look < since {
				l.Jsz.Meta.Leader = "n1"
			}
		}
	}
	renamed := func(members int, up time.Duration) answers { // of n2, an hour after "old" fell silent
		return func(server string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Jsz.Accounts, l.Jsz.Meta.Size, l.Varz.Now = nil, members, l.At
			l.Jsz.Meta.Replicas = []monitor.Replica{{Name: "old", Offline: true, Active: time.Hour}}
			if server == "n2" {
				l.Varz.Start, l.Jsz.Meta.Replicas[0] = l.At.Add(-up), monitor.Replica{Name: "Server name unknown at this time (peerID: x)", Offline: true}
			}
		}
	}
	unanswered := func(sent int64) answers { // n1 sends to n2, and receives nothing of what that sent
		return func(server string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			r := &l.Routes.Routes[1]
			switch r.InBytes, r.OutBytes = 500, 500; server {
			case "n1":
				r.OutBytes += 2000 * int64(look)
			case "n2":
				r.InBytes, r.OutBytes = r.InBytes+2000*int64(look), r.OutBytes+sent*int64(look)
			}
		}
	}
	members := func(names ...string) answers { // of the meta group, beside n0; JetStream is off on n2
		return func(server string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Jsz.Accounts, l.Jsz.Meta.Size = nil, len(names)+1
			for _, name := range names {
				l.Jsz.Meta.Replicas = append(l.Jsz.Meta.Replicas, monitor.Replica{Name: name, Current: true})
			}
			off(monitor.Health{Error: "JetStream not enabled (10076)"})(server, 0, l, nil)
		}
	}
	unmade := func(ofConsumer bool, until uint64) answers { // on n2, up to a look
		return func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			group := s.Cluster
			if ofConsumer {
				group = &monitor.Cluster{Leader: "n0", Replicas: slices.Clone(group.Replicas)}
				s.Consumers = []monitor.Consumer{{Name: "SECRET", Cluster: group}}
			}
			if group.Replicas[1].Current = look > until; server == "n2" && look <= until {
				if s.Consumers = nil; !ofConsumer {
					l.Jsz.Accounts = nil
				}
			}
		}
	}
	needs := func(level, has int) answers { // a server lists what it has not loaded as empty
		return func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			l.Jsz.API.Level, s.Config.Metadata.Level, s.State = has, fmt.Sprint(level), monitor.StreamState{}
		}
	}
	unloaded := func(name string, since uint64) answers { // on n2
		return func(server string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			if l.Varz.System, l.Jsz.Accounts[0].ID = "SECRET", "ID"; server == "n2" && look >= since {
				l.Unloaded = map[string]uint64{name: 7}
			}
		}
	}
	movesTo := func(since uint64, replicas int, heard time.Duration) answers { // another cluster, from a look on
		return func(_ string, look uint64, _ *monitor.Look, s *monitor.Stream) {
			s.Config.Replicas, s.Cluster.Replicas = replicas, s.Cluster.Replicas[:replicas-1]
			for i := 0; i < replicas && look >= since; i++ {
				s.Cluster.Replicas = append(s.Cluster.Replicas, monitor.Replica{Name: fmt.Sprint("m", i), Active: heard})
			}
		}
	}
	uncounted := func(until uint64) answers { // n2, up to a look
		return func(_ string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			if look <= until {
				l.Jsz.Meta.Size, l.Jsz.Meta.Replicas = 2, []monitor.Replica{{Name: "n1", Current: true}}
			}
		}
	}
	const fail, warn, pass = results.Fail, results.Warn, results.Pass
	for _, test := range []struct {
		name   string
		asked  int
		change answers
		want   string
		status results.Status
	}{
		{"healthy", 3, says("", "{}"), "", pass},
		{"one of three is asked", 1, says("", "{}"), "", pass},
		{"a replica lacks messages", 3, says("n2", `{"state":{"messages":60}}`), "replicas-differ [n2]", fail},
		{"a replica has more than the majority", 3, says("n2", `{"state":{"messages":150,"last_seq":150}}`), "replicas-differ [n0 n1]", fail},
		{"it is cut off from its leader", 3, cutOff, "network [n2]", warn},
		{"it catches up", 3, catchingUp("G"), "catch-up [n2]", warn},
		{"another group catches up", 3, catchingUp("C"), "replicas-differ [n2]", fail},
		{"busy", 3, busy(0), "", pass},
		{"busy, and a replica lacks messages", 3, busy(40), "replicas-differ [n2]", fail},
		{"a limit removes messages", 3, moves("limits", 50, 0, 0, 0), "", pass},
		{"and a replica has a gap", 3, moves("limits", 50, 0, 0, 3), "replicas-differ [n2]", fail},
		{"and older messages in its place", 3, moves("limits", 50, 3, 0, 3), "replicas-differ [n2]", fail},
		{"a queue is acknowledged out of order", 3, moves("workqueue", 50, 0, 0, 3), "", pass},
		{"a replica of a queue has a gap", 3, moves("workqueue", 50, 0, 0, 30), "replicas-differ [n2]", fail},
		{"it removes the first ones a moment earlier", 3, moves("workqueue", 50, 0, 30, 0), "", pass},
		{"it lacks more than go between the looks", 3, moves("workqueue", 50, 0, 80, 0), "replicas-differ [n2]", fail},
		{"gaps come and go", 3, states(has(3, 100, 104), has(3, 120, 124), has(3, 100, 105), has(3, 121, 126)), "", pass},
		{"and are none on the others by chance", 3, states(has(3, 100, 102), has(3, 120, 122), has(3, 100, 103), has(3, 121, 124)), "", pass},
		{"the others have some too", 3, states(has(90, 1, 100), has(90, 11, 110), has(90, 1, 101), has(90, 11, 111)), "", pass},
		{"a follower is late with a queue's consumer", 3, drains("C"), "", pass},
		{"or with its stream", 3, drains("S"), "", pass},
		{"or with something else", 3, drains("X"), "replicas-differ [n0 n1]", fail},
		{"a new replica is filled", 3, filled(0, 0), "", pass},
		{"it is filled, and lacks messages", 3, filled(20, 0), "replicas-differ [n2]", fail},
		{"it is filled, and is the first to remove what is acknowledged", 3, filled(1, 30), "", pass},
		{"an idle queue gets a message, which one has removed already", 3, func(server string, look uint64, _ *monitor.Look, s *monitor.Stream) {
			if s.State = (monitor.StreamState{Messages: look, First: 101, Last: 100 + look}); server == "n2" {
				s.State.Messages = 0
			}
		}, "", pass},
		{"replicas were added between the looks, and hold nothing", 3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			if server != "n0" {
				s.State, l.Jsz.Accounts = monitor.StreamState{}, l.Jsz.Accounts[:look]
			}
			s.Cluster.Replicas = s.Cluster.Replicas[:2*look]
		}, "stream-degraded [n0]", warn},
		{"messages expire a moment earlier on one", 3, expired(time.Hour), "", pass},
		{"they are gone long before", 3, expired(time.Minute), "replicas-differ [n2]", fail},
		{"answers of an archive", 3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			busy(0)(server, 0, l, s)
			l.Jsz.Now = time.Time{}
		}, "", pass},
		{"a consumer is ahead", 3, says("", `{"consumer_detail":[{"delivered":{"consumer_seq":120,"stream_seq":120}}]}`), "consumer-ahead [n0]", fail},
		{"a consumer waits for a later message", 3, says("", `{"consumer_detail":[{"delivered":{"stream_seq":4999}}]}`), "", pass},
		{"a consumer was set back to an empty stream", 3, says("", `{"consumer_detail":[{"delivered":{"consumer_seq":40}}]}`), "consumer-ahead [n0]", fail},
		{"a limit has overtaken a consumer", 3, behind("", ""), "consumer-overtaken [n0]", warn},
		{"max_age has", 3, behind(`,"max_msgs":-1,"max_age":1`, ""), "consumer-overtaken [n0]", warn},
		{"it reads only a subject", 3, behind("", `,"filter_subject":"SECRET"`), "", pass},
		{"or some", 3, behind("", `,"filter_subjects":["SECRET"]`), "", pass},
		{"or a mirror", 3, behind(`,"mirror":{"name":"SECRET"}`, ""), "", pass},
		{"they were deleted, and the limit is far", 3, behind(`,"max_msgs":100`, ""), "", pass},
		{"others have acknowledged what is gone", 3, behind(`,"retention":"interest"`, ""), "", pass},
		{"newer values have replaced it", 3, behind(`,"max_msgs_per_subject":1`, ""), "", pass},
		{"ephemeral consumers are at the server's default", 3, ephemerals(3, -1), "account-limit [n0]", warn},
		{"they are below it", 3, ephemerals(2, -1), "", pass},
		{"their stream allows more", 3, ephemerals(3, 20), "", pass},
		{"their account does", 3, ephemerals(4, -1), "", pass},
		{"a source was made anew", 1, source(time.Hour, ""), "not-copying [n0]", warn},
		{"it has given messages since", 1, source(-time.Hour, ""), "", pass},
		{"it has none for the filter", 1, source(time.Hour, `,"filter_subject":"SECRET"`), "", pass},
		{"nor for the transforms", 1, source(time.Hour, `,"subject_transforms":[{"src":"SECRET"}]`), "", pass},
		{"it is copied from a later time on", 1, source(time.Hour, `,"opt_start_time":"2026-12-01T00:00:00Z"`), "", pass},
		{"or from a later sequence", 1, source(time.Hour, `,"opt_start_seq":5000`), "", pass},
		{"a consumer's replica is elsewhere", 3, lags(0), "consumers-differ [n2]", warn},
		{"it follows", 3, lags(20), "", pass},
		{"a consumer is stuck", 3, pending(10, 30), "consumer-stuck [n0]", warn},
		{"it tries once more", 3, pending(10, 20), "", pass},
		{"it has one bad message", 3, pending(1, 30), "", pass},
		{"it gave messages up, and works on the next ones", 3, givesUp(0), "", pass},
		{"it will give them up, and delivers them again", 3, givesUp(10), "consumer-stuck [n0]", warn},
		{"ephemeral consumers fill a stream", 3, consumers(""), "account-limit [n0]", warn},
		{"durable ones do", 3, consumers("SECRET"), "", pass},
		{"the meta leader never heard of a server", 2, unheard(0), "server-gone [n0]", warn},
		{"it has just been elected", 2, unheard(1), "", pass},
		{"an account is missing", 1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Health.Error = `JetStream can not lookup account "SECRET": account missing`
		}, "streams-lost [n0]", fail},
		{"the meta group stopped at an entry", 3, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Health.Error = "JetStream meta layer apply error: unexpected end of JSON input"
		}, "write-failed [n0 n1 n2]", fail},
		{"it does not run", 1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Health.Error, l.Jsz.Meta.Leader = "JetStream meta layer is not running", ""
		}, "meta-layer [n0]", fail},
		{"JetStream is off on a server that is no member", 3, members("n1"), "removed-from-cluster [n2]", fail},
		{"it may be one whose name is not known", 3, members("n1", "Server name unknown at this time (peerID: abcdefgh)"), "streams-lost [n2]", fail},
		{"a healthy server is no member", 3, uncounted(1), "no-member [n2]", warn},
		{"it has joined since", 3, uncounted(0), "", pass},
		{"an account has expired", 1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Health.Error = `JetStream can not lookup account "SECRET": account expired`
		}, "unhealthy [n0]", results.Inconclusive},
		{"in each look another new consumer is not current", 1, func(_ string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Health.Error = fmt.Sprintf("JetStream consumer 'A > S > C%d' is not current", look)
		}, "unhealthy [n0]", warn},
		{"a server is not healthy, each time for another reason", 1, func(_ string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Health.Error = []string{"JetStream is not current with the meta leader", "JetStream stream 'A > S' is not current"}[look]
		}, "unhealthy [n0]", results.Inconclusive},
		{"a large message does not fit into a stream", 3, says("", `{"config":{"max_bytes":1000,"discard":"new"},"state":{"bytes":920}}`), "account-limit [n0]", warn},
		{"nor into an account", 1, account(920, -1), "account-limit [n0]", warn},
		{"a ring takes most of an account", 1, account(920, 920), "", pass},
		{"and a stream in memory has no max_bytes", 1, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			account(920, 920)(server, look, l, s)
			l.Jsz.Accounts[0].Streams = append(l.Jsz.Accounts[0].Streams, monitor.Stream{Name: "M", Config: &monitor.StreamConfig{Storage: "memory"}})
		}, "", pass},
		{"a follower has nothing to say to another", 3, unanswered(0), "", pass},
		{"what it says does not arrive", 3, unanswered(900), "network [n1]", warn},
		{"a server went a moment ago", 2, lost(1, "n0"), "server-gone [n0 n1]", warn},
		{"one came back under a new name", 3, renamed(4, time.Hour-time.Minute), "renamed [n2]", warn},
		{"another one was added before", 3, renamed(4, 2*time.Hour), "server-gone [n0 n1]", warn},
		{"or long after", 3, renamed(4, time.Minute), "server-gone [n0 n1]", warn},
		{"or restarted, one of five", 3, renamed(5, time.Hour-time.Minute), "server-gone [n0 n1]", warn},
		{"two went", 1, lost(2, ""), "no-majority [n0]", fail},
		{"two went, and are called current", 1, func(_ string, _ uint64, l *monitor.Look, s *monitor.Stream) {
			l.Routes.Routes, s.Cluster.Leader = nil, ""
		}, "no-majority [n0]", fail},
		{"no leader", 3, says("", `{"cluster":{"leader":""}}`), "stream-degraded [n0 n1 n2]", warn},
		{"fewer replicas than it is to have", 3, says("", `{"config":{"num_replicas":5}}`), "stream-degraded [n0]", warn},
		{"a healthy server has not its replica", 3, unmade(false, 1), "stream-degraded [n0]", warn},
		{"nor that of a consumer", 3, unmade(true, 1), "stream-degraded [n0]", warn},
		{"its leader still calls it current", 3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			unmade(false, 1)(server, look, l, s)
			s.Cluster.Replicas[1].Current, s.Cluster.Replicas[1].Active = true, 4*time.Second
		}, "stream-degraded [n0]", warn},
		{"it has made it since", 3, unmade(true, 0), "", pass},
		{"a stream needs a newer server", 1, needs(4, 2), "offline [n0]", fail},
		{"it needs this one", 1, needs(2, 2), "", pass},
		{"2.10 does not ask", 1, needs(2, 0), "", pass},
		{"a cluster has not loaded a stream", 3, unloaded("SECRET > SECRET", 0), "offline [n2]", fail},
		{"it is made at this moment", 3, unloaded("SECRET > SECRET", 1), "", pass},
		{"it is made anew in each look", 3, func(_ string, look uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Unloaded = map[string]uint64{"A > T": 7 + look}
		}, "", pass},
		{"a server that was not asked may have it", 2, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Unloaded = map[string]uint64{"A > T": 7}
		}, "maybe-offline [n0 n1]", results.Inconclusive},
		{"an archive tells of one moment", 3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			unloaded("A > T", 0)(server, look, l, s)
			l.Jsz.Now = time.Time{}
		}, "maybe-offline [n2]", results.Inconclusive},
		{"newer servers have, and count on this one", 3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			unloaded("ID > S", 0)(server, look, l, s)
			unmade(false, 1)(server, look, l, s)
		}, "offline [n2]", fail},
		{"they do not", 3, func(server string, look uint64, l *monitor.Look, s *monitor.Stream) {
			unloaded("ID > S", 0)(server, look, l, s)
			if s.Config.Replicas, s.Cluster.Replicas = 2, s.Cluster.Replicas[:1]; server == "n2" {
				l.Jsz.Accounts = nil
			}
		}, "", pass},
		{"a source does not exist", 3, says("n0", `{"sources":[{"name":"SECRET","error":{"err_code":10059,"description":"SECRET"}}]}`), "not-copying [n0]", warn},
		{"a mirror hears nothing", 3, says("n0", `{"mirror":{"name":"SECRET","active":40000000000}}`), "not-copying [n0]", warn},
		{"a mirror follows", 1, mirror(90, 90), "", pass},
		{"a mirror is ahead", 1, mirror(110, 110), "not-copying [n0]", warn},
		{"a mirror waits for a later message", 1, mirror(0, 4999), "", pass},
		{"the leader alone knows where an empty mirror begins", 3, func(server string, _ uint64, _ *monitor.Look, s *monitor.Stream) {
			if s.State = (monitor.StreamState{}); server == "n0" {
				s.State.First, s.State.Last = 5000, 4999
			}
		}, "", pass},
		{"a stream begins to move to another cluster", 3, movesTo(1, 3, 0), "", pass},
		{"one without replicas does", 1, movesTo(1, 1, 0), "", pass},
		{"the move has not ended", 3, movesTo(0, 3, time.Second), "stream-moving [n0]", warn},
		{"its new replicas do not answer", 3, movesTo(0, 3, 0), "stream-degraded [n0]", warn},
		{"2.15 has not ended a scaling", 3, says("", `{"cluster":{"desired":{"created":"2026-11-30T00:00:00Z"}}}`), "stream-moving [n0]", warn},
		{"a replica on a server that was not asked is silent", 1, says("", `{"cluster":{"replicas":[{"name":"n1"},{"name":"n2","active":9000000000}]}}`), "stream-degraded [n0]", warn},
		{"a stream is new in each look", 3, func(_ string, _ uint64, l *monitor.Look, s *monitor.Stream) { s.Created, s.Cluster.Leader = l.At, "" }, "", pass},
		{"a sealed stream is full", 3, says("", `{"config":{"max_msgs":100,"discard":"new","sealed":true}}`), "", pass},
		{"a stream has all of max_memory_store", 1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Jsz.Memory, l.Jsz.Config.MaxMemory = 999, 1000
		}, "", pass},
		{"a stream refuses", 3, says("", `{"config":{"max_msgs":100,"discard":"new"}}`), "account-limit [n0]", warn},
		{"a stream drops old messages", 3, says("", `{"config":{"max_msgs":100,"discard":"old"}}`), "", pass},
		{"an account is full", 1, account(999, 1000), "account-limit [n0]", warn},
		{"an account has no limit", 1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Jsz.Accounts[0].Store, l.Jsz.Accounts[0].MaxStore = 999, 1<<64-1
		}, "", pass},
		{"max_memory_store", 1, func(_ string, _ uint64, l *monitor.Look, _ *monitor.Stream) {
			l.Jsz.Memory, l.Jsz.Config.MaxMemory = 1000, 1000
		}, "limit-reached [n0]", fail},
		{"JetStream went off", 3, off(monitor.Health{Error: "JetStream not enabled (10076)"}), "went-off [n2]", fail},
		{"JetStream is not configured", 3, off(monitor.Health{Status: "ok"}), "streams-lost [n2]", fail},
		{"lame duck mode", 3, off(monitor.Health{Error: "failed to be ready for connections after 1ms: server"}), "not-ready [n2]", results.Inconclusive},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := Check(threeServers(test.asked, test.change))
			var got []string
			for _, f := range c.Findings {
				got = append(got, fmt.Sprint(f.Name, " ", f.Nodes))
				if steps := strings.Join(f.Now, "; "); strings.Contains(steps, " and :") {
					t.Errorf("a name is empty: %s", steps)
				}
			}
			if c.Verdict != test.status || !strings.Contains(strings.Join(got, ", "), test.want) {
				t.Errorf("%s, %v; want %s, %s", c.Verdict, got, test.status, test.want)
			}
			var bundle bytes.Buffer
			if err := WriteBundle(&bundle, c, true); err != nil || strings.Contains(bundle.String(), "SECRET") {
				t.Errorf("a redacted bundle has a name: %v", err)
			}
		})
	}
}

// TestEndsMeanwhile: a server that ends between the looks is no fault of the network.
func TestEndsMeanwhile(t *testing.T) {
	c := Check(threeServers(3, func(server string, look uint64, l *monitor.Look, _ *monitor.Stream) {
		if look == 1 && server == "n2" {
			*l = monitor.Look{At: l.At, Timings: []monitor.Timing{{Endpoint: "varz", Error: "connection refused"}}}
		} else if look == 1 {
			l.Routes.Routes = l.Routes.Routes[:1]
		}
	}))
	if len(c.Findings) != 1 || c.Findings[0].Name != "server-gone" {
		t.Errorf("%s", c.Page().Lines)
	}
}

// TestUncompared: good news says so where a replica could differ unseen.
func TestUncompared(t *testing.T) {
	hasty := func(_ string, look uint64, l *monitor.Look, _ *monitor.Stream) {
		l.Jsz.Now = l.Jsz.Now.Add(-time.Duration(look) * 4 * time.Second)
	}
	for name, test := range map[string]struct {
		seen *Seen
		told bool
	}{
		"all were asked":       {threeServers(3, says("", "{}")), false},
		"one was not":          {threeServers(2, says("", "{}")), true},
		"within a second":      {threeServers(3, hasty), true},
		"there is one replica": {threeServers(1, says("", `{"config":{"num_replicas":1},"cluster":{"replicas":[]}}`)), false},
	} {
		c := Check(test.seen)
		lines, _ := c.answer()
		if c.Verdict != results.Pass || !strings.Contains(lines[0].Value, "an earlier loss") || strings.Contains(lines[0].Value, "not all replicas were compared") != test.told {
			t.Errorf("%s: %v", name, lines)
		}
	}
}
