package logrecord

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

var (
	bothGood = rights{doctor: good, inspect: good}
	copyGood = rights{inspect: good}
)

const (
	fromHub = `"mirror":{"name":"ORDERS","external":{"api":"$JS.hub.API"}}`
	roomy   = `"max_consumers":2000`
	mqtt    = `mqtt { listen: "@#:1883" }` + "\n"
)

// uses are healthy servers in other shapes than one cluster, and with other clients than those of a stream.
var uses = []everyday{
	{"leaf-domains", bothGood, func(s *site) { s.edges().busy() }}, // each has a stream ORDERS
	{"leaf-mirror", bothGood, func(s *site) {
		s.edges().api("edge3.API.STREAM.CREATE.COPY", `{"name":"COPY",`+fromHub+`}`).busy()
	}},
	{"leaf-sources", bothGood, func(s *site) {
		s.edges().stream("CREATE", "ALL", 3, `"sources":[{"name":"ORDERS","external":{"api":"$JS.edge3.API"}},{"name":"ORDERS","external":{"api":"$JS.edge4.API"}}]`)
		s.put("edge3", 20).stop(4).start(4).pass(45)
	}},
	{"leaf-extends-hub", bothGood, func(s *site) { // with the system account, and the hub's domain
		s.cluster(3, "system_account", hub+"system_account").filled(3)
		s.set(strings.Replace(alone, "1GB", "1GB, extension_hint: will_extend", 1)+`server_tags: ["rack#"]
leafnodes { remotes: [{url: "nats://shop:right@@0:7422", account: SHOP}, {url: "nats://sys:right@@0:7422", account: SYS}] }`, 3).start(3).pass(8)
		s.stream("CREATE", "EDGE", 1, `"placement":{"cluster":"nats-3"}`).put("EDGE", 5).busy()
	}},
	{"super-cluster", bothGood, func(s *site) {
		s.super().stream("CREATE", "COPY", 3, mirror, `"placement":{"cluster":"west"}`).busy()
	}},
	{"super-cluster-moved", bothGood, func(s *site) {
		s.super().busy().stream("UPDATE", "ORDERS", 3, tiny, `"placement":{"cluster":"west"}`).pass(25)
	}},
	{"super-cluster-restarted", bothGood, func(s *site) { s.super().busy().stop(4).pass(2).start(4).pass(15) }},
	{"ordered-consumers", bothGood, func(s *site) { s.cluster(3).filled(3).busy().often(20, ordered).pass(10) }},
	{"ordered-consumers-alone", bothGood, func(s *site) { s.cluster(1).filled(1).busy().often(20, ordered).pass(10) }},
	{"watchers", bothGood, func(s *site) { s.cluster(3).bucket(3, 0).often(30, watcher).pass(10) }},
	{"watchers-alone", bothGood, func(s *site) { s.cluster(1).bucket(1, 0).often(30, watcher).pass(10) }},
	{"watchers-ttl", bothGood, func(s *site) { s.cluster(3).bucket(3, 2*time.Second).often(10, watcher).pass(10) }},
	{"watchers-rolling-restart", bothGood, func(s *site) {
		s.cluster(3).filled(3).bucket(3, 0).often(10, watcher).roll(syscall.SIGTERM).pass(20)
	}},
	{"push-flow-control", bothGood, func(s *site) { s.cluster(3).orders(3).publish(100, 200).pushed(0, nats.AckExplicit()).busy() }},
	{"push-slow-reader", bothGood, func(s *site) {
		s.cluster(3).orders(3).publish(100, 200).pushed(300*time.Millisecond, nats.AckAll(), nats.MaxAckPending(20)).busy()
	}},
	{"push-without-reader", bothGood, func(s *site) { s.cluster(3).filled(3).consumer("push", `"deliver_subject":"nobody"`).busy() }},
	{"objects", bothGood, func(s *site) { s.cluster(3).objects(3).pass(10) }},
	{"objects-alone", bothGood, func(s *site) { s.cluster(1).objects(1).pass(10) }},
	{"mqtt-sessions", bothGood, func(s *site) { s.cluster(3, "system_account", mqtt+"system_account").devices().pass(15) }},
	{"mqtt-sessions-alone", bothGood, func(s *site) { s.cluster(1, "system_account", mqtt+"system_account").devices().pass(10) }},
	{"operator", bothGood, func(s *site) { s.operated(3, false).filled(3).busy() }},
	{"operator-tiers", bothGood, func(s *site) { s.operated(3, true).filled(3).stream("CREATE", "COPY", 1, mirror).busy() }},
	{"operator-restarted", bothGood, func(s *site) { s.operated(1, false).filled(1).stop(0).start(0).busy() }},
	{"read-while-written", copyGood, func(s *site) { s.cluster(1).filled(1).flood().inspectOften() }},
	{"read-while-written-replicas", copyGood, func(s *site) { s.cluster(3).filled(3).flood().inspectOften() }},
	{"read-while-written-queue", copyGood, func(s *site) { s.cluster(1).filled(1, workQueue).flood().inspectOften() }},
	{"read-while-written-compressed", copyGood, func(s *site) { s.cluster(1).filled(1, s2).flood().inspectOften() }},
	{"read-while-written-encrypted", copyGood, func(s *site) { s.cluster(3, encrypted...).filled(3).flood().inspectOften() }},
	{"source-of-a-later-stream", bothGood, func(s *site) {
		s.one().stream("CREATE", "ALL", 1, `"sources":[{"name":"ORDERS"},{"name":"LATER"},{"name":"OTHER","filter_subject":"b"}]`).pass(4)
		s.stream("CREATE", "LATER", 1).stream("CREATE", "OTHER", 1, `"subjects":["a","b"]`).put("a", 5).pass(45)
	}},
	{"consumer-of-a-quiet-subject", bothGood, func(s *site) {
		s.cluster(3).stream("CREATE", "ORDERS", 3, tiny, keys).consumer("few", `"filter_subject":"key.1"`).put("key.1", 3).take("few", 3, ack).put("ORDERS", 200).put("key.1", 1)
	}},
	{"consumer-behind-a-purge", bothGood, func(s *site) {
		s.cluster(3).filled(3).take("worker", 5, ack).api("STREAM.PURGE.ORDERS", `{"keep":10}`).put("ORDERS", 5)
	}},
	{"consumer-behind-a-purge-alone", bothGood, func(s *site) {
		s.cluster(1).filled(1).take("worker", 5, ack).api("STREAM.PURGE.ORDERS", "").put("ORDERS", 5).stop(0).start(0)
	}},
	{"consumer-of-a-bucket", bothGood, func(s *site) { s.cluster(1).filled(1, likeBucket).take("worker", 2, ack).put("ORDERS", 20) }},
	{"batch-job-of-a-subject", bothGood, func(s *site) { // what the limit dropped was for others
		s.cluster(1).stream("CREATE", "ORDERS", 1, keys, `"max_msgs":5`).consumer("few", `"filter_subject":"key.1"`).put("key.1", 3).take("few", 3, ack).put("ORDERS", 9).put("key.1", 5)
	}},
	{"batch-job-of-subjects", bothGood, func(s *site) {
		s.cluster(1).stream("CREATE", "ORDERS", 1, keys, `"max_msgs":5`).consumer("few", `"filter_subjects":["key.1","key.2"]`).put("key.1", 3).take("few", 3, ack).put("ORDERS", 9).put("key.2", 5)
	}},
	{"batch-job-of-a-mirror", bothGood, func(s *site) { // which skips sequences
		s.cluster(1).stream("CREATE", "ALL", 1, `"subjects":["key.*"]`).stream("CREATE", "ORDERS", 1, `"max_msgs":5,"mirror":{"name":"ALL","filter_subject":"key.1"}`)
		s.consumer("worker").put("key.1", 3).take("worker", 3, ack).put("key.2", 9).put("key.1", 5)
	}},
	{"consumer-behind-deletes", bothGood, func(s *site) { s.cluster(1).filled(1).take("worker", 5, ack).drop(1, 10, false) }},
	{"consumer-behind-a-subject-purge", bothGood, func(s *site) {
		s.cluster(1).stream("CREATE", "ORDERS", 1, tiny, keys).consumer("worker").put("key.1", 10).put("ORDERS", 5).take("worker", 2, ack).api("STREAM.PURGE.ORDERS", `{"filter":"key.1"}`)
	}},
	{"consumer-behind-a-rollup", bothGood, func(s *site) {
		s.cluster(1).filled(1, `"allow_rollup_hdrs":true`).take("worker", 5, ack)
		_, err := s.dial(0, "shop:right").RequestMsg(&nats.Msg{Subject: "ORDERS", Header: nats.Header{"Nats-Rollup": {"sub"}}}, 5*time.Second)
		s.must(err)
	}},
	{"consumer-of-new-messages", bothGood, func(s *site) {
		s.cluster(1).filled(1).consumer("new", `"deliver_policy":"new"`).consumer("early", `"deliver_policy":"by_start_sequence","opt_start_seq":2`).put("ORDERS", 200).stop(0).start(0)
	}},
	{"source-from-now-on", bothGood, func(s *site) {
		s.cluster(1).stream("CREATE", "ALL", 1).put("ALL", 1).pass(3).orders(1).pass(1)
		s.stream("UPDATE", "ALL", 1, `"subjects":["ALL"]`, fmt.Sprintf(`"sources":[{"name":"ORDERS","opt_start_time":%q}]`, time.Now().Format(time.RFC3339Nano))).pass(3)
	}},
	{"source-restored", bothGood, func(s *site) {
		s.one().stream("CREATE", "ALL", 1, `"sources":[{"name":"ORDERS"}]`).pass(5).restored().pass(45)
	}},
	{"pollers", rights{doctor: good}, func(s *site) { // each asks once a minute
		nc := s.cluster(1).filled(1, roomy).dial(0, "shop:right")
		for n := range 1000 {
			s.api(fmt.Sprint("CONSUMER.CREATE.ORDERS.device", n), strings.Replace(ephemeral(time.Hour), `"ack_`, fmt.Sprintf(`"name":"device%d","ack_`, n), 1))
		}
		n := 0
		s.client(60*time.Millisecond, func(*nats.Conn) { n++; _, _ = next(nc, fmt.Sprint("device", n%1000), ack) })
	}},
	{"thousand-watchers", rights{doctor: good}, func(s *site) { s.cluster(1).filled(1, roomy).watchers(1000) }},
	{"watchers-at-default-limit", rights{doctor: full.or(ownLimits)}, func(s *site) { s.one().watchers(999) }}, // 2.15 refuses the next one
	// A copy that is torn is not healthy: these have no limit that removes blocks meanwhile, and no consumer that runs ahead of the copy.
	{"copied-live", copyGood, func(s *site) { s.cluster(1).orders(1).flood().copied("cp -a") }},
	{"copied-live-without-times", copyGood, func(s *site) { s.cluster(3, encrypted...).orders(3).flood().copied("cp -r") }},
	{"copied-live-replicas", copyGood, func(s *site) { s.cluster(3).orders(3).flood().copied("cp -a") }},
	{"copied-live-rsync", copyGood, func(s *site) { s.cluster(3).orders(3).flood().copied("rsync -a") }},
}

