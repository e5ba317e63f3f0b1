package logs

import (
	"strings"
	"testing"

	"storebench/internal/nats/serverlog"
)

// TestStrangers: what people take for a server's log is called what it is, with what it tells; a line of the server's in
// it is read.
func TestStrangers(t *testing.T) {
	for text, want := range map[string]string{
		"Last State:  Terminated\n  Reason:  OOMKilled":                         "they look like Kubernetes' view of pods",
		"2026/05/02 03:10:00 publish: nats: no response from stream":            "they look like a client's log",
		"nats: error: could not request Stream info: context deadline exceeded": "they look like output of the command nats",
		"jetstream {\n  store_dir: /data\n}":                                    "they look like a configuration",
		"it rains":                                                              "",
	} {
		l := &Lines{}
		if err := (serverlog.Parser{}).Read(strings.NewReader(text), l.Source("n0").Add); err != nil {
			t.Fatal(err)
		}
		if ours, _ := l.Recognised(); ours > 0 || l.Strangers() != want {
			t.Errorf("%q: %d lines are nats-server's, %q; want %q", text, ours, l.Strangers(), want)
		}
	}
	for text, want := range map[string]string{
		`Since then we get "JetStream cluster stream 'SHOP > ORDERS' has NO quorum, stalled" all the time`:                                                               "unknown",
		"WARNING: DATA RACE\nWrite at 0x00c0002a2018 by goroutine 77:\n  github.com/nats-io/nats-server/v2/server.(*consumer).processAck()":                              "test-output",
		"--- FAIL: TestOrders (120.00s)\npanic: test timed out after 120s\n\ngoroutine 18 [select]:\ngithub.com/nats-io/nats-server/v2/server.(*raft).run(0xc00087f808)": "test-output",
		`our log says "10.0.0.9:5100 - cid:7 - authentication error" and no more`:                                                                                        "refused",
		"we see Filestore [ORDERS] WriteFullState took 9m46s (45 bytes) at night":                                                                                        "slow-storage",
		"got 500: nats: write /data/jetstream/SHOP/streams/ORDERS/msgs/7.blk: no space left on device source=shop":                                                       "out-of-space",
	} {
		if d := diagnoseText(t, text); len(d.Findings)+len(d.NotStorage) == 0 || append(d.Findings, d.NotStorage...)[0].Name != want {
			t.Errorf("%q: %+v, %+v, want %s", text, d.Findings, d.NotStorage, want)
		}
	}
}
