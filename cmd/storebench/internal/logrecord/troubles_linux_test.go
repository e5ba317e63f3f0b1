package logrecord

import (
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"storebench/internal/natscluster/natstest"
)

// First words. Of bad either is right.
const healthy, warning, failing, bad = "CLEAR", "WARNING", "FAILING", "WARNING|FAILING"

const (
	third         = `nats-2|\.12:6222`
	noRecord      = "until the state file is written again, a block of deleted messages looks like a lost one"
	erasedWrongly = "2.10 damages a compressed block when it erases a message there: FAILING is right"
	mirror        = `"mirror":{"name":"ORDERS"}`
	blocks        = "nats-0/jetstream/SHOP/streams/ORDERS/msgs"
	shortPings    = `ping_interval: "2s"`
	login         = `CONNECT {"user":"shop","pass":"right","verbose":false}` + "\r\n"
)

var (
	good    = is(healthy, "", "")
	allGood = rights{ofLogs: good, doctor: good, inspect: good}
)

// beyond are the commands and cases whose answer is known not to be the one written down, at least of a version. They are graded, and fail no test.
var beyond = map[string]string{
	"doctor peer-never-there":    "2.10 forms a cluster of the other two",
	"doctor ordered-consumers":   "2.10 calls itself unhealthy while a consumer is made or deleted",
	"doctor mqtt-sessions":       "2.10 calls itself unhealthy while a new consumer has no leader",
	"inspect deletes":            noRecord,
	"inspect deletes-replicas":   noRecord,
	"inspect purged-by-subject":  noRecord,
	"logs busy-rolling-restart":  "2.10 and 2.12 log the line of a known defect, and keep the consumer",
	"inspect compressed-deletes": erasedWrongly,
	"logs mirror-origin-deleted": "in a cluster the mirror's request gets no answer, which is not logged",
	"logs consumer-file-damaged": "2.10 starts without a word",
	"logs limit-lowered":         "2.15 loads the stream all the same",
	"logs pool-size":             "2.15 makes the routes all the same",
}

