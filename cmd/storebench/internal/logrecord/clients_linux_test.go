package logrecord

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// What applications do at a site, and what happens to its stores.

// cluster starts so many servers without a stream; one is in no cluster. Pairs of texts change their configuration.
func (s *site) cluster(n int, change ...string) *site {
	if n == 1 {
		return s.set(strings.NewReplacer(change...).Replace(alone), 0).start(0)
	}
	servers := []int{0, 1, 2, 3, 4}[:n]
	return s.set(strings.NewReplacer(change...).Replace(member+`server_tags: ["rack#"]`), servers...).form(servers...)
}

// Changes of a configuration, and settings of a stream.
var encrypted = []string{"1GB", "1GB, key: first"}

const (
	tiny       = `"max_bytes":127000` // a block has 30 messages of 1 KiB
	s2         = `"compression":"s2"`
	workQueue  = `"retention":"workqueue"`
	interest   = `"retention":"interest"`
	keys       = `"subjects":["ORDERS","key.*"]`
	likeBucket = keys + `,"max_msgs_per_subject":5,"allow_rollup_hdrs":true,"deny_delete":true,"discard":"new","allow_direct":true`
)

// filled makes ORDERS with the consumer worker, and 80 messages in three blocks.
func (s *site) filled(replicas int, more ...string) *site {
	s.Helper()
	return s.stream("CREATE", "ORDERS", replicas, append(more, tiny)...).consumer("worker").put("ORDERS", 80)
}

// consumer makes or changes a durable one of ORDERS. A setting overrides those before it.
func (s *site) consumer(name string, more ...string) *site {
	s.Helper()
	config := append([]string{fmt.Sprintf(`"durable_name":%q,"ack_policy":"explicit"`, name)}, more...)
	return s.api("CONSUMER.DURABLE.CREATE.ORDERS."+name, `{"stream_name":"ORDERS","config":{`+strings.Join(config, ",")+`}}`)
}

// ephemeral is the request for a consumer that goes when nobody has asked it for so long.
func ephemeral(after time.Duration) string {
	return fmt.Sprintf(`{"stream_name":"ORDERS","config":{"ack_policy":"explicit","inactive_threshold":%d}}`, after)
}

// put stores so many messages of 1 KiB. A # in the subject goes through ten numbers.
func (s *site) put(subject string, n int) *site {
	s.Helper()
	for i := range n {
		s.must(again(s.Context(), func() error {
			return s.request("shop:right", strings.Replace(subject, "#", fmt.Sprint(i%10), 1), strings.Repeat(fmt.Sprintf("%04d", i), 256))
		}))
	}
	return s
}

// next has a consumer deliver a message, and gives an answer, such as +ACK, or none.
func next(nc *nats.Conn, consumer, answer string) (*nats.Msg, error) {
	m, err := nc.Request("$JS.API.CONSUMER.MSG.NEXT.ORDERS."+consumer, []byte(`{"batch":1,"expires":1000000000}`), 2*time.Second)
	if err == nil && m.Reply == "" {
		err = nats.ErrTimeout
	}
	if err == nil && answer != "" {
		_, err = nc.Request(m.Reply, []byte(answer), 2*time.Second)
	}
	return m, err
}

const ack = "+ACK"

// take does so with so many.
func (s *site) take(consumer string, n int, answer string) *site {
	s.Helper()
	nc := s.dial(s.up()[0], "shop:right")
	defer nc.Close()
	for range n {
		s.must(again(s.Context(), func() error { _, err := next(nc, consumer, answer); return err }))
	}
	return s
}

// client does something with pauses between, until the case ends. It goes from server to server.
func (s *site) client(pause time.Duration, do func(*nats.Conn)) *site {
	nc, err := nats.Connect("nats://shop:right@"+s.host(s.up()[0])+":4222", s.login, nats.MaxReconnects(-1), nats.Timeout(5*time.Second))
	s.must(err)
	go func() {
		defer nc.Close()
		for ; s.Context().Err() == nil; wait(s.Context(), pause) {
			do(nc)
		}
	}()
	return s
}

// worker takes messages until the case ends.
func (s *site) worker(consumer string, pause time.Duration, answer string) *site {
	return s.client(pause, func(nc *nats.Conn) { _, _ = next(nc, consumer, answer) })
}

// busy publishes and consumes until the case ends.
func (s *site) busy() *site {
	const pause = 20 * time.Millisecond
	return s.client(pause, func(nc *nats.Conn) { _, _ = nc.Request("ORDERS", make([]byte, 1024), time.Second) }).worker("worker", pause, ack).pass(5)
}

// drop deletes messages one by one.
func (s *site) drop(from, to int, erase bool) *site {
	for seq := from; seq <= to; seq++ {
		s.api("STREAM.MSG.DELETE.ORDERS", fmt.Sprintf(`{"seq":%d,"no_erase":%t}`, seq, !erase))
	}
	return s
}

// harm stops the last server, runs a command in its directory of ORDERS, and inspects the stores. Then the server starts.
func (s *site) harm(command string) *site {
	last := len(s.configs) - 1
	if s.running[last] != nil {
		s.pass(1).stop(last)
	}
	return s.sh(fmt.Sprintf("cd nats-%d/jetstream/SHOP/streams/ORDERS; %s", last, command)).inspect().start(last).pass(float64(cmp.Or(6*last, 1)))
}

// raft is the directory of the Raft groups, seen from a stream's.
const raft = "../../../SYS/_js_"

// overwrite is the command that changes some bytes within a file.
func overwrite(file string, at int) string {
	return fmt.Sprintf("printf damaged | dd of=$(ls %s | tail -1) bs=1 seek=%d conv=notrunc", file, at)
}

// zeros is the command that turns the bytes of a file into zeros.
func zeros(file string) string {
	return fmt.Sprintf("f=$(ls %s); n=$(wc -c <$f); truncate -s 0 $f; truncate -s $n $f", file)
}