// watchers are so many ordered consumers, until the case ends.
func (s *site) watchers(n int) {
	js, err := s.dial(0, "shop:right").JetStream()
	for ; n > 0 && err == nil; n-- {
		_, err = js.Subscribe("ORDERS", func(*nats.Msg) {}, nats.OrderedConsumer(), nats.DeliverNew())
	}
	s.must(err)
}

// restored deletes ORDERS, and puts it back from a backup.
func (s *site) restored() *site {
	nc := s.dial(0, "shop:right")
	ask := func(subject string, body []byte) []byte {
		m, err := nc.Request(subject, body, 10*time.Second)
		s.must(err)
		return m.Data
	}
	chunks, err := nc.SubscribeSync("backup")
	s.must(err)
	stream := ask("$JS.API.STREAM.SNAPSHOT.ORDERS", []byte(`{"deliver_subject":"backup"}`))
	var backup []byte
	for more := true; more; {
		m, err := chunks.NextMsg(10 * time.Second)
		s.must(err)
		backup, more = append(backup, m.Data...), len(m.Data) > 0
		_ = m.Respond(nil) // not all ask for it
	}
	var both struct {
		Config json.RawMessage `json:"config"`
		State  json.RawMessage `json:"state"`
	}
	var to struct {
		Subject string `json:"deliver_subject"`
	}
	s.api("STREAM.DELETE.ORDERS", "").must(json.Unmarshal(stream, &both))
	stream, _ = json.Marshal(both) // it was JSON
	s.must(json.Unmarshal(ask("$JS.API.STREAM.RESTORE.ORDERS", stream), &to))
	ask(to.Subject, backup)
	ask(to.Subject, nil)
	return s.api("STREAM.INFO.ORDERS", "")
}

