package logrecord

import (
	"fmt"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
)

// What CLEAR must say where a command has no evidence.
const (
	pastLoss  = "earlier loss" // doctor sees what servers have now
	notRead   = "blocks were not read"
	sealed    = "encrypted"
	noTrace   = "no trace"
	ownLimits = "limits"
	ownApps   = "applications"
)

var (
	gone     = is(failing, "gone", "ORDERS")
	gap      = is(bad, "gone|missing|lost", "ORDERS")
	noMeta   = is(failing, "damaged or missing", "ORDERS")
	noState  = is(bad, "consumer", "worker")
	damaged  = is(failing, "damaged|gone", "ORDERS")
	ofRaft   = is(bad, "Raft", "")
	lost     = is(bad, "lost|lack", "ORDERS").or(pastLoss)
	unloaded = is(failing, "streams", "ORDERS")
	differs  = is(failing, "lack", "ORDERS").or(pastLoss) // 2.10 counts what its state file says
	full     = is(bad, "limit", "ORDERS|SHOP")
)

// harmed is a case in which a command harms the store of one of so many servers, with a replica on each.
func harmed(servers int, command string, change []string, more ...string) func(*site) {
	return func(s *site) {
		s.cluster(servers, change...).filled(servers, more...).take("worker", 40, ack).harm(command)
	}
}