var everydays = []everyday{
	// Troubles. Server N has the address that ends with 1N.
	{"peer-never-there", rights{ofLogs: is(bad, "never reached|not reached|down", third), doctor: is(bad, "meta", "nats-0")}, func(s *site) { s.set(member, 0, 1).start(0, 1).pass(70) }}, // 2.15 elects no first leader without it
	{"peer-dead-before", rights{ofLogs: is(warning, "never reached|not reached|down", third), doctor: is(warning, "has lost|gone", "")}, func(s *site) { s.three().kill(2).stop(0, 1).rotate().start(0, 1).pass(70).publish(5, 1) }},
	{"peer-killed", rights{ofLogs: is(warning, "is down", third), doctor: is(warning, "has lost|gone", "nats-2")}, func(s *site) { s.three().kill(2).pass(20) }},
	{"two-killed", rights{ofLogs: is(failing, "are down", third), doctor: is(failing, "has lost|gone", "ORDERS|nats-2")}, func(s *site) { s.three().kill(1, 2).publish(5, 1).pass(40) }},
	{"down-then-frozen", rights{ofLogs: is(bad, "is down.*(routes|answer)", `nats-1|\.11`)}, func(s *site) { s.three(shortPings).kill(2).pass(10).signal(syscall.SIGSTOP, 1).pass(20) }},
	{"down-then-killed", rights{ofLogs: is(bad, "is down.*(routes|gone|killed)", `nats-1|\.11`)}, func(s *site) { s.three().kill(2).pass(10).kill(1).pass(3).start(1).pass(12) }},
	{"old-copies", rights{ofLogs: is(bad, "old|lost|fewer", "ORDERS"), doctor: is(failing, "lack|lost", "ORDERS").or(pastLoss)}, func(s *site) {
		s.three().stop(all...).sh("cp -a nats-1 old-1; cp -a nats-2 old-2").start(all...).api("STREAM.INFO.ORDERS", "").publish(200, 1).stop(all...)
		s.sh("rm -r nats-1 nats-2; mv old-1 nats-1; mv old-2 nats-2").start(1, 2).api("STREAM.INFO.ORDERS", "").publish(5, 1).start(0).pass(20)
	}},
	{"mirror-origin-deleted", rights{ofLogs: is(warning, "mirror|source", "COPY"), doctor: is(warning, "mirror", "COPY")}, func(s *site) {
		s.three().stream("CREATE", "COPY", 3, mirror).pass(3).api("STREAM.DELETE.ORDERS", "").pass(150)
	}},
	{"mirror-origin-deleted-alone", rights{ofLogs: is(warning, "mirror", "nats-0"), doctor: is(warning, "mirror", "COPY")}, func(s *site) {
		s.one().stream("CREATE", "COPY", 1, mirror).pass(3).api("STREAM.DELETE.ORDERS", "").pass(170).dial(0, "shop:wrong")
	}},
	{"source-origin-deleted", rights{ofLogs: is(warning, "mirror|source", "COPY"), doctor: is(warning, "source", "COPY")}, func(s *site) {
		s.one().stream("CREATE", "COPY", 1, `"sources":[{"name":"ORDERS"}]`).pass(3).api("STREAM.DELETE.ORDERS", "").pass(150)
	}},
	{"route-password", rights{ofLogs: is(bad, "login|password", "route|server"), doctor: is(bad, "has lost|gone|route|cut|meta leader", "nats-2")}, func(s *site) {
		s.three().stop(2).edit(2, "route:right", "route:wrong").edit(2, "route, password: right", "route, password: wrong").start(2).pass(15)
	}},
	{"cluster-name", rights{ofLogs: is(bad, "cluster name|name of the cluster|names of", "west"), doctor: is(bad, "has lost|gone|route|meta leader", "nats-2")}, func(s *site) { s.three().stop(2).edit(2, "east", "west").start(2).pass(15) }},
	{"one-name-twice", rights{ofLogs: is(failing, "one name", "nats-1")}, func(s *site) { s.set(member, all...).edit(2, "nats-#", "nats-1").start(all...).pass(15) }},
	{"empty-volume", rights{ofLogs: is(bad, "empty|without", "nats-2")}, func(s *site) { s.three().stop(2).sh("rm -r nats-2").start(2).pass(15) }},
	{"max-file-store", rights{ofLogs: is(failing, "max_file_store|limit", "nats-0"), doctor: is(failing, "limit|max_file_store", "nats-0")}, func(s *site) { s.set(alone, 0).edit(0, "1GB", "2MB").start(0).orders(1).publish(40, 100) }},
	{"account-limit", rights{ofLogs: is(bad, "account", "SHOP"), doctor: is(bad, "limit", "SHOP")}, func(s *site) {
		s.set(strings.Replace(member, "enabled", "{max_file: 3MB}", 1), all...).form(all...).orders(3).publish(40, 100)
	}},
	{"limit-lowered", rights{ofLogs: is(failing, "max_file_store|limit|insufficient", "BIG")}, func(s *site) {
		s.one().stream("CREATE", "BIG", 1, `"max_bytes":500000000`).stop(0).edit(0, "1GB", "100MB").start(0)
	}},
	{"wrong-key", rights{ofLogs: is(failing, "key", "nats-0|ORDERS"), doctor: is(failing, "streams", "ORDERS")}, func(s *site) {
		s.set(alone, 0).edit(0, "1GB", "1GB, key: first").start(0).orders(1).stop(0).edit(0, "first", "second").start(0)
	}},
	{"port-in-use", rights{ofLogs: is(failing, "in use", "4222")}, func(s *site) { s.one().set(alone, 1).edit(1, "@#:4222", "@0:4222").start(1) }},
	{"reload-refused", rights{ofLogs: is(warning, "reload", "nats-0")}, func(s *site) { s.three().edit(0, "STORE", "STORE-new").reload(0) }},
	{"max-connections", rights{ofLogs: is(bad, "max_connections|maximum connections", "nats-0")}, func(s *site) {
		s.one("max_connections: 5")
		for range 30 {
			s.pass(0.3).dial(0, "shop:right")
		}
	}},
	{"leaf-password", rights{ofLogs: is(bad, "login|password", "leaf|hub")}, func(s *site) { s.one(hub).set(leaf, 1).edit(1, "right", "wrong").start(1).pass(15) }},
	{"hub-down", rights{ofLogs: is(warning, "hub", `nats-1|\.10:7422`)}, func(s *site) { s.one(hub).set(leaf, 1).start(1).pass(3).stop(0).pass(15) }},
	{"gateway-name", rights{ofLogs: is(bad, "gateway", "west|south")}, func(s *site) {
		s.set(core+gateways, 0, 1).edit(0, "NAME", "east").edit(1, "NAME", "south").edit(1, "west", "south").start(0, 1).pass(15)
	}},
	{"block-cut", rights{ofLogs: is(bad, "damaged|lost", "ORDERS")}, func(s *site) { s.one().stop(0).sh("truncate -s 20000 " + blocks + "/1.blk").start(0) }},
	{"store-removed", rights{ofLogs: is(failing, "gone|removed|deleted", "nats-0|ORDERS")}, func(s *site) { s.one().sh("rm -r nats-0/jetstream").publish(120, 100) }},
	{"killed-again-and-again", rights{ofLogs: is(bad, "again and again", "nats-2")}, func(s *site) {
		s.three()
		for range 4 {
			s.kill(2).pass(2).start(2).pass(3).publish(10, 1)
		}
	}},
	{"open-files", rights{ofLogs: is(bad, "descriptors|open files", "nats-0")}, func(s *site) {
		s.must(unix.Prlimit(s.one().running[0].Process.Pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 30, Max: 30}, nil))
		for range 40 {
			s.send("4222", login)
		}
	}},
	{"peer-removed", rights{ofLogs: is(bad, "removed", "nats-2"), doctor: is(bad, "fewer replicas|JetStream", "ORDERS|nats-2")}, func(s *site) { s.three().api("SERVER.REMOVE", `{"peer":"nats-2"}`).pass(15) }},

	// A second set, written after the first had been run.
	{"hub-frozen", rights{ofLogs: is(bad, "hub|leaf", `nats-1|\.10`)}, func(s *site) { s.one(hub).set(leaf+shortPings, 1).start(1).pass(3).signal(syscall.SIGSTOP, 0).pass(30) }},
	{"peer-frozen", rights{ofLogs: is(bad, "stopped|answer|stand", `nats-2|\.12\b`)}, func(s *site) { s.three(shortPings).signal(syscall.SIGSTOP, 2).pass(30) }},
	{"two-stopped", rights{ofLogs: is(failing, "are down", third), doctor: is(failing, "has lost|gone", "ORDERS|nats-2")}, func(s *site) { s.three().stop(1, 2).pass(35) }},
	{"gateway-killed", rights{ofLogs: is(warning, "gateway", "west")}, func(s *site) {
		s.set(core+gateways, 0, 1).edit(0, "NAME", "east").edit(1, "NAME", "west").start(0, 1).pass(5).kill(1).pass(15)
	}},
	{"consumer-file-damaged", rights{ofLogs: is(bad, "consumer", "worker")}, func(s *site) { s.one().stop(0).sh("echo damaged >" + blocks + "/../obs/worker/o.dat").start(0) }},
	{"stream-file-gone", rights{ofLogs: is(failing, "not loaded", "ORDERS"), doctor: is(failing, "streams", "ORDERS")}, func(s *site) { s.one().stop(0).sh("rm " + blocks + "/../meta.inf").start(0) }},
	{"raft-files-gone", rights{ofLogs: is(failing, "delet|Raft", "ORDERS|nats-0"), doctor: is(failing, "streams", "ORDERS").or(pastLoss)}, func(s *site) { s.three().stop(all...).sh("rm -r nats-?/jetstream/SYS").start(all...).pass(50) }},
	{"jetstream-left-out", rights{ofLogs: is(bad, "without JetStream|JetStream is off", "nats-2"), doctor: is(bad, "JetStream|streams", "nats-2")}, func(s *site) {
		s.three().stop(2).edit(2, "jetstream {", "// jetstream {").edit(2, "jetstream: enabled, ", "").start(2).pass(30)
	}},
	{"account-renamed", rights{ofLogs: is(bad, "no stream|account|not restored", "ORDERS|SHOP"), doctor: is(bad, "account|streams", "SHOP")}, func(s *site) {
		s.three().stop(all...).set(strings.Replace(member, "SHOP", "MARKET", 1), all...).start(all...).pass(30)
	}},
	{"pool-size", rights{ofLogs: is(bad, "pool", "route")}, func(s *site) { s.three().stop(2).edit(2, "name: east", "name: east, pool_size: 5").start(2).pass(15) }},
	{"typo-at-restart", rights{ofLogs: is(failing, "configuration|nats.conf", "nats-2"), doctor: is(warning, "has lost|gone", "nats-2")}, func(s *site) { s.three().stop(2).edit(2, "max_file_store", "max_file_stor").start(2).pass(5) }},
	{"memory-used-up", rights{ofLogs: is(failing, "max_memory_store", "nats-0"), doctor: is(failing, "limit|max_memory_store", "nats-0")}, func(s *site) {
		s.set(alone, 0).edit(0, "64MB", "2MB").start(0).stream("CREATE", "ORDERS", 1, `"storage":"memory"`).publish(40, 100)
	}},
	{"renamed", rights{ofLogs: is(bad, "name", "nats-2")}, func(s *site) { s.three().stop(2).edit(2, "nats-#", "other").start(2).pass(20) }},
	{"leaf-at-client-port", rights{ofLogs: is(bad, "port", "nats-1")}, func(s *site) { s.one(hub).set(leaf, 1).edit(1, "7422", "4222").start(1).pass(15) }},
	{"other-store-dir", rights{ofLogs: is(bad, "no stream|empty|directory", "ORDERS")}, func(s *site) { s.one().stop(0).start(0).stop(0).edit(0, "STORE", "STORE/new").start(0) }},

	// Healthy servers with everyday noise.
	{"idle", allGood, func(s *site) { s.three().pass(70).publish(5, 1) }},
	{"slow-consumer", allGood, func(s *site) {
		s.three(`write_deadline: "1s"`).send("4222", login+"SUB ORDERS 1\r\n")
		s.publish(40, 500).pass(5)
	}},
	{"failed-logins", allGood, func(s *site) {
		s.three()
		for range 5 {
			s.pass(1).dial(0, "shop:wrong")
		}
	}},
	{"large-payload", allGood, func(s *site) { s.one().send("4222", login+"PUB ORDERS 9000000\r\n") }},
	{"rolling-restart", allGood, func(s *site) { s.three().roll(syscall.SIGTERM) }},
	{"lame-duck", allGood, func(s *site) { s.three().roll(syscall.SIGUSR2) }},
	{"rolling-upgrade", allGood, func(s *site) {
		newer := s.program
		s.program = natstest.Release(s, "2.10.29")
		s.three().program = newer
		s.roll(syscall.SIGUSR2)
	}},
	{"all-restarted", allGood, func(s *site) { s.three().stop(all...).pass(2).start(all...).api("STREAM.INFO.ORDERS", "").pass(10) }},
	{"one-by-one", allGood, func(s *site) {
		s.set(member, all...).start(0).pass(8).start(1).pass(8).start(2).orders(3).pass(70).publish(5, 1)
	}},
	{"reload", allGood, func(s *site) {
		s.three().set(member+"max_connections: 900", all...).reload(all...).signal(syscall.SIGUSR1, all...)
	}},
	{"scan-clients", allGood, func(s *site) { s.three().scan("4222").scan("8222") }},
	{"scan-routes", allGood, func(s *site) { s.three().scan("6222") }},
	{"scan-leaf-port", allGood, func(s *site) { s.three(hub).scan("7422") }},
	{"scan-gateways", rights{ofLogs: good}, func(s *site) {
		s.set(core+gateways, 0, 1).edit(0, "NAME", "east").edit(1, "NAME", "west").start(0, 1).pass(5).scan("7222")
	}},
	{"replicas-up-and-down", allGood, func(s *site) {
		s.three().stream("UPDATE", "ORDERS", 1).pass(5).publish(50, 1).stream("UPDATE", "ORDERS", 3).pass(10)
	}},
	{"server-added", allGood, func(s *site) { s.three().set(member, 3).start(3).pass(10) }},
	{"server-retired", allGood, func(s *site) {
		s.set(member, 0, 1, 2, 3).form(0, 1, 2, 3).orders(3).end(syscall.SIGUSR2, 3).api("SERVER.REMOVE", `{"peer":"nats-3"}`).pass(20)
	}},
	{"streams-come-and-go", allGood, func(s *site) {
		s.three()
		for range 8 {
			s.api("STREAM.PURGE.ORDERS", "").api("STREAM.DELETE.ORDERS", "").orders(3)
		}
	}},
	{"leaves-come-and-go", allGood, func(s *site) {
		s.three(hub).set(leaf, 3, 4).start(3, 4).pass(2).stop(3).pass(2).start(3).pass(2).stop(4)
	}},
	{"hub-restarted", allGood, func(s *site) { s.one(hub).set(leaf, 1).start(1).pass(2).stop(0).pass(3).start(0).pass(5) }},
	{"mirror-before-origin", allGood, func(s *site) {
		s.set(member, all...).form(all...).stream("CREATE", "COPY", 3, mirror).pass(12).orders(3).pass(140).publish(5, 1)
	}},
	{"mirror-before-origin-alone", allGood, func(s *site) {
		s.set(alone, 0).start(0).stream("CREATE", "COPY", 1, mirror).pass(5).orders(1).pass(170).dial(0, "shop:wrong")
	}},
	{"step-downs", allGood, func(s *site) {
		s.three()
		for range 3 {
			s.api("META.LEADER.STEPDOWN", "").api("STREAM.LEADER.STEPDOWN.ORDERS", "").api("CONSUMER.LEADER.STEPDOWN.ORDERS.worker", "").pass(2)
		}
	}},
}