// edges are a cluster with the domain hub, and two leaf nodes with domains of their own.
func (s *site) edges() *site {
	s.cluster(3, "1GB", "1GB, domain: hub", "system_account", hub+"system_account").filled(3)
	s.set(strings.Replace(alone, "1GB", `1GB, domain: "edge#"`, 1)+`leafnodes { remotes: [{url: "nats://shop:right@@0:7422", account: SHOP}] }`, 3, 4).start(3, 4)
	for _, edge := range []string{"edge3", "edge4"} {
		s.api(edge+".API.STREAM.CREATE.ORDERS", fmt.Sprintf(`{"name":"ORDERS","subjects":[%q]}`, edge)).put(edge, 5)
	}
	return s
}

// super is two clusters of three with gateways, and ORDERS in the first.
func (s *site) super() *site {
	east := member + strings.Replace(gateways, "@1:", "@3:", 1)
	west := strings.NewReplacer("NAME", "west", "cluster { name: east", "cluster { name: west", "@0:6", "@3:6", "@1:6", "@4:6", "@2:6", "@5:6").Replace(east)
	return s.set(strings.Replace(east, "NAME", "east", 1), all...).set(west, 3, 4, 5).start(0, 1, 2, 3, 4, 5).pass(10).filled(3, `"placement":{"cluster":"east"}`)
}