// losses are the kinds by which the rules of doctor and inspect were made, and healthy states that look like them.
var losses = []everyday{
	{"first-block-gone", rights{inspect: gone, doctor: lost}, harmed(1, "rm msgs/1.blk", nil)},
	{"middle-block-gone", rights{inspect: gone, doctor: lost}, harmed(1, "rm msgs/2.blk", nil)},
	{"middle-block-cut", rights{inspect: gone}, harmed(1, "truncate -s 5000 msgs/2.blk", nil)},
	{"middle-block-damaged", rights{inspect: damaged.or(notRead), deep: damaged}, harmed(1, overwrite("msgs/2.blk", 9000), nil)},
	{"last-block-cut", rights{inspect: gone, doctor: lost}, func(s *site) { s.cluster(1).filled(1).take("worker", 80, ack).harm("truncate -s 5000 msgs/3.blk") }},
	{"last-block-zeros", rights{inspect: gone}, harmed(1, zeros("msgs/3.blk"), nil)},
	{"all-blocks-gone", rights{inspect: gone, doctor: lost}, harmed(1, "rm -r msgs", nil)},
	{"block-gone-after-kill", rights{inspect: gap}, func(s *site) { s.cluster(1).filled(1).kill(0).harm("rm msgs/2.blk") }},
	{"block-gone-while-running", rights{inspect: gap, doctor: lost}, func(s *site) { s.cluster(1).filled(1).sh("rm " + blocks + "/2.blk") }},
	{"compressed-block-cut", rights{inspect: damaged}, harmed(1, "truncate -s -100 msgs/2.blk", nil, s2)},
	{"compressed-block-gone", rights{inspect: gone}, harmed(1, "rm msgs/2.blk", nil, s2)},
	{"encrypted-block-gone", rights{inspect: gap.or(sealed)}, harmed(1, "rm msgs/2.blk", encrypted)},
	{"block-key-gone", rights{inspect: noMeta}, harmed(1, "rm msgs/2.key", encrypted)},
	{"block-key-empty", rights{inspect: noMeta}, harmed(1, ": >msgs/2.key", encrypted)},
	{"blocks-behind-link", rights{inspect: is("UNKNOWN", "could not be read", "ORDERS")}, harmed(1, "mv msgs ../../../../msgs; ln -s ../../../../msgs msgs", nil)},
	{"meta-cut", rights{inspect: noMeta, doctor: unloaded}, harmed(1, "truncate -s 20 meta.inf", nil)},
	{"meta-edited", rights{inspect: noMeta, doctor: unloaded}, harmed(1, "echo >>meta.inf", nil)},
	{"meta-sum-gone", rights{inspect: noMeta, doctor: unloaded}, harmed(1, "rm meta.sum", nil)},
	{"consumer-meta-cut", rights{inspect: noMeta, doctor: is(bad, "consumer|streams", "worker").or(pastLoss)}, harmed(1, "truncate -s 20 obs/worker/meta.inf", nil)},
	{"consumer-meta-cut-encrypted", rights{inspect: noMeta}, harmed(1, "truncate -s 20 obs/worker/meta.inf", encrypted)},
	{"consumer-state-empty", rights{inspect: noState}, harmed(1, ": >obs/worker/o.dat", nil)},
	{"consumer-state-gone", rights{inspect: noState}, harmed(1, "rm obs/worker/o.dat", nil)},
	{"state-file-damaged", rights{inspect: is(warning, "state file", "ORDERS")}, harmed(1, overwrite("msgs/index.db", 20), nil)},
	{"replica-block-gone", rights{inspect: gap, doctor: differs}, harmed(3, "rm msgs/2.blk", nil)},
	{"replica-first-block-gone", rights{inspect: gap, doctor: differs}, harmed(3, "rm msgs/1.blk", nil)},
	{"replica-block-gone-busy", rights{doctor: differs}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3).consumer("worker").publish(200, 100).harm("rm msgs/2.blk").busy()
	}},
	{"replica-block-gone-ring", rights{doctor: differs}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, `"max_msgs":1500`).consumer("worker").publish(1500, 12).harm("rm msgs/2.blk").busy()
	}},
	{"replica-block-gone-queue", rights{doctor: differs}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, workQueue).consumer("worker").publish(2500, 4).harm("rm msgs/2.blk").busy()
	}},
	{"busy-ring", rights{doctor: good}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, `"max_msgs":1500`).consumer("worker").publish(1500, 1).busy()
	}},
	{"busy-queue-of-many-workers", rights{doctor: good}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, workQueue).consumer("worker").publish(2500, 1).take("worker", 5, "").busy().busy().worker("worker", 50*time.Millisecond, "-NAK")
	}},
	{"replica-last-block-cut", rights{inspect: gone}, harmed(3, "truncate -s 5000 msgs/3.blk", nil)},
	{"replica-stream-gone", rights{inspect: is(bad, "missing", "ORDERS")}, harmed(3, "rm -r ../ORDERS", nil)},
	{"replica-raft-gone", rights{inspect: ofRaft}, harmed(3, "rm -r "+raft, nil)},
	{"mirror-ahead", rights{doctor: is(warning, "mirror", "COPY")}, func(s *site) {
		s.one().stream("CREATE", "COPY", 1, mirror).pass(3).api("STREAM.DELETE.ORDERS", "").stream("CREATE", "ORDERS", 1).put("ORDERS", 5).pass(15)
	}},
	{"stream-refuses", rights{doctor: full}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, `"max_msgs":20,"discard":"new"`).publish(30, 1)
	}},

	{"interest", allGood, func(s *site) { s.cluster(3).filled(3, interest).take("worker", 70, ack) }},
	{"interest-without-consumer", allGood, func(s *site) { s.cluster(3).stream("CREATE", "ORDERS", 3, interest).put("ORDERS", 80) }},
	{"work-queue", allGood, func(s *site) { s.cluster(1).filled(1, workQueue).take("worker", 1, "").take("worker", 75, ack) }},
	{"work-queue-replicas", allGood, func(s *site) { s.cluster(3).filled(3, workQueue).take("worker", 1, "").take("worker", 75, ack) }},
	{"work-queue-drained", allGood, func(s *site) { s.cluster(1).filled(1, workQueue).stop(0).start(0).take("worker", 80, ack) }},
	{"purged", allGood, func(s *site) { s.cluster(3).filled(3).take("worker", 40, ack).api("STREAM.PURGE.ORDERS", "") }},
	{"purged-but-ten", allGood, func(s *site) { s.cluster(1).filled(1).stop(0).start(0).api("STREAM.PURGE.ORDERS", `{"keep":10}`) }},
	{"purged-by-subject", allGood, func(s *site) {
		s.cluster(1).stream("CREATE", "ORDERS", 1, tiny, keys).put("ORDERS", 10).put("key.1", 70).put("ORDERS", 20).api("STREAM.PURGE.ORDERS", `{"filter":"key.1"}`)
	}},
	{"deletes", allGood, func(s *site) { s.cluster(1).filled(1).stop(0).start(0).drop(25, 65, false).drop(79, 80, true) }},
	{"deletes-replicas", allGood, func(s *site) { s.cluster(3).filled(3).drop(25, 65, false) }},
	{"max-age", allGood, func(s *site) { s.cluster(3).filled(3, `"max_age":6000000000`).take("worker", 5, "").busy() }},
	{"all-expired", allGood, func(s *site) {
		s.cluster(1).filled(1, `"max_age":8000000000`).take("worker", 5, ack).stop(0).pass(9).inspect().start(0)
	}},
	{"per-subject", allGood, func(s *site) { s.cluster(3).filled(3, keys, `"max_msgs_per_subject":1`).put("key.#", 200) }},
	{"bucket", allGood, func(s *site) { s.cluster(3).filled(3, likeBucket).put("key.#", 200).roll(syscall.SIGTERM) }},
	{"compressed", allGood, func(s *site) { s.cluster(3).filled(3, s2).busy() }},
	{"compressed-deletes", allGood, func(s *site) { s.cluster(1).filled(1, s2).stop(0).start(0).drop(2, 28, false).drop(40, 42, true) }},
	{"compressed-deletes-no-erase", allGood, func(s *site) { s.cluster(1).filled(1, s2).stop(0).start(0).drop(2, 28, false).drop(40, 42, false) }},
	{"compression-on-and-off", allGood, func(s *site) {
		s.cluster(1).filled(1).stream("UPDATE", "ORDERS", 1, tiny, s2).put("ORDERS", 50).stream("UPDATE", "ORDERS", 1, tiny).put("ORDERS", 30)
	}},
	{"encrypted", allGood, func(s *site) { s.cluster(3, encrypted...).filled(3, s2).busy() }},
	{"encrypted-later", allGood, func(s *site) {
		s.cluster(1).filled(1).take("worker", 5, ack).stop(0).edit(0, encrypted[0], encrypted[1]).start(0).put("ORDERS", 20)
	}},
	{"scaled-up", allGood, func(s *site) {
		s.cluster(3).filled(1).take("worker", 5, ack).stream("UPDATE", "ORDERS", 3, tiny).pass(10)
	}},
	{"scaled-down", allGood, func(s *site) { s.cluster(3).filled(3).stream("UPDATE", "ORDERS", 1, tiny).pass(10) }},
	{"moved", allGood, func(s *site) {
		s.cluster(3).filled(1, on(0)).take("worker", 5, ack).stream("UPDATE", "ORDERS", 1, tiny, on(2)).pass(20)
	}},
	{"mirror-and-source", allGood, func(s *site) {
		s.cluster(3).filled(3).stream("CREATE", "COPY", 3, mirror).stream("CREATE", "ALL", 1, `"sources":[{"name":"ORDERS"}]`).busy()
	}},
	{"sealed", allGood, func(s *site) { s.cluster(1).filled(1).stream("UPDATE", "ORDERS", 1, tiny, `"sealed":true`) }},
	{"busy", allGood, func(s *site) { s.three().busy() }},
	{"busy-work-queue", allGood, func(s *site) { s.cluster(3).filled(3, workQueue).busy() }},
	{"busy-in-memory", allGood, func(s *site) { s.cluster(3).filled(3, `"storage":"memory"`).busy() }},
	{"busy-rolling-restart", allGood, func(s *site) { s.cluster(3).filled(3).busy().roll(syscall.SIGTERM).pass(5) }},
}