// operated starts servers that take their accounts from an operator's tokens.
func (s *site) operated(n int, tiers bool) *site {
	key := func(pair nkeys.KeyPair, err error) (nkeys.KeyPair, string) {
		s.must(err)
		public, _ := pair.PublicKey() // of a new pair
		return pair, public
	}
	signed := func(c jwt.Claims, by nkeys.KeyPair) string {
		token, err := c.Encode(by)
		s.must(err)
		return token
	}
	operator, operatorID := key(nkeys.CreateOperator())
	_, systemID := key(nkeys.CreateAccount())
	shop, shopID := key(nkeys.CreateAccount())
	user, userID := key(nkeys.CreateUser())
	account, limits := jwt.NewAccountClaims(shopID), jwt.JetStreamLimits{DiskStorage: 50 << 20, MemoryStorage: 1 << 20, Streams: 10, Consumer: 10}
	if account.Name = "SHOP"; tiers {
		account.Limits.JetStreamTieredLimits = jwt.JetStreamTieredLimits{"R1": limits, "R3": limits}
	} else {
		account.Limits.JetStreamLimits = limits
	}
	s.login = nats.UserJWT(func() (string, error) { return signed(jwt.NewUserClaims(userID), shop), nil }, user.Sign)
	return s.cluster(n, "accounts {", "// accounts {", "system_account: SYS", fmt.Sprintf("operator: %s\nsystem_account: %s\nresolver: MEMORY\nresolver_preload { %[2]s: %s, %s: %s }",
		signed(jwt.NewOperatorClaims(operatorID), operator), systemID, signed(jwt.NewAccountClaims(systemID), operator), shopID, signed(account, operator)))
}

// often has so many clients do something again and again. What fails is tried the next time.
func (s *site) often(clients int, do func(*site, nats.JetStreamContext)) *site {
	for range clients {
		s.client(50*time.Millisecond, func(nc *nats.Conn) {
			if js, err := nc.JetStream(); err == nil {
				do(s, js)
			}
		}).pass(0.05)
	}
	return s
}

func ordered(s *site, js nats.JetStreamContext) {
	if sub, err := js.Subscribe("ORDERS", func(*nats.Msg) {}, nats.OrderedConsumer()); err == nil {
		s.pass(float64(1 + time.Now().Nanosecond()%8))
		_ = sub.Unsubscribe()
	}
}

func watcher(s *site, js nats.JetStreamContext) {
	if kv, err := js.KeyValue("B"); err == nil {
		if w, err := kv.Watch(fmt.Sprint(time.Now().Nanosecond()%20, ".*")); err == nil {
			s.pass(float64(1 + time.Now().Nanosecond()%8))
			_ = w.Stop()
		}
	}
}

// bucket is one of keys that are put, deleted and purged until the case ends.
func (s *site) bucket(replicas int, ttl time.Duration) *site {
	n := 0
	return s.often(1, func(_ *site, js nats.JetStreamContext) {
		kv, err := js.KeyValue("B")
		if err != nil {
			_, _ = js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "B", History: 2, Replicas: replicas, TTL: ttl})
			return
		}
		for range 10 {
			n++
			switch key := fmt.Sprint(n%20, ".", n%7); n % 11 {
			case 0:
				_ = kv.Delete(key)
			case 1:
				_ = kv.Purge(key)
			default:
				_, _ = kv.Put(key, make([]byte, 20<<10))
			}
		}
	}).pass(2)
}

// objects are put, replaced and deleted until the case ends. The first one stays.
func (s *site) objects(replicas int) *site {
	n := 0
	return s.often(1, func(_ *site, js nats.JetStreamContext) {
		o, err := js.CreateObjectStore(&nats.ObjectStoreConfig{Bucket: "O", Replicas: replicas})
		if err != nil {
			return
		}
		_, _ = o.PutBytes(fmt.Sprint(min(n, 1+n%3)), make([]byte, 5<<20))
		if _, _ = o.GetBytes("0"); n%4 == 3 {
			_ = o.Delete("2")
		}
		n++
		s.pass(0.5)
	})
}

// pushed has ORDERS sent, with flow control, to a client that takes its time for each message.
func (s *site) pushed(each time.Duration, more ...nats.SubOpt) *site {
	js, err := s.dial(0, "shop:right").JetStream()
	s.must(err)
	_, err = js.Subscribe("ORDERS", func(*nats.Msg) { time.Sleep(each) }, append(more, nats.Durable("push"), nats.EnableFlowControl(), nats.IdleHeartbeat(time.Second))...)
	s.must(err)
	return s
}

// devices are MQTT clients that come and go, of which half keep their sessions. They subscribe, and publish with QoS 1, retained.
func (s *site) devices() *site {
	packet := func(kind byte, body string) string { return string([]byte{kind, byte(len(body))}) + body }
	text := func(of string) string { return string([]byte{0, byte(len(of))}) + of }
	n, servers := 0, s.up()
	s.client(100*time.Millisecond, func(*nats.Conn) {
		n++
		c, err := net.Dial("tcp", s.host(servers[n%len(servers)])+":1883")
		if err != nil {
			return
		}
		defer c.Close()
		topic := text(fmt.Sprint("room/", n%5))
		_ = c.SetDeadline(time.Now().Add(10 * time.Second))
		_, _ = io.WriteString(c, packet(0x10, text("MQTT")+"\x04"+[]string{"\xc0", "\xc2"}[n%2]+"\x00\x3c"+text(fmt.Sprint("device", n%20))+text("shop")+text("right")))
		_, _ = io.ReadFull(c, make([]byte, 4))
		_, _ = io.WriteString(c, packet(0x82, "\x00\x01"+topic+"\x01")+packet(0x33, topic+"\x00\x02warm"))
		_, _ = io.ReadFull(c, make([]byte, 9))
	})
	return s.api("STREAM.INFO.$MQTT_sess", "")
}

// flood is busy, with some thousand messages a second.
func (s *site) flood() *site {
	return s.client(5*time.Millisecond, func(nc *nats.Conn) {
		for range 10 {
			_ = nc.Publish("ORDERS", make([]byte, 1024))
		}
	}).worker("worker", 0, ack).busy()
}

func (s *site) inspectOften() {
	for range 30 {
		s.pass(0.2).inspect()
	}
}

// copied inspects copies of the first server's store, which a command makes while it runs.
func (s *site) copied(command string) {
	if _, err := exec.LookPath(strings.Fields(command)[0]); err != nil {
		s.Skip(err)
	}
	for range 10 {
		s.sh(command + " nats-0/. nats-9 || true").pass(1.5).inspect().sh("rm -r nats-9") // files vanish meanwhile
	}
}