// on places a stream on a server.
func on(server int) string { return fmt.Sprintf(`"placement":{"tags":["rack%d"]}`, server) }

const tenPending = `"max_ack_pending":10`

// laterLosses had not been tried when the rules were made.
var laterLosses = []everyday{
	{"ephemerals-at-max-consumers", rights{doctor: full}, func(s *site) {
		s.cluster(3).filled(3, `"max_consumers":20`)
		for range 25 {
			_ = s.request("shop:right", "$JS.API.CONSUMER.CREATE.ORDERS", ephemeral(time.Hour)) // the last ones are refused
		}
	}},
	{"ephemerals-pile-up", rights{doctor: is(warning, "limit", "ORDERS has 1000 consumers").or(ownApps), inspect: is(warning, "consumers", "ORDERS")}, func(s *site) {
		s.one()
		for range 999 {
			s.api("CONSUMER.CREATE.ORDERS", ephemeral(time.Hour))
		}
	}},
	{"account-memory-full", rights{doctor: full}, func(s *site) {
		s.cluster(1, "enabled", "{max_mem: 1MB}").stream("CREATE", "ORDERS", 1, `"storage":"memory"`).publish(40, 60)
	}},
	{"account-full-of-small", rights{doctor: full}, func(s *site) { s.cluster(3, "enabled", "{max_file: 600KB}").orders(3).publish(700, 1) }},
	{"account-max-streams", rights{doctor: full.or(ownLimits)}, func(s *site) {
		s.cluster(1, "enabled", "{max_streams: 1}").orders(1).client(time.Second, func(nc *nats.Conn) {
			_, _ = nc.Request("$JS.API.STREAM.CREATE.MORE", []byte(`{"name":"MORE"}`), time.Second)
		})
	}},
	{"stream-refuses-large", rights{doctor: full}, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, `"max_bytes":1000000,"discard":"new"`).publish(15, 100)
	}},
	{"stream-without-majority", rights{doctor: is(failing, "has lost|gone", "ORDERS")}, func(s *site) {
		s.set(member+"server_tags: [a]", 0, 3, 4).set(member, 1, 2).form(0, 1, 2, 3, 4).filled(3, `"placement":{"tags":["a"]}`).kill(3, 4).pass(30)
	}},
	{"one-of-two-replicas", rights{doctor: is(failing, "has lost|gone", "ORDERS")}, func(s *site) {
		s.set(member+"server_tags: [a]", 0, 2).set(member, 1).form(all...).filled(2, `"placement":{"tags":["a"]}`).kill(2).pass(30)
	}},
	{"only-replica-down", rights{doctor: is(bad, "has lost|gone", "nats-2")}, func(s *site) { s.cluster(3).filled(1, on(2)).kill(2).pass(15) }},
	{"only-replica-emptied", rights{doctor: lost}, func(s *site) {
		s.cluster(3).filled(1, on(2)).take("worker", 40, ack).stop(2).sh("rm -r nats-2").start(2).pass(20)
	}},
	{"only-replica-removed", rights{doctor: is(bad, "lost|gone|replicas", "ORDERS").or(pastLoss)}, func(s *site) {
		s.cluster(4).filled(1, on(3)).kill(3).pass(10).api("SERVER.REMOVE", `{"peer":"nats-3"}`).pass(15)
	}},
	{"consumer-replica-ahead", rights{doctor: is(bad, "consumer", "worker")}, func(s *site) {
		s.cluster(3).filled(3).consumer("other").take("other", 60, ack).take("worker", 10, ack).harm("cp obs/other/o.dat obs/worker/o.dat")
	}},
	{"consumer-stuck", rights{doctor: is(warning, "consumer", "worker")}, func(s *site) {
		s.cluster(3).filled(3).consumer("worker", tenPending, `"ack_wait":2000000000`).worker("worker", 50*time.Millisecond, "").pass(10)
	}},
	{"consumer-stuck-on-one", rights{doctor: is(warning, "consumer", "worker")}, func(s *site) {
		s.cluster(1).filled(1).consumer("worker", `"max_ack_pending":1`).take("worker", 7, ack).worker("worker", 200*time.Millisecond, "-NAK").pass(5)
	}},
	{"consumer-held", rights{doctor: is(warning, "consumer", "worker").or(ownApps)}, func(s *site) { // by a client that has died
		s.cluster(1).filled(1).consumer("worker", tenPending, `"ack_wait":3600000000000`).take("worker", 10, "").worker("worker", 0, ack).pass(10)
	}},
	{"consumer-overtaken", rights{doctor: is(warning, "consumer", "worker").or(ownApps)}, func(s *site) { // by the stream's limit
		s.cluster(1).filled(1).take("worker", 5, ack).put("ORDERS", 200)
	}},
	{"source-ahead", rights{doctor: is(warning, "source", "COPY").or(pastLoss)}, func(s *site) {
		s.one().stream("CREATE", "COPY", 1, `"sources":[{"name":"ORDERS"}]`).pass(3).api("STREAM.DELETE.ORDERS", "").stream("CREATE", "ORDERS", 1).put("ORDERS", 5).pass(45)
	}},
	{"consumer-state-zeros", rights{inspect: noState}, harmed(1, zeros("obs/worker/o.dat"), nil)},
	{"consumer-state-gone-encrypted", rights{inspect: noState}, harmed(1, "rm obs/worker/o.dat", encrypted)},
	{"consumer-state-gone-in-cluster", rights{inspect: noState}, func(s *site) { s.cluster(3).filled(1, on(2)).take("worker", 40, ack).harm("rm obs/worker/o.dat") }},
	{"consumer-key-gone", rights{inspect: noMeta}, harmed(1, "rm obs/worker/meta.key", encrypted)},
	{"consumer-gone", rights{inspect: noState.or(noTrace), doctor: is(bad, "consumer", "worker").or(pastLoss)}, harmed(1, "rm -r obs/worker", nil)},
	{"stream-gone", rights{inspect: gap.or(noTrace), doctor: lost}, harmed(1, "rm -r ../ORDERS", nil)},
	{"only-replica-stream-gone", rights{inspect: gap.or(noTrace), doctor: lost}, func(s *site) { s.cluster(3).filled(1, on(2)).harm("rm -r ../ORDERS") }},
	{"stream-key-gone", rights{inspect: noMeta, doctor: unloaded}, harmed(1, "rm meta.key", encrypted)},
	{"encrypted-last-block-cut", rights{inspect: gone.or(sealed)}, harmed(1, "truncate -s 5000 msgs/3.blk", encrypted)},
	{"block-of-another", rights{inspect: damaged.or(notRead), deep: damaged}, harmed(1, "cp msgs/1.blk msgs/2.blk", nil)},
	{"compressed-block-zeros", rights{inspect: damaged.or(notRead), deep: damaged}, harmed(1, zeros("msgs/2.blk"), nil, s2)},
	{"compressed-block-cut-after-kill", rights{inspect: damaged.or(notRead), deep: damaged}, func(s *site) {
		s.cluster(1).filled(1, s2).pass(1).kill(0).harm("truncate -s -100 msgs/2.blk")
	}},
	{"work-queue-block-gone", rights{inspect: gone}, harmed(1, "rm msgs/2.blk", nil, workQueue)},
	{"bucket-block-gone", rights{inspect: gone}, func(s *site) { s.cluster(1).filled(1, likeBucket).put("key.#", 50).harm("rm msgs/4.blk") }},
	{"first-block-gone-after-kill", rights{inspect: gap.or(noTrace)}, func(s *site) { s.cluster(1).filled(1).kill(0).harm("rm msgs/1.blk") }},
	{"last-block-gone-after-kill", rights{inspect: gone.or(notRead), deep: gone}, func(s *site) {
		s.cluster(1).filled(1).take("worker", 80, ack).pass(1).kill(0).harm("rm msgs/3.blk")
	}},
	{"raft-vote-empty", rights{inspect: ofRaft}, harmed(3, "truncate -s 0 "+raft+"/S-*/tav.idx", nil)},
	{"raft-snapshot-damaged", rights{inspect: ofRaft}, harmed(3, overwrite(raft+"/*/snapshots/snap.*", 30), nil)},
	{"raft-group-gone", rights{inspect: ofRaft}, harmed(3, "rm -r "+raft+"/S-*", nil)},
	{"raft-log-damaged", rights{inspect: is(bad, "damaged", "").or(notRead), deep: is(bad, "damaged", "S-R3F")}, func(s *site) {
		s.cluster(3).filled(3).pass(1).kill(2).harm(overwrite(raft+"/S-*/msgs/*.blk", 9000))
	}},

	{"ephemerals-come-and-go", allGood, func(s *site) {
		s.three().client(300*time.Millisecond, func(nc *nats.Conn) {
			_, _ = nc.Request("$JS.API.CONSUMER.CREATE.ORDERS", []byte(ephemeral(2*time.Second)), time.Second)
		}).pass(5)
	}},
	{"consumers-of-all-kinds", allGood, func(s *site) {
		s.cluster(3).filled(3, keys).consumer("single", `"num_replicas":1`).consumer("memory", `"mem_storage":true`).consumer("none", `"ack_policy":"none"`)
		s.consumer("new", `"deliver_policy":"new"`).consumer("later", `"deliver_policy":"by_start_sequence","opt_start_seq":5000`).consumer("few", `"filter_subject":"key.1"`)
		s.put("key.#", 20).take("none", 20, "").take("memory", 20, ack).take("few", 2, ack).worker("few", 0, ack).roll(syscall.SIGTERM)
	}},
	{"idle-consumers-alone", allGood, func(s *site) {
		s.cluster(1).stream("CREATE", "ORDERS", 1).consumer("worker").consumer("memory", `"mem_storage":true`).consumer("new", `"deliver_policy":"new"`).api("CONSUMER.CREATE.ORDERS", ephemeral(time.Hour))
	}},
	{"idle-consumer-scaled-down", allGood, func(s *site) { s.three().consumer("worker", `"num_replicas":1`).pass(10) }},
	{"idle-consumer-moved", allGood, func(s *site) { s.cluster(3).filled(1, on(0)).stream("UPDATE", "ORDERS", 1, tiny, on(2)).pass(20) }},
	{"one-consumer-allowed", allGood, func(s *site) { s.cluster(1).filled(1, `"max_consumers":1`).busy() }},
	{"one-at-a-time", allGood, func(s *site) {
		s.cluster(3).filled(3).consumer("worker", `"max_ack_pending":1`).take("worker", 1, "-NAK").client(0, func(nc *nats.Conn) {
			if m, err := next(nc, "worker", ""); err == nil {
				s.pass(1)
				_ = m.Respond([]byte(ack))
			}
		})
	}},
	{"long-job", allGood, func(s *site) {
		s.cluster(1).filled(1).consumer("worker", `"max_ack_pending":1`).take("worker", 1, "").worker("worker", 0, ack)
	}},
	{"long-job-tried-again", allGood, func(s *site) {
		s.cluster(1).filled(1).consumer("worker", `"max_ack_pending":1`).take("worker", 1, "-NAK").take("worker", 1, "").worker("worker", 0, ack)
	}},
	{"one-bad-message", allGood, func(s *site) {
		s.cluster(3).filled(3).consumer("worker", `"max_deliver":2`).take("worker", 2, "-NAK").busy()
	}},
	{"account-half-full", allGood, func(s *site) {
		s.cluster(1, "enabled", "{max_file: 2MB}").stream("CREATE", "ORDERS", 1).publish(2, 500)
	}},
	{"ring-in-an-account", allGood, func(s *site) {
		s.cluster(1, "enabled", "{max_file: 2MB}").stream("CREATE", "ORDERS", 1, `"max_bytes":1800000`).publish(40, 100)
	}},
	{"consumer-replica-refilled", rights{doctor: good}, harmed(3, "rm -f obs/worker/o.dat "+raft+"/C-*/snapshots/* "+raft+"/C-*/msgs/*", nil)}, // by its leader
	{"empty-scaled-down", allGood, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3).consumer("worker").consumer("new", `"deliver_policy":"new"`).stream("UPDATE", "ORDERS", 1).pass(10)
	}},
	{"compressed-large", allGood, func(s *site) { s.cluster(1).stream("CREATE", "ORDERS", 1, s2).publish(60, 500) }},
	{"consumers-after-purge", allGood, func(s *site) {
		s.cluster(3).filled(3).consumer("all", `"ack_policy":"all"`).take("all", 9, "").take("all", 1, ack).take("worker", 5, "").take("worker", 5, "+TERM")
		s.api("STREAM.PURGE.ORDERS", "").api("CONSUMER.LEADER.STEPDOWN.ORDERS.worker", "").put("ORDERS", 3).worker("worker", 0, ack).pass(3)
	}},
	{"given-up-while-away", allGood, func(s *site) {
		s.cluster(3).filled(3).consumer("worker", `"max_deliver":3`, tenPending).stop(2).take("worker", 30, "-NAK").start(2).pass(10)
	}},
	{"streams-come-and-go-meanwhile", rights{inspect: good}, func(s *site) {
		s.three().client(50*time.Millisecond, func(nc *nats.Conn) {
			for _, ask := range [][2]string{
				{"STREAM.CREATE.NEW", `{"name":"NEW","num_replicas":1}`}, {"CONSUMER.CREATE.NEW", `{"stream_name":"NEW","config":{}}`},
				{"STREAM.UPDATE.NEW", `{"name":"NEW","num_replicas":3}`}, {"STREAM.DELETE.NEW", ""},
			} {
				_, _ = nc.Request("$JS.API."+ask[0], []byte(ask[1]), time.Second)
			}
		}).pass(3)
	}},
	{"killed-and-back", rights{doctor: good, inspect: good}, func(s *site) { s.cluster(3).filled(3).busy().kill(2).inspect().pass(2).start(2).pass(15) }},
}
